//! Decides which files a request may change.

use std::collections::BTreeSet;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::ids::{SubjectId, TargetKey};
use crate::invisible::is_refused_in_path;
use crate::portable::folded;

/// Longest path, in bytes: the width of `request_path.path`.
pub const PATH_BYTES_MAX: usize = 1024;

/// Most folders above a file. A round keeps and reads the path of each.
const FOLDERS_MAX: usize = 64;

/// An old and a new path.
pub type Move = (String, String);

/// RFC 3986's unreserved characters stay as they are; everything else in an id is encoded.
const ENCODED_IN_PATHS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Most bytes in one part of an encoded path. File systems accept no longer names, so a repository with a longer one could not be cloned.
pub const NAME_BYTES_MAX: usize = 255;

/// The file into which `muster init` writes the places.
pub const PLACES_FILE: &str = "muster-places.yaml";

/// The file in which a team declares its services and environments.
pub const SERVICES_FILE: &str = "muster-services.yaml";

/// Files and folders that decide which code runs, who may approve, or what a promotion writes. No request may change them, at any depth.
/// The names are in lower case. A name that ends with a dot stands for every extension. Names that begin with `.git` are refused
/// separately, including the files of GitLab and GitHub.
const CONTROL_FILES: [&str; 29] = [
    crate::rules::FILE,
    SERVICES_FILE,
    "codeowners",
    "jenkinsfile",
    "jenkinsfile.",
    ".appveyor.",
    "appveyor.",
    ".azure-pipelines",
    ".azure-pipelines.",
    "azure-pipelines.",
    "bitbucket-pipelines.",
    ".buildkite",
    ".builds",
    ".build.yml",
    "buildspec.",
    ".circleci",
    ".cirrus.",
    "cloudbuild.",
    ".drone.",
    ".forgejo",
    ".harness",
    ".semaphore",
    ".semaphore.",
    ".teamcity",
    ".tekton",
    ".travis.",
    "wercker.",
    ".woodpecker",
    ".woodpecker.",
];

/// The last part of a path: `values.yaml` of `apps/web/values.yaml`.
pub fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn is_control_file(name: &str) -> bool {
    CONTROL_FILES.iter().any(|known| name == *known || (known.ends_with('.') && name.starts_with(known)))
}

/// Whether a CI reads this file, by its name.
pub fn is_ci_file(path: &str) -> bool {
    let path = path.to_ascii_lowercase();
    let is_of_ci = |name: &str| is_control_file(name) && ![crate::rules::FILE, SERVICES_FILE, "codeowners", ".forgejo"].contains(&name);
    let of_forges = [".gitlab-ci.", ".github/workflows/", ".gitea/workflows/", ".forgejo/workflows/"];
    path.split('/').any(is_of_ci) || of_forges.iter().any(|start| path.starts_with(start))
}

/// Checks that no part of a path is too long for file systems. Only files that are written need this check.
pub fn check_names(path: &str) -> Result<(), String> {
    match path.split('/').find(|part| part.len() > NAME_BYTES_MAX) {
        None => Ok(()),
        Some(part) => Err(format!(
            "path {:?} has a part of {} bytes, but the limit is {NAME_BYTES_MAX}; use a shorter name or id",
            path.chars().take(120).collect::<String>(),
            part.len()
        )),
    }
}

/// Checks the length of a path, and the number of its folders. Other work on a path can grow with the product of both.
pub fn check_size(path: &str) -> Result<(), String> {
    if path.len() > PATH_BYTES_MAX {
        return refusal(path, &format!("is longer than {PATH_BYTES_MAX} bytes"));
    }
    if folders_above(path).count() > FOLDERS_MAX {
        return refusal(path, &format!("has more than {FOLDERS_MAX} folders"));
    }
    Ok(())
}

fn refusal(path: &str, rule: &str) -> Result<(), String> {
    Err(format!("path {:?} {rule}", path.chars().take(120).collect::<String>()))
}

/// Checks the form of one path; the error says which rule it breaks.
pub fn check_path(path: &str) -> Result<(), String> {
    check_size(path)?;
    let refuse = |rule: &str| refusal(path, rule);
    if path.is_empty() {
        return refuse("is empty");
    }
    if path.starts_with('/') {
        return refuse("is absolute; give it relative to the root of the repository");
    }
    if path.chars().any(|c| c.is_control() || is_refused_in_path(c)) {
        return refuse("contains a control or invisible character");
    }
    if path.contains('\\') {
        return refuse("contains a backslash");
    }
    for part in path.split('/') {
        let lower = part.to_ascii_lowercase();
        match part {
            "" => return refuse("has an empty component"),
            "." | ".." => return refuse("has a component . or .."),
            _ if part.ends_with(' ') || part.ends_with('.') => return refuse("has a component that ends with a space or a dot"),
            _ if lower.starts_with(".git") || lower.starts_with("git~") => return refuse("has a component that begins with .git"),
            _ if is_control_file(&lower) => return refuse("names a file that controls pipelines or approvals"),
            _ => {}
        }
    }
    Ok(())
}

/// Whether the path is below one of the prefixes. A prefix names a folder and ends with `/`, or names one file, or is empty and allows
/// everything. A prefix such as `!apps/production/` excludes a part of another one.
pub fn is_allowed(path: &str, prefixes: &[String]) -> bool {
    let is_below = |prefix: &str| if prefix.is_empty() || prefix.ends_with('/') { path.starts_with(prefix) } else { path == prefix };
    included(prefixes).any(is_below) && !is_excluded(path, prefixes)
}

pub fn is_excluded(path: &str, prefixes: &[String]) -> bool {
    excluded(prefixes).any(|part| contains(part, path))
}

/// The parts that the prefixes exclude. Outside of all other prefixes, `!` is the first character of a name.
pub fn excluded(prefixes: &[String]) -> impl Iterator<Item = &str> {
    prefixes.iter().filter_map(|prefix| prefix.strip_prefix('!')).filter(move |part| prefixes.iter().any(|outer| contains(outer, part)))
}

pub fn included(prefixes: &[String]) -> impl Iterator<Item = &str> {
    let excludes = move |prefix: &str| prefix.strip_prefix('!').is_some_and(|part| prefixes.iter().any(|outer| contains(outer, part)));
    prefixes.iter().map(String::as_str).filter(move |prefix| !excludes(prefix))
}

/// Whether `inner` is `outer` or lies below it, on a system that ignores letter case.
pub fn contains(outer: &str, inner: &str) -> bool {
    outer.is_empty() || format!("{}/", folded(inner)).starts_with(&format!("{}/", folded(outer.trim_end_matches('/'))))
}

/// A folder or a file that both lists of prefixes include.
pub fn overlap<'p>(one: &'p [String], other: &'p [String]) -> Option<&'p str> {
    let is_in = |part: &str, prefixes: &[String]| included(prefixes).any(|outer| contains(outer, part)) && !is_excluded(part, prefixes);
    included(one).chain(included(other)).find(|part| is_in(part, one) && is_in(part, other))
}

/// The prefixes that are left without these folders, and the prefixes of the folders. Parts that were excluded stay excluded.
pub fn divide(prefixes: &[String], folders: &[String]) -> Result<(Vec<String>, Vec<String>), String> {
    if let Some(folder) = folders.iter().find(|folder| !is_allowed(folder, prefixes)) {
        return Err(format!("{folder:?} does not lie below its allowed_prefixes {prefixes:?}"));
    }
    let moves = |part: &&str| folders.iter().any(|folder| contains(folder, part));
    let mut own: Vec<String> = folders.to_vec();
    let mut rest: Vec<String> = included(prefixes).filter(|part| !moves(part)).map(String::from).collect();
    let holes: Vec<&String> = folders.iter().filter(|folder| rest.iter().any(|outer| contains(outer, folder))).collect();
    excluded(prefixes).for_each(|part| if moves(&part) { &mut own } else { &mut rest }.push(format!("!{part}")));
    rest.extend(holes.into_iter().map(|folder| format!("!{folder}")));
    Ok((rest, own))
}

/// Checks a prefix that an operator sets.
pub fn check_prefix(prefix: &str) -> Result<(), String> {
    if prefix.is_empty() {
        return Ok(());
    }
    check_path(prefix.strip_suffix('/').unwrap_or(prefix)).map_err(|why| format!("allowed prefix {prefix:?}: {why}"))
}

/// Whether others may change this file on a batch's branch. Never true for a file of the CI, the rules or the places.
pub fn is_generated(path: &str, generated_paths: &[String]) -> bool {
    let is_below = |prefix: &String| if prefix.ends_with('/') { path.starts_with(prefix) } else { path == prefix };
    generated_paths.iter().any(is_below) && check_generated(path).is_ok()
}

/// Checks that a file, or a folder without its final slash, can be generated.
pub(crate) fn check_generated(path: &str) -> Result<(), String> {
    check_path(path)?;
    if path.split('/').any(|part| part.eq_ignore_ascii_case(PLACES_FILE)) {
        return Err(format!("path {path:?} names the file of the places"));
    }
    Ok(())
}

/// An id as a part of a path.
pub fn encoded(id: &str) -> String {
    utf8_percent_encode(id, ENCODED_IN_PATHS).to_string()
}

/// The path of a request without `change`: the template with both ids percent-encoded.
pub fn from_template(template: &str, subject: &SubjectId, target: &TargetKey) -> String {
    // The template is read only once, so a placeholder inside an id is not replaced.
    let mut path = String::with_capacity(template.len());
    let mut rest = template;
    while let Some(at) = rest.find('{') {
        path.push_str(&rest[..at]);
        rest = &rest[at..];
        let id = [("{subject_id}", subject.as_str()), ("{target_key}", target.as_str())];
        match id.into_iter().find(|(mark, _)| rest.starts_with(mark)) {
            Some((mark, value)) => {
                path.extend(utf8_percent_encode(value, ENCODED_IN_PATHS));
                rest = &rest[mark.len()..];
            }
            None => {
                path.push('{');
                rest = &rest[1..];
            }
        }
    }
    path.push_str(rest);
    path
}

/// Paths with every folder above them. Two paths touch when they are equal, or one is a folder of the other.
#[derive(Debug, Default)]
pub struct PathSet {
    paths: BTreeSet<String>,
    folders: BTreeSet<String>,
}

impl PathSet {
    /// Whether the path touches a path of the set.
    pub fn touches(&self, path: &str) -> bool {
        self.paths.contains(path) || self.folders.contains(path) || folders_above(path).any(|folder| self.paths.contains(folder))
    }

    pub fn insert(&mut self, path: &str) {
        self.folders.extend(folders_above(path).map(str::to_owned));
        self.paths.insert(path.to_owned());
    }
}

/// Each folder of the path, the outermost first.
pub fn folders_above(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('/').map(|(at, _)| &path[..at])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dangerous_paths_are_refused() {
        for bad in [
            "",
            "/etc/passwd",
            "a//b",
            "a/",
            "../x",
            "a/../b",
            "./a",
            ".gitlab-ci.yml",
            "a/.GIT/config",
            "access/.gitattributes",
            "CODEOWNERS",
            "docs/codeowners",
            "Jenkinsfile",
            "ci/jenkinsfile.prod",
            "access/.woodpecker.yml",
            ".woodpecker/build.yaml",
            ".Travis.yaml",
            "azure-pipelines.yml",
            "a\nb",
            "a\u{0}b",
            "a\\b",
            "a\u{202e}b",
            ".g\u{200b}it/x",
            "git~1/x",
            "a /b",
            "a./b",
            &"x".repeat(1025),
        ] {
            assert!(check_path(bad).is_err(), "{bad:?}");
        }
        for good in [
            "access/a.json",
            "a",
            "travis.yml",
            "woodpecker",
            "jenkinsfiles",
            "a-b/c_d/e.yaml",
            "größe/x.json",
            "a/..b/c",
            "\u{2764}\u{fe0f}.yaml",
        ] {
            assert_eq!(check_path(good), Ok(()), "{good:?}");
        }
    }

    #[test]
    fn each_part_of_a_path_has_at_most_255_bytes() {
        let named = |bytes: usize| format!("access/{}/x", "é".repeat(bytes / 2) + &"x".repeat(bytes % 2));
        assert_eq!((check_names(&named(255)), check_names(&named(256)).is_err()), (Ok(()), true));
        // Each of these characters is written as three.
        let subject = |count: usize| SubjectId::parse("@".repeat(count)).expect("valid");
        let path = |count| from_template("access/{target_key}/{subject_id}", &subject(count), &TargetKey::parse("t").expect("valid"));
        assert_eq!((check_names(&path(85)), check_names(&path(86)).is_err()), (Ok(()), true));
    }

    #[test]
    fn an_id_is_one_component_of_the_path() {
        let subject = SubjectId::parse("team/ops@x:1+2").expect("valid");
        let target = TargetKey::parse("{subject_id}".replace(['{', '}'], "")).expect("valid");
        assert_eq!(
            from_template("access/{target_key}/{subject_id}.json", &subject, &target),
            "access/subject_id/team%2Fops%40x%3A1%2B2.json"
        );
        assert_eq!(from_template("{x}/{subject_id}", &subject, &target), "{x}/team%2Fops%40x%3A1%2B2");
    }

    #[test]
    fn equal_and_nested_paths_conflict() {
        let touches = |a: &str, b: &str| {
            let mut set = PathSet::default();
            set.insert(a);
            set.touches(b)
        };
        assert!(touches("a/b", "a/b") && touches("a", "a/b") && touches("a/b/c", "a/b"));
        assert!(!touches("a/b", "a/bc") && !touches("a/b", "a/c") && !touches("a/b", "b"));
    }

    fn list(text: &str) -> Vec<String> {
        text.split(' ').map(String::from).collect()
    }

    #[test]
    fn folders_overlap_if_they_are_nested_or_differ_only_by_letter_case() {
        for (one, other, shared) in [
            ("a/", "a/", Some("a/")),
            ("a/", "x/ a/b/", Some("a/b/")),
            ("", "a/b.yaml", Some("a/b.yaml")),
            ("Ärzte/", "a\u{308}rzte/x/", Some("a\u{308}rzte/x/")),
            ("a", "a/b/", Some("a/b/")),
            ("a/ !a/b/c/", "a/b/", Some("a/b/")),
            ("a/ !a/b/", "a/ !a/b/", Some("a/")),
            ("a/", "ab/ a.yaml", None),
            ("a/ !a/b/", "a/b/c/ a/B/", None),
            (" !a/", "a/ !a/b/", None),
        ] {
            let one = list(one);
            let other = list(other);
            assert_eq!((overlap(&one, &other), overlap(&other, &one).is_some()), (shared, shared.is_some()), "{one:?} {other:?}");
        }
        assert!(
            is_allowed("!old/x", &list("a/ !old/")) && !is_allowed("a/B/x", &list("a/ !a/b/")) && !is_allowed("!a/b/x", &list("a/ !a/b/"))
        );
    }

    #[test]
    fn a_division_gives_each_path_to_one_side() {
        let paths = ["a/x", "a/b/x", "a/b/c/x", "a/bc", "d/x", "e"];
        for (prefixes, folders) in [("a/ d/", "d/"), ("a/", "a/b/"), ("", "a/b/ e"), ("a/ !a/b/c/", "a/b/"), ("a/ a/b/ d/ !a/b/c/", "a/")] {
            let prefixes = list(prefixes);
            let folders = list(folders);
            let (rest, own) = divide(&prefixes, &folders).expect("its own folders");
            assert_eq!(overlap(&rest, &own), None, "{rest:?} {own:?}");
            for path in paths {
                let had = is_allowed(path, &prefixes);
                let moves = is_allowed(path, &folders);
                assert_eq!((is_allowed(path, &rest), is_allowed(path, &own)), (had && !moves, had && moves), "{path}: {rest:?} {own:?}");
            }
        }
        assert!(divide(&list("a/ !a/b/"), &list("a/b/")).is_err() && divide(&list("a/"), &list("A/b/")).is_err());
    }

    #[test]
    fn a_prefix_names_a_folder_or_one_file() {
        assert!(check_prefix("/a/").is_err() && check_prefix("../").is_err());
        assert!(check_prefix("access/").is_ok() && check_prefix("").is_ok());
        let one_file = ["OWNERS".to_owned()];
        assert!(check_prefix("OWNERS").is_ok() && is_allowed("OWNERS", &one_file));
        assert!(!is_allowed("OWNERS_ALIASES", &one_file) && !is_allowed("OWNERS/x", &one_file));
        assert!(is_allowed("access/x", &["access/".into()]) && !is_allowed("accessx/x", &["access/".into()]));
    }
}
