//! Compares `get`, `history`, Deploys and `accesses` with Git, while nothing waits.

use std::collections::BTreeSet;

use api::accesses::{Access, AccessPage};
use api::deploys::{HistoryPage, PresentValue, ValuePage};
use serde_json::json;

use super::accesses::is_predictable;
use super::{Verdict, by_hand, fault};
use crate::histories::branch::Cause;
use crate::histories::files::{ITEM, Place};
use crate::histories::installation::Installation;
use crate::histories::seen::Seen;
use crate::histories::steps::APPS;

/// How Muster shows a missing key.
pub const NONE: &str = "(none)";

pub async fn judge(seen: &Seen, muster: &Installation) -> Verdict {
    let files = seen.branch.files();
    let keys: Vec<Place> = APPS.iter().flat_map(|name| files.find(name).places()).filter(|place| place.key != ITEM).collect();
    for place in &keys {
        let question = json!({ "target_key": "default", "path": place.file.path(), "at": Vec::from_iter(place.full_key().split('.')) });
        let answer = muster.order("get", question).await;
        if answer["value"].as_str() != files.value(*place) {
            return fault("`get` differs from Git", format!("{place}: {answer}"));
        }
    }
    let deploys: ValuePage = muster.read("/values").await;
    let deploys: Vec<PresentValue> = deploys.rows.into_iter().flat_map(|row| row.values).flatten().collect();
    if let Some(gone) = deploys.iter().find(|one| !files.0.contains_key(&one.path) && one.value.as_deref() != Some(NONE)) {
        return fault("Deploys differs from Git", format!("it shows {} of {}, which is gone", gone.key, gone.path));
    }
    for place in keys {
        let history = muster.history(place).await;
        judge_history(seen, place, &history)?;
        judge_present(seen, place, &history.present, "`history` differs from Git")?;
        judge_present(seen, place, &deploys, "Deploys differs from Git")?;
    }
    let listed = accesses(muster).await;
    judge_accesses(seen, &listed)?;
    by_hand::judge_marks(seen, muster, &listed).await?;
    by_hand::judge_returns(seen, muster).await
}

/// The values that batches have given to the key, the oldest first.
fn merged_values(seen: &Seen, place: Place) -> Vec<&str> {
    let merges = seen.branch.after(0).filter(|state| state.cause == Cause::Batch && !state.is_removed);
    merges.filter_map(|state| state.files.value(place.at_each_path().into_iter().find(|own| state.changed.contains(own))?)).collect()
}

fn judge_present(seen: &Seen, place: Place, listed: &[PresentValue], rule: &'static str) -> Verdict {
    let in_git = seen.branch.files().value(place);
    match listed.iter().find(|one| one.path == place.file.path() && one.key == place.full_key()) {
        // Muster knows each image tag, also if only people have set it.
        None if in_git.is_none() || (place.key != "tag" && merged_values(seen, place).is_empty()) => Ok(()),
        Some(shown) if shown.value.as_deref() == Some(in_git.unwrap_or(NONE)) => Ok(()),
        shown => fault(rule, format!("{place} is {in_git:?}, but Muster shows {:?}", shown.map(|shown| &shown.value))),
    }
}

fn judge_history(seen: &Seen, place: Place, history: &HistoryPage) -> Verdict {
    let shown: Vec<&str> = history.changes.iter().rev().filter_map(|change| change.value.new.as_deref()).collect();
    let mut in_git = seen.branch.0.iter().peekable();
    for value in &shown {
        while in_git.next_if(|state| place.at_each_path().into_iter().all(|own| state.files.value(own).unwrap_or(NONE) != *value)).is_some()
        {
        }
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
    for entry in Place::all().filter(|entry| !entry.file.is_app()) {
        let in_git = seen.branch.files().value(entry);
        let shown = find(listed, entry);
        if shown.map(role_of) != in_git.map(Some) && !is_under_other_name(seen, listed, entry) {
            return fault("`accesses` differs from Git", format!("{entry} is {in_git:?}, but Muster shows {:?}", shown.map(role_of)));
        }
        let end = shown.and_then(|access| access.expires_at.as_ref());
        let has_end = seen.accesses.get(&entry.at_first_path()).is_some_and(|access| access.has_end);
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
