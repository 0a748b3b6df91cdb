//! Finds the rules with approvals that miss their target by a typing error. A later rule would give that target away.

use edits::{distance, folded};

use super::stored::RuleSet;
use super::{Pattern, Rule};
use crate::ids::TargetKey;
use crate::state::Action;

/// Numbered names, such as eu1 and eu2, are similar on purpose.
fn differ_by_a_slip(one: &str, other: &str) -> bool {
    let [one, other] = [one, other].map(folded);
    let without_digits = |name: &str| name.replace(|letter: char| letter.is_ascii_digit(), "");
    distance(&one, &other) == 1 && without_digits(&one) != without_digits(&other)
}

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
                && differ_by_a_slip(typed.as_str(), target)
        };
        let earlier = self.rules.rules.iter().take_while(|rule| rule.name != allowing.name);
        earlier.filter(is_stricter).filter(|rule| !Pattern::any_name(&rule.targets, target)).find_map(|rule| {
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
