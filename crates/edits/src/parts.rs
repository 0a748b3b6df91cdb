//! Steps into a text: `|tag` and `|name` are the parts of an image, `|ref` the `ref` of an address, and `{"^": "…"}` the list item
//! that begins so.

use std::ops::Range;

use serde_json::{Map, Value};

use crate::change::expect;
use crate::images::{ImageRef, is_tag, is_word};
use crate::index::Index;
use crate::locate::{follow_by, name};
use crate::tree::{Kind, Tree};
use crate::unfit::Unfit;
use crate::{Action, Cause, Edit, Step, describe};

/// The step from an image to its tag.
pub const TAG: &str = "|tag";
/// The step from an image to its name, which includes the registry.
pub const NAME: &str = "|name";
/// The step from an address to its `ref`.
pub const REF: &str = "|ref";

/// The place of the whole text, and the step to its part.
pub(crate) fn split(at: &[Step]) -> (&[Step], Option<&str>) {
    match at {
        [text @ .., Step::Key(key)] if key == TAG || key == NAME || key == REF => (text, Some(key)),
        _ => (at, None),
    }
}

/// The beginning by which this step selects a text in a list.
pub(crate) fn beginning(pairs: &Map<String, Value>) -> Option<&str> {
    if pairs.len() == 1 { pairs.get("^")?.as_str() } else { None }
}

pub(crate) fn is_in_text(at: &[Step]) -> bool {
    split(at).1.is_some() || at.iter().any(|step| matches!(step, Step::Item(pairs) if beginning(pairs).is_some()))
}

/// Where the part is. A tag includes the digest behind it.
/// The port of an address is no tag, and neither is the end of `${IMAGE:-shop:v1}` or of `run shop:v1 --fast`.
pub(crate) fn range(text: &str, part: &str) -> Option<Range<usize>> {
    if part == NAME {
        let end = range(text, TAG).map(|tag| tag.start - 1).or_else(|| text.find('@'));
        return end.map(|end| 0..end);
    }
    if part == TAG {
        let image = ImageRef::of(text);
        let tag = image.version.strip_prefix(':')?;
        let is_found = !image.is_address_with_port() && (tag.is_empty() || is_tag(tag));
        return is_found.then_some(image.name.len() + 1..text.len());
    }
    let start = text.find("?ref=").or_else(|| text.find("&ref="))? + "?ref=".len();
    // No ref has two slashes in a row: they begin a folder.
    let length = text[start..].split(['&', '#', ' ', '\n']).next()?.split("//").next()?.len();
    Some(start..start + length)
}

/// For an edit that sets a part: the edit that sets the whole text.
pub(crate) fn of_whole_text(tree: &mut Tree, index: &mut Index, document: usize, edit: &Edit) -> Result<Option<Edit>, Cause> {
    let ((at, Some(part)), Action::Set(value)) = (split(&edit.at), &edit.action) else { return Ok(None) };
    let (id, []) = follow_by(tree, Some(index), document, at)? else { return Err(Cause::Absent { what: describe::place(at) }) };
    let Kind::Text(text) = &tree.nodes[id].kind else {
        return Err(Cause::WrongType { expected: "a text", found: name(&tree.nodes[id].kind) });
    };
    let range = range(text, part).ok_or_else(|| Unfit::LacksPart { part: part[1..].to_owned() }.of(text.as_str()))?;
    let new = value.as_str().filter(|new| is_valid(new, part));
    let new = new.ok_or_else(|| Unfit::InvalidPart { part: part[1..].to_owned() }.of(value.clone()))?;
    if text[range.clone()] != *new {
        expect(edit, Some(&Value::from(&text[range.clone()])))?;
    }
    let action = Action::Set(format!("{}{new}{}", &text[..range.start], &text[range.end..]).into());
    Ok(Some(Edit { at: at.to_vec(), action, was: None, ..edit.clone() }))
}

fn is_valid(new: &str, part: &str) -> bool {
    match part {
        REF => is_word(new, "_.-/+@%"),
        NAME => is_word(new, "_.-/:${}") && range(new, TAG).is_none(),
        _ => is_tag(new),
    }
}
