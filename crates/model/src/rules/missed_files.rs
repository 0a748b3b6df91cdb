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

/// One sentence for each finding. `of_places` has the paths of the places, whose files a grant may create later.
pub fn missed_files(rules: &Rules, files: &[String], of_places: &[String]) -> Vec<String> {
    let mut found = Vec::new();
    for (at, rule) in rules.rules.iter().enumerate() {
        let name = &rule.name;
        for exception in &rule.except {
            if files.iter().chain(of_places).any(|file| exception.covers_path(file)) {
                continue;
            }
            let hint = similar(exception, files.iter()).map(|meant| format!(" (did you mean {meant}?)")).unwrap_or_default();
            found.push(format!("the exception {exception} of the rule {name} fits no file{hint}"));
        }

        // A path may be meant for a file that comes later. It is a slip only if a similar file needs fewer approvals.
        for path in rule.paths.iter().filter(|path| !files.iter().any(|file| path.matches_path(file))) {
            let open = files.iter().filter(|file| !rule.has_path(file) && easier_rules(rules, at).any(|later| later.has_path(file)));
            if let Some(meant) = similar(path, open) {
                found
                    .push(format!("the path {path} of the rule {name} fits no file, and a later rule allows {meant} with fewer approvals"));
            }
        }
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
        let files = ["apps/production/rbac.yaml", "apps/eu1/shop.yaml", "apps/shop.yaml"].map(str::to_owned);
        missed_files(&Rules::parse(&file).expect("valid"), &files, &["apps/{target_key}/owners.yaml".to_owned()]).join("\n")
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
            ("apps/vault.yaml", "of the rule a fits no file"),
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
