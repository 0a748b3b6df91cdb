//! Checks the texts of a partition's settings, each by itself. Every problem is one sentence.

use crate::ids::{BRANCH_ROOT, SubjectId, TargetKey};
use crate::paths;

const PROJECT_MAX: usize = 255;
const BRANCH_MAX: usize = 255;
/// One character less than the column, because the stored text begins with a slash if there is an entry template.
const TEMPLATE_MAX: usize = 511;
/// Most prefixes of one partition.
const PREFIXES_MAX: usize = 100;
/// Longest id; `@` takes three bytes in a path.
const LONGEST_ID: usize = 128;

pub(super) fn wrong_project(project: &str) -> Option<String> {
    let is_component = |part: &str| {
        part.bytes().all(|b| b.is_ascii_alphanumeric() || b"_.-".contains(&b))
            && part.bytes().next().is_some_and(|b| b.is_ascii_alphanumeric() || b == b'_')
            && !part.ends_with(['.', '-'])
            && !part.ends_with(".git")
    };
    let valid = project.len() <= PROJECT_MAX && project.contains('/') && project.split('/').all(is_component);
    (!valid).then(|| {
        format!(
            "project {:?} is not the path of a project, such as acme/access: at most {PROJECT_MAX} characters, without host or .git",
            cut(project)
        )
    })
}

/// Checks Git's own rules for the name of a branch.
pub(super) fn wrong_branch(branch: &str) -> Option<String> {
    let is_component = |part: &str| !part.is_empty() && !part.starts_with('.') && !part.ends_with(".lock");
    let valid = (1..=BRANCH_MAX).contains(&branch.len())
        && branch.bytes().all(|b| (b'!'..=b'~').contains(&b) && !b"~^:?*[\\".contains(&b))
        && !branch.starts_with('-')
        && !branch.ends_with('.')
        && !branch.contains("..")
        && !branch.contains("@{")
        && branch != "@"
        && branch.split('/').all(is_component);
    if !valid {
        return Some(format!("target_branch {:?} is not the name of a branch, such as main", cut(branch)));
    }
    branch
        .starts_with(BRANCH_ROOT)
        .then(|| format!("target_branch {branch:?} lies below {BRANCH_ROOT}, where Muster makes its own branches"))
}

pub(super) fn wrong_prefixes(prefixes: &[String]) -> Vec<String> {
    let mut problems: Vec<String> = prefixes.iter().filter_map(|prefix| paths::check_prefix(prefix).err()).collect();
    if prefixes.is_empty() {
        problems
            .push("allowed_prefixes is empty, so that no request could write anything; give at least one, such as [\"access/\"]".into());
    }
    if prefixes.len() > PREFIXES_MAX {
        problems.push(format!("allowed_prefixes has {} prefixes; the limit is {PREFIXES_MAX}", prefixes.len()));
    }
    problems
}

pub(super) fn wrong_template(template: &str, prefixes: &[String]) -> Vec<String> {
    let mut problems = Vec::new();
    let mut check = |wrong: bool, sentence: String| {
        if wrong {
            problems.push(sentence);
        }
    };
    let shown = cut(template);
    check(
        template.len() > TEMPLATE_MAX || !template.is_ascii(),
        format!("path_template {shown:?} is longer than {TEMPLATE_MAX} characters or not ASCII"),
    );
    for mark in ["{subject_id}", "{target_key}"] {
        check(!template.contains(mark), format!("path_template {shown:?} lacks {mark}, so that two requests would write the same file"));
    }
    let literal = template.replace("{subject_id}", "").replace("{target_key}", "");
    check(
        literal.contains(['{', '}']),
        format!("path_template {shown:?} contains a brace that belongs to neither {{subject_id}} nor {{target_key}}"),
    );
    for id in ["a".to_owned(), "@".repeat(LONGEST_ID)] {
        if let (Ok(subject), Ok(target)) = (SubjectId::parse(id.as_str()), TargetKey::parse(id.as_str()))
            && let Err(why) = paths::check_path(&paths::from_template(template, &subject, &target))
        {
            check(true, format!("path_template {shown:?} makes a path that no request may write: {why}"));
            break;
        }
    }
    // An encoded id contains no slash, so the text before the first id shows which folder the path is in.
    let head = template.split('{').next().unwrap_or_default();
    check(
        !prefixes.is_empty() && !paths::is_allowed(head, prefixes),
        format!(
            "path_template {shown:?} does not lie below any of the allowed_prefixes {prefixes:?} (command line: --allow); a prefix for a folder ends with /"
        ),
    );
    problems
}

pub(super) fn cut(text: &str) -> String {
    text.chars().take(120).collect()
}

const CHECKS_MAX: usize = 50;
const CHECK_CHARACTERS_MAX: usize = 255;

pub(super) fn wrong_checks(names: &[String]) -> Option<String> {
    use super::required_checks::NO_CHECKS;

    if names.len() > 1 && names.iter().any(|name| name == NO_CHECKS) {
        return Some(format!("{NO_CHECKS:?} in required_checks means that no check counts; send it alone, or leave it out"));
    }
    let is_name = |name: &String| {
        (1..=CHECK_CHARACTERS_MAX).contains(&name.chars().count()) && name.trim() == name && !name.contains(char::is_control)
    };
    (names.len() > CHECKS_MAX || !names.iter().all(is_name)).then(|| {
        format!(
            "required_checks takes up to {CHECKS_MAX} names of 1 to {CHECK_CHARACTERS_MAX} characters, without control characters and \
             without spaces at their ends"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn branches_and_projects_follow_the_rules_of_git_and_the_forge() {
        for bad in ["", "-x", "a..b", "a b", "a.lock", "a/.b", "a/", "/a", "a~1", "@", "a@{1}", "ä", "x."] {
            assert!(wrong_branch(bad).is_some(), "{bad:?}");
        }
        for good in ["main", "release/2.x", "feature-1", "a@b"] {
            assert_eq!(wrong_branch(good), None);
        }
        for bad in ["", "acme", "acme/", "/acme/x", "acme//x", "acme/x.git", "acme/x y", "../x", "acme/-x"] {
            assert!(wrong_project(bad).is_some(), "{bad:?}");
        }
        assert_eq!(wrong_project("acme/platform/access.v2"), None);
        let long = format!("access/{}/{{subject_id}}/{{target_key}}", "x".repeat(300));
        assert!(wrong_template(&long, &["access/".into()])[0].contains("longer than 1024 bytes"));
        assert_eq!(wrong_template("{target_key}/{subject_id}.json", &[String::new()]), Vec::<String>::new());
    }
}
