//! Finds the folders that a partition may change, but in which the rules allow no change.

use std::collections::BTreeSet;

use super::{Pattern, Reach, Rules};
use crate::paths;
use crate::state::Action;

/// Sentences for the operator who turns the rules on. `branch` has the open partitions that share the rules.
pub fn closed_folders(rules: &Rules, branch: &[Reach]) -> Vec<String> {
    let allowed: Vec<&Pattern> =
        rules.rules.iter().filter(|rule| rule.actions.contains(&Action::Change)).flat_map(|rule| &rule.paths).collect();
    let mut closed = Vec::new();
    let mut sentences = Vec::new();
    for partition in branch {
        for prefix in paths::included(&partition.allowed_prefixes) {
            if has_only_accesses(partition, prefix) || allowed.iter().any(|path| covers(path, prefix)) {
                continue;
            }
            let name = if prefix.is_empty() { "the repository" } else { prefix };
            let parts: BTreeSet<&str> = allowed.iter().filter(|path| reaches(path, prefix)).map(|path| path.as_str()).collect();
            if parts.is_empty() {
                closed.push(name);
            } else {
                sentences.push(format!("in {name}, nobody can change other files than {}", Vec::from_iter(parts).join(", ")));
            }
        }
    }
    if !closed.is_empty() {
        let cure = "for deploys and rollbacks there, add a rule with the action change";
        sentences.insert(0, format!("nobody can change {}, not even an operator; {cure}", closed.join(", ")));
    }
    sentences
}

/// Grants and revokes write such a folder. A place such as `apps/{target_key}/OWNERS` shares its folder with other files.
fn has_only_accesses(partition: &Reach, prefix: &str) -> bool {
    let Some(places) = &partition.places else { return false };
    if !is_folder(prefix) {
        return places.reads(prefix);
    }
    let is_start = |start: &String| start.strip_prefix(prefix).is_some_and(|rest| !rest.contains('/'));
    let is_shared = |path: &String| path.starts_with(prefix) && !paths::file_name(path).contains(['{', '*']);
    !prefix.is_empty() && places.fixed_starts().iter().any(is_start) && !places.patterns().iter().any(is_shared)
}

fn is_folder(prefix: &str) -> bool {
    prefix.is_empty() || prefix.ends_with('/')
}

/// Only a star matches a star.
fn covers(path: &Pattern, prefix: &str) -> bool {
    if is_folder(prefix) {
        ["*", "*/*"].iter().all(|below| path.matches_path(&format!("{prefix}{below}")))
    } else {
        path.matches_path(prefix)
    }
}

fn reaches(path: &Pattern, prefix: &str) -> bool {
    is_folder(prefix) && path.matches_below(prefix)
}

#[cfg(test)]
mod tests {
    use places::Places;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_folder_is_named_unless_a_rule_covers_it_or_it_has_only_accesses() {
        let teams = "teams/{target_key}.yaml";
        for (place, paths, expected) in [
            (teams, "[apps/, envs/, VERSION]", &[][..]),
            (teams, "'**'", &[]),
            (teams, "apps/", &["nobody can change envs/, VERSION, not"]),
            (teams, "[apps/, 'e*/prod/*', VERSION]", &["in envs/, nobody can change other files than e*/prod/*"]),
            (teams, "['*', 'apps/*']", &["nobody can change envs/, not", "in apps/, nobody can change other files than apps/*"]),
            ("teams/{target_key}/owners.yaml", "[apps/, envs/, VERSION]", &["nobody can change teams/, not"]),
        ] {
            let rules = format!("rules: [{{name: a, actions: change, targets: '*', callers: operators, paths: {paths}}}]");
            let places = Places::parse(&json!([{ "path": place, "at": ["members"] }])).expect("valid");
            let allowed_prefixes = ["apps/", "!apps/ci/", "envs/", "teams/", "VERSION"].map(String::from).to_vec();
            let found = closed_folders(&Rules::parse(&rules).expect("valid"), &[Reach { places: Some(places), allowed_prefixes }]);
            assert!(found.len() == expected.len() && found.iter().zip(expected).all(|(one, start)| one.starts_with(*start)), "{found:?}");
        }
    }
}
