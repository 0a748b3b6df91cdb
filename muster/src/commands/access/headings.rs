//! Finds the meaning of each column from its heading.

use crate::typed::{pair, trimmed};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Column {
    Person,
    Target,
    Action,
    Until,
    Approval,
    Priority,
    Reason,
    /// Several attributes, as `muster accesses --csv` writes them.
    Attributes,
    Attribute(String),
    Ignored,
}

/// A heading and its meaning, from the option `--column`.
pub type Chosen = (String, Column);

/// The headings of each column, in three ranks. A heading of an earlier rank wins: `Email` is the person, and `Name` is ignored.
fn known() -> [(Column, [&'static str; 3]); 9] {
    [
        (
            Column::Person,
            [
                "person subject subjectid",
                "user userid username useremail email emailaddress mail login handle account member principal upn userprincipalname",
                "name employee employeeid who",
            ],
        ),
        (Column::Target, ["target targetkey", "team teamname group groupname resource", "system application app repository repo project"]),
        (Column::Action, ["action", "operation op grantrevoke addremove", "change changetype requesttype"]),
        (Column::Attribute("role".to_owned()), ["role", "rolename permission permissions accesslevel", "level"]),
        (
            Column::Until,
            [
                "until expiresat",
                "expires expireson expiry expirydate expiration expirationdate validuntil validto validthrough end ends enddate",
                "",
            ],
        ),
        (Column::Approval, ["approval approvalref", "approvalreference ticket ticketid ticketnumber", "reference ref"]),
        (Column::Priority, ["priority", "", ""]),
        (Column::Reason, ["reason", "", ""]),
        (Column::Attributes, ["attributes", "", ""]),
    ]
}

/// Parses `HEADING=MEANING`.
pub fn chosen(text: &str) -> Result<Chosen, String> {
    let meant = |meaning| if plain(meaning) == "ignore" { Some(Column::Ignored) } else { ranked(meaning).map(|(column, _)| column) };
    pair(text).and_then(|(heading, meaning)| Some((heading.to_owned(), meant(meaning)?))).ok_or_else(|| {
        "give HEADING=MEANING; the meanings are person, target, action, role, until, approval, priority, reason, attribute:NAME and ignore".into()
    })
}

/// The meaning of each cell of a row. `None`: the row has no heading for the person or for the target.
pub fn columns(cells: &[String], chosen: &[Chosen]) -> Option<Result<Vec<Column>, String>> {
    let by_option = |cell: &str| chosen.iter().find(|(heading, _)| is_same(heading, cell)).map(|(_, column)| (column.clone(), 0));
    let found: Vec<(Column, usize)> =
        cells.iter().map(|cell| by_option(cell).or_else(|| ranked(cell)).unwrap_or((Column::Ignored, 0))).collect();
    if ![Column::Person, Column::Target].iter().all(|needed| found.iter().any(|(column, _)| column == needed)) {
        return None;
    }
    if let Some((heading, _)) = chosen.iter().find(|(heading, _)| !cells.iter().any(|cell| is_same(heading, cell))) {
        return Some(Err(format!("--column names {heading:?}, but the file has no such heading")));
    }
    let column = |(at, one): (usize, &(Column, usize))| {
        if one.0 == Column::Ignored || found.iter().any(|other| other.0 == one.0 && other.1 < one.1) {
            return Ok(Column::Ignored);
        }
        match found[..at].iter().position(|other| other == one) {
            Some(twin) => Err(format!(
                "the columns {:?} and {:?} have the same meaning; remove one, or add --column {:?}",
                cells[twin],
                cells[at],
                format!("{}=ignore", cells[twin])
            )),
            None => Ok(one.0.clone()),
        }
    };
    Some(found.iter().enumerate().map(column).collect())
}

fn ranked(heading: &str) -> Option<(Column, usize)> {
    if let Some((start, name)) = heading.split_once([':', '.'])
        && matches!(plain(start).as_str(), "attribute" | "attributes")
        && !trimmed(name).is_empty()
    {
        return Some((Column::Attribute(trimmed(name).to_owned()), 1));
    }
    let heading = plain(heading);
    known().into_iter().find_map(|(column, ranks)| {
        let rank = ranks.iter().position(|words| words.split_whitespace().any(|word| word == heading))?;
        Some((column, rank + 1))
    })
}

pub fn is_same(one: &str, other: &str) -> bool {
    one.to_lowercase() == other.to_lowercase()
}

/// The letters and digits of a heading, without a remark such as `(optional)`.
pub fn plain(heading: &str) -> String {
    heading.chars().take_while(|one| !matches!(one, '(' | '[')).filter(|one| one.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}
