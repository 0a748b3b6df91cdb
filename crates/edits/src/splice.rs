//! Collects removals and insertions for a text, and writes the result.

use std::ops::Range;

use crate::source::Source;

#[derive(Debug, Default)]
pub(crate) struct Splice {
    cuts: Vec<Range<usize>>,
    insertions: Vec<(usize, Insertion)>,
}

#[derive(Debug)]
enum Insertion {
    Text(String),
    /// Whole lines, without the last line end.
    Lines(String),
}

/// A text with all changes.
pub(crate) struct Written {
    pub text: String,
    /// The ranges of the original text that stayed, and where each starts now.
    kept: Vec<(Range<usize>, usize)>,
}

impl Written {
    /// Where a byte of the original text is now, if it stayed.
    pub fn place_of(&self, old: usize) -> Option<usize> {
        let (range, start) = self.kept.get(self.kept.partition_point(|(range, _)| range.end <= old))?;
        Some(start + old.checked_sub(range.start)?)
    }
}

impl Splice {
    /// Removes a range. Ranges may overlap.
    pub fn cut(&mut self, range: Range<usize>) {
        if range.start < range.end {
            self.cuts.push(range);
        }
    }

    /// Removes all lines that the range touches.
    pub fn cut_lines(&mut self, source: &Source<'_>, range: Range<usize>) {
        self.cut(source.line_start(range.start)..source.next_line(range.end));
    }

    /// Inserts a text. Texts at one place keep the order of their calls.
    pub fn put(&mut self, at: usize, text: impl Into<String>) {
        self.insertions.push((at, Insertion::Text(text.into())));
    }

    /// Inserts lines behind the line that contains `at`.
    pub fn put_lines_after(&mut self, source: &Source<'_>, at: usize, lines: impl Into<String>) {
        self.put_lines(source.next_line(at), lines);
    }

    /// Inserts lines at `at`, which is the start of a line or the end of the text.
    pub fn put_lines(&mut self, at: usize, lines: impl Into<String>) {
        self.insertions.push((at, Insertion::Lines(lines.into())));
    }

    /// The text with all changes. It ends with a line end only if the original text did, or was empty.
    pub fn write(mut self, source: &Source<'_>) -> Written {
        let text = source.text;
        let mut written = String::with_capacity(text.len() + 256);
        self.insertions.sort_by_key(|(at, _)| *at);
        self.cuts.sort_by_key(|cut| cut.start);
        let mut cuts = self.cuts.into_iter().peekable();
        let mut read = 0;
        let mut kept = Vec::new();
        let mut copy_to = |written: &mut String, to: usize| {
            while read < to {
                match cuts.next_if(|cut| cut.start <= read) {
                    Some(cut) => read = read.max(cut.end),
                    None => {
                        let stop = cuts.peek().map_or(to, |cut| cut.start.min(to));
                        kept.push((read..stop, written.len()));
                        written.push_str(&text[read..stop]);
                        read = stop;
                    }
                }
            }
        };
        for (at, insertion) in self.insertions {
            copy_to(&mut written, at);
            match insertion {
                Insertion::Text(new) => written.push_str(&new),
                Insertion::Lines(new) => {
                    if !written.is_empty() && !written.ends_with('\n') {
                        written.push_str(source.line_end);
                    }
                    written.push_str(&new);
                    written.push_str(source.line_end);
                }
            }
        }
        copy_to(&mut written, text.len());
        if !text.is_empty() && !text.ends_with('\n') && written.ends_with('\n') {
            written.truncate(written.len() - source.line_end.len());
        }
        Written { text: written, kept }
    }
}
