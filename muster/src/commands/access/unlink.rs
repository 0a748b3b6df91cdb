//! `muster unlink`: takes a linked name from its person.

use api::ops::orders;
use clap::Args;

use super::names::other_names;
use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::result;
use crate::commands::base::send_order::order;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Unlink {
    /// The name that does not belong to its person
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    signed: Signed,
}

pub async fn unlink(client: &Client, Unlink { name, signed }: Unlink, screen: &Screen) -> Result<(), Failure> {
    order(client, &orders::Unlink { subject_id: name.clone() }, &signed).await?.print(screen, |answer, screen| {
        let others = other_names(answer.before.as_ref());
        screen.say(&result(
            answer.outcome,
            format!("{name} is no longer linked to {others}. Each name keeps its accesses."),
            format!("unlink {name} from {others}."),
            format!("{name} is not linked to another name."),
        ));
    });
    Ok(())
}
