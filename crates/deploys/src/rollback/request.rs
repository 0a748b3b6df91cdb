//! The edits that a planned rollback sends, and their comparison with the history.

use edits::{Action, Edit};
use model::decide::values::changed::Landed;
use model::decide::values::{Kept, values_of};
use model::request::{Change, FileEdit, WrittenIn, place_of};
use serde_json::Value;

use super::Step;
use super::stack::Point;

impl Step<'_> {
    /// The edit has the present value as its condition. `None`: the place is not kept, or one of the values could not be read.
    pub fn edit(&self) -> Option<(FileEdit, WrittenIn)> {
        let Landed { path, key, place, new, operation_id, .. } = self.present;
        let place = place.as_ref()?;
        // The file was unreadable, the value is a forgotten name, or only its quotes have changed.
        if matches!((new, self.to), (Kept::Value(_), Kept::Unknown)) || *new == Kept::Unknown && operation_id.is_none() {
            return None;
        }
        let mut written_in =
            WrittenIn { path: path.clone(), key: key.clone(), commit: self.seen.commit()?.clone(), ..WrittenIn::default() };
        let edit = match self.with_values(place) {
            Some(edit) => edit,
            None => {
                written_in.replace(self.undone.unwrap_or(Point::After(self.present)).commit()?);
                with_commits(place, &written_in, self.to)?
            }
        };
        let edit = FileEdit { path: path.clone(), edit };
        written_in.is_for(&edit).then_some((edit, written_in))
    }

    /// `None`: the history lacks a value, or one edit cannot say it.
    fn with_values(&self, place: &Edit) -> Option<Edit> {
        let was = match &self.present.new {
            Kept::Unknown | Kept::Digest(_) => return None,
            Kept::Missing | Kept::Value(Value::Null) => None,
            Kept::Value(value) => Some(value.clone()),
        };
        let (action, was) = match (place.action.clone(), self.to.clone()) {
            (Action::Unset, Kept::Missing) => (Action::Unset, Some(was)),
            (Action::Unset, Kept::Value(value)) => (Action::Set(value), Some(was)),
            (removal, Kept::Missing) => (removal, None),
            (Action::Remove { by, .. }, Kept::Value(value)) if was.is_none() || self.stays() => (Action::Add { value, by }, None),
            _ => return None,
        };
        let edit = Edit { action, was, ..place.clone() };
        (place_of(edit.clone()) == *place && model::invisible::check_edit(&edit).is_ok()).then_some(edit)
    }
}

/// The edit for values that only Git has. Its texts are for approvers, and no round writes them.
fn with_commits(place: &Edit, written_in: &WrittenIn, to: &Kept) -> Option<Edit> {
    let as_in = |commit: &str| Value::from(format!("(as in commit {commit:.8})"));
    let was = Some(Some(as_in(written_in.replaced_commit()?)));
    let (action, was) = match (place.action.clone(), to) {
        (Action::Unset, Kept::Missing) => (Action::Unset, was),
        (Action::Unset, _) => (Action::Set(as_in(written_in.earlier_commit())), was),
        (removal, Kept::Missing) => (removal, None),
        (Action::Remove { value, by }, _) => (Action::Add { value, by }, None),
        (Action::Set(_) | Action::Add { .. }, _) => return None,
    };
    Some(Edit { action, was, ..place.clone() })
}

/// Whether the history has each commit and each value of a rollback. Otherwise a caller could take text from a commit that nobody has
/// reviewed, or try guesses of a secret.
pub fn is_from_history(change: &Change, history: &[Landed]) -> bool {
    let points = || history.iter().flat_map(|change| [Point::Before(change), Point::After(change)]);
    let has_commits = |one: &WrittenIn| {
        let mut commits = one.replaced_commit().into_iter().chain([one.earlier_commit()]);
        commits.all(|commit| points().any(|at| at.change().path == one.path && at.commit().is_some_and(|known| known == commit)))
    };
    let has_values = |file: &FileEdit| {
        let Some(one) = change.written_in_for(file) else { return false };
        let own = || points().filter(|at| at.change().path == one.path && at.change().key == one.key);
        let (was, to) = values_of(&file.edit);
        if one.replaced_commit().is_some() {
            return one.inherited_from().is_none()
                && own().filter_map(|at| with_commits(at.change().place.as_ref()?, one, &to)).any(|planned| planned == file.edit);
        }
        let had = |value: &Kept| own().any(|at| at.value() == value);
        // The round compares an inherited value with Git.
        let has_new = if one.inherited_from().is_some() { matches!(file.edit.action, Action::Set(_)) } else { had(&to) };
        has_new && (!matches!(file.edit.was, Some(Some(_))) || had(&was))
    };
    change.written_in().iter().all(has_commits) && change.edits().iter().all(has_values)
}

/// Whether each replaced list or map is as its request wrote it. Git may have merged it with the item of a person, which must stay.
pub fn undoes_only_its_change(change: &Change, history: &[Landed]) -> bool {
    change.edits().iter().all(|file| {
        let Some(one) = change.written_in_for(file) else { return true };
        let is_undone = |row: &&Landed| row.path == one.path && row.key == one.key && row.merge_sha.as_deref() == one.replaced_commit();
        let written = history.iter().find(is_undone).map(|row| &row.new).filter(|new| **new != Kept::Unknown);
        written.zip(one.replaced.value(file)).is_none_or(|(written, merged)| written.is_same(&merged))
    })
}
