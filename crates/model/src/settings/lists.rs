//! Checks the settings `labels`, `reviewers`, `generated_paths` and `no_access`. Every problem is one sentence.

use super::forms::cut;
use crate::access_layout::AccessLayout;
use crate::paths;
use crate::portable::folded;

const LABELS_MAX: usize = 20;
/// GitHub's limit, which is the lowest.
const LABEL_CHARACTERS_MAX: usize = 50;
/// GitHub's limit for one pull request.
const REVIEWERS_MAX: usize = 15;
const REVIEWER_BYTES_MAX: usize = 255;
/// So many of the longest paths fit into the column.
const GENERATED_MAX: usize = 30;
const NO_ACCESS_MAX: usize = 200;

fn too_many(setting: &str, list: &[String], most: usize) -> Option<String> {
    (list.len() > most).then(|| format!("{setting} has {} entries; the limit is {most}", list.len()))
}

/// GitLab separates labels by commas.
pub(super) fn wrong_labels(labels: &[String]) -> Vec<String> {
    let is_label = |label: &str| {
        (1..=LABEL_CHARACTERS_MAX).contains(&label.chars().count())
            && label.trim() == label
            && !label.contains(|c: char| c == ',' || c.is_control())
    };
    let wrong = labels.iter().filter(|label| !is_label(label)).map(|label| {
        format!(
            "labels: {:?} is not one label of 1 to {LABEL_CHARACTERS_MAX} characters, without commas and without spaces at its ends",
            cut(label)
        )
    });
    wrong.chain(too_many("labels", labels, LABELS_MAX)).collect()
}

pub(super) fn wrong_reviewers(reviewers: &[String]) -> Vec<String> {
    let is_name = |name: &str| !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b"_.-".contains(&b));
    let is_reviewer = |reviewer: &str| reviewer.len() <= REVIEWER_BYTES_MAX && reviewer.splitn(2, '/').all(is_name);
    let wrong = reviewers.iter().filter(|reviewer| !is_reviewer(reviewer)).map(|reviewer| {
        format!("reviewers: {:?} is neither one account on the forge, such as ann, nor one team, such as acme/platform", cut(reviewer))
    });
    wrong.chain(too_many("reviewers", reviewers, REVIEWERS_MAX)).collect()
}

pub(super) fn wrong_generated(prefixes: &[String], layout: &AccessLayout) -> Vec<String> {
    let wrong = prefixes.iter().filter_map(|prefix| match prefix.contains('*') {
        true => Some(format!("{:?} is a pattern; give a folder with / at its end, or one file", cut(prefix))),
        false => paths::check_generated(prefix.strip_suffix('/').unwrap_or(prefix)).err(),
    });
    let mut problems: Vec<String> = wrong.map(|why| format!("generated_paths: {why}")).collect();
    if problems.is_empty()
        && let Some(prefix) = generated_with_accesses(prefixes, layout)
    {
        problems.push(format!("generated_paths: {:?} can contain accesses, which only requests may change in a batch", cut(prefix)));
    }
    problems.extend(too_many("generated_paths", prefixes, GENERATED_MAX));
    problems
}

pub(super) fn wrong_no_access(prefixes: &[String]) -> Vec<String> {
    let is_path = |prefix: &str| {
        let path = prefix.strip_suffix('/').unwrap_or(prefix);
        paths::check_names(path).is_ok() && !path.contains('*') && path.split('/').all(|part| !matches!(part, "" | "." | ".."))
    };
    let wrong = prefixes.iter().filter(|prefix| !is_path(prefix));
    let wrong =
        wrong.map(|prefix| format!("no_access: {:?} is neither a folder, such as votes/, nor a file, such as docs/team.yaml", cut(prefix)));
    wrong.chain(too_many("no_access", prefixes, NO_ACCESS_MAX)).collect()
}

/// A generated path that can contain a file of the layout. For a folder, only the fixed start of each place's path counts.
pub fn generated_with_accesses<'p>(prefixes: &'p [String], layout: &AccessLayout) -> Option<&'p str> {
    let places = layout.places();
    let starts: Vec<String> = places.fixed_starts().iter().map(|start| folded(start)).collect();
    prefixes.iter().map(String::as_str).find(|prefix| {
        if !prefix.ends_with('/') {
            return places.is_source(prefix, None);
        }
        let folder = folded(prefix);
        starts.iter().any(|start| start.starts_with(&folder) || folder.starts_with(start))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(text: &str) -> [String; 1] {
        [text.to_owned()]
    }

    #[test]
    fn a_generated_path_is_no_file_of_the_ci_the_rules_or_the_accesses() {
        let layout = AccessLayout { path_template: "org/access/{target_key}/{subject_id}.json".into(), listing: None };
        let control =
            ["", "/", "../x/", ".github/", ".github/workflows/x.yml", "ci/Jenkinsfile", "muster-rules.yaml", "muster-places.yaml"];
        for bad in control.into_iter().chain(["org/", "Org/Access/", "org/access/db/", "org/access/db/ann.json", "rendered/*"]) {
            assert_eq!(wrong_generated(&one(bad), &layout).len(), 1, "{bad:?}");
        }
        for good in ["rendered/", "Chart.lock", "org/rendered/", "org/access/index.md"] {
            assert_eq!(wrong_generated(&one(good), &layout), [""; 0], "{good:?}");
        }
    }

    #[test]
    fn a_control_file_below_a_generated_folder_is_not_generated() {
        let prefixes = ["rendered/", "Chart.lock", ""].map(String::from);
        for generated in ["rendered/mail.yaml", "rendered/a/b.yaml", "Chart.lock"] {
            assert!(paths::is_generated(generated, &prefixes), "{generated}");
        }
        let control = ["rendered/.gitlab-ci.yml", "rendered/CODEOWNERS", "rendered/muster-rules.yaml", "rendered/Muster-Places.yaml"];
        for other in control.into_iter().chain(["rendered/../x", "rendered", "rendered2/x", "Chart.lock/x", "apps/x.yaml"]) {
            assert!(!paths::is_generated(other, &prefixes), "{other}");
        }
    }

    #[test]
    fn each_label_and_each_reviewer_is_one_name() {
        assert!(wrong_labels(&one("team::platform ü")).is_empty() && wrong_reviewers(&one("acme/platform")).is_empty());
        for bad in ["", "a,b", " a", "a\nb", &"x".repeat(256)] {
            assert_eq!((wrong_labels(&one(bad)).len(), wrong_reviewers(&one(bad)).len()), (1, 1), "{bad:?}");
        }
        for bad in ["@ann", "a/b/c", "acme/"] {
            assert_eq!(wrong_reviewers(&one(bad)).len(), 1, "{bad:?}");
        }
    }
}
