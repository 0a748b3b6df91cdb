//! The paths of the first rules for changes. A change of a file with accesses would evade the approval of a grant.

use std::collections::BTreeSet;

use model::paths::{check_path, included, is_allowed};
use model::rules::Pattern;
use serde_json::Value;

/// Where a partition without places keeps its accesses.
const WITHOUT_PLACES: &str = "access/**";

/// The allowed files among these that no place covers.
pub fn outside_places(allowed: &[String], places: &[Value], files: BTreeSet<String>) -> Vec<String> {
    let of_places = patterns(places);
    let is_open = |file: &String| is_allowed(file, allowed) && check_path(file).is_ok();
    files.into_iter().filter(|file| is_open(file) && !of_places.iter().any(|path| path.matches_path(file))).collect()
}

fn patterns(places: &[Value]) -> Vec<Pattern> {
    if places.is_empty() {
        return vec![Pattern::new(WITHOUT_PLACES)];
    }
    let written = places.iter().flat_map(|place| [&place["path"], &place["leavers"]["path"], &place["record"]["path"]]);
    written.filter_map(Value::as_str).map(pattern).collect()
}

/// The allowed folders. If a folder can have files with accesses or persons, only the parts that have its other `files`.
pub fn without_accesses(allowed: &[String], places: &[Value], with_persons: &[String], files: &[String]) -> Vec<String> {
    let mut of_accesses = patterns(places);
    of_accesses.extend(with_persons.iter().map(Pattern::new));
    let is_free = |part: &str| {
        let is_folder = part.is_empty() || part.ends_with('/');
        !of_accesses.iter().any(|path| if is_folder { path.matches_below(part) } else { path.matches_path(part) })
    };
    let is_free_name =
        |name: &str| !of_accesses.iter().any(|path| Pattern::new(path.as_str().rsplit('/').next().unwrap_or_default()).matches_name(name));
    let has_format =
        |file: &str| edits::Format::of(file).is_some() || [".env", "VERSION", "Dockerfile"].iter().any(|end| file.ends_with(*end));
    let has_values = |file: &str| has_format(file) && check_path(file).is_ok() && is_allowed(file, allowed);
    let mut paths = BTreeSet::new();
    for prefix in included(allowed) {
        if is_free(prefix) {
            paths.insert(prefix.to_owned());
            continue;
        }
        // In a rule, a star in a name would match other files.
        for file in files.iter().filter(|file| file.starts_with(prefix) && !file.contains('*') && is_free(file) && has_values(file)) {
            let folders: Vec<&str> = file.match_indices('/').map(|(at, _)| &file[..=at]).filter(|one| one.starts_with(prefix)).collect();
            let name = file.rsplit('/').next().unwrap_or_default();
            paths.insert(match (folders.iter().find(|folder| is_free(folder)), folders.first()) {
                (Some(free), _) => (*free).to_owned(),
                (None, Some(top)) if is_free_name(name) => format!("{top}**/{name}"),
                (None, _) => file.clone(),
            });
        }
    }
    paths.into_iter().collect()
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
    fn no_path_covers_a_file_with_accesses() {
        let files =
            ["access/db/ann.yaml", "apps/shop/owners.yaml", "apps/shop/values.yaml", "apps/teams/db.yaml", "top.yaml"].map(String::from);
        for (allowed, place, expected) in [
            ("apps/ new/ teams/ !apps/ci/", Some("teams/{target_key}.yaml"), "apps/ new/"),
            ("", None, "apps/ top.yaml"),
            ("apps/", Some("apps/teams/{target_key}.yaml"), "apps/shop/"),
            ("apps/", Some("apps/{target_key}/owners.yaml"), "apps/**/db.yaml apps/**/values.yaml"),
            ("apps/", Some("{target_key:**}/owners.yaml"), "apps/**/db.yaml apps/**/values.yaml"),
            ("apps/ top.yaml", Some("{target_key:**}.yaml"), ""),
            ("apps/ top.yaml", Some("top.yaml"), "apps/"),
        ] {
            let allowed: Vec<String> = allowed.split(' ').map(String::from).collect();
            let places = Vec::from_iter(place.map(|path| json!({ "path": path })));
            assert_eq!(without_accesses(&allowed, &places, &[], &files).join(" "), expected, "{place:?}");
        }
    }
}
