//! The settings of a partition as an operator gives them, checked as a whole.

pub mod apply_checks;
mod forms;
pub mod limits;
mod lists;
pub mod required_checks;

use places::Places;

use crate::access_layout::{AccessLayout, Form, Listing, NO_ACCESSES};
use crate::freeze::{Freeze, FreezeWish};
use crate::input_error::InputError;
use crate::message;
use crate::portable;
use crate::secrets::Patterns;
use apply_checks::wrong_apply_checks;
use forms::{wrong_branch, wrong_checks, wrong_prefixes, wrong_project, wrong_template};
use limits::{Limits, LimitsWish};
pub use lists::generated_with_accesses;
use lists::{wrong_generated, wrong_labels, wrong_no_access, wrong_reviewers};

/// Settings to be changed. An omitted setting stays as it is. For a new partition `project`, `target_branch` and `allowed_prefixes`
/// are needed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartitionWish {
    pub project: Option<String>,
    pub target_branch: Option<String>,
    /// Contains `{subject_id}` and `{target_key}`.
    pub path_template: Option<String>,
    /// `Some(None)`: back to one file for each access.
    pub entry_template: Option<Option<Listing>>,
    /// As `entry_template`. A partition has only one of the two.
    pub places: Option<Option<Listing>>,
    pub no_access: Option<Vec<String>>,
    pub secret_values: Option<Vec<String>>,
    pub plain_values: Option<Vec<String>>,
    /// Old and new paths of files. Their secret patterns follow them. Such a wish changes nothing else.
    pub moved_files: Vec<(String, String)>,
    pub allowed_prefixes: Option<Vec<String>>,
    /// Text of the commits. An empty text restores Muster's own.
    pub message_template: Option<String>,
    /// `Some(None)`: back to the default.
    pub required_checks: Option<Option<Vec<String>>>,
    pub labels: Option<Vec<String>>,
    pub reviewers: Option<Vec<String>>,
    pub generated_paths: Option<Vec<String>>,
    pub apply_checks: Option<Vec<String>>,
    pub freeze: FreezeWish,
    pub limits: LimitsWish,
    /// The forge's id of the project, from preflight.
    pub project_id: Option<u64>,
    /// The earlier name of `target_branch`, which the forge no longer has. A partition can leave that branch during a batch.
    pub renamed_from: Option<String>,
    /// The [`Settings::location`] that the caller has read. A partition that has moved since stays as it is.
    pub read_location: Option<(String, String)>,
    pub closed: Option<bool>,
    /// The partition must have rules. The first one of a branch accepts no request until Muster has read them.
    pub require_rules: bool,
}

/// The settings of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    pub project: String,
    pub target_branch: String,
    pub project_id: Option<u64>,
    /// Unused while there is a listing.
    pub path_template: String,
    pub listing: Option<Listing>,
    /// Folders (with a final slash) and files in which a name gives no access. `offboard` does not search them.
    pub no_access: Vec<String>,
    /// The same in all partitions of a branch, because they share the history of its files.
    pub secrets: Patterns,
    pub allowed_prefixes: Vec<String>,
    /// `None`: Muster's own text.
    pub message_template: Option<String>,
    /// Checks that must pass besides those that the forge requires. An empty list allows a merge while no check appears. `None`: the
    /// forge must require one. See also [`required_checks::NO_CHECKS`].
    pub required_checks: Option<Vec<String>>,
    /// Labels of its merge requests.
    pub labels: Vec<String>,
    /// Accounts on the forge, or teams as `organization/team`, that are asked to review its merge requests.
    pub reviewers: Vec<String>,
    /// Folders (with a final slash) and files that others may change on a batch's branch. See [`is_generated`](crate::paths::is_generated).
    pub generated_paths: Vec<String>,
    /// The checks on the target branch that apply its files, as texts `PATHS=CHECK`.
    pub apply_checks: Vec<String>,
    pub freeze: Freeze,
    pub limits: Limits,
    pub closed: bool,
}

impl Settings {
    /// The project and the target branch.
    pub fn location(&self) -> (String, String) {
        (self.project.clone(), self.target_branch.clone())
    }

    pub fn access_layout(&self) -> AccessLayout {
        AccessLayout { path_template: self.path_template.clone(), listing: self.listing.clone() }
    }

    /// The reader and writer of the files with accesses.
    pub fn places(&self) -> Places {
        self.access_layout().places().into_owned()
    }
}

impl PartitionWish {
    /// The resulting settings. The error lists all problems, one sentence each.
    pub fn over(&self, current: Option<&Settings>) -> Result<Settings, Vec<String>> {
        self.checked_over(current).map_err(|errors| InputError::sentences(&errors))
    }

    /// As [`Self::over`], with the code and the field of each mistake.
    pub fn checked_over(&self, current: Option<&Settings>) -> Result<Settings, Vec<InputError>> {
        let mut problems = Vec::new();
        let project = needed(&mut problems, "project", &self.project, current.map(|now| &now.project));
        let target_branch = needed(&mut problems, "target_branch", &self.target_branch, current.map(|now| &now.target_branch));
        let allowed_prefixes = needed(&mut problems, "allowed_prefixes", &self.allowed_prefixes, current.map(|now| &now.allowed_prefixes));
        let listing = self.listing(current.and_then(|now| now.listing.as_ref()), &mut problems);
        // With a listing the path_template is not used, so a new partition does not need one.
        let spare = listing.as_ref().and(allowed_prefixes.as_deref()).map(spare_template);
        let known = current
            .map(|now| &now.path_template)
            .filter(|known| spare.is_none() || wrong_template(known, allowed_prefixes.as_deref().unwrap_or_default()).is_empty());
        let path_template = self.path_template.as_ref().or(known).or(spare.as_ref()).map_or(NO_ACCESSES, String::as_str).to_owned();
        let limits = self.limits.over(&current.map_or_else(Limits::default, |now| now.limits));
        problems.extend(InputError::each("project", project.as_deref().and_then(wrong_project)));
        problems.extend(InputError::each("target_branch", target_branch.as_deref().and_then(wrong_branch)));
        problems.extend(InputError::each("allowed_prefixes", allowed_prefixes.as_deref().map(wrong_prefixes).unwrap_or_default()));
        if let Some(template) = Some(&path_template).filter(|template| *template != NO_ACCESSES) {
            let prefixes = if spare.as_ref() == Some(template) { None } else { allowed_prefixes.as_deref() };
            problems.extend(InputError::each("path_template", wrong_template(template, prefixes.unwrap_or_default())));
            if current.is_none_or(|now| now.path_template != *template) {
                problems.extend(InputError::each(
                    "path_template",
                    portable::check(&template.replace(['{', '}'], "")).map_err(|why| format!("path_template: {why}")).err(),
                ));
            }
        }
        let message_template = match &self.message_template {
            Some(template) => Some(template.clone()).filter(|template| !template.is_empty()),
            None => current.and_then(|now| now.message_template.clone()),
        };
        problems.extend(InputError::each("message_template", message_template.as_deref().map(message::problems).unwrap_or_default()));
        if let Some(listing) = &listing {
            problems.extend(InputError::each(listing.form.name(), listing.problems(allowed_prefixes.as_deref().unwrap_or_default())));
        }
        let no_access = self.no_access.as_ref().or(current.map(|now| &now.no_access)).cloned().unwrap_or_default();
        problems.extend(InputError::each("no_access", wrong_no_access(&no_access)));
        let secrets = self.secrets_over(current.map_or(Patterns::NONE, |now| &now.secrets));
        problems.extend(secrets.problems());
        let required_checks = self.required_checks.clone().unwrap_or_else(|| current.and_then(|now| now.required_checks.clone()));
        problems.extend(InputError::each("required_checks", required_checks.as_deref().and_then(wrong_checks)));
        let labels = self.labels.as_ref().or(current.map(|now| &now.labels)).cloned().unwrap_or_default();
        let reviewers = self.reviewers.as_ref().or(current.map(|now| &now.reviewers)).cloned().unwrap_or_default();
        let generated_paths = self.generated_paths.as_ref().or(current.map(|now| &now.generated_paths)).cloned().unwrap_or_default();
        let apply_checks = self.apply_checks.as_ref().or(current.map(|now| &now.apply_checks)).cloned().unwrap_or_default();
        problems.extend(InputError::each("apply_checks", wrong_apply_checks(&apply_checks)));
        problems.extend(InputError::each("labels", wrong_labels(&labels)));
        problems.extend(InputError::each("reviewers", wrong_reviewers(&reviewers)));
        if !generated_paths.is_empty() {
            problems.extend(InputError::each(
                "generated_paths",
                wrong_generated(&generated_paths, &AccessLayout { path_template: path_template.clone(), listing: listing.clone() }),
            ));
        }
        let freeze = self.freeze.over(current.map(|now| &now.freeze), &mut problems);
        problems.extend(limits.problems());
        if self.project_id == Some(0) {
            problems.push(InputError::invalid("project_id", "project_id 0 is not a valid project id"));
        }
        match (project, target_branch, allowed_prefixes) {
            (Some(project), Some(target_branch), Some(allowed_prefixes)) if problems.is_empty() => {
                // The id belongs to the old project, not to the new one.
                let kept_id = current.filter(|now| now.project == project).and_then(|now| now.project_id);
                let closed = self.closed.unwrap_or_else(|| current.is_some_and(|now| now.closed));
                let project_id = self.project_id.or(kept_id);
                Ok(Settings {
                    project,
                    target_branch,
                    project_id,
                    path_template,
                    listing,
                    no_access,
                    secrets,
                    allowed_prefixes,
                    message_template,
                    required_checks,
                    labels,
                    reviewers,
                    generated_paths,
                    apply_checks,
                    freeze,
                    limits,
                    closed,
                })
            }
            _ => Err(problems),
        }
    }

    fn secrets_over(&self, current: &Patterns) -> Patterns {
        let secret = self.secret_values.as_ref().unwrap_or(&current.secret).clone();
        Patterns { secret, plain: self.plain_values.as_ref().unwrap_or(&current.plain).clone(), ..Patterns::default() }
    }

    fn listing(&self, current: Option<&Listing>, problems: &mut Vec<InputError>) -> Option<Listing> {
        match (&self.places, &self.entry_template, &self.path_template) {
            (Some(Some(places)), Some(Some(_)), _) => {
                problems.push(InputError::invalid(
                    "entry_template",
                    "give either places or entry_template; an entry_template is a list of one place",
                ));
                Some(places.clone())
            }
            (Some(Some(listing)), ..) | (_, Some(Some(listing)), _) => Some(listing.clone()),
            // The partition changes to one file for each access.
            (_, Some(None), _) | (.., Some(_)) => None,
            (Some(None), ..) => current.filter(|listing| listing.form != Form::Places).cloned(),
            (None, None, None) => current.cloned(),
        }
    }
}

fn spare_template(prefixes: &[String]) -> String {
    format!(
        "{}{{target_key}}/{{subject_id}}.json",
        prefixes.iter().find(|prefix| prefix.ends_with('/') && !prefix.starts_with('!')).map_or("", String::as_str)
    )
}

/// The new value, else the present one, else a problem.
fn needed<T: Clone>(problems: &mut Vec<InputError>, name: &str, wish: &Option<T>, now: Option<&T>) -> Option<T> {
    let value = wish.as_ref().or(now).cloned();
    if value.is_none() {
        problems.push(InputError::missing(name, format!("{name} is missing; a new partition needs it")));
    }
    value
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn wish() -> PartitionWish {
        PartitionWish {
            project: Some("acme/access".into()),
            target_branch: Some("main".into()),
            path_template: Some("access/{target_key}/{subject_id}.json".into()),
            allowed_prefixes: Some(vec!["access/".into()]),
            ..PartitionWish::default()
        }
    }

    #[test]
    fn omitted_settings_get_defaults_or_keep_their_values() {
        let settings = wish().over(None).unwrap();
        assert_eq!((settings.limits, settings.closed, settings.project_id), (Limits::default(), false, None));
        let known = Settings { project_id: Some(7), ..settings };
        assert_eq!(PartitionWish::default().over(Some(&known)).unwrap(), known);
        let moved = PartitionWish { project: Some("acme/other".into()), ..PartitionWish::default() }.over(Some(&known)).unwrap();
        assert_eq!(moved.project_id, None, "the number of another project");
    }

    #[test]
    fn an_entry_template_can_be_set_kept_and_removed() {
        let entry = Listing::of_entry_template(
            serde_json::json!({ "path": "access/{target_key}.yaml", "at": ["members"], "value": "{subject_id}" }),
        )
        .unwrap();
        let with_entry = PartitionWish { path_template: None, entry_template: Some(Some(entry.clone())), ..wish() }.over(None).unwrap();
        assert_eq!(
            (with_entry.listing.as_ref(), with_entry.path_template.as_str()),
            (Some(&entry), "access/{target_key}/{subject_id}.json")
        );
        assert_eq!(PartitionWish::default().over(Some(&with_entry)).unwrap(), with_entry);
        let without = PartitionWish { entry_template: Some(None), ..PartitionWish::default() }.over(Some(&with_entry)).unwrap();
        assert_eq!(without.listing, None);
        assert_eq!(wish().over(Some(&with_entry)).unwrap().listing, None);
    }

    #[test]
    fn one_error_lists_all_wrong_settings() {
        let bad = PartitionWish {
            project: Some("https://forge/acme".into()),
            target_branch: Some("muster/x".into()),
            path_template: Some("files/{subject_id}{x}".into()),
            allowed_prefixes: Some(vec!["access".into(), "/etc/".into()]),
            limits: LimitsWish { max_requests: Some(5_000), ..LimitsWish::default() },
            ..PartitionWish::default()
        };
        let problems = bad.over(None).unwrap_err().join("\n");
        for part in ["project \"https", "below muster/", "lacks {target_key}", "a brace", "not lie below", "absolute", "max_requests 5000"]
        {
            assert!(problems.contains(part), "{part}\n{problems}");
        }
        let missing = PartitionWish::default().over(None).unwrap_err();
        assert_eq!(missing.len(), 3, "{missing:?}");
    }
}
