//! One line of a log: its plain text, its words, and whether it reports an error.

const ERRORS: &str = "errors fail fails failed failure failures fatal invalid cannot can't unable not must bad wrong missing unexpected \
                      denied forbidden rejected violation ✗ ✖ ✘ ❌";
const WARNINGS: &str = "warn warning notice";
const PASSES: &str = "ok pass passed valid success succeeded skipped ✓ ✔ ✅";
/// With these texts, runners and tools end a step. Such a line is about no file.
const ENDS: [&str; 7] = ["exit code", "exit status", "exitcode", "failure - main", "endgroup", "summary", "make: ***"];
const LINE_CHARS_MAX: usize = 400;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tone {
    Error,
    Warning,
    Passed,
}

pub(super) fn is_separator(c: char) -> bool {
    c.is_whitespace() || "\"'`‘’“”:,;()[]{}<>=|#".contains(c)
}

/// A path is one word.
pub(super) fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(is_separator).filter(|word| !word.is_empty())
}

/// The first word with a tone decides. `0 failed`, `no errors` and `errors: 0` are passes.
pub(super) fn tone(line: &str) -> Option<Tone> {
    let of_word = |word: &str| {
        let word = word.trim_end_matches(['.', '!']);
        let is_error_type = (word.ends_with("error") || word.ends_with("exception")) && word.chars().all(char::is_alphabetic);
        let lists = [(ERRORS, Tone::Error), (WARNINGS, Tone::Warning), (PASSES, Tone::Passed)];
        lists.into_iter().find(|(list, _)| is_error_type || list.split(' ').any(|known| known == word)).map(|(_, tone)| tone)
    };
    let line = line.to_lowercase();
    let parts: Vec<&str> = line.split_whitespace().map(|part| part.trim_end_matches(',')).collect();
    let (at, tone) = parts.iter().enumerate().find_map(|(at, part)| Some((at, words(part).find_map(of_word)?)))?;
    let is_zero = parts[at.saturating_sub(2)..at].iter().any(|part| matches!(*part, "0" | "no")) || parts.get(at + 1) == Some(&"0");
    Some(if is_zero && tone == Tone::Error { Tone::Passed } else { tone })
}

pub(super) fn is_end(line: &str) -> bool {
    let line = line.trim_start().to_lowercase();
    line.starts_with([']', '}']) || ENDS.iter().any(|end| line.contains(end))
}

/// The line as a terminal shows it, without its time stamp. It has no colour, and no control or invisible character.
pub(super) fn cleaned(line: &str) -> String {
    let mut parts = line.trim_end().rsplit('\r').next().unwrap_or_default().split('\x1b');
    let start = parts.next().unwrap_or_default();
    let after_escapes = parts.filter_map(|part| {
        let (_, text) =
            if part.starts_with(']') { part.split_once('\x07') } else { part.split_once(|c: char| c.is_ascii_alphabetic() || c == '\\') }?;
        Some(text)
    });
    let is_hidden = |c: char| c.is_control() || crate::invisible::is_invisible(c);
    let text = std::iter::once(start).chain(after_escapes).collect::<String>().replace('\t', " ").replace(is_hidden, "");
    without_time(&text).trim_end().to_owned()
}

/// GitLab writes the number of the stream after the time, such as `01O`.
fn without_time(line: &str) -> &str {
    let (first, rest) = line.split_once(' ').unwrap_or((line, ""));
    let is_time = first.matches(':').count() >= 2 && first.chars().all(|c| c.is_ascii_digit() || "-:.+TZ[]".contains(c));
    match rest.as_bytes() {
        _ if !is_time => line,
        [b'0'..=b'9', b'0'..=b'9', b'O' | b'E', b' ' | b'+', ..] => &rest[4..],
        _ => rest,
    }
}

/// The line for a person, without the markup of Actions. It is cut between words, so that `forget` finds each name.
pub(super) fn shortened(line: &str) -> String {
    let message = line.strip_prefix("::error").and_then(|rest| Some(rest.split_once("::")?.1)).or(line.strip_prefix("##[error]"));
    let line = message.unwrap_or(line).trim();
    match line.char_indices().nth(LINE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", line[..end].trim_end_matches(|c| !is_separator(c))),
        None => line.to_owned(),
    }
}
