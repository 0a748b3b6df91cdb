//! Decides about the changes that name the old path of a moved file.
//!
//! A change that was sent before the move follows its file. Any other one is told the new path.

use std::collections::{BTreeMap, BTreeSet};

use edits::Format;
use model::decide::order::verdict::{held_by, held_in_words};
use model::decide::order::{CHANGED_BY_OTHERS, HELD, Mark};
use model::decide::render::{Expelled, Members};
use model::decide::reserved::Reserved;
use model::ids::OperationId;
use model::paths::{check_path, is_allowed};
use model::request::{Change, Touched, place_of};
use shared::StoreError;
use shared::read::moves::{self, FileMove};
use shared::read::{marks, rules};
use shared::transactions::values::redirect_change::{RedirectChange, RedirectChangeOutcome};

use super::{DraftScope, EffectError, Relay};
use crate::branch;
use crate::contents::file_ids;
use crate::forge::{At, ForgeError, ForgeResult, PathQuery};
use crate::history::History;

const SEND_AGAIN: &str = "send the change again with the new path";

/// A file that the head has only at another path.
struct MovedAway {
    earlier: Vec<FileMove>,
    last: FileMove,
}

/// What a change does with one moved file.
enum Fate {
    Follows,
    /// It creates another file at the old path, as it has asked.
    Creates,
    Refused {
        code: &'static str,
        reason: String,
    },
}

struct OldPaths<'o> {
    relay: &'o Relay,
    scope: &'o DraftScope<'o>,
    head: At<'o>,
    /// Of the old and the new paths, on this branch.
    marks: Vec<Mark>,
    /// By the old ones.
    new_paths: BTreeMap<String, String>,
}

/// Gives the new paths to the members that follow their files, and returns those that must not land.
pub(super) async fn check(relay: &Relay, scope: &DraftScope<'_>, head: &str, members: &mut Members) -> Result<Vec<Expelled>, EffectError> {
    let at = scope.project.at(&*relay.forge, head);
    let left = left_paths(relay, at, members).await?;
    let present = ids_of(at, &left.iter().map(String::as_str).collect()).await?;
    let (taken, gone): (BTreeSet<&str>, BTreeSet<&str>) = left.iter().map(String::as_str).partition(|path| present.contains_key(*path));

    let mut refused = Box::pin(at_taken_paths(relay, at, members, &taken)).await?;
    let moved = moved_away(relay, at, &gone).await?;
    if moved.is_empty() {
        return Ok(refused);
    }

    let paths = moved.iter().flat_map(|(old, file)| [old.as_str(), file.last.to.as_str()]).collect();
    let mut marks = marks::of_paths(&relay.store, &paths).await?;
    let branch = shared::read::siblings::keys(&relay.store, scope.partition).await?;
    marks.retain(|mark| branch.contains(&mark.partition_key));
    let new_paths: BTreeMap<String, String> = moved.iter().map(|(old, file)| (old.clone(), file.last.to.clone())).collect();

    // The commits of others are judged as if the files had always had their new paths.
    let mut following = members.clone();
    following.retain(|(operation, _)| marks.iter().any(|mark| mark.operation_id == *operation && moved.contains_key(&mark.path)));
    for (_, change) in &mut following {
        change.move_files(&new_paths);
    }
    let own: Vec<&Mark> = marks.iter().filter(|mark| following.iter().any(|(operation, _)| *operation == mark.operation_id)).collect();
    let mut history = relay.history_since(scope.batch, scope.project, head, &following, &own).await?;
    for file in moved.values() {
        history.follow(file.earlier.iter().chain([&file.last]).cloned().collect());
    }

    let old_paths = OldPaths { relay, scope, head: at, marks, new_paths };

    for (operation, change) in members {
        if refused.iter().all(|gone| gone.operation != *operation) {
            refused.extend(old_paths.check_member(&mut history, operation, change, &moved).await?);
        }
    }
    Ok(refused)
}

/// The paths of the changes that a file has left at some time.
async fn left_paths(relay: &Relay, head: At<'_>, members: &Members) -> Result<BTreeSet<String>, StoreError> {
    let changes = members.iter().map(|(_, change)| change).filter(|change| change.sets_values());
    let paths: BTreeSet<&str> = changes.flat_map(|change| change.writes().paths()).collect();
    let earlier = moves::from_paths(&relay.store, &head.project.path, &head.project.target_branch, &paths).await?;
    Ok(earlier.into_iter().filter(FileMove::is_sure).map(|moved| moved.from).collect())
}

/// Rejects the changes that were sent for a file whose path has another file now.
async fn at_taken_paths(relay: &Relay, head: At<'_>, members: &Members, paths: &BTreeSet<&str>) -> Result<Vec<Expelled>, EffectError> {
    let mut refused: Vec<Expelled> = Vec::new();
    if paths.is_empty() {
        return Ok(refused);
    }

    let chains = moves::onwards(&relay.store, &head.project.path, &head.project.target_branch, paths).await?;
    let arrivals = moves::backwards(&relay.store, &head.project.path, &head.project.target_branch, paths).await?;
    for mark in marks::of_paths(&relay.store, paths).await? {
        let is_member = members.iter().any(|(operation, _)| *operation == mark.operation_id);
        if !is_member || refused.iter().any(|gone| gone.operation == mark.operation_id) {
            continue;
        }
        let chain = chains.get(&mark.path).map(Vec::as_slice).unwrap_or_default();
        let (Some(first), Some(last)) = (chain.first(), chain.last()) else { continue };

        if last.to == mark.path || !was_sent_before(head, &mark, first).await? {
            continue;
        }

        // The files of two teams can have similar lines, so a swap would look like a return.
        let is_replaced = arrivals.get(&mark.path).into_iter().flatten().any(|arrival| arrival.commit_sha == first.commit_sha);
        if is_replaced || !branch::moves::has_returned(head, first).await? {
            let moved = last.in_words(&mark.path);
            let reason = format!("{moved}, after this change was first sent, and another file has the old path now; {SEND_AGAIN}");
            refused.push(Expelled { operation: mark.operation_id.clone(), code: CHANGED_BY_OTHERS, reason });
        }
    }
    Ok(refused)
}

async fn was_sent_before(head: At<'_>, mark: &Mark, moved: &FileMove) -> ForgeResult<bool> {
    let Some(noted) = &mark.head_sha else { return Ok(false) };
    if noted == head.commit || moved.found_at < mark.asked_at {
        return Ok(false);
    }
    if *noted == moved.before_sha {
        return Ok(true);
    }

    match head.forge.commits_between(head.project, noted, head.commit).await {
        Err(ForgeError::NotFound { .. }) => Ok(false),
        commits => Ok(commits?.iter().any(|commit| commit.id == moved.before_sha)),
    }
}

/// By the old paths, which the head does not have.
async fn moved_away(relay: &Relay, head: At<'_>, gone: &BTreeSet<&str>) -> Result<BTreeMap<String, MovedAway>, EffectError> {
    if gone.is_empty() {
        return Ok(BTreeMap::new());
    }

    let chains = branch::moves::follow_onwards(relay, head.project, gone).await?;
    let mut moved: BTreeMap<String, MovedAway> = BTreeMap::new();
    for (old, mut earlier) in chains {
        moved.extend(earlier.pop().map(|last| (old, MovedAway { earlier, last })));
    }

    let new_paths: BTreeSet<&str> = moved.values().map(|file| file.last.to.as_str()).collect();
    let present = ids_of(head, &new_paths).await?;
    moved.retain(|_, file| present.contains_key(&file.last.to));
    Ok(moved)
}

async fn ids_of(at: At<'_>, paths: &BTreeSet<&str>) -> ForgeResult<BTreeMap<String, String>> {
    let queries: Vec<PathQuery> = paths.iter().map(|path| PathQuery { path: (*path).to_owned(), hash: false }).collect();
    file_ids(at, &queries).await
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

fn creates(change: &Change, path: &str) -> bool {
    change.edits().iter().any(|file| file.path == path && file.edit.create)
        || change.files().iter().any(|file| file.path == path && file.content.is_some())
}

impl OldPaths<'_> {
    async fn check_member(
        &self,
        history: &mut History<'_>,
        operation: &OperationId,
        change: &mut Change,
        moved: &BTreeMap<String, MovedAway>,
    ) -> Result<Option<Expelled>, EffectError> {
        let mut paths = BTreeMap::new();
        for mark in &self.marks {
            if mark.operation_id != *operation {
                continue;
            }
            let Some(file) = moved.get(&mark.path) else { continue };
            match self.fate(history, mark, change, file).await? {
                Fate::Follows => paths.insert(mark.path.clone(), file.last.to.clone()),
                Fate::Creates => continue,
                Fate::Refused { code, reason } => return Ok(Some(Expelled { operation: operation.clone(), code, reason })),
            };
        }
        if paths.is_empty() {
            return Ok(None);
        }

        change.move_files(&paths);
        let Some(batch) = self.scope.batch else { return Ok(None) };
        let head_sha = self.head.commit.to_owned();
        match self.relay.store.run(&RedirectChange { batch, operation: operation.clone(), paths, change: change.clone(), head_sha }).await?
        {
            RedirectChangeOutcome::Redirected => Ok(None),
            RedirectChangeOutcome::Preempted => Err(ForgeError::Busy { detail: "another process renders this batch".to_owned() }.into()),
        }
    }

    async fn fate(&self, history: &mut History<'_>, mark: &Mark, change: &Change, file: &MovedAway) -> Result<Fate, EffectError> {
        let moved = file.last.in_words(&mark.path);

        if let Some(noted) = &mark.head_sha
            && self.id_at(noted, &mark.path).await?.is_some()
        {
            let obstacle = self.obstacle(mark, change, &file.last.to).await?;
            let mut following = change.clone();
            following.move_files(&self.new_paths);
            if obstacle.is_none() && (mark.overwrites || history.changer(noted, &file.last.to, &following).await?.is_none()) {
                return Ok(Fate::Follows);
            }
            let obstacle = obstacle.unwrap_or("a commit has also changed the value");
            let reason = format!("{moved}, after this change was first sent, and {obstacle}; {SEND_AGAIN}");
            return Ok(Fate::Refused { code: CHANGED_BY_OTHERS, reason });
        }

        if !creates(change, &mark.path) {
            return Ok(Fate::Refused { code: "edit_refused", reason: format!("{moved}; {SEND_AGAIN}") });
        }

        // A new file at the old path would look like a deploy past the hold.
        for hold in self.marks.iter().filter(|hold| hold.path == file.last.to && hold.is_hold_in_force()) {
            let there = Mark { path: hold.path.clone(), partition_key: hold.partition_key.clone(), ..mark.clone() };
            if held_by(&[&there], std::slice::from_ref(hold)).is_some() {
                return Ok(Fate::Refused { code: HELD, reason: format!("{moved}, and {}", held_in_words(&[&there], hold)) });
            }
        }
        Ok(Fate::Creates)
    }

    /// `None` also if the forge has lost the commit.
    async fn id_at(&self, commit: &str, path: &str) -> ForgeResult<Option<String>> {
        match ids_of(At { commit, ..self.head }, &BTreeSet::from([path])).await {
            Err(ForgeError::NotFound { .. }) => Ok(None),
            ids => Ok(ids?.remove(path)),
        }
    }

    /// Why the admission of the change does not count for the new path.
    async fn obstacle(&self, mark: &Mark, change: &Change, new: &str) -> Result<Option<&'static str>, EffectError> {
        if check_path(new).is_err() || !is_allowed(new, self.scope.allowed_prefixes) {
            return Ok(Some("the new path is outside its partition"));
        }
        if Format::of(new) != Format::of(&mark.path) {
            return Ok(Some("the file has another format now"));
        }

        if change.writes().paths().contains(&new) {
            return Ok(Some("the change names both paths"));
        }

        let mut rule_sets = rules::rule_sets(&self.relay.store).await?;
        rule_sets.retain(|set| set.partition == *self.scope.partition);
        let has_other_rules = rule_sets.iter().any(|set| !set.rules.treat_alike(&mark.path, new));
        Ok(has_other_rules.then_some("the new path has other rules"))
    }
}
