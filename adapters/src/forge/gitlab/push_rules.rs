//! Push rules (GitLab Premium): reports before the first round what they require of every commit.

use serde::Deserialize;

use super::repository::{Repository, if_readable};
use crate::forge::ForgeResult;

#[derive(Debug, Default, Deserialize)]
struct Rules {
    commit_message_regex: Option<String>,
    commit_message_negative_regex: Option<String>,
    branch_name_regex: Option<String>,
    author_email_regex: Option<String>,
    reject_unsigned_commits: Option<bool>,
    reject_non_dco_commits: Option<bool>,
}

impl Repository<'_> {
    /// The requirements of the push rules, in full sentences. GitLab Free has no push rules, and some tokens may not read them.
    pub async fn push_rule_problems(&self) -> ForgeResult<Vec<String>> {
        Ok(required(&if_readable(self.get("read the push rules", "push_rule").await)?.unwrap_or_default()))
    }
}

fn required(rules: &Rules) -> Vec<String> {
    let pattern = |given: &Option<String>| given.clone().filter(|pattern| !pattern.is_empty());
    let mut problems = Vec::new();
    let mut must = |what: &str, pattern: Option<String>| {
        if let Some(pattern) = pattern {
            problems.push(format!("A push rule of the project requires that {what} {pattern:?}; GitLab refuses other pushes."));
        }
    };
    must("commit messages match", pattern(&rules.commit_message_regex));
    must("commit messages do not match", pattern(&rules.commit_message_negative_regex));
    must("branch names match", pattern(&rules.branch_name_regex));
    must("the e-mail address of the user of Muster's token matches", pattern(&rules.author_email_regex));
    must("commit messages have the line", (rules.reject_non_dco_commits == Some(true)).then(|| "Signed-off-by: NAME <ADDRESS>".into()));
    if rules.reject_unsigned_commits == Some(true) {
        problems.push(
            "A push rule of the project refuses unsigned commits; it accepts commits from the API only if GitLab signs them itself."
                .to_owned(),
        );
    }
    problems
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use serde_json::json;

    use super::*;

    #[test]
    fn only_push_rules_that_are_set_are_reported() {
        let of = |rules| required(&serde_json::from_value(rules).unwrap());
        assert_eq!(
            of(json!({"commit_message_regex": "", "branch_name_regex": null, "reject_unsigned_commits": false})),
            Vec::<String>::new()
        );
        let all = of(json!({"commit_message_regex": "JIRA-\\d+", "reject_non_dco_commits": true, "reject_unsigned_commits": true}));
        assert!(all.len() == 3 && all[0].contains("JIRA-") && all[1].contains("Signed-off-by") && all[2].contains("unsigned"), "{all:?}");
    }
}
