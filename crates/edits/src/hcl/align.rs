//! Aligns equals signs and trailing comments as `terraform fmt` does: in each group of lines that follow each other and have one.

use std::collections::HashSet;

use crate::source::Source;
use crate::splice::Written;
use crate::tree::NodeSpan;

/// The places in one line, in bytes from the start of the text.
#[derive(Debug, Clone, Copy, Default)]
struct Line {
    start: usize,
    /// The first equals sign, if the value behind it ends on this line or is a heredoc.
    equals: Option<usize>,
    /// A comment behind other text.
    comment: Option<usize>,
}

/// The new text with all groups aligned, except those with a line that was in an unaligned group before.
pub(super) fn realign(old: &str, new: &Written) -> String {
    let before = lines(old);
    let after = lines(&new.text);
    let mut spaces: Vec<(usize, usize)> = Vec::new();
    let mut growth = vec![0; after.len()];
    for column in [|line: &Line| line.equals, |line: &Line| line.comment] {
        let unaligned = groups(old, &before, &[], column).filter(|group| group.iter().any(|cell| cell.has != cell.needs));
        let frozen: HashSet<usize> = unaligned.flatten().filter_map(|cell| new.place_of(cell.at)).collect();
        let free = groups(&new.text, &after, &growth, column).filter(|group| group.iter().all(|cell| !frozen.contains(&cell.at)));
        for cell in free.flatten().filter(|cell| cell.has != cell.needs).collect::<Vec<_>>() {
            growth[cell.line] = cell.needs.cast_signed() - cell.has.cast_signed();
            spaces.push((cell.at, cell.needs));
        }
    }
    spaces.sort_unstable();
    let mut text = String::with_capacity(new.text.len());
    let mut read = 0;
    for (at, count) in spaces {
        text.push_str(new.text[read..at].trim_end_matches([' ', '\t']));
        text.push_str(&" ".repeat(count));
        read = at;
    }
    text + &new.text[read..]
}

/// Whether a list or map, written on one line, would join a group whose equals signs are in another column.
pub(crate) fn collapsing_breaks_alignment(source: &Source<'_>, place: NodeSpan) -> bool {
    let column = |line: &str| Some(line[..lines(line).first()?.equals?].chars().count());
    let start = source.line_start(place.start);
    let next = source.next_line(place.end);
    let above = &source.text[source.line_start(start.saturating_sub(1))..start];
    let Some(own) = column(&source.text[start..place.start]) else { return false };
    [above, &source.text[next..source.next_line(next)]].into_iter().filter_map(column).any(|other| other != own)
}

/// An equals sign or comment, with the number of spaces before it.
struct Cell {
    line: usize,
    at: usize,
    has: usize,
    needs: usize,
}

/// `growth`: by how many columns the text before the cell gets wider in each line.
fn groups(text: &str, lines: &[Line], growth: &[isize], column: fn(&Line) -> Option<usize>) -> impl Iterator<Item = Vec<Cell>> {
    let measure = |(number, line): (usize, &Line)| {
        let at = column(line)?;
        let before = text[line.start..at].trim_end_matches([' ', '\t']);
        let width = before.chars().count().saturating_add_signed(growth.get(number).copied().unwrap_or_default());
        Some((number, at, at - line.start - before.len(), width))
    };
    let cells: Vec<_> = lines.iter().enumerate().filter_map(measure).collect();
    let aligned = |group: &[(usize, usize, usize, usize)]| {
        let widest = group.iter().map(|(.., width)| *width).max().unwrap_or_default();
        group.iter().map(|&(line, at, has, width)| Cell { line, at, has, needs: widest - width + 1 }).collect()
    };
    cells.chunk_by(|a, b| a.0 + 1 == b.0).map(aligned).collect::<Vec<_>>().into_iter()
}

/// The lines of a text. A heredoc or a comment of several lines belongs to the line on which it starts.
fn lines(text: &str) -> Vec<Line> {
    let bytes = text.as_bytes();
    let mut lines = Vec::new();
    let mut line = Line::default();
    let mut depth = 0_isize;
    let mut at = 0;
    let line_stop = |at: usize| text[at..].find('\n').map_or(text.len(), |end| at + end);
    while at <= bytes.len() {
        at = match &bytes[at..] {
            [] | [b'\n', ..] => {
                let equals = if depth == 0 { line.equals } else { None };
                lines.push(Line { equals, ..line });
                line = Line { start: at + 1, ..Line::default() };
                at + 1
            }
            [b'#', ..] | [b'/', b'/', ..] => {
                line.comment = if text[line.start..at].trim().is_empty() { None } else { Some(at) };
                line_stop(at)
            }
            [b'/', b'*', ..] => text[at + 2..].find("*/").map_or(text.len(), |end| at + end + 4),
            [b'<', b'<', ..] => {
                let mut end = line_stop(at);
                let name = text[at + 2..end].trim().trim_start_matches('-');
                while end < text.len() {
                    let start = end + 1;
                    end = line_stop(start);
                    if text[start..end].trim() == name {
                        break;
                    }
                }
                end
            }
            [b'"', ..] => behind_quotes(bytes, at),
            [b'=' | b'!' | b'<' | b'>', b'=', ..] | [b'=', b'>', ..] => at + 2,
            [byte, ..] => {
                match byte {
                    b'=' if line.equals.is_none() => {
                        line.equals = Some(at);
                        depth = 0;
                    }
                    b'[' | b'{' | b'(' => depth += 1,
                    b']' | b'}' | b')' => depth -= 1,
                    _ => {}
                }
                at + 1
            }
        };
    }
    lines
}

/// The end of the quoted text that starts at `at`. A template in it may contain quotes again.
fn behind_quotes(bytes: &[u8], mut at: usize) -> usize {
    let mut open = Vec::new();
    while at < bytes.len() {
        match (open.last(), &bytes[at..]) {
            (Some(b'"'), [b'\\', _, ..]) => at += 1,
            (Some(b'"'), [b'$', b'$', b'{', ..] | [b'%', b'%', b'{', ..]) => at += 2,
            (Some(b'"'), [b'$' | b'%', b'{', ..]) => {
                open.push(b'{');
                at += 1;
            }
            (Some(b'"'), [b'"', ..]) | (Some(b'{'), [b'}', ..]) => drop(open.pop()),
            (None | Some(b'{'), [byte @ (b'"' | b'{'), ..]) => open.push(*byte),
            _ => {}
        }
        at += 1;
        if open.is_empty() {
            break;
        }
    }
    at
}
