//! Lines with separators, such as `username = ann` and `ann,admin`. Spaces around a separator do not count.

use crate::form::Form;
use crate::text::{Marks, Part, Text, scalar};

/// Headings of the column with the person, without letter case and punctuation.
const HEADINGS: &str = "user users username userid login name person member members email emailaddress mail subject subjectid id uid \
    account handle github githubhandle githubusername githublogin";

/// The characters that separate the parts of a line. Names often contain `:` and `|`, so these count only if a form has them.
pub(crate) fn separators(forms: &[Form]) -> String {
    let is_used = |separator: &char| texts(forms).flat_map(literals).any(|literal| literal.contains(*separator));
    ",;=".chars().chain(":|".chars().filter(is_used)).collect()
}

fn texts(forms: &[Form]) -> impl Iterator<Item = &Text> {
    forms.iter().filter_map(|form| if let Form::Text(text) = form { Some(text) } else { None })
}

fn literals(text: &Text) -> impl Iterator<Item = &str> {
    text.0.iter().filter_map(|part| if let Part::Literal(literal) = part { Some(literal.as_str()) } else { None })
}

/// The name under which the marks keep the text of a `*`, which has this number of parts behind it.
pub(crate) fn rest_name(behind: usize) -> String {
    format!("*{behind}")
}

/// The text behind a literal at its start.
pub(crate) fn after<'t>(literal: &str, mut text: &'t str, separators: &str) -> Option<&'t str> {
    for wanted in tight(literal, separators).chars() {
        text = match wanted {
            _ if separators.contains(wanted) => text.trim_start().strip_prefix(wanted)?.trim_start(),
            _ if wanted.is_whitespace() && text.is_empty() => text,
            _ if wanted.is_whitespace() => text.strip_prefix(char::is_whitespace)?.trim_start(),
            _ => text.strip_prefix(wanted)?,
        };
    }
    Some(text)
}

/// The literal without spaces around its separators, and with one space for several.
fn tight(literal: &str, separators: &str) -> String {
    let mut tight = String::new();
    for next in literal.chars() {
        if separators.contains(next) {
            tight.truncate(tight.trim_end().len());
        }
        if !next.is_whitespace() || !tight.ends_with(|last: char| last.is_whitespace() || separators.contains(last)) {
            tight.push(next);
        }
    }
    tight
}

/// Whether a line may be cut here between a capture and a `*`.
pub(crate) fn is_border(before: &str, behind: &str, separators: &str) -> bool {
    let separates = |c: Option<char>| c.is_none_or(|c| c.is_whitespace() || separators.contains(c));
    separates(before.chars().next_back()) || separates(behind.chars().next())
}

/// The value of one part of a line. `None`: the text is more than one part.
pub(crate) fn cell<'t>(text: &'t str, separators: &str) -> Option<&'t str> {
    match text.strip_prefix('"').and_then(|text| text.strip_suffix('"')) {
        Some(quoted) => (!quoted.contains('"')).then_some(quoted),
        None => (text.trim() == text && !text.contains(|c| separators.contains(c) || c == '"' || c == '\t')).then_some(text),
    }
}

/// Whether a line that fits no form may be meant as an entry. Other lines are other statements.
pub(crate) fn is_damaged_entry(line: &str, forms: &[Form], separators: &str) -> bool {
    texts(forms).any(|form| match form.fixed_start().split(|c: char| c.is_whitespace() || separators.contains(c)).next() {
        Some("") | None => !line.contains('=') || literals(form).any(|literal| literal.contains('=')) || line.contains([',', ';']),
        Some(word) => line.split_at_checked(word.len()).is_some_and(|(start, rest)| {
            start.eq_ignore_ascii_case(word) && !(word.ends_with(char::is_alphanumeric) && rest.starts_with(is_in_word))
        }),
    })
}

fn is_in_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Whether a cell in the first line of a CSV file is the heading of the column with the persons.
pub(crate) fn is_heading(cell: &str) -> bool {
    let name = cell.to_ascii_lowercase().replace(['_', '-', ' '], "");
    HEADINGS.split(' ').any(|heading| heading == name)
}

/// Whether a line has headings, although it fits no form.
pub(crate) fn has_headings(line: &str) -> bool {
    line.split([',', ';', '\t']).any(|cell| is_heading(cell.trim().trim_matches('"')))
}

/// A new line, with the spaces and quotes of its neighbour. `Err`: the name of a capture without a value.
pub(crate) fn fill(form: &Text, marks: &Marks, neighbour: &str, separators: &str) -> Result<String, String> {
    let mut line = String::new();
    for (at, part) in form.0.iter().enumerate() {
        match part {
            Part::Literal(literal) => line.push_str(&spaced(literal, neighbour, separators)),
            Part::Capture(capture) => {
                let value = marks.get(&capture.name).and_then(scalar).ok_or_else(|| capture.name.clone())?;
                let is_quoted = neighbour.ends_with('"') && neighbour.starts_with('"') || value.contains(',') && form.0.len() > 1;
                line.push_str(&if is_quoted { format!("\"{value}\"") } else { value.into_owned() });
            }
            Part::Star | Part::Folders => line.push_str(&marks.get(&rest_name(form.0.len() - at - 1)).and_then(scalar).unwrap_or_default()),
        }
    }
    Ok(line.trim().to_owned())
}

fn spaced(literal: &str, neighbour: &str, separators: &str) -> String {
    if !literal.contains(|c| separators.contains(c) && neighbour.contains(c)) {
        return if neighbour.contains('\t') { literal.replace(' ', "\t") } else { literal.to_owned() };
    }
    let spaced = |next: char| match neighbour.split_once(next) {
        Some((before, behind)) if separators.contains(next) => {
            format!("{}{next}{}", &before[before.trim_end().len()..], &behind[..behind.len() - behind.trim_start().len()])
        }
        _ => next.to_string(),
    };
    tight(literal, separators).chars().map(spaced).collect()
}
