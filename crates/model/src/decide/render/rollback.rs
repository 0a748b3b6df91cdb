//! Renders a rollback: its keys get the text that they had in earlier commits.

use edits::Edit;

use super::{BaseFiles, Edited, RenderedFile, at};
use crate::decide::values::secrets::without_secret;
use crate::ids::OperationId;
use crate::request::{Change, EarlierFile};
use crate::secrets::Patterns;

/// One file after the rollback, or why that is refused. `None`: the file does not exist.
pub(super) fn restored(change: &Change, path: &str, text: Option<&str>, patterns: &Patterns) -> Result<Option<String>, String> {
    let mut text = text.map(str::to_owned);
    let own = change.edits().iter().filter(|file| file.path == path);
    let own: Vec<_> = own.map(|file| (change.written_in().iter().find(|one| one.is_for(file)).map(|one| &one.file), &file.edit)).collect();
    for together in own.chunk_by(|a, b| a.0 == b.0) {
        let earlier = match together[0].0 {
            Some(EarlierFile::Text(earlier)) => Some(&**earlier),
            Some(EarlierFile::Absent) => None,
            Some(EarlierFile::Unread) | None => return Err(format!("{path}: the forge does not have its earlier text any more")),
        };
        let edits: Vec<Edit> = together.iter().map(|(_, edit)| (*edit).clone()).collect();
        text = edits::restore(path, text.as_deref(), earlier, &edits).map_err(|refusal| {
            let said = without_secret(refusal, text.as_deref().unwrap_or_default(), &edits, patterns).to_string();
            said.replace(" as \"was\" says", " as when the rollback was planned; roll back again")
        })?;
    }
    Ok(text)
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
