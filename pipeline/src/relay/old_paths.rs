//! Decides about the changes that name the old path of a moved file.
//!
//! A change that was sent before the move follows its file. Any other one is told the new path.

mod held;
mod taken;

use std::collections::{BTreeMap, BTreeSet};

use edits::Format;
use model::decide::admit::route::route;
use model::decide::claim::render::{Expelled, Members};
use model::decide::claim::reserved::Reserved;
use model::decide::values::order::verdict::{held_by, held_in_words};
use model::decide::values::order::{CHANGED_BY_OTHERS, HELD, Mark};
use model::ids::{OperationId, PartitionKey, TargetKey};
use model::paths::{check_path, is_allowed};
use model::request::{Change, Touched, place_of};
use shared::StoreError;
use shared::read::moves::{self, FileMove};
use shared::read::{marks, rules, siblings, targets};
use shared::transactions::values::redirect_change::{RedirectChange, RedirectChangeOutcome};

use super::{DraftScope, EffectError, Relay};
use crate::branch;
use crate::contents::file_ids;
use crate::forge::{At, ForgeError, ForgeResult};
use crate::history::{Changer, History};
use crate::past::commits_from;

const SEND_AGAIN: &str = "send the change again with the new path";
const OVERWRITE: &str =
    "to replace that value, send the change again for the new path, with \"overwrite\": true (command line: --overwrite)";

/// A file that the head has only at another path.
struct MovedAway {
    earlier: Vec<FileMove>,
    last: FileMove,
}

/// What a change does with one moved file.
enum Fate {
    Follows,
    Refused { code: &'static str, reason: String },
}

/// What a member does in its batch.
enum Checked {
    Stays,
    /// Its files are in another partition now.
    Leaves,
    Refused(Expelled),
}

struct OldPaths<'o> {
    relay: &'o Relay,
    scope: &'o DraftScope<'o>,
    head: At<'o>,
    /// Of the old and the new paths, on this branch.
    marks: Vec<Mark>,
    /// By the old paths.
    moved: BTreeMap<String, MovedAway>,
}

/// Gives the new paths to the members that follow their files, and returns those that must not land.
/// It removes the members that go to another partition.
pub(super) async fn check(relay: &Relay, scope: &DraftScope<'_>, head: &str, members: &mut Members) -> Result<Vec<Expelled>, EffectError> {
    let mut refused = Box::pin(follow_files(relay, scope, head, members)).await?;

    let mut held = Box::pin(held::refused(relay, scope.project, members)).await?;
    held.retain(|one| refused.iter().all(|gone| gone.operation != one.operation));
    refused.append(&mut held);
    Ok(refused)
}

async fn follow_files(relay: &Relay, scope: &DraftScope<'_>, head: &str, members: &mut Members) -> Result<Vec<Expelled>, EffectError> {
    let at = scope.project.at(&*relay.forge, head);
    let left = left_paths(relay, at, members).await?;
    let present = file_ids(at, &Vec::from_iter(&left)).await?;
    let (taken, gone): (BTreeSet<&str>, BTreeSet<&str>) = left.iter().map(String::as_str).partition(|path| present.contains_key(*path));

    let moved = moved_away(relay, at, &gone).await?;
    let mut paths = taken.clone();
    paths.extend(moved.iter().flat_map(|(old, file)| [old.as_str(), file.last.to.as_str()]));
    if paths.is_empty() {
        return Ok(Vec::new());
    }

    let mut marks = marks::of_paths(&relay.store, &paths).await?;
    let branch = siblings::keys(&relay.store, scope.partition).await?;
    marks.retain(|mark| branch.contains(&mark.partition_key));

    let is_member = |mark: &Mark| members.iter().any(|(operation, _)| *operation == mark.operation_id);
    let at_taken: Vec<&Mark> = marks.iter().filter(|mark| taken.contains(mark.path.as_str()) && is_member(mark)).collect();
    let mut refused = Box::pin(taken::refused(relay, at, &at_taken, scope.gives_up)).await?;
    if moved.is_empty() {
        return Ok(refused);
    }

    let new_paths: BTreeMap<String, String> = moved.iter().map(|(old, file)| (old.clone(), file.last.to.clone())).collect();
    Box::pin(follow_read_files(relay, scope, head, &new_paths, members)).await?;

    // The commits of others are judged as if the files had always had their new paths.
    let mut following = members.clone();
    following.retain(|(operation, _)| marks.iter().any(|mark| mark.operation_id == *operation && moved.contains_key(&mark.path)));
    for (_, change) in &mut following {
        change.move_files(&new_paths);
    }
    let own: Vec<&Mark> = marks.iter().filter(|mark| following.iter().any(|(operation, _)| *operation == mark.operation_id)).collect();
    let mut history = relay.history_since(scope.project, head, &following, &own).await?;
    history.gives_up = scope.gives_up;
    for file in moved.values() {
        history.follow(file.earlier.iter().chain([&file.last]).cloned().collect());
    }

    let old_paths = OldPaths { relay, scope, head: at, marks, moved };
    for (operation, with_new_paths) in &following {
        let Some(index) = members.iter().position(|(member, _)| member == operation) else { continue };
        if refused.iter().any(|gone| gone.operation == *operation) {
            continue;
        }
        match old_paths.check_member(&mut history, &mut members[index], with_new_paths).await? {
            Checked::Stays => {}
            Checked::Leaves => drop(members.remove(index)),
            Checked::Refused(expelled) => refused.push(expelled),
        }
    }
    Ok(refused)
}

/// Gives the new paths to the files that the members read, but do not write. Such a file has no mark.
async fn follow_read_files(
    relay: &Relay,
    scope: &DraftScope<'_>,
    head: &str,
    new_paths: &BTreeMap<String, String>,
    members: &mut Members,
) -> Result<(), EffectError> {
    if members.iter().all(|(_, change)| change.read_paths().is_empty()) {
        return Ok(());
    }
    let rule_sets = rules::rule_sets(&relay.store).await?;

    for (operation, change) in members {
        let mut paths = new_paths.clone();
        paths.retain(|old, new| {
            let is_only_read = change.read_paths().contains(old.as_str()) && !change.writes().paths().contains(&old.as_str());
            // The admission has checked the right to read only for the old path.
            is_only_read && rule_sets.iter().all(|set| set.rules.treat_alike(old, new))
        });
        if paths.is_empty() {
            continue;
        }

        change.move_files(&paths);
        let Some(batch) = scope.batch else { continue };
        let redirect = RedirectChange {
            batch,
            operation: operation.clone(),
            paths: BTreeMap::new(),
            change: change.clone(),
            head_sha: head.to_owned(),
            next_partition: None,
        };
        store_redirect(relay, &redirect).await?;
    }
    Ok(())
}

async fn store_redirect(relay: &Relay, redirect: &RedirectChange) -> Result<(), EffectError> {
    match relay.store.run(redirect).await? {
        RedirectChangeOutcome::Redirected => Ok(()),
        RedirectChangeOutcome::Preempted => Err(ForgeError::Busy { detail: "another process renders this batch".to_owned() }.into()),
    }
}

/// The paths of the changes that a file has left at some time.
async fn left_paths(relay: &Relay, head: At<'_>, members: &Members) -> Result<BTreeSet<String>, StoreError> {
    let changes = members.iter().map(|(_, change)| change).filter(|change| change.sets_values());
    let paths: BTreeSet<&str> = changes.flat_map(|change| change.writes().paths().into_iter().chain(change.read_paths())).collect();
    let earlier = moves::from_paths(&relay.store, &head.project.path, &head.project.target_branch, &paths).await?;
    Ok(earlier.into_iter().filter(FileMove::is_sure).map(|moved| moved.from).collect())
}

/// By the old paths, which the head does not have.
async fn moved_away(relay: &Relay, head: At<'_>, gone: &BTreeSet<&str>) -> Result<BTreeMap<String, MovedAway>, EffectError> {
    if gone.is_empty() {
        return Ok(BTreeMap::new());
    }

    let chains = branch::follow_onwards(relay, head.project, gone).await?;
    let mut moved: BTreeMap<String, MovedAway> = BTreeMap::new();
    for (old, mut earlier) in chains {
        moved.extend(earlier.pop().map(|last| (old, MovedAway { earlier, last })));
    }

    // The reader can have got a later move than the head has. The new path is then empty there, or has another file.
    let position = branch::position(&relay.store, head.project).await?.head_sha;
    if let Some(newest) = position.filter(|newest| newest != head.commit && !moved.is_empty()) {
        let later = commits_from(At { commit: &newest, ..head }, head.commit, false).await?.unwrap_or_default();
        if let Some(file) = moved.values().find(|file| file.last.commit_sha != head.commit && later.contains(&file.last.commit_sha)) {
            return Err(ForgeError::Busy { detail: format!("a new commit has moved {}", file.last.from) }.into());
        }
    }

    let new_paths: BTreeSet<&str> = moved.values().map(|file| file.last.to.as_str()).collect();
    let present = file_ids(head, &Vec::from_iter(new_paths)).await?;
    moved.retain(|_, file| present.contains_key(&file.last.to));
    Ok(moved)
}

/// A claim takes no two changes of one place. But one of them may have named the old path of the file.
pub(super) fn share_a_place(members: &Members) -> bool {
    let mut reserved = Reserved::default();
    for (_, change) in members.iter().filter(|(_, change)| change.sets_values()) {
        let whole = change.files().iter().map(|file| Touched { path: file.path.clone(), places: None });
        let edited = change.edits().iter().map(|file| Touched { path: file.path.clone(), places: Some(vec![place_of(file.edit.clone())]) });
        let own: Vec<Touched> = whole.chain(edited).collect();
        if own.iter().any(|touched| reserved.touches(touched)) {
            return true;
        }
        for touched in &own {
            reserved.insert(touched);
        }
    }
    false
}

fn stopped_by(moved: &str, obstacle: &str) -> String {
    format!("{moved}, after this change was first sent, and {obstacle}; {SEND_AGAIN}")
}

fn creates(change: &Change, path: &str) -> bool {
    change.edits().iter().any(|file| file.path == path && file.edit.create)
        || change.files().iter().any(|file| file.path == path && file.content.is_some())
}

impl OldPaths<'_> {
    /// `following`: the change with the new paths of all moved files.
    async fn check_member(
        &self,
        history: &mut History<'_>,
        (operation, change): &mut (OperationId, Change),
        following: &Change,
    ) -> Result<Checked, EffectError> {
        let mut paths = BTreeMap::new();
        let mut first = None;
        for mark in &self.marks {
            let Some(file) = self.moved.get(&mark.path) else { continue };
            if mark.operation_id != *operation {
                continue;
            }
            match self.fate(history, mark, [&*change, following], file).await? {
                Fate::Follows => paths.insert(mark.path.clone(), file.last.to.clone()),
                Fate::Refused { code, reason } => return Ok(Checked::Refused(Expelled { operation: operation.clone(), code, reason })),
            };
            first.get_or_insert((mark, file));
        }
        let Some((mark, file)) = first else { return Ok(Checked::Stays) };

        let written: Vec<&str> = change.writes().paths().into_iter().map(|path| paths.get(path).map_or(path, String::as_str)).collect();
        let Some(partition) = self.partition_for(&mark.target_key, &written).await? else {
            let reason = stopped_by(&file.last.in_words(&mark.path), "no partition of its target has all its paths now");
            return Ok(Checked::Refused(Expelled { operation: operation.clone(), code: CHANGED_BY_OTHERS, reason }));
        };
        let next_partition = (partition != *self.scope.partition).then_some(partition);
        let checked = if next_partition.is_some() { Checked::Leaves } else { Checked::Stays };

        change.move_files(&paths);
        let Some(batch) = self.scope.batch else { return Ok(checked) };
        let head_sha = self.head.commit.to_owned();
        let redirect = RedirectChange { batch, operation: operation.clone(), paths, change: change.clone(), head_sha, next_partition };
        store_redirect(self.relay, &redirect).await?;
        Ok(checked)
    }

    /// The partition that would admit a change of these paths.
    async fn partition_for(&self, target: &TargetKey, paths: &[&str]) -> Result<Option<PartitionKey>, StoreError> {
        let has_all = |prefixes: &[String]| paths.iter().all(|path| is_allowed(path, prefixes));
        if has_all(self.scope.allowed_prefixes) {
            return Ok(Some(self.scope.partition.clone()));
        }

        let store = &self.relay.store;
        let Some(home) = targets::home(store, target).await? else { return Ok(None) };
        let branch = siblings::of_target(store, target).await?;
        let Ok(owner) = route(target, &home, &branch, paths) else { return Ok(None) };
        let is_sibling = branch.iter().any(|one| one.key == *self.scope.partition);
        Ok((is_sibling && branch.iter().any(|one| one.key == owner && has_all(&one.prefixes))).then_some(owner))
    }

    async fn fate(
        &self,
        history: &mut History<'_>,
        mark: &Mark,
        [change, following]: [&Change; 2],
        file: &MovedAway,
    ) -> Result<Fate, EffectError> {
        let moved = file.last.in_words(&mark.path);

        if let Some(noted) = &mark.head_sha
            && self.id_at(noted, &mark.path).await?.is_some()
        {
            if let Some(obstacle) = self.obstacle(mark, change, &file.last.to).await? {
                return Ok(Fate::Refused { code: CHANGED_BY_OTHERS, reason: stopped_by(&moved, obstacle) });
            }
            let changer = if mark.overwrites { None } else { history.changer(noted, &file.last.to, following).await? };
            let cause = match changer {
                None => return Ok(Fate::Follows),
                Some(Changer::Unsearched) => "Muster could not search all commits for a change of the value",
                Some(_) => "a commit has also changed the value",
            };
            let reason = format!("{moved}, after this change was first sent, and {cause}; {OVERWRITE}");
            return Ok(Fate::Refused { code: CHANGED_BY_OTHERS, reason });
        }

        if !creates(change, &mark.path) {
            return Ok(Fate::Refused { code: "edit_refused", reason: format!("{moved}; {SEND_AGAIN}") });
        }

        for hold in self.marks.iter().filter(|hold| hold.path == file.last.to && hold.is_hold_in_force(&self.marks)) {
            let there = Mark { path: hold.path.clone(), partition_key: hold.partition_key.clone(), ..mark.clone() };
            if held_by(&[&there], std::slice::from_ref(hold)).is_some() {
                return Ok(Fate::Refused { code: HELD, reason: format!("{moved}, and {}", held_in_words(&[&there], hold)) });
            }
        }
        // A job that always sends `create` would deploy into a file that nothing reads.
        let reason = format!("{moved}; {SEND_AGAIN}. If you want another file at the old path, commit it by hand");
        Ok(Fate::Refused { code: "edit_refused", reason })
    }

    /// `None` also if the forge has lost the commit.
    async fn id_at(&self, commit: &str, path: &str) -> ForgeResult<Option<String>> {
        match file_ids(At { commit, ..self.head }, &[path]).await {
            Err(ForgeError::NotFound { .. }) => Ok(None),
            ids => Ok(ids?.remove(path)),
        }
    }

    /// Why the admission of the change does not count for the new path.
    async fn obstacle(&self, mark: &Mark, change: &Change, new: &str) -> Result<Option<&'static str>, EffectError> {
        if check_path(new).is_err() {
            return Ok(Some("the new path is not valid"));
        }
        if Format::of(new) != Format::of(&mark.path) {
            return Ok(Some("the file has another format now"));
        }

        if change.writes().paths().contains(&new) {
            return Ok(Some("the change names both paths"));
        }

        let rule_set = rules::rule_set_of(&self.relay.store, self.scope.partition).await?;
        let has_other_rules = rule_set.is_some_and(|set| !set.rules.treat_alike(&mark.path, new));
        Ok(has_other_rules.then_some("the new path has other rules"))
    }
}
