//! Finds valid rules that do not have the effect that their author expects.

use model::no_target::NO_TARGET;
use model::rules::{Reach, Rule, Rules, SELF, gitea_warnings, unmet};
use model::state::Action;

/// `branch` is empty if the places are not known.
pub fn warnings(rules: &Rules, branch: &[Reach]) -> Vec<String> {
    let mut found = unmet(rules, branch);
    found.extend(rules.mistaken_teams());
    for (at, rule) in rules.rules.iter().enumerate() {
        if let Some(later) = rules.rules[at + 1..].iter().find(|later| evades_approval(rule, later)) {
            found.push(format!(
                "a change with --target evades the approval of the rule {}, because the rule {} allows its files for other targets; \
                 give both the same targets",
                rule.name, later.name
            ));
        }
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

/// Whether the later rule lets the same callers change the same files at once, if they name a target.
fn evades_approval(rule: &Rule, later: &Rule) -> bool {
    let is_without_target = |rule: &Rule| rule.targets.iter().all(|target| target.as_str() == NO_TARGET);
    let are_for_changes = rule.actions.contains(&Action::Change) && later.actions.contains(&Action::Change);
    let shares_callers = later.callers.iter().any(|callers| rule.callers.contains(callers));
    let shares_files = rule.paths.iter().any(|path| later.has_path(path.as_str()));

    let needs_less = rule.needed() > later.needed();
    are_for_changes && needs_less && shares_callers && shares_files && is_without_target(rule) && !is_without_target(later)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_rule_with_approvers_before_a_rule_for_all_targets_gets_a_warning() {
        let count = |more: &str| {
            let first = "{name: a, paths: envs/prod/, callers: everyone, approvers: bob}";
            let rules = Rules::parse(&format!("rules: [{first}, {{name: b, paths: envs/, callers: everyone, {more}}}]")).expect("valid");
            warnings(&rules, &[]).len()
        };
        let all_targets = "actions: change, targets: '*', subjects: '*'";
        assert_eq!([count(""), count(all_targets), count(&format!("{all_targets}, except: envs/prod/"))], [0, 1, 0]);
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
