//! The title and the description of a merge request: who asked for what and why, who approved it, and which files change.
//!
//! Text from requesters stands only in code, where a forge shows no links, mentions or HTML, and runs no commands.

mod values;

use api::deploys::SummaryLine;
use deploys::summary::{services_in_words, summary};
use model::decide::claim::render::Members;
use model::decide::values::changed::ChangedValue;
use model::invisible::is_direction_mark;
use model::message::ISSUE_VERBS;
use model::no_target::is_no_target;
use model::request::Change;
use model::state::Action;
use shared::read::settle::batch::Batch;
use shared::read::settle::requesters::Requested;

use super::message::with_short_hashes;
use super::open::trailer;
use values::Described;
pub(super) use values::{Values, words_of_accesses};

/// Most files and request ids that are listed; the rest is counted.
const NAMED_MAX: usize = 100;
/// Longest text in a cell of the table, in characters.
const CELL_MAX: usize = 255;

/// Longest title with values, in characters.
const TITLE_MAX: usize = 100;
/// More values fit no title.
const TITLE_VALUES_MAX: usize = 30;

const HEADING_OF_CHANGES: &str = "| No. | Change | Requested by | Approved by | Reference | Reason |\n|-|-|-|-|-|-|\n";
const HEADING_OF_ACCESSES: &str = "| No. | Action | Subject | Target | Role | Ends (UTC) | Requested by | Approved by | Reference | Reason |\n\
                                   |-|-|-|-|-|-|-|-|-|-|\n";

pub(super) struct Description {
    /// Such as `Change cart · dev, staging · 1.4.0 → 1.5.0`, if the batch only sets values.
    pub title: Option<String>,
    pub text: String,
}

/// The text has less than `bytes_max` bytes, and always ends with the trailer. `effective`: the parts of the members that change a value.
pub(super) fn description(
    batch: &Batch,
    requested: &[Requested],
    members: &Members,
    effective: &Members,
    mut values: Values<'_>,
    changes: &[String],
    bytes_max: usize,
) -> Description {
    let mut described = Vec::new();
    let mut change_rows = Vec::new();
    let mut access_rows = Vec::new();
    for (one, number) in requested.iter().zip(1..) {
        let change = members.iter().find(|(operation, _)| *operation == one.operation_id).map(|(_, change)| change);
        if one.action == Action::Change {
            let part = effective.iter().find(|(operation, _)| *operation == one.operation_id).map(|(_, part)| part);
            let own = change.zip(part).map(|(change, part)| values.describe(&one.operation_id, change, part)).unwrap_or_default();
            change_rows.push(change_row(number, one, &own));
            described.push(Some(own));
        } else {
            let roles = change.and_then(Change::as_grant).map(|grant| values.roles(one, grant));
            access_rows.push(access_row(number, one, roles.unwrap_or_default()));
            described.push(None);
        }
    }

    // If not all rows fit, the accesses come first: the list of files below has the values, too.
    let table_bytes = bytes_max / 3 * 2;
    let accesses = table(HEADING_OF_ACCESSES, access_rows, table_bytes);
    let tables = table(HEADING_OF_CHANGES, change_rows, table_bytes.saturating_sub(accesses.len())) + &accesses;
    // No line can end the code block, because each line has a path, a colon and more text.
    let files = listed(changes.iter().take(NAMED_MAX).map(|line| inert(line)), changes.len(), bytes_max / 5, "files");
    // A column for the ids would make each row of the table several lines high.
    let ids = requested.iter().take(NAMED_MAX).zip(1..).map(|(one, number)| format!("{number}. `muster withdraw {}`", one.operation_id));
    let ids = listed(ids, requested.len(), bytes_max / 9, "requests");
    let text = format!(
        "Opened by Muster for batch {} of partition `{}`. Merged when its pipeline passes.\n\n{tables}~~~text\n{files}~~~\n\n\
         To take a request out, its requester or an operator runs `muster withdraw ID`. Muster then makes the batch again without it.\n\n\
         <details><summary>The command for each row</summary>\n\n{ids}\n</details>\n\n{}\n",
        batch.id,
        batch.partition,
        trailer(batch.token)
    );
    Description { title: title(&described), text }
}

/// `None`: a request is for an access, or changes more than values.
fn title(described: &[Option<Described>]) -> Option<String> {
    let mut values: Vec<ChangedValue> = Vec::new();
    for change in described {
        let change = change.as_ref().filter(|change| change.other_lines.is_empty() && !change.values.is_empty())?;
        values.extend(change.values.iter().filter(|value| value.old != value.new).cloned());
    }
    if values.is_empty() {
        return None;
    }

    let mut titles = Vec::new();
    if values.len() <= TITLE_VALUES_MAX {
        titles.push(with_short_hashes(&summary(&values).iter().map(SummaryLine::in_words).collect::<Vec<_>>().join("; ")));
    }
    titles.push(services_in_words(&values));
    titles.into_iter().map(|text| inert(&format!("Change {text}"))).find(|title| title.chars().count() <= TITLE_MAX)
}

/// Empty if it has no rows.
fn table(heading: &str, rows: Vec<String>, bytes_max: usize) -> String {
    let count = rows.len();
    if count == 0 {
        return String::new();
    }
    format!("{heading}{}\n", listed(rows.into_iter(), count, bytes_max, "requests"))
}

/// The first lines that fit into `bytes_max`, and the number of the others.
pub fn listed(lines: impl Iterator<Item = String>, total: usize, bytes_max: usize, what: &str) -> String {
    let mut text = String::new();
    let mut left = total;
    for line in lines {
        if text.len() + line.len() >= bytes_max {
            break;
        }
        text = text + &line + "\n";
        left -= 1;
    }
    if left == 0 { text } else { format!("{text}\nand {left} more {what}\n") }
}

fn change_row(number: usize, one: &Requested, described: &Described) -> String {
    let target = if is_no_target(&one.target_key) { String::new() } else { format!("<br>in {}", code(&one.target_key)) };
    row(number, &[described.cell() + &target], one)
}

fn access_row(number: usize, one: &Requested, roles: String) -> String {
    let action = if one.action == Action::Revoke {
        "**revoke**"
    } else if one.changes {
        "change"
    } else {
        "grant"
    };
    row(number, &[action.to_owned(), code(&one.subject_id), code(&one.target_key), roles, one.ends_at.clone().unwrap_or_default()], one)
}

fn row(number: usize, content: &[String], one: &Requested) -> String {
    let origin = [
        code(one.requester()),
        approval(one),
        code(one.approval_ref.as_deref().unwrap_or_default()),
        code(one.reason.as_deref().unwrap_or_default()),
    ];
    format!("| {number} | {} | {} |", content.join(" | "), origin.join(" | "))
}

/// What Muster has checked. A caller's `approval_ref` is not checked, so it has its own column.
fn approval(one: &Requested) -> String {
    match one.clearance() {
        None => String::new(),
        Some(clearance) if clearance.is_break_glass => format!("**break-glass** by rule {}", code(&clearance.rule)),
        Some(clearance) if clearance.approvers.is_empty() => format!("not needed by rule {}", code(&clearance.rule)),
        Some(clearance) => clearance.approvers.iter().map(|person| code(person)).collect::<Vec<_>>().join(", "),
    }
}

/// Code in a cell of a table. A backtick would end the code, and a bar would end the cell, so similar characters replace them.
pub fn code(text: &str) -> String {
    let more = if text.chars().count() > CELL_MAX { "…" } else { "" };
    let text = inert(&text.chars().take(CELL_MAX).collect::<String>()).replace('`', "'").replace('|', "¦");
    if text.trim().is_empty() { String::new() } else { format!("`{text}{more}`") }
}

/// One line that closes no issue, mentions no user, skips no pipeline, and does not change the direction of the text after it.
pub(super) fn inert(text: &str) -> String {
    let is_hidden =
        |character: char| character.is_control() || is_direction_mark(character) || matches!(character, '\u{2028}' | '\u{2029}');
    let is_verb = |word: &str| ISSUE_VERBS.iter().any(|verb| word.to_lowercase().contains(verb));
    let line = text.replace(is_hidden, "\u{fffd}");
    // A person's squash can copy the description into a commit. An invisible word joiner breaks a mark such as `[skip ci]` there.
    let may_skip = ["[skip", "[ci", "[no ci", "[actions"].iter().any(|start| line.to_lowercase().contains(start));
    let line = if may_skip { line.replace('[', "[\u{2060}") } else { line };
    // The forges look for a plain space after the verb, and a no-break space looks the same.
    let line = without_references(&line);
    line.split_inclusive(' ').map(|word| if is_verb(word) { word.replace(' ', "\u{a0}") } else { word.to_owned() }).collect()
}

/// Breaks `#12`, `!12` and `@ann` with a word joiner. A server can have its own verbs that close issues, and code means nothing in a
/// commit message. An e-mail address is no mention and stays as it is, so that people can search for it.
fn without_references(line: &str) -> String {
    let mut text = String::with_capacity(line.len());
    for character in line.chars() {
        let is_mention = character == '@' && !text.ends_with(|before: char| before.is_ascii_alphanumeric());
        text.push(character);
        if is_mention || matches!(character, '#' | '!') {
            text.push('\u{2060}');
        }
    }
    text
}
