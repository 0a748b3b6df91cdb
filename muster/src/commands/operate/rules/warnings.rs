//! Finds valid rules that do not have the effect that their author expects.

use model::rules::{Reach, Rules, SELF, gitea_warnings, unmet};
use model::state::Action;

/// `branch` is empty if the places are not known.
pub fn warnings(rules: &Rules, branch: &[Reach]) -> Vec<String> {
    let mut found = unmet(rules, branch);
    found.extend(rules.mistaken_teams());
    for rule in &rules.rules {
        if rule.actions.contains(&Action::Change) && rule.subjects.iter().all(|subject| subject.as_str() == SELF) {
            found.push(format!("the rule {} allows a change only under the caller's own name; add subjects: ['*']", rule.name));
        }
        if rule.actions == [Action::Revoke] && rule.needed() > 0 {
            found.push(format!("the rule {} asks for approval, but a revoke never waits for one", rule.name));
        }
    }
    let allows = |action: Action| rules.rules.iter().any(|rule| rule.actions.contains(&action));
    if allows(Action::Grant) && !allows(Action::Revoke) {
        found.push("no rule allows a revoke, so no caller can end an access early".to_owned());
    }
    found.extend(gitea_warnings(rules.groups()).into_iter().map(|risk| format!("if people sign in at Gitea, {risk}")));
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_rule_with_approvers_before_a_rule_for_all_targets_is_not_valid() {
        let is_valid = |more: &str| {
            let first = "{name: a, paths: envs/prod/, callers: everyone, approvers: bob}";
            Rules::parse(&format!("rules: [{first}, {{name: b, paths: envs/, callers: everyone, {more}}}]")).is_ok()
        };
        let all_targets = "actions: change, targets: '*', subjects: '*'";
        assert_eq!([is_valid(""), is_valid(all_targets), is_valid(&format!("{all_targets}, except: envs/prod/"))], [true, false, true]);
    }

    #[test]
    fn a_rule_without_its_expected_effect_gets_a_warning() {
        for (members, words) in [
            ("actions: change, paths: a", "add subjects"),
            ("actions: revoke, approvers: bob", "never waits"),
            ("actions: [grant, revoke], approvers: 'acme:leads'", "write \"group:acme:leads\""),
            ("actions: [grant, revoke], approvers: '@acme/leads'", "\"group:acme/leads\", or on Gitea \"group:acme:leads\""),
            ("actions: [grant, revoke], approvers: 'group:leads'", "any Gitea user can join"),
            ("actions: grant", "no rule allows a revoke"),
        ] {
            let rules = Rules::parse(&format!("rules: [{{name: a, targets: db, callers: everyone, {members}}}]")).expect("valid");
            let found = warnings(&rules, &[]);
            assert!(found.len() == 1 && found[0].contains(words), "{members}: {found:?}");
        }
    }
}
