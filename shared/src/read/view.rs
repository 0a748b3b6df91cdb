//! Rows read as JSON objects: the database names their members, and formats their times by `{RFC_3339}`.

use mysql_async::prelude::FromValue;
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};

use crate::error::StoreError;

/// A merge request with the forge's number and address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergeRequestView {
    /// Its number, as a text like every id.
    pub iid: String,
    pub url: Option<String>,
}

/// Most rows that one call reads for a list whose filter no index can answer.
pub const SCAN_MAX: usize = 5_000;

/// One page of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page<Id> {
    /// The last id of the page before.
    pub after: Option<Id>,
    /// Most entries in the page.
    pub limit: u32,
}

/// A part of a list, newest first.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Listed<View> {
    pub items: Vec<View>,
    /// The `cursor` of the next page; `None` if this page is the last one.
    pub next_cursor: Option<String>,
}

impl<View> Listed<View> {
    /// Cuts a page from up to `limit` + 1 rows: the additional row shows that there is a next page.
    pub fn cut(mut items: Vec<View>, limit: u32, id: impl Fn(&View) -> String) -> Self {
        let has_more = items.len() > limit as usize;
        items.truncate(limit as usize);
        let next_cursor = if has_more { items.last().map(id) } else { None };
        Self { items, next_cursor }
    }

    /// Cuts a page from the wanted rows of a scan. `scanned_to`: the cursor of the scan's last row, if the scan ended at [`SCAN_MAX`].
    pub(super) fn of_scan(
        wanted: impl Iterator<Item = View>,
        limit: u32,
        scanned_to: Option<String>,
        id: impl Fn(&View) -> String,
    ) -> Self {
        let page = Self::cut(wanted.take(limit as usize + 1).collect(), limit, id);
        Self { next_cursor: page.next_cursor.or(scanned_to), items: page.items }
    }
}

/// The cursor after a scan of ids, if it has read [`SCAN_MAX`] rows. The last row is left to the next scan.
///
/// The caller may not see these rows. So the cursor is no id: it has only the beginning that tells the last two ids apart.
pub(super) fn end_scan<Row>(rows: &mut Vec<Row>, id: impl Fn(&Row) -> &str) -> Option<String> {
    const LOWEST_ID: &str = "00000000-0000-7000-8000-000000000000";
    if rows.len() < SCAN_MAX {
        return None;
    }
    let next = rows.pop()?;
    let last = id(rows.last()?);
    let kept = last.chars().zip(id(&next).chars()).take_while(|(one, other)| one == other).count() + 1;
    Some(last.chars().take(kept).chain(LOWEST_ID.chars().skip(kept)).collect())
}

pub(super) fn from_json<View: DeserializeOwned>(statement: &'static str, text: &str) -> Result<View, StoreError> {
    serde_json::from_str(text)
        .map_err(|why| StoreError::corrupt(format!("{statement} read a row of another form than the code expects: {why}")))
}

pub(super) fn from_optional_json<View: DeserializeOwned>(
    statement: &'static str,
    text: Option<String>,
) -> Result<Option<View>, StoreError> {
    text.map(|text| from_json(statement, &text)).transpose()
}

/// In JSON, MySQL writes the result of a comparison as a boolean, and MariaDB writes it as a number.
pub(crate) fn truth<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Spelling {
        Truth(bool),
        Number(u8),
    }
    Ok(matches!(Spelling::deserialize(deserializer)?, Spelling::Truth(true) | Spelling::Number(1..)))
}

/// A state, or an optional one, by its number in the database.
pub(crate) fn by_code<'de, D: Deserializer<'de>, State: FromValue>(deserializer: D) -> Result<State, D::Error> {
    State::from_value_opt(Option::<i64>::deserialize(deserializer)?.into()).map_err(D::Error::custom)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{MemberOutcome, OperationStatus};

    #[test]
    fn a_page_has_a_cursor_only_if_another_page_follows() {
        let cut = |rows: Vec<u32>| Listed::cut(rows, 2, |row| row.to_string());
        assert_eq!(cut(vec![]), Listed { items: vec![], next_cursor: None });
        assert_eq!(cut(vec![3, 2]), Listed { items: vec![3, 2], next_cursor: None });
        assert_eq!(cut(vec![3, 2, 1]), Listed { items: vec![3, 2], next_cursor: Some("2".into()) });
    }

    #[test]
    fn an_unknown_state_in_a_row_is_an_error() {
        #[derive(Debug, Deserialize)]
        struct Row {
            #[serde(deserialize_with = "by_code")]
            status: OperationStatus,
            #[serde(deserialize_with = "by_code")]
            outcome: Option<MemberOutcome>,
        }
        let row: Row = from_json("a test", r#"{"status":3,"outcome":null}"#).expect("valid");
        assert_eq!((row.status, row.outcome), (OperationStatus::Merged, None));
        assert!(from_json::<Row>("a test", r#"{"status":9,"outcome":1}"#).is_err());
    }
}
