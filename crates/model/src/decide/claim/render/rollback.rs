//! Renders a rollback: its keys get the text that they had in earlier commits.

use edits::{Cause, Edit, Refusal, Return, Step};

use super::{BaseFiles, Edited, RenderedFile, at};
use crate::decide::values::Kept;
use crate::decide::values::secrets::without_secret;
use crate::decide::values::values_of;
use crate::ids::OperationId;
use crate::request::{Change, EarlierFile, FileEdit, WrittenIn};
use crate::secrets::Patterns;

/// One file after the rollback, or why that is refused. `None`: the file does not exist.
pub(super) fn restored(change: &Change, path: &str, text: Option<&str>, patterns: &Patterns) -> Result<Option<String>, String> {
    let lost = || format!("{path}: the forge does not have its earlier text any more");
    let present = text.map_or(EarlierFile::Absent, |text| EarlierFile::Text(text.into()));
    let mut own = Vec::new();
    let mut overrides = Vec::new();
    let mut repeated = Vec::new();
    for file in change.edits().iter().filter(|file| file.path == path) {
        let one = change.written_in_for(file).ok_or_else(lost)?;
        if text.is_none() && one.follows_commit {
            return Err(format!("{path}: the file was deleted or moved by a commit; name its new path, or restore it in Git"));
        }
        if one.replaced_commit().is_none() && edits::is_repeated(path, text.unwrap_or_default(), &file.edit) {
            repeated.push(&file.edit);
        } else if one.inherited_from().is_some() {
            overrides.push(Edit { create: true, ..file.edit.clone() });
        } else {
            own.push((&one.file, returning(file, one, &present)?));
        }
    }

    // An alias returns with its anchor.
    if repeated.iter().any(|edit| values_of(edit).0 != values_of(edit).1) {
        let returning = own.iter_mut().map(|(_, Return::Value(edit) | Return::Place(edit))| edit);
        for edit in returning.chain(&mut overrides) {
            edit.anchors = true;
            edit.anchored_value = true;
        }
    }

    let mut text = with_overrides(path, text, &overrides)
        .map_err(|refusal| without_secret(refusal, text.unwrap_or_default(), &overrides, patterns).to_string())?;
    // The earlier text gets them too. Otherwise a tag could not return beside a digest that this text lacks.
    overrides.iter_mut().for_each(|edit| edit.was = None);

    // Two parts of one text return one after the other.
    let is_name = |one: &Return| matches!(one.edit().at.last(), Some(Step::Key(key)) if key == edits::NAME);
    own.sort_by_key(|(_, one)| is_name(one));
    for together in own.chunk_by(|a, b| a.0 == b.0 && is_name(&a.1) == is_name(&b.1)) {
        let earlier = match together[0].0 {
            EarlierFile::Text(earlier) => Some(&**earlier),
            EarlierFile::Absent => None,
            EarlierFile::Unread => return Err(lost()),
        };
        let earlier = with_overrides(path, earlier, &overrides).unwrap_or_else(|_| earlier.map(str::to_owned));
        let edits: Vec<Edit> = together.iter().map(|(_, one)| one.edit().clone()).collect();
        let asked: Vec<Return> = together.iter().map(|(_, one)| one.clone()).collect();
        text = edits::restore(path, text.as_deref(), earlier.as_deref(), &asked).map_err(|mut refusal| {
            if let Cause::Changed { found, expected } = refusal.cause {
                refusal.cause = Cause::ChangedSincePlan { found, expected };
            }
            without_secret(refusal, text.as_deref().unwrap_or_default(), &edits, patterns).to_string()
        })?;
    }

    for edit in repeated {
        let found = edits::value_at(path, text.as_deref().unwrap_or_default(), edit).map(|value| value.map_or(Kept::Missing, Kept::Value));
        if found.ok() != Some(values_of(edit).1) {
            return Err(format!(
                "{path}: {} is a YAML alias, and does not return with its anchor; change it by a commit",
                edits::place(&edit.at)
            ));
        }
    }
    Ok(text)
}

/// Sets the keys that return to a value which they had inherited. The file has no earlier text of them.
fn with_overrides(path: &str, text: Option<&str>, overrides: &[Edit]) -> Result<Option<String>, Refusal> {
    if overrides.is_empty() {
        return Ok(text.map(str::to_owned));
    }
    let mut applied = edits::apply(path, text, &[overrides.to_vec()]);
    applied.outcomes.swap_remove(0).map(|_| applied.text)
}

/// Checks the condition of an edit whose values only Git has. No message quotes these values.
fn returning(file: &FileEdit, one: &WrittenIn, present: &EarlierFile) -> Result<Return, String> {
    let Some(commit) = one.replaced_commit() else { return Ok(Return::Value(file.edit.clone())) };
    let place = format!("{}: {}", one.path, one.key);
    let [Some(earlier), Some(replaced), Some(found)] = [&one.file, &one.replaced, present].map(|version| version.value(file)) else {
        return Err(format!("{place}: its earlier or its present value cannot be read"));
    };
    if (earlier == Kept::Missing) != (values_of(&file.edit).1 == Kept::Missing) {
        return Err(format!("{place}: the earlier file has another value"));
    }
    if found != replaced && found != earlier {
        return Err(format!("{place}: it has changed since commit {commit:.8}; roll back that later change first"));
    }
    Ok(Return::Place(file.edit.clone()))
}

impl Edited {
    /// Adds a rollback to the files that the other members have edited.
    pub(super) fn roll_back(
        &mut self,
        operation: &OperationId,
        change: &Change,
        base: &BaseFiles,
        patterns: &Patterns,
    ) -> Result<(), String> {
        for (path, mut edits) in change.all_edits_by_path() {
            let start = match at(base, path).map(|found| &found.text) {
                None => None,
                Some(Some(Ok(text))) => Some(text.as_str()),
                Some(_) => return Err(format!("{path}: the file cannot be read as a text")),
            };
            let position = self.files.iter().position(|file| file.path == path);
            let before = position.map_or(start, |position| self.files[position].content.as_deref());
            let content = restored(change, path, before, patterns)?;
            if content.as_deref() == before {
                continue;
            }
            self.changing.insert(operation.clone());
            if let Some(position) = position {
                edits.extend(self.files.remove(position).edits);
            }
            self.files.push(RenderedFile { path: path.to_owned(), content, exists: start.is_some(), edits });
        }
        Ok(())
    }
}
