//! Compares `get`, `history`, Deploys and `accesses` with Git, while nothing waits.

use std::collections::BTreeSet;

use api::accesses::{Access, AccessPage};
use api::deploys::{HistoryPage, PresentValue, ValuePage};
use serde_json::Value;

use super::accesses::is_predictable;
use super::{Verdict, by_hand, fault};
use crate::histories::branch::Cause;
use crate::histories::files::{ITEM, Place};
use crate::histories::installation::Installation;
use crate::histories::seen::Seen;

/// How Muster shows a missing key.
pub const NONE: &str = "(none)";

fn keys() -> impl Iterator<Item = Place> {
    Place::all().filter(|place| place.file.is_app() && place.key != ITEM)
}

/// The lists must become true without a command. So all that lets Muster read the branch comes after them.
pub async fn judge(seen: &Seen, muster: &Installation) -> Verdict {
    let files = seen.branch.files();
    let deploys: ValuePage = muster.read("/values").await;
    let deploys: Vec<PresentValue> = deploys.rows.into_iter().flat_map(|row| row.values).flatten().collect();
    if let Some(gone) = deploys.iter().find(|one| !files.0.contains_key(&one.path) && one.value.as_deref() != Some(NONE)) {
        return fault("Deploys differs from Git", format!("it shows {} of {}, which is gone", gone.key, gone.path));
    }
    for place in keys() {
        let history = muster.history(&files.path(place.file), &place.full_key()).await;
        judge_history(seen, place, &history)?;
        judge_present(seen, place, &history.present, "`history` differs from Git")?;
        judge_present(seen, place, &deploys, "Deploys differs from Git")?;
    }
    let listed = accesses(muster).await;
    judge_accesses(seen, &listed)?;

    for place in keys() {
        judge_get(seen, place, &muster.get(&files.path(place.file), &place.full_key()).await)?;
    }
    by_hand::judge_marks(seen, muster, &listed).await?;
    by_hand::judge_returns(seen, muster).await
}

pub fn judge_get(seen: &Seen, place: Place, answer: &Value) -> Verdict {
    if answer["value"].as_str() == seen.branch.files().value(place) {
        Ok(())
    } else {
        fault("`get` differs from Git", format!("{place}: {answer}"))
    }
}

/// The values that batches have given to the key, the oldest first.
fn merged_values(seen: &Seen, place: Place) -> Vec<&str> {
    let merges = seen.branch.after(0).filter(|state| state.cause == Cause::Batch && !state.is_removed);
    merges.filter(|state| state.changed.contains(&place)).filter_map(|state| state.files.value(place)).collect()
}

fn judge_present(seen: &Seen, place: Place, listed: &[PresentValue], rule: &'static str) -> Verdict {
    let in_git = seen.branch.files().value(place);
    match listed.iter().find(|one| one.path == seen.branch.path(place.file) && one.key == place.full_key()) {
        // Muster knows each image tag, also if only people have set it.
        None if in_git.is_none() || (place.key != "tag" && merged_values(seen, place).is_empty()) => Ok(()),
        Some(shown) if shown.value.as_deref() == Some(in_git.unwrap_or(NONE)) => Ok(()),
        shown => fault(rule, format!("{place} is {in_git:?}, but Muster shows {:?}", shown.map(|shown| &shown.value))),
    }
}

fn judge_history(seen: &Seen, place: Place, history: &HistoryPage) -> Verdict {
    let shown: Vec<&str> = history.changes.iter().rev().filter_map(|change| change.value.new.as_deref()).collect();
    let mut in_git = seen.branch.0.iter().peekable();
    // A path also has the history of a copy that lay there.
    let had_copy = seen.branch.0.iter().any(|state| state.files.has_copy(place.file));
    for value in shown.iter().filter(|_| !had_copy) {
        while in_git.next_if(|state| state.files.value(place).unwrap_or(NONE) != *value).is_some() {}
        if in_git.peek().is_none() {
            return fault("`history` has a change that Git has not", format!("{place}: {value} in {shown:?}"));
        }
    }
    let mut rest = shown.iter();
    match merged_values(seen, place).into_iter().find(|merged| !rest.any(|value| value == merged)) {
        Some(missing) => fault("`history` lacks a merged change", format!("{place}: {missing} in {shown:?}")),
        None => Ok(()),
    }
}

pub async fn accesses(muster: &Installation) -> Vec<Access> {
    muster.read::<AccessPage>("/accesses?limit=100").await.accesses
}

pub fn find(listed: &[Access], entry: Place) -> Option<&Access> {
    listed.iter().find(|access| Place::of_access(&access.subject_id, &access.target_key) == Some(entry))
}

pub fn role_of(access: &Access) -> Option<&str> {
    access.attributes.as_ref()?.get("role")?.as_str()
}

pub fn judge_accesses(seen: &Seen, listed: &[Access]) -> Verdict {
    for access in listed {
        let entry = Place::of_access(&access.subject_id, &access.target_key);
        if entry.is_some_and(|entry| seen.branch.target(entry.file) != access.target_key) {
            return fault("`accesses` shows the old name of a target", format!("{} {}", access.subject_id, access.target_key));
        }
    }
    for entry in Place::all().filter(|entry| !entry.file.is_app()) {
        let in_git = seen.branch.files().value(entry);
        let shown = find(listed, entry);
        if shown.map(role_of) != in_git.map(Some) && !is_under_other_name(seen, listed, entry) {
            return fault("`accesses` differs from Git", format!("{entry} is {in_git:?}, but Muster shows {:?}", shown.map(role_of)));
        }
        let end = shown.and_then(|access| access.expires_at.as_ref());
        let has_end = seen.accesses.get(&entry).is_some_and(|access| access.has_end);
        if shown.is_some() && is_predictable(seen, entry) && end.is_some() != has_end {
            return fault("an end has changed that nobody asked for", format!("{entry} ends at {end:?}"));
        }
    }
    Ok(())
}

/// One access can stand for the entries that people have written under both names of a person.
fn is_under_other_name(seen: &Seen, listed: &[Access], entry: Place) -> bool {
    let entries = seen.entries_of(entry);
    let in_git: BTreeSet<&str> = entries.iter().filter_map(|own| seen.branch.files().value(*own)).collect();
    let shown: BTreeSet<&str> = entries.iter().filter_map(|own| role_of(find(listed, *own)?)).collect();
    entries.len() > 1 && entries.iter().any(|own| seen.branch.was_touched(*own, 0)) && shown == in_git
}
