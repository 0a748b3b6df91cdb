//! `muster unlock`: lets a person use Muster again after `offboard`.

use api::ops::orders;
use clap::Args;

use crate::client::Client;
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::result;
use crate::commands::base::send_order::{Done, order};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Unlock {
    /// The person who is locked out, in any spelling of the name
    #[arg(value_name = "PERSON")]
    pub subject: String,
    #[command(flatten)]
    pub signed: Signed,
}

pub async fn unlock(client: &Client, Unlock { subject, signed }: Unlock, screen: &Screen) -> Done {
    order(client, &orders::Unlock { subject_id: subject.clone() }, &signed).await?.print(screen, |answer, screen| {
        screen.say(&result(
            answer.outcome,
            format!("{subject} may use Muster again. The accesses do not return; `muster grant` asks for them."),
            format!("let {subject} use Muster again."),
            format!("{subject} is not locked out."),
        ));
    });
    Ok(())
}
