//! Decides to which values a rollback returns.
//!
//! Each history here has the changes of one file, the newest first.

mod image_names;
mod inherited;
mod locks;
mod request;
mod service;
mod stack;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use api::deploys::Meaning;
use edits::Action;
use model::decide::values::Kept;
use model::decide::values::changed::{ChangedValue, Landed};
use model::request::ChangedPlace;

pub use image_names::align;
pub use inherited::{Inheritance, Returned};
pub use locks::{locks_of, with_locks};
pub use request::{is_from_history, undoes_only_its_change};
pub use service::ServiceHistory;
use stack::{ByHand, Point, Stack, Time};

/// Names the values of a commit, as in `commit:1a2b3c4d`. A tag can look like a commit, too.
const COMMIT: &str = "commit:";
const COMMIT_DIGITS_MIN: usize = 7;

/// One key of a rollback.
#[derive(Debug, Clone)]
pub struct Step<'h> {
    /// The newest change of the key.
    pub present: &'h Landed,
    pub to: &'h Kept,
    /// When the file had that value.
    seen: Point<'h>,
    /// When the file got the value that the rollback replaces. `None`: it replaces any value that the history knows.
    undone: Option<Point<'h>>,
    /// The changes to whose values it does not return, because they failed to apply.
    pub passed_over: Vec<&'h Landed>,
}

/// Why there is no rollback.
#[derive(Debug, Clone)]
pub enum Obstacle<'h> {
    NoEarlierValue,
    /// No key has had the named value.
    NeverHad,
    SeveralKeys(Vec<&'h str>),
    /// Muster has not kept the place of this change, or could not read its value.
    NotKept(&'h Landed),
    /// This later change has replaced a value of the request.
    Replaced(&'h Landed),
    /// The result depends on whether a commit by hand was a mistake or a rollback.
    TwoReadings(Vec<Reading<'h>>),
}

/// One thing that a rollback may mean.
#[derive(Debug, Clone)]
pub struct Reading<'h> {
    pub meaning: Meaning,
    /// The key and the value that ask for it. `None`: the keys that the caller has named.
    pub key: Option<&'h str>,
    pub to: String,
    pub steps: Vec<Step<'h>>,
}

fn by_key(history: &[Landed]) -> BTreeMap<&str, Vec<&Landed>> {
    let mut keys = BTreeMap::<_, Vec<_>>::new();
    for change in history {
        keys.entry(change.key.as_str()).or_default().push(change);
    }
    keys
}

fn newest<'h>(stacks: &[Stack<'h>]) -> Option<Time<'h>> {
    stacks.iter().filter_map(Stack::changed_at).max()
}

/// Goes further back while the result would be a change that failed to apply. All keys of such a change return together.
fn past_failures(mut stacks: Vec<Stack<'_>>) -> Vec<Step<'_>> {
    loop {
        let newest = newest(&stacks);
        let reached = stacks.iter().filter(|stack| stack.undone.is_some() || stack.changed_at() == newest);
        let failed = reached.filter(|stack| stack.layers.last().is_some_and(|top| top.failed.is_some()));
        let Some(failed) = failed.filter_map(Stack::changed_at).max() else { break };
        for stack in stacks.iter_mut().filter(|stack| stack.changed_at() == Some(failed)) {
            let change = stack.pop().and_then(|layer| layer.failed);
            stack.passed_over.extend(change);
        }
    }
    let steps = stacks.into_iter().filter(|stack| stack.undone.is_some()).filter_map(|Stack { present, layers, undone, passed_over }| {
        Some(Step { undone, passed_over, ..Step::new(present, layers.last()?.last_seen) })
    });
    steps.collect()
}

/// Undoes the newest change that is still in force, in all its keys. This history may have several files.
pub fn of_newest(history: &[Landed]) -> Result<Vec<Step<'_>>, Obstacle<'_>> {
    let mut places = BTreeMap::<(&str, &str), Vec<&Landed>>::new();
    for change in history {
        places.entry((&change.path, &change.key)).or_default().push(change);
    }
    let [undoing, further] = [ByHand::Change, ByHand::Rollback].map(|by_hand| {
        let mut stacks: Vec<Stack<'_>> = places.values().map(|changes| Stack::of(changes[0], changes, by_hand)).collect();
        let Some(newest) = newest(&stacks) else { return Vec::new() };
        for stack in stacks.iter_mut().filter(|stack| stack.changed_at() == Some(newest)) {
            stack.pop();
        }
        past_failures(stacks)
    });
    if undoing.is_empty() {
        return Err(Obstacle::NoEarlierValue);
    }
    let is_clear = undoing.iter().map(Step::result).eq(further.iter().map(Step::result));
    if is_clear {
        return Ok(further);
    }
    let other = Reading::of(Meaning::GoFurther, &further, history).or_else(|| {
        let kept: Vec<Step<'_>> = undoing.iter().map(|step| Step::new(step.present, Point::After(step.present))).collect();
        Reading::of(Meaning::Keep, &kept, history)
    });
    Err(Obstacle::TwoReadings(Reading::of(Meaning::UndoCommit, &undoing, history).into_iter().chain(other).collect()))
}

impl<'h> Reading<'h> {
    fn of(meaning: Meaning, steps: &[Step<'h>], history: &'h [Landed]) -> Option<Self> {
        if let [Step { present, to, .. }] = steps
            && present.place.as_ref().is_some_and(|place| place.action == Action::Unset)
            && let (_, Some(to)) = Kept::pair_in_words(&present.new, to)
        {
            return Some(Self { meaning, key: (!present.key.is_empty()).then_some(&present.key), to, steps: steps.to_vec() });
        }
        let oldest = steps.iter().map(|step| step.seen).min_by_key(|seen| seen.time())?;
        let to = format!("{COMMIT}{:.12}", oldest.commit()?);
        Some(Self { meaning, key: None, steps: to_commit(history, &to)?, to })
    }
}

/// Returns to a value that one key has had, even if it failed to apply. With its present value, the rollback only holds the key.
pub fn to_value<'h>(history: &'h [Landed], named: &str) -> Result<Vec<Step<'h>>, Obstacle<'h>> {
    let step = |changes: Vec<&'h Landed>| {
        let mut points = changes.iter().flat_map(|&change| [Point::After(change), Point::Before(change)]);
        Some(Step::new(changes[0], points.find(|at| at.value().is_named(named) && at.commit().is_some())?))
    };
    let steps: Vec<Step<'h>> = by_key(history).into_values().filter_map(step).collect();
    match steps.len() {
        0 => to_commit(history, named).ok_or(Obstacle::NeverHad),
        1 => Ok(steps),
        _ => Err(Obstacle::SeveralKeys(steps.iter().map(|step| step.present.key.as_str()).collect())),
    }
}

fn named_commit<'h>(history: &'h [Landed], named: &str) -> Option<Point<'h>> {
    let digits = named.strip_prefix(COMMIT).filter(|digits| digits.len() >= COMMIT_DIGITS_MIN)?;
    let mut points = history.iter().map(Point::After).chain(history.iter().rev().map(Point::Before));
    points.find(|at| at.commit().is_some_and(|commit| commit.starts_with(digits)))
}

/// The value that a key had in the named commit.
pub fn in_commit<'h>(history: &'h [Landed], key: &str, named: &str) -> Option<&'h Kept> {
    let time = named_commit(history, named)?.time();
    let changes = by_key(history).remove(key)?;
    Some(changes.iter().rfind(|change| Point::After(change).time() > time).map_or(&changes[0].new, |next| &next.old))
}

/// Returns each key to its value in a commit of the history. If none has changed since, it holds the keys of that commit.
fn to_commit<'h>(history: &'h [Landed], named: &str) -> Option<Vec<Step<'h>>> {
    let point = named_commit(history, named)?;
    let mut changed = Vec::new();
    let mut held = Vec::new();
    for changes in by_key(history).into_values() {
        let present = changes[0];
        match changes.iter().rfind(|change| Point::After(change).time() > point.time()) {
            Some(next) if !next.old.is_same(&present.new) => changed.push(Step::new(present, Point::Before(next))),
            _ if changes.iter().any(|change| change.position() == point.change().position()) => {
                held.push(Step::new(present, Point::After(present)));
            }
            _ => {}
        }
    }
    Some(if changed.is_empty() { held } else { changed })
}

/// Undoes all values of one request, or none. This history has the changes of its keys in all its files.
pub fn of_request<'h>(own: &'h [Landed], history: &'h [Landed]) -> Result<Vec<Step<'h>>, Obstacle<'h>> {
    let mut stacks = Vec::new();
    for change in own.iter().filter(|change| !change.old.is_same(&change.new)) {
        let mut changes: Vec<&Landed> = history.iter().filter(|one| one.path == change.path && one.key == change.key).collect();
        let present = changes.first().copied().unwrap_or(change);
        if present.position() != change.position() && !present.new.is_same(&change.new) {
            return Err(Obstacle::Replaced(present));
        }
        changes.retain(|one| one.position() < change.position());
        let mut stack = Stack { undone: Some(Point::After(change)), ..Stack::of(present, &changes, ByHand::Rollback) };
        stack.put(Point::Before(change), ByHand::Rollback);
        stacks.push(stack);
    }
    if stacks.is_empty() { Err(Obstacle::NoEarlierValue) } else { Ok(past_failures(stacks)) }
}

/// Adds the other parts of an image, from the history of the whole file: its name, its tag or its digest. Sorts the newest change first.
pub fn completed<'h>(mut steps: Vec<Step<'h>>, history: &'h [Landed]) -> Result<Vec<Step<'h>>, Obstacle<'h>> {
    image_names::add_partners(&mut steps, history);
    for changes in by_key(history).into_values() {
        let present = changes[0];
        let is_partner = |step: &&Step<'h>| step.present.place.iter().zip(&present.place).any(|(a, b)| edits::belong_together(a, b));
        if steps.iter().all(|step| step.present.key != present.key)
            && let Some(seen) = steps.iter().filter(|step| !step.stays()).find(is_partner).map(|step| step.seen)
            && let Some(next) = changes.into_iter().rfind(|change| Point::After(change).time() > seen.time())
        {
            steps.push(Step { to: &next.old, ..Step::new(present, seen) });
        }
    }
    if let Some(step) = steps.iter().find(|step| step.present.place.is_none()) {
        return Err(Obstacle::NotKept(step.present));
    }
    let mut steps = without_overlaps(steps);
    for step in steps.iter_mut().filter(|step| step.undone.is_none()) {
        step.undone = history.iter().find(|change| ChangedPlace(change.place.as_ref()).touches(step.place())).map(Point::After);
    }
    steps.sort_by_key(|step| (Reverse(step.seen.time()), step.present.number));
    match steps.iter().find(|step| step.edit().is_none()) {
        Some(step) => Err(Obstacle::NotKept(step.present)),
        None => Ok(steps),
    }
}

/// A map returns with the keys inside it. But if a request has named only such a key, the rest of the map stays.
fn without_overlaps(mut steps: Vec<Step<'_>>) -> Vec<Step<'_>> {
    steps.sort_by_key(|step| step.present.place.as_ref().map(|place| (place.at.len(), place.action != Action::Unset)));
    let mut left = Vec::<Step<'_>>::new();
    for step in &steps {
        if steps.iter().any(|inner| step.contains(inner) && step.results_from(inner)) {
            continue;
        }
        let Some(outer) = left.iter_mut().find(|outer| outer.contains(step)) else {
            left.push(step.clone());
            continue;
        };
        outer.seen = std::cmp::min_by_key(outer.seen, step.seen, |seen| seen.time());
        outer.undone = outer.undone.into_iter().chain(step.undone).max_by_key(|undone| undone.time());
        outer.passed_over.extend(&step.passed_over);
    }
    left
}

impl<'h> Step<'h> {
    fn new(present: &'h Landed, seen: Point<'h>) -> Self {
        Self { present, to: seen.value(), seen, undone: None, passed_over: Vec::new() }
    }

    fn result(&self) -> (&str, &Kept) {
        (&self.present.key, self.to)
    }

    fn place(&self) -> ChangedPlace<'h> {
        ChangedPlace(self.present.place.as_ref())
    }

    fn contains(&self, inner: &Self) -> bool {
        let is_kept = self.present.new.is_known() && self.to.is_known();
        !is_kept && self.present.path == inner.present.path && self.place().covers(inner.place())
    }

    /// The history lists the places that a request has named before those that have changed with them.
    fn results_from(&self, other: &Self) -> bool {
        let Some((own, other)) = self.undone.map(Point::change).zip(other.undone.map(Point::change)) else { return false };
        own.operation_id.is_some() && own.position() == other.position() && own.number > other.number
    }

    pub fn shown(&self) -> ChangedValue {
        let Landed { path, key, old: before, new: present, merged_at, .. } = self.present;
        let (old, new) = Kept::pair_in_words(present, self.to);
        let old_since = (old.is_some() && before != present).then(|| merged_at.to_rfc3339());
        ChangedValue { path: path.clone(), key: key.clone(), old, new, old_since, ..ChangedValue::default() }
    }

    pub fn stays(&self) -> bool {
        self.present.new.is_same(self.to)
    }

    /// Whether it brings back the value that a rollback has just taken away.
    pub fn undoes_rollback(&self, history: &[Landed]) -> bool {
        is_rollback(self.present, history) && !self.stays() && self.to.is_same(&self.present.old)
    }
}

/// Whether a held change has returned to a value that its key had before. [`Inheritance::name_inherited`] adds the inherited ones.
pub fn is_rollback(change: &Landed, history: &[Landed]) -> bool {
    let is_earlier = |other: &&Landed| other.path == change.path && other.key == change.key && other.position() < change.position();
    change.is_hold && !change.changes_nothing() && history.iter().filter(is_earlier).any(|earlier| earlier.old.is_same(&change.new))
}

#[cfg(test)]
mod tests;
