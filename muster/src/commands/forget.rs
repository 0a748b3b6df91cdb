//! `muster forget`: replaces a person's name by a pseudonym.

use std::collections::BTreeMap;

use clap::Args;
use serde_json::{Value, json};

use super::look::text;
use super::operate::{agreed, event, with};
use super::orders::Signed;
use crate::client::Client;
use crate::client::failure::Failure;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Forget {
    /// The person to forget, in any spelling of the name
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
            let (_, rows) = all(client, &subject, &rehearsal, screen).await?;
            let count: u64 = rows.values().sum();
            Ok(format!("Permanently replace the name {subject} in {count} rows"))
        })
        .await?;
    }
    let (answer, rows) = all(client, &subject, &signed, screen).await?;
    screen.answer(&answer, |screen| {
        let pseudonym = text(&answer["after"]["pseudonym"]);
        screen.say(&match text(&answer["outcome"]).as_str() {
            "dry_run" => "Nothing was changed. The command would change:".to_owned(),
            "already" => format!("No row contains the name {subject}. Check its spelling in your directory."),
            _ => format!("The pseudonym {pseudonym} replaces the name {subject}. Changed rows:"),
        });
        if !rows.is_empty() {
            screen.table(&["TABLE", "ROWS"], rows.iter().map(|(table, count)| [table.clone(), count.to_string()]));
        }
        super::report::proposals(&answer, screen);
        let kept: Vec<String> = answer["kept"].as_array().into_iter().flatten().map(text).collect();
        if !kept.is_empty() {
            screen.say(&format!(
                "These files contain the name, and keep it until the accesses of other people in them end: {}",
                kept.join(", ")
            ));
        }
    });
    Ok(())
}

/// One call changes as many rows as its time allows, so it is repeated until no rows are left. Returns the last answer, with the sums of
/// all calls.
async fn all(client: &Client, subject: &str, signed: &Signed, screen: &Screen) -> Result<(Value, BTreeMap<String, u64>), Failure> {
    let (mut rows, mut kept): (BTreeMap<String, u64>, Vec<Value>) = (BTreeMap::new(), Vec::new());
    let mut after = Value::Null;
    loop {
        let members = [("subject_id", json!(subject)), ("after", after)];
        let mut answer = client.order(with(event("forget", &members), signed)).await?;
        for (table, count) in answer["rows"].as_object().into_iter().flatten() {
            *rows.entry(table.clone()).or_default() += count.as_u64().unwrap_or_default();
        }
        kept.extend(answer["kept"].as_array().into_iter().flatten().cloned());
        after = answer["next"].clone();
        if after.is_null() {
            answer["rows"] = json!(rows);
            answer["kept"] = json!(kept);
            return Ok((answer, rows));
        }
        screen.state(&format!("{} rows so far, continuing with {}", rows.values().sum::<u64>(), text(&after)));
    }
}
