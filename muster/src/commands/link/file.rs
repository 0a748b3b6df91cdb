//! Reads a table with a row of headings, and then the names of one person in each row.

use std::collections::BTreeMap;

use shared::ids::SubjectId;

use crate::commands::import::sheet::{Line, plain_lines};

#[derive(Debug, PartialEq, Eq)]
pub struct Row {
    /// As in a spreadsheet.
    pub number: usize,
    pub person: String,
    pub other_names: Vec<String>,
}

/// The rows with several names. The error is the first mistake in the file.
pub fn rows(text: &str) -> Result<Vec<Row>, String> {
    let mut lines = plain_lines(text)?.into_iter();
    let headings = lines.next().map(|line| line.cells).unwrap_or_default();
    if headings.len() < 2 || headings.iter().any(|heading| heading.contains('@')) {
        return Err("the first row must have a heading for each kind of name, such as address,login".to_owned());
    }
    // By the folded name: the number of its first row, and the folded first name of that row.
    let mut seen: BTreeMap<String, (usize, String)> = BTreeMap::new();
    let mut rows = Vec::new();
    for Line { number, cells } in lines.filter(|line| line.cells != headings) {
        let parsed = cells.iter().filter(|cell| !cell.is_empty()).map(|cell| SubjectId::parse(cell.as_str()));
        let names = parsed.collect::<Result<Vec<_>, _>>().map_err(|why| format!("row {number} has a name that is not valid ({why})"))?;
        let Some((person, others)) = names.split_first() else { continue };
        for name in &names {
            let (first_row, first_person) = seen.entry(name.folded()).or_insert((number, person.folded()));
            if *first_person != person.folded() {
                return Err(format!("the rows {first_row} and {number} both have {name}, but a name belongs to one person"));
            }
        }
        if !others.is_empty() {
            rows.push(Row { number, person: person.to_string(), other_names: others.iter().map(SubjectId::to_string).collect() });
        }
    }
    Ok(rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_row_with_several_names_is_a_person() {
        let found =
            rows("address;GitHub;GitLab\r\nann@x.org; ann-gh ;\r\n\r\nbob@x.org;;\r\n;cy;\"cy-gl\"\r\nAnn@x.org;;ann-gl").expect("rows");
        let found: Vec<String> = found.iter().map(|row| format!("{} {} {}", row.number, row.person, row.other_names.join(" "))).collect();
        assert_eq!(found, ["2 ann@x.org ann-gh", "5 cy cy-gl", "6 Ann@x.org ann-gl"]);
    }

    #[test]
    fn a_mistake_refuses_the_whole_file() {
        for (text, cause) in [
            ("", "heading"),
            ("ann@x.org,ann-gh", "heading"),
            ("address,login\nann@x.org,n/a\nbob@x.org,N/A", "the rows 2 and 3 both have N/A"),
            ("address,login\nann@x.org,..", "row 2 has a name that is not valid"),
            ("address,login\nann@x.org,\"ann\nbob@x.org,bob", "never closed"),
        ] {
            let why = rows(text).expect_err(text);
            assert!(why.contains(cause), "{why}");
        }
    }
}
