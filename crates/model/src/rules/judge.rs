//! Finds the rule that decides about a request, or says why no rule allows it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use serde_json::{Map, Value};

use super::identity::text_of;
use super::{Callers, Identity, Pattern, Persons, Rule, Rules, SELF, UNLINKED};
use crate::codes::RefusalCode;
use crate::ids::SubjectId;
use crate::moment::Moment;
use crate::no_target::is_no_target;
use crate::request::Request;
use crate::state::Action;

const ROLE: &str = "role";
/// Most rules that one refusal names.
const NAMED_MAX: usize = 3;
/// Most targets that one refusal names.
const TARGETS_MAX: usize = 10;

/// A request, completed with the attributes and the end that its access keeps, and the time at which it is judged.
#[derive(Debug, Clone)]
pub struct JudgedRequest<'r> {
    pub request: &'r Request,
    pub now: Moment,
    /// The links of the requester, the subject and the approvers.
    pub persons: &'r Persons,
}

impl<'r> JudgedRequest<'r> {
    pub fn of(request: &'r Request, now: Moment) -> Self {
        Self { request, now, persons: &UNLINKED }
    }
}

/// The first condition of a rule that a request does not meet. A later one means that the rule is nearer to the request.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mismatch {
    Action,
    Target,
    Caller(String),
    Subject(String),
    Content(String),
}

impl Display for Mismatch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Action => f.write_str("is for other actions"),
            Self::Target => f.write_str("is for other targets"),
            Self::Caller(why) | Self::Subject(why) | Self::Content(why) => f.write_str(why),
        }
    }
}

/// Why the rules refuse a request. It quotes only the rules and the names in the request, so it tells nothing about a stored access.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Denial {
    pub code: Option<RefusalCode>,
    pub reason: String,
}

impl Rules {
    /// The first rule that allows the request.
    pub fn judge(&self, identity: &Identity, asked: &JudgedRequest<'_>) -> Result<&Rule, Denial> {
        let request = asked.request;
        let mut near = Vec::new();
        for rule in &self.rules {
            match self.mismatch(rule, identity, asked) {
                // This is no condition: without a reason, a request must not reach a later rule.
                None if rule.needs_reason && request.reason.is_none() => {
                    let reason = format!("the rule {} needs a reason; say why you ask", rule.name);
                    return Err(Denial { code: Some(RefusalCode::NeedsReason), reason });
                }
                None => return rule.if_decidable(identity, asked).map_err(|reason| Denial { code: None, reason }),
                Some(Mismatch::Action | Mismatch::Target) => {}
                Some(mismatch) => near.push((rule, mismatch)),
            }
        }

        let has_rule_for_target = near.iter().any(|(_, mismatch)| !matches!(mismatch, Mismatch::Caller(_)));
        let own_targets = if has_rule_for_target { None } else { self.other_targets(identity, request) };
        if own_targets.is_some() {
            // A rule of other callers for all targets also fits a mistyped target.
            near.retain(|(rule, _)| !is_any(&rule.targets));
        }

        let nearest = near.iter().map(|(_, mismatch)| mismatch).max().map(std::mem::discriminant);
        let named = near.iter().filter(|(_, mismatch)| Some(std::mem::discriminant(mismatch)) == nearest).take(NAMED_MAX);
        let reasons = self
            .of_several_rules(identity, asked)
            .unwrap_or_else(|| named.map(|(rule, mismatch)| format!("; the rule {} {mismatch}", rule.name)).collect());
        let targets = own_targets.map(|targets| format!(", who may ask for {targets}")).unwrap_or_default();
        let is_unnamed = request.action == Action::Change && is_no_target(request.target.as_str());
        let target = if is_unnamed { String::new() } else { format!(" of {}", request.target) };
        let reason = format!("no rule allows this {}{target} by {}{targets}{reasons}", request.action, identity.name());

        let is_for_operators = !has_rule_for_target && near.iter().all(|(rule, _)| rule.callers == [Callers::Operators]);
        Err(Denial { code: is_for_operators.then_some(RefusalCode::NoRuleForTarget), reason })
    }

    /// The targets of the rules that let this caller ask for this action, in words. `None`: there is no such rule.
    fn other_targets(&self, identity: &Identity, request: &Request) -> Option<String> {
        let is_own = |rule: &&Rule| {
            rule.actions.contains(&request.action)
                && rule.break_glass == request.is_break_glass
                // To own the requested target does not make the caller an owner of this rule's targets.
                && rule.callers.iter().any(|callers| callers.include(identity, || false))
        };
        let targets: BTreeSet<&str> = self.rules.iter().filter(is_own).flat_map(|rule| &rule.targets).map(Pattern::as_str).collect();

        match targets.len() {
            0 => None,
            1 => Some(format!("the target {}", listed(targets))),
            2..=TARGETS_MAX => Some(format!("the targets {}", listed(targets))),
            count => Some(format!("the targets {} and {} more", listed(targets.iter().take(TARGETS_MAX)), count - TARGETS_MAX)),
        }
    }

    /// Whether each rule says the same about both files. The subject of a change usually begins with its path.
    pub fn treat_alike(&self, path: &str, other: &str) -> bool {
        let names = |rule: &Rule, path: &str| (rule.has_path(path), Pattern::any_name(&rule.subjects, &format!("{path}:")));
        self.rules.iter().all(|rule| names(rule, path) == names(rule, other))
    }

    /// The end of the refusal of a change whose files are all allowed, but not by one rule.
    fn of_several_rules(&self, identity: &Identity, asked: &JudgedRequest<'_>) -> Option<String> {
        let request = asked.request;
        if request.action != Action::Change {
            return None;
        }
        let mut open: Vec<&Rule> = self.open_to(identity, request.action, &request.target).collect();
        open.retain(|rule| rule.wrong_urgency(request).is_none());
        let writes = request.change.as_ref()?.writes();
        let mut first_files = BTreeMap::new();
        let mut seen = BTreeSet::new();
        let paths = writes.files.iter().map(|file| &file.path).chain(writes.edits.iter().map(|file| &file.path));
        for path in paths.filter(|path| seen.insert(*path)) {
            // The subject of a change of one file usually begins with its path.
            let has_subject = |rule: &Rule| {
                rule.has_subject(identity.person.as_ref(), &request.subject, asked.persons)
                    || Pattern::any_name(&rule.subjects, &format!("{path}:"))
            };
            let has_keys = |rule: &Rule| rule.wrong_keys(request, |file| file == path.as_str()).is_none();
            let rule = open.iter().find(|rule| rule.has_path(path) && has_subject(rule) && has_keys(rule))?;
            first_files.entry(rule.name.as_str()).or_insert(path);
        }
        if first_files.len() < 2 {
            return None;
        }
        let each = listed(first_files.iter().map(|(rule, path)| format!("the rule {rule} allows {path:?}")));
        Some(format!("; {each}, but one rule must allow all files of a request; send one request for each rule"))
    }

    /// `None`: the request meets all conditions of the rule.
    pub fn mismatch(&self, rule: &Rule, identity: &Identity, asked: &JudgedRequest<'_>) -> Option<Mismatch> {
        match rule.mismatch(identity.person.as_ref(), asked) {
            Some(other @ (Mismatch::Action | Mismatch::Target)) => Some(other),
            _ if !self.names(rule, identity, asked.request.action, &asked.request.target) => {
                let lacks_person = identity.person.is_none() && rule.callers.contains(&Callers::Everyone);
                let note = if lacks_person { " (everyone means each signed-in person, and this caller is not one)" } else { "" };
                Some(Mismatch::Caller(format!("is for {}{note}", listed(&rule.callers))))
            }
            other => other,
        }
    }
}

impl Rule {
    /// Checks all conditions except `callers`.
    pub fn mismatch(&self, requester: Option<&SubjectId>, asked: &JudgedRequest<'_>) -> Option<Mismatch> {
        let request = asked.request;
        if !self.actions.contains(&request.action) {
            return Some(Mismatch::Action);
        }
        if !self.has_target(&request.target) {
            return Some(Mismatch::Target);
        }
        if !self.has_subject(requester, &request.subject, asked.persons) {
            let whom =
                |subject: &Pattern| if subject.as_str() == SELF { "the caller's own access".to_owned() } else { subject.to_string() };
            return Some(Mismatch::Subject(format!("is only for {}", listed(self.subjects.iter().map(whom)))));
        }
        let mut why = self.wrong_urgency(request).or_else(|| self.wrong_paths(request)).or_else(|| self.wrong_keys(request, |_| true));
        if why.is_none() && request.action == Action::Grant {
            why = self.wrong_attributes(&request.attributes).or_else(|| self.wrong_end(asked));
        }
        why.map(Mismatch::Content)
    }

    pub fn has_subject(&self, requester: Option<&SubjectId>, subject: &SubjectId, persons: &Persons) -> bool {
        let is_own = requester.is_some_and(|person| persons.are_one(person.as_str(), subject.as_str()));
        let names = persons.names_of(subject);
        let has_name = |pattern: &Pattern| names.iter().any(|name| pattern.matches_name(name.as_str()));
        self.subjects.iter().any(|pattern| if pattern.as_str() == SELF { is_own } else { has_name(pattern) })
    }

    pub fn has_path(&self, path: &str) -> bool {
        self.paths.iter().any(|pattern| pattern.matches_path(path)) && self.exception_for(path).is_none()
    }

    fn exception_for(&self, path: &str) -> Option<&Pattern> {
        self.except.iter().find(|pattern| pattern.covers_path(path))
    }

    fn wrong_urgency(&self, request: &Request) -> Option<String> {
        match (self.break_glass, request.is_break_glass) {
            (true, false) => Some("is only for break-glass requests".into()),
            (false, true) => Some("is not for break-glass requests".into()),
            _ if request.order.hold && !self.hold => Some("has no hold: true, so it allows no hold".into()),
            _ => None,
        }
    }

    fn wrong_paths(&self, request: &Request) -> Option<String> {
        let writes = request.change.as_ref()?.writes();
        if self.paths.is_empty() {
            return Some("allows no request with its own \"change\"".into());
        }
        // A revoke never waits, so its own change would evade the approval.
        if request.action == Action::Revoke && self.needed() > 0 {
            return Some("needs approval, so it allows no revoke with its own \"change\"".into());
        }
        let mut paths = writes.files.iter().map(|file| &file.path).chain(writes.edits.iter().map(|file| &file.path));
        let outside = paths.find(|path| !self.has_path(path))?;
        if let Some(exception) = self.exception_for(outside) {
            return Some(format!("does not allow {outside:?}, because it has {exception} in except"));
        }
        Some(format!("allows only the paths {}, and not {outside:?}", listed(&self.paths)))
    }

    fn wrong_attributes(&self, attributes: &Map<String, Value>) -> Option<String> {
        let has_role = match attributes.get(ROLE).filter(|role| !role.is_null()) {
            Some(role) => is_among(role, &self.roles),
            // Without a role, the places choose one.
            None => self.roles.is_empty() || is_any(&self.roles),
        };
        if !has_role {
            return Some(if self.roles.is_empty() {
                "allows no role".into()
            } else {
                format!("needs one of the roles {}", listed(&self.roles))
            });
        }
        let mut others = attributes.iter().filter(|(name, value)| *name != ROLE && !value.is_null());
        others.any(|(name, value)| !self.attributes.get(name).is_some_and(|allowed| is_among(value, allowed))).then(|| {
            let allowed: String = self.attributes.iter().map(|(name, values)| format!(" and {name} ({})", listed(values))).collect();
            format!("allows no attributes other than the role{allowed}")
        })
    }

    fn wrong_end(&self, asked: &JudgedRequest<'_>) -> Option<String> {
        let longest = self.longest?;
        let ends_in_time = asked.request.end(asked.now).is_some_and(|end| end <= asked.now.plus(longest));
        (!ends_in_time).then(|| format!("needs an end within {longest}"))
    }

    /// Refuses at once a request that could never get its approvals, or that its requester could approve.
    fn if_decidable(&self, identity: &Identity, asked: &JudgedRequest<'_>) -> Result<&Self, String> {
        let request = asked.request;
        if request.action == Action::Revoke || self.needed() == 0 {
            return Ok(self);
        }
        if !self.knows_requester(identity) {
            return Err(format!(
                "the rule {} needs approval by another person, but your token names no person; sign in with `muster login`, or give a \
                 program its own name in the callers of that rule, such as token:portal",
                self.name
            ));
        }
        let possible = self.approvers_of(identity.name(), &request.subject, asked.persons).len();
        if possible >= usize::from(self.needed()) || !self.approver_groups.is_empty() {
            return Ok(self);
        }
        Err(format!(
            "the rule {} has too few approvers: it needs {}, and has {possible} other than the requester and the subject",
            self.name,
            self.needed()
        ))
    }
}

fn is_any(patterns: &[Pattern]) -> bool {
    patterns.iter().any(|pattern| pattern.as_str() == "*")
}

/// Each item of a list must be allowed. Only `*` allows an object. Letter case counts, because a file may have `admin` and `Admin`.
fn is_among(value: &Value, allowed: &[Pattern]) -> bool {
    match value {
        _ if is_any(allowed) => true,
        Value::Array(items) => !items.is_empty() && items.iter().all(|item| is_among(item, allowed)),
        other => text_of(other).is_some_and(|text| allowed.iter().any(|pattern| pattern.matches_text(&text))),
    }
}

pub(super) fn listed(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}
