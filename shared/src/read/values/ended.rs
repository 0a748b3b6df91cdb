//! The values that a change has asked for, after it has ended without landing, and a later change has deleted its marks.

use std::collections::BTreeMap;

use api::deploys::ChangedValue;
use edits::Edit;
use model::decide::values::{self, Kept};
use model::proposal::Content;
use model::request::{Change, ChangedPlace, place_of};
use model::rows::FromRow;
use model::secrets::Patterns;
use model::state::Action;
use serde_json::json;

use super::{Asked, AskedValue};
use crate::error::StoreError;
use crate::read::secrets::AllPatterns;
use crate::read::view::from_optional_json;
use crate::sql::sql;
use crate::store::Store;

/// A search reads the contents of thousands of requests, so it leaves out the few large ones.
const READ_CONTENTS: &str = sql!(
    "/* values.read_ended_contents */ SELECT listed.operation_id, COALESCE(request.partition_key, proposal.partition_key) AS partition_key, \
        CASE WHEN LENGTH(content.content) <= 16384 THEN content.content END AS of_request, \
        CASE WHEN LENGTH(proposal.content) <= 32768 THEN proposal.content END AS of_proposal \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = listed.operation_id AND request.action = {Action::Change} \
        AND request.status <> {OperationStatus::Merged} \
    LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = request.operation_id \
    LEFT JOIN proposal FORCE INDEX (PRIMARY) ON proposal.proposal_id = listed.operation_id AND proposal.action = {Action::Change} \
    WHERE request.operation_id IS NOT NULL OR proposal.proposal_id IS NOT NULL"
);

#[derive(FromRow)]
struct Row {
    operation_id: String,
    partition_key: String,
    of_request: Option<String>,
    of_proposal: Option<String>,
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
}

/// By the id of the request or the proposal. After the purge of its content, a change has no entry.
pub(super) async fn of_contents(store: &Store, ids: &[&str]) -> Result<BTreeMap<String, Asked>, StoreError> {
    let mut found = BTreeMap::new();
    if ids.is_empty() {
        return Ok(found);
    }

    let rows: Vec<Row> = store.rows(READ_CONTENTS, (json!(ids).to_string(),)).await?;
    let patterns = AllPatterns::for_rows(store, &rows).await?;
    for row in rows {
        let Some(change) = row.change()? else { continue };
        let values = values_of(&change, patterns.of(&row.partition_key));
        found.insert(
            row.operation_id,
            Asked { values, is_hold: change.is_rollback(), partition_key: row.partition_key, ..Asked::default() },
        );
    }
    Ok(found)
}

/// As the marks had them.
fn values_of(change: &Change, patterns: &Patterns) -> Vec<AskedValue> {
    let value = |path: &str, place: Option<&Edit>, new: &Kept| {
        let named = ChangedValue { path: path.to_owned(), key: ChangedPlace(place).key(), ..ChangedValue::default() };
        AskedValue::of(&named, place, &Kept::Unknown, new, patterns)
    };

    let mut all: Vec<AskedValue> = change.files().iter().map(|file| value(&file.path, None, &Kept::Unknown)).collect();
    for (path, edits) in change.writes().edits_by_path() {
        let places: Vec<Edit> = edits.into_iter().map(place_of).collect();
        let asked = values::asked(change.writes(), path, &places, patterns);
        all.extend(places.iter().zip(&asked).map(|(place, new)| value(path, Some(place), new)));
    }
    all
}
