//! `muster bind`: changes the sign-in account of a person.

use api::ops::orders;
use api::ops::persons::{Accounts, BoundAccount};
use clap::Args;

use crate::client::Client;
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::result;
use crate::commands::base::send_order::{Done, order};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Bind {
    /// The person, as the account's tokens name them
    #[arg(value_name = "PERSON")]
    pub subject: String,
    /// The claim iss of the account's tokens
    #[arg(long, value_name = "URL")]
    pub issuer: String,
    /// The claim sub of the account's tokens
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub sub: String,
    #[command(flatten)]
    pub signed: Signed,
}

pub async fn bind(client: &Client, Bind { subject, issuer, sub, signed }: Bind, screen: &Screen) -> Done {
    let account = format!("the account {sub} of {issuer}");
    order(client, &orders::Bind { subject_id: subject.clone(), issuer, sub }, &signed).await?.print(screen, |answer, screen| {
        screen.say(&result(
            answer.outcome,
            format!("{subject} now signs in with {account}."),
            format!("let {subject} sign in with {account}."),
            format!("{subject} already signs in with {account}."),
        ));
        if let Some(Accounts::Replaced { replaced }) = &answer.before {
            let belongs = if signed.dry_run { "would no longer belong" } else { "no longer belongs" };
            for BoundAccount { person, issuer, sub } in replaced {
                screen.say(&format!("The account {sub} of {issuer} {belongs} to {person}."));
            }
        }
    });
    Ok(())
}
