//! Reads the rules file, and reports all its problems at once.

mod members;
mod mention;
mod slips;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::groups::PREFIX;
use super::{Callers, Group, KeyPattern, Pattern, Rule, Rules, SELF, distinct, only_self};
use crate::ids::SubjectId;
use crate::moment::Span;
use crate::no_target::NO_TARGET;
use crate::state::Action;
use members::{Members, list, text};

const FILE_BYTES_MAX: usize = 256 * 1024;
/// Aliases repeat their values, and each admission reads the result.
const EXPANDED_BYTES_MAX: usize = 4 * FILE_BYTES_MAX;
const NAME_BYTES_MAX: usize = 64;
const APPROVALS_MAX: u8 = 3;
const BREAK_GLASS_LONGEST: Span = Span(86_400);

impl Rules {
    /// # Errors
    /// One sentence for each problem, with the name of its rule.
    pub fn parse(yaml: &str) -> Result<Self, Vec<String>> {
        if yaml.len() > FILE_BYTES_MAX {
            return Err(vec![format!("the file has {} bytes, and {FILE_BYTES_MAX} are allowed", yaml.len())]);
        }
        let Value::Object(mut top) = read(yaml)? else {
            return Err(vec!["the file has no key rules; start it with the line \"rules:\", followed by a list".to_owned()]);
        };
        // Such keys only hold anchors.
        top.retain(|name, _| !name.starts_with("x-") && !name.starts_with('.'));
        if let Some(problem) = excess(&top) {
            return Err(vec![problem]);
        }
        let unquoted = edits::unquoted(yaml);
        let in_readers = slips::find(&top, &unquoted);
        let mut file = Members::new(top);
        let readers = file.optional("readers", |value| list(value, reader)).unwrap_or_default();
        let written = file.required("rules", |value| list(value, |rule| Ok(rule.clone()))).unwrap_or_default();
        file.add_unless_wrong(in_readers);
        let mut problems = file.problems();
        let mut rules = Vec::new();
        let mut names = BTreeSet::new();
        for (at, written) in written.into_iter().enumerate() {
            let name = written.get("name").and_then(|name| rule_name(name).ok());
            let (rule, mut own) = rule(written, &unquoted);
            if name.as_ref().is_some_and(|name| !names.insert(name.to_lowercase())) {
                own.push("an earlier rule has the same name".to_owned());
            }
            let label = name.unwrap_or_else(|| format!("no. {}", at + 1));
            problems.extend(own.iter().map(|problem| format!("rule {label}: {problem}")));
            rules.extend(rule);
        }
        problems.extend(slips::evaded_approvals(&rules));
        problems.extend(slips::approvals_evaded_by_target(&rules));
        let rules = Self { readers, rules };
        problems.extend(excess(&rules));
        if problems.is_empty() { Ok(rules) } else { Err(problems) }
    }
}

/// The problem of rules that are too large, as they are written or as they are stored.
fn excess(rules: &impl serde::Serialize) -> Option<String> {
    let is_too_large = serde_json::to_string(rules).is_ok_and(|text| text.len() > EXPANDED_BYTES_MAX);
    is_too_large.then(|| format!("with their aliases replaced, the rules have more than {EXPANDED_BYTES_MAX} bytes"))
}

/// Whole numbers and booleans become texts.
fn read(yaml: &str) -> Read<Value> {
    fn with_texts(value: Value) -> Value {
        match value {
            Value::Array(items) => items.into_iter().map(with_texts).collect(),
            Value::Object(members) => members.into_iter().map(|(key, value)| (key, with_texts(value))).collect(),
            Value::Bool(_) | Value::Number(_) if !value.is_f64() => value.to_string().into(),
            other => other,
        }
    }
    edits::settings(yaml, edits::Format::Yaml).map(with_texts).map_err(|why| {
        let why = why.to_string();
        let is_pattern = !why.contains("aliases replaced") && (why.contains("alias") || why.contains("anchor"));
        vec![if is_pattern { why + "; put a pattern that starts with * in quotes" } else { why }]
    })
}

/// The rule is complete only if there is no problem.
fn rule(written: Value, unquoted: &BTreeSet<String>) -> (Option<Rule>, Vec<String>) {
    let Value::Object(written) = written else {
        return (None, vec![format!("{written} is not a rule; write the keys name, actions, targets and callers")]);
    };
    let is_short = is_short_form(&written);
    let slips = slips::find(&written, unquoted);
    let mut members = Members::new(written);
    let name = members.required("name", rule_name).unwrap_or_default();
    let actions = |value: &Value| list(value, action);
    let (actions, targets, usual_subjects) = if is_short {
        let actions = members.optional("actions", actions).unwrap_or_else(|| vec![Action::Change]);
        let targets = members.optional("targets", patterns).unwrap_or_else(|| vec![Pattern::new(NO_TARGET)]);
        (actions, targets, vec![Pattern::new("*")])
    } else {
        let actions = members.required("actions", actions).unwrap_or_default();
        (actions, members.required("targets", patterns).unwrap_or_default(), only_self())
    };
    let mut rule = Rule {
        name,
        actions,
        targets,
        callers: members.required("callers", |value| list(value, callers)).unwrap_or_default(),
        subjects: members.optional("subjects", |value| list(value, subject)).unwrap_or(usual_subjects),
        roles: members.optional("roles", patterns).unwrap_or_default(),
        attributes: members.optional("attributes", attributes).unwrap_or_default(),
        paths: members.optional("paths", |value| list(value, path)).unwrap_or_default(),
        except: members.optional("except", |value| list(value, path)).unwrap_or_default(),
        keys: members.optional("keys", |value| list(value, key)).unwrap_or_default(),
        requires: members.optional("requires", patterns).unwrap_or_default(),
        longest: members.optional("longest", span),
        needs_reason: members.optional("needs_reason", flag).unwrap_or_default(),
        approvers: members.optional("approvers", |value| list(value, approver)).unwrap_or_default(),
        approver_groups: Vec::new(),
        approvals: members.optional("approvals", approvals),
        decide_within: members.optional("decide_within", span),
        review_every: members.optional("review_every", span),
        break_glass: members.optional("break_glass", flag).unwrap_or_default(),
        hold: members.optional("hold", flag).unwrap_or_default(),
        mention: members.optional("mention", |value| list(value, mention::read)).unwrap_or_default(),
    };
    members.add_unless_wrong(slips);
    let groups: BTreeSet<SubjectId> = rule.approvers.iter().filter(|name| name.as_str().starts_with(PREFIX)).cloned().collect();
    rule.approvers.retain(|name| !groups.contains(name));
    rule.approver_groups = groups.into_iter().map(Group).collect();
    // A member that could not be read has its own problem, and is not reported as missing.
    let conflicts = conflicts(&rule).into_iter().filter(|(about, _)| !members.is_wrong(about));
    let conflicts: Vec<String> = conflicts.map(|(_, problem)| problem).collect();
    (Some(rule), [members.problems(), conflicts].concat())
}

/// A rule only for changes, without `targets`. It is for each subject.
fn is_short_form(written: &Map<String, Value>) -> bool {
    let is_for_changes = match written.get("actions") {
        Some(actions) => list(actions, action).is_ok_and(|actions| actions == [Action::Change]),
        None => written.contains_key("paths"),
    };
    is_for_changes && !written.contains_key("targets")
}

/// Members that do not fit together. Each problem comes with the member that it is about.
fn conflicts(rule: &Rule) -> Vec<(&'static str, String)> {
    let mut problems = Vec::new();
    let mut check = |is_wrong: bool, about: &'static str, problem: &str| problems.extend(is_wrong.then(|| (about, problem.to_owned())));
    let needed = usize::from(rule.needed());
    let persons = distinct(rule.approvers.iter()).len();
    check(
        rule.actions.contains(&Action::Change) && rule.paths.is_empty(),
        "paths",
        "the action change needs paths: the files that it may write",
    );
    check(!rule.except.is_empty() && rule.paths.is_empty(), "paths", "except needs paths: it takes files out of them");
    check(!rule.keys.is_empty() && rule.paths.is_empty(), "paths", "keys needs paths: the files that have these keys");
    check(rule.hold && !rule.actions.contains(&Action::Change), "actions", "hold needs the action change");
    if rule.break_glass {
        let is_listed =
            |callers: &Callers| matches!(callers, Callers::Group(_)) || matches!(callers, Callers::Person(name) if name.is_literal());
        let is_short = rule.longest.is_some_and(|longest| longest <= BREAK_GLASS_LONGEST);
        check(!is_short, "longest", "a break-glass rule needs longest, and it must be at most 24h");
        check(needed > 0, "approvals", "a break-glass rule cannot wait for approvals; remove approvals");
        check(
            !rule.callers.iter().all(is_listed),
            "callers",
            "a break-glass rule must list its callers as person:NAME or group:NAME, without *",
        );
        check(
            rule.actions.contains(&Action::Change),
            "actions",
            "a break-glass rule cannot allow the action change, because a change has no end",
        );
    } else if !rule.has_approvers() {
        check(needed > 0, "approvers", &format!("approvals is {needed}, but there are no approvers"));
    } else if rule.approver_groups.is_empty() {
        check(needed > persons, "approvers", &format!("approvals is {needed}, but the number of different approvers is {persons}"));
    }
    problems
}

/// The result of reading a member. The error has one text for each problem.
type Read<T> = Result<T, Vec<String>>;

fn wrong<T>(problem: String) -> Read<T> {
    Err(vec![problem])
}

fn rule_name(value: &Value) -> Read<String> {
    let name = text(value)?;
    if name.len() <= NAME_BYTES_MAX && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte)) {
        return Ok(name.to_owned());
    }
    wrong(format!("{name:?} is not valid; use 1 to {NAME_BYTES_MAX} of the characters A-Z a-z 0-9 . _ -"))
}

fn action(value: &Value) -> Read<Action> {
    let name = text(value)?;
    Action::from_name(&name.to_lowercase()).ok_or_else(|| vec![format!("{name:?} is not an action; write grant, revoke or change")])
}

fn patterns(value: &Value) -> Read<Vec<Pattern>> {
    list(value, |item| text(item).map(Pattern::new))
}

fn subject(value: &Value) -> Read<Pattern> {
    match text(value)? {
        name if name.eq_ignore_ascii_case("everyone") => wrong("everyone is only for callers; write \"*\" for all subjects".to_owned()),
        name => Ok(Pattern::new(if name.eq_ignore_ascii_case(SELF) { SELF } else { name })),
    }
}

/// A path starts at the root of the repository. A slash at its end means all files below the folder.
fn path(value: &Value) -> Read<Pattern> {
    let written = text(value)?;
    if written.starts_with('!') {
        return wrong(format!("{written:?} takes no file out, because ! has no meaning; list the file in except"));
    }
    let path = if written.ends_with('/') { format!("{written}**") } else { written.to_owned() };
    let path = path.trim_start_matches("./").trim_start_matches('/');
    if path.contains('\\') || path.split('/').any(|part| matches!(part, "" | "." | "..")) {
        return wrong(format!("{written:?} matches no file; write a path such as apps/shop/**"));
    }
    Ok(Pattern::new(path))
}

fn key(value: &Value) -> Read<KeyPattern> {
    let written = text(value)?;
    KeyPattern::parse(written).map_err(|why| vec![format!("{written:?} is no key: {why}")])
}

fn attributes(value: &Value) -> Read<BTreeMap<String, Vec<Pattern>>> {
    let Some(written) = value.as_object().filter(|written| !written.is_empty()) else {
        return wrong("write each name with its allowed values, such as {team: [\"*\"]}".to_owned());
    };
    members::all(written.iter().map(|(name, values)| match patterns(values) {
        _ if name == "role" => wrong("the allowed roles belong into the key roles".to_owned()),
        Ok(values) => Ok((name.clone(), values)),
        Err(problems) => Err(problems.iter().map(|problem| format!("{name}: {problem}")).collect()),
    }))
    .map(BTreeMap::from_iter)
}

fn callers(value: &Value) -> Read<Callers> {
    let only_member = value.as_object().filter(|members| members.len() == 1).and_then(|members| members.iter().next());
    let written = match only_member {
        Some((kind, written)) if kind == "claims" => return claims(written),
        // With a space after the colon, YAML reads `group: admins` as a map.
        Some((kind, name)) => format!("{kind}:{}", text(name)?),
        None => text(value)?.to_owned(),
    };
    let (kind, name) = written.split_at(written.find(':').unwrap_or(written.len()));
    match Callers::try_from(Value::String(kind.to_lowercase() + name)).map_err(|why| vec![why])? {
        Callers::Group(name) | Callers::Token(name) if name.contains('*') => wrong(format!("{written:?} has a *; write the exact name")),
        callers => Ok(callers),
    }
}

/// An issuer such as a CI service signs tokens for all its customers, so `iss` alone would name all of them.
fn claims(value: &Value) -> Read<Callers> {
    let claim = |(name, value): (&String, &Value)| match text(value) {
        Ok(text) => Ok((name.clone(), Pattern::new(text))),
        Err(problems) => wrong(format!("the claim {name}: {}", problems.concat())),
    };
    let claims = BTreeMap::from_iter(members::all(value.as_object().into_iter().flatten().map(claim))?);
    let restricts = |(name, pattern): (&String, &Pattern)| name != "iss" && pattern.as_str().chars().any(|c| c != '*');
    if !claims.get("iss").is_some_and(Pattern::is_literal) || !claims.iter().any(restricts) {
        return wrong(
            "claims needs iss with the exact issuer, and at least one more claim that is not \"*\", such as repository".to_owned(),
        );
    }
    Ok(Callers::Claims(claims))
}

fn reader(value: &Value) -> Read<Callers> {
    match callers(value)? {
        Callers::Owners => wrong("owners always see their own targets; to let one read everything, write person:NAME".to_owned()),
        readers => Ok(readers),
    }
}

/// A person, or `group:NAME`.
fn approver(value: &Value) -> Read<SubjectId> {
    if let Ok(Callers::Group(name)) = callers(value) {
        return SubjectId::parse(format!("{PREFIX}{name}")).map_err(|why| vec![format!("{name:?} is not a name: {}", why.rule)]);
    }
    let written = text(value)?;
    let name = written.strip_prefix("person:").unwrap_or(written);
    let kind = written.split(':').next().unwrap_or_default().to_lowercase();
    if written.matches('@').count() > 1 && written.contains([' ', ',', ';']) {
        return wrong(format!("{written:?} has several addresses; make each one an item of the list"));
    }
    if written.contains('*')
        || name.trim().starts_with(PREFIX)
        || ["everyone", "operators", "owners", "group", "token", "caller", SELF].contains(&kind.as_str())
    {
        return wrong(format!("{written:?} is neither one person nor one group; list each approver by name, or as group:NAME"));
    }
    SubjectId::parse(name).map_err(|why| vec![format!("{name:?} is not a name: {}", why.rule)])
}

fn approvals(value: &Value) -> Read<u8> {
    let number = text(value).ok().and_then(|text| text.parse().ok()).filter(|number| *number <= APPROVALS_MAX);
    number.ok_or_else(|| vec![format!("{value} is not a whole number from 0 to {APPROVALS_MAX}")])
}

fn span(value: &Value) -> Read<Span> {
    Span::parse(text(value)?).map_err(|why| vec![why])
}

fn flag(value: &Value) -> Read<bool> {
    match text(value)?.to_lowercase().as_str() {
        "true" | "yes" => Ok(true),
        "false" | "no" => Ok(false),
        other => wrong(format!("{other:?} is neither true nor false")),
    }
}
