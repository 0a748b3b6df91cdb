//! Finds valid rules, and parts of them, that no request can meet.

use places::{Demands, Places};

use super::{Callers, FILE, Pattern, Rule, Rules, SELF};
use crate::access_layout::NO_ACCESSES;
use crate::ids::SubjectId;
use crate::paths;
use crate::settings::Settings;
use crate::state::Action;

/// What requests can write in one partition.
#[derive(Debug, Clone)]
pub struct Reach {
    /// `None`: it keeps no accesses.
    pub places: Option<Places>,
    pub allowed_prefixes: Vec<String>,
}

impl Reach {
    pub fn of(settings: &Settings) -> Self {
        let keeps_accesses = settings.listing.is_some() || settings.path_template != NO_ACCESSES;
        let places = keeps_accesses.then(|| settings.places());
        Self { places, allowed_prefixes: settings.allowed_prefixes.clone() }
    }
}

/// One sentence for each finding. `branch` has the open partitions that share the rules; it is empty if they are not known.
///
/// A finding is certain. So where a pattern leaves a doubt, there is none.
pub fn unmet(rules: &Rules, branch: &[Reach]) -> Vec<String> {
    let mut found = Vec::new();
    for (at, rule) in rules.rules.iter().enumerate() {
        let mut reasons = hidden(rule, &rules.rules[..at]);
        reasons.extend(without_callers(rule, rules));
        reasons.extend(without_approvers(rule));
        reasons.extend(rule.paths.iter().filter_map(|path| unwritable(path, branch)));
        // A rule with paths also allows a grant that brings its own change, which needs no place.
        if rule.actions.contains(&Action::Grant) && rule.paths.is_empty() && !branch.is_empty() {
            reasons.extend(without_entries(rule, branch));
        }
        found.extend(reasons.into_iter().map(|why| format!("the rule {} {why}", rule.name)));
    }
    found
}

fn hidden(rule: &Rule, earlier: &[Rule]) -> Vec<String> {
    let hiding = |action: &Action| {
        let wide = earlier.iter().find(|wide| covers(wide, rule, *action))?;
        Some(format!("never decides a {action}, because the earlier rule {} fits all its requests", wide.name))
    };
    rule.actions.iter().filter_map(hiding).collect()
}

fn without_callers(rule: &Rule, rules: &Rules) -> Option<String> {
    let is_for_programs = rule.callers.iter().all(|callers| matches!(callers, Callers::Token(_) | Callers::Claims(_)));
    if is_for_programs && rule.subjects.iter().all(|subject| subject.as_str() == SELF) {
        return Some("never decides for an API token or a job, because they have no own access; add subjects".to_owned());
    }
    if rule.callers == [Callers::Owners] && !rules.rules.iter().any(Rule::has_approvers) {
        return Some("never decides, because it is for owners, and no rule has approvers".to_owned());
    }
    let has_owners = rules.rules.iter().any(|rule| rule.is_for_accesses() && rule.has_approvers());
    if rule.callers == [Callers::Owners] && !rule.actions.contains(&Action::Change) && !has_owners {
        return Some("never decides, because it is for owners, and no rule for accesses has approvers".to_owned());
    }
    None
}

/// Neither the requester nor the subject can approve.
fn without_approvers(rule: &Rule) -> Option<String> {
    if rule.needed() == 0 || !rule.approver_groups.is_empty() || rule.actions == [Action::Revoke] {
        return None;
    }
    let leaves_too_few = |name: &Pattern| {
        let is_one_person = name.is_literal() && name.as_str() != SELF;
        is_one_person
            && SubjectId::parse(name.as_str())
                .is_ok_and(|person| rule.approvers_of(name.as_str(), &person, &super::UNLINKED).len() < usize::from(rule.needed()))
    };
    let has_own_callers = rule.callers.iter().all(|callers| matches!(callers, Callers::Person(name) if leaves_too_few(name)));
    if has_own_callers || rule.subjects.iter().all(leaves_too_few) {
        return Some("never gets its approvals, because neither the requester nor the subject can approve; add an approver".to_owned());
    }
    None
}

fn unwritable(path: &Pattern, branch: &[Reach]) -> Option<String> {
    if path.as_str() == FILE || path.is_literal() && paths::check_path(path.as_str()).is_err() {
        return Some(format!("allows the file {path}, which no request may change"));
    }
    let start = path.as_str().split('*').next().unwrap_or_default();
    let may_write = |Reach { allowed_prefixes, .. }: &Reach| {
        paths::is_allowed(start, allowed_prefixes) || !path.is_literal() && allowed_prefixes.iter().any(|prefix| prefix.starts_with(start))
    };
    if branch.is_empty() || branch.iter().any(may_write) {
        return None;
    }
    Some(format!("allows {path}, but no partition may change files there; correct the path, or add it with `muster partition set --allow`"))
}

/// The grants of the rule for which the places can write no entry.
fn without_entries(rule: &Rule, branch: &[Reach]) -> Vec<String> {
    let all_places: Vec<&Places> = branch.iter().filter_map(|partition| partition.places.as_ref()).collect();
    if all_places.is_empty() {
        return vec!["allows grants, but no partition of the branch keeps accesses; `muster init` finds their places".to_owned()];
    }
    let mut reasons = Vec::new();
    for target in &rule.targets {
        let name = target.is_literal().then_some(target.as_str());
        let demands: Vec<Demands> = all_places.iter().filter_map(|places| places.demands(name)).collect();
        let misfits: Option<Vec<String>> = demands.iter().map(|demands| misfit(rule, target, demands)).collect();
        if demands.is_empty() {
            reasons.push(format!("allows grants for {target}, but no place can have this target; check its spelling"));
        } else if let Some(misfits) = misfits {
            reasons.extend(misfits.into_iter().next());
        }
    }
    reasons
}

fn misfit(rule: &Rule, target: &Pattern, demands: &Demands) -> Option<String> {
    if let Some(name) = demands.attributes.iter().find(|name| !rule.attributes.contains_key(*name)) {
        return Some(format!("does not allow the attribute {name}, which each grant for {target} needs; add it to attributes"));
    }
    let known = demands.roles.join(", ");
    if rule.roles.is_empty() {
        let choice = if known.is_empty() { String::new() } else { format!(" ({known})") };
        return demands.needs_role.then(|| format!("allows no role, but each grant for {target} needs one{choice}; add roles"));
    }
    let is_unknown = |role: &&Pattern| role.as_str() != "*" && !demands.roles.iter().any(|known| role.matches_text(known));
    let unknown: Vec<&str> = rule.roles.iter().filter(is_unknown).map(Pattern::as_str).collect();
    if demands.takes_any_role || unknown.is_empty() {
        return None;
    }
    let allows = format!("allows the {} {} for {target}", if unknown.len() == 1 { "role" } else { "roles" }, unknown.join(", "));
    if known.is_empty() {
        return Some(format!("{allows}, which has no roles; remove roles from the rule"));
    }
    Some(format!("{allows}, which has only these roles: {known}"))
}

/// Whether `wide` fits each request with this action that `narrow` fits. A pattern covers another one if it matches its text, stars
/// included.
fn covers(wide: &Rule, narrow: &Rule, action: Action) -> bool {
    let subject = |wide: &Pattern, narrow: &Pattern| match (wide.as_str(), narrow.as_str()) {
        ("*", _) | (SELF, SELF) => true,
        (SELF, _) | (_, SELF) => false,
        (_, narrow) => wide.matches_name(narrow),
    };
    let path = |wide: &Pattern, narrow: &Pattern| {
        let is_below = wide.as_str().strip_suffix("**").is_some_and(|folder| narrow.as_str().starts_with(folder));
        wide == narrow || is_below || !narrow.as_str().contains("**") && wide.matches_path(narrow.as_str())
    };
    let refuses_own_change = action == Action::Revoke && wide.needed() > 0 && !narrow.paths.is_empty();
    wide.actions.contains(&action)
        && wide.break_glass == narrow.break_glass
        && (action != Action::Change || wide.hold || !narrow.hold)
        && each(&wide.targets, &narrow.targets, |wide, narrow| wide.matches_name(narrow.as_str()))
        && each(&wide.callers, &narrow.callers, covers_callers)
        && each(&wide.subjects, &narrow.subjects, subject)
        && each(&wide.paths, &narrow.paths, path)
        && each(&narrow.except, &wide.except, path)
        && (wide.keys.is_empty() || !narrow.keys.is_empty() && each(&wide.keys, &narrow.keys, PartialEq::eq))
        && !refuses_own_change
        && (action != Action::Grant || covers_grants(wide, narrow))
}

fn covers_callers(wide: &Callers, narrow: &Callers) -> bool {
    match (wide, narrow) {
        (Callers::Everyone, Callers::Person(_) | Callers::Group(_) | Callers::Owners) => true,
        (Callers::Person(wide), Callers::Person(narrow)) => wide.matches_name(narrow.as_str()),
        (Callers::Caller(wide), Callers::Caller(narrow)) => wide.matches_text(narrow.as_str()),
        (Callers::Claims(wide), Callers::Claims(narrow)) => {
            wide.iter().all(|(name, wide)| narrow.get(name).is_some_and(|narrow| wide.matches_text(narrow.as_str())))
        }
        _ => wide == narrow,
    }
}

fn covers_grants(wide: &Rule, narrow: &Rule) -> bool {
    let values = |wide: &[Pattern], narrow: &[Pattern]| each(wide, narrow, |wide, narrow| wide.matches_text(narrow.as_str()));
    let allows_no_role = wide.roles.is_empty() || wide.roles.iter().any(|role| role.as_str() == "*");
    (if narrow.roles.is_empty() { allows_no_role } else { values(&wide.roles, &narrow.roles) })
        && narrow.attributes.iter().all(|(name, narrow)| wide.attributes.get(name).is_some_and(|wide| values(wide, narrow)))
        && wide.longest.is_none_or(|wide| narrow.longest.is_some_and(|narrow| narrow <= wide))
}

/// Whether each item of `narrow` is covered by an item of `wide`.
fn each<T>(wide: &[T], narrow: &[T], covers: impl Fn(&T, &T) -> bool) -> bool {
    narrow.iter().all(|narrow| wide.iter().any(|wide| covers(wide, narrow)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// The findings for two rules that differ from a common one in these members.
    fn of(first: &str, second: &str) -> Vec<String> {
        let common = "x-a: &a {actions: grant, targets: 'db-*', callers: everyone}";
        let revoke = "{<<: *a, name: z, actions: revoke, targets: z}";
        let file = format!("{common}\nrules: [{{<<: *a, name: a, {first}}}, {{<<: *a, name: b, {second}}}, {revoke}]");
        unmet(&Rules::parse(&file).expect("valid"), &[])
    }

    #[test]
    fn a_rule_is_hidden_only_by_an_earlier_rule_that_is_wider_in_every_condition() {
        for (wide, narrow) in [
            ("", "targets: 'DB-prod-*'"),
            ("", "callers: 'group:dba'"),
            ("subjects: '*'", ""),
            ("roles: '*'", ""),
            ("roles: [a, b]", "roles: a"),
            ("attributes: {team: '*'}", "attributes: {team: a}"),
            ("longest: 8h", "longest: 1h"),
            ("", "longest: 1h"),
            ("paths: 'apps/**'", "paths: 'apps/*'"),
            ("paths: apps/", "paths: apps/, keys: tag"),
            ("paths: apps/, keys: [tag, digest]", "paths: apps/, keys: tag"),
        ] {
            assert_eq!(
                of(wide, narrow),
                ["the rule b never decides a grant, because the earlier rule a fits all its requests"],
                "{narrow}"
            );
            assert_eq!(of(narrow, wide), [""; 0], "{narrow}");
        }
    }

    #[test]
    fn a_rule_for_holds_is_not_hidden_by_one_without_them() {
        assert_eq!(of("actions: change, paths: apps/", "actions: change, paths: apps/, hold: true"), [""; 0]);
    }

    #[test]
    fn a_rule_for_the_exceptions_of_another_is_not_hidden() {
        let wide = "actions: change, paths: apps/, except: apps/pay/";
        assert_eq!(of(wide, "actions: change, paths: apps/pay/"), [""; 0]);
        assert_eq!(of(wide, wide).len(), 1);
    }

    #[test]
    fn a_rule_that_no_caller_can_use_is_found() {
        for (members, words) in [
            ("callers: 'token:ci'", "no own access"),
            ("callers: owners", "no rule has approvers"),
            ("callers: 'person:Bob', approvers: bob", "never gets its approvals"),
            ("subjects: bob, approvers: [bob, cy], approvals: 2", "never gets its approvals"),
            ("actions: change, paths: muster-rules.yaml", "no request may change"),
        ] {
            let found = of("targets: other", members);
            assert!(found.len() == 1 && found[0].contains(words), "{members}: {found:?}");
        }
        assert_eq!(of("targets: other", "callers: ['person:bob', 'person:ann'], approvers: bob"), [""; 0]);
    }

    /// The findings for one rule in a partition with these places, which may change `teams/` and `apps/shop/`.
    fn in_partition(places: Option<&Value>, members: &str) -> String {
        let file = format!("x-a: &a {{name: a, actions: grant, targets: billing, callers: everyone}}\nrules: [{{<<: *a, {members}}}]");
        let places = places.map(|places| Places::parse(places).expect("valid"));
        let reach = Reach { places, allowed_prefixes: vec!["teams/".into(), "apps/shop/".into()] };
        unmet(&Rules::parse(&file).expect("valid"), &[reach]).join("\n")
    }

    #[test]
    fn a_rule_is_compared_with_the_places_and_the_folders() {
        let place = |at: &str, entry: Value| json!([{ "path": "teams/{target_key}.yaml", "at": [at], "entry": entry }]);
        let plain = place("members", json!("{subject_id}"));
        let named = place("{role:reader|admin}", json!("{subject_id}"));
        let with_members = place("{role:members|admins}", json!("{subject_id}"));
        let free = place("members", json!({ "name": "{subject_id}", "role": "{role}" }));
        let with_team = place("members", json!({ "name": "{subject_id}", "team": "{team}" }));
        let one_target = json!([{ "path": "teams/org.yaml", "at": ["members"], "target": "org" }]);
        for (places, members, words) in [
            (&plain, "", ""),
            (&plain, "roles: '*'", ""),
            (&plain, "roles: reader", "allows the role reader for billing, which has no roles"),
            (&plain, "roles: reader, targets: 'bill*'", "for bill*, which has no roles"),
            (&plain, "roles: reader, paths: teams/", ""),
            (&named, "roles: [reader, 'adm*']", ""),
            (&named, "roles: [reader, writer]", "the role writer for billing, which has only these roles: admin, reader"),
            (&named, "", "allows no role, but each grant for billing needs one (admin, reader)"),
            (&with_members, "", ""),
            (&free, "roles: anything", ""),
            (&free, "", "needs one; add roles"),
            (&with_team, "", "the attribute team"),
            (&with_team, "attributes: {team: '*'}", ""),
            (&one_target, "", "no place can have this target"),
            (&one_target, "targets: ORG", ""),
            (&plain, "actions: change, paths: [apps/, 'apps/shop/*.yaml', '**/values.yaml', teams/a.yaml]", ""),
            (&plain, "actions: change, paths: deploy/", "allows deploy/**, but no partition may change files there"),
            (&plain, "actions: change, paths: apps/blog.yaml", "no partition may change"),
        ] {
            let found = in_partition(Some(places), members);
            assert!(found.contains(words) && found.is_empty() == words.is_empty(), "{places} {members}: {found}");
        }
        assert!(in_partition(None, "").contains("keeps accesses"));
    }
}
