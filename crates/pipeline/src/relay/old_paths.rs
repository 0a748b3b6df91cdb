//! Decides about the changes that name the old path of a moved file.
//!
//! A change that was sent before the move follows its file. Any other one is told the new path.

use std::collections::{BTreeMap, BTreeSet};

use edits::Format;
use model::decide::order::verdict::{Split, Verdict, held_by, held_in_words};
use model::decide::order::{CHANGED_BY_OTHERS, ChangedPlace, HELD, LATE_SEQUENCE, Mark, PARTLY_LATE, Ruling};
use model::decide::render::{Expelled, Members};
use model::decide::values::Kept;
use model::ids::OperationId;
use model::paths::{check_path, is_allowed};
use model::request::Change;
use shared::StoreError;
use shared::read::moves::{self, FileMove};
use shared::read::values::Present;
use shared::read::{marks, rules};
use shared::store::Store;
use shared::transactions::values::redirect_change::{RedirectChange, RedirectChangeOutcome};

use super::{DraftScope, EffectError, Relay};
use crate::branch;
use crate::contents::{file_ids, texts};
use crate::forge::{At, ForgeError, ForgeResult, PathQuery, ProjectRef};

const SEND_AGAIN: &str = "send the change again with the new path";

/// A file that the head has only at another path.
struct MovedAway {
    /// Its last move.
    last: FileMove,
    /// Of its content at the head.
    blob_id: String,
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
    let old_paths = OldPaths { relay, scope, head: at, marks };

    for (operation, change) in members {
        if refused.iter().all(|gone| gone.operation != *operation) {
            refused.extend(old_paths.check_member(operation, change, &moved).await?);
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
    for mark in marks::of_paths(&relay.store, paths).await? {
        let is_member = members.iter().any(|(operation, _)| *operation == mark.operation_id);
        if !is_member || refused.iter().any(|gone| gone.operation == mark.operation_id) {
            continue;
        }
        let chain = chains.get(&mark.path).map(Vec::as_slice).unwrap_or_default();
        let (Some(first), Some(last)) = (chain.first(), chain.last()) else { continue };

        if last.to != mark.path && was_sent_before(head, &mark, first).await? && !branch::moves::has_returned(head, first).await? {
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
    let last_moves: Vec<(String, FileMove)> = chains.into_iter().filter_map(|(old, mut chain)| Some((old, chain.pop()?))).collect();
    let new_paths: BTreeSet<&str> = last_moves.iter().map(|(_, last)| last.to.as_str()).collect();
    let ids = ids_of(head, &new_paths).await?;
    Ok(last_moves.into_iter().filter_map(|(old, last)| Some((old, MovedAway { blob_id: ids.get(&last.to)?.clone(), last }))).collect())
}

async fn ids_of(at: At<'_>, paths: &BTreeSet<&str>) -> ForgeResult<BTreeMap<String, String>> {
    let queries: Vec<PathQuery> = paths.iter().map(|path| PathQuery { path: (*path).to_owned(), hash: false }).collect();
    file_ids(at, &queries).await
}

/// A claim takes no two changes of one place. But one of them may have named the old path of the file, and then the later one stays.
pub(super) async fn late_in_batch(
    store: &Store,
    project: &ProjectRef,
    own: &[&Mark],
    refused: &[Expelled],
) -> Result<Vec<Expelled>, StoreError> {
    let has_rival = |mark: &Mark| own.iter().any(|other| other.operation_id != mark.operation_id && other.touches(mark));
    let stays = |mark: &Mark| refused.iter().all(|gone| gone.operation != mark.operation_id);
    let mut rivals: Vec<Mark> = own.iter().copied().filter(|mark| stays(mark) && has_rival(mark)).cloned().collect();

    let paths: BTreeSet<&str> = rivals.iter().map(|mark| mark.path.as_str()).collect();
    let arrivals = moves::to_paths(store, &project.path, &project.target_branch, &paths).await?;
    rivals.retain(|mark| arrivals.iter().any(|moved| moved.to == mark.path));

    let mut late = Vec::new();
    for operation in rivals.iter().map(|mark| &mark.operation_id).collect::<BTreeSet<_>>() {
        let marks: Vec<&Mark> = own.iter().copied().filter(|mark| mark.operation_id == *operation).collect();
        let split = Split::by_rulings(&marks, &rivals, &[Ruling::Behind]);
        let Some(first) = split.overtaken.first() else { continue };

        let cause = format!("the later request {} sets {}", first.by.operation_id, first.by.place());
        let (code, reason) = match split.verdict() {
            Verdict::Late => (LATE_SEQUENCE, cause),
            Verdict::Lands | Verdict::PartlyLate => {
                (PARTLY_LATE, format!("{cause}. These places have no value of either change: {}", split.without_value().join(", ")))
            }
        };
        late.push(Expelled { operation: operation.clone(), code, reason });
    }
    Ok(late)
}

fn creates(change: &Change, path: &str) -> bool {
    change.edits().iter().any(|file| file.path == path && file.edit.create)
        || change.files().iter().any(|file| file.path == path && file.content.is_some())
}

impl OldPaths<'_> {
    async fn check_member(
        &self,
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
            match self.fate(mark, change, file).await? {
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

    async fn fate(&self, mark: &Mark, change: &Change, file: &MovedAway) -> Result<Fate, EffectError> {
        let moved = file.last.in_words(&mark.path);

        if let Some(noted) = &mark.head_sha
            && let Some(old_id) = self.id_at(noted, &mark.path).await?
        {
            let obstacle = self.obstacle(mark, change, &file.last.to).await?;
            if obstacle.is_none() && (mark.overwrites || self.is_untouched(mark, noted, old_id, file).await?) {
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

    /// Whether the places of the mark have the values that they had at its noted head, or values that Muster has set since.
    async fn is_untouched(&self, mark: &Mark, noted: &str, old_id: String, file: &MovedAway) -> Result<bool, EffectError> {
        if old_id == file.blob_id {
            return Ok(true);
        }
        let Some(places) = &mark.places else { return Ok(false) };

        let new = &file.last.to;
        let before = texts(At { commit: noted, ..self.head }, &[(mark.path.clone(), old_id)]).await?.pop();
        let now = texts(self.head, &[(new.clone(), file.blob_id.clone())]).await?.pop();
        let (Some(Ok(before)), Some(Ok(now))) = (before, now) else { return Ok(false) };
        let present = Present::in_files(&self.relay.store, self.scope.partition, &BTreeSet::from([new.as_str()])).await?;

        Ok(places.iter().all(|place| {
            let value = |text: &str| edits::entries_at(new, text, &[place]).pop().and_then(Result::ok);
            let key = ChangedPlace(Some(place)).key();
            let by_muster = present.iter().find(|known| known.key == key && known.operation_id.is_some());
            let at_head = value(&now);
            value(&before) == at_head || by_muster.is_some_and(|known| Some(&known.new) == at_head.flatten().map(Kept::Value).as_ref())
        }))
    }
}
