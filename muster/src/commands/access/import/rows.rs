//! Turns the rows of a sheet into requests. Of several rows for one access, only the last one is sent.

use std::collections::BTreeMap;

use api::admissions::NewRequest;
use api::named::Named;
use clap::ValueEnum;
use edits::folded;
use model::input_error::InputError;
use model::request::{REASON_MAX, Request};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::dates::{self, DefaultZone, Order};
use crate::commands::access::headings::Column;
use crate::commands::access::sheet::{Line, NO_VALUE, Sheet, damage};
use crate::commands::base::options;
use crate::typed::trimmed;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    Grant,
    Revoke,
}

impl From<Action> for model::state::Action {
    fn from(action: Action) -> Self {
        match action {
            Action::Grant => Self::Grant,
            Action::Revoke => Self::Revoke,
        }
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    #[default]
    NotSent,
    WouldRequest,
    Requested,
    /// It waits for the approval of owners.
    Proposed,
    /// An earlier request for the same result has not ended.
    UnderWay,
    Merged,
    /// The access is already as the row says.
    Unchanged,
    /// A later row has the same person and target.
    Skipped,
    Failed,
}

#[derive(Debug, Default, Serialize)]
pub struct Row {
    pub row: usize,
    pub result: Outcome,
    pub action: Option<Action>,
    pub subject_id: String,
    pub target_key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repository: Option<String>,
    pub attributes: Map<String, Value>,
    pub expires_at: Option<String>,
    pub operation_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposal_id: Option<String>,
    pub message: Option<String>,
    /// The body of its request.
    #[serde(skip)]
    pub body: NewRequest,
    /// A skipped row grants this access, so Muster may never have seen it.
    #[serde(skip)]
    pub follows_grant: bool,
}

impl Row {
    pub fn ends(&mut self, result: Outcome, message: impl Into<String>) {
        self.result = result;
        self.message = Some(message.into());
    }

    /// The same for all spellings of the person and the target.
    pub fn access(&self) -> (String, String) {
        (folded(&self.subject_id), folded(&self.target_key))
    }
}

/// `action` is for rows that have none.
pub fn of(sheet: &Sheet, action: Option<Action>, order: Option<Order>) -> Vec<Row> {
    let mut rows: Vec<Row> = sheet.lines.iter().map(|line| row(sheet, line, action, order)).collect();
    let last: BTreeMap<(String, String), usize> = rows.iter().enumerate().map(|(at, row)| (row.access(), at)).collect();
    for at in 0..rows.len() {
        let last = last[&rows[at].access()];
        if last != at && rows[at].result == Outcome::NotSent {
            rows[last].follows_grant |= rows[at].action == Some(Action::Grant);
            let message = format!("row {} is the last row for this access", rows[last].row);
            rows[at].ends(Outcome::Skipped, message);
        }
    }
    rows
}

fn row(sheet: &Sheet, line: &Line, action: Option<Action>, order: Option<Order>) -> Row {
    let mut row = Row { row: line.number, action, ..Row::default() };
    let mut problems = Vec::new();
    if line.cells.iter().skip(sheet.columns.len()).any(|cell| !cell.is_empty()) {
        problems.push("the row has more cells than headings; put a value that contains the separator in quotes".to_owned());
    }
    for ((column, heading), cell) in sheet.columns.iter().zip(&sheet.headings.cells).zip(&line.cells) {
        if let Err(why) = take(&mut row, column, heading, cell, order) {
            problems.push(format!("{heading}: {why}"));
        }
    }
    if problems.is_empty() {
        let needed = [("person", row.subject_id.is_empty()), ("target", row.target_key.is_empty()), ("action", row.action.is_none())];
        problems.extend(needed.iter().filter(|(_, is_missing)| *is_missing).map(|(name, _)| format!("the {name} is missing")));
    }
    if problems.is_empty()
        && let Err(errors) = complete(&mut row)
    {
        problems.push(options::mistakes(&errors, options::OF_ROWS));
    }
    if !problems.is_empty() {
        row.ends(Outcome::Failed, problems.join("; "));
    }
    row
}

fn take(row: &mut Row, column: &Column, heading: &str, cell: &str, order: Option<Order>) -> Result<(), String> {
    match column {
        Column::Ignored => return Ok(()),
        _ if cell.is_empty() => return Ok(()),
        Column::Person => row.subject_id = cell.to_owned(),
        Column::Target => row.target_key = cell.to_owned(),
        Column::Action => {
            row.action = action_of(cell);
            row.action.ok_or_else(|| format!("{cell:?} is neither grant nor revoke"))?;
        }
        _ if NO_VALUE.contains(&cell.to_lowercase().as_str()) => return Ok(()),
        Column::Until => {
            let zone = if heading.to_uppercase().contains("UTC") { DefaultZone::Utc } else { DefaultZone::Unknown };
            row.expires_at = Some(dates::end(cell, order, zone)?);
        }
        Column::Approval => row.body.approval_ref = Some(cell.to_owned()),
        Column::Reason => {
            row.body.reason = Some(cell.replace(char::is_control, " ").chars().take(REASON_MAX).collect::<String>());
            return Ok(());
        }
        Column::Priority => {
            let whole =
                cell.split_once(['.', ',']).filter(|(_, rest)| rest.bytes().all(|digit| digit == b'0')).map_or(cell, |(whole, _)| whole);
            row.body.priority = Some(whole.parse::<u8>().map_err(|_| format!("{cell:?} is not a whole number from 0 to 9"))?);
        }
        Column::Attribute(name) => drop(row.attributes.insert(name.clone(), json!(cell))),
        Column::Attributes => {
            for part in cell.split(',') {
                let (name, value) =
                    part.split_once([':', '=']).ok_or_else(|| format!("{cell:?} is not of the form role: reader, level: 3"))?;
                row.attributes.entry(trimmed(name)).or_insert_with(|| json!(trimmed(value)));
            }
        }
    }
    damage(column, cell).map_or(Ok(()), Err)
}

fn action_of(cell: &str) -> Option<Action> {
    match cell.to_lowercase().as_str() {
        "grant" | "add" | "give" | "assign" | "join" => Some(Action::Grant),
        "revoke" | "remove" | "delete" | "unassign" | "leave" => Some(Action::Revoke),
        _ => None,
    }
}

/// Completes the body, and checks it as the server does.
fn complete(row: &mut Row) -> Result<(), Vec<InputError>> {
    // A revoke ends the access in any role.
    if row.action == Some(Action::Revoke) {
        row.attributes.clear();
        if row.expires_at.take().is_some_and(|end| end != "never") {
            return Err(vec![InputError::general(
                "a revoke takes effect at once, so it cannot have an end; to end the access later, write grant",
            )]);
        }
    }
    row.body.subject_id.clone_from(&row.subject_id);
    row.body.target_key.clone_from(&row.target_key);
    row.body.action = row.action.map(|action| Named::Known(action.into())).unwrap_or_default();
    row.body.attributes.clone_from(&row.attributes);
    row.body.expires_at.clone_from(&row.expires_at);
    Request::parse_body(json!(row.body).to_string().as_bytes()).map(drop)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;
    use crate::commands::access::{headings, sheet};

    fn rows(text: &str) -> Vec<Row> {
        of(&sheet::read(text, &[]).unwrap(), None, None)
    }

    #[test]
    fn a_sheet_gives_the_same_requests_however_it_is_saved() {
        let grant = json!({ "subject_id": "ann", "target_key": "db", "action": "grant", "attributes": { "role": "a, b" } });
        let revoke = json!({ "subject_id": "007", "target_key": "db", "action": "revoke" });
        for (text, numbers) in [
            ("person,target,action,role\nann,db,grant,\"a, b\"\n007,db,revoke", [2, 3]),
            (
                "sep=;\r\nJoiners, May;;\r\n\r\n E-Mail ;Name;TEAM;Action;Role (optional)\r\nann\u{a0};A;db;Add;a, b\r\n;;;;\r\n\r\n'007;;db;REMOVE;x\r\n",
                [5, 8],
            ),
            ("Note\tUser ID\tGroup\tOp\tattribute:role\r\"two\nlines\"\tann\t \"db\"\tgrant\ta, b\r\t=\"007\"\tdb\trevoke\t-\r\r", [2, 3]),
        ] {
            let read: Vec<_> = rows(text).into_iter().map(|row| (row.row, row.result, json!(row.body))).collect();
            assert_eq!(read, [(numbers[0], Outcome::NotSent, grant.clone()), (numbers[1], Outcome::NotSent, revoke.clone())], "{text:?}");
        }
    }

    #[test]
    fn a_doubtful_row_fails_and_names_the_cause() {
        for (line, cause) in [
            ("ann,db,grant,,03/04/2097", "until: \"03/04/2097\" is ambiguous"),
            ("ann,db,,reader", "the action is missing"),
            ("ann,db,keep", "neither grant nor revoke"),
            ("ann,db,revoke,,2097-01-31", "cannot have an end"),
            ("ann,db,grant,\"read\ner\"", "a line break"),
            ("ann,db,grant,,,x", "more cells"),
            ("1.23E+11,db,grant", "rounded"),
            ("#N/A,db,grant", "formula"),
            ("a@example.com; b@example.com,db,grant", "several persons"),
            ("o’neil@example.com,db,grant", "typographic"),
            ("Ann Lee <ann@example.com>,db,grant", "only the address"),
            ("..,db,grant", "the person"),
        ] {
            let row = rows(&format!("person,target,action,role,until\n{line}")).remove(0);
            assert!(row.result == Outcome::Failed && row.message.as_ref().unwrap().contains(cause), "{row:?}");
        }
    }

    #[test]
    fn a_doubtful_sheet_is_refused() {
        for (text, cause) in [
            ("", "no row has headings"),
            ("ann,db\n", "no row has headings"),
            ("user,email,team\n", "\"user=ignore\""),
            ("person,target,note\nann,db,\"open\nben,db,\n", "row 2 has a quote"),
        ] {
            assert!(sheet::read(text, &[]).unwrap_err().contains(cause), "{text:?}");
        }
        let chosen = [headings::chosen("USER=ignore").unwrap(), headings::chosen("Gruppe=target").unwrap()];
        assert_eq!(sheet::read("user,email,gruppe", &chosen).unwrap().columns, [Column::Ignored, Column::Person, Column::Target]);
    }
}
