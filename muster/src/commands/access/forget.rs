//! `muster forget`: replaces a person's name by a pseudonym.

use api::ops::persons::{ForgetAnswer, ForgottenRows};
use api::ops::{Outcome, orders};
use clap::Args;
use model::decide::operate::tally::Tally;

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::confirm::agreed;
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::{counted, named_in_rules, result};
use crate::commands::base::send_order::order;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Forget {
    /// The person to forget, in any spelling of the name
    #[arg(value_name = "PERSON")]
    pub subject: String,
    #[command(flatten)]
    pub signed: Signed,
    /// Do not ask for confirmation
    #[arg(long, short)]
    pub yes: bool,
}

pub async fn forget(client: &Client, forget: Forget, screen: &Screen) -> Result<(), Failure> {
    let Forget { subject, signed, yes } = forget;
    if !yes && !signed.dry_run {
        agreed(&format!("this replaces the name {subject} permanently"), async || {
            let rehearsal = Signed { reason: signed.reason.clone(), dry_run: true };
            let tally = all(client, &subject, &rehearsal, screen).await?.typed.more.tally;
            Ok(format!("Permanently replace the name {subject} in {}", records(&tally)))
        })
        .await?;
    }
    all(client, &subject, &signed, screen).await?.print(screen, |answer, screen| {
        let found = &answer.more;
        let pseudonym = answer.after.as_ref().and_then(|after| after.pseudonym.as_deref()).unwrap_or_default();
        let records = records(&found.tally);
        screen.say(&result(
            if signed.dry_run && found.tally.rows.is_empty() { Outcome::Already } else { answer.outcome },
            format!("Replaced the name {subject} by {pseudonym} in {records}. The repository and its history keep the name."),
            format!("replace the name {subject} in {records}."),
            format!("No record contains the name {subject}. Check its spelling in your directory."),
        ));
        if !found.tally.rows.is_empty() && !screen.is_terminal() {
            screen.table(&["TABLE", "ROWS"], found.tally.rows.iter().map(|(table, count)| [table.clone(), count.to_string()]));
        }
        named_in_rules(&found.named_in_rules, screen);
        if !found.kept.is_empty() {
            let ids: Vec<&str> = found.kept.iter().map(|id| screen.id(id)).collect();
            screen.say(&format!("These grants of other people keep the name until their accesses end: {}", ids.join(", ")));
        }
    });
    Ok(())
}

fn records(tally: &Tally) -> String {
    counted(tally.total() as usize, "record")
}

/// One call changes as many rows as its time allows, so it is repeated until no rows are left. Returns the last answer, with the sums of
/// all calls.
async fn all(client: &Client, subject: &str, signed: &Signed, screen: &Screen) -> Result<Answer<ForgetAnswer>, Failure> {
    let mut wanted = orders::Forget { subject_id: subject.to_owned(), after: None };
    let mut sum = ForgottenRows::default();
    loop {
        let mut part = order(client, &wanted, signed).await?;
        sum.add(part.typed.more.tally.clone(), part.typed.more.kept.clone());
        if part.typed.more.next.is_none() {
            part.update(|answer| {
                answer.more.tally.rows = sum.tally.rows;
                answer.more.kept = sum.kept;
            });
            if let Some(members) = part.json.as_object_mut() {
                members.retain(|name, _| name != "key_hashes");
            }
            return Ok(part);
        }
        wanted.after = part.typed.more.next;
        screen.progress(&format!("So far {}", records(&sum.tally)));
    }
}
