//! `muster reopen`: lets the rejected requests of a batch wait again.

use api::ops::batches::{Reopened, ReopenedRequest, WAITS_AGAIN};
use api::ops::orders;
use model::state::OperationStatus;

use crate::client::Client;
use crate::commands::base::orders::OnBatch;
use crate::commands::base::phrases::{beside_list, counted, form, result};
use crate::commands::base::send_order::{Done, order};
use crate::screen::Screen;

pub async fn reopen(client: &Client, on: OnBatch, screen: &Screen) -> Done {
    let answered = order(client, &orders::Reopen { batch_id: on.batch_id.clone() }, &on.signed).await?;
    answered.print(screen, |answer, screen| show_reopened(answer, &on.batch_id, screen));
    Ok(())
}

fn show_reopened(Reopened { outcome, requests }: &Reopened, batch: &str, screen: &Screen) {
    let counts = |one: &&ReopenedRequest| match one {
        ReopenedRequest::Tried { outcome, .. } | ReopenedRequest::Rehearsed { outcome, .. } => outcome == WAITS_AGAIN,
        ReopenedRequest::Listed(request) => request.status == OperationStatus::Rejected.name(),
    };
    let count = requests.iter().filter(counts).count();
    let which = format!("{} of batch {batch}", counted(count, "request"));
    let done = format!("{which} {} for the next round.", form(count, "waits", "wait"));
    beside_list(&result(*outcome, done, format!("reopen {which}."), format!("No request of batch {batch} was reopened.")), screen);
    if screen.is_terminal() {
        let row = |one: &ReopenedRequest| match one {
            ReopenedRequest::Tried { rejected, outcome, .. } => [screen.id(rejected).to_owned(), outcome.clone()],
            ReopenedRequest::Rehearsed { operation_id, outcome, .. } => [screen.id(operation_id).to_owned(), outcome.clone()],
            ReopenedRequest::Listed(request) => [screen.id(&request.operation_id).to_owned(), request.status.clone()],
        };
        return screen.table(&["REQUEST", "STATE"], requests.iter().map(row));
    }
    let row = |one: &ReopenedRequest| match one {
        ReopenedRequest::Tried { rejected, operation_id, outcome } => {
            [operation_id.clone().unwrap_or_default(), String::new(), outcome.clone(), rejected.clone()]
        }
        ReopenedRequest::Rehearsed { operation_id, status, outcome } => {
            [operation_id.clone(), status.clone(), outcome.clone(), String::new()]
        }
        ReopenedRequest::Listed(request) => [request.operation_id.clone(), request.status.clone(), String::new(), String::new()],
    };
    screen.table(&["REQUEST", "", "", "REJECTED AS"], requests.iter().map(row));
}
