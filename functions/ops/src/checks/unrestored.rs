//! Names what the commits after a backup may have had, although Muster could not record it. `doctor` and `resume` show it.

use std::collections::BTreeSet;

use model::ids::OperationId;
use model::state::HandChange;
use shared::StoreError;
use shared::read::access::recorded;
use shared::read::marks;
use shared::read::partitions::Partition;
use shared::store::Store;
use shared::transactions::values::record_lost::{Gaps, PostponedAccess, UnappliedExpiry};

/// Most sentences of an answer. The rest is counted.
const NAMED_MAX: usize = 200;
const HOLDS_CURE: &str = "`muster holds` shows the holds in force; set a missing one again, and run the newest deploy job";

pub(crate) async fn in_words(store: &Store, partition: &Partition, all: &[(String, Gaps)]) -> Result<Vec<String>, StoreError> {
    let commits: Vec<String> = all.iter().map(|(commit, _)| commit.clone()).collect();

    let mut sentences = without_trailers(store, partition, &commits).await?;
    let mut named = BTreeSet::new();
    for (commit, gaps) in all {
        sentences.extend(gaps_in_words(commit, gaps));
        for hold in gaps.passed_holds.iter().filter(|hold| named.insert(*hold)) {
            sentences.extend(passed_hold(store, commit, hold).await?);
        }
    }

    if sentences.len() > NAMED_MAX {
        let more = sentences.split_off(NAMED_MAX).len();
        sentences.push(format!("{more} more accesses or commits need a look; `muster drift` and `muster log --action catch_up` show them"));
    }
    Ok(sentences)
}

/// The accesses that look like edits by hand. A commit of Muster looks so if its trailers do not count.
async fn without_trailers(store: &Store, partition: &Partition, commits: &[String]) -> Result<Vec<String>, StoreError> {
    let mut sentences = Vec::new();
    for kind in [HandChange::Added, HandChange::Changed, HandChange::Returned] {
        for access in recorded::unconfirmed(store, kind).await? {
            let row = &access.row;
            let Some(commit) = row.commit_sha.as_ref().filter(|commit| commits.contains(commit)) else { continue };
            if row.partition_key == partition.key && row.in_force {
                let end = row.expires_at.map_or_else(|| "does not expire".to_owned(), |end| format!("expires at {} UTC", end.to_minute()));
                sentences.push(format!(
                    "commit {commit} gave {} access to {}, which now {end}. If it should end earlier, grant it again with --until",
                    row.subject_id, row.target_key
                ));
            }
        }
    }
    Ok(sentences)
}

/// `None`: the hold has ended since.
async fn passed_hold(store: &Store, commit: &str, hold: &OperationId) -> Result<Option<String>, StoreError> {
    Ok(marks::holds_of(store, hold).await?.first().map(|mark| {
        format!(
            "{}, but commit {commit} of Muster came later. If this hold was released after the backup, run `muster release {hold}`",
            mark.hold_in_words()
        )
    }))
}

fn gaps_in_words(commit: &str, gaps: &Gaps) -> Vec<String> {
    let mut sentences = Vec::new();
    if gaps.is_unconfirmed {
        sentences
            .push(format!("the forge does not confirm that commit {commit} is Muster's own, so no trailer of it counts. {HOLDS_CURE}"));
    }
    if gaps.lacks_trailers {
        sentences.push(format!(
            "commit {commit} lacks trailers, or their seal is wrong. So a hold, a build number or an expiry may be lost. {HOLDS_CURE}"
        ));
    }
    for PostponedAccess { subject_id, target_key } in &gaps.postponed {
        sentences.push(format!(
            "commit {commit} changed the access of {subject_id} to {target_key} while another request for it was open. \
             So `muster accesses --at` lacks the time of this change"
        ));
    }
    for expiry in &gaps.expiries {
        let UnappliedExpiry { subject_id, target_key, expires_at } = expiry;
        let rest = if gaps.is_postponed(expiry) {
            ". `muster resume` sets this expiry or keeps an earlier one, and no earlier role returns then"
        } else {
            ", and Muster has not recorded this expiry. Grant it again with --until, or revoke it"
        };
        sentences.push(format!("commit {commit} gave {subject_id} access to {target_key} until {expires_at}{rest}"));
    }
    sentences
}
