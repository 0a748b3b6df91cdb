//! Finds the grants whose target was renamed after their admission, and which must not follow it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use model::decide::claim::render::{Expelled, Members};
use model::decide::values::order::CHANGED_BY_OTHERS;
use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::Change;
use model::rules::{FILE, Rules};
use model::state::Action;
use places::Places;
use shared::StoreError;
use shared::read::access::{recorded, renames};
use shared::read::moves::{self, FileMove};
use shared::read::persons::names_of;
use shared::read::rules::{self, RenamedGrant};
use shared::store::Store;

use super::{DraftScope, EffectError, Relay};
use crate::branch;
use crate::contents::{file_ids, texts};
use crate::forge::{At, ForgeError, ForgeResult};
use crate::sources::matched_files_of_targets;

const NOT_ALLOWED: &str = "renamed_target_refused";

pub(super) async fn refused(relay: &Relay, at: At<'_>, scope: &DraftScope<'_>, members: &Members) -> Result<Vec<Expelled>, EffectError> {
    let grants: Vec<&OperationId> = members.iter().filter(|(_, change)| change.as_grant().is_some()).map(|(id, _)| id).collect();
    let renamed = if grants.is_empty() { Vec::new() } else { rules::renamed_grants(&relay.store, &grants).await? };
    if renamed.is_empty() {
        return Ok(Vec::new());
    }
    let present = present_rules(relay, at, scope.partition).await?;

    let mut edited = BTreeMap::new();
    let mut expelled = Vec::new();
    for grant in renamed {
        let Some((_, change)) = members.iter().find(|(operation, _)| *operation == grant.operation) else { continue };
        let rename = format!("{} was renamed to {}", grant.first_target, grant.target);

        let moves = Box::pin(later_moves(relay, at, scope.places, change, grant.sent_at)).await?;

        let reason = if let Some(why) = present.as_ref().and_then(|rules| objection(rules, &grant)) {
            format!("{rename}, and {why}; ask again for the new name")
        } else if Box::pin(is_edited(relay, at, &moves, &mut edited)).await? {
            format!("{rename}, and more than the entries of its file has changed; ask again for the new name, if you mean that team")
        } else if Box::pin(may_mean_next_file(at, &moves, grant.sent_at)).await? {
            format!(
                "{rename} by a commit that is older than this grant, and another file has got the old name; ask again for the one you mean"
            )
        } else {
            continue;
        };
        expelled.push(Expelled { operation: grant.operation, code: NOT_ALLOWED, reason });
    }
    Ok(expelled)
}

/// The moves of the files of a grant that Muster has found after its admission.
async fn later_moves(relay: &Relay, head: At<'_>, places: &Places, change: &Change, sent_at: Moment) -> Result<Vec<FileMove>, EffectError> {
    // The return of an earlier role belongs to its access, and not to a name.
    let Some(grant) = change.as_grant().filter(|grant| !grant.is_restore) else { return Ok(Vec::new()) };
    let wishes = change.wishes(places);
    let mut sources = matched_files_of_targets(head, places, &wishes).await?;
    sources.extend(wishes.iter().flat_map(|wish| places.sources(Some(wish)).paths));
    let mut paths = grant.paths();
    paths.extend(sources.iter().map(String::as_str));

    let chains = moves::backwards(&relay.store, &head.project.path, &head.project.target_branch, &paths).await?;
    Ok(chains.into_values().flatten().filter(|moved| moved.found_at > sent_at).collect())
}

/// Whether one of the moves has changed more than entries. `known`: the earlier answers, by the ids of the moves.
async fn is_edited(relay: &Relay, head: At<'_>, moves: &[FileMove], known: &mut BTreeMap<u64, bool>) -> Result<bool, EffectError> {
    for moved in moves {
        let Entry::Vacant(unknown) = known.entry(moved.id) else { continue };
        let places = branch::places_of(&relay.store, head.project).await?;
        let is_edited = match branch::moves::has_changed_more_than_entries(head, &places, moved).await {
            // A force-push has removed the commit, so nothing shows that it is the same team.
            Err(ForgeError::NotFound { .. }) => true,
            answer => answer?,
        };
        unknown.insert(is_edited);
    }
    Ok(moves.iter().any(|moved| known[&moved.id]))
}

/// Whether the grant was sent after a commit that gave the path of its file to another one, and before Muster read that commit.
async fn may_mean_next_file(head: At<'_>, moves: &[FileMove], sent_at: Moment) -> Result<bool, EffectError> {
    for moved in moves {
        match was_replaced_before(head, moved, sent_at).await {
            // A force-push has removed the commit.
            Ok(false) | Err(ForgeError::NotFound { .. }) => {}
            answer => return Ok(answer?),
        }
    }
    Ok(false)
}

/// Whether the commit of a move has another file at the old path, and is older than this time. Git counts whole seconds.
async fn was_replaced_before(head: At<'_>, moved: &FileMove, time: Moment) -> ForgeResult<bool> {
    if file_ids(At { commit: &moved.commit_sha, ..head }, &[&moved.from]).await?.is_empty() {
        return Ok(false);
    }

    let mut commits = head.forge.commits_between(head.project, &moved.before_sha, &moved.commit_sha).await?;
    // Without an author, any of these commits may have made the move.
    commits.retain(|commit| moved.author.is_none() || commit.id == moved.commit_sha);
    Ok(commits.iter().any(|commit| commit.committed_at.is_none_or(|date| date.unix_s() < time.unix_s())))
}

/// The commit that renames a file often corrects the rules, too. The stored rules may not have that yet. `None`: rules are off.
async fn present_rules(relay: &Relay, at: At<'_>, partition: &PartitionKey) -> Result<Option<Rules>, EffectError> {
    let Some(stored) = rules::rule_set_of(&relay.store, partition).await? else {
        return Ok(None);
    };
    Ok(Some(rules_at(at).await?.unwrap_or(stored.rules)))
}

/// Tells the new name to each rejected request that was sent for the old one.
pub(super) async fn add_new_names(store: &Store, members: &Members, expelled: &mut [Expelled]) -> Result<(), StoreError> {
    for rejected in expelled {
        let member = members.iter().find(|(operation, _)| *operation == rejected.operation);
        let Some(purpose) = member.and_then(|(_, change)| change.purpose()) else { continue };
        let target = TargetKey::parse(purpose.access.target.as_str())?;
        if let Some(rename) = renames::in_words(store, &target).await? {
            rejected.reason = format!("{rename}; {}", rejected.reason);
        } else if rejected.code == CHANGED_BY_OTHERS
            && let Some(login) = linked_holder(store, &SubjectId::parse(purpose.access.subject.as_str())?, &target).await?
        {
            rejected.reason = format!("this person has the access as {login} now; {}", rejected.reason);
        }
    }
    Ok(())
}

/// Another name of this person that has an access to the target.
async fn linked_holder(store: &Store, person: &SubjectId, target: &TargetKey) -> Result<Option<SubjectId>, StoreError> {
    let others: Vec<_> = names_of(store, person).await?.into_iter().skip(1).map(|name| (name, target.clone())).collect();
    let accesses = recorded::of_names(store, &others).await?;
    Ok(accesses.into_iter().find(|access| access.row.in_force).map(|access| access.row.subject_id))
}

/// `None`: the commit has no valid rules file.
async fn rules_at(at: At<'_>) -> Result<Option<Rules>, EffectError> {
    let found = file_ids(at, &[FILE]).await?;
    let text = texts(at, &Vec::from_iter(found)).await?.pop().and_then(Result::ok);
    Ok(text.and_then(|text| Rules::parse(&text).ok()))
}

/// Muster does not keep the caller's token. So only the rule that has allowed the grant can allow it for the new name.
fn objection(rules: &Rules, grant: &RenamedGrant) -> Option<String> {
    let cleared = grant.clearance.as_ref()?;
    for rule in &rules.rules {
        if !rule.actions.contains(&Action::Grant) || !rule.has_target(&grant.target) {
            continue;
        }

        let is_own = rule.name == cleared.rule;
        let is_first_to_decide = !rule.has_target(&grant.first_target) && rule.break_glass == cleared.is_break_glass;
        if (is_own || is_first_to_decide) && usize::from(rule.needed()) > cleared.approvers.len() {
            return Some(format!("the rule {} needs more approvals there", rule.name));
        }
        if is_own {
            return None;
        }
    }
    Some(format!("the rule {} is not for that target", cleared.rule))
}
