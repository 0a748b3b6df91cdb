//! Splits the text of a spreadsheet into its headings and its rows.

use super::headings::{Chosen, Column, columns};
use crate::typed::{control_in, trimmed};

const SEPARATORS: [u8; 4] = [b',', b';', b'\t', b'|'];
/// The headings are among the first rows that are not empty. The rows above them are a title.
const TITLE_ROWS_MAX: usize = 20;
/// A row that is added after the text. It is lost if a quote is still open there. No text contains this character.
const END: &str = "\0";

/// What people and exports write into a cell that has no value.
pub const NO_VALUE: [&str; 8] = ["-", "–", "—", "n/a", "na", "null", "nan", "\\n"];

#[derive(Debug)]
pub struct Sheet {
    pub headings: Line,
    pub columns: Vec<Column>,
    /// The rows above the headings that are not empty.
    pub title: Vec<Line>,
    /// The rows below the headings that are not empty.
    pub lines: Vec<Line>,
}

#[derive(Debug)]
pub struct Line {
    /// As in a spreadsheet: from 1, with empty rows.
    pub number: usize,
    pub cells: Vec<String>,
}

pub fn read(text: &str, chosen: &[Chosen]) -> Result<Sheet, String> {
    let missing = "no row has headings for both the person and the target; add a first row such as person,target,action,role,until, \
                   or name your headings with --column HEADING=person and --column HEADING=target";
    read_by(text, |cells| columns(cells, chosen), missing)
}

/// `meanings` gives the columns of a row of headings, and `None` for any other row. `missing` is the error if no row has headings.
pub fn read_by(text: &str, meanings: impl Fn(&[String]) -> Option<Result<Vec<Column>, String>>, missing: &str) -> Result<Sheet, String> {
    let text = with_end(text);
    let first = text.lines().next().unwrap_or_default().trim_matches('"').to_ascii_lowercase();
    let named = first.strip_prefix("sep=").and_then(|rest| rest.bytes().next()).filter(u8::is_ascii);
    let found = named.into_iter().chain(SEPARATORS).find_map(|separator| {
        let mut first = lines(&text, separator).take(TITLE_ROWS_MAX).enumerate();
        first.find_map(|(at, line)| Some((separator, at, meanings(&line.cells)?)))
    });
    let Some((separator, at, columns)) = found else {
        return Err(missing.to_owned());
    };
    let mut title = all_lines(&text, separator)?;
    let mut lines = title.split_off(at);
    let headings = lines.remove(0);
    // A file that was joined from several exports repeats its headings.
    lines.retain(|line| line.cells != headings.cells);
    title.retain(|line| named.is_none() || line.number > 1);
    Ok(Sheet { headings, columns: columns?, title, lines })
}

fn with_end(text: &str) -> String {
    // Old programs end a file with Ctrl-Z.
    format!("{}\n{END}", text.trim_end_matches('\x1a').replace("\r\n", "\n").replace('\r', "\n"))
}

fn all_lines(text_with_end: &str, separator: u8) -> Result<Vec<Line>, String> {
    let mut all: Vec<Line> = lines(text_with_end, separator).collect();
    match all.pop() {
        Some(last) if last.cells != [END] => Err(format!("row {} has a quote (\") that is never closed", last.number)),
        _ => Ok(all),
    }
}

fn lines(text: &str, separator: u8) -> impl Iterator<Item = Line> {
    let reader = csv::ReaderBuilder::new().has_headers(false).flexible(true).delimiter(separator).from_reader(text.as_bytes());
    let mut number = 0;
    // The reader cannot fail: the text is in memory and is UTF-8, and rows may have any length.
    let all = reader.into_records().flatten().map(move |record| {
        // The reader skips empty lines. They are at the start of the next record.
        let start = record.position().and_then(|position| usize::try_from(position.byte()).ok()).unwrap_or_default();
        number += 1 + text.as_bytes()[start..].iter().take_while(|byte| **byte == b'\n').count();
        Line { number, cells: record.iter().map(cell).collect() }
    });
    all.filter(|line| line.cells.iter().any(|cell| !cell.is_empty()))
}

/// The value of a cell, without the marks that keep a spreadsheet from reading it as a number or a formula.
fn cell(text: &str) -> String {
    let text = trimmed(text);
    // The reader keeps quotes that follow a space or `=`.
    let quoted = text.strip_prefix('=').unwrap_or(text).strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    let marked = text.strip_prefix('\'').filter(|rest| rest.starts_with(|one: char| one.is_ascii_digit() || "=+-@".contains(one)));
    trimmed(quoted.or(marked).unwrap_or(text)).to_owned()
}

/// Says what was left out.
pub(super) fn notes(sheet: &Sheet) -> Vec<String> {
    let mut notes = Vec::new();
    notes.extend(sheet.title.iter().map(|line| format!("Row {} is ignored, because it is above the headings.", line.number)));
    for (at, heading) in sheet.headings.cells.iter().enumerate().filter(|(at, _)| sheet.columns[*at] == Column::Ignored) {
        if sheet.lines.iter().any(|line| line.cells.get(at).is_some_and(|cell| !cell.is_empty())) {
            notes.push(format!("Column {} ({heading:?}) is ignored. --column can give it a meaning.", at + 1));
        }
    }
    notes
}

/// Finds a value that would be accepted, although no person has meant it.
pub fn damage(column: &Column, cell: &str) -> Option<String> {
    let is_rounded = cell.split_once("E+").is_some_and(|(digits, _)| digits.replace(',', ".").parse::<f64>().is_ok());
    let why = if let Some(control) = control_in(cell) {
        format!("contains {control}")
    } else if is_rounded {
        "is a number that the spreadsheet has rounded; format the column as text".to_owned()
    } else if cell == "#N/A" || cell == "#NAME?" || cell.starts_with('#') && cell.ends_with('!') {
        "is an error of a formula".to_owned()
    } else if cell.contains('\u{fffd}') {
        "has lost a letter in another program; type it again".to_owned()
    } else if *column == Column::Person && cell.split([',', ';', ' ']).filter(|part| part.contains('@')).count() > 1 {
        "names several persons; write one row for each".to_owned()
    } else if *column == Column::Person && cell.contains('@') && cell.contains('<') && cell.ends_with('>') {
        "has an address in angle brackets; write only the address".to_owned()
    } else if *column == Column::Person && cell.contains('@') && cell.contains(['‘', '’', '–', '—']) {
        "has a typographic apostrophe or dash; type ' or - instead".to_owned()
    } else {
        return None;
    };
    Some(format!("{cell:?} {why}"))
}
