//! Finds reasons in the history of values not to promote a version.
//!
//! Each history here has the newest change first.

use std::cmp::Reverse;
use std::collections::HashMap;

use edits::Edit;
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::moment::Moment;
use model::request::FileEdit;
use model::state::ApplyStatus;

use super::copied::{is_same_key, is_same_version, is_set};
use super::{Copied, Direction};
use crate::app_version::{self, is_empty};
use crate::versions::{is_step_down, whole_value};

/// The changes of one file. It finds those of one key at once, because a file can have the keys of all services.
#[derive(Debug, Default)]
pub struct History {
    changes: Vec<Landed>,
    /// The positions of the changes, by the steps to their values.
    by_steps: HashMap<String, Vec<usize>>,
}

impl History {
    pub fn new(changes: Vec<Landed>) -> Self {
        let mut by_steps = HashMap::<String, Vec<usize>>::new();
        for (position, place) in changes.iter().enumerate().filter_map(|(position, change)| Some((position, change.place.as_ref()?))) {
            by_steps.entry(edits::place(whole_value(&place.at))).or_default().push(position);
        }
        Self { changes, by_steps }
    }

    fn of(&self, place: &Edit) -> Vec<&Landed> {
        let changes =
            self.by_steps.get(&edits::place(whole_value(&place.at))).into_iter().flatten().map(|position| &self.changes[*position]);
        changes.filter(|change| change.place.as_ref().is_some_and(|other| is_same_key(other, place))).collect()
    }
}

/// The changes that have reached an environment. `layers` has each place of the key with the history of its file, the earliest file first.
pub fn received(layers: &[(&FileEdit, &History)]) -> Vec<Landed> {
    let by_file: Vec<Vec<&Landed>> = layers.iter().map(|(place, history)| history.of(&place.edit)).collect();

    let mut received = Vec::<Landed>::new();
    for (position, changes) in by_file.iter().enumerate() {
        let mut until = None;
        for &change in changes {
            let seen = as_received(change, until, &by_file[position + 1..]);
            if seen.as_ref().is_some_and(|change| !received.contains(change)) {
                received.extend(seen);
            }
            until = Some(change.merged_at);
        }
    }
    if layers.len() > 1 {
        received.sort_by_key(|change| Reverse(change.merged_at));
    }
    received
}

/// `None`: a later file has overridden the value from this change `until` the next one.
fn as_received(change: &Landed, until: Option<Moment>, later: &[Vec<&Landed>]) -> Option<Landed> {
    let is_overridden = |time: Moment| {
        later.iter().any(|changes| {
            let newest = changes.iter().find(|other| other.merged_at <= time || other.merge_sha == change.merge_sha);
            let follows = |other: &Landed| is_empty(&other.new) && app_version::is_at(&change.path, &change.key);
            newest.is_some_and(|other| other.path != change.path && other.new != Kept::Missing && !follows(other))
        })
    };
    if !is_overridden(change.merged_at) {
        return Some(change.clone());
    }

    // The environment gets the value when it loses its override.
    let times = later.iter().flatten().map(|other| other.merged_at);
    let merged_at =
        times.filter(|time| *time > change.merged_at && until.is_none_or(|until| *time < until) && !is_overridden(*time)).min()?;
    Some(Landed { old: change.new.clone(), merged_at, ..change.clone() })
}

fn has_version(kept: &Kept, copied: &Copied) -> bool {
    is_same_version(kept, &copied.new)
}

/// The version that the destination would get. `None`: the key stays, or is removed.
fn new_version(copied: &Copied) -> Option<String> {
    if copied.stays() || !is_set(&copied.new) { None } else { copied.new.in_words() }
}

/// Why the value does not count as applied in the source. The check of a later request of the file has applied it, too.
pub fn unapplied(copied: &Copied, history: &History, Direction { from, .. }: Direction<'_>) -> Option<String> {
    let version = new_version(copied)?;
    let mut with_version = history.of(&copied.pair.from.edit);
    with_version.truncate(with_version.iter().take_while(|change| has_version(&change.new, copied)).count());
    let (Some(newest), Some(first)) = (with_version.first(), with_version.last()) else {
        return Some(format!("{version} is not known to be applied in {from}, because Muster has not read the commit that set it"));
    };
    if newest.apply_status == Some(ApplyStatus::Failed) {
        return Some(format!("{version} has failed to apply in {from}"));
    }

    let mut since = history.changes.iter().filter(|change| change.position() >= first.position());
    if since.any(|change| change.apply_status == Some(ApplyStatus::Applied)) {
        return None;
    }
    Some(match newest.apply_status {
        Some(_) => format!("{version} has not been applied in {from}"),
        None => format!("{version} is not known to be applied in {from}, because Muster has followed no check of {}", newest.origin()),
    })
}

/// Says who has taken the value away in the destination: a hold, or a commit that has returned to an earlier value.
///
/// `history` has the changes that it has [`received`].
pub fn rolled_back(copied: &Copied, history: &[Landed], Direction { to, .. }: Direction<'_>) -> Option<String> {
    let version = new_version(copied)?;
    let at = history.iter().position(|change| has_version(&change.old, copied) && !has_version(&change.new, copied))?;
    let change = &history[at];

    let had_value = history[at + 1..].iter().any(|earlier| earlier.old.is_same(&change.new));
    let is_revert = change.operation_id.is_none() && change.new != Kept::Missing && had_value;
    (change.is_hold || is_revert).then(|| format!("{version} was rolled back in {to} {}", who_and_why(change)))
}

/// Says so if the destination has gone past the version, to one that the source never had.
///
/// Both histories have the changes that the environment has [`received`].
pub fn hotfix(copied: &Copied, source: &[Landed], destination: &[Landed], Direction { from, to }: Direction<'_>) -> Option<String> {
    let version = new_version(copied)?;
    let present = copied.replaced();
    let is_present = |kept: &Kept| is_same_version(kept, present);
    let was_in_source = source.iter().any(|change| is_present(&change.old) || is_present(&change.new));
    if !is_set(present) || was_in_source {
        return None;
    }

    let has_left_it = has_version(&copied.old, copied) || destination.iter().any(|change| has_version(&change.old, copied));
    let arrival = destination.iter().position(|change| is_present(&change.new) && !change.changes_nothing());
    let has_returned = arrival.is_some_and(|at| destination[at + 1..].iter().any(|earlier| is_present(&earlier.old)));
    let present = present.in_words()?;

    // A value that a shared file has always had may be a placeholder, which can be any number.
    let is_inherited = copied.added.is_some() || copied.followed.is_some();
    let may_be_placeholder = is_inherited && copied.underway.is_none() && arrival.is_none();
    let is_higher = !may_be_placeholder && is_step_down(&present, &version);

    // A build that the source had before the hotfix cannot contain it, whatever its number is. A return to a lower version is no hotfix.
    let is_rollback = has_returned && is_step_down(&version, &present);
    let got_version = source.iter().find(|change| has_version(&change.new, copied));
    let is_later = !is_rollback && arrival.is_some_and(|at| got_version.is_none_or(|build| build.merged_at < destination[at].merged_at));

    if !(has_left_it || is_higher || is_later) {
        return None;
    }

    Some(match copied.underway {
        Some(_) => format!("a change to {present}, which {from} never had, is underway in {to}, and {version} would undo it"),
        None => format!("{to} has the hotfix {present}, which {from} never had, and {version} would undo it"),
    })
}

/// `by ann on 2026-10-01 12:30 UTC (bad build)`
fn who_and_why(change: &Landed) -> String {
    let who = change.by().unwrap_or_else(|| change.origin());
    let time = format!("{:.16}", change.merged_at.to_rfc3339()).replace('T', " ");
    let reason = change.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!("by {who} on {time} UTC{reason}")
}
