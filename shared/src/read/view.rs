//! Rows read as JSON objects: the database names their members, and formats their times by `{RFC_3339}`.

use serde::de::DeserializeOwned;

use crate::error::StoreError;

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

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use api::lists::Listed;

    use super::*;
    use model::columns::by_code;
    use model::state::{MemberOutcome, OperationStatus};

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
