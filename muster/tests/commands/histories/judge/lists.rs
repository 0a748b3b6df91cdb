//! Compares `get`, `history`, Deploys and `accesses` with Git, while nothing waits.

use api::accesses::{Access, AccessPage};
use api::deploys::{HistoryPage, PresentValue, ValuePage};
use serde_json::json;

use super::accesses::is_predictable;
use super::{Verdict, exempt, fault};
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
    for place in keys.into_iter().filter(|place| !exempt::history(seen, *place)) {
        let history = muster.history(place).await;
        judge_history(seen, place, &history)?;
        judge_present(seen, place, &history.present, "`history` differs from Git")?;
        judge_present(seen, place, &deploys, "Deploys differs from Git")?;
    }
    judge_accesses(seen, &accesses(muster).await)
}

/// The key at each path that its history covers.
fn paths_of(place: Place) -> impl Iterator<Item = Place> {
    let files = [place.file, place.file.at_other_path()].into_iter();
    files.filter(move |file| !exempt::other_path(*file, place.file)).map(move |file| Place { file, ..place })
}

/// The values that batches have given to the key, the oldest first.
fn merged_values(seen: &Seen, place: Place) -> Vec<&str> {
    let merges = seen.branch.after(0).filter(|state| state.cause == Cause::Batch && !state.is_removed);
    merges.filter_map(|state| state.files.value(paths_of(place).find(|own| state.changed.contains(own))?)).collect()
}

fn judge_present(seen: &Seen, place: Place, listed: &[PresentValue], rule: &'static str) -> Verdict {
    let in_git = seen.branch.files().value(place);
    match listed.iter().find(|one| one.path == place.file.path() && one.key == place.full_key()) {
        None if in_git.is_none() || merged_values(seen, place).is_empty() => Ok(()),
        Some(shown) if shown.value.as_deref() == Some(in_git.unwrap_or(NONE)) => Ok(()),
        shown => fault(rule, format!("{place} is {in_git:?}, but Muster shows {:?}", shown.map(|shown| &shown.value))),
    }
}

fn judge_history(seen: &Seen, place: Place, history: &HistoryPage) -> Verdict {
    let shown: Vec<&str> = history.changes.iter().rev().filter_map(|change| change.value.new.as_deref()).collect();
    let mut in_git = seen.branch.0.iter().peekable();
    for value in &shown {
        while in_git.next_if(|state| paths_of(place).all(|own| state.files.value(own).unwrap_or(NONE) != *value)).is_some() {}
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

fn judge_accesses(seen: &Seen, listed: &[Access]) -> Verdict {
    for entry in Place::all().filter(|entry| !entry.file.is_app() && !exempt::entry_by_hand(seen, *entry)) {
        let in_git = seen.branch.files().value(entry);
        let shown = find(listed, entry);
        if shown.map(role_of) != in_git.map(Some) {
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
