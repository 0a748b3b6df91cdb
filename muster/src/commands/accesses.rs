//! `muster accesses`: lists who has access to what.

use admit::csv;
use clap::Args;
use serde_json::Value;

use super::look::{given, names, pages, requester, text};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::moment::from_now;
use crate::screen::{Screen, put};

const HEADINGS: [&str; 11] =
    ["SUBJECT", "TARGET", "STATUS", "ATTRIBUTES", "ASKED BY", "REFERENCE", "SINCE", "EXPIRES", "FIRST SINCE", "APPROVED BY", "REASON"];

#[derive(Debug, Args)]
pub struct Accesses {
    /// Only accesses of this person
    #[arg(long)]
    subject: Option<String>,
    /// Only accesses to this target
    #[arg(long)]
    target: Option<String>,
    /// Only accesses in this partition
    #[arg(long)]
    partition: Option<String>,
    /// Only accesses in this state: ACTIVE, REVOKING or FAILED (the revoke failed)
    #[arg(long)]
    status: Option<String>,
    /// Show the accesses at this time: a day (its end, in UTC) or a time with its zone
    #[arg(long, value_name = "WHEN")]
    at: Option<String>,
    /// Only accesses that end before this time: 30d from now, 2027-01-31 or a time with its zone
    #[arg(long, value_name = "WHEN")]
    expires_before: Option<String>,
    /// Print CSV for a spreadsheet
    #[arg(long, conflicts_with = "json")]
    csv: bool,
}

pub async fn accesses(client: &Client, wanted: Accesses, screen: &Screen) -> Result<(), Failure> {
    let end = wanted.expires_before.map(|when| from_now(&when)).transpose();
    let end = end.map_err(|why| Failure::new(Kind::Usage, format!("--expires-before {why}")))?;
    let filters = [
        ("subject", wanted.subject),
        ("target", wanted.target),
        ("partition", wanted.partition),
        ("status", wanted.status.map(|status| status.to_uppercase())),
        ("at", wanted.at),
        ("expires_before", end),
    ];
    if wanted.csv {
        put(&access_table(client, &filters).await?);
        return Ok(());
    }
    let found = pages(client, "/accesses", "accesses", &filters, usize::MAX).await?;
    screen.answer(&Value::Array(found.clone()), |screen| {
        screen.table(&HEADINGS, found.iter().map(row));
        if found.is_empty() && screen.is_terminal() {
            screen.say("No accesses found. Unless you are an operator, you see only your own accesses and those that you requested.");
        }
    });
    Ok(())
}

/// All accesses that fit the filters, as CSV.
///
/// # Errors
/// If a call fails.
pub async fn access_table(client: &Client, filters: &[(&'static str, Option<String>)]) -> Result<String, Failure> {
    let found = pages(client, "/accesses", "accesses", filters, usize::MAX).await?;
    Ok(found.iter().fold(csv::start(), |table, access| table + &csv::row(access)))
}

fn row(access: &Value) -> Vec<String> {
    let minute = |time: &Value| text(time).chars().take(16).collect::<String>().replace('T', " ");
    let mut row: Vec<String> = ["subject_id", "target_key", "status"].map(|name| text(&access[name])).into();
    row.push(csv::words(&access["attributes"]));
    row.extend([requester(access).unwrap_or_default(), text(&access["approval_ref"])]);
    row.extend(["since", "expires_at"].map(|name| minute(&access[name])));
    row.push(format!("{}{}", if access["adopted"] == true { "before " } else { "" }, minute(&access["first_since"])));
    let mark = |name: &str| (access[name] == true).then(|| "BREAK-GLASS".to_owned());
    let earlier = mark("earlier_break_glass").into_iter().chain(names(&access["earlier_approvers"])).reduce(|all, one| all + ", " + &one);
    row.push(with_earlier(mark("break_glass").or_else(|| names(&access["approvers"])), earlier));
    row.push(with_earlier(given(&access["reason"]), names(&access["earlier_reasons"])));
    row
}

/// Such as `cy@example.com (earlier: bob@example.com)`.
fn with_earlier(present: Option<String>, earlier: Option<String>) -> String {
    let earlier = earlier.filter(|earlier| Some(earlier) != present.as_ref()).map(|earlier| format!("(earlier: {earlier})"));
    present.into_iter().chain(earlier).collect::<Vec<_>>().join(" ")
}
