//! The old and the new values of requests and proposals. A rendered request has them in the history. Any other has them in its marks, or
//! after their deletion in its content.

use std::collections::{BTreeMap, BTreeSet};

use api::deploys::ChangedValue;
use edits::Edit;
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::gap::{Around, Gap};
use model::decide::values::order::{Mark, Stage};
use model::moment::Moment;
use model::rows::FromRow;
use model::secrets::{Audience, Patterns, stored};
use serde_json::json;

use super::{Branches, Present, ended};
use crate::error::StoreError;
use crate::read::marks;
use crate::read::secrets::AllPatterns;
use crate::sql::sql;
use crate::store::Store;

/// Most values of one request that an answer or an event lists.
pub const LISTED_MAX: usize = 20;

/// A request that waits again still names its last batch, whose old values may be outdated.
const READ_RENDERED: &str = sql!(
    "/* values.read_rendered */ SELECT changed.operation_id, changed.partition_key, changed.path, changed.key_name, changed.place, \
        changed.is_hold, COALESCE(changed.old_value, 'null') AS old_value, COALESCE(changed.new_value, 'null') AS new_value, \
        COALESCE(settings.secret_patterns, 'null') AS patterns, batch.start_sha, batch.merge_sha, \
        COALESCE(batch.created_at, changed.recorded_at) AS rendered_at \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = listed.operation_id \
    STRAIGHT_JOIN value_change changed FORCE INDEX (PRIMARY) ON changed.batch_id = request.batch_id \
        AND changed.operation_id = request.operation_id \
    LEFT JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = request.batch_id \
    LEFT JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = changed.partition_key \
    WHERE request.status <> {OperationStatus::Waiting} ORDER BY changed.number"
);

#[derive(FromRow)]
struct RenderedRow {
    operation_id: String,
    partition_key: String,
    path: String,
    key_name: String,
    #[mysql(json)]
    place: Option<Edit>,
    is_hold: bool,
    #[mysql(json)]
    old_value: Kept,
    #[mysql(json)]
    new_value: Kept,
    /// Waiting jobs repeat this read often, so it needs no statement of its own for them.
    #[mysql(json)]
    patterns: Option<Patterns>,
    start_sha: Option<String>,
    merge_sha: Option<String>,
    rendered_at: Moment,
}

/// What one change asks for.
#[derive(Debug, Default)]
pub struct Asked {
    pub values: Vec<AskedValue>,
    pub is_hold: bool,
    /// The new values come from the files, and not from the request. A rollback can write a value that its sender has never seen.
    pub is_rendered: bool,
    pub partition_key: String,
}

impl Asked {
    /// Its content tells whether it is one.
    pub fn may_be_rollback(&self) -> bool {
        self.is_hold && self.values.iter().any(|value| value.trusted.old != value.trusted.new)
    }
}

/// One value for each [`Audience`].
#[derive(Debug)]
pub struct AskedValue {
    pub trusted: ChangedValue,
    pub wide: ChangedValue,
    pub gap: Option<Gap>,
}

impl AskedValue {
    /// `named` has the file, the key and the time of the old value.
    pub(super) fn of(named: &ChangedValue, place: Option<&Edit>, old: &Kept, new: &Kept, patterns: &Patterns) -> Self {
        let read_by = |audience| {
            let [old, new] = [old, new].map(|value| value.read_by(audience, &named.path, place, patterns));
            let (old, new) = Kept::pair_in_words(&old, &new);
            let old_since = if old.is_some() { named.old_since.clone() } else { None };
            ChangedValue { old, new, old_since, ..named.clone() }
        };
        let key = stored::key(&named.key, &named.path, patterns);
        Self { trusted: read_by(Audience::Trusted), wide: ChangedValue { key, ..read_by(Audience::Wide) }, gap: None }
    }
}

#[derive(Debug, Default)]
pub struct AllValues {
    /// By the id of the request or the proposal. A change without any known value has no entry.
    pub found: BTreeMap<String, Asked>,
    /// The oldest large contents, if there are too many for one read.
    pub unread: Vec<String>,
}

/// The first values of each of these changes, by the id of its request or proposal. A change without any known value has no entry.
pub async fn of_requests(store: &Store, ids: &BTreeSet<&str>) -> Result<BTreeMap<String, Asked>, StoreError> {
    let mut found = all_values(store, ids).await?.found;
    found.values_mut().for_each(|asked| asked.values.truncate(LISTED_MAX));
    Ok(found)
}

pub async fn all_values(store: &Store, ids: &BTreeSet<&str>) -> Result<AllValues, StoreError> {
    if ids.is_empty() {
        return Ok(AllValues::default());
    }

    let mut found = BTreeMap::<String, Asked>::new();
    let mut unread = Vec::new();
    let rows: Vec<RenderedRow> = store.rows(READ_RENDERED, (json!(ids).to_string(),)).await?;
    for row in rows {
        let patterns = row.patterns.as_ref().unwrap_or(Patterns::NONE);
        let asked = found.entry(row.operation_id).or_default();
        asked.is_hold = row.is_hold;
        asked.is_rendered = true;
        let named = ChangedValue { path: row.path, key: row.key_name, ..ChangedValue::default() };
        let around = Around { old_sha: row.start_sha, merge_sha: row.merge_sha, at: row.rendered_at };
        let sides = [&row.old_value, &row.new_value];
        let gap = row.place.as_ref().and_then(|place| Gap::of(&row.partition_key, (&named.path, &named.key), place, sides, Some(around)));
        asked.values.push(AskedValue { gap, ..AskedValue::of(&named, row.place.as_ref(), &row.old_value, &row.new_value, patterns) });
        asked.partition_key = row.partition_key;
    }
    let others: Vec<&str> = ids.iter().copied().filter(|id| !found.contains_key(*id)).collect();
    if !others.is_empty() {
        let (marks, patterns) = marks::of_ids_with_patterns(store, &others).await?;
        for (mark, value) in of_marks(store, &marks, &patterns).await? {
            let asked = found.entry(mark.operation_id.to_string()).or_default();
            asked.is_hold = mark.holds;
            asked.values.push(value);
            asked.partition_key = mark.partition_key.to_string();
        }
        let ended = ended::of_contents(store, &without_all_marks(&others, &marks)).await?;
        found.extend(ended.found);
        unread = ended.unread;
    }
    found.retain(|_, asked| asked.values.iter().any(|value| value.trusted.new.is_some()));
    Ok(AllValues { found, unread })
}

fn without_all_marks<'i>(ids: &[&'i str], marks: &[Mark]) -> Vec<&'i str> {
    let mut lacking = BTreeMap::<&str, usize>::new();
    for mark in marks {
        let files = lacking.entry(mark.operation_id.as_str()).or_insert(mark.terms.files);
        *files = files.saturating_sub(1);
    }
    ids.iter().copied().filter(|id| lacking.get(id) != Some(&0)).collect()
}

async fn of_marks<'m>(store: &Store, marks: &'m [Mark], patterns: &AllPatterns) -> Result<Vec<(&'m Mark, AskedValue)>, StoreError> {
    let is_open = |mark: &Mark| matches!(mark.stage(), Stage::Proposed | Stage::Waiting | Stage::InBatch);
    let keys: Vec<(&Mark, usize, String)> =
        marks.iter().flat_map(|mark| mark.each_place().enumerate().map(move |(at, place)| (mark, at, place.key()))).collect();
    let open: BTreeSet<(&str, &str)> =
        keys.iter().filter(|(mark, ..)| is_open(mark)).map(|(mark, _, key)| (mark.path.as_str(), key.as_str())).collect();
    let branches = if open.is_empty() { Branches::default() } else { Branches::read(store).await? };
    let present = Present::of_keys(store, &branches, &open).await?;
    let mut values = Vec::new();
    for (mark, at, key) in keys {
        if mark.terms.places.get(at).is_some_and(|terms| terms.is_skipped) {
            continue;
        }
        let landed = if is_open(mark) { present.get(branches.of(&mark.partition_key), &mark.path, &key) } else { None };
        let (old, old_since) = old_value(mark, at, landed);
        let new = mark.new_values.get(at).unwrap_or(&Kept::Unknown);
        let place = mark.places.as_ref().and_then(|places| places.get(at));
        let named = ChangedValue { path: mark.path.clone(), key, old_since, ..ChangedValue::default() };
        let partition = mark.partition_key.as_str();
        let gap = match place {
            Some(place) if is_open(mark) => Gap::of(partition, (&named.path, &named.key), place, [old, new], None),
            // Its old value is that of the head after its admission.
            Some(place) if mark.head_sha.is_some() => {
                let around = Around { old_sha: mark.head_sha.clone(), merge_sha: None, at: mark.created_at };
                Gap::of(partition, (&named.path, &named.key), place, [old, new], Some(around))
            }
            _ => None,
        };
        values.push((mark, AskedValue { gap, ..AskedValue::of(&named, place, old, new, patterns.of(partition)) }));
    }
    Ok(values)
}

/// What Muster has seen last: the value on the branch when the change was proposed, or that of a later merge. Only a merge has a time.
fn old_value<'v>(mark: &'v Mark, at: usize, landed: Option<&'v Landed>) -> (&'v Kept, Option<String>) {
    let noted = mark.old_values.get(at).unwrap_or(&Kept::Unknown);
    match landed {
        Some(landed) if !noted.is_known() || landed.new == *noted || landed.merged_at > mark.created_at => {
            let has_time = landed.new.is_known() && landed.old != landed.new;
            (&landed.new, has_time.then(|| landed.merged_at.to_rfc3339()))
        }
        _ => (noted, None),
    }
}
