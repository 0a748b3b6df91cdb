//! Names what the commits after a backup may have had, although Muster could not record it. `doctor` and `resume` show it.

use std::collections::BTreeSet;

use model::message::restrictions::Restrictions;
use model::state::HandChange;
use pipeline::branch::lost_batches::LostBatch;
use shared::StoreError;
use shared::read::access::recorded;
use shared::read::marks;
use shared::read::partitions::Partition;
use shared::read::sweep::branches;
use shared::store::Store;

/// Most sentences of an answer. The rest is counted.
const NAMED_MAX: usize = 200;

pub(crate) async fn in_words(store: &Store, partition: &Partition, lost: &[LostBatch]) -> Result<Vec<String>, StoreError> {
    let mut gaps = without_trailers(store, partition).await?;
    for batch in lost.iter().rev() {
        gaps.extend(unrecorded(store, batch).await?);
    }

    if gaps.len() > NAMED_MAX {
        let more = gaps.split_off(NAMED_MAX).len();
        gaps.push(format!("{more} more accesses, holds or build numbers may be lost; `git log` shows their commits"));
    }
    Ok(gaps)
}

/// The accesses without an expiry that look like edits by hand. A squash makes a commit of Muster look so.
async fn without_trailers(store: &Store, partition: &Partition) -> Result<Vec<String>, StoreError> {
    let (project, branch) = (&partition.settings.project, &partition.settings.target_branch);
    let Some(start) = branches::position(store, project, branch).await?.and_then(|position| position.lost_after) else {
        return Ok(Vec::new());
    };
    let commits: BTreeSet<String> = branches::commits_after(store, project, branch, &start).await?.into_iter().map(|(id, _)| id).collect();

    let mut gaps = Vec::new();
    for kind in [HandChange::Added, HandChange::Changed, HandChange::Returned] {
        for access in recorded::unconfirmed(store, kind).await? {
            let row = &access.row;
            let Some(commit) = row.commit_sha.as_ref().filter(|commit| commits.contains(*commit)) else { continue };
            if row.partition_key == partition.key && row.in_force && row.expires_at.is_none() {
                gaps.push(format!(
                    "commit {commit} gave {} access to {}, and Muster knows no expiry for it. If it had one, grant it again with --until or --for",
                    row.subject_id, row.target_key
                ));
            }
        }
    }
    Ok(gaps)
}

/// What the trailers of a commit name, and the database lacks.
async fn unrecorded(store: &Store, batch: &LostBatch) -> Result<Vec<String>, StoreError> {
    let commit = &batch.commit.id;
    let Restrictions { expiries, files, omitted } = Restrictions::of_message(&batch.commit.message);

    let mut gaps = Vec::new();
    for expiry in expiries {
        let key = (expiry.subject, expiry.target);
        if recorded::of_names(store, std::slice::from_ref(&key)).await?.is_empty() {
            let until = expiry.until.to_minute();
            gaps.push(format!(
                "commit {commit} gave {} access to {} until {until}, and Muster has not recorded it. Grant it again",
                key.0, key.1
            ));
        }
    }
    // One transaction stores all of them.
    if let Some(first) = files.first()
        && marks::admitted_at(store, &first.request).await?.is_none()
    {
        let paths = Vec::from_iter(BTreeSet::from_iter(files.iter().map(|file| file.path.as_str()))).join(", ");
        gaps.push(format!("commit {commit} names holds or build numbers in {paths}, and Muster has not recorded them. Set them again"));
    }
    if omitted > 0 {
        gaps.push(format!("commit {commit} lacks {omitted} of its expiries, holds or build numbers. Set them again"));
    }
    Ok(gaps)
}
