//! Reads a table with a row of headings, and then the names of one person in each row.

use std::collections::BTreeMap;

use model::decide::access::typed_name::{meant, possible_logins};
use model::ids::SubjectId;

use crate::commands::access::headings::{Chosen, Column, is_same, plain};
use crate::commands::access::sheet::{Line, NO_VALUE, Sheet, damage, notes, read_by};
use crate::typed::pair;

/// The heading of a name consists of these words, as `GitHub login` does. `Manager email` does not.
const WORDS: &str = "address email mail login user name id handle account alias person subject member principal upn sso signin \
                     github gitlab gitea forgejo old new other work primary";

const NO_HEADINGS: &str = "no row has headings for two kinds of names; add a first row such as address,login, \
                           or name your headings with --column HEADING=name";

#[derive(Debug, PartialEq, Eq)]
pub struct Row {
    /// Of the person's first row, as in a spreadsheet.
    pub number: usize,
    /// At least two.
    pub names: Vec<String>,
}

/// Parses `HEADING=MEANING`.
pub fn chosen(text: &str) -> Result<Chosen, String> {
    match pair(text) {
        Some((heading, "name")) => Ok((heading.to_owned(), Column::Person)),
        Some((heading, "ignore")) => Ok((heading.to_owned(), Column::Ignored)),
        _ => Err("give HEADING=name or HEADING=ignore".to_owned()),
    }
}

pub fn sheet(text: &str, chosen: &[Chosen]) -> Result<Sheet, String> {
    read_by(text, |cells| columns(cells, chosen), NO_HEADINGS)
}

/// The persons with several names, and notes on what was left out. The error is the first mistake in the file.
pub fn rows(sheet: &Sheet, chosen: &[Chosen]) -> Result<(Vec<Row>, Vec<String>), String> {
    let mut notes = notes(sheet);
    // By the folded name: the position of its person in `rows`.
    let mut seen: BTreeMap<String, usize> = BTreeMap::new();
    let mut rows: Vec<Row> = Vec::new();
    for line in &sheet.lines {
        let number = line.number;
        if line.cells.iter().filter(|cell| !cell.contains('@') && has_only_words(&plain(cell))).count() > 1 {
            notes.push(format!("Row {number} is ignored, because it has headings."));
            continue;
        }
        let names = names_in(sheet, line, chosen).map_err(|why| format!("row {number}: {why}"))?;
        let Some(first) = names.first().map(SubjectId::folded) else { continue };
        let own = seen.get(&first).copied().filter(|at| edits::folded(&rows[*at].names[0]) == first).unwrap_or(rows.len());
        if own == rows.len() {
            rows.push(Row { number, names: Vec::new() });
        }
        for name in names {
            let of_other = meant(name.as_str()).iter().filter_map(|login| seen.insert(login.folded(), own)).find(|at| *at != own);
            match of_other.or(seen.insert(name.folded(), own)) {
                None => rows[own].names.push(name.to_string()),
                Some(at) if at == own => {}
                Some(at) => {
                    return Err(format!("the rows {} and {number} both have {name}, but a name belongs to one person", rows[at].number));
                }
            }
        }
    }
    rows.retain(|row| row.names.len() > 1);
    Ok((rows, notes))
}

fn has_only_words(heading: &str) -> bool {
    WORDS
        .split(' ')
        .filter_map(|word| heading.strip_prefix(word))
        .any(|rest| matches!(rest, "" | "s") || rest.len() < 40 && has_only_words(rest))
}

/// `None`: these cells are no headings.
fn columns(cells: &[String], chosen: &[Chosen]) -> Option<Result<Vec<Column>, String>> {
    let by_option = |cell: &str| chosen.iter().find(|(heading, _)| is_same(heading, cell)).map(|(_, column)| column.clone());
    let is_name = |cell: &str| match by_option(cell) {
        Some(column) => column == Column::Person,
        None => !cell.contains('@') && has_only_words(plain(cell).trim_end_matches(char::is_numeric)),
    };
    let count = cells.iter().filter(|cell| is_name(cell)).count();
    if count < 2 {
        return None;
    }
    if let Some((heading, _)) = chosen.iter().find(|(heading, _)| !cells.iter().any(|cell| is_same(heading, cell))) {
        return Some(Err(format!("--column names {heading:?}, but the file has no such heading")));
    }
    let column = |cell: &String| match by_option(cell) {
        Some(column) => Ok(column),
        // Beside an address and a login, these are a full name and the number of a record.
        None if cell.is_empty() || count > 2 && matches!(plain(cell).as_str(), "name" | "id") => Ok(Column::Ignored),
        None if is_name(cell) => Ok(Column::Person),
        None => Err(format!("the column {cell:?} may not name the person; add --column \"{cell}=ignore\" or --column \"{cell}=name\"")),
    };
    Some(cells.iter().map(column).collect())
}

fn names_in(sheet: &Sheet, line: &Line, chosen: &[Chosen]) -> Result<Vec<SubjectId>, String> {
    if line.cells.iter().skip(sheet.columns.len()).any(|cell| !cell.is_empty()) {
        return Err("it has more cells than headings".to_owned());
    }
    let mut names = Vec::new();
    for ((column, heading), cell) in sheet.columns.iter().zip(&sheet.headings.cells).zip(&line.cells) {
        // In small letters, these two are names.
        let is_empty = cell.is_empty() || NO_VALUE.contains(&cell.to_lowercase().as_str()) && !matches!(cell.as_str(), "na" | "nan");
        if *column == Column::Ignored || is_empty {
            continue;
        }
        let logins = meant(cell);
        let has_only_logins = !logins.is_empty() && logins.iter().all(|login| !login.as_str().contains('@'));
        if let Some(why) = damage(if has_only_logins { &Column::Ignored } else { column }, cell) {
            return Err(why);
        }
        let is_for_logins = ["login", "handle", "git", "forgejo"].iter().any(|word| plain(heading).contains(word));
        if is_for_logins && !possible_logins(cell).is_empty() && !chosen.iter().any(|(named, _)| is_same(named, heading)) {
            return Err(format!(
                "{cell:?} is not one login; write logins as \"@one, @two\", or add --column \"{heading}=name\" for one name"
            ));
        }
        if ["mail", "address"].iter().any(|word| plain(heading).ends_with(word)) && !cell.contains('@') {
            return Err(format!("{cell:?} in the column {heading:?} is no address"));
        }
        names.push(SubjectId::parse(cell.as_str()).map_err(|why| format!("a name is not valid ({why})"))?);
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, options: &[&str]) -> Result<Vec<String>, String> {
        let options: Vec<Chosen> = options.iter().map(|one| chosen(one).expect("an option")).collect();
        let (found, _) = rows(&sheet(text, &options)?, &options)?;
        Ok(found.iter().map(|row| format!("{} {}", row.number, row.names.join(" "))).collect())
    }

    #[test]
    fn each_row_with_several_names_is_a_person() {
        let text = "address;GitHub;GitLab\r\nann@x.org; ann-gh ;\r\n\r\nbob@x.org;n/a;-\r\n;cy;\"cy-gl\"\r\nAnn@x.org;;ann-gl";
        assert_eq!(read(text, &[]).expect("rows"), ["2 ann@x.org ann-gh ann-gl", "5 cy cy-gl"]);
        for start in ["sep=,\naddress,login", "Logins, May\naddress,login", "E-Mail,GitHub login\naddress,login"] {
            assert_eq!(read(&format!("{start}\nann@x.org,ann-gh"), &[]).expect(start), ["3 ann@x.org ann-gh"]);
        }
        let text = "Name,email,Konto,manager\nAnn Lee,ann@x.org,ann-gh,bob@x.org";
        assert_eq!(read(text, &["konto=name", "manager=ignore"]).expect("rows"), ["2 ann@x.org ann-gh"]);
    }

    #[test]
    fn a_mistake_refuses_the_whole_file() {
        for (text, cause) in [
            ("", "heading"),
            ("ann@x.org,ann-gh", "heading"),
            ("email,github,manager email\nann@x.org,ann-gh,bob@x.org", "manager email=ignore"),
            ("address,login\nann@x.org,ann-gh,bob", "more cells"),
            ("address,login\nann@x.org,x\nbob@x.org,X", "the rows 2 and 3 both have X"),
            ("address,login\nann@x.org,..", "row 2: a name is not valid"),
            ("address,login\nann@x.org,#N/A", "formula"),
            ("address,login\nann@x.org,x\nbob@x.org,@x @y", "the rows 2 and 3 both have"),
            ("address,login\nann@x.org,elk1 elk2", "not one login"),
            ("address,login\nTotal,2", "no address"),
            ("address,login\nann@x.org,\"ann\nbob@x.org,bob", "never closed"),
        ] {
            let why = read(text, &[]).expect_err(text);
            assert!(why.contains(cause), "{why}");
        }
    }
}
