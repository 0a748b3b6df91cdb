//! The routes below `/values`, and what they show of a present value.

pub(crate) mod asked;
pub(crate) mod commits;
mod file;
mod gaps;
pub(crate) mod history;
pub(crate) mod holds;
mod inherited;
mod list;
pub(crate) mod rollback;
mod service;
mod tables;
mod view;

use std::collections::{BTreeMap, BTreeSet};

use api::apply::Apply;
use api::deploys::{HoldOfValue, PresentValue, WaitingValue};
use edits::Edit;
use model::decide::values::changed::Landed;
use model::decide::values::order::{Mark, Stage};
use model::ids::OperationId;
use shared::StoreError;
use shared::read::marks;
use shared::read::values::{self as read, Branches, apply};
use shared::store::Store;

use crate::caller::sight::{About, Act, Sight};
use crate::web::query::Query;
pub(crate) use list::list;
use view::View;

/// The number of entries on the pages before.
fn cursor(query: &mut Query) -> usize {
    query.number("cursor", u32::MAX).unwrap_or(0) as usize
}

fn next_cursor(end: usize, entries: usize) -> Option<String> {
    (end < entries).then(|| end.to_string())
}

/// What has not ended for some merged changes: the waiting and failed changes of their files, all holds, and the checks that apply them.
struct Open {
    waiting: Vec<Mark>,
    failed: Vec<Mark>,
    holds: Vec<Mark>,
    applies: BTreeMap<OperationId, Apply>,
}

impl Open {
    /// `later_files` can override the values of these changes.
    async fn read(store: &Store, changes: &[&Landed], later_files: &[&str]) -> Result<Self, StoreError> {
        let paths = changes.iter().map(|change| change.path.as_str()).chain(later_files.iter().copied()).collect();
        let mut waiting = marks::of_paths(store, &paths).await?;
        waiting.sort_by_key(|mark| mark.created_at);
        let failed = waiting.iter().filter(|mark| mark.stage() == Stage::Failed && !mark.is_withdrawn).cloned().collect();
        waiting.retain(|mark| matches!(mark.stage(), Stage::Proposed | Stage::Waiting | Stage::InBatch));
        let requests: BTreeSet<&OperationId> = changes.iter().filter_map(|change| change.operation_id.as_ref()).collect();
        let applies = apply::of_requests(store, &Vec::from_iter(requests)).await?;
        Ok(Self { waiting, failed, holds: marks::holds(store).await?, applies })
    }

    /// The files and the keys that waiting and failed changes set on this branch, as far as the caller may read them.
    fn places(&self, sight: &Sight<'_>, branches: &Branches, branch: &str) -> Vec<(&str, &Edit)> {
        let on_branch = self.waiting.iter().chain(&self.failed).filter(|mark| branches.of(&mark.partition_key) == branch);
        let readable = on_branch.filter(|mark| sight.reads_values(&mark.partition_key, &mark.target_key, &mark.path));
        let places = readable.flat_map(|mark| mark.places.iter().flatten().map(|place| (mark.path.as_str(), place)));
        places.filter(|(_, place)| place.action == edits::Action::Unset).collect()
    }

    fn shown(&self, view: &View<'_>, branches: &Branches, landed: &Landed) -> PresentValue {
        let sight = view.sight;
        let readable = view.change(landed);
        let is_in_file = |mark: &&Mark| mark.path == landed.path && branches.of(&mark.partition_key) == branches.of(&landed.partition_key);
        let touches = |mark: &&Mark| mark.touches_value(landed);
        let is_newest = |failed: &&Mark| match landed.operation_id {
            Some(_) => failed.batch_id > Some(landed.batch_id),
            None => landed.is_first_value() || failed.created_at > landed.merged_at,
        };
        let waiting = |mark: &Mark| {
            let at = mark.each_place().position(|place| place.key_with_item() == landed.key);
            WaitingValue {
                id: mark.operation_id.to_string(),
                is_proposal: mark.stage() == Stage::Proposed,
                value: at.and_then(|at| mark.new_values.get(at)).and_then(|value| view.value_for(landed, value).in_words()),
                by: if mark.asked_by.is_empty() { mark.principal.to_string() } else { mark.asked_by.clone() },
            }
        };
        PresentValue {
            path: landed.path.clone(),
            key: readable.key.clone(),
            target_key: landed.target_key.to_string(),
            partition: landed.partition_key.to_string(),
            value: readable.new.in_words(),
            operation_id: landed.operation_id.as_ref().map(ToString::to_string).unwrap_or_default(),
            commit: if landed.operation_id.is_none() { landed.merge_sha.clone() } else { None },
            since: landed.merged_at.to_rfc3339(),
            by: if landed.operation_id.is_some() && landed.changes_nothing() { None } else { landed.by() },
            waiting: self.waiting.iter().filter(is_in_file).filter(touches).map(waiting).collect(),
            failed: self.failed.iter().filter(is_in_file).filter(touches).filter(is_newest).map(waiting).collect(),
            holds: self.holds.iter().filter(is_in_file).filter(touches).map(|hold| self.hold(sight, hold, landed)).collect(),
            may_hold: sight.may(Act::AskForHold, &About::file(&landed.partition_key, &landed.target_key, &landed.path)),
            apply: self.apply(landed),
            rolled_back_from: if landed.is_hold && !landed.changes_nothing() { readable.old.in_words() } else { None },
            ..PresentValue::default()
        }
    }

    fn apply(&self, landed: &Landed) -> Option<Apply> {
        self.applies.get(landed.operation_id.as_ref()?).cloned()
    }

    fn hold(&self, sight: &Sight<'_>, hold: &Mark, landed: &Landed) -> HoldOfValue {
        let own = self.holds.iter().filter(|mark| mark.operation_id == hold.operation_id);
        let may_release = holds::may_release(sight, hold, &self.holds);
        let own = own.filter(|mark| sight.reads_values(&mark.partition_key, &mark.target_key, &mark.path));
        let places = own.flat_map(|mark| mark.each_place().map(|place| (&mark.path, place)));
        let others = places.filter(|(path, place)| **path != landed.path || place.key_with_item() != landed.key);
        HoldOfValue {
            operation_id: hold.operation_id.to_string(),
            holder: hold.asked_by.clone(),
            reason: hold.reason.clone(),
            may_release,
            also_holds: others.take(read::LISTED_MAX).map(|(path, place)| place.in_words(path)).collect(),
        }
    }
}
