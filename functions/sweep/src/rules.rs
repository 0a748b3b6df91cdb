//! Keeps the stored rules equal to the rules files, and ends the proposals that cannot be approved any more.

use std::time::Instant;

use pipeline::proposals::end_obsolete;
use pipeline::relay::Relay;
use pipeline::rules_file::{Refreshed, refresh};
use pipeline::side_by_side::{FutureExt, side_by_side};
use shared::StoreError;
use shared::ids::Principal;
use shared::read::obsolete_proposals::Obsolete;
use shared::read::rules_files::rules_files;
use shared::state::Trigger;

use super::{SweepReport, noted};

/// While little is left of the forge's hourly rate limit, a file is read only at this interval, in seconds.
const INTERVAL_AT_LOW_BUDGET_S: u64 = 10 * 60;

/// Reads the rules files of all partitions with rules, side by side. Returns how many have changed.
pub(super) async fn refresh_rules(relay: &Relay, report: &mut SweepReport, until: Instant) -> Result<u32, StoreError> {
    let mut files = rules_files(&relay.store).await?;
    if !files.is_empty() && relay.budget_forbids(Trigger::FollowUp).await?.is_some() {
        files.retain(|file| file.unconfirmed_s >= INTERVAL_AT_LOW_BUDGET_S);
    }
    // If the time is not enough for all files, the next sweep begins with those that this one has left.
    files.sort_by_key(|file| std::cmp::Reverse(file.unconfirmed_s));
    let reads = side_by_side(files, until, |file, share| {
        let working = async move {
            let refreshed = refresh(&relay.store, &*relay.within(share).forge, &file).await;
            (file.partition, refreshed)
        };
        working.boxed()
    });
    let mut changed = 0;
    for (partition, refreshed) in reads.await {
        match noted(refreshed.map(Some), report)? {
            Some(Refreshed::Replaced) => changed += 1,
            Some(Refreshed::NotRead(error)) => report.problems.push(format!("the rules file of {partition} could not be read: {error}")),
            // The end of the sweep raises the alarm for a file that is not used.
            Some(Refreshed::Confirmed | Refreshed::Unusable(_) | Refreshed::ReadIsOld) | None => {}
        }
    }
    Ok(changed)
}

/// Ends late proposals. It also ends those that `set_target` or `set_rules` has left, because that action was interrupted.
pub(super) async fn end_proposals(relay: &Relay, report: &mut SweepReport, stop_at: Instant) -> Result<usize, StoreError> {
    let mut count = 0;
    for obsolete in [Obsolete::Late, Obsolete::TargetClosed, Obsolete::RulesOff] {
        let ended = end_obsolete(&relay.store, obsolete, &Principal::muster(), stop_at).await;
        count += noted(ended, report)?.len();
    }
    Ok(count)
}
