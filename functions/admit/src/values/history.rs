//! `GET /values/history`: the merged changes of one file.

use std::collections::BTreeMap;

use adapters::Request;
use shared::answers::deploys::{ChangedValue, HistoryEntry, HistoryPage};
use shared::decide::values::Kept;
use shared::read::values::{Branches, Landed};

use super::file::NamedFile;
use super::{Open, cursor, next_cursor};
use crate::answer::{self, Answered};
use crate::caller::Caller;
use crate::query::Query;
use crate::sight::Sight;
use crate::{AdmitState, problems};

/// Most keys whose present values an answer has.
const PRESENT_MAX: usize = 100;

pub(crate) async fn show(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["path", "key", "document", "target", "cursor", "limit"]);
    let file = NamedFile::of(&mut query);
    let skipped = cursor(&mut query);
    let limit = query.limit() as usize;
    query.end()?;
    let file = file.ok_or_else(|| problems::invalid(vec!["the query parameter path is missing".to_owned()]))?;
    let store = &state.store;
    let sight = Sight::of(state, caller).await?;
    let branches = Branches::read(store).await.map_err(|error| problems::store(&error))?;
    let history = file.history(store, &sight, &branches).await?;
    let open = Open::read(store, &Vec::from_iter(&history)).await.map_err(|error| problems::store(&error))?;
    let newest: BTreeMap<&str, &Landed> = history.iter().rev().map(|change| (change.key.as_str(), change)).collect();
    let entries = entries(&history, &open);
    answer::ok(&HistoryPage {
        present: newest.into_values().take(PRESENT_MAX).map(|change| open.shown(&sight, &branches, change)).collect(),
        next_cursor: next_cursor(skipped + limit, entries.len()),
        changes: entries.into_iter().skip(skipped).take(limit).collect(),
    })
}

/// If a change has found another value than the change before it left, another commit has changed the key in between.
fn entries(history: &[Landed], open: &Open) -> Vec<HistoryEntry> {
    let mut entries = Vec::new();
    let mut left = BTreeMap::<&str, &Kept>::new();
    for change in history.iter().rev() {
        let entry = |old: &Kept, new: &Kept| {
            let (old, new) = Kept::pair_in_words(old, new);
            let value = ChangedValue { path: change.path.clone(), key: change.key.clone(), old, new, old_since: None };
            HistoryEntry { value, at: change.merged_at.to_rfc3339(), ..HistoryEntry::default() }
        };
        if let Some(before) = left.insert(&change.key, &change.new)
            && before.is_known()
            && change.old.is_known()
            && *before != change.old
        {
            entries.push(entry(before, &change.old));
        }
        entries.push(HistoryEntry {
            operation_id: Some(change.operation_id.to_string()),
            by: Some(change.asked_by.clone()),
            reason: change.reason.clone(),
            sequence: change.sequence,
            merge_sha: change.merge_sha.clone(),
            is_hold: change.is_hold,
            apply: open.applies.get(&change.operation_id).cloned(),
            ..entry(&change.old, &change.new)
        });
    }
    entries.reverse();
    entries
}
