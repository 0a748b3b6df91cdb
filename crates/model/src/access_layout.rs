//! Where a partition keeps accesses: each one in its own file, or as entries in the places of shared files.

pub mod attributes;
mod listing;

use std::borrow::Cow;

use edits::Edit;
use places::{Access, Attributes, Places};

use crate::input_error::InputError;
use crate::paths;
use crate::request::{FileChange, GrantChange, Request, Writes};
use crate::rules::FILE as RULES_FILE;
pub use listing::{Form, Listing};

/// The `path_template` of a partition that keeps no accesses. No file has such a path, and every release refuses to write one.
pub const NO_ACCESSES: &str = ".git/no-accesses/{target_key}/{subject_id}";

#[derive(Debug, Clone, PartialEq, Eq, serde::Deserialize)]
#[serde(try_from = "(String, Option<String>)")]
pub struct AccessLayout {
    /// Template for the path of each access's own file. Not used if there is a listing.
    pub path_template: String,
    pub listing: Option<Listing>,
}

impl TryFrom<(String, Option<String>)> for AccessLayout {
    type Error = String;

    fn try_from((path_template, entry_template): (String, Option<String>)) -> Result<Self, String> {
        Self::stored(&path_template, entry_template.as_deref())
    }
}

impl AccessLayout {
    /// From the columns of a partition. The error says what is wrong with them.
    pub fn stored(path_template: &str, entry_template: Option<&str>) -> Result<Self, String> {
        let listing = entry_template.map(Listing::stored).transpose()?;
        Ok(Self { path_template: path_template.to_owned(), listing })
    }

    /// The reader and writer of this layout's files.
    pub fn places(&self) -> Cow<'_, Places> {
        match &self.listing {
            Some(listing) => Cow::Borrowed(&listing.places),
            None => Cow::Owned(Places::of_path_template(&self.path_template)),
        }
    }

    /// The roles that the places name for a target.
    pub fn roles(&self, subject: &str, target: &str) -> Vec<String> {
        let access = Access { subject: subject.to_owned(), target: target.to_owned() };
        self.listing.iter().flat_map(|listing| listing.places.roles(&access)).map(str::to_owned).collect()
    }

    /// The role of a new person who names none, if it does not depend on the files.
    pub fn default_role(&self, subject: &str, target: &str) -> Option<String> {
        let access = Access { subject: subject.to_owned(), target: target.to_owned() };
        self.listing.as_ref()?.places.default_role(&access).map(str::to_owned)
    }

    /// Whether this file contains entries of the layout.
    pub fn has_entries_in(&self, path: &str) -> bool {
        self.listing.as_ref().is_some_and(|listing| listing.places.is_source(path, None))
    }

    /// The name of the setting that gives this layout.
    pub fn setting(&self) -> &'static str {
        self.listing.as_ref().map_or("path_template", |listing| listing.form.name())
    }

    /// Why a partition with this layout cannot have rules; `None` if it can.
    pub fn conflict_with_rules(&self) -> Option<String> {
        let setting = self.setting();
        let sentence = || format!("{setting} matches {RULES_FILE}, which no request may change; keep the accesses in a folder");
        self.places().is_source(RULES_FILE, None).then(sentence)
    }

    /// The change for a grant without its own change. The error says what the request lacks.
    pub fn grant(&self, request: &Request) -> Result<GrantChange, InputError> {
        let Some(listing) = &self.listing else {
            if self.path_template == NO_ACCESSES {
                return Err(InputError::general(
                    "the partition keeps no accesses; an operator must first give it places or a path_template",
                ));
            }
            let path = paths::from_template(&self.path_template, &request.subject, &request.target);
            let file = FileChange { path, content: Some(request.template_file()), base: None };
            return Ok(GrantChange::of(Writes::of_files(vec![file])));
        };
        listing.places.check_grant(&request.access(), &request.attributes)?;
        Ok(GrantChange::listed(request.attributes.clone()))
    }

    /// The attributes of a grant, read from its change.
    pub fn attributes_of(&self, granted: &GrantChange, request: &Request) -> Attributes {
        if self.listing.is_none() {
            return attributes::attributes(granted, request.subject.as_str(), request.target.as_str()).unwrap_or_default();
        }
        let of_edits = || granted.writes.edits.iter().find_map(|file| self.added_by(&file.path, &file.edit, &request.access()));
        granted.listed.clone().or_else(of_edits).unwrap_or_default()
    }

    /// A grant that consists of one edit which adds its entry, in the form of a grant by the layout.
    pub fn as_listed(&self, granted: &GrantChange, request: &Request) -> Option<GrantChange> {
        let ([file], []) = (&granted.writes.edits[..], &granted.writes.files[..]) else { return None };
        self.added_by(&file.path, &file.edit, &request.access()).map(GrantChange::listed)
    }

    /// The attributes of the entry that this edit adds for the access. The layout reads the result of the edit on an empty file.
    fn added_by(&self, path: &str, edit: &Edit, access: &Access) -> Option<Attributes> {
        let places = &self.listing.as_ref()?.places;
        let text = edits::apply(path, None, &[vec![Edit { create: true, ..edit.clone() }]]).text?;
        let entry = places.read(path, &text).entries.into_iter().find(|entry| folded(&entry.access) == folded(access))?;
        Some(entry.attributes)
    }
}

/// The same value for all spellings of an access.
pub fn folded(access: &Access) -> Access {
    Access { subject: edits::folded(&access.subject), target: edits::folded(&access.target) }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn a_stored_edit_of_an_entry_template_gives_its_attributes() {
        let template =
            json!({ "path": "{target_key}.yaml", "at": ["members"], "value": { "user": "{subject_id}", "role": "{attributes.role}" } });
        let layout = AccessLayout { path_template: String::new(), listing: Some(Listing::of_entry_template(template).unwrap()) };
        let edit = json!({ "path": "db.yaml", "at": ["members"], "add": { "user": "ann", "role": "admin" }, "by": "user" });
        let granted: GrantChange = serde_json::from_value(json!({ "edits": [edit] })).unwrap();
        let request = Request::parse(br#"{"subject_id": "Ann", "target_key": "db", "action": "grant"}"#).unwrap();
        assert_eq!(json!(layout.attributes_of(&granted, &request)), json!({ "role": "admin" }));
        assert_eq!(json!(layout.as_listed(&granted, &request)), json!({ "entries": { "listed": { "role": "admin" } } }));
    }
}
