//! `muster log`: lists and exports the audit records.

use std::num::NonZeroUsize;

use admit::csv;
use clap::Args;
use serde_json::{Value, json};
use shared::read::audit_log::PAGE_MAX;

use super::look::{cells, given, text};
use super::operate::event;
use super::paged::items;
use crate::client::Client;
use crate::client::failure::Failure;
use crate::moment::{past_end, past_start};
use crate::screen::{Screen, put};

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
    #[arg(long, visible_alias = "person", value_name = "NAME")]
    actor: Option<String>,
    /// Only records about the accesses of this person
    #[arg(long)]
    subject: Option<String>,
    /// Only records about this target
    #[arg(long)]
    target: Option<String>,
    /// Only this action, such as admit, withdraw, pause or set_partition
    #[arg(long, value_name = "NAME")]
    action: Option<String>,
    /// Only records about this partition
    #[arg(long)]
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

pub async fn log(client: &Client, wanted: Log, screen: &Screen) -> Result<(), Failure> {
    let filters = [
        ("since", json!(wanted.since)),
        ("until", json!(wanted.until)),
        ("by_actor", json!(wanted.actor)),
        ("subject_id", json!(wanted.subject)),
        ("target_key", json!(wanted.target)),
        ("of_action", json!(wanted.action)),
        ("partition", json!(wanted.partition)),
        ("operation_id", json!(wanted.request)),
        ("batch_id", json!(wanted.batch)),
    ];
    let mut left = wanted.limit.map_or(if wanted.all || wanted.csv { usize::MAX } else { SHOWN }, NonZeroUsize::get);
    let (mut found, mut after) = (Vec::new(), Value::Null);
    let mut headings = csv::headings(&COLUMNS);
    loop {
        let page = [("limit", json!(left.min(PAGE_MAX as usize))), ("after", after)];
        let mut answer = client.order(event("log", &[&filters[..], &page[..]].concat())).await?;
        let records = items(&answer["records"]);
        if wanted.csv {
            // An export can be larger than the memory, so each page is printed at once.
            put(&records.iter().fold(std::mem::take(&mut headings), |lines, record| lines + &csv::cells(&COLUMNS, record)));
        } else {
            found.extend_from_slice(records);
        }
        left = left.saturating_sub(records.len());
        after = answer["next_after"].take();
        if left == 0 || after.is_null() {
            break;
        }
    }
    if !wanted.csv {
        show(&Value::Array(found), screen);
    }
    if !after.is_null() {
        screen.progress("There may be older records: --all shows them.");
    }
    Ok(())
}

fn show(found: &Value, screen: &Screen) {
    screen.answer(found, |screen| {
        let rows: Vec<Vec<String>> = items(found).iter().map(row).collect();
        screen.table(&["TIME (UTC)", "ACTOR", "ACTION", "PARTITION", "REQUEST", "BATCH", "REASON", "SUBJECT", "TARGET"], &rows);
        if rows.is_empty() && screen.is_terminal() {
            screen.say("No records found.");
        }
    });
}

fn row(record: &Value) -> Vec<String> {
    let second = text(&record["at"]).chars().take(19).collect::<String>().replace('T', " ");
    let actor = given(&record["person"]).unwrap_or_else(|| text(&record["actor"]));
    [vec![second, actor], cells(record, &["action", "partition", "operation_id", "batch_id", "reason", "subject_id", "target_key"])]
        .concat()
}
