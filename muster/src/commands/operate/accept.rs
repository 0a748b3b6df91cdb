//! `muster accept`: ends a BLOCKED batch with the target branch as it is.

use api::ops::orders;
use clap::Args;

use super::ending::confirm;
use crate::client::Client;
use crate::commands::base::orders::OnBatch;
use crate::commands::base::phrases::result;
use crate::commands::base::send_order::{Done, order};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Accept {
    #[command(flatten)]
    pub on: OnBatch,
    /// Do not ask for confirmation
    #[arg(long, short)]
    pub yes: bool,
}

pub async fn accept(client: &Client, Accept { on, yes }: Accept, screen: &Screen) -> Done {
    let id = &on.batch_id;
    confirm(client, id, "Accept the target branch as it is, and end", yes || on.signed.dry_run).await?;
    order(client, &orders::Accept { batch_id: id.clone() }, &on.signed).await?.print(screen, |answer, screen| {
        screen.say(&result(
            answer.outcome,
            format!("Accepted batch {id} as it is on the target branch. `muster show {id}` shows which of its requests are merged."),
            format!("accept batch {id} as it is on the target branch."),
            format!("Batch {id} is already accepted."),
        ));
    });
    Ok(())
}
