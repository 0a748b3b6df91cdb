//! Finds lines, white space and comments in a text.

/// The text of a file, without its byte order mark.
pub(crate) struct Source<'t> {
    pub text: &'t str,
    /// How the lines of this file end.
    pub line_end: &'static str,
    pub comments: Comments,
}

/// How comments start.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Comments {
    /// `#`, at the start of a line or after white space.
    Yaml,
    /// `//` and `/* */`
    Json,
    /// `#`
    Toml,
    /// `#`, `//` and `/* */`
    Hcl,
}

impl<'t> Source<'t> {
    pub fn new(text: &'t str, comments: Comments) -> Self {
        let crlf = text.find('\n').is_some_and(|at| text[..at].ends_with('\r'));
        Self { text, line_end: if crlf { "\r\n" } else { "\n" }, comments }
    }

    pub fn byte(&self, at: usize) -> Option<u8> {
        self.text.as_bytes().get(at).copied()
    }

    /// The first byte of the line that holds `at`.
    pub fn line_start(&self, at: usize) -> usize {
        self.text[..at].rfind('\n').map_or(0, |end| end + 1)
    }

    /// The white space at the start of the line that holds `at`.
    pub fn line_indent(&self, at: usize) -> &'t str {
        let line = &self.text[self.line_start(at)..at];
        &line[..line.len() - line.trim_start_matches([' ', '\t']).len()]
    }

    /// Whether the line before the one that holds `at` is blank.
    pub fn follows_blank_line(&self, at: usize) -> bool {
        let start = self.line_start(at);
        start > 0 && self.is_blank(self.line_start(start - 1), start)
    }

    /// The first byte of the next line, or the end of the text.
    pub fn next_line(&self, at: usize) -> usize {
        self.text.as_bytes()[at..].iter().position(|byte| *byte == b'\n').map_or(self.text.len(), |end| at + end + 1)
    }

    /// The end of the line that holds `at`, before its line end.
    pub fn line_stop(&self, at: usize) -> usize {
        at + self.text[at..self.next_line(at)].trim_end_matches(['\r', '\n']).len()
    }

    /// The first byte of the spaces and tabs that end at `at`.
    pub fn spaces_before(&self, at: usize) -> usize {
        self.text.as_bytes()[..at].iter().rposition(|byte| !matches!(byte, b' ' | b'\t')).map_or(0, |last| last + 1)
    }

    /// Whether there is only white space before `at` on its line.
    pub fn starts_line(&self, at: usize) -> bool {
        let spaces = self.spaces_before(at);
        spaces == 0 || self.byte(spaces - 1) == Some(b'\n')
    }

    /// Whether there are only white space and comments behind `at` on its line.
    pub fn ends_line(&self, at: usize) -> bool {
        let next = self.skip(at);
        next == self.text.len() || self.text[at..next].contains('\n')
    }

    pub fn is_blank(&self, from: usize, to: usize) -> bool {
        from >= to || self.text.as_bytes()[from..to].iter().all(u8::is_ascii_whitespace)
    }

    /// White space as wide as the text before `at` on its line. If that text is white space, it is returned unchanged.
    pub fn indent_of(&self, at: usize) -> String {
        let start = self.line_start(at);
        if self.starts_line(at) { self.text[start..at].to_owned() } else { " ".repeat(self.text[start..at].chars().count()) }
    }

    /// The first byte from `at` on that is neither white space nor part of a comment.
    pub fn skip(&self, mut at: usize) -> usize {
        let bytes = self.text.as_bytes();
        while let Some(byte) = bytes.get(at) {
            let rest = &bytes[at..];
            let spaced = at == 0 || bytes[at - 1].is_ascii_whitespace();
            at += match self.comments {
                _ if byte.is_ascii_whitespace() => 1,
                Comments::Yaml if *byte == b'#' && spaced => to_line_end(rest),
                Comments::Toml | Comments::Hcl if *byte == b'#' => to_line_end(rest),
                Comments::Json | Comments::Hcl if rest.starts_with(b"//") => to_line_end(rest),
                Comments::Json | Comments::Hcl if rest.starts_with(b"/*") => self.text[at..].find("*/").map_or(rest.len(), |end| end + 2),
                _ => return at,
            };
        }
        at
    }
}

/// The number of the line that has this byte, counted from 1.
pub(crate) fn line_of(text: &str, at: usize) -> usize {
    text.bytes().take(at).filter(|byte| *byte == b'\n').count() + 1
}

fn to_line_end(rest: &[u8]) -> usize {
    rest.iter().position(|byte| *byte == b'\n').unwrap_or(rest.len())
}
