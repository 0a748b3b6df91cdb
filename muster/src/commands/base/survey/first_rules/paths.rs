//! The paths of the first rules for changes. A change of a file with accesses would evade the approval of a grant.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use deploys::deployed;
use model::paths::{check_path, contains, excluded, included};
use model::rules::Pattern;
use model::slips::Slip;
use serde_json::Value;

use crate::commands::base::survey::checkout::Checkout;

/// Where a partition without places keeps its accesses.
const WITHOUT_PLACES: &str = "access/**";

/// The allowed files among these that no place covers.
pub fn outside_places(allowed: &[String], places: &[Value], files: BTreeSet<String>) -> Vec<String> {
    let of_places = Patterns::new(patterns(places));
    let is_allowed = matcher_of(allowed);
    let is_open = |file: &String| is_allowed(file) && check_path(file).is_ok();
    files.into_iter().filter(|file| is_open(file) && !of_places.near(file).any(|path| path.matches_path(file))).collect()
}

/// As [`model::paths::is_allowed`], for many files and many prefixes.
fn matcher_of(allowed: &[String]) -> impl Fn(&str) -> bool {
    let prefixes: BTreeSet<&str> = included(allowed).collect();
    let parts: Vec<&str> = excluded(allowed).collect();
    move |file| {
        let mut ends = file.match_indices('/').map(|(slash, _)| slash + 1).chain([0, file.len()]);
        ends.any(|end| prefixes.contains(&file[..end])) && !parts.iter().any(|part| contains(part, file))
    }
}

fn patterns(places: &[Value]) -> Vec<Pattern> {
    if places.is_empty() {
        return vec![Pattern::new(WITHOUT_PLACES)];
    }
    let written = places.iter().flat_map(|place| [&place["path"], &place["leavers"]["path"], &place["record"]["path"]]);
    written.filter_map(Value::as_str).collect::<BTreeSet<_>>().into_iter().map(pattern).collect()
}

/// Patterns by the names before their first star. So a file is compared with few of them.
#[derive(Debug)]
struct Patterns(BTreeMap<String, Vec<Pattern>>);

impl Patterns {
    fn new(patterns: impl IntoIterator<Item = Pattern>) -> Self {
        let mut by_start: BTreeMap<String, Vec<Pattern>> = BTreeMap::new();
        for pattern in patterns {
            let names = Vec::from_iter(pattern.as_str().split('/').take_while(|name| !name.contains('*')));
            let start = names.join("/");
            by_start.entry(start).or_default().push(pattern);
        }
        Self(by_start)
    }

    /// Those that can match this file, or a folder above it.
    fn near(&self, file: &str) -> impl Iterator<Item = &Pattern> {
        let ends = file.match_indices('/').map(|(slash, _)| slash).chain([0, file.len()]);
        ends.filter_map(move |end| self.0.get(&file[..end])).flatten()
    }

    fn cover(&self, file: &str) -> bool {
        self.near(file).any(|pattern| pattern.covers_path(file))
    }
}

/// An allowed file in which a job could set a value.
pub struct ValueFile {
    path: String,
    /// It has the tag of an image, or the version of a chart.
    has_version: bool,
}

impl ValueFile {
    /// Sorted by their paths.
    pub fn all(checkout: &Checkout, allowed: &[String]) -> Vec<Self> {
        let has_format =
            |path: &str| edits::Format::of(path).is_some() || [".env", "VERSION", "Dockerfile"].iter().any(|end| path.ends_with(*end));
        let is_allowed = matcher_of(allowed);
        let paths = checkout.paths.iter().filter(|path| has_format(path) && check_path(path).is_ok() && is_allowed(path));
        let has_version = |path: &str| checkout.text(path).is_ok_and(|text| !deployed::keys(path, &text).is_empty());
        paths.map(|path| Self { path: path.clone(), has_version: has_version(path) }).collect()
    }
}

/// `paths` and `except` of the rules. They name whole folders, so a new service needs no new rule.
#[derive(Debug)]
pub struct DeployPaths {
    pub paths: Vec<String>,
    pub except: Vec<String>,
}

impl DeployPaths {
    pub fn of(allowed: &[String], places: &[Value], with_persons: &[String], files: &[ValueFile]) -> Self {
        let mut closed: Vec<Pattern> = patterns(places).into_iter().map(|place| with_its_folder(place, files)).collect();
        closed.extend(with_persons.iter().map(Pattern::new));
        let by_start = Patterns::new(closed.iter().cloned());
        let is_open = |path: &str| {
            if path.ends_with('/') {
                return !closed.iter().any(|pattern| pattern.matches_below(path));
            }
            !by_start.near(path).any(|pattern| pattern.matches_path(path))
        };
        let open_files: BTreeSet<&str> = files.iter().map(|file| file.path.as_str()).filter(|path| is_open(path)).collect();

        let has_open_file = |folder: &str| folder.ends_with('/') && starting_with(&open_files, folder).next().is_some();

        let mut paths = BTreeSet::new();
        for prefix in included(allowed) {
            if prefix.is_empty() {
                // In a rule, a star in a name would match other files.
                paths.extend(open_files.iter().map(|path| top_of(path)).filter(|top| !top.contains('*')));
            } else if has_open_file(prefix) || is_open(prefix) {
                paths.insert(prefix);
            }
        }
        paths.retain(|path| Slip::in_pattern(path).is_none() && !path.starts_with('!'));

        let needed = closed.iter().filter(|pattern| {
            let start = pattern.as_str().split(['/', '*']).next().unwrap_or_default();
            starting_with(&paths, start).any(|path| reaches(pattern, path))
        });
        let except: BTreeSet<String> = needed.map(|pattern| without_slips(pattern.as_str())).collect();
        Self { paths: paths.into_iter().map(str::to_owned).collect(), except: except.into_iter().collect() }
    }

    /// Says for a file whether the rules allow it.
    pub fn matcher(&self) -> impl Fn(&str) -> bool {
        let [paths, except] =
            [&self.paths, &self.except].map(|all| Patterns::new(all.iter().map(|one| Pattern::new(one.trim_end_matches('/')))));
        move |file| paths.cover(file) && !except.cover(file)
    }
}

fn starting_with<'p>(paths: &BTreeSet<&'p str>, start: &str) -> impl Iterator<Item = &'p str> {
    paths.range::<str, _>((Bound::Included(start), Bound::Unbounded)).copied().take_while(move |path| path.starts_with(start))
}

/// The rules refuse some signs that the name of a file can have. With stars in their place, an exception still covers the file.
fn without_slips(exception: &str) -> String {
    if Slip::in_pattern(exception).is_none() {
        return exception.to_owned();
    }
    let mut pattern = String::new();
    for c in exception.chars() {
        if c.is_ascii_alphanumeric() || "/.*_".contains(c) {
            pattern.push(c);
        } else if !pattern.ends_with('*') {
            pattern.push('*');
        }
    }
    pattern
}

/// Whether the pattern matches this file, or can match a file below this folder.
fn reaches(pattern: &Pattern, path: &str) -> bool {
    if path.ends_with('/') { pattern.matches_below(path) } else { pattern.matches_path(path) }
}

/// The file's first folder, or the file itself.
fn top_of(path: &str) -> &str {
    path.split_inclusive('/').next().unwrap_or(path)
}

/// In a folder such as `teams/`, a file of another name or format may give access too. So all of it is closed, unless it has deploys.
fn with_its_folder(place: Pattern, files: &[ValueFile]) -> Pattern {
    let Some((folder, name)) = place.as_str().rsplit_once('/') else { return place };
    let folder = folder.trim_end_matches("/**");
    let has_any_name = name.starts_with("*.") || name == "*";
    if !has_any_name || folder == "**" {
        return place;
    }

    let whole = Pattern::new(format!("{folder}/**"));
    let start = folder.split('*').next().unwrap_or_default();
    let first = files.partition_point(|file| file.path.as_str() < start);
    let mut near = files[first..].iter().take_while(|file| file.path.starts_with(start));
    let has_deploys = near.any(|file| file.has_version && whole.matches_path(&file.path) && !place.matches_path(&file.path));
    if has_deploys { place } else { whole }
}

/// Matches all files of a place's path, and perhaps more.
fn pattern(path: &str) -> Pattern {
    let mut stars = String::new();
    let mut rest = path;
    while let Some((before, after)) = rest.split_once('{') {
        let (capture, after) = after.split_once('}').unwrap_or((after, ""));
        stars += before;
        if capture.contains("**") || capture.contains('/') {
            stars.truncate(stars.rfind('/').map_or(0, |slash| slash + 1));
            stars += "**/";
        }
        stars.push('*');
        rest = after;
    }
    Pattern::new(stars + rest)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_file_whose_name_looks_like_a_slip_still_gets_its_exception() {
        let file = "apps/{{name}}/a - b.yaml".to_owned();
        let shop = ValueFile { path: "apps/shop.yaml".to_owned(), has_version: true };

        let found = DeployPaths::of(&["apps/".to_owned()], &[], std::slice::from_ref(&file), &[shop]);

        assert_eq!(found.except, ["apps/*name*/a*b.yaml"]);
        let allows = found.matcher();
        assert!(allows("apps/shop.yaml") && !allows(&file));
    }

    #[test]
    fn no_path_covers_a_file_with_accesses() {
        let files = ["access/db/ann.yaml", "apps/shop/owners.yaml", "apps/shop/values.yaml", "apps/teams/db.yaml", "top.yaml"]
            .map(|path| ValueFile { path: path.to_owned(), has_version: path.ends_with("values.yaml") });
        for (allowed, place, paths, except) in [
            ("apps/ new/ teams/ !apps/ci/", Some("teams/{target_key}.yaml"), "apps/ new/", ""),
            ("", None, "apps/ top.yaml", ""),
            ("apps/", Some("apps/teams/{target_key}.yaml"), "apps/", "apps/teams/**"),
            ("apps/", Some("apps/{target_key}.yaml"), "apps/", "apps/*.yaml"),
            ("apps/", Some("apps/{target_key}/owners.yaml"), "apps/", "apps/*/owners.yaml"),
            ("apps/", Some("{target_key:**}/owners.yaml"), "apps/", "**/*/owners.yaml"),
            ("apps/ top.yaml", Some("{target_key:**}.yaml"), "", ""),
            ("apps/ top.yaml", Some("top.yaml"), "apps/", ""),
        ] {
            let allowed: Vec<String> = allowed.split(' ').map(String::from).collect();
            let places = Vec::from_iter(place.map(|path| json!({ "path": path })));
            let found = DeployPaths::of(&allowed, &places, &[], &files);
            assert_eq!([found.paths.join(" "), found.except.join(" ")], [paths, except], "{place:?}");
        }
    }
}
