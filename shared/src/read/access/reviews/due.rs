//! The accesses whose review is due. An access with a request underway is not due, because its owner could not see what they confirm.

use std::collections::BTreeSet;

use api::lists::Listed;
use model::ids::{OperationId, SubjectId, TargetKey};
use model::moment::{Moment, Span};
use model::rows::FromRow;
use serde_json::{Value, json};

use super::Reviewed;
use crate::access::{has_open_grant, in_force};
use crate::error::StoreError;
use crate::packet::Statement;
use crate::read::access::access_list::{self, AccessView};
use crate::read::view::Page;
use crate::sql::sql;
use crate::store::Store;

/// Targets that one statement reads.
pub(crate) const TARGETS_A_READ: usize = 100;
/// Accesses of one target that one statement reads: a few more than the largest page.
const ROWS_A_READ: usize = 110;

/// When the access began. An entry that has moved keeps the time since which nobody has reviewed it.
macro_rules! began_at {
    () => {
        concat!("IF(began.requested_by = 'muster:branch', LEAST(began.settled_at, COALESCE(binding.confirmed_at, began.settled_at)), began.settled_at)")
    };
}

/// The joins and conditions that make a row of `binding` due. `asked.every_s` is the time between two reviews.
macro_rules! where_due {
    () => {
        concat!(
            " STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = binding.granted_by_operation_id \
            STRAIGHT_JOIN operation began FORCE INDEX (PRIMARY) ON began.operation_id = (SELECT MAX(opening.operation_id) \
                FROM operation opening FORCE INDEX (idx_subject_target) WHERE opening.subject_id = binding.subject_id \
                AND opening.target_key = binding.target_key AND opening.operation_id <= granted.operation_id AND opening.changes = 0 \
                AND opening.action = {Action::Grant} AND opening.status = {OperationStatus::Merged}) \
            WHERE binding.status = {AccessStatus::Active} AND ",
            in_force!("binding", "granted"),
            " AND NOT ",
            has_open_grant!("binding"),
            " AND (binding.expires_at IS NULL OR binding.expires_at > CURRENT_TIMESTAMP(6)) AND ",
            began_at!(),
            " <= CURRENT_TIMESTAMP(6) - INTERVAL asked.every_s SECOND \
                AND NOT EXISTS (SELECT 1 FROM review kept FORCE INDEX (idx_review_access) WHERE kept.began_by = began.operation_id \
                    AND kept.verdict = {ReviewVerdict::Keep} AND kept.decided_at > CURRENT_TIMESTAMP(6) - INTERVAL asked.every_s SECOND)"
        )
    };
}

/// The columns of a [`DueRow`].
macro_rules! due_columns {
    () => {
        concat!(
            "binding.subject_id, binding.target_key, binding.version, granted.operation_id AS granted_by, \
            began.operation_id AS began_by, ",
            began_at!(),
            " AS began_at, CURRENT_TIMESTAMP(6) AS now, \
            (SELECT MAX(review.decided_at) FROM review FORCE INDEX (idx_review_access) \
                WHERE review.began_by = began.operation_id AND review.verdict = {ReviewVerdict::Keep}) AS kept_at"
        )
    };
}

/// The condition that an access of the target `asked` may be due. It reads one entry of an index.
macro_rules! may_have_due {
    () => {
        concat!(
            "(SELECT oldest.unreviewed_since FROM binding oldest FORCE INDEX (idx_target_unreviewed) \
                WHERE oldest.target_key = asked.target_key AND oldest.status = {AccessStatus::Active} \
                ORDER BY oldest.target_key, oldest.status, oldest.unreviewed_since LIMIT 1) \
            <= CURRENT_TIMESTAMP(6) - INTERVAL asked.every_s SECOND"
        )
    };
}

const FIND_TARGETS: &str = sql!(
    "/* reviews.find_targets */ SELECT asked.target_key \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.target', every_s BIGINT PATH '$.every_s')) AS asked WHERE ",
    may_have_due!()
);

const COUNT_DUE: &str = sql!(
    "/* reviews.count_due */ SELECT binding.target_key, COUNT(*) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.target', every_s BIGINT PATH '$.every_s')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (idx_target_unreviewed) ON binding.target_key = asked.target_key",
    where_due!(),
    " AND binding.unreviewed_since <= CURRENT_TIMESTAMP(6) - INTERVAL asked.every_s SECOND AND ",
    may_have_due!(),
    " GROUP BY binding.target_key"
);

/// The subjects whose access may be due. If they are few, this index finds all of them.
const LIST_OLDEST: &str = sql!(
    "/* reviews.list_oldest */ SELECT subject_id FROM binding FORCE INDEX (idx_target_unreviewed) \
    WHERE target_key = ? AND status = {AccessStatus::Active} AND unreviewed_since <= CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND LIMIT ?"
);

/// If they are many, this index has them in the order of the pages.
const LIST_BY_NAME: &str = sql!(
    "/* reviews.list_by_name */ SELECT subject_id FROM binding FORCE INDEX (idx_target_subject) \
    WHERE target_key = ? AND subject_id > ? AND status = {AccessStatus::Active} \
        AND unreviewed_since <= CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND ORDER BY subject_id LIMIT ?"
);

const LIST_DUE_OF_NAMES: &str = sql!(
    "/* reviews.list_due_of_names */ SELECT ",
    due_columns!(),
    " FROM JSON_TABLE(?, '$[*]' COLUMNS (folded {FOLDED_NAME} PATH '$.folded', target_key {NAME} PATH '$.target', \
        every_s BIGINT PATH '$.every_s')) AS asked \
    STRAIGHT_JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = {Spelling::Subject} AND spelling.folded = asked.folded \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = spelling.spelled AND binding.target_key = asked.target_key",
    where_due!(),
    " ORDER BY binding.subject_id"
);

pub(crate) const READ_DUE_OF_KEYS: &str = sql!(
    "/* reviews.read_due_of_keys */ SELECT ",
    due_columns!(),
    " FROM JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target', \
        every_s BIGINT PATH '$.every_s')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key",
    where_due!()
);

#[derive(Debug, Clone, FromRow)]
pub struct DueRow {
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    /// Of the access. A decision names it.
    pub version: u64,
    pub granted_by: OperationId,
    pub began_by: OperationId,
    began_at: Moment,
    pub kept_at: Option<Moment>,
    pub now: Moment,
}

impl DueRow {
    pub fn due_at(&self, every: Span) -> Moment {
        self.kept_at.unwrap_or(self.began_at).plus(every)
    }
}

#[derive(Debug)]
pub struct Due<'r> {
    pub of: &'r Reviewed,
    pub row: DueRow,
    pub access: AccessView,
}

/// Where a page begins: after the access of this person to this target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Position {
    pub(super) target: TargetKey,
    subject: SubjectId,
}

impl Position {
    /// Reads `next_cursor` back.
    pub fn parse(text: &str) -> Result<Self, String> {
        let read = || {
            let names = String::from_utf8(hex::decode(text).ok()?).ok()?;
            let (target, subject) = names.split_once('\n')?;
            Some(Self { target: TargetKey::parse(target).ok()?, subject: SubjectId::parse(subject).ok()? })
        };
        read().ok_or_else(|| "it is no next_cursor of this list".to_owned())
    }

    fn cursor(row: &DueRow) -> String {
        hex::encode(format!("{}\n{}", row.target_key, row.subject_id))
    }
}

/// The statement that counts, for each target, the accesses that were not confirmed for its time. It omits targets without one.
pub(crate) fn count<'r>(targets: impl Iterator<Item = (&'r TargetKey, Span)>) -> Statement {
    (COUNT_DUE, (listed(targets),).into())
}

fn listed<'r>(targets: impl Iterator<Item = (&'r TargetKey, Span)>) -> String {
    targets.map(|(target, every)| json!({ "target": target, "every_s": every.0 })).collect::<Value>().to_string()
}

/// The persons whose accesses to a target a list must read.
#[derive(Debug)]
pub enum Subjects {
    All,
    /// Folded names.
    Only(BTreeSet<String>),
}

/// A page of the wanted ones among the due accesses of these targets and their `subjects`, by target and subject.
pub async fn due<'r>(
    store: &Store,
    targets: &'r [Reviewed],
    page: &Page<Position>,
    subjects: impl Fn(&Reviewed) -> Subjects,
    is_wanted: impl Fn(&Reviewed, &DueRow) -> bool,
) -> Result<Listed<Due<'r>>, StoreError> {
    let found = wanted_rows(store, targets, page, subjects, is_wanted).await?;
    let Listed { items, next_cursor } = Listed::cut(found, page.limit, |(_, row)| Position::cursor(row));
    // The versions were read first. So if an access has changed since, a decision about it is refused.
    let keys: Vec<_> = items.iter().map(|(_, row)| (&row.subject_id, &row.target_key)).collect();
    let accesses = access_list::of_keys(store, &keys).await?;
    let complete = |(of, row): (&'r Reviewed, DueRow)| {
        let access = accesses.iter().find(|access| access.operation_id == row.granted_by)?.clone();
        Some(Due { of, row, access })
    };
    Ok(Listed { items: items.into_iter().filter_map(complete).collect(), next_cursor })
}

/// Stops when it has more rows than the page takes.
async fn wanted_rows<'r>(
    store: &Store,
    targets: &'r [Reviewed],
    page: &Page<Position>,
    subjects: impl Fn(&Reviewed) -> Subjects,
    is_wanted: impl Fn(&Reviewed, &DueRow) -> bool,
) -> Result<Vec<(&'r Reviewed, DueRow)>, StoreError> {
    let mut found = Vec::new();
    for chunk in targets.chunks(TARGETS_A_READ) {
        let mut whole = Vec::new();
        let mut names = Vec::new();
        for of in chunk {
            match subjects(of) {
                Subjects::All => whole.push((&of.target, of.every)),
                Subjects::Only(few) => {
                    names.extend(few.iter().map(|name| json!({ "folded": name, "target": of.target, "every_s": of.every.0 })))
                }
            }
        }
        let whole = store.rows::<TargetKey>(FIND_TARGETS, (listed(whole.into_iter()),)).await?;
        let of_names = store.rows::<DueRow>(LIST_DUE_OF_NAMES, (json!(names).to_string(),)).await?;
        for of in chunk {
            let start = match &page.after {
                Some(position) if position.target == of.target => position.subject.as_str(),
                _ => "",
            };
            for row in &of_names {
                if row.target_key == of.target && row.subject_id.as_str() > start && is_wanted(of, row) {
                    found.push((of, row.clone()));
                }
            }
            let mut next = whole.contains(&of.target).then(|| start.to_owned());
            while let Some(after) = next
                && found.len() <= page.limit as usize
            {
                let (rows, last) = part_of_target(store, of, &after).await?;
                found.extend(rows.into_iter().filter(|row| is_wanted(of, row)).map(|row| (of, row)));
                next = last;
            }
            if found.len() > page.limit as usize {
                return Ok(found);
            }
        }
    }
    Ok(found)
}

/// The next due accesses by subject, and the subject after which more may follow.
async fn part_of_target(store: &Store, of: &Reviewed, after: &str) -> Result<(Vec<DueRow>, Option<String>), StoreError> {
    let mut subjects = store.rows::<String>(LIST_OLDEST, (&of.target, of.every.0, ROWS_A_READ)).await?;
    if subjects.len() == ROWS_A_READ {
        subjects = store.rows(LIST_BY_NAME, (&of.target, after, of.every.0, ROWS_A_READ)).await?;
    } else {
        subjects.retain(|subject| subject.as_str() > after);
    }
    let keys: Value = subjects.iter().map(|subject| json!({ "subject": subject, "target": of.target, "every_s": of.every.0 })).collect();
    let mut rows = store.rows::<DueRow>(READ_DUE_OF_KEYS, (keys.to_string(),)).await?;
    rows.sort_by(|one, other| one.subject_id.as_str().cmp(other.subject_id.as_str()));
    Ok((rows, subjects.get(ROWS_A_READ - 1).cloned()))
}
