//! The setting `apply_checks`: which check on the target branch applies which files. Each entry is a text `PATHS=CHECK`.

use std::collections::BTreeSet;

use super::forms::cut;
use crate::paths::{excluded, is_excluded};

/// Atlantis applies before the merge, so its check must be a required one.
pub const ATLANTIS_APPLY: &str = "atlantis/apply";

const ENTRIES_MAX: usize = 50;
const ENTRY_BYTES_MAX: usize = 500;
/// Each one multiplies the work of a match.
const DOUBLE_STARS_MAX: usize = 3;

/// Each `{name}` of a pattern, with the text that it stands for.
type Names<'t> = Vec<(&'t str, &'t str)>;

/// The checks that apply this file. A `*` in a name stays.
pub fn checks_of(entries: &[String], path: &str) -> BTreeSet<String> {
    let path: Vec<&str> = path.split('/').collect();
    let check_of = |entry: &String| {
        let (paths, check) = entry.split_once('=')?;
        let names = match_parts(&paths.split('/').collect::<Vec<_>>(), &path)?;
        Some(names.into_iter().fold(check.to_owned(), |check, (name, text)| check.replace(name, text)))
    };
    entries.iter().filter_map(check_of).collect()
}

/// A warning for each entry whose paths match no file that the partition may change, or whose check never runs on the target branch.
pub fn never_used(entries: &[String], prefixes: &[String]) -> Vec<String> {
    let is_exclusion = |prefix: &str| excluded(prefixes).any(|part| prefix.strip_prefix('!') == Some(part));
    let warning = |entry: &String| {
        let (paths, check) = entry.split_once('=')?;
        if check.starts_with("atlantis/") {
            return Some(format!(
                "Atlantis applies before the merge, so {check} confirms nothing. Require it instead: --check {ATLANTIS_APPLY}"
            ));
        }
        let pattern: Vec<&str> = paths.split('/').collect();
        let fixed_start: Vec<&str> = paths.split('/').take_while(|part| !part.contains(['*', '{'])).collect();
        let is_used = !is_excluded(&fixed_start.join("/"), prefixes)
            && prefixes.iter().any(|prefix| !is_exclusion(prefix) && can_match(&pattern, &prefix.split('/').collect::<Vec<_>>()));
        (!is_used).then(|| format!("{paths} matches no file that the partition may change, so no request waits for the check {check}"))
    };
    entries.iter().filter_map(warning).collect()
}

/// A warning for each check that GitHub can show on another commit than the one that it has applied.
pub fn unreliable(entries: &[String]) -> Vec<String> {
    let checks = entries.iter().filter_map(|entry| Some(entry.split_once('=')?.1));
    let why = "GitHub shows such a run on the newest commit, also if it has deployed an older one";
    let unreliable = checks.filter(|check| check.ends_with("(workflow_run)"));
    unreliable.map(|check| format!("the check {check} can confirm a request that it has not applied: {why}")).collect()
}

/// Whether the pattern matches a file of the prefix. The last part of a folder's prefix is empty.
fn can_match(pattern: &[&str], prefix: &[&str]) -> bool {
    match (pattern, prefix) {
        ([], []) | ([_, ..], [""]) | (["**", ..], [.., ""]) => true,
        (["**", ..], _) => match_parts(pattern, prefix).is_some(),
        ([first, rest @ ..], [part, below @ ..]) => match_part(first, part).is_some() && can_match(rest, below),
        _ => false,
    }
}

fn match_parts<'t>(pattern: &[&'t str], path: &[&'t str]) -> Option<Names<'t>> {
    match (pattern, path) {
        ([], []) | (["**"], [_, ..]) => Some(Vec::new()),
        (["**", rest @ ..], _) => (0..path.len()).find_map(|skipped| match_parts(rest, &path[skipped..])),
        ([first, rest @ ..], [part, below @ ..]) => Some([match_part(first, part)?, match_parts(rest, below)?].concat()),
        _ => None,
    }
}

/// One part of a pattern has one `{name}`, or any number of `*`.
fn match_part<'t>(pattern: &'t str, part: &'t str) -> Option<Names<'t>> {
    let Some(name) = names_in(pattern).next() else {
        return crate::rules::Pattern::new(pattern).matches_text(part).then(Vec::new);
    };
    let (before, after) = pattern.split_once(name)?;
    let text = part.strip_prefix(before)?.strip_suffix(after)?;
    (!text.is_empty()).then(|| vec![(name, text)])
}

/// Each `{name}`, with its braces.
fn names_in(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices('{').filter_map(|(start, _)| Some(&text[start..=start + text[start..].find('}')?]))
}

/// Every problem is one sentence.
pub(super) fn wrong_apply_checks(entries: &[String]) -> Vec<String> {
    let wrong = entries.iter().filter_map(|entry| Some(format!("apply_checks: {:?} {}", cut(entry), problem(entry)?)));
    let too_many = (entries.len() > ENTRIES_MAX).then(|| format!("apply_checks has {} entries; the limit is {ENTRIES_MAX}", entries.len()));
    wrong.chain(too_many).collect()
}

fn problem(entry: &str) -> Option<String> {
    let is_text = |text: &str| !text.is_empty() && text.trim() == text && !text.contains(char::is_control);
    let (paths, check) = entry.split_once('=').unwrap_or_default();
    if !is_text(paths) || !is_text(check) {
        return Some("is not PATHS=CHECK, such as apps/**=terraform-apply, without spaces around the =".to_owned());
    }
    if entry.len() > ENTRY_BYTES_MAX {
        return Some(format!("is longer than {ENTRY_BYTES_MAX} bytes"));
    }
    if paths.split('/').any(|part| ["", ".", ".."].contains(&part)) {
        return Some("must name files from the root of the repository; a whole folder is apps/**".to_owned());
    }
    if paths.matches("**").count() > DOUBLE_STARS_MAX {
        return Some(format!("has ** more than {DOUBLE_STARS_MAX} times"));
    }
    if entry.matches(['{', '}']).count() != 2 * (names_in(paths).count() + names_in(check).count()) {
        return Some("has a brace without its partner".to_owned());
    }
    if paths.split('/').any(|part| part.contains(['{', '}']) && (names_in(part).count() != 1 || part.contains('*'))) {
        return Some("may have only one {name} between two slashes, and no * beside it".to_owned());
    }
    let unknown = names_in(check).find(|name| names_in(paths).filter(|own| own == name).count() != 1)?;
    Some(format!("has {unknown} in its check, so its paths must have that name exactly once"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_the_check_of_each_entry_that_matches_it() {
        let entries = ["apps/{env}/{app}.yaml=cd/{app}-{env}", "**/*.tf=terraform", "apps/prod/**=flux/prod/*"].map(String::from);
        assert_eq!(wrong_apply_checks(&entries), [""; 0]);
        for (path, checks) in [
            ("apps/prod/shop.yaml", &["cd/shop-prod", "flux/prod/*"][..]),
            ("apps/test/shop.yaml", &["cd/shop-test"]),
            ("main.tf", &["terraform"]),
            ("apps/test/a/shop.yaml", &[]),
            ("apps/test/.yaml", &[]),
            ("apps/prod", &[]),
        ] {
            assert_eq!(Vec::from_iter(checks_of(&entries, path)), checks, "{path}");
        }
    }

    #[test]
    fn a_wrong_entry_has_one_problem() {
        let names = ["a/{b=c", "a/{b}=c}", "{a}{b}=c", "{a}*=c", "a/**={b}", "{a}/{a}={a}"];
        for wrong in ["", "apply", "=apply", "**=", "** = apply", "apps/=apply", "/apps/**=a", "**/**/**/**=a"].into_iter().chain(names) {
            assert_eq!(wrong_apply_checks(&[wrong.to_owned()]).len(), 1, "{wrong}");
        }
    }
}
