//! Finds the patterns that should keep a file closed, but miss it.

use std::collections::BTreeSet;

use edits::distance;

use super::{Pattern, Rule, Rules};
use crate::paths::folders_above;

/// The folders whose files [`missed_files`] needs. An empty name is the root.
pub fn folders_to_compare(rules: &Rules) -> BTreeSet<&str> {
    let mut folders = BTreeSet::new();
    for (at, rule) in rules.rules.iter().enumerate() {
        if !rule.except.is_empty() || easier_rules(rules, at).next().is_some() {
            folders.extend(rule.paths.iter().chain(&rule.except).map(first_folder));
        }
    }
    if folders.contains("") { BTreeSet::from([""]) } else { folders }
}

fn first_folder(pattern: &Pattern) -> &str {
    match pattern.as_str().split_once('/') {
        Some((first, _)) if !first.contains('*') => first,
        _ => "",
    }
}

/// The later rules that allow files with fewer approvals.
fn easier_rules(rules: &Rules, at: usize) -> impl Iterator<Item = &Rule> {
    let strict = &rules.rules[at];
    rules.rules[at + 1..].iter().filter(|later| !strict.paths.is_empty() && !later.paths.is_empty() && later.needed() < strict.needed())
}

/// A pattern that misses its file.
pub struct Missed {
    pub sentence: String,
    /// A similar file is open, so the pattern has a slip. Otherwise its file may have been deleted.
    pub has_similar_file: bool,
}

/// `of_places` has the paths of the places, whose files a grant may create later.
pub fn missed_files(rules: &Rules, files: &[String], of_places: &[String]) -> Vec<Missed> {
    let mut found = Vec::new();
    for (at, rule) in rules.rules.iter().enumerate() {
        found.extend(missed_by_exceptions(rule, files, of_places));

        // A path may be meant for a file that comes later. It is a slip only if a similar file needs fewer approvals.
        for path in rule.paths.iter().filter(|path| !files.iter().any(|file| path.matches_path(file))) {
            let open = files.iter().filter(|file| !rule.has_path(file) && easier_rules(rules, at).any(|later| later.has_path(file)));
            if let Some(meant) = similar(path, open) {
                let name = &rule.name;
                let sentence =
                    format!("the path {path} of the rule {name} fits no file, and a later rule allows {meant} with fewer approvals");
                found.push(Missed { sentence, has_similar_file: true });
            }
        }
    }
    found
}

/// An exception takes out only what the paths of its rule have.
fn missed_by_exceptions(rule: &Rule, files: &[String], of_places: &[String]) -> Vec<Missed> {
    let has_file = |file: &&String| rule.paths.iter().any(|path| path.matches_path(file));
    let reaches_place = |place: &&String| match place.split_once(['{', '*']) {
        Some((start, _)) => rule.paths.iter().any(|path| path.matches_below(start.trim_end_matches(|c| c != '/'))),
        None => has_file(place),
    };

    let mut found = Vec::new();
    for exception in &rule.except {
        if files.iter().filter(has_file).chain(of_places.iter().filter(reaches_place)).any(|file| exception.covers_path(file)) {
            continue;
        }
        let open = || files.iter().filter(|file| rule.has_path(file));
        let meant = similar(exception, open()).or_else(|| similar(&Pattern::new(format!("**/{exception}")), open()));
        let hint = meant.as_ref().map(|meant| format!(" (did you mean {meant}?)")).unwrap_or_default();
        let sentence = format!("the exception {exception} of the rule {} fits no file among its paths{hint}", rule.name);
        found.push(Missed { sentence, has_similar_file: meant.is_some() });
    }
    found
}

/// The file, or the folder with its slash, that the pattern probably means.
fn similar<'f>(pattern: &Pattern, files: impl Iterator<Item = &'f String>) -> Option<String> {
    let mut paths = BTreeSet::new();
    for file in files {
        paths.extend(folders_above(file).map(|folder| format!("{folder}/")));
        paths.insert(file.clone());
    }

    let pattern = pattern.as_str().trim_end_matches("/**");
    let below_any = pattern.rsplit_once("**/").map(|(_, end)| end);
    let typed: Vec<&str> = below_any.unwrap_or(pattern).split('/').collect();
    let mistakes = |path: &str| {
        let names: Vec<&str> = path.split_terminator('/').collect();
        let skipped = names.len().checked_sub(typed.len())?;
        if skipped > 0 && below_any.is_none() {
            return None;
        }
        typed.iter().zip(&names[skipped..]).map(|(typed, name)| mistakes_in(typed, name)).sum::<Option<usize>>()
    };
    paths.into_iter().filter_map(|path| Some((mistakes(&path)?, path))).min().map(|(_, path)| path)
}

/// `None`: the names differ by more than a slip.
fn mistakes_in(typed: &str, name: &str) -> Option<usize> {
    if Pattern::new(typed).matches_text(name) {
        return Some(0);
    }
    // Numbered names, such as eu1 and eu2, are similar on purpose.
    let without_digits = |name: &str| name.replace(|letter: char| letter.is_ascii_digit(), "");
    if without_digits(typed) == without_digits(name) {
        return None;
    }

    let stem = |name: &str| name.rsplit_once('.').map_or(name, |(stem, _)| stem).to_lowercase();
    let typed_stem = stem(typed);
    let typed = typed.replacen('*', &stem(name), 1).to_lowercase();
    let mistakes = distance(&typed, &name.to_lowercase());
    let has_same_stem = typed_stem == stem(name);
    (has_same_stem || mistakes <= (typed_stem.chars().count() / 4).max(1)).then_some(mistakes.max(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(first: &str) -> String {
        let file = format!("rules: [{{name: a, callers: everyone, {first}}}, {{name: b, callers: everyone, paths: apps/}}]");
        let files =
            ["apps/production/rbac.yaml", "apps/eu1/shop.yaml", "apps/shop.yaml", "production/README.md", "a.yaml"].map(str::to_owned);
        let of_places = ["apps/{target_key}/owners.yaml", "teams/{target_key}.yaml"].map(str::to_owned);
        let missed = missed_files(&Rules::parse(&file).expect("valid"), &files, &of_places);
        missed.into_iter().map(|missed| missed.sentence).collect()
    }

    #[test]
    fn an_exception_must_fit_a_file_or_a_place() {
        for fitting in ["apps/production", "apps/production/", "apps/*/rbac.yaml", "**/rbac.yaml", "apps/*/owners.yaml"] {
            assert_eq!(found(&format!("paths: apps/, except: '{fitting}'")), "");
        }
        for (exception, end) in [
            ("apps/production/rbac.yml", "(did you mean apps/production/rbac.yaml?)"),
            ("apps/Production/rbac.yaml", "(did you mean apps/production/rbac.yaml?)"),
            ("apps/production/*.yml", "(did you mean apps/production/rbac.yaml?)"),
            ("**/rabc.yaml", "(did you mean apps/production/rbac.yaml?)"),
            ("apps/prodution/", "(did you mean apps/production/?)"),
            ("production/", "(did you mean apps/production/?)"),
            ("*.yaml", "(did you mean apps/eu1/shop.yaml?)"),
            ("teams/", "fits no file among its paths"),
            ("apps/vault.yaml", "of the rule a fits no file among its paths"),
        ] {
            let found = found(&format!("paths: apps/, except: '{exception}'"));
            assert!(found.ends_with(end), "{exception}: {found}");
        }
    }

    #[test]
    fn a_path_with_approval_must_not_leave_a_similar_file_to_an_easier_rule() {
        for (path, meant) in [("apps/production", "apps/production/"), ("apps/shop.yml", "apps/shop.yaml")] {
            assert!(found(&format!("paths: {path}, approvers: bob")).contains(&format!("allows {meant} with fewer")), "{path}");
            assert_eq!(found(&format!("paths: {path}")), "");
        }
        for right in ["apps/production/", "apps/eu2/", "apps/new.yaml"] {
            assert_eq!(found(&format!("paths: {right}, approvers: bob")), "");
        }
    }
}
