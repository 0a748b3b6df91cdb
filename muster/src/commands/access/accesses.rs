//! `muster accesses`: lists who has access to what.

use admit::csv;
use api::accesses::{Access, AccessPage};
use clap::Args;
use model::ids::Principal;
use model::moment::Moment;
use model::state::AccessStatus;
use serde_json::{Value, json};

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::access_list::{access_table, all_pages, approvers, is_period, reasons, role, with_afterwards};
use crate::commands::base::options;
use crate::commands::base::repository::Served;
use crate::moment::{from_now, past_day_or_time, past_end, past_start, plain_times};
use crate::screen::{Screen, put};

const HEADINGS_FOR_PROGRAMS: [&str; 11] =
    ["SUBJECT", "TARGET", "STATUS", "ATTRIBUTES", "ASKED BY", "REFERENCE", "SINCE", "EXPIRES", "FIRST SINCE", "APPROVED BY", "REASON"];
const HEADINGS: [&str; 7] = ["PERSON", "TARGET", "STATUS", "ROLE", "ENDS (UTC)", "APPROVED BY", "REASON"];
const HEADINGS_OF_PERIOD: [&str; 7] = ["PERSON", "TARGET", "ROLE", "FROM (UTC)", "UNTIL (UTC)", "APPROVED BY", "REASON"];

#[derive(Debug, Args)]
pub struct Accesses {
    /// Only accesses of this person
    #[arg(long, visible_alias = "person", value_name = "PERSON")]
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
    /// Show each role of this day (in UTC), or the accesses at this time: 2h ago, or a time with its zone
    #[arg(long, value_name = "WHEN", value_parser = past_day_or_time, conflicts_with_all = ["since", "until"])]
    at: Option<String>,
    /// Show each role from this time on: 7d ago, 2027-01-01 (its start, in UTC) or a time with its zone
    #[arg(long, value_name = "WHEN", value_parser = past_start)]
    since: Option<String>,
    /// Show each role before this time: 7d ago, 2027-01-31 (its end, in UTC) or a time with its zone
    #[arg(long, value_name = "WHEN", value_parser = past_end)]
    until: Option<String>,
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
    let has_at = wanted.at.is_some();
    // For the API, a day in `at` means only its end.
    let (at, since, until) = match wanted.at {
        Some(day) if Moment::parse(&day).is_err() => (None, Some(day.clone()), Some(day)),
        at => (at, wanted.since, wanted.until),
    };
    let filters = [
        ("subject", wanted.subject),
        ("target", wanted.target.clone()),
        ("partition", wanted.partition),
        ("status", wanted.status.map(|status| options::state(status, AccessStatus::IN_FORCE))),
        ("at", at),
        ("since", since),
        ("until", until),
        ("expires_before", end),
    ];
    let mut all = all_pages(client, &filters, if has_at { "--at" } else { "--since" }).await?;
    for behind in &all.behind {
        screen.progress(&behind.to_string());
    }
    if let Some(new) = &all.renamed_to {
        screen.progress(&format!("A commit has renamed this target to {new}. List its accesses: muster accesses --target {new}"));
    } else if let Some(target) = wanted.target.filter(|_| all.is_unknown_target) {
        screen
            .progress(&format!("Muster knows no target {target}. Check its name; muster accesses lists the targets that have an access."));
    }
    for gap in &all.gaps {
        screen.progress(&plain_times(&gap.to_string()));
    }
    if wanted.csv {
        put(&access_table(&all, &filters));
        return Ok(());
    }
    let served = Served::for_labels(client).await;
    all.accesses.iter_mut().for_each(|access| served.add_label(access));
    if screen.is_json() && (has_at || is_period(&filters)) {
        add_gaps(&mut all)?;
    }
    let shown = screen.typed_answer(&Value::Array(all.accesses), |found: Vec<Access>, screen| {
        match (screen.is_terminal(), is_period(&filters)) {
            (false, false) => return screen.table(&HEADINGS_FOR_PROGRAMS, found.iter().map(row_for_programs)),
            (false, true) => {
                let with_end = |access: &Access| {
                    [&row_for_programs(access)[..], &[access.ended_at.as_deref().map(minute).unwrap_or_default()]].concat()
                };
                return screen.table(&[&HEADINGS_FOR_PROGRAMS[..], &["ENDED"]].concat(), found.iter().map(with_end));
            }
            (true, _) if found.is_empty() => {}
            (true, false) => screen.table(&HEADINGS, found.iter().map(|access| row_for_people(access, &served))),
            (true, true) => screen.table(&HEADINGS_OF_PERIOD, found.iter().map(|access| row_of_period(access, &served))),
        }
        match (found.is_empty(), all.is_partial) {
            (true, true) => {
                screen.say("There is no access that you may see. Only owners, readers and operators see those of other persons.")
            }
            (true, false) if all.is_unknown_target || !all.gaps.is_empty() => {}
            (true, false) => screen.say("No accesses found."),
            (false, true) => screen.say("\nThe list has only the accesses that you may see."),
            (false, false) => {}
        }
    });
    client.understood(shown).await
}

/// A program reads only the list, so each entry has the gaps. An empty list would say that nobody had access.
fn add_gaps(all: &mut AccessPage<Value>) -> Result<(), Failure> {
    if all.accesses.is_empty() && (all.is_unknown_target || !all.gaps.is_empty()) {
        let detail = "Muster cannot tell who had access then";
        let problem = json!({
            "type": "about:blank", "title": "NotFound", "detail": detail, "gaps": all.gaps, "is_unknown_target": all.is_unknown_target,
        });
        return Err(Failure::new(Kind::NotFound, detail).with(problem));
    }
    if !all.gaps.is_empty() {
        for access in &mut all.accesses {
            access["gaps"] = json!(all.gaps);
        }
    }
    Ok(())
}

fn row_for_people(access: &Access, served: &Served) -> [String; 7] {
    [
        access.subject_id.clone(),
        served.label(Some(&access.partition)).after(&access.target_key),
        access.status.clone(),
        role(access),
        with_afterwards(access.expires_at.as_deref().map_or_else(|| "never".to_owned(), minute), &access.afterwards),
        approvers(access),
        reasons(access),
    ]
}

fn row_of_period(access: &Access, served: &Served) -> [String; 7] {
    let has_commit = access.by_hand.is_some() || access.requested_by == Principal::branch().as_str();
    let was_found = access.adopted && access.since == access.first_since && !has_commit;
    let planned_end = access.expires_at.as_deref().map(|end| format!(" (expires {})", minute(end))).unwrap_or_default();
    [
        access.subject_id.clone(),
        served.label(Some(&access.partition)).after(&access.target_key),
        role(access),
        format!("{}{}", if was_found { "before " } else { "" }, minute(&access.since)),
        access.ended_at.as_deref().map_or_else(|| format!("now{planned_end}"), minute),
        approvers(access),
        reasons(access),
    ]
}

/// Scripts read these columns, so they keep their order.
fn row_for_programs(access: &Access) -> [String; 11] {
    [
        access.subject_id.clone(),
        access.target_key.clone(),
        access.status.clone(),
        csv::words(&access.attributes.clone().into()),
        access.origin.requester.as_ref().unwrap_or(&access.requested_by).clone(),
        access.approval_ref.clone().unwrap_or_default(),
        minute(&access.since),
        access.expires_at.as_deref().map(minute).unwrap_or_default(),
        format!("{}{}", if access.adopted { "before " } else { "" }, minute(&access.first_since)),
        approvers(access),
        reasons(access),
    ]
}

/// `2027-01-31 09:00`
fn minute(time: &str) -> String {
    time.chars().take(16).collect::<String>().replace('T', " ")
}
