//! What a request changes, as `old → new` in one cell of a table.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use deploys::layout::ServiceLayout;
use deploys::summary::summary;
use edits::{Action, Format, Parsed, in_words};
use model::access_layout::AccessLayout;
use model::access_layout::attributes::attributes;
use model::decide::claim::render::Members;
use model::decide::values::NO_VALUE;
use model::decide::values::changed::ChangedValue;
use model::decide::values::secrets::SecretFiles;
use model::files::BaseFiles;
use model::ids::{OperationId, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::ChangedPlace;
use model::request::{Change, FileEdit, GrantChange, Request};
use model::secrets::{access_words, shown, shown_edit};
use serde_json::Value;
use shared::read::settle::requesters::Requested;
use shared::read::values::Asked;

use super::code;

/// Most places of one request that are listed. The rest is counted.
const NAMED_MAX: usize = 12;
/// After it has parsed this many bytes, a description shows only the new values of the files that it has not kept.
const READ_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Parsed files take much memory, so it keeps only this many bytes of them, or one file.
const KEPT_BYTES_MAX: usize = 1024 * 1024;

const STAYS: &str = "(already so)";

/// What one change does.
#[derive(Default)]
pub(super) struct Described {
    pub values: Vec<ChangedValue>,
    /// A line for each whole file and each item of a list, and one that counts what is not listed.
    pub other_lines: Vec<String>,
}

impl Described {
    pub fn cell(&self) -> String {
        let lines = summary(&self.values).into_iter().map(|line| format!("{} · {}", code(&line.name), code(&line.change)));
        lines.chain(self.other_lines.iter().cloned()).collect::<Vec<_>>().join("<br>")
    }
}

pub(in crate::relay) struct Values<'b> {
    layout: &'b AccessLayout,
    /// The files at the batch's start commit.
    base: &'b BaseFiles,
    secrets: &'b SecretFiles,
    services: Option<&'b ServiceLayout>,
    /// The recorded values of each change, which say what its environments inherit.
    asked: &'b BTreeMap<String, Asked>,
    read_bytes: usize,
    kept: HashMap<(String, Option<Format>), Parsed>,
    kept_bytes: usize,
}

impl<'b> Values<'b> {
    pub fn new(
        layout: &'b AccessLayout,
        base: &'b BaseFiles,
        secrets: &'b SecretFiles,
        services: Option<&'b ServiceLayout>,
        asked: &'b BTreeMap<String, Asked>,
    ) -> Self {
        Self { layout, base, secrets, services, asked, read_bytes: 0, kept: HashMap::new(), kept_bytes: 0 }
    }

    /// `effective`: the part of the change that changes a file.
    pub(super) fn describe(&mut self, operation: &OperationId, change: &Change, effective: &Change) -> Described {
        let mut described = Described::default();
        for file in change.files().iter().take(NAMED_MAX) {
            let done = match (&file.content, self.base.contains_key(&file.path)) {
                _ if effective.files().iter().all(|written| written.path != file.path) => STAYS,
                (None, _) => "deleted",
                (Some(_), true) => "replaced",
                (Some(_), false) => "created",
            };
            described.other_lines.push(format!("{} {done}", code(&file.path)));
        }

        for file in change.edits().iter().take(NAMED_MAX - described.other_lines.len()) {
            self.add_edit(file, !effective.edits().contains(file), &mut described);
        }

        let recorded = self.asked.get(operation.as_str()).map(|asked| asked.values.as_slice()).unwrap_or_default();
        for value in &mut described.values {
            if let Some(same) = recorded.iter().find(|one| one.wide.path == value.path && one.wide.key == value.key) {
                value.old_inherited.clone_from(&same.wide.old_inherited);
                value.new_inherited.clone_from(&same.wide.new_inherited);
            }
        }

        let more = (change.files().len() + change.edits().len()).saturating_sub(NAMED_MAX);
        if more > 0 {
            described.other_lines.push(format!("and {more} more"));
        }
        described
    }

    fn add_edit(&mut self, file: &FileEdit, is_idle: bool, described: &mut Described) {
        let path = &file.path;
        let edit = &shown_edit(&file.edit, self.secrets.in_file(path, &file.edit));
        let new = match &edit.action {
            Action::Set(value) => in_words(value),
            Action::Unset => NO_VALUE.to_owned(),
            Action::Add { .. } | Action::Remove { .. } => {
                let line = code(&format!("{path}: {}", edits::describe(std::slice::from_ref(edit))));
                described.other_lines.push(if is_idle { format!("{line} {STAYS}") } else { line });
                return;
            }
        };

        // Two secrets read the same, so equal words do not show that the value stays.
        let old = if is_idle { Some(new.clone()) } else { self.old(file).filter(|old| *old != new) };
        let key = ChangedPlace(Some(edit)).key();
        let declared = self.services.and_then(|services| services.locate(path, &key));
        described.values.push(ChangedValue { path: path.clone(), key, old, new: Some(new), declared, ..ChangedValue::default() });
    }

    /// `None`: it was not read.
    fn old(&mut self, file: &FileEdit) -> Option<String> {
        let Some(found) = self.base.get(&file.path) else { return Some(NO_VALUE.to_owned()) };
        let text = found.text.as_ref()?.as_ref().ok()?;
        let value = self.parsed(file, text.len())?.value_at(&file.path, text, &file.edit).ok()?;
        let value = value.map(|value| shown(&file.edit.at, &value, self.secrets.in_file(&file.path, &file.edit)));
        Some(value.map_or_else(|| NO_VALUE.to_owned(), |value| in_words(&value)))
    }

    /// The reader of a file with so many bytes. `None`: the description has parsed enough.
    fn parsed(&mut self, file: &FileEdit, bytes: usize) -> Option<&mut Parsed> {
        let key = (file.path.clone(), file.edit.format);
        if !self.kept.contains_key(&key) {
            if self.read_bytes + bytes > READ_BYTES_MAX {
                return None;
            }
            if self.kept_bytes + bytes > KEPT_BYTES_MAX {
                self.kept.clear();
                self.kept_bytes = 0;
            }
            self.read_bytes += bytes;
            self.kept_bytes += bytes;
        }
        Some(self.kept.entry(key).or_default())
    }

    pub fn roles(&self, one: &Requested, grant: &GrantChange) -> String {
        let new = role(self.layout, one, grant);
        let shown = |role: Option<String>| role.map_or_else(|| "none".to_owned(), |role| code(&role));
        match grant.earlier_at(Moment::EPOCH).map(|earlier| role(self.layout, one, &earlier.granted)) {
            Some(old) if old != new => format!("{} → {}", shown(old), shown(new)),
            _ => code(&new.unwrap_or_default()),
        }
    }
}

/// The words of the subjects, the targets and the roles of a batch.
pub(in crate::relay) fn words_of_accesses(layout: &AccessLayout, requested: &[Requested], members: &Members) -> BTreeSet<String> {
    let accesses: BTreeMap<_, _> = members.iter().filter(|(_, change)| !change.sets_values()).map(|(id, change)| (id, change)).collect();
    let mut names = Vec::new();
    for one in requested {
        let Some(change) = accesses.get(&one.operation_id) else { continue };
        names.extend([one.subject_id.clone(), one.target_key.clone()]);
        names.extend(change.purpose().into_iter().flat_map(|purpose| purpose.under_all_names()).map(|access| access.subject));
        names.extend(change.as_grant().and_then(|grant| role(layout, one, grant)));
    }
    access_words(names.iter().map(String::as_str))
}

/// The role that a grant writes, by the partition's layout or by its own change.
fn role(layout: &AccessLayout, one: &Requested, grant: &GrantChange) -> Option<String> {
    let request = Request::found(SubjectId::parse(one.subject_id.clone()).ok()?, TargetKey::parse(one.target_key.clone()).ok()?);
    let of_own_change = || attributes(grant, &one.subject_id, &one.target_key)?.remove("role");
    Some(match layout.attributes_of(grant, &request).remove("role").or_else(of_own_change)? {
        Value::String(text) => text,
        other => other.to_string(),
    })
}
