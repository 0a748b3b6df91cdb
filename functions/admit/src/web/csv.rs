//! Writes accesses and other lists as CSV for spreadsheets, without text that a spreadsheet would run as a formula.

use std::fmt::Write as _;

use api::Behind;
use api::accesses::Gap;
use model::invisible::is_direction_mark;
use serde_json::Value;

/// A heading with the JSON member of its column. Times have a form that spreadsheets recognise, without a zone.
pub type Column = (&'static str, &'static str);

const COLUMNS: [Column; 26] = [
    ("subject_id", "/subject_id"),
    ("target_key", "/target_key"),
    ("status", "/status"),
    ("attributes", "/attributes"),
    ("requested_by", "/requested_by"),
    ("approval_ref", "/approval_ref"),
    ("since (UTC)", "/since"),
    ("expires_at (UTC)", "/expires_at"),
    ("partition", "/partition"),
    ("operation_id", "/operation_id"),
    ("merge_request", "/merge_request/url"),
    ("requester", "/requester"),
    ("reason", "/reason"),
    ("rule", "/rule"),
    ("approvers", "/approvers"),
    ("break_glass", "/break_glass"),
    ("proposal_id", "/proposal_id"),
    ("first_since (UTC)", "/first_since"),
    ("adopted", "/adopted"),
    ("earlier_approvers", "/earlier_approvers"),
    ("earlier_reasons", "/earlier_reasons"),
    ("earlier_break_glass", "/earlier_break_glass"),
    ("by_hand_commit", "/by_hand/commit"),
    ("by_hand_author", "/by_hand/author"),
    ("by_hand_confirmed", "/by_hand/confirmed"),
    ("asked_by", "/asked_by"),
];
/// The decisions of reviews.
pub const DECISIONS: [Column; 15] = [
    ("subject_id", "/subject_id"),
    ("target_key", "/target_key"),
    ("attributes", "/attributes"),
    ("decision", "/verdict"),
    ("reviewer", "/reviewer"),
    ("reviewer_is", "/reviewer_is"),
    ("decided_at (UTC)", "/decided_at"),
    ("due_at (UTC)", "/due_at"),
    ("comment", "/comment"),
    ("revoke_status", "/revoke_status"),
    ("removed_at (UTC)", "/removed_at"),
    ("merge_commit", "/merge_sha"),
    ("partition", "/partition"),
    ("granted_by", "/granted_by"),
    ("review_id", "/review_id"),
];
/// Makes spreadsheets read the file as UTF-8.
const BYTE_ORDER_MARK: char = '\u{feff}';
/// A cell that begins with one of these characters is read as a formula. The last four are the full-width forms.
const FORMULAS: &str = "=+-@＝＋－＠";

/// What a table of accesses shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Moment,
    /// It has one more column, for the end of each role.
    Period,
}

impl Form {
    fn columns(self) -> Vec<Column> {
        COLUMNS.into_iter().chain((self == Self::Period).then_some(("ended_at (UTC)", "/ended_at"))).collect()
    }

    /// The headings.
    pub fn start(self) -> String {
        headings(&self.columns())
    }

    /// An access, as the API answers it in JSON.
    pub fn row(self, access: &Value) -> String {
        cells(&self.columns(), &for_table(access))
    }
}

/// The first line of a file with these columns.
pub fn headings(columns: &[Column]) -> String {
    format!("{BYTE_ORDER_MARK}{}", line(columns.iter().map(|(heading, _)| (*heading).to_owned())))
}

fn for_table(access: &Value) -> Value {
    let mut access = access.clone();
    // `requested_by` can be the number of an account, and a job has no `requester`.
    let asked_by = access["requester"].as_str().or_else(|| access["requested_by"].as_str()).map(Value::from);
    if let Some(name) = asked_by {
        access["asked_by"] = name;
    }
    // Without an author, an earlier commit may have made the edit.
    if access["by_hand"]["author"].is_null()
        && let Some(commit) = access.pointer_mut("/by_hand/commit")
    {
        *commit = Value::Null;
    }
    access
}

/// The line of one entry in a file with these columns.
pub fn cells(columns: &[Column], entry: &Value) -> String {
    line(columns.iter().map(|(heading, member)| {
        let value = entry.pointer(member).unwrap_or(&Value::Null);
        match value {
            _ if heading.ends_with("(UTC)") => moment(value),
            Value::Array(names) => names.iter().map(words).collect::<Vec<_>>().join(", "),
            _ => words(value),
        }
    }))
}

/// A line below the accesses, which says that they may differ from the branch.
pub fn not_up_to_date(behind: &Behind) -> String {
    line([format!("NOT UP TO DATE: {behind}")].into_iter())
}

/// A line below the accesses of an earlier time.
pub fn not_complete(gap: &Gap) -> String {
    line([format!("NOT COMPLETE: {gap}")].into_iter())
}

/// The only line below the headings, for an earlier time.
pub fn unknown_target() -> String {
    line(["UNKNOWN TARGET: Muster has no record of a target with this name.".to_owned()].into_iter())
}

/// The last line of an incomplete table, which says how to get the rest.
pub(crate) fn unfinished(cursor: &str, command: &str) -> String {
    line([format!("THERE ARE MORE: call again with cursor={cursor}, or run muster {command} --csv")].into_iter())
}

fn line(cells: impl Iterator<Item = String>) -> String {
    let cells: Vec<String> = cells.map(|cell| format!("\"{}\"", harmless(&cell))).collect();
    cells.join(",") + "\r\n"
}

/// The text of a cell in quotes. A program that separates cells by another character than the comma may start a cell
/// after each such character.
fn harmless(text: &str) -> String {
    let mut written = String::with_capacity(text.len());
    let mut may_begin = true;
    for letter in text.replace(is_direction_mark, "\u{fffd}").chars().map(|letter| if letter.is_control() { ' ' } else { letter }) {
        if may_begin && FORMULAS.contains(letter) {
            written.push('\'');
        }
        may_begin = matches!(letter, ',' | ';' | '|' | '"') || may_begin && letter == ' ';
        written.push(letter);
        if letter == '"' {
            written.push('"');
        }
    }
    written
}

/// `2027-01-31 09:00:00`
fn moment(value: &Value) -> String {
    value.as_str().and_then(|text| text.get(..19)).map(|text| text.replace('T', " ")).unwrap_or_default()
}

/// `level: 3, role: reader`
pub fn words(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Object(members) => members.iter().fold(String::new(), |mut all, (name, member)| {
            let comma = if all.is_empty() { "" } else { ", " };
            let _ = write!(all, "{comma}{name}: {}", if member.is_string() { words(member) } else { member.to_string() });
            all
        }),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn no_csv_cell_starts_a_formula() {
        for (text, cell) in [
            ("=1+1", "'=1+1"),
            ("@ann", "'@ann"),
            ("+49-170", "'+49-170"),
            ("-a=b", "'-a=b"),
            ("\t=1", " '=1"),
            ("\r\n=1", "  '=1"),
            ("a;=1", "a;'=1"),
            ("a\",\"=1", "a\"\",\"\"'=1"),
            ("a\u{202e}b\u{200f}", "a\u{fffd}b\u{fffd}"),
            ("＝1", "'＝1"),
            ("ann+x@example.com", "ann+x@example.com"),
        ] {
            assert_eq!(harmless(text), cell, "{text:?}");
        }
    }

    #[test]
    fn the_last_column_names_the_person_or_else_the_caller() {
        assert!(Form::Moment.start().ends_with(",\"asked_by\"\r\n"));
        assert!(Form::Moment.row(&json!({ "requested_by": "2", "requester": "ann" })).ends_with(",\"ann\"\r\n"));
        assert!(Form::Moment.row(&json!({ "requested_by": "hr-sync" })).ends_with(",\"hr-sync\"\r\n"));
    }

    #[test]
    fn a_csv_row_shows_an_access_with_its_umlauts() {
        let access = json!({ "subject_id": "ann", "target_key": "db", "attributes": { "role": "Prüfer \"x\"", "level": 3 },
            "since": "2027-01-31T09:00:00.000000Z", "expires_at": null, "approvers": ["bob", "cy"],
            "merge_request": { "iid": "1", "url": "https://forge/1" } });
        let line = "\"ann\",\"db\",\"\",\"level: 3, role: Prüfer \"\"x\"\"\",\"\",\"\",\"2027-01-31 09:00:00\",\"\",\"\",\"\",\"https://forge/1\",\
                    \"\",\"\",\"\",\"bob, cy\",\"\",\"\",\"\",\"\",\"\",\"\",\"\",\"\",\"\",\"\",\"\"\r\n";
        assert_eq!(Form::Moment.row(&access), line);
        assert!(Form::Moment.start().starts_with("\u{feff}\"subject_id\",\"target_key\",") && Form::Moment.start().ends_with("\"\r\n"));
    }
}
