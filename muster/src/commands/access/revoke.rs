//! `muster revoke`: asks for the removal of an access.

use api::admissions::{Admitted, NewRequest};
use clap::Args;
use model::state::Action;
use reqwest::Method;

use super::asking::{Asking, ask};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Call, Client};
use crate::commands::base::{access_list, lists};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Revoke {
    /// The person who loses the access
    subject: String,
    /// What the access is for, such as a team or a database
    target: String,
    /// End only the role from `grant --for`, so that the earlier role returns now
    #[arg(long, conflicts_with_all = ["change", "break_glass", "approval", "priority", "key"])]
    only_temporary: bool,
    #[command(flatten)]
    asking: Asking,
}

pub async fn revoke(client: &Client, revoke: Revoke, screen: &Screen) -> Result<(), Failure> {
    if revoke.only_temporary {
        return end_temporary_role(client, &revoke, screen).await;
    }
    let request =
        NewRequest { action: Action::Revoke.into(), subject_id: revoke.subject, target_key: revoke.target, ..NewRequest::default() };
    ask(client, request, revoke.asking, screen).await
}

async fn end_temporary_role(client: &Client, revoke: &Revoke, screen: &Screen) -> Result<(), Failure> {
    let Revoke { subject, target, asking: Asking { repository, sending, .. }, .. } = revoke;
    let label = repository.of_access(client, target).await?;
    let filters = [("subject", Some(subject.clone())), ("target", Some(target.clone()))];
    let Some(access) = lists::accesses(client, &filters, 1).await?.pop() else {
        return Err(Failure::new(Kind::NotFound, format!("{subject} has no access to {target} that you may see")));
    };

    let query = Vec::from_iter(sending.completed(NewRequest::default()).reason.map(|reason| ("reason", reason)));
    let call = Call { method: Method::DELETE, query, ..Call::get(format!("/temporary-roles/{}", access.operation_id)) };
    let mut admitted: Answer<Admitted> = client.read(call).await?;
    label.add_to(&mut admitted.json);

    let asked = access_list::with_afterwards(format!("end the temporary role of {subject} in {target}"), &access.afterwards);
    let notes = Vec::from_iter(sending.stop(client, &admitted, screen).await);
    sending.show(&admitted, &label.after(&asked), &notes, screen);
    sending.follow(client, &admitted, screen).await
}
