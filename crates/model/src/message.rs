//! Text for the commits and the merge request of a batch, from the partition's template.

mod lines;
pub mod restrictions;

pub use lines::wrapped;
use lines::{LINE_MAX, count_trailers, width};

/// Longest template, in characters.
pub const TEMPLATE_MAX: usize = 1_024;
/// Longest first line: GitLab's limit for the title of a merge request.
const TITLE_MAX: usize = 255;
/// Most approvals that are listed. The rest is counted.
const NAMED_REFS: usize = 20;
/// A forge closes or reopens an issue if its number follows a word with one of these parts. GitLab does so also in code.
pub const ISSUE_VERBS: [&str; 5] = ["clos", "fix", "resolv", "implement", "reopen"];
const PLACES: [&str; 5] = ["{approval_refs}", "{changes}", "{count}", "{partition}", "{batch_id}"];

/// Values for the placeholders of a template.
#[derive(Debug, Clone, Default)]
pub struct Values {
    /// As the requesters gave them.
    pub approval_refs: Vec<String>,
    /// The changed values in one line, in which no forge reads a command. The fullest form is first, and shorter ones follow.
    pub changes: Vec<String>,
    pub count: usize,
    pub partition: String,
    pub batch_id: String,
}

/// A commit message in its parts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Message {
    first_line: String,
    paragraphs: Vec<String>,
    /// The trailers of the template. Git finds a trailer only in the last paragraph.
    trailers: Vec<String>,
}

impl Message {
    pub fn titled(first_line: String) -> Self {
        Self { first_line, ..Self::default() }
    }

    /// The first line, as long as the title of a merge request may be.
    pub fn title(&self) -> String {
        self.first_line.chars().take(TITLE_MAX).collect()
    }

    /// Adds a paragraph before the trailers, unless it is empty.
    pub fn add(&mut self, paragraph: &str) {
        let paragraph = paragraph.trim_start_matches('\n').trim_end();
        if !paragraph.is_empty() {
            self.paragraphs.push(paragraph.to_owned());
        }
    }

    /// The whole text, with this trailer as its last line.
    pub fn ended_by(&self, trailer: &str) -> String {
        let paragraphs: String = self.paragraphs.iter().map(|paragraph| format!("{paragraph}\n\n")).collect();
        let trailers: String = self.trailers.iter().map(|line| format!("{line}\n")).collect();
        format!("{}\n\n{paragraphs}{trailers}{trailer}", self.first_line)
    }
}

/// All problems of a template, one sentence each.
pub fn problems(template: &str) -> Vec<String> {
    let mut problems = Vec::new();
    let mut check = |wrong: bool, sentence: &str| {
        if wrong {
            problems.push(format!("message_template {sentence}"));
        }
    };
    check(template.chars().count() > TEMPLATE_MAX, "is longer than 1,024 characters");
    check(template.trim().is_empty() || template.starts_with('\n'), "has no first line, which becomes the title");
    check(
        template.chars().any(|character| character.is_control() && character != '\n'),
        "contains a control character other than a line feed",
    );
    let literal = PLACES.iter().fold(template.to_owned(), |text, place| text.replace(place, ""));
    check(
        literal.contains(['{', '}']),
        "contains a brace that belongs to none of {approval_refs}, {changes}, {count}, {partition} and {batch_id}",
    );
    let lower = template.to_lowercase().replace(['_', '-'], " ");
    check(lower.contains("[skip ci]") || lower.contains("[ci skip]"), "contains [skip ci], so no pipeline would check a batch");
    check(lower.contains("muster batch:"), "contains the line Muster-Batch, which Muster writes itself");
    for name in restrictions::NAMES {
        let is_named = lower.contains(&format!("{}:", name.to_lowercase().replace('-', " ")));
        check(is_named, &format!("contains the line {name}, which Muster writes itself"));
    }
    problems
}

/// The template with its placeholders replaced. Lines with placeholders are kept within [`LINE_MAX`].
pub fn message(template: &str, values: &Values) -> Message {
    let mut refs: Vec<String> = Vec::new();
    for given in &values.approval_refs {
        let plain = plain(given);
        if !plain.is_empty() && !refs.contains(&plain) {
            refs.push(plain);
        }
    }
    let all_refs = named(&refs, NAMED_REFS);
    let changes = values.changes.first().map_or("", String::as_str);
    let mut lines = template.trim_end().lines();
    let first = lines.next().unwrap_or_default();
    let (title, title_refs) =
        short_title(first, values, &refs).unwrap_or_else(|| (filled(first, values, &all_refs, changes), all_refs.clone()));
    let lines: Vec<&str> = lines.collect();
    let (body, trailers) = lines.split_at(lines.len() - count_trailers(&lines));
    let written = |line: &&str| if line.contains('{') { wrapped(&filled(line, values, &all_refs, changes)) } else { (*line).to_owned() };
    let mut message = Message { trailers: trailers.iter().map(written).collect(), ..Message::titled(title) };
    message.add(&body.iter().map(written).collect::<Vec<_>>().join("\n"));
    if title_refs != all_refs && !lines.iter().any(|line| line.contains("{approval_refs}")) {
        message.add(&wrapped(&format!("For {all_refs}")));
    }
    message
}

/// The fullest title that `commitlint` accepts, and the approvals that it names. The changes become shorter first, because a project can
/// require the key of a ticket. `None`: no title is short enough.
fn short_title(line: &str, values: &Values, refs: &[String]) -> Option<(String, String)> {
    for count in (1..=refs.len().clamp(1, NAMED_REFS)).rev() {
        let refs = named(refs, count);
        for changes in &values.changes {
            let title = filled(line, values, &refs, changes);
            let adds_full_stop = line.ends_with("{changes}") && changes.ends_with('.');
            if width(&title) <= LINE_MAX && !adds_full_stop {
                return Some((title, refs));
            }
        }
    }
    None
}

/// The first approvals, and the number of the others.
fn named(refs: &[String], most: usize) -> String {
    if refs.len() <= most { refs.join(", ") } else { format!("{}, {} more", refs[..most].join(", "), refs.len() - most) }
}

fn filled(line: &str, values: &Values, refs: &str, changes: &str) -> String {
    // Text from users is inserted last, so that it is never read as a placeholder.
    let line = line
        .replace("{count}", &values.count.to_string())
        .replace("{partition}", &values.partition)
        .replace("{batch_id}", &values.batch_id);
    let end = if completes_a_command(changes.to_lowercase().trim_end_matches([':', '"'])) { "_" } else { "" };
    line.replace("{approval_refs}", refs).replace("{changes}", &format!("{changes}{end}")).trim_end().to_owned()
}

/// Text from a user without characters that GitLab interprets: it skips no pipeline, mentions no user, closes no issue and is no trailer.
fn plain(text: &str) -> String {
    // At the start of a title, these words make a draft, which waits for a person.
    if ["wip", "draft"].contains(&text.trim().to_lowercase().as_str()) {
        return format!("_{}", text.trim());
    }
    let text: String = text
        .trim()
        .chars()
        .map(|character| if character.is_alphanumeric() || "-_./".contains(character) { character } else { '_' })
        .collect();
    if completes_a_command(&text.to_lowercase()) { text + "_" } else { text }
}

/// Whether the template's own text can make a command of it: `{approval_refs} #12` closes an issue, `[{approval_refs}]` skips a pipeline.
fn completes_a_command(text: &str) -> bool {
    let mut stems = ["", "e", "s", "es", "ed", "ing"].iter().filter_map(|ending| text.strip_suffix(ending));
    stems.any(|stem| ISSUE_VERBS.iter().any(|verb| stem.ends_with(verb)))
        || ["skip_ci", "ci_skip"].contains(&text.replace('-', "_").as_str())
}

#[cfg(test)]
mod tests;
