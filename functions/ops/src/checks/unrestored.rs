//! Names what the commits after a backup may have had, although Muster could not record it. `doctor` and `resume` show it.

use model::state::HandChange;
use shared::StoreError;
use shared::read::access::recorded;
use shared::read::partitions::Partition;
use shared::read::sweep::branches;
use shared::store::Store;
use shared::transactions::values::record_lost::{Gaps, UnappliedExpiry};

/// Most sentences of an answer. The rest is counted.
const NAMED_MAX: usize = 200;
const HOLDS_CURE: &str = "`muster holds` shows the holds in force; set a missing one again, and run the newest deploy job";

pub(crate) async fn in_words(store: &Store, partition: &Partition) -> Result<Vec<String>, StoreError> {
    let (project, branch) = (&partition.settings.project, &partition.settings.target_branch);
    let Some(start) = branches::position(store, project, branch).await?.and_then(|position| position.lost_after) else {
        return Ok(Vec::new());
    };
    let commits: Vec<String> = branches::commits_after(store, project, branch, &start).await?.into_iter().rev().map(|(id, _)| id).collect();

    let mut sentences = without_trailers(store, partition, &commits).await?;
    for commit in &commits {
        sentences.extend(gaps_in_words(commit, Gaps::of_commit(store, commit).await?));
    }

    if sentences.len() > NAMED_MAX {
        let more = sentences.split_off(NAMED_MAX).len();
        sentences.push(format!("{more} more accesses or commits need a look; `muster drift` and `muster log --action catch_up` show them"));
    }
    Ok(sentences)
}

/// The accesses that look like edits by hand. A squash makes a commit of Muster look so.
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

fn gaps_in_words(commit: &str, gaps: Gaps) -> Vec<String> {
    let mut sentences = Vec::new();
    if gaps.is_unconfirmed {
        sentences
            .push(format!("the forge does not confirm that commit {commit} is Muster's own, so no trailer of it counts. {HOLDS_CURE}"));
    }
    if gaps.lacks_trailers {
        sentences.push(format!("commit {commit} lacks trailers, so a hold or a build number may be lost. {HOLDS_CURE}"));
    }
    for UnappliedExpiry { subject_id, target_key, expires_at } in gaps.expiries {
        sentences.push(format!(
            "commit {commit} gave {subject_id} access to {target_key} until {expires_at}, and Muster has not recorded this expiry. \
             Grant it again with --until, or revoke it"
        ));
    }
    sentences
}
