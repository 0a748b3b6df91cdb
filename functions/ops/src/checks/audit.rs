//! Checks the invariants, and pauses the rounds of the partitions where one is broken.
//!
//! Each look reads the database as of one moment, and then asks the forge. A breach counts only if a second look finds it, too.

pub(crate) mod accesses;
mod forge;
pub(crate) mod rewritten;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use api::ops::checks::{AuditReport, AuditedForge, Breach};
use api::ops::orders;
use api::ops::texts;
use api::{AUDIT_REASON, PauseCause};
use model::forge_words::ForgeWords;
use model::ids::PartitionKey;
use pipeline::branch::rewrites;
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::StoreError;
use shared::audit::{Cursor, INVARIANTS, ROWS, Window};
use shared::read::admit::rewritten::FOUND;
use shared::read::operate::breaches::partitions_of;
use shared::read::partitions::partitions;
use shared::store::Store;
use shared::transactions::command::{Change, Command, CommandOutcome, Concerns, REASON_MAX};
use shared::transactions::operate::pause::{Pause, Rounds, with_earlier};
use shared::transactions::operate::record_command::RecordCommand;

use crate::answer::{Answered, OpsAnswer};
use crate::event::{self, Event, valid, wrong};

/// Time between the two looks: a transaction that was in flight has ended by then.
const SECOND_LOOK_AFTER: Duration = Duration::from_secs(1);
/// Time for all invariants over one window of the history.
const LOOK_LIMIT: Duration = Duration::from_secs(25);
/// Time for all calls to the forge in one look.
const FORGE_LIMIT: Duration = Duration::from_secs(12);
/// Ids that are read and returned for each invariant.
const IDS_MAX: usize = 100;

/// The actor of the hourly audit.
const SCHEDULE: &str = "schedule";

/// How much an audit asks the forge.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    Ordered,
    /// Its calls do not grow with the number of partitions.
    Hourly,
}

/// Ids of breaches by the position of their invariant; invariants of the forge come after those of the database.
pub type Breaches = BTreeMap<usize, BTreeSet<String>>;

pub async fn audit(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, orders::Audit { newest, after, before_batch }) = event.signed()?;
    let before = before_batch.map(|id| event::batch("before_batch", &id)).transpose()?;
    if newest && after.is_some() {
        return Err(wrong("newest", "newest and after cannot be used together; give one of them"));
    }
    let cursor = after.map(|text| Cursor::parse(&text).ok_or("after must be the `next` of an earlier audit's answer"));
    let cursor = valid("after", cursor.transpose())?;
    if !command.dry_run {
        pipeline::branch::follow_all(&relay.until(forge_until(stop_at))).await;
    }
    let store = &relay.store;
    let window = if newest { Window::newest(store, ROWS).await? } else { Window::after(store, cursor.as_ref(), ROWS).await? };
    let next = if newest { None } else { window.next()?.map(|cursor| cursor.to_string()) };
    let mut first = look(store, &window).await?;
    let extent = if newest && command.name() == SCHEDULE { Extent::Hourly } else { Extent::Ordered };
    let scope = forge::Scope::new(relay, before, extent).await?;
    let mut asked = forge::look(relay, &scope, forge_until(stop_at)).await?;
    first.extend(of_forge(&asked));
    // The second look comes before the accesses, which can use all the time that is left.
    let mut again = None;
    if !first.is_empty() {
        tokio::time::sleep(SECOND_LOOK_AFTER).await;
        let mut second = look(store, &window).await?;
        let asked_again = forge::look(relay, &scope.of_suspects(&asked), forge_until(stop_at)).await?;
        second.extend(of_forge(&asked_again));
        for question in &asked_again.unasked {
            if !asked.unasked.contains(question) {
                asked.unasked.push(question.clone());
            }
        }
        again = Some((second, asked_again));
    }
    let accesses = accesses::look(relay, &command, extent, stop_at).await?;
    let report = |breaches: &Breaches, passing: &[&str], paused| AuditReport {
        checked: INVARIANTS.len() + forge::HALF.len(),
        breaches: shown(breaches, relay.forge.words()),
        seen_once: texts(passing),
        paused,
        forge: AuditedForge { batches: asked.batches, unasked: asked.unasked.clone(), next_before_batch: asked.before },
        accesses: accesses.clone(),
        next: next.clone(),
    };
    let Some((second, asked_again)) = again else {
        tracing::info!(event = "audited", broken = 0);
        return Ok(OpsAnswer::done(&report(&Breaches::new(), &[], None)));
    };
    let confirmed = seen_twice(&first, &second);
    tracing::info!(event = "audited", broken = confirmed.len());
    let passing = first.keys().filter(|at| !confirmed.contains_key(at)).map(|at| invariant(*at).0).collect::<Vec<_>>();
    if confirmed.is_empty() {
        return Ok(OpsAnswer::done(&report(&confirmed, &passing, None)));
    }
    for (at, ids) in &confirmed {
        // The caller gets the ids. The log does not, because some of them contain names of people.
        tracing::error!(event = "alarm", alarm = "invariant_broken", invariant = invariant(*at).0, breaches = ids.len());
    }
    for (batch, partition) in asked_again.rewritten.iter().filter(|(batch, _)| asked.rewritten.contains_key(batch)) {
        rewrites::record(store, FOUND, &command, partition, *batch).await?;
    }
    let (stopped, is_new) = stop_rounds(store, &confirmed, &command).await?;
    let after = json!({ "broken": names(&confirmed), "paused": stopped });
    if !is_new {
        return Ok(OpsAnswer::already(after).and(&report(&confirmed, &passing, Some(texts(stopped)))));
    }
    let change = Change { before: Value::Null, after };
    let outcome = store.run(&RecordCommand { command, concerns: Concerns::default(), change }).await?;
    Ok(OpsAnswer::of_record(outcome).and(&report(&confirmed, &passing, Some(texts(stopped)))))
}

async fn look(store: &Store, window: &Window) -> Result<Breaches, StoreError> {
    let statements: Vec<String> = INVARIANTS.iter().map(|one| format!("{} LIMIT {}", window.of(one.sql), IDS_MAX + 1)).collect();
    let found = store.snapshot::<String>(&statements, LOOK_LIMIT).await?;
    let by_invariant = found.into_iter().map(BTreeSet::from_iter);
    Ok(by_invariant.enumerate().filter(|(_, ids)| !ids.is_empty()).collect())
}

/// Ends before the invocation, so that there is time to act on the breaches and to answer.
fn forge_until(stop_at: Instant) -> Instant {
    stop_at.min(Instant::now() + FORGE_LIMIT)
}

fn of_forge(seen: &forge::Seen) -> Breaches {
    seen.breaches.iter().map(|(at, ids)| (INVARIANTS.len() + at, ids.clone())).collect()
}

/// The id of the invariant, and the sentence that states it.
fn invariant(at: usize) -> (&'static str, &'static str) {
    INVARIANTS.get(at).map_or_else(|| forge::HALF[at - INVARIANTS.len()], |one| (one.id, one.sentence))
}

/// The breaches that both reads have found.
pub fn seen_twice(first: &Breaches, second: &Breaches) -> Breaches {
    let both = |(at, ids): (&usize, &BTreeSet<String>)| {
        let again: BTreeSet<String> = ids.intersection(second.get(at)?).cloned().collect();
        (!again.is_empty()).then_some((*at, again))
    };
    first.iter().filter_map(both).collect()
}

fn names(breaches: &Breaches) -> Vec<&'static str> {
    breaches.keys().map(|at| invariant(*at).0).collect()
}

/// Pauses the partitions of the breaches, or all open ones if a breach has no known partition. Returns the paused
/// partitions, and whether any of them was not paused before.
async fn stop_rounds(store: &Store, breaches: &Breaches, command: &Command) -> Result<(Vec<PartitionKey>, bool), StoreError> {
    let concerned = concerned(store, breaches).await?;
    let reason: String = format!("{AUDIT_REASON}: {}; `muster audit --newest --dry-run` shows the details", names(breaches).join(", "));
    let reason: String = reason.chars().take(REASON_MAX).collect();
    let mut stopped = Vec::new();
    let mut is_new = false;
    for partition in partitions(store).await? {
        if partition.closed_at.is_some() || concerned.as_ref().is_some_and(|keys| !keys.contains(&partition.key)) {
            continue;
        }
        // An operator's pause is replaced: it may let revokes pass, and `resume --all` ends it.
        let present = partition.pause_in_force();
        if !present.is_some_and(|pause| pause.cause.is_fault() && pause.until.is_none() && !pause.spares_revokes) {
            let command = command.causing("pause", &with_earlier(&reason, present.map(|pause| pause.reason.as_str())));
            let transaction = Pause { partition: partition.key.clone(), rounds: Rounds::PausedFor(PauseCause::Fault), command };
            if let CommandOutcome::Refused(_) | CommandOutcome::Preempted = store.run(&transaction).await? {
                continue; // Partitions are never deleted; if this one is changing now, the next audit finds it.
            }
            is_new = true;
        }
        stopped.push(partition.key);
    }
    Ok((stopped, is_new))
}

/// `None` if a breach belongs to no known partition.
async fn concerned(store: &Store, breaches: &Breaches) -> Result<Option<BTreeSet<PartitionKey>>, StoreError> {
    let mut all = BTreeSet::new();
    for id in breaches.values().flatten() {
        let found = partitions_of(store, id).await?;
        if found.is_empty() {
            return Ok(None);
        }
        all.extend(found);
    }
    Ok(Some(all))
}

fn shown(breaches: &Breaches, words: ForgeWords) -> Vec<Breach> {
    let breach = |(at, ids): (&usize, &BTreeSet<String>)| {
        let (id, sentence) = invariant(*at);
        let sentence = sentence.replace(ForgeWords::GITLAB.merge_request, words.merge_request);
        Breach { invariant: id.to_owned(), sentence, ids: texts(ids.iter().take(IDS_MAX)), more: ids.len() > IDS_MAX }
    };
    breaches.iter().map(breach).collect()
}
