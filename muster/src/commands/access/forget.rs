//! `muster forget`: replaces a person's name by a pseudonym.

use std::collections::BTreeMap;

use api::ops::persons::ForgetAnswer;
use api::ops::{Outcome, orders};
use clap::Args;

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::confirm::agreed;
use crate::commands::base::orders::Signed;
use crate::commands::base::send::order;
use crate::commands::base::words::{counted, named_in_rules, result};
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
            let rows = all(client, &subject, &rehearsal, screen).await?.typed.more.rows;
            Ok(format!("Permanently replace the name {subject} in {}", records(&rows)))
        })
        .await?;
    }
    all(client, &subject, &signed, screen).await?.print(screen, |answer, screen| {
        let found = &answer.more;
        let pseudonym = answer.after.as_ref().and_then(|after| after.pseudonym.as_deref()).unwrap_or_default();
        let records = records(&found.rows);
        screen.say(&result(
            if signed.dry_run && found.rows.is_empty() { Outcome::Already } else { answer.outcome },
            format!("Replaced the name {subject} by {pseudonym} in {records}. The repository and its history keep the name."),
            format!("replace the name {subject} in {records}."),
            format!("No record contains the name {subject}. Check its spelling in your directory."),
        ));
        if !found.rows.is_empty() && !screen.is_terminal() {
            screen.table(&["TABLE", "ROWS"], found.rows.iter().map(|(table, count)| [table.clone(), count.to_string()]));
        }
        named_in_rules(&found.named_in_rules, screen);
        if !found.kept.is_empty() {
            let ids: Vec<&str> = found.kept.iter().map(|id| screen.id(id)).collect();
            screen.say(&format!("These grants of other people keep the name until their accesses end: {}", ids.join(", ")));
        }
    });
    Ok(())
}

fn records(rows: &BTreeMap<String, u64>) -> String {
    counted(rows.values().sum::<u64>() as usize, "record")
}

/// One call changes as many rows as its time allows, so it is repeated until no rows are left. Returns the last answer, with the sums of
/// all calls.
async fn all(client: &Client, subject: &str, signed: &Signed, screen: &Screen) -> Result<Answer<ForgetAnswer>, Failure> {
    let mut wanted = orders::Forget { subject_id: subject.to_owned(), after: None };
    let mut rows = BTreeMap::new();
    let mut kept = Vec::new();
    loop {
        let mut part = order(client, &wanted, signed).await?;
        for (table, count) in &part.typed.more.rows {
            *rows.entry(table.clone()).or_default() += count;
        }
        kept.extend_from_slice(&part.typed.more.kept);
        if part.typed.more.next.is_none() {
            part.update(|answer| {
                answer.more.rows = rows;
                answer.more.kept = kept;
            });
            return Ok(part);
        }
        wanted.after = part.typed.more.next;
        screen.progress(&format!("So far {}", records(&rows)));
    }
}
