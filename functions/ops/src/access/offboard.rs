//! offboard: ends every access of one person in all partitions, also the accesses that Muster has not recorded.
//!
//! It first admits the revokes of all recorded accesses, which needs no forge. For each partition it then reads the branch, adopts and
//! revokes the person's other entries, and starts one round for all revokes.
//! At last it searches the whole branches for the name. The same order, or its dry run, later shows what is left.

mod entries;
mod revokes;
mod search;

use std::collections::BTreeSet;
use std::time::Instant;

use api::ops::obstacles::{Obstacles, Unlisted};
use api::ops::orders;
use api::ops::persons::{Entry, OffboardState, Offboarded, ProbableEntry, Revoke};
use api::ops::texts;
use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::state::ForgeState;
use pipeline::forge::ForgeError;
use pipeline::proposals::end_obsolete;
use pipeline::relay::Relay;
use pipeline::survey::{BranchAccess, Unreadable};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shared::read::access::logins;
use shared::read::partitions::{Partition, partitions};
use shared::read::sweep::obsolete_proposals::{Obsolete, obsolete_proposals};
use shared::transactions::command::{Change, CommandOutcome, Concerns};
use shared::transactions::operate::record_command::RecordCommand;

use crate::access::branch::{self, Branch, Cursor, Scope};
use crate::access::clashes::Owners;
use crate::access::names::typed::Person;
use crate::access::persons::lock_out;
use crate::answer::{Answered, Halt, OpsAnswer, Shown};
use crate::event::{Event, valid};
use crate::settings::rules;
use entries::read_branch;
use revokes::{revoke_all, revoke_recorded};

/// An order waits for a rate limit that ends within this time. During a longer one, it reports the branches as unread.
const LIMIT_WAIT_MAX_S: u64 = 60;

/// Where the next order continues.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Position {
    partition: String,
    branch: Cursor,
    /// `Some`: all revokes are admitted, and the search continues at this partition.
    search: Option<search::Cursor>,
    #[serde(default)]
    planned_targets: Owners,
    /// What the earlier parts have found.
    #[serde(default)]
    obstacles: Obstacles,
    #[serde(default)]
    similar: BTreeSet<String>,
}

impl Position {
    /// Whether a later part lists this revoke, unless it ends before.
    fn will_list(&self, revoke: &Revoke) -> bool {
        self.search.is_none() && revoke.partition >= self.partition
    }
}

#[derive(Debug, Default)]
struct Report {
    requests: Vec<Revoke>,
    entries: Vec<Entry>,
    probable: Vec<ProbableEntry>,
    /// The names of entries that differ from an unknown name by a typing error.
    similar: BTreeSet<String>,
    /// The targets that a dry run would have stored.
    planned_targets: Owners,
    mentions: search::Mentions,
    unreadable: UnreadableFiles,
    refused: Vec<String>,
    /// The refusals that the same order may not meet later.
    transient: Vec<String>,
    /// The longest rate limit among them.
    retry_after_s: Option<u64>,
    /// The partitions whose branch this order could not read.
    unread: BTreeSet<PartitionKey>,
    /// This order has read a part of a branch.
    has_progressed: bool,
    seen: BTreeSet<(SubjectId, TargetKey)>,
}

#[derive(Debug, Default)]
struct UnreadableFiles {
    paths: BTreeSet<(PartitionKey, String)>,
    /// A file can have several.
    problems: Shown,
}

impl UnreadableFiles {
    fn add(&mut self, key: &PartitionKey, found: &[Unreadable]) {
        self.paths.extend(found.iter().map(|one| (key.clone(), one.path.clone())));
        self.problems.extend(found.iter().map(|one| format!("partition {key}: {one}")));
    }
}

pub async fn offboard(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::Offboard>()?;
    let subject = valid("subject_id", SubjectId::parse(order.subject_id))?;
    let other_persons: BTreeSet<String> = order.other_persons.iter().map(|name| edits::folded(name)).collect();
    let from: Position = branch::after(order.after.as_deref())?;
    if !from.partition.is_empty() {
        refuse_during_limit(relay, &from).await?;
    }
    let store = &relay.store;
    let person = Person::read(store, &subject, &other_persons).await?;
    // A name that may be a typing error is locked out only when Muster finds something of it.
    let recorded_similar =
        if person.is_unknown(store).await? { logins::similar(store, &subject, &other_persons).await? } else { Vec::new() };
    // After the lock-out, the person cannot add an access or a proposal that the later steps would miss.
    let mut lockout = if recorded_similar.is_empty() { Some(lock_out(relay, &person, &command).await?) } else { None };
    // The names do not change while the person is locked out.
    let person = Person::read(store, &subject, &other_persons).await?;
    let names = &person.names;
    // Proposals end first. One that is approved meanwhile has become an access, which the revokes then find.
    let mut ended = Vec::new();
    for name in &person.subjects {
        ended.extend(if command.dry_run {
            obsolete_proposals(store, Obsolete::Offboarded(name)).await?
        } else {
            end_obsolete(store, Obsolete::Offboarded(name), &command.actor, stop_at).await?
        });
    }
    let mut likeness = logins::likeness(store, names).await?;
    likeness.may_be_misspelt = person.is_unknown(store).await?;
    let earlier = from.obstacles;
    let mut report = Report { planned_targets: from.planned_targets.clone(), similar: from.similar.clone(), ..Report::default() };
    let mut next = None;
    let open: Vec<Partition> = partitions(&relay.store).await?.into_iter().filter(|partition| partition.closed_at.is_none()).collect();
    let is_first_part = from.partition.is_empty();
    let mut first_revokes =
        if is_first_part && !command.dry_run { revoke_recorded(relay, &open, &person.subjects, &command).await? } else { Vec::new() };
    for partition in open.iter().filter(|partition| from.search.is_none() && partition.key.as_str() >= from.partition.as_str()) {
        let cursor = if partition.key.as_str() == from.partition { from.branch.clone() } else { Cursor::default() };
        let scope = Scope { person: Some(likeness.clone()), ..Scope::of(partition.clone()) };
        if let Some(branch) = read_branch(relay, &scope, cursor, &command, stop_at, &mut report).await? {
            next = Some(Position {
                partition: scope.partition.key.to_string(),
                branch,
                planned_targets: report.planned_targets.clone(),
                ..Position::default()
            });
            break;
        }
        revoke_all(relay, &scope.partition.key, &person.subjects, &command, &mut report).await?;
        // A settlement may record a required access during the first pass, before it can see the revokes.
        if scope.places.has_requirements() {
            revoke_all(relay, &scope.partition.key, &person.subjects, &command, &mut report).await?;
        }
    }
    if next.is_none() {
        next = search::all_branches(relay, &open, names, from, stop_at, &mut report).await?;
    }
    let is_unknown = person.is_unknown(store).await?;
    let Report { mut requests, entries, mut probable, similar, mentions, unreadable, refused, transient, retry_after_s, .. } = report;
    // The others have ended meanwhile, or this order has not reached their partition.
    let listed: BTreeSet<_> = requests.iter().map(|revoke| &revoke.operation_id).collect();
    first_revokes.retain(|revoke| !listed.contains(&revoke.operation_id));
    let counted_later = first_revokes.iter().filter(|revoke| next.as_ref().is_some_and(|next| next.will_list(revoke))).count();
    requests.append(&mut first_revokes);
    // A dry run lists the unrecorded accesses first.
    requests.sort_by_cached_key(|one| (one.partition.clone(), one.target_key.clone(), one.subject_id.clone()));
    let is_dismissed = |one: &mut ProbableEntry| other_persons.contains(&edits::folded(&one.name));
    let dismissed: BTreeSet<String> = probable.extract_if(.., is_dismissed).map(|one| one.name).collect();
    let has_entries = earlier.entries > 0 || earlier.probable > 0 || !entries.is_empty() || !probable.is_empty();
    let may_be_misspelt = is_unknown && !has_entries && ended.is_empty();
    if lockout.is_none() && !may_be_misspelt {
        lockout = Some(lock_out(relay, &person, &command).await?);
    }
    let is_idle = requests.is_empty() && entries.is_empty() && refused.is_empty() && ended.is_empty() && dismissed.is_empty();
    let state = json!(OffboardState { subject_id: subject.to_string(), revokes: requests.len(), other_persons: texts(dismissed) });
    let outcome = if is_idle && lockout.as_ref().is_none_or(|lockout| !lockout.is_new) {
        CommandOutcome::Already { state }
    } else {
        let change = Change { before: Value::Null, after: state };
        relay.store.run(&RecordCommand { command, concerns: Concerns::default(), change }).await?
    };
    let counted = earlier + Obstacles { unexplained: mentions.open, unreadable: unreadable.paths.len(), ..Obstacles::default() };
    let mut found = Offboarded {
        requests,
        entries,
        probable,
        mentions: mentions.listed,
        unlisted: Some(Unlisted { unexplained: mentions.unexplained.unlisted(), unreadable: unreadable.problems.unlisted() }),
        unexplained: mentions.unexplained.sentences(),
        unreadable: unreadable.problems.sentences(),
        is_unknown,
        refused,
        transient,
        retry_after_s,
        lockout,
        ended_proposals: texts(ended),
        other_names: texts(&names[1..]),
        ..Offboarded::default()
    };
    let mut similar: BTreeSet<String> =
        similar.into_iter().filter(|name| !other_persons.contains(&edits::folded(name))).take(logins::SIMILAR_MAX).collect();
    let so_far = counted + Obstacles { requests: found.requests.len() - counted_later, ..Obstacles::of_whole_lists(&found) };
    if next.is_none() && may_be_misspelt {
        similar.extend(texts(recorded_similar));
        found.similar = texts(&similar);
    }
    add_stored(relay, &person, &mut found).await?;
    found.next = branch::next(next.map(|position| Position { obstacles: so_far, similar, ..position }));
    found.judge(counted + Obstacles::of_whole_lists(&found));
    Ok(OpsAnswer::of_record(outcome).and(&found))
}

/// A later part is refused as a whole, so the caller keeps its position and sends it again.
async fn refuse_during_limit(relay: &Relay, from: &Position) -> Answered<()> {
    let known = shared::read::forge::forge(&relay.store, relay.forge.place()).await?;
    let forge = known.map(|known| known.condition).unwrap_or_default();
    let is_limited = forge.state == ForgeState::Limited && forge.hold_s > 0;
    let has_revoked_all = from.search.is_some();
    if is_limited && (has_revoked_all || forge.hold_s <= LIMIT_WAIT_MAX_S) {
        return Err(Halt::Refused(branch::refusal(&ForgeError::RateLimited { retry_after_s: forge.hold_s })));
    }
    Ok(())
}

/// Whether the next order can begin with the call that has failed. Only for an order that has done some work.
fn leaves_call_to_next_order(error: &ForgeError, stop_at: Instant) -> bool {
    let is_short_limit = matches!(error, ForgeError::RateLimited { retry_after_s } if *retry_after_s <= LIMIT_WAIT_MAX_S);
    // The work before may have taken the time for this call.
    let is_out_of_time = error.is_transient() && Instant::now() > stop_at;
    is_short_limit || is_out_of_time
}

/// Adds what each part of the answer repeats.
async fn add_stored(relay: &Relay, person: &Person, found: &mut Offboarded) -> Answered<()> {
    let mut partitions = BTreeSet::new();
    for name in &person.subjects {
        partitions.extend(texts(rules::naming(&relay.store, name).await?));
        found.not_applied.extend(shared::read::values::apply::unapplied_revokes(&relay.store, name).await?);
    }
    found.named_in_rules = texts(partitions);
    Ok(())
}

impl Report {
    fn refuse(&mut self, why: String, is_transient: bool) {
        if is_transient {
            self.transient.push(why.clone());
        }
        self.refused.push(why);
    }

    fn refuse_branch(&mut self, key: &PartitionKey, error: &ForgeError) {
        self.refuse(format!("partition {key}: the target branch could not be read: {error}"), error.is_transient());
        self.retry_after_s = self.retry_after_s.max(branch::rate_limit_s(error));
        self.unread.insert(key.clone());
        self.has_progressed = true;
    }

    fn add(&mut self, key: &PartitionKey, branch: &Branch) {
        for ((_, target), found) in &branch.found.accesses {
            self.entries.extend(entries_of(key, target, found));
        }
        self.unreadable.add(key, &branch.found.unreadable);
    }
}

fn entries_of(partition: &PartitionKey, target: &TargetKey, found: &BranchAccess) -> Vec<Entry> {
    let entry = |path: &str| Entry { partition: partition.to_string(), target_key: target.to_string(), path: path.to_owned() };
    found.paths().into_iter().map(entry).collect()
}

fn listed_revoke(partition: &PartitionKey, subject: &SubjectId, target: &TargetKey, operation: Option<&OperationId>) -> Revoke {
    let operation_id = operation.map(OperationId::to_string);
    Revoke { operation_id, target_key: target.to_string(), partition: partition.to_string(), subject_id: subject.to_string() }
}
