//! Actions on the rules of a partition: turn on, turn off, list.

use std::time::Instant;

use api::ops::orders;
use api::ops::rules::{RuleSetView, RuleSets, Switched};
use api::ops::{Refusal, texts};
use model::decide::operate::forgotten::Forgotten;
use model::ids::{PartitionKey, SubjectId};
use model::rules::stored::RuleSet;
use model::rules::{FILE, Reach, Rule, Rules, closed_folders, unmet};
use pipeline::forge::ProjectRef;
use pipeline::proposals::end_obsolete;
use pipeline::relay::{EffectError, Relay};
use pipeline::rules_file::{self, Refreshed, RulesOnBranch};
use serde_json::{Value, json};
use shared::StoreError;
use shared::read::partitions::{Partition, partition, partitions, unknown_partition};
use shared::read::persons::names_of;
use shared::read::rules::{rule_set_of, rule_sets};
use shared::read::siblings;
use shared::read::sweep::obsolete_proposals::{Obsolete, open_proposals};
use shared::read::sweep::rules_files::rules_files;
use shared::store::Store;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::store_rules::{NoteRules, ReadIsOld, Snapshot, StoreRules};

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid};

/// A sweep may confirm the rules while this action reads the file. The action then begins again.
const ATTEMPTS: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Wish {
    Off,
    On,
    /// Without a valid file, a branch that has no rules yet gets rules that allow nothing.
    OnOrAwaited,
}

pub async fn set(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, orders::SetRules { partition: name, on, await_file }) = event.signed()?;
    let key = valid("partition", PartitionKey::parse(name))?;
    let wish = match (on, await_file) {
        (false, _) => Wish::Off,
        (true, false) => Wish::On,
        (true, true) => Wish::OnOrAwaited,
    };
    // As soon as the rules are off, a sweep can end these proposals before this action does.
    let open = if on { Vec::new() } else { open_proposals(&relay.store).await? };
    let mut outcome = CommandOutcome::Preempted;
    let mut switched = Switched::default();
    for _ in 0..ATTEMPTS {
        if matches!(outcome, CommandOutcome::Preempted) {
            outcome = attempt(relay, &key, wish, &command, &mut switched.warnings).await?;
        }
    }
    if on && !command.dry_run && matches!(outcome, CommandOutcome::Done { .. } | CommandOutcome::Already { .. }) {
        pipeline::branch::follow_all(relay).await;
        pipeline::known_targets::refresh(relay).await?;
    }
    let answer = OpsAnswer::from_outcome(outcome, |obstacles| {
        let reason = format!("the rules stay as they are: {}", obstacles.join("; "));
        OpsAnswer::of_refusal(&Refusal { reason, obstacles: Some(obstacles), ..Refusal::default() }, Value::Null)
    });
    let present = partitions(&relay.store).await?;
    let mut keys = siblings::keys(&relay.store, &key).await?;
    keys.retain(|key| present.iter().any(|one| one.key == *key));
    if keys.len() > 1 {
        switched.notes.push(format!("rules are on or off for the whole branch: {}", texts(&keys).join(", ")));
    }
    if !on && !answer.is("refused") {
        let mut ended = texts(open.iter().filter(|one| keys.contains(&one.partition_key)).map(|one| &one.proposal_id));
        if !command.dry_run {
            ended.extend(texts(end_obsolete(&relay.store, Obsolete::RulesOff, &command.actor, stop_at).await?));
        }
        ended.sort();
        ended.dedup();
        switched.ended_proposals = Some(ended);
    }
    Ok(answer.and(&switched))
}

/// A refusal lists all obstacles, one sentence each. `warnings` gets what the author of the rules may not expect.
async fn attempt(
    relay: &Relay,
    key: &PartitionKey,
    wish: Wish,
    command: &Command,
    warnings: &mut Vec<String>,
) -> Result<CommandOutcome<Vec<String>>, StoreError> {
    let store = &relay.store;
    let Some(partition) = partition(store, key).await? else { return Ok(CommandOutcome::Refused(vec![unknown_partition(key)])) };
    let stored = rule_set_of(store, key).await?;
    let read_version = stored.as_ref().map(|set| set.version);
    let snapshot = match wish {
        Wish::On | Wish::OnOrAwaited => match usable_file(relay, &partition, wish).await? {
            Ok(snapshot) => Some(snapshot),
            Err(obstacles) => return Ok(CommandOutcome::Refused(obstacles)),
        },
        Wish::Off => None,
    };
    if let Some(snapshot) = snapshot.as_ref().filter(|snapshot| !snapshot.commit_sha.is_empty()) {
        let branch = reach_of_branch(store, key).await?;
        let rules = &snapshot.rules;
        *warnings = [unmet(rules, &branch), rules.mistaken_teams(), closed_folders(rules, &branch)].concat();
    }
    let transaction =
        StoreRules { partition: key.clone(), partition_version: partition.version, read_version, snapshot, command: command.clone() };
    Ok(match store.run(&transaction).await? {
        CommandOutcome::Done { change, audit_id } => CommandOutcome::Done { change, audit_id },
        CommandOutcome::WouldDo { change } => CommandOutcome::WouldDo { change },
        CommandOutcome::Already { state } => {
            if !command.dry_run
                && let Some(RuleSet { version: read_version, commit_sha: stored_sha, .. }) = stored
            {
                // If this read is old by now, a newer one has been stored.
                store.run(&NoteRules { partition: key.clone(), read_version, stored_sha, checked_sha: None, problem: None }).await?;
            }
            CommandOutcome::Already { state }
        }
        CommandOutcome::Refused(ReadIsOld) | CommandOutcome::Preempted => CommandOutcome::Preempted,
    })
}

/// A sentence for each rule that no request can meet in the partitions of this one's branch.
pub async fn unmet_on_branch(store: &Store, key: &PartitionKey, rules: &Rules) -> Result<Vec<String>, StoreError> {
    Ok(unmet(rules, &reach_of_branch(store, key).await?))
}

async fn reach_of_branch(store: &Store, key: &PartitionKey) -> Result<Vec<Reach>, StoreError> {
    let keys = siblings::keys(store, key).await?;
    let mut branch = partitions(store).await?;
    branch.retain(|one| keys.contains(&one.key) && !one.settings.closed);
    Ok(branch.iter().map(|one| Reach::of(&one.settings)).collect())
}

/// The rules on the target branch, or all obstacles to turning them on.
async fn usable_file(relay: &Relay, partition: &Partition, wish: Wish) -> Result<Result<Snapshot, Vec<String>>, StoreError> {
    let settings = &partition.settings;
    if settings.closed {
        return Ok(Err(vec![format!(
            "the partition {0} is closed; open it with `muster partition set {0} --closed false`",
            partition.key
        )]));
    }
    let keys = siblings::keys(&relay.store, &partition.key).await?;
    let all = partitions(&relay.store).await?;
    let conflict = |one: &Partition| Some(format!("in the partition {}, {}", one.key, one.settings.access_layout().conflict_with_rules()?));
    let mut obstacles: Vec<String> = all.iter().filter(|one| keys.contains(&one.key)).filter_map(conflict).collect();
    let has_rules = rule_sets(&relay.store).await?.iter().any(|set| keys.contains(&set.partition) && !set.is_awaited());
    let may_wait = wish == Wish::OnOrAwaited && !has_rules;
    let project = ProjectRef::of(settings);
    let read = async { rules_file::read(project.at(&*relay.forge, &relay.forge.target_head(&project).await?), None).await };
    match read.await {
        Ok(RulesOnBranch::Valid(snapshot)) if obstacles.is_empty() => return Ok(Ok(snapshot)),
        Ok(RulesOnBranch::Valid(_) | RulesOnBranch::Same) => {}
        Ok(RulesOnBranch::Unusable(_)) if may_wait && obstacles.is_empty() => return Ok(Ok(Snapshot::awaited())),
        Ok(RulesOnBranch::Unusable(_)) if may_wait => {}
        Ok(RulesOnBranch::Unusable(problems)) => obstacles.extend(problems),
        Err(error) => obstacles.push(format!("{FILE} could not be read: {error}")),
    }
    Ok(Err(obstacles))
}

pub async fn list(relay: &Relay, event: Event) -> Answered {
    let order: orders::ListRules = event.read()?;
    let key = valid("partition", order.partition.map(PartitionKey::parse).transpose())?;
    if let Some(key) = &key
        && partition(&relay.store, key).await?.is_none()
    {
        return Err(Halt::refused(unknown_partition(key)));
    }
    let all = partitions(&relay.store).await?;
    let mut sets = rule_sets(&relay.store).await?;
    sets.retain(|set| all.iter().any(|one| one.key == set.partition));
    let rule_sets = sets.iter().filter(|set| key.as_ref().is_none_or(|key| set.partition == *key)).map(shown).collect();
    Ok(OpsAnswer::done(&RuleSets { rule_sets }))
}

fn shown(set: &RuleSet) -> RuleSetView {
    RuleSetView {
        partition: set.partition.to_string(),
        commit_sha: set.commit_sha.clone(),
        confirmed_at: set.confirmed_at.clone(),
        stale: set.is_stale,
        problem: set.problem.clone(),
        readers: set.rules.readers.iter().map(|readers| json!(readers)).collect(),
        rules: set.rules.rules.iter().map(as_in_file).collect(),
    }
}

fn as_in_file(rule: &Rule) -> Value {
    json!(Rule { approvers: rule.listed_approvers().cloned().collect(), approver_groups: Vec::new(), ..rule.clone() })
}

/// Reads the rules of a partition that is new on its branch. Returns a warning if its grants stay stopped.
pub async fn read_on_new_branch(relay: &Relay, key: &PartitionKey) -> Result<Option<String>, StoreError> {
    let Some(stored) = rules_files(&relay.store).await?.into_iter().find(|file| file.partition == *key) else { return Ok(None) };
    let is_awaited = stored.is_awaited();
    let project = ProjectRef::new(&stored.project, stored.project_id, &stored.target_branch);
    let read = async {
        let head = pipeline::branch::head(relay, &project).await?;
        rules_file::refresh(&relay.store, project.at(&*relay.forge, &head), &[stored]).await
    };
    let why = match read.await.map(|mut refreshed| refreshed.pop()) {
        Ok(Some(Refreshed::Confirmed | Refreshed::Replaced)) => return Ok(None),
        Ok(Some(Refreshed::Unusable(problem))) => problem,
        Ok(Some(Refreshed::ReadIsOld) | None) => "the partition has changed again".to_owned(),
        Err(EffectError::Forge(error)) => error.to_string(),
        Err(EffectError::Store(error)) => return Err(error),
    };
    if is_awaited {
        return Ok(Some(format!(
            "the partition accepts no request until its branch has a valid {FILE}: {why}. To work without rules there, run \
             `muster rules off --partition {key} -m REASON`"
        )));
    }
    Ok(Some(format!("the partition has rules, and accepts no grants until a sweep reads a valid {FILE} on the new branch: {why}")))
}

/// The partitions whose rules file names this person. Only a commit can remove the name.
pub async fn naming(store: &Store, subject: &SubjectId) -> Result<Vec<PartitionKey>, StoreError> {
    let names: Vec<Forgotten> = names_of(store, subject).await?.iter().map(|name| Forgotten::new(name, "-", &[], &[])).collect();
    let mut sets = rule_sets(store).await?;
    sets.retain(|set| names.iter().any(|name| name.json(&json!(set.rules).to_string()).is_some()));
    Ok(sets.into_iter().map(|set| set.partition).collect())
}

/// Whether the partition accepts no request until its branch has rules.
pub async fn are_awaited(store: &Store, key: &PartitionKey) -> Result<bool, StoreError> {
    Ok(rules_files(store).await?.iter().any(|file| file.partition == *key && file.is_awaited()))
}
