//! Finds the rules with approvals that miss their target by a typing error. A later rule would give that target away.

use super::missed_files::mistakes_in;
use super::stored::RuleSet;
use super::{Pattern, Rule};
use crate::ids::TargetKey;
use crate::state::Action;

impl RuleSet {
    /// Why `allowing` must not decide a grant for this target: an earlier rule with more approvals names a similar one, which no file has.
    pub fn missed_target(&self, allowing: &Rule, target: &str) -> Option<String> {
        if allowing.targets.iter().any(|own| own.is_literal() && own.matches_name(target)) {
            return None;
        }

        let is_stricter = |rule: &&Rule| {
            rule.actions.contains(&Action::Grant) && rule.break_glass == allowing.break_glass && rule.needed() > allowing.needed()
        };
        let is_slip = |typed: &&Pattern| {
            typed.is_literal()
                && TargetKey::parse(typed.as_str()).is_ok_and(|typed| self.lacks(&typed))
                && mistakes_in(typed.as_str(), target).is_some_and(|mistakes| mistakes > 0)
        };
        let earlier = self.rules.rules.iter().take_while(|rule| rule.name != allowing.name);
        earlier.filter(is_stricter).find_map(|rule| {
            let typed = rule.targets.iter().find(is_slip)?;
            Some(format!(
                "no file has the target {typed} of the rule {}, and the rule {} allows the similar {target} with fewer approvals; \
                 correct the first rule, or name {target} in the second",
                rule.name, allowing.name
            ))
        })
    }

    /// One sentence for each target of the branch that [`Self::missed_target`] closes.
    pub fn missed_targets(&self) -> Vec<String> {
        let mut found = Vec::new();
        for target in self.targets.iter().flat_map(|list| list.lines()).filter(|target| !target.is_empty()) {
            let allows = |rule: &&Rule| rule.actions.contains(&Action::Grant) && Pattern::any_name(&rule.targets, target);
            found.extend(self.rules.rules.iter().filter(allows).find_map(|rule| self.missed_target(rule, target)));
        }
        found
    }
}
