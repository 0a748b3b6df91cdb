//! Gives a block text (`|`, `>`) a new text, and keeps it a block.

use std::ops::Range;

use super::emit::USUAL_STEP;
use super::quote::must_escape;
use crate::source::Source;
use crate::tree::NodeSpan;

/// A header gives the indentation as one digit.
const STEP_MAX: usize = 9;

/// The bytes to replace, and the new block from its header on. `None`: no block can have this text.
pub(super) fn replaced(source: &Source<'_>, old: NodeSpan, text: &str) -> Option<(Range<usize>, String)> {
    if text.trim().is_empty() || text.contains(|c| must_escape(c) && c != '\n' && c != '\t') {
        return None;
    }
    let first_line = &source.text[old.start..source.line_stop(old.start)];
    let (header, comment) = first_line.split_at(first_line.find([' ', '\t']).unwrap_or(first_line.len()));
    let outer = source.indent_of(old.mark).len();
    let named_step = header.chars().find_map(|c| c.to_digit(10)).map(|digit| digit as usize);
    let old_line = source.text[old.start..old.end].lines().skip(1).find(|line| !line.trim().is_empty());
    let found_step = old_line.and_then(|line| (line.len() - line.trim_start_matches(' ').len()).checked_sub(outer));
    let step = named_step.or(found_step).unwrap_or(USUAL_STEP);
    let lines = text.strip_suffix('\n').unwrap_or(text);

    // `>` would join the lines.
    let mut block = if lines.contains('\n') { "|" } else { &header[..1] }.to_owned();
    if named_step.is_some() || lines.trim_start_matches('\n').starts_with([' ', '\t']) {
        if step > STEP_MAX {
            return None;
        }
        block += &step.to_string();
    }
    let mut end = source.line_stop(old.end);
    if lines == text {
        block.push('-');
    } else if lines.ends_with('\n') || header.contains('+') {
        block.push('+');
        // The blank lines behind it would become a part of the text.
        while let next = source.next_line(end)
            && next < source.text.len()
            && source.is_blank(next, source.next_line(next))
        {
            end = source.line_stop(next);
        }
    }
    block += comment;
    let indent = " ".repeat(outer + step);
    for line in lines.split('\n') {
        block.extend([source.line_end, if line.is_empty() { "" } else { &indent }, line]);
    }
    Some((old.start..end, block))
}
