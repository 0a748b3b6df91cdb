//! `muster recover`: gives a FAILED request a new state.

use api::ops::{Outcome, orders};
use clap::{Args, ValueEnum};

use crate::client::Client;
use crate::commands::base::ids::id_to_change;
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::result;
use crate::commands::base::send_order::{Done, order};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Recover {
    /// Id of the FAILED request; a REJECTED request can only wait again
    #[arg(value_name = "ID")]
    pub operation_id: String,
    /// New state of the request; before `closed` and `merged`, Muster checks Git
    #[arg(long)]
    pub to: To,
    #[command(flatten)]
    pub signed: Signed,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum To {
    Waiting,
    Closed,
    Merged,
}

pub async fn recover(client: &Client, recover: Recover, screen: &Screen) -> Done {
    let to = recover.to.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default();
    let answered =
        order(client, &orders::Recover { operation_id: id_to_change(client, &recover.operation_id).await?, to }, &recover.signed).await?;
    answered.print(screen, |answer, screen| {
        let id = screen.id(answer.after.as_ref().map_or(&recover.operation_id, |after| &after.operation_id));
        let (state, would) = match recover.to {
            To::Waiting => ("waits for the next round", format!("let request {id} wait again.")),
            To::Closed => ("is closed", format!("close request {id}.")),
            To::Merged => ("counts as merged", format!("count request {id} as merged.")),
        };
        let waits = matches!(recover.to, To::Waiting) && answer.outcome != Outcome::DryRun;
        let next = if waits { format!(" `muster watch {id}` follows it.") } else { String::new() };
        let result = result(answer.outcome, format!("Request {id} {state}."), would, format!("Nothing to do: request {id} {state}."));
        screen.say(&(result + &next));
    });
    Ok(())
}
