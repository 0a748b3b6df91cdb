//! Gives places the text that they had in an earlier version of their file.
//!
//! A value does not say how it was written: `0644` or `"0644"`, in which line, with which comment, inside which new parents. So this
//! repeats the change on the earlier text, and takes the resulting difference back in the present text. If another change is in the way, it
//! applies the edits, and copies only the spelling of their values. A result counts only if its places are as they were, and the rest says
//! what it says now.

mod merge;
mod version;

use serde_json::Value;

use crate::change::expect;
use crate::images::digests::is_digest_of;
use crate::locate::values_of;
use crate::sops::encrypted;
use crate::tree::{Kind, Tree};
use crate::{Action, Cause, Edit, Format, Order, Refusal, Step, describe, documents, parts, selector, syntax};
use version::{Copied, Version};

/// What returns to its earlier text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Return {
    /// The edit has the earlier value.
    Value(Edit),
    /// The edit only names a key or an item, which gets what the earlier text has there.
    Place(Edit),
}

impl Return {
    pub fn edit(&self) -> &Edit {
        let (Self::Value(edit) | Self::Place(edit)) = self;
        edit
    }
}

/// The file after these places have returned to their text in `earlier`. `None`: the file does not exist.
///
/// # Errors
/// If an edit is refused, has another value than `earlier`, or cannot be written as it was without changing something else.
pub fn restore(path: &str, present: Option<&str>, earlier: Option<&str>, asked: &[Return]) -> Result<Option<String>, Refusal> {
    restored(path, present, earlier, asked).map_err(|cause| {
        let places: Vec<String> = asked.iter().map(|one| describe::place(&one.edit().at)).collect();
        Refusal { file: path.to_owned(), place: places.join(", "), cause, line: None }
    })
}

fn restored(path: &str, present: Option<&str>, earlier: Option<&str>, asked: &[Return]) -> Result<Option<String>, Cause> {
    let format = asked.first().and_then(|one| one.edit().format).or_else(|| Format::of(path)).ok_or(Cause::UnknownFormat)?;
    let rollback = Rollback::of(path, format, present.unwrap_or_default(), earlier.unwrap_or_default(), asked)?;
    rollback.check_values(asked)?;
    let result = rollback.result()?;
    if result.text == rollback.present.text {
        return Ok(present.map(str::to_owned));
    }
    if present.is_none() && result.rest() != rollback.earlier.rest() {
        return Err(not_restorable("the file was deleted, and it had more than these keys"));
    }
    rollback.check_surroundings(&result)?;
    let is_empty = result.text.chars().all(|c| c.is_whitespace() || "{}[]".contains(c));
    Ok(if earlier.is_none() && is_empty { None } else { Some(result.text) })
}

fn not_restorable(reason: &str) -> Cause {
    Cause::NotRestorable { reason: reason.to_owned() }
}

fn applied(path: &str, text: &str, edits: Vec<Edit>) -> Result<String, Cause> {
    let mut applied = crate::apply(path, Some(text), &[edits]);
    applied.outcomes.swap_remove(0).map_err(|refusal| refusal.cause)?;
    Ok(applied.text.unwrap_or_default())
}

/// The number of the edit's document. If the tree lacks the key that selects it, the other version of the file names it.
fn document(tree: &mut Tree, other: &mut Tree, edit: &Edit) -> Option<usize> {
    if let Ok(Some(number)) = documents::choose(tree, edit) {
        return Some(number);
    }
    let there = documents::choose(other, edit).ok()??;
    let count = tree.documents.len();
    let alike: Vec<usize> = (0..count).filter(|number| documents::identity(tree, *number) == documents::identity(other, there)).collect();
    match alike[..] {
        [only] => Some(only),
        _ => (count == other.documents.len() && alike.contains(&there)).then_some(there),
    }
}

struct Rollback<'p> {
    path: &'p str,
    format: Format,
    present: Version,
    earlier: Version,
    /// The same edits twice, with the numbers of their documents in each version.
    edits: Vec<Edit>,
    earlier_edits: Vec<Edit>,
}

impl<'p> Rollback<'p> {
    fn of(path: &'p str, format: Format, present: &str, earlier: &str, asked: &[Return]) -> Result<Self, Cause> {
        let mut now = syntax::read(format, present)?;
        let mut then = syntax::read(format, earlier)?;
        let mut earlier = earlier.to_owned();
        let mut edits = Vec::new();
        let mut earlier_edits = Vec::new();
        for one in asked {
            let edit = &match one {
                Return::Place(edit) if parts::split(&edit.at).1.is_some() => {
                    let part = crate::value_at(path, &earlier, edit).map_err(|refusal| refusal.cause)?;
                    Edit { action: part.map_or(Action::Unset, Action::Set), was: None, ..edit.clone() }
                }
                Return::Place(edit) => Edit { was: None, ..edit.clone() },
                Return::Value(edit) => edit.clone(),
            };
            let number = document(&mut now, &mut then, edit).ok_or_else(|| documents::which(&now))?;
            let whole = parts::of_whole_text(&mut now, &mut crate::index::Index::default(), number, edit)?;
            let mut own = Edit { document: Some(number), named: None, create: true, ..whole.clone().unwrap_or_else(|| edit.clone()) };
            // A file with one value has no key to remove.
            if own.at.is_empty() && own.action == Action::Unset {
                own.action = Action::Set(Value::Null);
            }
            let old = Edit { document: document(&mut then, &mut now, edit), was: None, ..own.clone() };
            if whole.is_some() {
                // Only the tag returns. The rest of its text stays as it is now.
                earlier = applied(path, &earlier, vec![old.clone()])?;
            }
            edits.push(own);
            earlier_edits.push(old);
        }
        let present = Version::read(format, present, &edits)?;
        let earlier = Version::read(format, &earlier, &earlier_edits)?;
        Ok(Self { path, format, present, earlier, edits, earlier_edits })
    }

    fn result(&self) -> Result<Version, Cause> {
        // A hold of the present values writes nothing.
        if let Some(unchanged) = self.accepted(&self.present.text) {
            return Ok(unchanged);
        }
        let edited = match applied(self.path, &self.present.text, self.present.edits_toward(&self.earlier, &self.edits)?) {
            Ok(text) => Some(text),
            Err(Cause::NotWritable { .. }) => None,
            Err(Cause::Unfit(unfit)) if !unfit.is_writable() => None,
            Err(cause) => return Err(cause),
        };
        let by_edits = || {
            let edited = self.without_new_parents(self.read(&edited?)?);
            let spelled = [Copied::All, Copied::SingleValues].map(|copied| edited.spelled_like(&self.earlier, copied));
            spelled.iter().chain([&edited.text]).find_map(|text| self.accepted(text))
        };
        self.by_difference().or_else(by_edits).ok_or_else(|| not_restorable("the text around it has changed too much"))
    }

    /// Rules and approvers judge the values of the edits, so the earlier text must not bring others.
    fn check_values(&self, asked: &[Return]) -> Result<(), Cause> {
        for (number, edit) in self.edits.iter().enumerate() {
            let wanted = match &edit.action {
                Action::Set(value) | Action::Add { value, .. } => Some(value),
                Action::Unset | Action::Remove { .. } => None,
            };
            let earlier = self.earlier.value(number)?;
            if matches!(asked[number], Return::Value(_)) && earlier.as_ref() != wanted {
                return Err(not_restorable("the earlier file has another value"));
            }
            let found = self.present.value(number)?;
            if found == earlier {
                continue;
            }
            expect(edit, found.as_ref())?;
            let tree = &self.present.tree;
            let old = self.present.sites[number].nodes.first().and_then(|id| tree.text(*id)).unwrap_or_default();
            if let Some(why) = encrypted(tree, tree.documents[edit.document.unwrap_or_default()], &edit.at, old) {
                return Err(Cause::Mistake(why));
            }
        }
        Ok(())
    }

    fn read(&self, text: &str) -> Option<Version> {
        Version::read(self.format, text, &self.edits).ok()
    }

    fn accepted(&self, text: &str) -> Option<Version> {
        self.read(text).filter(|result| result.places() == self.earlier.places() && result.rest() == self.present.rest())
    }

    fn by_difference(&self) -> Option<Version> {
        let change = self.earlier.edits_toward(&self.present, &self.earlier_edits).ok()?;
        let read = |text: &str| Version::read(self.format, text, &self.earlier_edits).ok();
        let repeat = |change: Vec<Edit>| applied(self.path, &self.earlier.text, change).ok().and_then(|text| read(&text));
        // The history does not say whether a new item went to its sorted position.
        let adds = change.iter().any(|edit| matches!(edit.action, Action::Add { .. }));
        let appended = adds.then(|| change.iter().map(|edit| Edit { order: Some(Order::Append), ..edit.clone() }).collect());
        let appended = appended.and_then(repeat).filter(|changed| changed.positions() == self.present.positions());
        let changed = appended.or_else(|| repeat(change));
        let spelled = |copied| changed.as_ref().map(|changed| changed.spelled_like(&self.present, copied));
        // The first text leaves a later comment inside a map. The others fit a map or an item that a person has written.
        let in_place = self.earlier.spelled_like(&self.present, Copied::All);
        let repeated = [spelled(Copied::SingleValues), Some(in_place), spelled(Copied::All)];
        let splits: [fn(&str) -> Vec<&str>; 2] = [merge::lines, merge::words];
        repeated.iter().flatten().find_map(|changed| {
            if *changed == self.present.text {
                return self.accepted(&self.earlier.text);
            }
            splits
                .iter()
                .find_map(|split| self.accepted(&merge::undone(&split(&self.earlier.text), &split(changed), &split(&self.present.text))?))
        })
    }

    /// Removes the lists, maps and items that the earlier file lacked, unless they have got other content.
    fn without_new_parents(&self, mut edited: Version) -> Version {
        for (number, edit) in self.edits.iter().enumerate() {
            let old = &self.earlier.sites[number].parents;
            let new = &edited.sites[number].parents;
            let is_new = |depth: usize| old.get(depth).is_none_or(|id| self.earlier.tree.nodes[*id].kind == Kind::Null);
            let Some(depth) = (1..new.len()).find(|depth| is_new(*depth) && edited.rest_of(new[*depth]).is_none()) else { continue };
            let (steps, action) = match &edit.at[depth - 1] {
                Step::Key(_) if depth < old.len() => (depth, Action::Set(Value::Null)),
                Step::Key(_) => (depth, Action::Unset),
                Step::Item(pairs) => {
                    let value = selector::as_in_list(&edited.tree, new[depth - 1], pairs).into_owned().into();
                    (depth - 1, Action::Remove { value, by: None })
                }
            };
            let was = Some(crate::expand::expanded(&edited.tree, new[depth]).ok().filter(|value| !value.is_null()));
            let removal = Edit { at: edit.at[..steps].to_vec(), action, was, ..edit.clone() };
            if let Some(smaller) = applied(self.path, &edited.text, vec![removal]).ok().and_then(|text| self.read(&text)) {
                edited = smaller;
            }
        }
        edited
    }

    /// Refuses half of a removed parent, and a tag beside the digest of another image.
    fn check_surroundings(&self, result: &Version) -> Result<(), Cause> {
        for (number, edit) in self.edits.iter().enumerate() {
            let old = &self.earlier.sites[number].parents;
            let new = &result.sites[number].parents;
            let depth = self.present.sites[number].parents.len();
            if new.get(depth).zip(old.get(depth)).is_some_and(|(new, old)| result.whole(*new) != self.earlier.whole(*old)) {
                return Err(not_restorable(&format!("{} was removed, and it had more than this", describe::place(&edit.at[..depth]))));
            }
            let (Some(old), Some(new), Some(Step::Key(key))) = (old.last(), new.last(), edit.at.last()) else { continue };
            for pair in result.tree.live_pairs(*new) {
                let Some((other, value)) = result.tree.text(pair.key).zip(result.tree.text(pair.value)) else { continue };
                let earlier = values_of(&self.earlier.tree, *old, other).pop().and_then(|id| self.earlier.tree.text(id));
                if is_digest_of(key, other) && value.len() > 1 && earlier != Some(value) {
                    return Err(not_restorable(&format!("{other:?} beside it has changed too, and would still select the newer image")));
                }
            }
        }
        Ok(())
    }
}
