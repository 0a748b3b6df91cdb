//! Output of a command: tables and colour on a terminal, tab-separated lines for other programs, or one JSON document.

mod table;

use std::io::{IsTerminal, Write};
use std::sync::OnceLock;

use model::invisible::is_direction_mark;
use serde::de::DeserializeOwned;
use serde_json::Value;
pub use shared::read::admit::id_parts::SHORT_ID;
use unicode_width::UnicodeWidthStr;

use crate::client::failure::{Failure, Kind};
use crate::environment::variable;

/// Blanks between two columns on a terminal.
const GAP: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Output {
    Text,
    Json,
}

pub struct Screen {
    json: bool,
    is_terminal: bool,
    has_colour: bool,
}

impl Screen {
    pub fn new(output: Output) -> Self {
        let json = output == Output::Json;
        let is_terminal = std::io::stdout().is_terminal();
        Self { json, is_terminal, has_colour: is_terminal && variable("NO_COLOR").is_none() }
    }

    pub fn is_json(&self) -> bool {
        self.json
    }

    pub fn is_terminal(&self) -> bool {
        self.is_terminal && !self.json
    }

    /// The id of a request or a proposal: short on a terminal, and whole for other programs.
    pub fn id<'i>(&self, id: &'i str) -> &'i str {
        if self.is_terminal() { id.get(id.len().saturating_sub(SHORT_ID)..).unwrap_or(id) } else { id }
    }

    /// The whole answer with `--json`, else what `show` prints of it.
    pub fn answer(&self, answer: &Value, show: impl FnOnce(&Self)) {
        if self.json { put_json(&format!("{answer:#}")) } else { show(self) }
    }

    /// As [`Self::answer`], but `show` gets a type of `api`.
    ///
    /// # Errors
    /// If the answer lacks a member of that type. `--json` prints every answer.
    pub fn typed_answer<T: DeserializeOwned>(&self, answer: &Value, show: impl FnOnce(T, &Self)) -> Result<(), Failure> {
        let mut read = Ok(());
        self.answer(answer, |screen| read = T::deserialize(answer).map(|typed| show(typed, screen)));
        read.map_err(|why| Failure::new(Kind::Usage, format!("this version of muster cannot read the answer ({why}); --json prints it")))
    }

    /// A sentence for a person. With `--json` it is left out, because the document already contains it.
    pub fn say(&self, text: &str) {
        if !self.json {
            put(&format!("{}\n", plain(text)));
        }
    }

    /// A value or a diff. Another program gets each of its characters.
    pub fn content(&self, text: &str) {
        if self.is_terminal { put(&plain(&text.replace("\r\n", "\n").replace('\t', "    "))) } else { put(text) }
    }

    /// A sentence about the work of a command. It goes to standard error, so it is no part of the result.
    pub fn progress(&self, text: &str) {
        let _ = writeln!(std::io::stderr(), "{}", plain(text));
    }

    /// A sentence that begins with a state, in its colour.
    pub fn state(&self, text: &str) {
        if !self.json {
            let text = plain(text);
            let (state, rest) = text.split_at(text.find([' ', ':']).unwrap_or(text.len()));
            put(&format!("{}{rest}\n", self.coloured(state)));
        }
    }

    /// Rows below their headings, within the width of the terminal. Other programs get tabs between the cells, and no headings.
    pub fn table(&self, headings: &[&str], rows: impl IntoIterator<Item = impl AsRef<[String]>>) {
        let rows: Vec<Vec<String>> = rows.into_iter().map(|row| row.as_ref().iter().map(|cell| one_line(cell)).collect()).collect();
        if !self.is_terminal {
            rows.iter().for_each(|row| put(&format!("{}\n", row.join("\t"))));
            return;
        }
        if rows.is_empty() {
            return;
        }
        let available = terminal_size::terminal_size().map_or(usize::MAX, |(columns, _)| usize::from(columns.0));
        let Some(widths) = table::widths(headings, &rows, available) else { return self.blocks(headings, rows) };
        let moved = widths.len();
        let columns: Vec<(usize, usize)> = widths.into_iter().enumerate().filter(|(_, wide)| *wide > 0).collect();
        let heading: String = columns.iter().map(|(at, wide)| padded(headings[*at], headings[*at], *wide)).collect();
        put(&format!("{}\n", self.dim(heading.trim_end())));
        for row in &rows {
            let cells: Vec<Vec<String>> =
                columns.iter().map(|(at, wide)| table::lines(row.get(*at).map_or("", String::as_str), *wide)).collect();
            for number in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
                let part = |(lines, (_, wide)): (&Vec<String>, &(usize, usize))| {
                    let text = lines.get(number).map_or("", String::as_str);
                    if number == 0 { padded(text, &self.coloured(text), *wide) } else { padded(text, text, *wide) }
                };
                put(&format!("{}\n", cells.iter().zip(&columns).map(part).collect::<String>().trim_end()));
            }
            if let (Some(heading), Some(cell)) = (headings.get(moved), row.get(moved)) {
                self.below_row(heading, cell, available);
            }
        }
    }

    /// A cell for which its row has no room.
    fn below_row(&self, heading: &str, cell: &str, available: usize) {
        if cell.is_empty() {
            return;
        }
        let text = if heading.is_empty() { cell.to_owned() } else { format!("{}: {cell}", heading.to_lowercase()) };
        for line in table::lines(&text, available.saturating_sub(GAP)) {
            put(&format!("{}{}\n", " ".repeat(GAP), self.dim(&line)));
        }
    }

    /// For a terminal that is too narrow for the table: each row as a block of names and values.
    fn blocks(&self, headings: &[&str], rows: Vec<Vec<String>>) {
        for (number, row) in rows.into_iter().enumerate() {
            if number > 0 {
                put("\n");
            }
            let values = row.into_iter().map(|cell| (!cell.is_empty()).then_some(cell));
            self.facts(&headings.iter().copied().zip(values).collect::<Vec<_>>());
        }
    }

    /// Names and values, one pair a line, without empty values.
    pub fn facts(&self, facts: &[(&str, Option<String>)]) {
        let wide = facts.iter().filter(|(_, value)| value.is_some()).map(|(name, _)| width(name)).max().unwrap_or(0);
        for (name, value) in facts {
            let Some(value) = value else { continue };
            let value = one_line(value);
            if self.is_terminal {
                put(&format!("{}{}\n", padded(name, &self.dim(name), wide), self.coloured(&value)));
            } else {
                put(&format!("{name}\t{value}\n"));
            }
        }
    }

    /// Prints the last message of a command that failed.
    pub fn fail(&self, failure: &Failure) {
        if self.json && !failure.is_shown() {
            put_json(&format!("{:#}", failure.to_json()));
        }
        let _ = writeln!(std::io::stderr(), "muster: {}", plain(failure.message()));
    }

    /// A state in the colour that says whether a person has to act.
    fn coloured(&self, text: &str) -> String {
        let colour = match text.split_whitespace().next().unwrap_or_default() {
            "MERGED" | "ACTIVE" | "SUCCEEDED" | "APPROVED" | "done" | "ok" | "merged" => "32",
            "OPEN" | "WAITING" | "IN_BATCH" | "RUNNING" | "APPLYING" | "CHANGING" | "REVOKING" | "paused" => "33",
            "FAILED" | "REJECTED" | "BLOCKED" | "DENIED" | "REFUSED" | "refused" | "wrong" | "failed" => "31",
            _ => return text.to_owned(),
        };
        if self.has_colour { format!("\x1b[{colour}m{text}\x1b[0m") } else { text.to_owned() }
    }

    fn dim(&self, text: &str) -> String {
        if self.has_colour { format!("\x1b[2m{text}\x1b[0m") } else { text.to_owned() }
    }
}

/// Columns on a terminal: two for a wide letter, and none for a combining accent.
pub fn width(text: &str) -> usize {
    text.width()
}

fn padded(text: &str, shown: &str, wide: usize) -> String {
    format!("{shown}{}", " ".repeat(wide.saturating_sub(width(text)) + GAP))
}

/// The first error of the output. The command goes on without output, because its work and its exit code still count.
static OUTPUT_ERROR: OnceLock<std::io::Error> = OnceLock::new();

pub fn put(text: &str) {
    if !has_output_ended() {
        let mut out = std::io::stdout().lock();
        note_write(out.write_all(text.as_bytes()).and_then(|()| out.flush()));
    }
}

pub fn note_write(result: std::io::Result<()>) {
    if let Err(error) = result {
        OUTPUT_ERROR.get_or_init(|| error);
    }
}

pub fn has_output_ended() -> bool {
    OUTPUT_ERROR.get().is_some()
}

/// Why output is lost, for example a full disk. A reader that closes the pipe, as `head` does, does not need the rest.
pub fn lost_output() -> Option<&'static std::io::Error> {
    OUTPUT_ERROR.get().filter(|error| error.kind() != std::io::ErrorKind::BrokenPipe)
}

/// Direction marks become escapes, so a program reads the same text.
pub fn put_json(document: &str) {
    let mut text = String::with_capacity(document.len());
    for c in document.chars() {
        if is_direction_mark(c) {
            text += &format!("\\u{:04x}", u32::from(c));
        } else {
            text.push(c);
        }
    }
    put(&(text + "\n"));
}

/// Prints a line of a server. The line is not a result, so its loss does not change the exit code, unlike with [`put`].
pub fn tell(text: &str) {
    let mut out = std::io::stdout().lock();
    let _ = writeln!(out, "{text}").and_then(|()| out.flush());
}

/// Text of other users must not control the terminal.
pub fn plain(text: &str) -> String {
    text.chars().map(|c| if c.is_control() && c != '\n' || is_direction_mark(c) { '\u{fffd}' } else { c }).collect()
}

/// A line break in a value must not look like another row.
fn one_line(text: &str) -> String {
    plain(&text.replace("\r\n", " ").replace('\n', " "))
}

#[cfg(test)]
mod tests {
    use super::{one_line, padded, plain, table};

    #[test]
    fn wide_letters_and_accents_keep_a_table_aligned() {
        assert_eq!(padded("山田", "山田", 5), "山田   ");
        assert_eq!(padded("e\u{301}", "e\u{301}", 2), "e\u{301}   ");
        assert_eq!(table::lines("山田太郎山田花子", 9), ["山田…花子"]);
    }

    #[test]
    fn control_characters_in_user_text_are_replaced() {
        assert_eq!(plain("a\x1b[2Jb\u{9b}c\td"), "a\u{fffd}[2Jb\u{fffd}c\u{fffd}d");
        assert_eq!(plain("a\u{202e}b\u{2067}\u{61c}"), "a\u{fffd}b\u{fffd}\u{fffd}");
        assert_eq!(plain("müller\nok"), "müller\nok");
        assert_eq!(one_line("a\r\nb\nc\td"), "a b c\u{fffd}d");
    }
}
