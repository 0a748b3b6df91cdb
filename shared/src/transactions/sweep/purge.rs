//! Removes rows that are not needed any more, a bounded number at a time.
//!
//! Rows are found by plain reads and deleted through their primary keys. A removable row stays removable, so the delete needs no
//! further check. Two purges at the same time remove each row once.
//! Locks, in house order: waiting rows, contents, paths, roles, asked values, keys of revokes, outbox, idempotency records, proposals,
//! decisions, their marks, old values. Histories, audit, members, operations and batches are never removed.

mod asked;
pub(in crate::transactions) mod proposals;
mod revoke_keys;
pub(in crate::transactions) mod roles;
mod values;

use model::ids::OperationId;
use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::tx::{Guarded, Outcome, Tx, TxResult, commit, refuse};

/// Rows of one kind in one transaction; a transaction removes at most 500 rows, and more only for one request with many files.
const DATED_MAX: u32 = 150;
const CONTENT_ROWS_MAX: u64 = 200;
/// Contents that one transaction checks. The contents of accesses in force are kept and checked again each time.
const WINDOW: u32 = 2_000;

/// Removes a bounded number of removable rows. Run it until [`Purged::total`] is 0.
///
/// If there are more contents than one transaction checks, each transaction checks another part.
#[derive(Debug, Clone, Copy)]
pub struct Purge;

/// Idempotency records, outbox rows, proposals and old values, after their retention time.
#[derive(Debug, Clone, Copy)]
pub struct PurgeDated {
    pub dry_run: bool,
}

/// Contents, paths and waiting rows of ended requests, in the order of their ids.
#[derive(Debug, Clone)]
pub struct PurgeContents {
    /// Where an earlier transaction stopped: its [`Purged::next`].
    pub after: Option<OperationId>,
    pub dry_run: bool,
}

/// Rows removed, by kind.
#[must_use]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Purged {
    pub idempotency: u64,
    pub outbox: u64,
    pub contents: u64,
    pub paths: u64,
    pub waiting_rows: u64,
    /// Ended proposals, without their decisions.
    pub proposals: u64,
    /// Rows of the history of values.
    pub values: u64,
    /// Old rows that stay, because each has the newest value of its key.
    pub kept_values: u64,
    /// Where [`PurgeContents`] continues; `None`: it has checked all contents.
    pub next: Option<OperationId>,
}

impl Purged {
    pub fn total(&self) -> u64 {
        self.idempotency + self.outbox + self.contents + self.paths + self.waiting_rows + self.proposals + self.values
    }

    pub fn has_written(&self) -> bool {
        self.total() + self.kept_values > 0
    }

    pub fn add(&mut self, other: &Self) {
        self.idempotency += other.idempotency;
        self.outbox += other.outbox;
        self.contents += other.contents;
        self.paths += other.paths;
        self.waiting_rows += other.waiting_rows;
        self.proposals += other.proposals;
        self.values += other.values;
        self.kept_values += other.kept_values;
        self.next.clone_from(&other.next);
    }
}

impl Outcome for Purged {
    fn name(&self) -> &'static str {
        if self.total() == 0 { "nothing_to_purge" } else { "purged" }
    }
}

/// The key of a FAILED request stays, because the request may be recovered and the key must still lead to it.
const FIND_EXPIRED_KEYS: &str = sql!(
    "/* purge.find_expired_keys */ SELECT i.principal, i.request_key FROM idempotency_record i FORCE INDEX (idx_expires) \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = i.operation_id \
    WHERE i.expires_at <= CURRENT_TIMESTAMP(6) \
        AND o.status IN ({OperationStatus::Merged}, {OperationStatus::Rejected}, {OperationStatus::Withdrawn}, {OperationStatus::Closed}) \
    ORDER BY i.expires_at LIMIT ?"
);

const DELETE_EXPIRED_KEYS: &str = sql!(
    "/* purge.delete_expired_keys */ \
    DELETE i FROM JSON_TABLE(?, '$[*]' COLUMNS ( \
        principal {ASCII_TEXT} PATH '$.principal', \
        request_key {ASCII_TEXT} PATH '$.key')) AS j \
    STRAIGHT_JOIN idempotency_record i FORCE INDEX (PRIMARY) ON i.principal = j.principal AND i.request_key = j.request_key \
    WHERE i.expires_at <= CURRENT_TIMESTAMP(6)"
);

const FIND_OLD_DELIVERIES: &str = "/* purge.find_old_deliveries */ \
    SELECT dedup_key FROM outbox FORCE INDEX (idx_due) \
    WHERE delivered_at < CURRENT_TIMESTAMP(6) - INTERVAL 7 DAY ORDER BY delivered_at LIMIT ?";

const DELETE_OLD_DELIVERIES: &str = sql!(
    "/* purge.delete_old_deliveries */ \
    DELETE x FROM JSON_TABLE(?, '$[*]' COLUMNS (dedup_key {DEDUP_KEY} PATH '$')) AS j \
    STRAIGHT_JOIN outbox x FORCE INDEX (PRIMARY) ON x.dedup_key = j.dedup_key \
    WHERE x.delivered_at < CURRENT_TIMESTAMP(6) - INTERVAL 7 DAY"
);

/// Contents of ended requests. A MERGED request has ended if its access has ended or belongs to other requests. A change, and a request in
/// another final state, count after 30 days. A content stays while an effect of its batch is not performed, because the forge may be asked about its
/// files. These batches are few, so they are read once. A read of the outbox for each content would read all events of its batch.
/// The grant of an entry that a person has removed stays until `adopt` confirms that, and until its end, because the entry may come back.
/// That also holds while a later grant has not merged. The access then names neither the earlier grant nor its removal.
const FIND_ENDED_CONTENTS: &str = sql!(
    "/* purge.find_ended_contents */ \
    SELECT c.operation_id, r.id, (SELECT COUNT(*) FROM request_path p WHERE p.operation_id = c.operation_id) \
    FROM (SELECT operation_id FROM operation_content WHERE operation_id > ? ORDER BY operation_id LIMIT ?) AS c \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = c.operation_id \
    LEFT JOIN binding b FORCE INDEX (PRIMARY) ON o.action <> {Action::Change} AND b.subject_id = o.subject_id \
        AND b.target_key = o.target_key \
    LEFT JOIN merge_batch_request r FORCE INDEX (uk_operation_id) ON r.operation_id = c.operation_id \
    LEFT JOIN hand_edit removed FORCE INDEX (PRIMARY) ON removed.operation_id = b.operation_id \
        AND b.granted_by_operation_id = o.operation_id AND (removed.is_confirmed = 0 OR b.expires_at > CURRENT_TIMESTAMP(6)) \
    WHERE removed.operation_id IS NULL AND ((o.status = {OperationStatus::Merged} AND (b.status IN ({AccessStatus::Rejected}, {AccessStatus::Closed}) \
                OR (b.operation_id <> o.operation_id AND NOT b.granted_by_operation_id <=> o.operation_id))) \
           OR ((o.status IN ({OperationStatus::Rejected}, {OperationStatus::Withdrawn}, {OperationStatus::Closed}) \
           OR o.action = {Action::Change}) AND o.settled_at < CURRENT_TIMESTAMP(6) - INTERVAL 30 DAY)) \
      AND (o.status = {OperationStatus::Merged} AND o.action = {Action::Grant} AND b.granted_by_operation_id IS NULL \
           AND (o.expires_at > CURRENT_TIMESTAMP(6) OR 0 < (SELECT COUNT(*) FROM operation later FORCE INDEX (idx_subject_target) \
               STRAIGHT_JOIN hand_edit edit FORCE INDEX (PRIMARY) ON edit.operation_id = later.operation_id AND edit.is_confirmed = 0 \
               WHERE later.subject_id = o.subject_id AND later.target_key = o.target_key AND later.operation_id > o.operation_id))) IS NOT TRUE \
      AND COALESCE(o.batch_id, 0) NOT IN (SELECT x.batch_id FROM outbox x FORCE INDEX (idx_due) \
           WHERE x.delivered_at IS NULL AND x.given_up_at IS NULL AND x.kind <> 'publish' AND x.batch_id IS NOT NULL) \
    ORDER BY c.operation_id LIMIT ?"
);

const READ_WINDOW: &str = "/* purge.read_window */ \
    SELECT COUNT(*), MAX(operation_id) \
    FROM (SELECT operation_id FROM operation_content WHERE operation_id > ? ORDER BY operation_id LIMIT ?) AS c";

const READ_SPAN: &str = "/* purge.read_span */ SELECT MIN(operation_id), MAX(operation_id) FROM operation_content";

pub(in crate::transactions) const DELETE_KEPT_ROWS: &str = "/* purge.delete_kept_rows */ \
    DELETE r FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id WHERE r.batch_id IS NOT NULL";

pub(in crate::transactions) const DELETE_CONTENTS: &str = sql!(
    "/* purge.delete_contents */ \
    DELETE c FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN operation_content c FORCE INDEX (PRIMARY) ON c.operation_id = j.operation_id"
);

pub(in crate::transactions) const DELETE_PATHS: &str = sql!(
    "/* purge.delete_paths */ \
    DELETE p FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN request_path p FORCE INDEX (PRIMARY) ON p.operation_id = j.operation_id"
);

impl Guarded for Purge {
    const NAME: &'static str = "purge";
    type Outcome = Purged;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Purged> {
        let contents = contents_anywhere(tx).await?;
        let mut purged = dated(tx).await?;
        purged.add(&contents);
        decide(purged, false)
    }
}

impl Guarded for PurgeDated {
    const NAME: &'static str = "purge_dated";
    type Outcome = Purged;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Purged> {
        decide(dated(tx).await?, self.dry_run)
    }
}

impl Guarded for PurgeContents {
    const NAME: &'static str = "purge_contents";
    type Outcome = Purged;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Purged> {
        let after = self.after.as_ref().map_or("", OperationId::as_str);
        decide(contents_after(tx, after, WINDOW).await?, self.dry_run)
    }
}

fn decide(purged: Purged, dry_run: bool) -> TxResult<Purged> {
    if dry_run || !purged.has_written() { refuse(purged) } else { commit(purged) }
}

async fn dated(tx: &mut Tx<'_>) -> Result<Purged, StoreError> {
    let of_revokes = revoke_keys::remove_expired(tx, DATED_MAX).await?;
    let mut deliveries = tx.rows::<String>(FIND_OLD_DELIVERIES, (DATED_MAX,)).await?;
    deliveries.sort_unstable();
    let outbox = tx.write_list(DELETE_OLD_DELIVERIES, &deliveries).await?;
    let mut keys = tx.rows::<(String, String)>(FIND_EXPIRED_KEYS, (u64::from(DATED_MAX) - of_revokes,)).await?;
    keys.sort_unstable();
    let keys: Vec<_> = keys.into_iter().map(|(principal, key)| json!({ "principal": principal, "key": key })).collect();
    let idempotency = of_revokes + tx.write_list(DELETE_EXPIRED_KEYS, &keys).await?;
    let proposals = proposals::remove_old(tx).await?;
    Ok(Purged { outbox, idempotency, proposals, ..values::remove_old(tx).await? })
}

/// Begins at a random place. Otherwise a large system might check only contents of accesses in force, and never reach the removable ones
/// after them.
async fn contents_anywhere(tx: &mut Tx<'_>) -> Result<Purged, StoreError> {
    let Some((Some(oldest), Some(newest))) = tx.first::<(Option<String>, Option<String>)>(READ_SPAN, ()).await? else {
        return Ok(Purged::default());
    };
    let start = between(&oldest, &newest);
    let purged = contents_after(tx, &start, WINDOW).await?;
    if purged.total() > 0 || purged.next.is_some() {
        return Ok(purged);
    }
    // There is nothing to remove from there to the end, so the window continues at the beginning.
    let (seen, _) = read_window(tx, &start, WINDOW).await?;
    contents_after(tx, "", WINDOW - seen).await
}

/// A place between two ids, which begin with their time of creation in milliseconds.
fn between(oldest: &str, newest: &str) -> String {
    let born = |id: &str| u64::from_str_radix(&id.replace('-', "")[..12.min(id.len())], 16).unwrap_or_default();
    let from = born(oldest);
    let to = born(newest);
    let at = if from < to { rand::random_range(from..=to) } else { from };
    format!("{:08x}-{:04x}", at >> 16, at & 0xffff)
}

async fn contents_after(tx: &mut Tx<'_>, after: &str, window: u32) -> Result<Purged, StoreError> {
    let found = tx.rows::<(String, Option<u64>, u64)>(FIND_ENDED_CONTENTS, (after, window, CONTENT_ROWS_MAX)).await?;
    let mut rows = 0;
    let mut operations = Vec::new();
    let mut kept_rows = Vec::new();
    let mut is_full = found.len() as u64 == CONTENT_ROWS_MAX;
    for (operation, row, paths) in found {
        let more = 1 + paths + u64::from(row.is_some());
        if rows > 0 && rows + more > CONTENT_ROWS_MAX {
            is_full = true;
            break;
        }
        rows += more;
        kept_rows.extend(row);
        operations.push(operation);
    }
    let next = if is_full { operations.last().cloned() } else { read_window(tx, after, window).await?.1 };
    let next = next.map(OperationId::parse).transpose()?;
    kept_rows.sort_unstable();
    let mut kept = roles::keep_roles(tx, &operations).await?;
    kept.extend(asked::keep_values(tx, &operations).await?);
    let waiting_rows = tx.write_list(DELETE_KEPT_ROWS, &kept_rows).await?;
    let contents = tx.write_list(DELETE_CONTENTS, &operations).await?;
    let paths = tx.write_list(DELETE_PATHS, &operations).await?;
    for (sql, params) in kept {
        tx.write(sql, params).await?;
    }
    Ok(Purged { waiting_rows, contents, paths, next, ..Purged::default() })
}

/// The number of contents in the window, and its last id if it is full.
async fn read_window(tx: &mut Tx<'_>, after: &str, window: u32) -> Result<(u32, Option<String>), StoreError> {
    let (seen, last) = tx.first::<(u32, Option<String>)>(READ_WINDOW, (after, window)).await?.unwrap_or_default();
    Ok((seen, if seen == window { last } else { None }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_random_start_lies_between_the_two_ids() {
        let oldest = "01890000-0000-7abc-8000-000000000000";
        let newest = "01890000-00ff-7abc-8000-000000000000";
        for _ in 0..100 {
            let place = between(oldest, newest);
            assert!(("01890000-0000".."01890000-0100").contains(&place.as_str()), "{place}");
        }
        assert_eq!(between(oldest, oldest), "01890000-0000");
    }
}
