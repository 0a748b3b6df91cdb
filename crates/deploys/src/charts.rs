//! The dependencies of a Helm chart. Helm refuses a `Chart.lock` that does not fit them, and it prefers the folder `charts/` to them.

mod digest;

use std::collections::BTreeSet;

use api::doubts::{Code, Doubt};
use edits::{Edit, Format, Step};
use model::paths::SERVICES_FILE;
use model::request::FileEdit;
use serde_json::Value;

use crate::app_version;
use crate::file_names::lock_of;
use crate::layout::{folder_of, path_from};
use crate::leaves::{item, keys_of, place_at, text_of};
use crate::versions::is_range;

pub(crate) const DEPENDENCIES: &str = "dependencies";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dependency {
    pub name: String,
    pub version: String,
}

/// Whether the edit is about the dependencies of a `Chart.yaml`.
pub fn is_of_dependencies(file: &FileEdit) -> bool {
    is_dependency(&file.path, &file.edit)
}

pub(crate) fn is_dependency(path: &str, place: &Edit) -> bool {
    lock_of(path).is_some() && keys_of(&place.at).first() == Some(&DEPENDENCIES)
}

/// A key at the top of a chart or of its lock. `Null` if the file lacks it, or cannot be read.
fn top_value(text: &str, key: &str) -> Value {
    let documents = edits::documents_resolved("", text, Some(Format::Yaml)).unwrap_or_default();
    documents.first().map_or(Value::Null, |root| root[key].clone())
}

pub(crate) fn has_app_version(text: &str) -> bool {
    !top_value(text, app_version::KEY).is_null()
}

/// A doubt if the empty tags of two undeclared environments stand for different versions. `texts` are those of their charts.
pub fn other_app_version([source, destination]: &[String; 2], texts: [&str; 2]) -> Option<Doubt> {
    let [new, old] = texts.map(|text| text_of(&top_value(text, app_version::KEY)));
    (new != old).then(|| {
        Code::EmptyTag.because(format!(
            "the empty tags stand for the appVersion of {source} and of {destination}, which differ; \
             to let Muster copy it, declare the service in {SERVICES_FILE}"
        ))
    })
}

/// The keys below which the values of a chart are those of other charts.
pub(crate) fn subcharts(text: &str) -> Vec<String> {
    let list = dependency_list(text);
    let names = list.as_array().into_iter().flatten().filter_map(|item| item["alias"].as_str().or(item["name"].as_str()));
    let mut keys: Vec<String> = names.map(str::to_owned).collect();
    if !keys.is_empty() {
        keys.push("global".to_owned());
    }
    keys
}

/// The list with all members of its items. Helm's digest covers them all.
pub fn dependency_list(text: &str) -> Value {
    top_value(text, DEPENDENCIES)
}

/// Of a chart, or of its lock.
pub fn dependencies(text: &str) -> Vec<Dependency> {
    let dependency = |item: &Value| Dependency { name: text_of(&item["name"]), version: text_of(&item["version"]) };
    dependency_list(text).as_array().into_iter().flatten().map(dependency).collect()
}

/// The dependencies to which the later text of a chart gives another version.
pub fn new_versions(before: &str, after: &str) -> Vec<Dependency> {
    let before = dependencies(before);
    let is_new = |(position, dependency): &(usize, Dependency)| before.get(*position) != Some(dependency);
    dependencies(after).into_iter().enumerate().filter(is_new).map(|(_, dependency)| dependency).collect()
}

/// Whether the text names one version of a chart. Helm reads `1.2` as a range.
fn is_exact(version: &str) -> bool {
    !is_range(version) && version.matches('.').count() >= 2
}

/// Whether `helm dependency build` accepts this lock for this chart.
pub fn fits(lock: &str, chart: &str) -> bool {
    let wanted = dependency_list(chart);
    // Helm replaces the short name of a repository by an address that only the user's machine knows.
    let has_short_name = |item: &Value| item["repository"].as_str().is_some_and(|name| name.starts_with('@') || name.starts_with("alias:"));
    if !wanted.as_array().into_iter().flatten().any(has_short_name) {
        return top_value(lock, "digest") == digest::of(&wanted, &dependency_list(lock));
    }

    let [locked, wanted] = [lock, chart].map(dependencies);
    let is_locked = |(locked, wanted): (&Dependency, &Dependency)| !is_exact(&wanted.version) || wanted.has_version(&locked.version);
    locked.len() == wanted.len() && locked.iter().zip(&wanted).all(is_locked)
}

/// A doubt if Helm would refuse the lock of this chart.
pub fn unfit_lock(path: &str, chart: &str, lock_text: &str) -> Option<Doubt> {
    if fits(lock_text, chart) {
        return None;
    }
    let lock = lock_of(path)?;
    Some(Code::ChartLock.because(format!(
        "{lock} would not fit the dependencies of {path}, so Helm would refuse the chart; \
         change both by a commit, or let a bot write the lock (`muster partition set --generated`)"
    )))
}

/// The place of one key at the top of a lock.
pub(crate) fn place_in_lock(key: &str) -> Edit {
    Edit { format: Some(Format::Yaml), ..place_at(vec![Step::Key(key.to_owned())]) }
}

/// The keys that change with the versions. They are single keys, because a whole file has no rollback.
pub(crate) fn keys_of_lock(text: &str) -> Vec<Edit> {
    let mut keys = vec![place_in_lock("digest"), place_in_lock("generated")];

    // A lock has the name of a chart once for each of its aliases. Then no selector tells the items apart.
    let dependencies = dependencies(text);
    if dependencies.iter().map(|one| &one.name).collect::<BTreeSet<_>>().len() < dependencies.len() {
        keys.push(place_in_lock(DEPENDENCIES));
        return keys;
    }

    for Dependency { name, .. } in dependencies {
        let mut place = place_in_lock(DEPENDENCIES);
        place.at.extend([item("name", &name), Step::Key("version".to_owned())]);
        keys.push(place);
    }
    keys
}

/// The folder from which Helm takes the dependencies of this `Chart.yaml`, without a final slash.
pub fn folder_of_copies(chart: &str) -> String {
    format!("{}charts", folder_of(chart))
}

/// The folders and files that decide what the templates of a chart do. None has a final slash.
pub struct Sources {
    pub templates: String,
    pub copies: String,
    pub requirements: String,
    /// The templates of each dependency that lies in the repository.
    pub libraries: Vec<String>,
}

impl Sources {
    pub fn of(chart: &str, text: &str) -> Self {
        let folder = folder_of(chart);
        let list = dependency_list(text);
        let local = list.as_array().into_iter().flatten().filter_map(|item| item["repository"].as_str()?.strip_prefix("file://"));
        Self {
            templates: format!("{folder}templates"),
            copies: folder_of_copies(chart),
            requirements: format!("{folder}requirements.yaml"),
            libraries: local.filter_map(|relative| path_from(chart, &format!("{relative}/templates"))).collect(),
        }
    }

    pub fn paths(&self) -> Vec<&String> {
        [&self.templates, &self.copies, &self.requirements].into_iter().chain(&self.libraries).collect()
    }
}

/// The version of a chart whose folder has this `Chart.yaml`.
pub fn version_of_chart(text: &str) -> String {
    text_of(&top_value(text, "version"))
}

impl Dependency {
    /// The version in the name of an archive. `None`: it is that of another chart, as `app-2fa-1.0.0.tgz` is for `app`.
    pub fn version_of_archive<'n>(&self, file_name: &'n str) -> Option<&'n str> {
        let version = file_name.strip_prefix(&self.name)?.strip_prefix('-')?.strip_suffix(".tgz")?;
        let (major, _) = version.trim_start_matches('v').split_once('.')?;
        major.parse::<u64>().is_ok().then_some(version)
    }

    fn has_version(&self, version: &str) -> bool {
        self.version.trim_start_matches('v') == version.trim_start_matches('v')
    }

    /// A doubt if Helm would use another version. `copies` has the versions of this dependency in `charts/`, which the caller may not read.
    ///
    /// `all` are the dependencies of the chart. Helm takes the default values from any copy, so each must fit one of them.
    pub fn other_copy(&self, chart: &str, all: &[Self], copies: &[String]) -> Option<Doubt> {
        let Self { name, version } = self;
        let is_used = |copy: &String| all.iter().any(|one| one.name == *name && (one.has_version(copy) || !is_exact(&one.version)));
        let effect = if !copies.is_empty() && !copies.iter().any(|copy| self.has_version(copy)) {
            format!("Helm would render that instead of {version}")
        } else if !copies.iter().all(is_used) {
            format!("Helm may take its default values for {version}")
        } else {
            return None;
        };
        Some(Code::ChartCopy.because(format!(
            "the folder charts/ beside {chart} has another version of {name}, and {effect}; \
             change both by a commit, or let a bot write that folder (`muster partition set --generated`)"
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_version_of_the_same_chart_is_in_the_way() {
        let [app, alias] = ["1.3.0", "1.1.0"].map(|version| Dependency { name: "app".to_owned(), version: version.to_owned() });
        let all = [app.clone(), alias];
        let is_refused = |names: &[&str]| {
            let copies: Vec<String> = names.iter().filter_map(|name| app.version_of_archive(name)).map(str::to_owned).collect();
            app.other_copy("Chart.yaml", &all, &copies).is_some()
        };
        assert!(is_refused(&["app-1.1.0.tgz"]) && is_refused(&["app-1.3.0-rc.1.tgz"]) && is_refused(&["app-1.2.0.tgz", "app-1.3.0.tgz"]));
        assert!(!is_refused(&["app-v1.3.0.tgz"]) && !is_refused(&["app-1.1.0.tgz", "app-1.3.0.tgz"]));
        assert!(!is_refused(&["app-2fa-1.0.0.tgz", "app-db-1.0.0.tgz", "apple-1.0.0.tgz", ".gitkeep"]));
    }
}
