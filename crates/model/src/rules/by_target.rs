//! Finds the rules of a target, so that a list of all targets does not compare each of them with each rule.

use std::collections::BTreeMap;

use edits::folded;

use super::{Rule, name_in_rules};
use crate::ids::TargetKey;

/// The numbers of the rules, by the folded text that their patterns have before the first star.
#[derive(Debug, Clone, Default)]
pub(super) struct ByTarget(BTreeMap<String, Vec<usize>>);

impl ByTarget {
    pub fn of(rules: &[Rule]) -> Self {
        let mut index = Self::default();
        for (number, rule) in rules.iter().enumerate() {
            for pattern in &rule.targets {
                let mut start = folded(pattern.as_str());
                start.truncate(start.find('*').unwrap_or(start.len()));
                index.0.entry(start).or_default().push(number);
            }
        }
        index
    }

    /// Those of the indexed rules that have this target, in their order.
    pub fn find<'r>(&self, rules: &'r [Rule], target: &TargetKey) -> Vec<&'r Rule> {
        let name = folded(name_in_rules(target));
        let starts = (0..=name.len()).filter_map(|length| name.get(..length));
        let mut numbers: Vec<usize> = starts.filter_map(|start| self.0.get(start)).flatten().copied().collect();
        numbers.sort_unstable();
        numbers.dedup();
        numbers.into_iter().map(|number| &rules[number]).filter(|rule| rule.has_target(target)).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn it_finds_the_rules_of_a_target_once_and_in_their_order() {
        let patterns: [&[&str]; 8] =
            [&["Team-1"], &["*"], &["team-*", "team-1"], &["*-1"], &["team-10"], &["t*0"], &["default"], &["Straße*"]];
        let rule =
            |(number, targets): (usize, &&[&str])| json!({ "name": number.to_string(), "actions": [], "targets": targets, "callers": [] });
        let rules: Vec<Rule> = serde_json::from_value(patterns.iter().enumerate().map(rule).collect()).expect("rules");
        let index = ByTarget::of(&rules);
        for (target, names) in [("TEAM-1", "0123"), ("team-10", "1245"), ("team", "1"), ("default-in:apps", "16"), ("strasse-é", "17")] {
            let found = index.find(&rules, &TargetKey::parse(target).expect("a target"));
            assert_eq!(String::from_iter(found.iter().map(|rule| rule.name.as_str())), names, "{target}");
        }
    }
}
