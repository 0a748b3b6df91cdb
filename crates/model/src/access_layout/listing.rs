//! The places of a partition, as an operator gives them and as the column `entry_template` stores them.

use edits::Format;
use places::Places;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{paths, slips};

const SUBJECT: &str = "{subject_id}";
const TARGET: &str = "{target_key}";
/// The column stores `places` as a template with this path, which no file can have.
const PLACES_MARKER: &str = "/places, which this version of Muster cannot write";
/// The column is a TEXT.
const COLUMN_BYTES_MAX: usize = 65_535;

/// The setting that gives the places.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    EntryTemplate,
    Places,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing {
    pub form: Form,
    /// The value of the setting.
    pub written: Value,
    pub places: Places,
}

/// The members of `entry_template`. It is stored and shown without those that have their default.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct EntryTemplate {
    path: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    at: Vec<Value>,
    value: Value,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    format: Option<Format>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    document: Option<usize>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    create: bool,
}

impl EntryTemplate {
    fn problems(&self) -> Vec<String> {
        let mut problems = slips::in_places(&json!(self));
        let text = json!([self.path, self.at, self.value]).to_string();
        for (mark, who) in [(SUBJECT, "people"), (TARGET, "targets")] {
            if !text.contains(mark) {
                problems.push(format!("entry_template lacks {mark}, so that two {who} would share one entry"));
            }
        }
        let path = self.path.replace(SUBJECT, "a").replace(TARGET, "a");
        if path.contains(['{', '}']) {
            problems.push(format!("the path of entry_template contains a brace that belongs to neither {SUBJECT} nor {TARGET}"));
        }
        if self.format.or_else(|| Format::of(&path)).is_none() {
            problems
                .push("the path of entry_template does not show the file's format; give \"format\": yaml, json, toml, hcl or lines".into());
        }
        if let Some(key) = self.by.as_ref().filter(|key| self.value.get(key).is_none()) {
            problems.push(format!("entry_template: \"by\" is the key {key:?}, which the value does not have"));
        }
        problems
    }
}

impl Form {
    pub fn name(self) -> &'static str {
        match self {
            Self::EntryTemplate => "entry_template",
            Self::Places => "places",
        }
    }
}

impl Listing {
    /// The error lists all problems, one sentence each.
    pub fn of_places(written: Value) -> Result<Self, Vec<String>> {
        let slips = slips::in_places(&written);
        if !slips.is_empty() {
            return Err(slips);
        }
        Self::of_stored_places(written)
    }

    /// Stored places stay in force, also with a slip. `doctor` names it.
    fn of_stored_places(written: Value) -> Result<Self, Vec<String>> {
        Ok(Self { form: Form::Places, places: Places::parse(&written)?, written })
    }

    /// The error lists all problems, one sentence each.
    pub fn of_entry_template(written: Value) -> Result<Self, Vec<String>> {
        const EXAMPLE: &str = r#"{"path": "teams/{target_key}.yaml", "at": ["members"], "value": "{subject_id}"}"#;
        let template: EntryTemplate =
            serde_json::from_value(written).map_err(|why| vec![format!("entry_template is not like {EXAMPLE}: {why}")])?;
        let problems = template.problems();
        if !problems.is_empty() {
            return Err(problems);
        }
        let written = json!(template);
        Ok(Self { form: Form::EntryTemplate, places: Places::of_entry_template(&written)?, written })
    }

    pub(super) fn stored(column: &str) -> Result<Self, String> {
        let mut stored: Value = serde_json::from_str(column).map_err(|why| why.to_string())?;
        let listing = if stored["path"] == PLACES_MARKER {
            Self::of_stored_places(stored["value"].take())
        } else {
            Places::of_entry_template(&stored).map(|places| Self { form: Form::EntryTemplate, written: stored, places })
        };
        listing.map_err(|problems| problems.join("; "))
    }

    /// The value for the column `entry_template`.
    pub fn column(&self) -> String {
        match self.form {
            Form::EntryTemplate => self.written.to_string(),
            Form::Places => json!({ "path": PLACES_MARKER, "value": self.written }).to_string(),
        }
    }

    /// Problems with the other settings of the partition and with the rules for paths, one sentence each.
    pub fn problems(&self, allowed_prefixes: &[String]) -> Vec<String> {
        let name = self.form.name();
        let mut problems = Vec::new();
        for start in self.places.fixed_starts() {
            if let Some(part) =
                paths::excluded(allowed_prefixes).find(|part| crate::portable::folded(part).starts_with(&start.to_lowercase()))
            {
                problems.push(format!("the path {start:?} of {name} may have accesses in the excluded {part:?}"));
            }
            if !allowed_prefixes.is_empty() && !paths::is_allowed(&start, allowed_prefixes) {
                problems.push(format!("the path {start:?} of {name} does not lie below any of the allowed_prefixes {allowed_prefixes:?} (command line: --allow); a prefix for a folder ends with /"));
            }
        }
        for pattern in self.places.patterns() {
            let refused = paths::check_path(&pattern).err();
            problems.extend(refused.map(|why| format!("{name} makes a path that no request may write: {why}")));
        }
        if self.column().len() > COLUMN_BYTES_MAX {
            problems.push(format!(
                "{name} is longer than {COLUMN_BYTES_MAX} bytes; use captures and wildcards instead of a place for each file"
            ));
        }
        problems
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn an_entry_template_must_identify_one_access() {
        let problems = |written| Listing::of_entry_template(written).map_or_else(|all| all, |listing| listing.problems(&["teams/".into()]));
        assert_eq!(problems(json!({ "path": "teams/{target_key}.yaml", "at": ["members"], "value": "{subject_id}" })), [""; 0]);
        for (written, said) in [
            (json!({ "path": "teams/{target_key}.yaml", "value": "x" }), "lacks {subject_id}"),
            (json!({ "path": "teams/a.yaml", "value": "{subject_id}" }), "lacks {target_key}"),
            (json!({ "path": "other/{target_key}.yaml", "value": "{subject_id}" }), "does not lie below"),
            (json!({ "path": "teams/{target_key}.bin", "value": "{subject_id}" }), "format"),
            (json!({ "path": "teams/.github/{target_key}.yaml", "value": "{subject_id}" }), "no request may write"),
            (json!({ "path": "teams/{team}/{target_key}.yaml", "value": "{subject_id}" }), "a brace"),
            (json!({ "path": "teams/{target_key}.yaml", "at": [1], "value": "{subject_id}" }), "not by its position"),
        ] {
            let problems = problems(written);
            assert!(problems.iter().any(|problem| problem.contains(said)), "{said}: {problems:?}");
        }
    }

    #[test]
    fn a_slip_in_a_place_is_refused_unless_it_is_stored() {
        for (member, value, cause) in [
            ("entry", json!("“{subject_id}”"), "typographic quotes"),
            ("entry", json!({ "name": "{subject_id}", "role": "‘{role}’" }), "typographic quotes"),
            ("except", json!(["payroll - vault"]), "two joined lines"),
            ("not_persons", json!("\u{200b}@*"), "U+200B"),
        ] {
            let mut place = json!({ "path": "teams/{target_key}.yaml", "at": ["members"] });
            place[member] = value;
            let problems = Listing::of_places(json!([place])).unwrap_err();
            assert!(problems.len() == 1 && problems[0].contains(cause), "{problems:?}");
            assert!(Listing::stored(&json!({ "path": PLACES_MARKER, "value": [place] }).to_string()).is_ok());
        }
        let template = json!({ "path": "teams/{target_key}.yaml", "value": "“{subject_id}”" });
        assert!(Listing::of_entry_template(template).unwrap_err()[0].contains("typographic quotes"));
        assert!(Listing::of_places(json!([{ "path": "équipes/{target_key}.txt", "entry": "{subject_id} - l’équipe" }])).is_ok());
    }

    #[test]
    fn a_version_without_places_reads_the_column_and_refuses_its_path() {
        let listing = Listing::of_places(json!([{ "path": "teams/{target_key}.yaml", "at": ["members"] }])).unwrap();
        let as_released: EntryTemplate = serde_json::from_str(&listing.column()).unwrap();
        assert!(paths::check_path(&as_released.path).unwrap_err().contains("is absolute"));
        assert_eq!(Listing::stored(&listing.column()).unwrap(), listing);
    }
}
