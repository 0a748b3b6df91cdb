//! `muster log`: lists and exports the audit records.

use std::num::NonZeroUsize;

use admit::csv;
use api::ops::log::{ACTIONS, ADMIT, Asked, Record};
use api::ops::orders;
use clap::Args;
use model::state::Action;
use serde::Deserialize;
use serde_json::Value;
use shared::read::operate::audit_log::PAGE_MAX;

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::ids;
use crate::commands::base::phrases::counted;
use crate::commands::base::send_order::ask;
use crate::moment::{past_end, past_start};
use crate::screen::{Screen, has_output_ended, put};

const SHOWN: usize = 50;
const COLUMNS: [csv::Column; 13] = [
    ("at (UTC)", "/at"),
    ("actor", "/actor"),
    ("action", "/action"),
    ("partition", "/partition"),
    ("operation_id", "/operation_id"),
    ("batch_id", "/batch_id"),
    ("reason", "/reason"),
    ("before", "/before"),
    ("after", "/after"),
    ("audit_id", "/audit_id"),
    ("person", "/person"),
    ("subject_id", "/subject_id"),
    ("target_key", "/target_key"),
];

#[derive(Debug, Args)]
pub struct Log {
    /// Only records from this time on: 7d ago, 2027-01-01 (its start, in UTC) or a time with its zone
    #[arg(long, value_name = "WHEN", value_parser = past_start)]
    since: Option<String>,
    /// Only records before this time: 7d ago, 2027-01-31 (its end, in UTC) or a time with its zone
    #[arg(long, value_name = "WHEN", value_parser = past_end)]
    until: Option<String>,
    /// Only what this person or caller did
    #[arg(long, value_name = "NAME")]
    actor: Option<String>,
    /// Only records about the accesses of this person
    #[arg(long)]
    subject: Option<String>,
    /// Only records about this target
    #[arg(long)]
    target: Option<String>,
    /// Only this action, such as grant, revoke, change, approve or pause
    #[arg(long, value_name = "NAME", value_parser = known_action)]
    action: Option<String>,
    /// Only records about this partition
    #[arg(long, value_name = "NAME")]
    partition: Option<String>,
    /// Only records about this request
    #[arg(long, value_name = "ID")]
    request: Option<String>,
    /// Only records about this batch
    #[arg(long, value_name = "NUMBER")]
    batch: Option<u64>,
    /// Show at most this number; the default is 50, and all with --csv
    #[arg(long, short = 'n', value_name = "NUMBER")]
    limit: Option<NonZeroUsize>,
    /// Show all records
    #[arg(long, conflicts_with = "limit")]
    all: bool,
    /// Print CSV for a spreadsheet
    #[arg(long, conflicts_with = "json")]
    csv: bool,
}

fn known_action(typed: &str) -> Result<String, String> {
    let name = typed.replace('-', "_");
    if Action::from_name(&name).is_some() || ACTIONS.contains(&name.as_str()) {
        return Ok(name);
    }
    Err(format!("the log has no such action. The actions are grant, revoke, change, {}", ACTIONS.join(", ")))
}

/// The records of a page as the server sent them, for `--json` and `--csv`.
#[derive(Default, Deserialize)]
struct Documents {
    records: Vec<Value>,
}

pub async fn log(client: &Client, wanted: Log, screen: &Screen) -> Result<(), Failure> {
    let operation_id = match &wanted.request {
        Some(typed) => Some(ids::whole_id(client, typed).await?),
        None => None,
    };
    let (of_action, of_request) = match wanted.action {
        Some(asked) if Action::from_name(&asked).is_some() => (Some(ADMIT.to_owned()), Some(asked)),
        other => (other, None),
    };
    let mut order = orders::Log {
        since: wanted.since,
        until: wanted.until,
        by_actor: wanted.actor,
        subject_id: wanted.subject,
        target_key: wanted.target,
        of_action,
        of_request,
        partition: wanted.partition,
        operation_id,
        batch_id: wanted.batch.map(|number| number.to_string()),
        partitions: None,
        limit: None,
        after: None,
    };
    let mut left = wanted.limit.map_or(if wanted.all || wanted.csv { usize::MAX } else { SHOWN }, NonZeroUsize::get);
    let mut found = Vec::new();
    let mut documents = Vec::new();
    let mut headings = csv::headings(&COLUMNS);
    loop {
        order.limit = Some(left.min(PAGE_MAX as usize));
        let Answer { typed: page, json: document } = ask(client, &order).await?;
        let sent = Documents::deserialize(document).unwrap_or_default().records;
        left = left.saturating_sub(page.records.len());
        if wanted.csv {
            // An export can be larger than the memory, so each page is printed at once.
            put(&sent.iter().fold(std::mem::take(&mut headings), |lines, record| lines + &csv::cells(&COLUMNS, record)));
            if has_output_ended() {
                return Ok(());
            }
        } else {
            found.extend(page.records);
            documents.extend(sent);
        }
        order.after = page.next_after;
        if left == 0 || order.after.is_none() {
            break;
        }
    }
    if !wanted.csv {
        screen.answer(&Value::Array(documents), |screen| show(&found, screen));
    }
    if order.after.is_some() {
        screen.progress("There may be older records: --all shows them.");
    }
    Ok(())
}

fn show(records: &[Record], screen: &Screen) {
    if !screen.is_terminal() {
        screen.table(&[], records.iter().map(row_for_programs));
    } else if records.is_empty() {
        screen.say("No records found.");
    } else {
        screen.table(&["TIME (UTC)", "ACTOR", "ACTION", "ID", "WHAT", "REASON"], records.iter().map(|record| row(record, screen)));
    }
}

fn second(record: &Record) -> String {
    record.at.chars().take(19).collect::<String>().replace('T', " ")
}

/// Programs rely on the order of these columns, so a new one goes to the end.
fn row_for_programs(record: &Record) -> [String; 12] {
    let asked = record.asked();
    [
        Some(second(record)),
        Some(record.person.as_ref().unwrap_or(&record.actor).clone()),
        Some(record.action.clone()),
        record.partition.clone(),
        record.operation_id.clone(),
        record.batch_id.clone(),
        record.reason.clone(),
        record.subject_id.clone(),
        record.target_key.clone(),
        asked.action,
        asked.content.role.or_else(|| Some(asked.content.changes.join("; "))),
        asked.proposal_id,
    ]
    .map(Option::unwrap_or_default)
}

fn row(record: &Record, screen: &Screen) -> [String; 6] {
    let asked = record.asked();
    let what = what(record, &asked);
    let (action, what) = match &asked.action {
        Some(action) if record.action == ADMIT || record.after["by_hand"].is_object() => (action.clone(), what),
        Some(action) => (record.action.clone(), format!("{action} {what}")),
        None => (record.action.clone(), what),
    };
    let id = match (record.operation_id.as_ref().or(asked.proposal_id.as_ref()), &record.batch_id) {
        (Some(id), _) => screen.id(id).to_owned(),
        (None, Some(batch)) => format!("batch {batch}"),
        (None, None) => String::new(),
    };
    [second(record), actor(record).to_owned(), action, id, what, reason(record).unwrap_or_default()]
}

/// The reason of a failed batch is a code and its message.
fn reason(record: &Record) -> Option<String> {
    match record.after["fail_code"].as_str() {
        Some(code) if record.action == "begin_fail" => {
            // The log is never rewritten, and its older messages begin with their codes.
            let message = record.reason.as_deref().map(|text| text.strip_prefix(&format!("{code}: ")).unwrap_or(text));
            model::codes::in_words(Some(code), message)
        }
        _ => record.reason.clone(),
    }
}

/// The end of a batch is recorded under the key of the step or the order that caused it. No caller is the actor of such a record.
fn actor(record: &Record) -> &str {
    if matches!(record.action.as_str(), "begin_fail" | "late_merge") { "muster" } else { record.person.as_ref().unwrap_or(&record.actor) }
}

/// The values, the access, the person, the target or the partition that a record is about.
fn what(record: &Record, asked: &Asked) -> String {
    let changes = &asked.content.changes;
    if !changes.is_empty() {
        return match asked.files.unwrap_or_default().saturating_sub(changes.len()) {
            0 => changes.join("; "),
            more => format!("{}; and {}", changes.join("; "), counted(more, "more file")),
        };
    }
    let role = asked.content.role.as_ref().map(|role| format!(" as {role}")).unwrap_or_default();
    match (&record.subject_id, &record.target_key) {
        (Some(subject), Some(_)) if asked.action.as_deref() == Some(Action::Change.name()) => subject.clone(),
        (Some(subject), Some(target)) => format!("{subject} {target}{role}"),
        (Some(name), None) | (None, Some(name)) => name.clone(),
        (None, None) => record.partition.clone().unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_filter_knows_each_action_that_writes() {
        for (name, _) in ops::ACTIONS.iter().filter(|(_, kind)| *kind == ops::Kind::Writes) {
            assert!(known_action(name).is_ok(), "add {name} to the actions of the log");
        }
    }

    #[test]
    fn a_row_for_people_says_who_did_what() {
        let access = |action: &str, after: Value| json!({ "actor": "7", "person": "olga", "action": action, "subject_id": "ann", "target_key": "db", "after": after });
        for (record, words) in [
            (access("admit", json!({ "action": "grant", "role": "reader" })), "olga|grant||ann db as reader"),
            (access("admit", json!({ "action": "revoke" })), "olga|revoke||ann db"),
            (access("approve", json!({ "action": "grant", "proposal_id": "4acf1" })), "olga|approve|4acf1|grant ann db"),
            (
                access("admit", json!({ "action": "change", "files": 2, "changes": ["a.yaml: tag = v2"] })),
                "olga|change||a.yaml: tag = v2; and 1 more file",
            ),
            (
                json!({ "actor": "settlement:f9fb", "action": "begin_fail", "batch_id": "7", "partition": "eu" }),
                "muster|begin_fail|batch 7|eu",
            ),
        ] {
            assert_eq!(
                row(&Record::deserialize(record).expect("a record"), &Screen::new(crate::screen::Output::Json))[1..5].join("|"),
                words
            );
        }
        let failed = json!({ "action": "begin_fail", "reason": "http://ci/1", "after": { "fail_code": "pipeline_failed" } });
        assert_eq!(
            row(&Record::deserialize(failed).expect("a record"), &Screen::new(crate::screen::Output::Json))[5],
            "the pipeline failed: http://ci/1"
        );
    }
}
