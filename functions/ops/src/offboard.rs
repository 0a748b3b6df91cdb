//! offboard: ends every access of one person in all partitions, also the accesses that Muster has not recorded.
//!
//! For each partition it reads the branch, adopts the person's entries, and admits all revokes in one transaction, so that one round takes
//! them. Then it searches the whole branches for the name. The same order, or its dry run, later shows what is left.

mod search;

use std::collections::BTreeSet;
use std::time::Instant;

use pipeline::forge::ForgeError;
use pipeline::proposals::end_obsolete;
use pipeline::relay::{EffectError, Relay};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shared::StoreError;
use shared::answers::ops::persons::{Entry, OffboardState, Offboarded, Revoke};
use shared::answers::ops::texts;
use shared::ids::{OperationId, PartitionKey, RequestKey, SubjectId, TargetKey};
use shared::read::accesses::{Unended, unended};
use shared::read::obsolete_proposals::Obsolete;
use shared::read::partitions::{Partition, partitions};
use shared::read::persons::names_of;
use shared::read::spellings;
use shared::request::Request;
use shared::state::{Action, OperationStatus};
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_all, admit_one};
use shared::transactions::command::{Change, Command, CommandOutcome, Concerns};
use shared::transactions::record_command::RecordCommand;
use shared::transactions::recover::{Recover, RecoverOutcome, RecoverTo};

use crate::adoption::Adoption;
use crate::answer::{Answered, OpsAnswer, Shown};
use crate::branch::{self, Branch, Cursor, Scope};
use crate::fields::Fields;
use crate::rules;

/// Where the next order continues.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Position {
    partition: String,
    branch: Cursor,
    /// `Some`: all revokes are admitted, and the search continues at this partition.
    search: Option<search::Cursor>,
}

#[derive(Debug, Default)]
struct Report {
    requests: Vec<Revoke>,
    entries: Vec<Entry>,
    mentions: search::Mentions,
    unreadable: Shown,
    not_searched: Shown,
    refused: Vec<String>,
    /// The refusals that the same order may not meet later.
    transient: Vec<String>,
    /// The partitions whose branch this order could not read.
    unread: BTreeSet<PartitionKey>,
    /// This order has read a part of a branch.
    has_progressed: bool,
    seen: BTreeSet<(SubjectId, TargetKey)>,
}

pub async fn offboard(relay: &Relay, mut fields: Fields, stop_at: Instant) -> Answered {
    let command = fields.command("offboard");
    let subject = fields.needed_id("subject_id", SubjectId::parse);
    let from = branch::after::<Position>(&mut fields);
    let (command, subject) = fields.checked(command.zip(subject))?;
    // After the lock-out, the person cannot add an access or a proposal that the later steps would miss.
    let lockout = match crate::persons::lock_out(relay, &subject, &command).await? {
        Ok(lockout) => lockout,
        Err(refusal) => return Ok(refusal),
    };
    // The names do not change while the person is locked out.
    let names = names_of(&relay.store, &subject).await?;
    // Proposals end first. One that is approved meanwhile has become an access, which the revokes then find.
    let ended = if command.dry_run {
        Vec::new()
    } else {
        end_obsolete(&relay.store, Obsolete::Offboarded(&subject), &command.actor, stop_at).await?
    };
    let mut report = Report::default();
    let mut next = None;
    let open: Vec<Partition> = partitions(&relay.store).await?.into_iter().filter(|partition| partition.closed_at.is_none()).collect();
    for partition in open.iter().filter(|partition| from.search.is_none() && partition.key.as_str() >= from.partition.as_str()) {
        let cursor = if partition.key.as_str() == from.partition { from.branch.clone() } else { Cursor::default() };
        let scope = Scope::of(partition.clone());
        if let Some(branch) = read_branch(relay, partition, &names, cursor, &command, stop_at, &mut report).await? {
            next = Some(Position { partition: scope.partition.key.to_string(), branch, search: None });
            break;
        }
        revoke_all(relay, &scope.partition.key, &subject, &command, &mut report).await?;
        // A settlement may record a required access during the first pass, before it can see the revokes.
        if scope.places.has_requirements() {
            revoke_all(relay, &scope.partition.key, &subject, &command, &mut report).await?;
        }
    }
    if next.is_none() {
        next = search::all_branches(relay, &open, &names, from, stop_at, &mut report).await?;
    }
    let is_unknown = names.len() == 1 && lockout.sub.is_none() && !spellings::is_stored(&relay.store, &subject).await?;
    let Report { requests, entries, mentions, unreadable, not_searched, refused, transient, .. } = report;
    let state = json!(OffboardState { subject_id: subject.to_string(), revokes: requests.len() });
    let outcome = if requests.is_empty() && entries.is_empty() && refused.is_empty() && ended.is_empty() && !lockout.is_new {
        CommandOutcome::Already { state }
    } else {
        let change = Change { before: Value::Null, after: state };
        relay.store.run(&RecordCommand { command, concerns: Concerns::default(), change }).await?
    };
    let named_in_rules = texts(rules::naming(&relay.store, &subject).await?);
    let not_applied = shared::read::apply::unapplied_revokes(&relay.store, &subject).await?;
    Ok(OpsAnswer::of_record(outcome).and(&Offboarded {
        requests,
        entries,
        mentions: mentions.listed,
        unexplained: mentions.unexplained.sentences(),
        unreadable: unreadable.sentences(),
        not_searched: not_searched.sentences(),
        is_unknown,
        refused,
        transient,
        lockout: Some(lockout),
        not_applied,
        ended_proposals: texts(ended),
        other_names: texts(&names[1..]),
        named_in_rules,
        next: branch::next(next),
        ended: None,
    }))
}

/// Finds and adopts the entries of all names of the person. Returns where to continue, if the time is over.
async fn read_branch(
    relay: &Relay,
    partition: &Partition,
    names: &[SubjectId],
    mut cursor: Cursor,
    command: &Command,
    stop_at: Instant,
    report: &mut Report,
) -> Result<Option<Cursor>, StoreError> {
    for (names_done, name) in names.iter().enumerate().skip(cursor.names_done) {
        let of_name = Scope { subject: Some(name.clone()), ..Scope::of(partition.clone()) };
        if let Some(mut next) = read_entries(relay, &of_name, std::mem::take(&mut cursor), command, stop_at, report).await? {
            next.names_done = names_done;
            return Ok(Some(next));
        }
    }
    Ok(None)
}

/// As [`read_branch`], for one name.
async fn read_entries(
    relay: &Relay,
    scope: &Scope,
    cursor: Cursor,
    command: &Command,
    stop_at: Instant,
    report: &mut Report,
) -> Result<Option<Cursor>, StoreError> {
    let key = &scope.partition.key;
    let mut reader = scope.reader(cursor, Some(stop_at));
    let mut adoption = Adoption::default();
    reader.has_progressed = report.has_progressed;
    loop {
        match adoption.next_part(relay, &mut reader, command, stop_at).await {
            Ok(Some(branch)) => {
                report.add(key, &branch);
                reader.pass(&branch);
            }
            Ok(None) => break,
            Err(EffectError::Store(error)) => return Err(error),
            // The work before may have taken the time for this call. The next order begins with it.
            Err(EffectError::Forge(error)) if error.is_transient() && reader.has_progressed && Instant::now() > stop_at => break,
            // The recorded accesses are revoked nevertheless.
            Err(EffectError::Forge(error)) => {
                report.refuse_branch(key, &error);
                return Ok(None);
            }
        }
    }
    report.has_progressed = true;
    report.refused.extend(adoption.refused.into_values());
    if command.dry_run {
        let recorded =
            unended(&relay.store, scope.subject.as_ref().ok_or_else(|| StoreError::corrupt("an offboarding without a person"))?).await?;
        let listed = report.entries.iter().filter(|entry| entry.partition == key.as_str()).map(|entry| entry.target_key.as_str());
        let unrecorded: BTreeSet<&str> = listed.filter(|target| recorded.iter().all(|access| access.target.as_str() != *target)).collect();
        let revokes = unrecorded.into_iter().map(|target| listed_revoke(key, target, None));
        report.requests.extend(revokes.filter(|revoke| !report.requests.contains(revoke)).collect::<Vec<_>>());
    }
    Ok(reader.cursor().cloned())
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
        self.unread.insert(key.clone());
        self.has_progressed = true;
    }

    fn add(&mut self, key: &PartitionKey, branch: &Branch) {
        for ((_, target), found) in &branch.found.accesses {
            self.entries.extend(found.paths().into_iter().map(|path| Entry {
                partition: key.to_string(),
                target_key: target.to_string(),
                path: path.to_string(),
            }));
        }
        self.unreadable.extend(branch.found.unreadable.iter().map(|sentence| format!("partition {key}: {sentence}")));
    }
}

/// Makes sure that each recorded access of the person in this partition has a revoke under way.
async fn revoke_all(
    relay: &Relay,
    partition: &PartitionKey,
    subject: &SubjectId,
    command: &Command,
    report: &mut Report,
) -> Result<(), StoreError> {
    let mut accesses = unended(&relay.store, subject).await?;
    accesses.retain(|access| access.partition == *partition && report.seen.insert((access.subject.clone(), access.target.clone())));
    let has_revoke = |access: &Unended| {
        access.action == Action::Revoke
            && matches!(access.status, OperationStatus::Waiting | OperationStatus::InBatch | OperationStatus::Failed)
    };
    let (revoked, others): (Vec<Unended>, Vec<Unended>) = accesses.into_iter().partition(has_revoke);
    let shown = |access: &Unended, operation: &OperationId| listed_revoke(partition, access.target.as_str(), Some(operation));
    let known = report.requests.len();
    for access in &revoked {
        if access.status == OperationStatus::Failed && !command.dry_run {
            let again = Recover {
                operation: access.operation.clone(),
                version: access.version,
                to: RecoverTo::Waiting,
                actor: command.actor.clone(),
            };
            if relay.store.run(&again).await? != RecoverOutcome::Recovered {
                let target = &access.target;
                let revoke = &access.operation;
                report
                    .refused
                    .push(format!("{target}: its revoke has failed, and Muster cannot send it again now; see `muster why {revoke}`"));
                continue;
            }
        }
        report.requests.push(shown(access, &access.operation));
    }
    if command.dry_run {
        report.requests.extend(others.iter().map(|access| listed_revoke(partition, access.target.as_str(), None)));
        return Ok(());
    }
    let members: Vec<Member> = others.iter().map(|access| revoke(access, command, Removal::UndoGrant)).collect::<Result<_, _>>()?;
    for (access, answer) in others.iter().zip(admit_all(&relay.store, &members, Terms::STRICT_TARGETS).await) {
        let is_listed = report.entries.iter().any(|entry| entry.target_key == access.target.as_str());
        let answer = match answer {
            // Muster cannot undo the grant, but the layout finds the entries.
            Ok(AdmitOutcome::PathRefused { .. }) if is_listed => {
                Ok(admit_one(&relay.store, revoke(access, command, Removal::ByPlaces)?, Terms::STRICT_TARGETS).await?)
            }
            other => other,
        };
        match answer {
            Ok(AdmitOutcome::Admitted(admission)) => report.requests.push(shown(access, &admission.operation)),
            Ok(AdmitOutcome::PathRefused { problems }) => report.refused.push(format!("{}: {}", access.target, problems.join("; "))),
            Ok(other) => {
                let why = format!("{}: {}; run `muster offboard` again", access.target, why_refused(&other));
                report.refuse(why, matches!(other, AdmitOutcome::Preempted));
            }
            Err(error) => report.refuse(format!("{}: {error}; run `muster offboard` again", access.target), error.is_fault()),
        }
    }
    // If this call fails, the schedule starts the round.
    if report.requests.len() > known
        && let Err(error) = relay.outbound.start_round(partition).await
    {
        tracing::warn!(event = "round_not_started", %partition, error);
    }
    Ok(())
}

fn why_refused(outcome: &AdmitOutcome) -> &'static str {
    match outcome {
        AdmitOutcome::BindingHeld { .. } | AdmitOutcome::Preempted => "another request has changed the access at the same time",
        AdmitOutcome::PartitionClosed { .. } => "its partition is closed",
        AdmitOutcome::Unknown => "the database has not confirmed the revoke",
        _ => "Muster has not accepted the revoke",
    }
}

fn listed_revoke(partition: &PartitionKey, target: &str, operation: Option<&OperationId>) -> Revoke {
    Revoke { operation_id: operation.map(OperationId::to_string), target_key: target.to_owned(), partition: partition.to_string() }
}

/// How a revoke finds what it removes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Removal {
    UndoGrant,
    ByPlaces,
}

fn revoke(access: &Unended, command: &Command, removal: Removal) -> Result<Member, StoreError> {
    let operation = OperationId::new();
    let reason = Some(Request::offboard_reason(&command.reason));
    let request = Request {
        ordered_by: command.person.clone(),
        reason,
        ..Request::offboarding(access.subject.clone(), access.target.clone(), removal == Removal::ByPlaces)
    };
    Ok(Member {
        principal: command.actor.clone(),
        key: RequestKey::parse(format!("offboard:{operation}"))?,
        operation,
        request,
        is_operator: true,
        caller: None,
    })
}
