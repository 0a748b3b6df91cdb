//! The doctor's checks of persons: approvers who have left, accesses of persons who have left, and logins that are not linked.

use std::collections::BTreeSet;

use api::ops::checks::Check;
use api::ops::texts;
use model::rules::{FILE, Persons, Rule, are_enough};
use shared::StoreError;
use shared::read::access::{leavers, logins};
use shared::read::persons::{AskedNames, with_lockouts};
use shared::read::rules::rule_sets;
use shared::read::sweep::obsolete_proposals::{OpenProposal, open_proposals};
use shared::store::Store;

/// Items that one warning names.
const NAMED_MAX: usize = 10;

pub async fn examine(store: &Store) -> Result<Vec<Check>, StoreError> {
    let sets = rule_sets(store).await?;
    let approvers = AskedNames::of(sets.iter().flat_map(|set| set.rules.approvers()));
    let persons = with_lockouts(store, &approvers).await?;
    let open = open_proposals(store).await?;
    let unlinked = logins::unlinked(store).await?;

    let add = format!("add an approver to the rule in {FILE}");
    // The partitions of a branch share their rules.
    let deserted: BTreeSet<String> = sets.iter().flat_map(|set| &set.rules.rules).filter_map(|rule| deserted(rule, &persons)).collect();
    let mut checks: Vec<Check> = deserted.into_iter().map(|why| Check::warning("approvers", why, add.clone())).collect();
    let rule_of = |one: &OpenProposal| {
        let set = sets.iter().find(|set| set.partition == one.partition_key)?;
        set.rules.named(&one.rule_name)
    };
    let without_rule =
        texts(open.iter().filter(|one| rule_of(one).is_none()).map(|one| format!("{} ({})", one.proposal_id, one.rule_name)));
    if !without_rule.is_empty() {
        let problem = format!("nobody can approve these proposals, because their rule was renamed or removed: {}", first_of(&without_rule));
        checks.push(Check::warning("proposals", problem, format!("give the rule its old name in {FILE}, or run `muster withdraw`")));
    }
    let is_nameless =
        |one: &&OpenProposal| rule_of(one).is_some_and(|rule| !rule.knows_sender(&one.principal, one.requester.as_ref(), one.is_operator));
    let nameless = texts(open.iter().filter(is_nameless).map(|one| format!("{} (by {})", one.proposal_id, one.principal)));
    if !nameless.is_empty() {
        let problem = format!("nobody can approve these proposals, because Muster does not know who has asked: {}", first_of(&nameless));
        let todo =
            format!("name a program in the callers of its rule in {FILE}; a person must run `muster withdraw`, sign in, and ask again");
        checks.push(Check::warning("proposals", problem, todo));
    }
    let is_stuck = |one: &&OpenProposal| {
        rule_of(one).is_some_and(|rule| {
            !are_enough(&rule.approvers_of(&one.folded_requester, &one.subject_id, &persons), rule.needed().max(one.needed))
        })
    };
    let stuck = texts(open.iter().filter(is_stuck).map(|one| &one.proposal_id));
    if !stuck.is_empty() {
        let problem = format!("too few owners can approve these proposals: {}", first_of(&stuck));
        checks.push(Check::warning("proposals", problem, format!("{add}, or run `muster withdraw`")));
    }
    let kept = texts(leavers::active_accesses(store).await?.iter().map(|(person, target)| format!("{person} on {target}")));
    if !kept.is_empty() {
        let problem = format!("these persons are locked out, but have access: {}", first_of(&kept));
        let todo = "end the accesses with `muster offboard PERSON`; if the person is back, run `muster unlock PERSON`";
        checks.push(Check::warning("leavers", problem, todo));
    }
    if !unlinked.is_empty() {
        let pairs = texts(unlinked.iter().map(|(person, login)| format!("{login} ({person})")));
        let problem = format!("these logins have accesses, and are not linked to their probable persons: {}", first_of(&pairs));
        checks.push(Check::warning("names", problem, "link each login to its person with `muster link`"));
    }
    let typed = texts(logins::typed_links(store).await?.iter().map(|link| format!("{} ({})", link.login, link.person)));
    if !typed.is_empty() {
        let problem = format!("these logins are linked only in a form such as @login, which gives no rights: {}", first_of(&typed));
        checks.push(Check::warning("links", problem, "run `muster link PERSON LOGIN` for each, or link your file again"));
    }
    Ok(checks)
}

fn deserted(rule: &Rule, persons: &Persons) -> Option<String> {
    let (gone, left): (Vec<_>, Vec<_>) = rule.approvers.iter().partition(|name| persons.is_locked_out(name));
    let left: BTreeSet<String> = left.iter().map(|name| persons.main_name(name.as_str())).collect();
    if left.len() >= usize::from(rule.needed()) || !rule.approver_groups.is_empty() {
        return None;
    }
    let cause =
        if gone.is_empty() { "some approvers are one person".to_owned() } else { format!("locked out: {}", texts(gone).join(", ")) };
    Some(format!("no proposal of the rule {} can get its approvals ({cause})", rule.name))
}

pub(super) fn first_of(all: &[String]) -> String {
    if all.len() <= NAMED_MAX { all.join(", ") } else { format!("{}, and more", all[..NAMED_MAX].join(", ")) }
}
