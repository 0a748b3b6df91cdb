//! Writes lists and maps between brackets, with commas. All formats share this code.

use std::ops::Range;

use crate::layout::{self, Line};
use crate::models::New;
use crate::rewrite::{Change, Entry, Parent};
use crate::tree::Id;
use crate::{Format, hcl};

/// The comma behind the last new entry.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LastComma {
    Written,
    Omitted,
}

/// Removes the deleted entries of a list or map between brackets, and writes the new ones.
pub(crate) fn rewrite(change: &mut Change<'_>, parent: Option<Parent>, id: Id) {
    let source = change.source;
    let place = change.place(id);
    let open = place.start + 1;
    let close = place.end.saturating_sub(1);
    let entries = change.old_entries(id);
    let added = change.added(id);
    let is_hcl = change.dialect.format == Format::Hcl;
    let list = Brackets::new(change, &entries, is_hcl && source.byte(place.start) == Some(b'{'));
    let Some(last) = entries.last() else { return list.fill(change, parent, id) };
    let trailing = list.tails[entries.len() - 1] > last.end;
    let kept = entries.iter().rposition(|entry| !entry.gone);
    if kept.is_none() && added.is_empty() && list.only_entries(change, open, 0..entries.len(), close) {
        let keeps_lines = is_hcl && source.starts_line(close) && hcl::collapsing_breaks_alignment(source, place);
        if !keeps_lines {
            return change.splice.cut(open..close);
        }
    }
    let appends = added.last().is_some_and(|group| group.after == kept);
    if let Some(kept) = kept {
        let end = entries[kept].end;
        let tail = list.tails[kept];
        let comma = tail > end;
        if comma && !appends && !trailing && kept + 1 < entries.len() {
            change.splice.cut(tail - 1..tail);
        } else if !comma && appends && !list.bare(change, kept) {
            change.splice.put(end, ",");
        }
    }
    let first = entries.iter().position(|entry| !entry.gone);
    for group in &added {
        match (group.after, first) {
            (None, Some(first)) => list.prepend(change, first, &group.entries),
            (after, _) => {
                list.append(change, after, &group.entries, if trailing || after != kept { LastComma::Written } else { LastComma::Omitted })
            }
        }
    }
    let mut from = 0;
    for at in 0..entries.len() {
        let shares_line = entries.get(at + 1).is_some_and(|next| next.gone && list.is_on_line_of(change, at + 1));
        if entries[at].gone && !shares_line {
            list.drop(change, from, at);
        }
        if !entries[at].gone || !shares_line {
            from = at + 1;
        }
    }
    // Brackets that shared their line with a removed entry move to the nearest entry that stays.
    let first = first.unwrap_or(entries.len() - 1);
    let gets_lines = added.first().is_some_and(|group| group.after.is_none()) && list.owns_lines(change, first);
    let stays = (kept.is_some() || !added.is_empty()) && !gets_lines;
    if stays && !source.starts_line(entries[0].start) && list.only_entries(change, open, 0..first, entries[first].start) {
        change.splice.cut(entries[0].start..entries[first].start);
    }
    if let Some(kept) = kept {
        let moves = last.gone && !source.starts_line(close) && !(appends && list.owns_lines(change, kept));
        if moves && list.only_entries(change, list.tails[kept], kept + 1..entries.len(), close) {
            change.splice.cut(list.tails[kept]..list.tails[entries.len() - 1]);
        }
    }
}

struct Brackets<'e> {
    entries: &'e [Entry],
    /// For each entry, the first byte behind the entry and its comma.
    tails: Vec<usize>,
    /// Whether a line end also separates two entries, without a comma.
    bare_lines: bool,
}

impl<'e> Brackets<'e> {
    fn new(change: &Change<'_>, entries: &'e [Entry], bare_lines: bool) -> Self {
        let tail = |entry: &Entry| {
            let next = change.source.skip(entry.end);
            if change.source.byte(next) == Some(b',') { next + 1 } else { entry.end }
        };
        Self { entries, tails: entries.iter().map(tail).collect(), bare_lines }
    }

    /// Whether the lines of an entry contain only this entry and comments.
    fn owns_lines(&self, change: &Change<'_>, at: usize) -> bool {
        change.source.starts_line(self.entries[at].start) && change.source.ends_line(self.tails[at])
    }

    /// Whether only spaces are between an entry and the one before it.
    fn is_on_line_of(&self, change: &Change<'_>, at: usize) -> bool {
        change.source.spaces_before(self.entries[at].start) == self.tails[at - 1]
    }

    /// Whether an entry needs no comma behind it, because it has its own line and the format allows that.
    fn bare(&self, change: &Change<'_>, at: usize) -> bool {
        self.bare_lines && self.tails[at] == self.entries[at].end && self.owns_lines(change, at)
    }

    /// Whether the only comments from `from` to `to` are those that go with these entries.
    fn only_entries(&self, change: &Change<'_>, mut from: usize, entries: Range<usize>, to: usize) -> bool {
        for at in entries {
            if !change.source.is_blank(from, self.entries[at].top) {
                return false;
            }
            from = if self.owns_lines(change, at) { change.source.next_line(self.tails[at]) } else { self.tails[at] };
        }
        change.source.is_blank(from, to)
    }

    /// The space behind a comma between two entries on one line.
    fn gap(&self) -> &'static str {
        if self.entries.get(1).is_some_and(|second| second.start == self.tails[0]) { "" } else { " " }
    }

    /// Writes new entries in the way of the one at `beside`: as whole lines if it has its own.
    fn text(&self, change: &Change<'_>, beside: usize, new: &[New], last_comma: LastComma) -> String {
        let line = Line { indent: change.source.line_indent(self.entries[beside].start), is_own: self.owns_lines(change, beside) };
        separated(change, new, line, if self.bare(change, beside) { "" } else { "," }, self.gap(), last_comma)
    }

    fn prepend(&self, change: &mut Change<'_>, first: usize, new: &[New]) {
        let text = self.text(change, first, new, LastComma::Written);
        if self.owns_lines(change, first) {
            change.splice.put_lines(change.above(&self.entries[first]), text);
        } else {
            change.splice.put(self.entries[first].start, text + self.gap());
        }
    }

    fn append(&self, change: &mut Change<'_>, kept: Option<usize>, new: &[New], last_comma: LastComma) {
        let beside = kept.unwrap_or(self.entries.len() - 1);
        let text = self.text(change, beside, new, last_comma);
        let tail = self.tails[beside];
        if self.owns_lines(change, beside) {
            change.splice.put_lines_after(change.source, tail, text);
        } else {
            change.splice.put(tail, format!("{}{text}", kept.map_or("", |_| self.gap())));
        }
    }

    /// Removes entries that follow each other on one line.
    fn drop(&self, change: &mut Change<'_>, first: usize, last: usize) {
        let source = change.source;
        let start = self.entries[first].start;
        let tail = self.tails[last];
        match self.entries.get(last + 1) {
            _ if source.starts_line(start) && source.ends_line(tail) => change.splice.cut_lines(source, start..tail),
            Some(next) if self.is_on_line_of(change, last + 1) => change.splice.cut(start..next.start),
            _ if first == 0 || source.starts_line(start) => change.splice.cut(start..tail),
            _ => change.splice.cut(source.spaces_before(start)..tail),
        }
    }

    /// Fills empty brackets.
    fn fill(&self, change: &mut Change<'_>, parent: Option<Parent>, id: Id) {
        let source = change.source;
        let place = change.place(id);
        let open = place.start + 1;
        let close = place.end.saturating_sub(1);
        let whole = change.instead(parent, id);
        let new = change.children(id, whole.model);
        if new.is_empty() {
            return;
        }
        let indent = source.line_indent(close);
        if source.starts_line(close) {
            let line = Line { indent: &format!("{indent}{}", change.indent_step()), is_own: true };
            let last_comma =
                if matches!(change.dialect.format, Format::Toml | Format::Hcl) { LastComma::Written } else { LastComma::Omitted };
            let text = separated(change, &new, line, if self.bare_lines { "" } else { "," }, "", last_comma);
            change.splice.put_lines(source.line_start(close), text);
        } else if source.is_blank(open, close) {
            replace(change, parent, id, id);
        } else {
            let text = separated(change, &new, Line { indent, is_own: false }, ",", " ", LastComma::Omitted);
            change.splice.put(close, text);
        }
    }
}

/// Writes `new` in the place of `old`.
pub(crate) fn replace(change: &mut Change<'_>, parent: Option<Parent>, old: Id, new: Id) {
    let source = change.source;
    let place = change.place(old);
    let line = Line { indent: source.line_indent(place.start), is_own: parent.is_some() && source.starts_line(place.mark) };
    let text = layout::value(change, change.instead(parent, new), line);
    change.splice.cut(place.start..place.end);
    change.splice.put(place.start, text);
}

fn separated(change: &Change<'_>, new: &[New], line: Line<'_>, comma: &str, gap: &str, last_comma: LastComma) -> String {
    let (indent, gap) = if line.is_own { (line.indent, change.source.line_end) } else { ("", gap) };
    let entries: Vec<String> = new.iter().map(|new| format!("{indent}{}", layout::entry(change, *new, line))).collect();
    entries.join(&format!("{comma}{gap}")) + if last_comma == LastComma::Written { comma } else { "" }
}
