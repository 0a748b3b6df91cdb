//! Lines of a commit message, as `commitlint` and Git read them.

/// Longest line by the conventional rules of `commitlint`.
pub const LINE_MAX: usize = 100;
/// Begins each further part of a long line. Git reads such a part as the rest of a trailer, and never as a new one.
pub(super) const INDENT: &str = "  ";

/// The length as `commitlint` counts it.
pub fn width(line: &str) -> usize {
    line.encode_utf16().count()
}

/// Breaks a long line at spaces. A word that fills more than a line is broken before its digest, or else at the line's end. A backslash
/// marks such a break.
pub fn wrapped(line: &str) -> String {
    let mut text = String::new();
    let mut indent = String::new();
    let mut rest = line.trim_end();
    while width(&indent) + width(rest) > LINE_MAX {
        let mut room = LINE_MAX - width(&indent);
        let mut end = 0;
        for character in rest.chars() {
            if character.len_utf16() >= room {
                break;
            }
            room -= character.len_utf16();
            end += character.len_utf8();
        }
        // The dash of a list does not stay alone.
        let space = rest[..end].rfind(' ').filter(|at| *at > 1);
        let mut at = space.or(rest[..end].rfind('@').filter(|at| *at > 1).map(|at| at + 1)).unwrap_or(end);
        // An `@` is no mention only while a letter or a digit stands before it.
        if space.is_none() && rest[at..].starts_with('@') && rest[..at].ends_with(|before: char| before.is_ascii_alphanumeric()) {
            at -= 1;
        }
        text = text + &indent + rest[..at].trim_end() + if space.is_some() { "\n" } else { "\\\n" };
        rest = rest[at..].trim_start();
        // Release tools make a major version if a line begins with `BREAKING CHANGE`. An invisible word joiner prevents that.
        let is_note = rest.trim_start_matches(['*', '|', ' ']).to_ascii_uppercase().starts_with("BREAKING");
        indent = if is_note { format!("{INDENT}\u{2060}") } else { INDENT.to_owned() };
    }
    text + &indent + rest
}

/// The number of lines at the end that are trailers, such as `Signed-off-by: Ann <ann@example.com>`.
pub(super) fn count_trailers(lines: &[&str]) -> usize {
    let is_token = |token: &str| !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    let mut count = 0;
    for (behind, line) in lines.iter().rev().enumerate() {
        if line.split_once(": ").is_some_and(|(token, _)| is_token(token)) {
            count = behind + 1;
        } else if !line.starts_with(' ') || line.trim().is_empty() {
            break;
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_line_is_broken_and_loses_nothing() {
        let digest = format!("sha256:{}", "0a".repeat(32));
        let image = format!("registry.example.com/platform/shop:v1@{digest}");
        assert_eq!(wrapped("- a.yaml: tag = v2"), "- a.yaml: tag = v2");
        assert_eq!(
            wrapped(&format!("- a.yaml: image = {image}")),
            format!("- a.yaml: image =\n  registry.example.com/platform/shop:v1@\\\n  {digest}")
        );
        for line in ["x".repeat(101), "😀".repeat(120), "ab ".repeat(90), format!("- {}", "@".repeat(300))] {
            let text = wrapped(&line);
            assert!(text.lines().all(|part| width(part) <= LINE_MAX), "{text}");
            assert_eq!(text.replace("\\\n  ", "").replace("\n  ", " "), line.trim_end());
        }
    }

    #[test]
    fn a_break_makes_no_mention() {
        for length in 80..220 {
            let text = wrapped(&format!("{}@octocat{}", "a".repeat(length), "z".repeat(30)));
            assert!(!text.contains(" @"), "{text}");
        }
    }

    #[test]
    fn a_break_makes_no_note_of_a_breaking_change() {
        assert!(wrapped(&format!("{} BREAKING CHANGE: x", "a".repeat(95))).ends_with("\n  \u{2060}BREAKING CHANGE: x"));
    }

    #[test]
    fn only_the_last_lines_are_trailers() {
        assert_eq!(count_trailers(&["Note: a", "", "Refs: 1,", "  2", "Signed-off-by: Ann"]), 3);
        assert_eq!(count_trailers(&["Note: a", "Approved by: Ann"]), 0);
        assert_eq!(count_trailers(&["text", "  more text"]), 0);
    }
}
