//! Applies the rules of order to the members of a batch, with what only the target branch knows: the commits that Muster did not make.

use std::collections::BTreeMap;

use model::decide::claim::render::{Expelled, Members};
use model::decide::values::changed::Landed;
use model::decide::values::order::verdict::{Split, Verdict, has_skipped, held_by, held_in_words, landed_run};
use model::decide::values::order::{
    CHANGED_BY_OTHERS, HELD, Indexed, LANDED_BEFORE, LATE_SEQUENCE, Mark, MarkIndex, PARTLY_LATE, Ruling, Stage,
};
use model::ids::{BatchId, OperationId};
use model::request::ChangedPlace;
use model::request::{Base, Change, place_of};
use model::state::Action;
use shared::read::admit::rewritten::{MERGE_LOST, cure, is_lost};
use shared::read::marks;
use shared::read::values::{Present, rollbacks};

use super::{EffectError, Relay, first_runs};
use crate::forge::ProjectRef;
use crate::history::{Changer, History};

const ADVICE: &str = "to replace that value, send the change again with \"overwrite\": true (command line: --overwrite)";
const ADVICE_WITHOUT_FILE: &str = "the file is moved or deleted; if it has moved, send the change again with its new path";

/// What the rules of order do to the members of a batch.
#[derive(Default)]
pub(crate) struct Ordered {
    /// They must not land on this head.
    pub refused: Vec<Expelled>,
    /// They have lost places, or got a new `base`.
    pub adjusted: Members,
    /// The marks of the places that they have lost.
    pub skipping: Vec<Mark>,
}

/// The code and the reason of a rejection.
type Refusal = (&'static str, String);

impl Relay {
    /// Also adjusts the changes in `members`. Without a batch, the members still wait, and nothing is written.
    /// `gives_up`: a member that needs a long search of commits is refused.
    pub(crate) async fn check_order(
        &self,
        batch: Option<BatchId>,
        project: &ProjectRef,
        head: &str,
        members: &mut Members,
        gives_up: bool,
    ) -> Result<Ordered, EffectError> {
        let mut ordered = Ordered::default();
        if !members.iter().any(|(_, change)| change.sets_values()) {
            return Ok(ordered);
        }
        let ids: Vec<&OperationId> = members.iter().map(|(operation, _)| operation).collect();
        let mut all = match batch {
            Some(batch) => marks::of_batch(&self.store, batch).await?,
            None => marks::beside(&self.store, &ids).await?,
        };
        let moves = Box::pin(first_runs::correct_ages(&self.store, project, &ids, &mut all)).await?;
        let own: Vec<&Mark> = match batch {
            Some(_) => all.iter().filter(|mark| mark.stage() == Stage::InBatch).collect(),
            None => all.iter().filter(|mark| ids.contains(&&mark.operation_id)).collect(),
        };
        let mut history = self.history_since(project, head, members, &own).await?;
        history.gives_up = gives_up;
        for chain in moves {
            history.follow(chain);
        }
        let removed = self.removed_values(project, &own).await?;
        let mut by_member: BTreeMap<&OperationId, Vec<&Mark>> = BTreeMap::new();
        for mark in own {
            by_member.entry(&mark.operation_id).or_default().push(mark);
        }
        // The commits since the oldest change also serve the later ones.
        let mut oldest_first = BTreeMap::new();
        for (operation, change) in members {
            let marks = by_member.remove(&*operation).unwrap_or_default();
            if let Some(first) = marks.first() {
                oldest_first.insert((first.asked_at, operation.clone()), (change, marks));
            }
        }
        let index = MarkIndex::of(&all);
        for ((_, operation), (change, marks)) in oldest_first {
            match judged(&mut history, &marks, index.over(&all), &removed, change).await? {
                // The branch has an older value, so the job must not be told that a later one stays.
                Err((LANDED_BEFORE, _)) if self.has_lost_run(&marks, index.over(&all)).await? => {
                    ordered.refused.push(Expelled { operation, code: MERGE_LOST, reason: cure(Action::Change).to_owned() });
                }
                Err((code, reason)) => ordered.refused.push(Expelled { operation, code, reason }),
                Ok(skipping) => {
                    if follows_older_builds(&mut history, &marks, &all, change).await? || !skipping.is_empty() {
                        ordered.adjusted.push((operation, change.clone()));
                    }
                    ordered.skipping.extend(skipping);
                }
            }
        }
        Ok(ordered)
    }

    /// The branch since the heads that these marks have noted.
    pub(super) async fn history_since<'h>(
        &'h self,
        project: &'h ProjectRef,
        head: &'h str,
        members: &Members,
        own: &[&Mark],
    ) -> Result<History<'h>, EffectError> {
        let has_moved = |mark: &&&Mark| mark.head_sha.as_ref().is_some_and(|noted| noted != head);
        let first = own.iter().filter(has_moved).min_by_key(|mark| mark.asked_at);
        let Some((oldest, Some(noted))) = first.map(|mark| (mark.asked_at, mark.head_sha.as_deref())) else {
            return Ok(History::new(self, project, head, members, Vec::new()));
        };

        let ours = marks::own_commits(&self.store, &project.path, oldest).await?;
        let mut history = History::new(self, project, head, members, ours);
        for mark in own {
            if let Some(head) = &mark.head_sha {
                let noted_at = history.noted_at.entry(head.clone()).or_insert(mark.asked_at);
                *noted_at = mark.asked_at.min(*noted_at);
            }
        }
        history.read_recorded().await?;
        history.read_stored_commits(noted).await?;
        history.read_unread_work(noted).await?;
        history.follow_returned_files().await?;
        Ok(history)
    }

    /// The values that Muster has recorded while these changes waited, and that a force-push has removed.
    async fn removed_values(&self, project: &ProjectRef, own: &[&Mark]) -> Result<Vec<Landed>, EffectError> {
        let Some(&oldest) = own.iter().min_by_key(|mark| mark.asked_at) else { return Ok(Vec::new()) };
        let paths = own.iter().map(|mark| mark.path.as_str()).collect();
        let mut removed = Vec::new();
        for present in Present::in_files(&self.store, &oldest.partition_key, &paths).await? {
            if present.operation_id.is_some() || present.merged_at <= oldest.asked_at {
                continue;
            }
            let key = [(present.path.as_str(), present.key.as_str())].into();
            if let Some(before) = rollbacks::history(&self.store, &oldest.partition_key, &key).await?.into_iter().nth(1)
                && before.merged_at > oldest.asked_at
                && let Some(commit) = &before.merge_sha
                && !self.forge.is_on_target(project, commit).await?
            {
                removed.push(before);
            }
        }
        Ok(removed)
    }

    /// Whether a force-push has removed an earlier run of this job.
    async fn has_lost_run(&self, own: &[&Mark], all: Indexed<'_, '_>) -> Result<bool, EffectError> {
        let mut batches = Vec::new();
        for mark in own {
            for place in mark.each_place() {
                batches.extend(landed_run(mark, place, all).and_then(|run| run.batch_id));
            }
        }
        batches.dedup();
        for batch in batches {
            if is_lost(&self.store, batch).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Takes the places that have later values out of the change, and returns their marks.
async fn judged(
    history: &mut History<'_>,
    own: &[&Mark],
    all: Indexed<'_, '_>,
    removed: &[Landed],
    change: &mut Change,
) -> Result<Result<Vec<Mark>, Refusal>, EffectError> {
    if let Some(hold) = held_by(own, all) {
        return Ok(Err((HELD, format!("{}; once the hold is released, start a new job", held_in_words(own, hold)))));
    }
    let changed = changed_since_landing(history, own, all, change).await?;
    let split = Split::of(own, all, |mark, place, met| {
        met.ruling == Ruling::Late || met.ruling == Ruling::RunsAgain && changed.contains(&(&mark.path, place))
    });
    let rest = with_places(change, |path, place| split.free.iter().any(|(mark, free)| mark.path == path && *free == place));
    if let Some(refusal) = refusal_as_late(history, &split, all, &rest).await? {
        return Ok(Err(refusal));
    }
    for mark in own.iter().filter(|mark| !mark.overwrites && rest.writes().paths().contains(&mark.path.as_str())) {
        let Some(noted) = &mark.head_sha else { continue };
        let mut doubt = "";
        let by = match history.changer(noted, &mark.path, &rest).await? {
            None if has_lost_value(mark, removed) && !history.has_values(&mark.path, &rest).await? => "a force-push".to_owned(),
            None => continue,
            Some(Changer::Commit { id, author, committed_at }) => {
                if committed_at.is_some_and(|date| date.unix_s() < mark.asked_at.unix_s()) {
                    doubt = ", or so shortly before that Muster cannot tell";
                }
                format!("commit {id} by {author}")
            }
            Some(Changer::Unknown) => format!("a force-push, or a commit between {noted} and {}", history.head),
            Some(Changer::Unsearched) => format!("Muster could not search all commits after {noted}, and one may have"),
        };
        let advice = if history.blob(history.head, &mark.path).await?.is_some() { ADVICE } else { ADVICE_WITHOUT_FILE };
        let is_older_build = mark.own_sequence().is_some() && mark.asked_at < mark.created_at;
        let sent = if is_older_build { "this build or a higher one" } else { "this change" };
        let some = if mark.places.iter().flatten().count() > 1 { "one or more of " } else { "" };
        return Ok(Err((CHANGED_BY_OTHERS, format!("{by} changed {some}{} after {sent} was first sent{doubt}; {advice}", mark.place()))));
    }
    let mut skipping = Vec::new();
    for mark in own.iter().filter(|mark| split.overtaken.iter().any(|one| one.own.path == mark.path)) {
        let mut mark = (*mark).clone();
        let path = mark.path.clone();
        mark.skip(|place| split.overtaken.iter().any(|one| one.own.path == path && one.place == place));
        skipping.push(mark);
    }
    if !skipping.is_empty() {
        *change = rest;
    }
    Ok(Ok(skipping))
}

/// Whether a place has had one of these values after this change was sent.
fn has_lost_value(mark: &Mark, removed: &[Landed]) -> bool {
    removed.iter().any(|value| value.merged_at > mark.asked_at && mark.touches_value(value))
}

/// The change with only these of its places.
fn with_places(change: &Change, is_wanted: impl Fn(&str, ChangedPlace<'_>) -> bool) -> Change {
    let mut part = change.clone();
    part.writes_mut().files.retain(|file| is_wanted(&file.path, ChangedPlace(None)));
    part.writes_mut().edits.retain(|file| is_wanted(&file.path, ChangedPlace(Some(&place_of(file.edit.clone())))));
    part
}

/// The places on which the job has landed before, and that have another value than it left there.
async fn changed_since_landing<'m>(
    history: &mut History<'_>,
    own: &[&'m Mark],
    all: Indexed<'_, '_>,
    change: &Change,
) -> Result<Vec<(&'m String, ChangedPlace<'m>)>, EffectError> {
    let mut changed = Vec::new();
    for mark in own {
        for place in mark.each_place() {
            let Some(run) = landed_run(mark, place, all) else { continue };
            let Some(commit) = &run.landed_sha else { continue };
            let part = with_places(change, |path, other| path == mark.path && other == place);
            if has_skipped(run, place) || history.has_changed(commit, &mark.path, &part).await? {
                changed.push((&mark.path, place));
            }
        }
    }
    Ok(changed)
}

/// `rest`: the part of the change on the free places. If the branch already has that part, each place has its value or a later one.
async fn refusal_as_late(
    history: &mut History<'_>,
    split: &Split<'_>,
    all: Indexed<'_, '_>,
    rest: &Change,
) -> Result<Option<Refusal>, EffectError> {
    let Some(first) = split.overtaken.first() else { return Ok(None) };
    let place = first.place.in_words(&first.own.path);
    let by = first.by;
    let (code, cause) = match (first.ruling, by.own_sequence()) {
        // The number alone makes it the same job. Its value may be another one.
        (Ruling::RunsAgain, _) => {
            let commit = by.landed_sha.as_deref().unwrap_or_default();
            let earlier = format!("request {} had the same sequence, and landed in {commit}", by.operation_id);
            (LANDED_BEFORE, format!("{earlier}; {place} has changed since; {ADVICE}"))
        }
        (_, Some(sequence)) => (LATE_SEQUENCE, format!("request {} has set {} with the sequence {sequence}", by.operation_id, by.place())),
        (_, None) => (LATE_SEQUENCE, format!("request {} by {} has set {} since", by.operation_id, by.asked_by, by.place())),
    };
    // A change that is new to a free place goes on, so that its number or its hold counts there.
    let is_new = split.free.iter().any(|(mark, place)| mark.holds || landed_run(mark, *place, all).is_none());
    if is_new && split.verdict() == Verdict::Lands {
        return Ok(None);
    }
    let mut is_late = split.are_all_covered();
    for path in rest.writes().paths() {
        is_late = is_late && history.has_values(path, rest).await?;
    }
    Ok(match split.verdict() {
        _ if is_late => Some((code, cause)),
        Verdict::PartlyLate => {
            let cause = split.doubt().map_or_else(|| cause.clone(), |doubt| format!("{cause}. {doubt}"));
            Some((PARTLY_LATE, format!("{cause}. These places have no value of either change: {}", split.without_value().join(", "))))
        }
        Verdict::Late | Verdict::Lands => None,
    })
}

/// A whole file may replace what an older build wrote over the same base, if the file is still as that build left it.
async fn follows_older_builds(history: &mut History<'_>, own: &[&Mark], all: &[Mark], change: &mut Change) -> Result<bool, EffectError> {
    let mut follows = false;
    for file in &mut change.writes_mut().files {
        let Some(older) = own.iter().find(|mark| mark.path == file.path).and_then(|mark| mark.older_build(all)) else { continue };
        if history.blob(history.head, &file.path).await? == older.blob_id {
            file.base = Some(older.blob_id.clone().map_or(Base::Absent, Base::Written));
            follows = true;
        }
    }
    Ok(follows)
}
