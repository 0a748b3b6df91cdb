//! Finds the places that the parser does not report: dashes, headers of block texts, anchors and tags.

use crate::source::{Comments, Source, line_of};
use crate::tree::{Id, Kind, NodeSpan, Shape, Tree};

/// Sets the places of a node and of all nodes in it. `after` is the end of the text before the node.
pub(super) fn find_places(tree: &mut Tree, text: &str, root: Id, after: usize) -> Result<(), String> {
    let walk = Walk { source: Source::new(text, Comments::Yaml) };
    let mark = walk.source.skip(after);
    walk.node(tree, root, mark, after)
}

struct Walk<'t> {
    source: Source<'t>,
}

impl Walk<'_> {
    fn node(&self, tree: &mut Tree, id: Id, mark: usize, after: usize) -> Result<(), String> {
        let node = &tree.nodes[id];
        let Some(mut place) = node.place else { return Ok(()) };
        let properties = usize::from(node.anchor.is_some()) + usize::from(node.tag.is_some());
        place.mark = mark;
        place.after = self.behind_properties(after, properties);
        if matches!(node.kind, Kind::Null) && place.start == place.end {
            place.start = place.after;
            place.end = place.after;
        } else {
            place.start = self.source.skip(place.after);
            if place.shape == Shape::BlockText {
                place.end = self.end_of_block_text(&place, tree.text(id).unwrap_or_default())?;
                if self.is_open(&place) {
                    tree.open_text = Some(id);
                }
            }
        }
        tree.nodes[id].place = Some(place);
        let last = match &tree.nodes[id].kind {
            Kind::List(items) => self.items(tree, items.clone(), place)?,
            Kind::Map(pairs) => {
                let pairs = pairs.iter().map(|pair| (pair.key, pair.value)).collect();
                self.pairs(tree, pairs, place)?
            }
            _ => return Ok(()),
        };
        // A list or map with a line for each entry ends with its last entry. For brackets, the parser reports the end.
        if place.shape == Shape::Lines {
            place.end = last;
            tree.nodes[id].place = Some(place);
        }
        Ok(())
    }

    fn items(&self, tree: &mut Tree, items: Vec<Id>, list: NodeSpan) -> Result<usize, String> {
        let in_brackets = list.shape == Shape::Brackets;
        let mut at = if in_brackets { list.start + 1 } else { list.start };
        let mut end = list.end;
        for item in items {
            let mark = self.source.skip(at);
            if !in_brackets && self.source.byte(mark) != Some(b'-') {
                return Err(self.lost(mark));
            }
            self.node(tree, item, mark, if in_brackets { at } else { mark + 1 })?;
            end = end_of(tree, item);
            at = if in_brackets { self.behind_comma(end) } else { end };
        }
        Ok(end)
    }

    fn pairs(&self, tree: &mut Tree, pairs: Vec<(Id, Id)>, map: NodeSpan) -> Result<usize, String> {
        let in_brackets = map.shape == Shape::Brackets && self.source.byte(map.start) == Some(b'{');
        let mut at = if in_brackets { map.start + 1 } else { map.start };
        let mut end = map.end;
        for (key, value) in pairs {
            let mark = self.source.skip(at);
            let question = self.source.byte(mark) == Some(b'?') && self.source.byte(mark + 1).is_none_or(|next| next.is_ascii_whitespace());
            self.node(tree, key, mark, if question { mark + 1 } else { at })?;
            let colon = self.source.skip(end_of(tree, key));
            let after = if self.source.byte(colon) == Some(b':') { colon + 1 } else { end_of(tree, key) };
            self.node(tree, value, mark, after)?;
            end = end_of(tree, value);
            at = if in_brackets { self.behind_comma(end) } else { end };
        }
        Ok(end)
    }

    /// The end of the anchor and the tag before a node.
    fn behind_properties(&self, mut after: usize, count: usize) -> usize {
        for _ in 0..count {
            let start = self.source.skip(after);
            if !matches!(self.source.byte(start), Some(b'&' | b'!')) {
                break;
            }
            let rest = &self.source.text[start..];
            after = start + rest.find(|c: char| c.is_ascii_whitespace() || matches!(c, ',' | ']' | '}')).unwrap_or(rest.len());
        }
        after
    }

    fn behind_comma(&self, end: usize) -> usize {
        let next = self.source.skip(end);
        if self.source.byte(next) == Some(b',') { next + 1 } else { end }
    }

    /// The end of a block text. With `+` in its header, the blank lines behind the text belong to it.
    fn end_of_block_text(&self, place: &NodeSpan, value: &str) -> Result<usize, String> {
        let Source { text, .. } = self.source;
        let body = self.source.next_line(place.start);
        let header = text[place.start..body].split_ascii_whitespace().next().unwrap_or_default();
        if !header.starts_with(['|', '>']) {
            return Err(self.lost(place.start));
        }
        let mut end = place.end.max(body);
        if end < text.len() && self.source.starts_line(end) {
            end = self.source.line_start(end); // The next token is indented; its indent does not belong to this node.
        }
        let body_text = &text[body..end.max(body)];
        let kept = if header.contains('+') {
            let cut = body_text.strip_suffix('\n').unwrap_or(body_text);
            cut.strip_suffix('\r').unwrap_or(cut)
        } else {
            body_text.trim_end()
        };
        let mut end = if kept.is_empty() { place.start + header.len() } else { body + kept.len() };

        // A line with more spaces than the indent belongs to the text.
        if !header.contains('+') {
            let lines = value.trim_end_matches('\n');
            let words = lines.trim_end();
            let blank_lines = lines[words.len()..].matches('\n').count() + usize::from(words.is_empty() && !lines.is_empty());
            for _ in 0..blank_lines {
                end = self.source.line_stop(self.source.next_line(end));
            }
        }
        Ok(end)
    }

    /// See [`Tree::open_text`]. With `-` in its header, no program adds a line end.
    fn is_open(&self, block: &NodeSpan) -> bool {
        let text = self.source.text;
        let header = text[block.start..].split_ascii_whitespace().next().unwrap_or_default();
        !header.contains('-') && self.source.next_line(block.start) < block.end && !text[block.end..].contains('\n')
    }

    fn lost(&self, at: usize) -> String {
        format!("line {} is written in a way that cannot be edited", line_of(self.source.text, at))
    }
}

fn end_of(tree: &Tree, id: Id) -> usize {
    tree.nodes[id].place.map_or(0, |place| place.end)
}
