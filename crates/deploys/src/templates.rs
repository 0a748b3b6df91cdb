//! What the templates of a chart do with its values, as far as their text shows it. Muster renders no chart.

mod actions;
mod choices;
mod walk;

use std::collections::{BTreeMap, BTreeSet};

use edits::images::KeyKind;
use serde::{Deserialize, Serialize};

use choices::Preferred;
use walk::Walk;

const VALUES: &str = ".Values";
const KEY: &str = "KEY";
pub(crate) const APP_VERSION: &str = ".Chart.AppVersion";
/// These functions of `.Values` look like keys.
const METHODS: [&str; 4] = [".AsMap", ".PathValue", ".Table", ".YAML"];

/// The form of `helm create`, and those that mean the same. Each must be a whole expression, or the beginning of a pipeline.
const IDIOMS: [&[&str]; 6] = [
    &[KEY, "|", "default", APP_VERSION],
    &[KEY, "|", "toString", "|", "default", APP_VERSION],
    &["default", APP_VERSION, KEY],
    &["or", KEY, APP_VERSION],
    &["coalesce", KEY, APP_VERSION],
    &["if", KEY, "}}", "{{", KEY, "}}", "{{", "else", "}}", "{{", APP_VERSION, "}}", "{{", "end"],
];

/// Each key has a dot before each of its steps, as in `.image.tag`. It has no value.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Templates {
    /// Git's id of each folder or file on which the result rests. It is empty for a missing one.
    pub sources: BTreeMap<String, String>,
    /// Muster has read each template of the chart itself.
    pub is_complete: bool,
    pub has_files: bool,
    /// The chart may have subcharts that its `Chart.yaml` does not name.
    pub has_other_charts: bool,
    /// The keys of which a template may use anything, also what lies below them.
    read: BTreeSet<String>,
    /// The keys of which a template asks whether they are empty.
    tested: BTreeSet<String>,
    /// The keys that the templates use only with `appVersion` as their default.
    with_app_version: BTreeSet<String>,
    /// For a version, the keys that the templates take instead if they have a value.
    preferred: BTreeMap<String, Preferred>,
}

impl Templates {
    /// Of `libraries`, only the named templates count that the chart includes.
    pub fn of(own: &[&str], libraries: &[&str]) -> Self {
        let Walk { words, read, tested } = Walk::through(own, libraries);
        let keys = |names: BTreeSet<String>| names.iter().filter_map(|name| key_of(name)).map(str::to_owned).collect();
        Self {
            is_complete: true,
            has_files: !own.is_empty(),
            with_app_version: keys(only_in_idioms(&words)),
            preferred: choices::preferred(&words),
            read: keys(read),
            tested: keys(tested),
            ..Self::default()
        }
    }

    /// Whether an empty value of this key, such as `image.tag`, surely stands for `appVersion`.
    pub(crate) fn takes_app_version(&self, key: &str) -> bool {
        self.is_complete && self.with_app_version.contains(&format!(".{key}"))
    }

    /// The keys that the templates take everywhere instead of this one, such as `global.imageTag` for `image.tag`.
    ///
    /// A subchart, or a helper that gets a whole map, may still use the key. Muster cannot be sure of that, so the preference counts.
    pub(crate) fn preferred_to(&self, key: &str) -> Vec<&str> {
        let preferred = self.preferred.get(&format!(".{key}"));
        preferred.into_iter().flat_map(|keys| &keys.everywhere).filter_map(|other| other.strip_prefix('.')).collect()
    }

    /// The versions that one template or more takes instead of this one, such as the tag of a job.
    pub(crate) fn overrides_of(&self, key: &str) -> Vec<&str> {
        let preferred = self.preferred.get(&format!(".{key}"));
        preferred.into_iter().flat_map(|keys| &keys.somewhere).filter_map(|other| other.strip_prefix('.')).collect()
    }

    pub(crate) fn prefers_keys(&self) -> bool {
        self.preferred.values().any(|keys| !keys.everywhere.is_empty())
    }

    /// The preferred keys that do not look like versions, such as `global.release`. The history of values lacks them.
    pub(crate) fn preferred_settings(&self) -> BTreeSet<&str> {
        let keys = self.preferred.values().flat_map(|keys| &keys.everywhere).filter_map(|key| key.strip_prefix('.'));
        keys.filter(|key| !KeyKind::of(key).selects_release()).collect()
    }

    pub(crate) fn may_read(&self, steps: &[&str]) -> bool {
        let key: String = steps.iter().flat_map(|step| [".", step]).collect();
        let may_be_of_subchart = self.has_other_charts && steps.len() > 1 && steps[0] != "image";
        let is_read = self.read.iter().any(|read| is_inside(&key, read) || is_inside(read, &key));
        !self.is_complete || may_be_of_subchart || is_read || self.tested.iter().any(|tested| is_inside(tested, &key))
    }
}

fn is_inside(inner: &str, outer: &str) -> bool {
    inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// The key that a name of a template reaches. It is empty for all values.
fn key_of(name: &str) -> Option<&str> {
    if name.is_empty() {
        return Some("");
    }
    if !is_inside(name, VALUES) {
        return None;
    }
    let key = &name[VALUES.len()..];
    Some(&key[..METHODS.iter().filter_map(|method| key.find(method)).min().unwrap_or(key.len())])
}

/// The names of values that stand nowhere but in one of the idioms.
fn only_in_idioms(words: &[String]) -> BTreeSet<String> {
    let mut in_idioms = BTreeSet::new();
    for start in (1..words.len()).filter(|start| matches!(words[start - 1].as_str(), "{{" | "(" | ":=" | "=")) {
        for idiom in IDIOMS {
            let Some([found @ .., next]) = words.get(start..=start + idiom.len()) else { continue };
            let places = || (0..idiom.len()).filter(|at| idiom[*at] == KEY);
            let is_same = idiom.iter().zip(found).all(|(wanted, word)| *wanted == KEY || wanted == word);
            if is_same && matches!(next.as_str(), "}}" | ")" | "|") && places().map(|at| &found[at]).collect::<BTreeSet<_>>().len() == 1 {
                in_idioms.extend(places().map(|at| start + at));
            }
        }
    }

    let elsewhere: BTreeSet<&String> = (0..words.len()).filter(|at| !in_idioms.contains(at)).map(|at| &words[at]).collect();
    in_idioms.iter().map(|at| &words[*at]).filter(|name| !elsewhere.contains(name)).cloned().collect()
}

#[cfg(test)]
mod tests;
