//! `muster audit`: checks the invariants.

use api::ops::checks::AuditReport;
use api::ops::orders;
use clap::Args;

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::branch::{show_differing, show_unrecorded};
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::{counted, form, quoted, sentences};
use crate::commands::base::send_order::{Done, order};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Audit {
    /// Check the newest ended requests, as the schedule does each hour
    #[arg(long)]
    pub newest: bool,
    /// Continue where the previous audit has stopped; it prints this value
    #[arg(long, value_name = "REQUEST")]
    pub after: Option<String>,
    /// Compare the batches before this one with Git
    #[arg(long, value_name = "BATCH")]
    pub before_batch: Option<String>,
    /// Pause no partition, even if an invariant is broken
    #[arg(long)]
    pub dry_run: bool,
}

pub async fn audit(client: &Client, Audit { newest, after, before_batch, dry_run }: Audit, screen: &Screen) -> Done {
    let signed = Signed { reason: "audit by an operator".to_owned(), dry_run };
    let answered = order(client, &orders::Audit { newest, after, before_batch }, &signed).await?;
    answered.print(screen, |report, screen| show_audit(report, dry_run, screen));
    let AuditReport { breaches, accesses, .. } = &answered.typed;
    let why = if !breaches.is_empty() {
        "invariants are broken; docs/RUNBOOK.md says what to do"
    } else if !accesses.differing.is_empty() || !accesses.without_access.is_empty() {
        "the accesses and the target branch differ; `muster drift` compares all of them"
    } else {
        return Ok(());
    };
    Err(Failure::new(Kind::No, why).shown())
}

fn show_audit(report: &AuditReport, is_dry_run: bool, screen: &Screen) {
    match report.breaches.len() {
        0 => screen.say(&format!("All {} hold.", counted(report.checked, "invariant"))),
        broken => screen.say(&format!("{broken} of {} {} broken.", counted(report.checked, "invariant"), form(broken, "is", "are"))),
    }
    for breach in &report.breaches {
        let more = if breach.more { ", and more" } else { "" };
        screen.say(&format!("{} {}: {}{more}", breach.invariant, breach.sentence, breach.ids.join(", ")));
    }
    match report.paused.as_deref() {
        None | Some([]) => {}
        Some(paused) if is_dry_run => screen.say(&format!("Without --dry-run, the audit pauses {}.", quoted(paused))),
        Some(paused) => {
            screen.say(&format!("Paused {}. After the repair, run `muster resume --partition NAME -m REASON`.", quoted(paused)));
        }
    }
    let found = &report.accesses;
    if (found.looked_at as u64) < found.active {
        screen.say(&format!("The audit compares only some of the {} accesses. `muster drift` compares all.", found.active));
    }
    show_differing(found.looked_at, found.differing.len(), &found.differing, screen);
    found.without_access.iter().for_each(|(partition, unrecorded)| show_unrecorded(partition, unrecorded, screen));
    sentences("not checked", &report.forge.unasked, screen);
    sentences("not checked", &found.unasked, screen);
    if let Some(next) = &report.next {
        screen.say(&format!("More requests remain to be checked: muster audit --after {next}"));
    }
}
