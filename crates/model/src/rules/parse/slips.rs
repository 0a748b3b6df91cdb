//! Finds the slips by which a rules file would allow more than its author means.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::no_target::NO_TARGET;
use crate::rules::{Callers, Rule};
use crate::slips::{Slip, sentences};
use crate::state::Action;

type Find = fn(&str) -> Option<Slip>;

/// The name of a group, a claim or an attribute can have braces, commas and dashes.
const FIELDS: [(&str, Find); 11] = [
    ("targets", Slip::in_pattern),
    ("paths", Slip::in_pattern),
    ("except", Slip::in_pattern),
    ("requires", Slip::in_pattern),
    ("roles", Slip::in_pattern),
    ("subjects", Slip::in_key),
    ("keys", Slip::in_key),
    ("attributes", Slip::in_text),
    ("callers", in_caller),
    ("readers", in_caller),
    ("approvers", Slip::in_text),
];

fn in_caller(text: &str) -> Option<Slip> {
    let has_choices = text.split('{').skip(1).any(|rest| rest.split_once('}').is_some_and(|(inside, _)| inside.contains(',')));
    if has_choices { Some(Slip::Braces) } else { Slip::in_text(text) }
}

/// Each slip with the name of its field.
pub fn find(written: &Map<String, Value>, unquoted: &BTreeSet<String>) -> Vec<(&'static str, String)> {
    let mut found = Vec::new();
    for (name, in_text) in FIELDS {
        let Some(value) = written.get(name) else { continue };
        let slip = |text: &str| in_text(text).or_else(|| Slip::in_yaml(text, unquoted));
        found.extend(sentences(value, &slip).into_iter().map(|problem| (name, problem)));
    }
    found
}

/// A request with one more key does not fit a rule with `keys`. A later rule must not allow that request with fewer approvals.
pub fn evaded_approvals(rules: &[Rule]) -> Vec<String> {
    let mut problems = Vec::new();
    for (at, rule) in rules.iter().enumerate().filter(|(_, rule)| !rule.keys.is_empty()) {
        let has_files = |one: &Rule, other: &Rule| one.paths.iter().any(|path| other.has_path(path.as_str()));
        let evades = |later: &&Rule| {
            let is_easier = later.keys.is_empty() && later.needed() < rule.needed();
            let shares_callers = later.callers.iter().any(|callers| *callers == Callers::Everyone || rule.callers.contains(callers));
            is_easier && shares_callers && (has_files(rule, later) || has_files(later, rule))
        };
        if let Some(later) = rules[at + 1..].iter().find(evades) {
            problems.push(format!(
                "rule {}: the later rule {} allows the same keys with fewer approvals, if a request has one more key; give it keys too",
                rule.name, later.name
            ));
        }
    }
    problems
}

/// A change with a target does not fit a rule without one. A later rule must not allow that change with fewer approvals.
pub fn approvals_evaded_by_target(rules: &[Rule]) -> Vec<String> {
    let mut problems = Vec::new();
    for (at, rule) in rules.iter().enumerate() {
        if let Some(later) = rules[at + 1..].iter().find(|later| evades_by_target(rule, later)) {
            problems.push(format!(
                "rule {}: a change with --target evades its approval, because the rule {} allows its files for other targets; \
                 give both the same targets",
                rule.name, later.name
            ));
        }
    }
    problems
}

fn evades_by_target(rule: &Rule, later: &Rule) -> bool {
    let is_without_target = |rule: &Rule| rule.targets.iter().all(|target| target.as_str() == NO_TARGET);
    let are_for_changes = rule.actions.contains(&Action::Change) && later.actions.contains(&Action::Change);
    let shares_callers = later.callers.iter().any(|callers| rule.callers.contains(callers));
    let shares_files = rule.paths.iter().any(|path| later.has_path(path.as_str()));

    let needs_less = rule.needed() > later.needed();
    are_for_changes && needs_less && shares_callers && shares_files && is_without_target(rule) && !is_without_target(later)
}
