//! A YAML document inside a text value. Its nodes join the tree of the file, with their places in the file's text.

use crate::source::{Comments, Source};
use crate::tree::{Embedded, Id, Kind, NodeSpan, Pair, Shape, Tree};
use crate::verify::say_the_same;
use crate::{Cause, Format, syntax};

/// The step of a path that enters the document.
pub(crate) const STEP: &str = "|yaml";

/// Reads the one document in a text value.
pub(crate) fn read(text: &str) -> Result<Tree, Cause> {
    let tree = syntax::read(Format::Yaml, text).map_err(|cause| match cause {
        Cause::Unreadable { reason, .. } => Cause::NoDocument { reason },
        other => other,
    })?;
    match tree.documents.len() {
        1 => Ok(tree.with_closed_texts()),
        count => Err(Cause::NoDocument { reason: format!("it has {count} documents") }),
    }
}

/// A new text value with an empty document.
pub(crate) fn plant(tree: &mut Tree) -> Id {
    let text = tree.add(Kind::Text(String::new()), None);
    let root = tree.add(Kind::Null, None);
    tree.embedded.insert(text, Embedded { root, writable: true });
    text
}

/// Adds the document in the text value `id` to the tree, once. Returns whether changes of it can be written.
pub(crate) fn enter(tree: &mut Tree, id: Id) -> Result<bool, Cause> {
    if let Some(known) = tree.embedded.get(&id) {
        return Ok(known.writable);
    }
    let value = read(tree.text(id).unwrap_or_default())?;
    let in_file = tree.nodes[id].place.and_then(|place| in_file(&tree.text, place)).filter(|(inner, _)| say_the_same(&value, inner));
    let writable = in_file.is_some();
    let root = match in_file {
        Some((inner, start)) => graft(tree, inner, Some(start)),
        None => graft(tree, value, None),
    };
    tree.embedded.insert(id, Embedded { root, writable });
    Ok(writable)
}

/// Reads the lines of a block text (`|`) with their indentation, which YAML allows. Returns also where these lines start.
fn in_file(text: &str, place: NodeSpan) -> Option<(Tree, usize)> {
    let source = Source::new(text, Comments::Yaml);
    if place.shape != Shape::BlockText || source.byte(place.start) != Some(b'|') {
        return None;
    }
    let mut start = source.next_line(place.start);
    let end = source.next_line(place.end);
    let first = source.skip(start);
    if first < end && text[first..source.line_stop(first)].trim_end() == "---" {
        start = source.next_line(first);
    }
    Some((read(&text[start..end]).ok()?, start))
}

/// Moves the nodes of `inner` into the tree, and returns its root. `start`: where its text starts in the file.
fn graft(tree: &mut Tree, inner: Tree, start: Option<usize>) -> Id {
    // A tree has no more anchors than nodes, so this offset also keeps their numbers apart.
    let base = tree.nodes.len();
    tree.anchors.extend(inner.anchors.iter().map(|(anchor, id)| (anchor + base, id + base)));
    tree.aliased.extend(inner.aliased.iter().map(|anchor| anchor + base));
    for mut node in inner.nodes {
        match &mut node.kind {
            Kind::Alias(anchor) => *anchor += base,
            Kind::List(items) => items.iter_mut().for_each(|item| *item += base),
            Kind::Map(pairs) => pairs.iter_mut().for_each(|pair| *pair = Pair { key: pair.key + base, value: pair.value + base }),
            Kind::Text(_) | Kind::Plain(_) | Kind::Null => {}
        }
        node.anchor = node.anchor.map(|anchor| anchor + base);
        node.place = node.place.zip(start).map(|(NodeSpan { mark, after, start, end, shape }, by)| NodeSpan {
            mark: mark + by,
            after: after + by,
            start: start + by,
            end: end + by,
            shape,
        });
        tree.nodes.push(node);
    }
    inner.documents[0] + base
}
