//! What a request changes, as `old → new` in one cell of the table.

use edits::{Action, in_words};
use model::decide::render::BaseFiles;
use model::decide::values::secrets::SecretFiles;
use model::ids::{SubjectId, TargetKey};
use model::layout::Layout;
use model::layout::attributes::attributes;
use model::moment::Moment;
use model::request::{Change, FileEdit, GrantChange, Request};
use model::secrets::{shown, shown_edit};
use serde_json::Value;
use shared::read::settle::requesters::Requested;

use super::code;

/// Most places of one request that are listed. The rest is counted.
const NAMED_MAX: usize = 5;
/// Each old value costs one reading of its file. After this many bytes, a description shows only the new values.
const READ_BYTES_MAX: usize = 16 * 1024 * 1024;

pub(super) struct Values<'b> {
    layout: &'b Layout,
    /// The files at the batch's start commit.
    base: &'b BaseFiles,
    secrets: &'b SecretFiles,
    read_bytes: usize,
}

impl<'b> Values<'b> {
    pub fn new(layout: &'b Layout, base: &'b BaseFiles, secrets: &'b SecretFiles) -> Self {
        Self { layout, base, secrets, read_bytes: 0 }
    }

    pub fn cell(&mut self, one: &Requested, change: &Change) -> String {
        match change {
            Change::Value(_) => self.places(change),
            Change::Grant(grant) => self.roles(one, grant),
            Change::Revoke(_) => String::new(),
        }
    }

    fn places(&mut self, change: &Change) -> String {
        let base = self.base;
        let files = change.files().iter().map(|file| {
            let done = match (&file.content, base.contains_key(&file.path)) {
                (None, _) => "deleted",
                (Some(_), true) => "replaced",
                (Some(_), false) => "created",
            };
            format!("{} {done}", code(&file.path))
        });
        let mut lines: Vec<String> = files.chain(change.edits().iter().map(|file| self.edited(file))).take(NAMED_MAX).collect();
        let more = change.files().len() + change.edits().len() - lines.len();
        if more > 0 {
            lines.push(format!("and {more} more"));
        }
        lines.join("<br>")
    }

    fn edited(&mut self, file: &FileEdit) -> String {
        let path = &file.path;
        let edit = &shown_edit(&file.edit, self.secrets.in_file(path, &file.edit));
        let new = match &edit.action {
            Action::Set(value) => code(&in_words(value)),
            Action::Unset => "none".to_owned(),
            Action::Add { .. } | Action::Remove { .. } => return code(&format!("{path}: {}", edits::describe(std::slice::from_ref(edit)))),
        };
        let document = edit.named.as_ref().map(|name| format!("{name} ")).unwrap_or_default();
        let place = code(format!("{path}: {document}{}", edits::place(&edit.at)).trim_end());
        match self.old(file) {
            Some(old) => format!("{place} {old} → {new}"),
            None => format!("{place} → {new}"),
        }
    }

    /// `None`: it was not read.
    fn old(&mut self, file: &FileEdit) -> Option<String> {
        let Some(found) = self.base.get(&file.path) else { return Some("none".to_owned()) };
        let text = found.text.as_ref()?.as_ref().ok()?;
        if self.read_bytes + text.len() > READ_BYTES_MAX {
            return None;
        }
        self.read_bytes += text.len();
        let value = edits::value_at(&file.path, text, &file.edit).ok()?;
        let value = value.map(|value| shown(&file.edit.at, &value, self.secrets.in_file(&file.path, &file.edit)));
        Some(value.map_or_else(|| "none".to_owned(), |value| code(&in_words(&value))))
    }

    fn roles(&self, one: &Requested, grant: &GrantChange) -> String {
        let new = self.role(one, grant);
        let shown = |role: Option<String>| role.map_or_else(|| "none".to_owned(), |role| code(&role));
        match grant.earlier_at(Moment::EPOCH).map(|earlier| self.role(one, &earlier.granted)) {
            Some(old) if old != new => format!("{} → {}", shown(old), shown(new)),
            _ => code(&new.unwrap_or_default()),
        }
    }

    /// The role that a grant writes, by the partition's layout or by its own change.
    fn role(&self, one: &Requested, grant: &GrantChange) -> Option<String> {
        let request = Request::found(SubjectId::parse(one.subject_id.clone()).ok()?, TargetKey::parse(one.target_key.clone()).ok()?);
        let of_own_change = || attributes(grant, &one.subject_id, &one.target_key)?.remove("role");
        Some(match self.layout.attributes_of(grant, &request).remove("role").or_else(of_own_change)? {
            Value::String(text) => text,
            other => other.to_string(),
        })
    }
}
