//! Replaces the name in the person's accesses. The requests and the history of an access change in the same transaction, because the audit
//! compares them.
//!
//! Deletes the contents of these requests, because no request for a forgotten person can be repeated.

use model::decide::operate::forgotten::Forgotten;

use super::rows::Rewrites;
use crate::error::StoreError;
use crate::packet::{Statement, in_chunks};
use crate::sql::sql;
use crate::transactions::sweep::purge::roles::keep_roles;
use crate::transactions::sweep::purge::{DELETE_CONTENTS, DELETE_KEPT_ROWS, DELETE_PATHS};
use crate::tx::{Trip, Tx};

/// Accesses of one transaction, with all their requests.
const ACCESSES: u32 = 50;

/// The targets of the person's accesses and changes, and whether each has an access.
const FIND_ACCESSES: &str = sql!(
    "/* forget.find_accesses */ SELECT target_key, MAX(has_access) FROM ( \
        SELECT target_key, 1 AS has_access FROM binding FORCE INDEX (PRIMARY) WHERE subject_id = ? AND target_key > ? \
        UNION ALL SELECT target_key, 0 FROM operation FORCE INDEX (idx_subject_target) \
        WHERE subject_id = ? AND target_key > ? AND action = {Action::Change}) AS named GROUP BY target_key ORDER BY target_key LIMIT ?"
);

const FIND_REQUESTS: &str = "/* forget.find_requests */ \
    SELECT o.operation_id, r.id, (SELECT COUNT(*) FROM operation_content c WHERE c.operation_id = o.operation_id), \
        (SELECT COUNT(*) FROM request_path p WHERE p.operation_id = o.operation_id) \
    FROM operation o FORCE INDEX (idx_subject_target) \
    LEFT JOIN merge_batch_request r FORCE INDEX (uk_operation_id) ON r.operation_id = o.operation_id AND r.batch_id IS NOT NULL \
    WHERE o.subject_id = ? AND o.target_key > ? AND o.target_key <= ? ORDER BY o.operation_id";

const FIND_HISTORY: &str = "/* forget.find_history */ \
    SELECT id FROM binding_history FORCE INDEX (idx_relationship) WHERE subject_id = ? AND target_key > ? AND target_key <= ? ORDER BY id";

const RENAME_REQUESTS: &str = sql!(
    "/* forget.rename_requests */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = j.operation_id SET o.subject_id = ?, o.version = o.version + 1"
);

const RENAME_ACCESSES: &str = "/* forget.rename_accesses */ \
    UPDATE binding SET subject_id = ?, version = version + 1 WHERE subject_id = ? AND target_key > ? AND target_key <= ?";

const RENAME_ENTRY: &str = "/* forget.rename_entry */ UPDATE binding_history SET subject_id = ? WHERE id = ?";

/// `after`: the index of the spelling, and the last target that is done.
pub(super) async fn find(tx: &mut Tx<'_>, person: &Forgotten, after: Option<&str>) -> Result<Rewrites, StoreError> {
    let (number, target) = after.and_then(|after| after.split_once(' ')).unwrap_or(("0", ""));
    let number: usize = number.parse().unwrap_or_default();
    let Some((name, pseudonym)) = person.spelled().get(number) else { return Ok(Rewrites::default()) };
    let targets = tx.look_one::<(String, bool)>(FIND_ACCESSES, (name, target, name, target, ACCESSES)).await?;
    let more = (number + 1 < person.spelled().len()).then(|| format!("{} ", number + 1));
    let Some((last, _)) = targets.last() else { return Ok(Rewrites { after: more, ..Rewrites::default() }) };

    let mut trip = Trip::default();
    let requests = trip.read::<(String, Option<u64>, u64, u64)>(FIND_REQUESTS, (name, target, last));
    let history = trip.read::<(u64,)>(FIND_HISTORY, (name, target, last));
    let mut answers = tx.look(trip).await?;
    let requests = answers.take(requests)?;
    let history = answers.take(history)?;

    let mut kept: Vec<u64> = requests.iter().filter_map(|request| request.1).collect();
    kept.sort_unstable();
    let ids: Vec<&String> = requests.iter().map(|request| &request.0).collect();
    let mut writes: Vec<Statement> = Vec::new();
    writes.extend(in_chunks(DELETE_KEPT_ROWS, &kept, |rows| (rows,), None));
    writes.extend(in_chunks(DELETE_CONTENTS, &ids, |ids| (ids,), None));
    writes.extend(in_chunks(DELETE_PATHS, &ids, |ids| (ids,), None));
    writes.extend(keep_roles(tx, &ids).await?);
    writes.extend(in_chunks(RENAME_REQUESTS, &ids, |ids| (ids, pseudonym), None));
    writes.push((RENAME_ACCESSES, (pseudonym, name, target, last).into()));
    writes.extend(history.iter().map(|(entry,)| (RENAME_ENTRY, (pseudonym, entry).into())));
    let after = if targets.len() < ACCESSES as usize { more } else { Some(format!("{number} {last}")) };
    let mut found = Rewrites { writes, after, ..Rewrites::default() };
    found.tally.count("binding", targets.iter().filter(|(_, has_access)| *has_access).map(|(target, _)| format!("{pseudonym} {target}")));
    found.tally.count("operation", ids);
    found.tally.count("binding_history", history.iter().map(|(entry,)| entry));
    for (request, waiting_row, contents, paths) in &requests {
        found.tally.count("merge_batch_request", waiting_row);
        found.tally.count("operation_content", (*contents > 0).then_some(request));
        found.tally.count("request_path", (0..*paths).map(|number| format!("{request} {number}")));
    }
    Ok(found)
}
