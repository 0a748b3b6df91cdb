//! The values that a change has asked for, after it has ended without landing, and a later change has deleted its marks.

use std::collections::BTreeMap;

use api::deploys::ChangedValue;
use edits::Edit;
use model::decide::values::{self, Kept};
use model::ids::OperationId;
use model::proposal::Content;
use model::request::{Change, ChangedPlace, place_of};
use model::rows::FromRow;
use model::secrets::{Audience, Patterns, stored};
use model::state::Action;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{AllValues, Asked, AskedValue};
use crate::error::StoreError;
use crate::read::secrets::AllPatterns;
use crate::read::view::{from_json, from_optional_json};
use crate::sql::sql;
use crate::store::Store;

/// A search reads the contents of thousands of requests. So one statement reads only the small ones, or a few of the others.
const SMALL_BYTES_MAX: u32 = 16 * 1024;
const LARGE_CONTENTS_CHUNK: usize = 16;
/// Enough for a page of a list. A search continues with the older ones on its next page.
const LARGE_CONTENTS_MAX: usize = 100;

/// Only edits have values, so a large content with only whole files is never read.
const READ_CONTENTS: &str = sql!(
    "/* values.read_ended_contents */ SELECT listed.operation_id, COALESCE(request.partition_key, proposal.partition_key) AS partition_key, \
        CASE WHEN LENGTH(content.content) <= ? THEN content.content END AS of_request, \
        CASE WHEN LENGTH(proposal.content) <= ? THEN proposal.content END AS of_proposal, \
        COALESCE(LOCATE('\"edits\":', COALESCE(content.content, proposal.content)), 0) > 0 AS has_edits, purged.asked AS purged \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = listed.operation_id AND request.action = {Action::Change} \
        AND request.status <> {OperationStatus::Merged} \
    LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = request.operation_id \
    LEFT JOIN asked_value purged FORCE INDEX (PRIMARY) ON purged.operation_id = request.operation_id \
    LEFT JOIN proposal FORCE INDEX (PRIMARY) ON proposal.proposal_id = listed.operation_id AND proposal.action = {Action::Change} \
    WHERE request.operation_id IS NOT NULL OR proposal.proposal_id IS NOT NULL"
);

const READ_PURGED: &str = sql!(
    "/* values.read_purged */ SELECT purged.operation_id, purged.asked \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN asked_value purged FORCE INDEX (PRIMARY) ON purged.operation_id = listed.operation_id"
);

/// What the purge keeps of the content of a change.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PurgedChange {
    /// Empty for a merged change, because the history has its values.
    pub keys: Vec<AskedKey>,
    pub is_rollback: bool,
}

/// What a change asks for one key, as its mark had it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct AskedKey {
    path: String,
    /// `None`: the whole file.
    place: Option<Edit>,
    new: Kept,
}

impl AskedKey {
    pub(crate) fn all_of(change: &Change, patterns: &Patterns) -> Vec<Self> {
        let mut all: Vec<Self> =
            change.files().iter().map(|file| Self { path: file.path.clone(), place: None, new: Kept::Unknown }).collect();
        for (path, edits) in change.writes().edits_by_path() {
            let places: Vec<Edit> = edits.into_iter().map(place_of).collect();
            let asked = values::asked(change.writes(), path, &places, patterns);
            all.extend(places.into_iter().zip(asked).map(|(place, new)| Self { path: path.to_owned(), place: Some(place), new }));
        }
        all
    }

    /// Without its value, unless a wide audience may read that. `None`: its place itself contains such a value, as that of an item does.
    pub(crate) fn harmless(self, patterns: &Patterns) -> Option<Self> {
        let place = ChangedPlace(self.place.as_ref());
        let name = place.key_with_item();
        let new = Some(self.new.read_by(Audience::Wide, &self.path, place.0, patterns)).filter(Kept::is_known);
        let is_item = name != place.key();
        if stored::key(&name, &self.path, patterns) != name || is_item && !matches!(new, Some(Kept::Value(_))) {
            return None;
        }
        Some(Self { new: new.unwrap_or_default(), ..self })
    }

    pub(crate) fn has_value(&self) -> bool {
        self.new.is_known()
    }

    fn shown(&self, patterns: &Patterns) -> AskedValue {
        let named = ChangedValue { path: self.path.clone(), key: ChangedPlace(self.place.as_ref()).key(), ..ChangedValue::default() };
        AskedValue::of(&named, self.place.as_ref(), &Kept::Unknown, &self.new, patterns)
    }
}

#[derive(FromRow)]
struct Row {
    operation_id: String,
    partition_key: String,
    of_request: Option<String>,
    of_proposal: Option<String>,
    has_edits: bool,
    purged: Option<String>,
}

impl Row {
    fn change(&self) -> Result<Option<Change>, StoreError> {
        let Some(stored) = &self.of_request else {
            let content: Option<Content> = from_optional_json("values.read_ended_contents", self.of_proposal.clone())?;
            return Ok(content.and_then(|content| content.request.change));
        };
        let corrupt = |why| StoreError::corrupt(format!("content of request {}: {why}", self.operation_id));
        Change::from_stored(Action::Change, stored).map(Some).map_err(corrupt)
    }

    /// `None`: the row has neither its content nor what the purge has kept of it.
    fn asked(&self, patterns: &AllPatterns) -> Result<Option<Asked>, StoreError> {
        let patterns = patterns.of(&self.partition_key);
        let kept = match self.change()? {
            Some(change) => Some(PurgedChange { keys: AskedKey::all_of(&change, patterns), is_rollback: change.is_rollback() }),
            None => from_optional_json("values.read_ended_contents", self.purged.clone())?,
        };

        Ok(kept.map(|PurgedChange { keys, is_rollback }| Asked {
            values: keys.iter().map(|key| key.shown(patterns)).collect(),
            is_hold: is_rollback,
            partition_key: self.partition_key.clone(),
            ..Asked::default()
        }))
    }
}

pub(super) async fn of_contents(store: &Store, ids: &[&str]) -> Result<AllValues, StoreError> {
    if ids.is_empty() {
        return Ok(AllValues::default());
    }

    let mut found = BTreeMap::new();
    let rows: Vec<Row> = store.rows(READ_CONTENTS, (SMALL_BYTES_MAX, SMALL_BYTES_MAX, json!(ids).to_string())).await?;
    let patterns = AllPatterns::for_rows(store, &rows).await?;
    let mut large = Vec::new();
    for row in rows {
        if let Some(asked) = row.asked(&patterns)? {
            found.insert(row.operation_id, asked);
        } else if row.has_edits {
            large.push(row.operation_id);
        }
    }

    large.sort_unstable_by(|a, b| b.cmp(a));
    let unread = large.split_off(large.len().min(LARGE_CONTENTS_MAX));
    for few in large.chunks(LARGE_CONTENTS_CHUNK) {
        for row in store.rows::<Row>(READ_CONTENTS, (u32::MAX, u32::MAX, json!(few).to_string())).await? {
            found.extend(row.asked(&patterns)?.map(|asked| (row.operation_id, asked)));
        }
    }
    Ok(AllValues { found, unread })
}

/// The ids of the rollbacks among these requests, whose contents are purged.
pub async fn purged_rollbacks(store: &Store, ids: &[&OperationId]) -> Result<Vec<String>, StoreError> {
    let mut rollbacks = Vec::new();
    if ids.is_empty() {
        return Ok(rollbacks);
    }

    for (id, kept) in store.rows::<(String, String)>(READ_PURGED, (json!(ids).to_string(),)).await? {
        let kept: PurgedChange = from_json("values.read_purged", &kept)?;
        rollbacks.extend(kept.is_rollback.then_some(id));
    }
    Ok(rollbacks)
}
