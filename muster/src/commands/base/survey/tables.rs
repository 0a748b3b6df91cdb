//! Finds the persons in files whose lines have several parts.

use serde_json::json;

use super::lists::{Kind, List, NAME, PERSON, attribute};
use super::words::{self, NAME_KEYS, ROLE_KEYS, is_name, most};

/// The rows of a CSV file. Without a heading, the first column has the persons. With a column of targets, each row is a list.
pub fn rows(here: &List, lines: &[String], is_named: bool) -> Vec<List> {
    let text = lines.join("\n");
    let separator = if text.matches(';').count() > text.matches(',').count() { ";" } else { "," };
    let mut reader = csv::ReaderBuilder::new();
    reader.has_headers(false).flexible(true).trim(csv::Trim::All).delimiter(separator.as_bytes()[0]);
    let rows: Vec<csv::StringRecord> = reader.from_reader(text.as_bytes()).into_records().flatten().collect();
    let Some(first) = rows.first() else { return Vec::new() };
    let column = |known: &[&str]| first.iter().position(|cell| known.contains(&cell.to_lowercase().as_str()));
    let role = column(&ROLE_KEYS);
    let target = column(&["team", "group", "repo", "repository", "project"]);
    // `ann,member` is no heading.
    let is_heading = |cell: &&str| *cell == &first[0] || !words::is_role(cell) || role.or(target).or(column(&NAME_KEYS)).is_some();
    let heading = words::person_key(first.iter(), is_named).filter(is_heading);
    let person = first.iter().position(|cell| Some(cell) == heading).unwrap_or(0);
    let target = heading.and(target);
    let capture = |(at, cell): (usize, &str)| match at {
        _ if at == person => PERSON.to_owned(),
        _ if Some(at) == target => NAME.to_owned(),
        _ if heading.is_none() || cell.is_empty() => "*".to_owned(),
        _ => attribute(&cell.to_lowercase(), role.map(|role| first[role].to_lowercase()).as_deref()),
    };
    let captures: Vec<String> = first.iter().enumerate().map(capture).take(if heading.is_some() { first.len() } else { 2 }).collect();
    let is_ranking = role.is_none() && first.iter().any(words::is_result);
    let table = List { is_named: is_named || heading.and(role).is_some(), heading: heading.map(str::to_owned), is_ranking, ..here.clone() };
    let list = |rows: &[csv::StringRecord]| {
        let entry =
            |row: &csv::StringRecord| Some((row.get(person)?.to_owned(), json!(captures[..row.len().min(captures.len())].join(separator))));
        let (persons, forms): (Vec<String>, _) = rows.iter().filter_map(entry).unzip();
        let names: Vec<String> = target.and_then(|at| rows.first()?.get(at)).map(str::to_owned).into_iter().collect();
        let kind = if names.is_empty() { Kind::Persons } else { Kind::Targets };
        most(&persons, is_name).then(|| List { kind, names, forms, persons, ..table.clone() })
    };
    let entries = if heading.is_some() { &rows[1..] } else { &rows[..] };
    let rows_per_list = if target.is_some() { 1 } else { rows.len() };
    entries.chunks(rows_per_list).filter_map(list).collect()
}

/// Lines such as `username = ann; expiration = 2099-01-01`.
pub fn statements(here: &List, lines: &[String]) -> Option<List> {
    let mut list = List { is_named: true, ..here.clone() };
    for (key, rest) in lines.iter().filter_map(|line| line.split_once('=')).map(|(key, rest)| (key.trim(), rest)) {
        let more = rest.find([';', ',']);
        let name = rest[..more.unwrap_or(rest.len())].trim();
        if is_name(name) && key.chars().all(char::is_lowercase) && words::is_person_key(key) {
            list.persons.push(name.to_owned());
            list.forms.push(json!(format!("{key}={PERSON}")));
            list.forms.extend(more.map(|at| json!(format!("{key}={PERSON}{}*", &rest[at..=at]))));
        }
    }
    (!list.persons.is_empty()).then_some(list)
}
