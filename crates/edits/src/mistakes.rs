//! Finds edits of a deploy job that can be applied, but whose result nobody wants. Edits of accesses are not checked here.

mod keys;
mod texts;
mod types;
mod values;

use crate::locate::follow;
use crate::tree::{Id, Tree};
use crate::{Action, Cause, Edit, Format, Refusal, Step, describe, documents, parts, syntax};
pub use texts::TextMistake;
pub use types::{may_keep_type, two_readings, with_kept_types};

/// For each member, the refusal of its first wrong edit. An edit that [`apply`](crate::apply) refuses may have none.
pub fn mistakes(path: &str, text: &str, members: &[&[Edit]]) -> Vec<Option<Refusal>> {
    let format = members.iter().find_map(|edits| edits.first()?.format.or_else(|| Format::of(path)));
    let mut tree = format.and_then(|format| syntax::read(format, text).ok());
    let mut refusal = |edit: &Edit, all: &[Edit]| {
        let cause = mistake(path, tree.as_mut()?, edit, all, members)?;
        Some(Refusal { file: path.to_owned(), place: describe::place(&edit.at), cause, line: None })
    };
    members.iter().map(|edits| edits.iter().find_map(|edit| refusal(edit, edits))).collect()
}

fn mistake(path: &str, tree: &mut Tree, edit: &Edit, all: &[Edit], members: &[&[Edit]]) -> Option<Cause> {
    let numbers = match documents::choose(tree, edit).ok()? {
        Some(number) if may_mean_another(tree, number, edit) => return Some(documents::which(tree)),
        Some(number) => number..number + 1,
        None => 0..tree.documents.len(),
    };
    let (at, part) = parts::split(&edit.at);
    let in_document = |number: usize| {
        let parent = follow(tree, number, &at[..at.len().saturating_sub(1)]).ok()?;
        let parent = parent.1.is_empty().then_some(parent.0);
        let (last, left) = follow(tree, number, at).ok()?;
        let old = left.is_empty().then_some(last);
        let place = EditSite { tree, edit, all, members, at, part, root: tree.documents[number], parent, old };
        place.path_as_key(path, left).or_else(|| place.missing_key(last, left).map(Cause::Mistake)).or_else(|| place.wrong_result())
    };
    numbers.into_iter().find_map(in_document)
}

/// Whether the edit names no document, and another one could be meant. Another kind with the same name is the same service.
fn may_mean_another(tree: &mut Tree, number: usize, edit: &Edit) -> bool {
    let (None, None, Action::Set(_) | Action::Unset, [parent @ .., _]) =
        (edit.document, &edit.named, &edit.action, parts::split(&edit.at).0)
    else {
        return false;
    };
    (0..tree.documents.len()).filter(|other| *other != number).any(|other| {
        let (kind, name) = documents::identity(tree, number);
        let (other_kind, other_name) = documents::identity(tree, other);
        let is_same_kind = kind == other_kind;
        let is_same_name = name.is_some() && name == other_name;
        let is_rival = tree.count(tree.documents[other]) > 0 && (is_same_kind || !is_same_name);
        is_rival && (edit.create && is_same_kind || documents::has(tree, other, parent))
    })
}

/// The place of an edit in the file before the change.
struct EditSite<'p> {
    tree: &'p Tree,
    edit: &'p Edit,
    /// All edits of the member in this file.
    all: &'p [Edit],
    /// The edits of each member in this file.
    members: &'p [&'p [Edit]],
    /// The steps to the whole value, and the step to its part.
    at: &'p [Step],
    part: Option<&'p str>,
    root: Id,
    parent: Option<Id>,
    old: Option<Id>,
}

impl EditSite<'_> {
    /// The last key of the place, in lower case.
    fn key(&self) -> String {
        if let Some(Step::Key(key)) = self.at.last() { key.to_lowercase() } else { String::new() }
    }

    fn keys(&self, map: Id) -> impl Iterator<Item = &str> {
        self.tree.live_pairs(map).filter_map(move |pair| self.tree.text(pair.key))
    }

    fn is_in_document(&self, other: &Edit) -> bool {
        (other.document, &other.named) == (self.edit.document, &self.edit.named)
    }

    /// Whether the member also changes this key of the map at `parent`.
    fn is_edited(&self, parent: &[Step], key: &str) -> bool {
        let in_document = self.all.iter().filter(|other| self.is_in_document(other));
        in_document.filter_map(|other| other.at.strip_prefix(parent)).any(|below| matches!(below, [Step::Key(own)] if own == key))
    }
}
