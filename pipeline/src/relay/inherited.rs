//! Rejects the members whose result is wrong because of another file of their environment.
//!
//! A change must not alter what a hold protects, and a rollback must bring back what its environment had.

mod doubts;
mod new_doubts;
mod new_holds;

use std::collections::{BTreeMap, BTreeSet};

use deploys::inheritance::{Restored, Texts, expects_only_own_environment, has_other_source, passed_hold, restored};
use edits::Action;
use model::decide::claim::render::{Expelled, Members, render};
use model::decide::values::order::{HELD, Mark};
use model::decide::values::values_of;
use model::files::BaseFiles;
use model::ids::OperationId;
use model::request::ChangedPlace;
use model::request::{Change, FileEdit, WrittenIn};
use shared::read::rules::rule_set_of;
use shared::read::values::Branches;
use shared::read::{marks, moves};

use super::{DraftScope, EffectError, Relay};
use crate::contents::{base, texts_at};
use crate::forge::{At, ForgeError};
use crate::service_layouts::{ServiceLayouts, StoredLayout};

const SET_IT_YOURSELF: &str = r#"send the value that you want as a change with "hold": true"#;

type Member = (OperationId, Change);

struct Check<'c> {
    relay: &'c Relay,
    scope: &'c DraftScope<'c>,
    head: At<'c>,
    layout: Option<&'c StoredLayout>,
}

fn refusal(operation: &OperationId, reason: String) -> Expelled {
    Expelled { operation: operation.clone(), code: "edit_refused", reason }
}

/// The holds that protect their values against this member. A hold may replace the value of another hold. Without rules, only an urgent
/// hold of an operator may do that to the hold of another caller.
fn holds_against((operation, _): &Member, holds: &[Mark], has_rules: bool) -> Vec<Mark> {
    match holds.iter().find(|hold| hold.operation_id == *operation) {
        Some(own) if has_rules || own.passes_freeze => Vec::new(),
        Some(own) => holds.iter().filter(|other| other.principal != own.principal && other.created_at < own.created_at).cloned().collect(),
        None => holds.to_vec(),
    }
}

impl Relay {
    /// [`prepare`](crate::rollback::prepare) must have confirmed the rollbacks among the members.
    ///
    /// # Errors
    /// If the database or the forge does not answer.
    pub async fn check_inherited(&self, scope: &DraftScope<'_>, head: &str, members: &Members) -> Result<Vec<Expelled>, EffectError> {
        let changes: Vec<&Member> = members.iter().filter(|(_, change)| change.sets_values()).collect();
        if changes.is_empty() {
            return Ok(Vec::new());
        }
        let layouts = ServiceLayouts::read(&self.store).await?;
        let check =
            Check { relay: self, scope, head: scope.project.at(&*self.forge, head), layout: layouts.stored(scope.partition.as_str()) };

        let mut refused = Vec::new();
        let mut others = Vec::new();
        for member in changes {
            let (operation, change) = member;
            let layout = layouts.of(scope.partition.as_str());
            if change.is_rollback() {
                match check.unrestored(member).await? {
                    Some(reason) => refused.push(refusal(operation, reason)),
                    // A trial has no mark yet. In a round, a rollback passes a hold only while it is one itself.
                    None if scope.batch.is_none() => {}
                    None => others.push(member),
                }
            } else if change.expects().is_empty() || layout.is_some_and(|layout| expects_only_own_environment(change, layout)) {
                others.push(member);
            } else {
                let reason = "the change expects a value in a file that its environment does not read; promote again";
                refused.push(refusal(operation, reason.to_owned()));
            }
        }
        refused.extend(check.past_holds(&others).await?);
        Ok(refused)
    }
}

impl Check<'_> {
    async fn past_holds(&self, members: &[&Member]) -> Result<Vec<Expelled>, EffectError> {
        let store = &self.relay.store;
        let Some(layout) = self.layout.filter(|_| !members.is_empty()) else { return Ok(Vec::new()) };
        let mut holds: Vec<Mark> = marks::holds(store).await?;
        if holds.is_empty() {
            return Ok(Vec::new());
        }
        let branches = Branches::read(store).await?;
        holds.retain(|hold| branches.of(&hold.partition_key) == branches.of(self.scope.partition));
        let Some(held) = layout.readers_with_patches(store, &holds.iter().map(|hold| hold.path.as_str()).collect()).await? else {
            return Ok(Vec::new());
        };

        let has_rules = rule_set_of(store, self.scope.partition).await?.is_some();
        let is_checked = |member: &Member| {
            !holds_against(member, &holds, has_rules).is_empty() && member.1.writes().paths().iter().any(|path| held.paths.contains(*path))
        };
        let members: Vec<&Member> = members.iter().copied().filter(|member| is_checked(member)).collect();
        let mut edited: BTreeSet<&str> = members.iter().flat_map(|(_, change)| change.writes().paths()).collect();
        edited.retain(|path| held.paths.contains(*path));
        // Only its kustomization shows who reads an undeclared patch.
        let with_patch = held.known.outlines.iter().filter(|(_, outline)| outline.patch_files().any(|path| edited.contains(path.as_str())));
        let files = with_patch.map(|(path, _)| path.as_str()).chain(edited.iter().copied()).collect();
        let Some(mut readers) = layout.readers_with_patches(store, &files).await? else { return Ok(Vec::new()) };
        for hold in &holds {
            hold.places.iter().flatten().for_each(|place| readers.add_key(&hold.path, place));
        }
        for file in members.iter().flat_map(|(_, change)| change.edits()) {
            readers.add_key(&file.path, &file.edit);
        }

        let texts = texts_at(self.head, &readers.paths).await?;
        let before = readers.table(&texts, self.scope.places, self.scope.secrets);
        let all: Members = members.iter().copied().cloned().collect();
        let files = base(self.head, self.scope.places, &all).await?;

        let mut refused = Vec::new();
        for member in members {
            let Some(edited) = texts_after(member, &files, &texts) else { continue };
            let after = readers.table(&edited, self.scope.places, self.scope.secrets);
            if let Some((_, environment)) = passed_hold(&before, &after, [&texts, &edited], &holds_against(member, &holds, has_rules)) {
                // The requester may not be allowed to read the hold.
                let reason =
                    format!("{environment} gets a held value that this change would alter; once the hold is released, start a new job");
                refused.push(Expelled { operation: member.0.clone(), code: HELD, reason });
            }
        }
        Ok(refused)
    }

    /// Why an environment would not get its earlier value.
    async fn unrestored(&self, member: &Member) -> Result<Option<String>, EffectError> {
        let change = &member.1;
        let mut by_commit = BTreeMap::<&str, Vec<(&FileEdit, &WrittenIn)>>::new();
        for (file, written_in) in change.edits().iter().zip(change.written_in()) {
            let (was, to) = values_of(&file.edit);
            if written_in.inherited_from().is_some() || (was != to && matches!(file.edit.action, Action::Set(_) | Action::Unset)) {
                by_commit.entry(written_in.earlier_commit()).or_default().push((file, written_in));
            }
        }
        let unconfirmed = |(file, written_in): &(&FileEdit, &WrittenIn)| {
            let place = ChangedPlace(Some(&file.edit)).in_words(&file.path);
            written_in.inherited_from().map(|_| format!("Muster cannot confirm the value that {place} has inherited; {SET_IT_YOURSELF}"))
        };

        let paths = by_commit.values().flatten().map(|(file, _)| file.path.as_str()).collect();
        let readers = match self.layout {
            Some(layout) => layout.readers(&self.relay.store, &paths).await?,
            None => None,
        };
        let Some(mut readers) = readers else { return Ok(by_commit.values().flatten().find_map(unconfirmed)) };
        change.edits().iter().for_each(|file| readers.add_key(&file.path, &file.edit));

        let alone = vec![member.clone()];
        let files = base(self.head, self.scope.places, &alone).await?;
        let Some(after) = texts_after(member, &files, &texts_at(self.head, &readers.paths).await?) else { return Ok(None) };
        let after = readers.table(&after, self.scope.places, self.scope.secrets);

        // No value is compared before each source is confirmed. Otherwise the reason would tell whether a guess is right.
        let mut tables = Vec::new();
        for (commit, edits) in &by_commit {
            let earlier = readers.table(&self.earlier_texts(commit, &readers.paths).await?, self.scope.places, self.scope.secrets);
            for edit in edits {
                if edit.1.inherited_from().is_some_and(|from| has_other_source(&earlier, &after, edit.0, from)) {
                    return Ok(unconfirmed(edit));
                }
            }
            tables.push(earlier);
        }

        for ((commit, edits), earlier) in by_commit.iter().zip(&tables) {
            for edit in edits {
                let reason = match restored(earlier, &after, edit.0) {
                    Restored::Same => None,
                    Restored::NotCompared => unconfirmed(edit),
                    Restored::Other(environment) => Some(format!(
                        "{environment} would not get its earlier value of {}, because another of its files has changed since commit \
                         {commit:.8}; {SET_IT_YOURSELF}",
                        ChangedPlace(Some(&edit.0.edit)).key()
                    )),
                };
                if reason.is_some() {
                    return Ok(reason);
                }
            }
        }
        Ok(None)
    }

    /// A file that has moved since this commit stands at its present path.
    async fn earlier_texts(&self, commit: &str, wanted: &BTreeSet<String>) -> Result<Texts, EffectError> {
        let project = self.scope.project;
        let paths = wanted.iter().map(String::as_str).collect();
        let moves = moves::backwards(&self.relay.store, &project.path, &project.target_branch, &paths).await?;
        let all = moves.values().flatten().map(|moved| &moved.from).chain(wanted).cloned().collect();

        let mut texts = match texts_at(At { commit, ..self.head }, &all).await {
            // After a force-push, the forge can delete the commit.
            Err(ForgeError::NotFound { .. }) => Texts::new(),
            texts => texts?,
        };
        for (path, moves) in moves {
            if let Some(text) = moves.iter().find_map(|moved| texts.get(&moved.from)).cloned() {
                texts.entry(path).or_insert(text);
            }
        }
        Ok(texts)
    }
}

/// The texts after only this member. `None`: the rendering will reject it.
fn texts_after(member: &Member, files: &BaseFiles, before: &Texts) -> Option<Texts> {
    let rendered = render(std::slice::from_ref(member), files, &[String::new()]);

    let mut texts = before.clone();
    for file in rendered.files {
        match file.content {
            Some(text) => texts.insert(file.path, Ok(text)),
            None => texts.remove(&file.path),
        };
    }
    rendered.expelled.is_empty().then_some(texts)
}
