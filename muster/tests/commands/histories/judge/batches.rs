//! Judges open, merged and failed batches by `docs/internals/SETTLEMENT.md`.

use api::batches::{BatchAnswer, Member};

use super::{Fault, Verdict, accesses, fault, values};
use crate::histories::branch::Cause;
use crate::histories::files::{Files, Place};
use crate::histories::seen::{Batch, Run, Seen};

/// Why Muster must close a merge request.
#[derive(Debug, Clone)]
pub enum Outdated {
    Touched(Place),
    /// A force-push has removed its start.
    Rewritten,
    /// These two have the command of the member.
    Revoked(String),
    Withdrawn(String),
}

impl Outdated {
    pub fn fault(&self) -> Fault {
        let (rule, details) = match self {
            Self::Touched(place) => ("a batch goes on although a person has changed its place", place.to_string()),
            Self::Rewritten => ("a batch goes on after a force-push", "its start is not on the branch".to_owned()),
            Self::Revoked(line) => ("a batch goes on with a revoked grant", format!("`{line}`")),
            Self::Withdrawn(line) => ("a batch goes on with a withdrawn request", format!("`{line}`")),
        };
        Fault { rule, details }
    }
}

/// Who has decided to merge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Merger {
    Muster,
    /// A person, or the auto-merge of the forge.
    Other,
}

fn runs_in<'s>(seen: &'s Seen, batch: &'s Batch) -> impl Iterator<Item = &'s Run> {
    batch.members.iter().filter_map(|member| seen.run_of(&member.operation_id))
}

pub fn has_hold(seen: &Seen, batch: &Batch) -> bool {
    seen.accepted().any(|run| run.is_hold() && batch.members.iter().any(|member| seen.may_carry(member, run)))
}

pub fn outdated(seen: &Seen, batch: &Batch) -> Option<Outdated> {
    let start = seen.branch.state_of(&batch.start);
    if start.is_removed {
        return Some(Outdated::Rewritten);
    }
    let written = start.files.differences(&batch.files);
    let differing = start.files.differences(seen.branch.files());
    // Only for a value does it count that it went away and came back.
    let is_touched =
        |place: &&Place| differing.contains(place) || (place.file.is_app() && seen.branch.has_commit(**place, start.at, start.at));
    if let Some(place) = written.iter().find(is_touched) {
        return Some(Outdated::Touched(*place));
    }
    let writers = || runs_in(seen, batch).filter(|run| run.places().any(|place| written.contains(&place)));
    let revoked = writers().find(|run| run.is_grant() && run.lifted.is_some()).map(|run| Outdated::Revoked(run.line.clone()));
    revoked.or_else(|| writers().find(|run| run.is_withdrawn).map(|run| Outdated::Withdrawn(run.line.clone())))
}

/// A hold for which Muster must close this merge request.
pub fn waiting_hold<'s>(seen: &'s Seen, batch: &Batch) -> Option<&'s Run> {
    if has_hold(seen, batch) {
        return None;
    }
    let mut holds = seen.accepted().filter(|run| run.is_hold() && run.lifted.is_none());
    holds.find(|run| {
        seen.request_of(run)
            .is_some_and(|request| request.batch_id.is_none() && !request.has_ended() && request.partition == batch.partition)
    })
}

/// Whether people have done something since this start that may concern a member, also one that has nothing to change.
fn is_disturbed(seen: &Seen, start: &str, members: &[Member]) -> bool {
    let start = seen.branch.state_of(start).at;
    let mut places = members.iter().flat_map(|member| seen.places_of(member));
    seen.branch.was_rewritten(start) || places.any(|place| seen.branch.was_touched(place, start))
}

/// Judges the merge of a batch, and adds it to the branch.
pub fn judge_merge(seen: &mut Seen, batch: &Batch, merger: Merger, commit: String, files: Files) -> Verdict {
    let cause = match (outdated(seen, batch), merger) {
        (None | Some(Outdated::Withdrawn(_)), _) | (Some(Outdated::Revoked(_)), Merger::Other) => Cause::Batch,
        (Some(outdated), Merger::Muster) => return Err(outdated.fault()),
        (Some(Outdated::Touched(_) | Outdated::Rewritten), Merger::Other) => Cause::OutdatedBatch,
    };
    if is_disturbed(seen, &batch.start, &batch.members) {
        seen.note_setback(&batch.members);
        seen.disturbed_merge = Some(seen.now);
    }
    let now = seen.tick();
    if cause == Cause::Batch {
        for (place, index) in judge_content(seen, batch, &files)? {
            seen.runs[index].landed.insert(place, now);
        }
    }
    seen.branch.add(now, cause, commit, files);
    Ok(())
}

/// Returns each changed place with the index of the run that has asked for it.
fn judge_content(seen: &Seen, batch: &Batch, files: &Files) -> Verdict<Vec<(Place, usize)>> {
    let before = seen.branch.files();
    if let Some(place) = files.duplicates().first() {
        return fault("a file is not valid", format!("{place} is there twice"));
    }
    for (path, text) in files.0.iter().filter(|(path, text)| before.0.get(*path) != Some(text)) {
        if let Err(why) = serde_saphyr::from_str::<serde_json::Value>(text) {
            return fault("a file is not valid", format!("{path}: {why}"));
        }
    }
    let changed = before.differences(files);
    let old = before.without(&changed).0;
    let new = files.without(&changed).0;
    if let Some(path) = old.keys().chain(new.keys()).find(|path| old.get(*path) != new.get(*path)) {
        return fault(
            "lines have changed that nobody asked for",
            format!("{path}: {:?} became {:?}", before.0.get(path), files.0.get(path)),
        );
    }
    let mut landed = Vec::new();
    for place in changed {
        if place.file.is_app() {
            landed.push((place, values::judge_landing(seen, batch, place, files.value(place))?));
        } else if let Some(index) = accesses::judge_landing(seen, batch, place, files.value(place))? {
            landed.push((place, index));
        }
    }
    Ok(landed)
}

/// Muster has given up a batch whose merge request the team has neither failed nor closed. A commit to other keys is no reason for that.
pub fn judge_failure(seen: &Seen, batch: &Batch, ended: &BatchAnswer) -> Verdict {
    let start = seen.branch.state_of(&batch.start).at;
    let places: Vec<Place> = batch.members.iter().flat_map(|member| seen.places_of(member)).collect();
    let shares_file = |changed: &Place| !changed.file.is_app() && places.iter().any(|place| place.file == changed.file);
    let has_reason = match ended.cause() {
        // Git also finds a conflict between neighbouring lines. Only entries can be neighbours here.
        Some("conflict") => seen.branch.after(start).any(|state| state.changed.iter().any(shares_file)),
        Some("held") => seen.accepted().any(Run::is_hold),
        Some("lost_merges") => seen.branch.was_rewritten(0),
        _ => batch.members.iter().any(|member| is_taken_back(seen, member)),
    };
    let has_moved = places.iter().any(|place| seen.branch.has_moved(place.file, start));
    if has_reason || has_moved || is_disturbed(seen, &batch.start, &batch.members) {
        return Ok(());
    }
    fault("a merge request was closed without a reason", format!("batch {}: {:?}", batch.id, ended.cause()))
}

fn is_taken_back(seen: &Seen, member: &Member) -> bool {
    let access = Place::of_access(&member.subject_id, &member.target_key);
    let is_overtaken = access.is_some_and(|access| seen.requests_for(access).any(|other| other.operation_id > member.operation_id));
    is_overtaken || seen.runs.iter().any(|run| run.is_withdrawn && seen.may_carry(member, run))
}

/// A batch is BLOCKED, or Muster has paused a partition.
pub fn judge_stop(seen: &Seen, details: &str) -> Verdict {
    if seen.disturbed_merge.is_some() || seen.branch.was_rewritten(0) {
        Ok(())
    } else {
        fault("a queue has stopped without a reason", details)
    }
}
