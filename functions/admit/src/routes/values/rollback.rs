//! `GET /values/rollback`: the change that undoes an earlier one. It changes nothing: the caller sends it as an ordinary request.

use std::collections::BTreeSet;

use adapters::Request;
use adapters::problem::Problem;
use api::deploys::{ChangedValue, NeededApproval, Reading, Rollback};
use api::problems::{Facts, RefusalCode};
use deploys::rollback::{self, Inheritance, Obstacle, Returned, ServiceHistory, Step};
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::values_of;
use model::ids::{OperationId, PartitionKey, RequestKey, TargetKey};
use model::input_error::InputError;
use model::moment::Moment;
use model::request::{Change, FileEdit, WrittenIn, subject};
use model::rules::JudgedRequest;
use model::secrets::NOT_SHOWN;
use serde_json::{Value, json};
use shared::StoreError;
use shared::read::admit::proposal_view;
use shared::read::values::{self as read, Branches, rollbacks};
use shared::store::Store;

use super::file::{NamedFile, target_of};
use super::inherited;
use super::service::NamedService;
use super::view::View;
use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::Sight;
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

pub(crate) async fn plan(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query =
        Query::of(request, &["path", "key", "document", "target", "to", "request", "service", "environment", "idempotency_key"]);
    let target = target_of(&mut query);
    let file = NamedFile::of(&mut query, target.clone());
    let [service, environment] = ["service", "environment"].map(|name| query.optional(name, |text| Ok(text.to_owned())));
    let to = query.optional("to", |text| Ok(text.to_owned()));
    let operation = query.optional("request", |text| OperationId::parse(text).map_err(|why| why.to_string()));
    let key = query.optional("idempotency_key", |text| RequestKey::parse(text).map_err(|why| why.to_string()));
    query.end()?;
    let store = &state.store;
    let sight = Sight::of(state, caller).await?;
    let view = View::read(store, &sight).await.map_err(problems::store)?;
    let branches = Branches::read(store).await.map_err(problems::store)?;
    let sent = match key {
        Some(key) => rollbacks::sent(store, &caller.identity.principal, &key).await.map_err(problems::store)?.filter(Change::is_rollback),
        None => None,
    };
    match (file, operation, service, environment.zip(target)) {
        (Some(file), None, None, None) => {
            let mut history = file.history(store, &sight, &branches).await?;
            if let Some(sent) = sent.filter(|sent| is_about(sent, &history, to.as_deref())) {
                return repeated(&sent, &file.target);
            }
            let mut stored = file.with_all_keys().history(store, &sight, &branches).await?;
            let inheritance = inherited::read(store, &history).await.map_err(problems::store)?;
            prepare(&view, &inheritance, [&mut history, &mut stored], to.as_deref());
            let mut of_file = stored.clone();
            rollback::align(&mut of_file, &stored);
            rollback::align(&mut history, &stored);
            let steps = to.as_ref().map_or_else(|| rollback::of_newest(&history), |to| rollback::to_value(&history, to));
            let steps = steps.and_then(|steps| rollback::completed(steps, &of_file));
            let steps = steps.map_err(|obstacle| refusal(&obstacle, &file.in_words()))?;
            let locks = read_locks(store, &view, &steps).await.map_err(problems::store)?;
            let steps = rollback::with_locks(steps, &history, &locks);
            let mut plan = planned(&view, &inheritance, &steps, &history, &file.target);
            if file.has_all_keys() && to.is_none() {
                add_what_stays(store, &view, &steps, &of_file, &mut plan).await.map_err(problems::store)?;
            }
            answer::ok(&plan)
        }
        (None, None, Some(service), Some((environment, target))) => {
            let named = NamedService { service, environment, target };
            let (mut files, own) = named.history(store, &sight, &branches).await?;
            let inheritance = inherited::read(store, &files.concat()).await.map_err(problems::store)?;
            prepare(&view, &inheritance, &mut files, to.as_deref());
            let history = ServiceHistory::new(files, |change| own.has(change));
            if let Some(sent) = sent.filter(|sent| is_about(sent, &history.own, to.as_deref())) {
                return repeated(&sent, &named.target);
            }
            let steps = history.steps(to.as_deref()).map_err(|obstacle| refusal(&obstacle, &named.in_words()))?;
            let locks = read_locks(store, &view, &steps).await.map_err(problems::store)?;
            let steps = rollback::with_locks(steps, &history.own, &locks);
            let staying = history.staying(&steps).into_iter().take(read::LISTED_MAX).map(as_changed).collect();
            answer::ok(&Rollback { staying, ..planned(&view, &inheritance, &steps, &history.own, &named.target) })
        }
        (None, Some(operation), None, None) if to.is_none() => {
            let merged = request_of(store, &operation).await.map_err(problems::store)?;
            let mut own = read::of_merged(store, &merged).await.map_err(problems::store)?;
            if own.is_empty() || !own.iter().all(|one| sight.reads_values(&one.partition_key, &one.target_key, &one.path)) {
                return Err(problems::NOT_FOUND.because(format!("request {operation} has merged no value, or you may not read its files")));
            }
            let undoes = |sent: &Change| {
                let is_merge = |commit: &str| own.iter().any(|one| one.merge_sha.as_deref() == Some(commit));
                sent.written_in().iter().filter_map(WrittenIn::replaced_commit).any(is_merge)
                    || sent
                        .edits()
                        .iter()
                        .any(|file| own.iter().any(|one| one.new == values_of(&file.edit).0 || one.old == values_of(&file.edit).1))
            };
            if let Some(sent) = sent.filter(|sent| is_about(sent, &own, None) && undoes(sent)) {
                return repeated(&sent, &own[0].target_key);
            }
            let keys = own.iter().map(|change| (change.path.as_str(), change.key.as_str())).collect();
            let mut history = rollbacks::history(store, &own[0].partition_key, &keys).await.map_err(problems::store)?;
            let inheritance = inherited::read(store, &own).await.map_err(problems::store)?;
            prepare(&view, &inheritance, [&mut own, &mut history], None);
            let steps = rollback::of_request(&own, &history).and_then(|steps| rollback::completed(steps, &[]));
            let steps = steps.map_err(|obstacle| refusal(&obstacle, &format!("request {operation}")))?;
            let locks = read_locks(store, &view, &steps).await.map_err(problems::store)?;
            let steps = rollback::with_locks(steps, &history, &locks);
            answer::ok(&planned(&view, &inheritance, &steps, &history, &own[0].target_key))
        }
        _ => {
            let why = "the query needs either path, request, or service with environment; request allows no to";
            Err(problems::invalid(vec![InputError::general(why)]))
        }
    }
}

/// An approved proposal stands for its request, also for a caller who may not read the proposal.
async fn request_of(store: &Store, id: &OperationId) -> Result<OperationId, StoreError> {
    let proposal = proposal_view::proposal(store, &id.into()).await?;
    Ok(proposal.and_then(|found| found.row.operation_id).unwrap_or_else(|| id.clone()))
}

/// The history of each `Chart.lock` that must return with these steps. Without it, the round rejects the rollback.
async fn read_locks(store: &Store, view: &View<'_>, steps: &[Step<'_>]) -> Result<Vec<Vec<Landed>>, StoreError> {
    let mut locks = Vec::new();
    for lock in rollback::locks_of(steps) {
        let known = read::keys_of_files(store, &[lock.as_str()].into()).await?;
        let keys = known.iter().map(|key| (key.path.as_str(), key.key_name.as_str())).collect();
        let history = rollbacks::history(store, &steps[0].present.partition_key, &keys).await?;
        if history.iter().any(|change| view.sight.reads_values(&change.partition_key, &change.target_key, &lock)) {
            locks.push(view.changes(&history));
        }
    }
    Ok(locks)
}

/// A promotion has one request for each service, and a request can have several files. The rollback of a file undoes only a part.
async fn add_what_stays(
    store: &Store,
    view: &View<'_>,
    steps: &[Step<'_>],
    of_file: &[Landed],
    plan: &mut Rollback,
) -> Result<(), StoreError> {
    let Some(undone) = steps.first().map(|step| step.present).filter(|undone| !undone.is_hold) else { return Ok(()) };
    let Some(request) = &undone.operation_id else { return Ok(()) };

    let is_newest = |change: &Landed| of_file.iter().find(|other| other.key == change.key) == Some(change);
    let mut staying: Vec<Landed> = of_file
        .iter()
        .filter(|change| change.batch_id == undone.batch_id && change.operation_id.is_some() && is_newest(change))
        .cloned()
        .collect();
    let in_other_files = view.changes(&read::of_merged(store, request).await?).into_iter().filter(|change| change.path != undone.path);
    staying.extend(in_other_files.filter(|change| view.sight.reads_values(&change.partition_key, &change.target_key, &change.path)));
    let returns = |change: &Landed| steps.iter().any(|step| step.present.path == change.path && step.present.key == change.key);
    staying.retain(|change| !change.changes_nothing() && !returns(change));
    if staying.is_empty() {
        return Ok(());
    }

    let requests: BTreeSet<&OperationId> = staying.iter().flat_map(|change| &change.operation_id).chain([request]).collect();
    plan.requests_of_merge = requests.into_iter().map(ToString::to_string).collect();
    plan.staying = staying.iter().take(read::LISTED_MAX).map(as_changed).collect();
    Ok(())
}

fn as_changed(change: &Landed) -> ChangedValue {
    let (old, new) = Kept::pair_in_words(&change.old, &change.new);
    ChangedValue { path: change.path.clone(), key: change.key.clone(), old, new, ..ChangedValue::default() }
}

/// Whether a rollback that was sent has a key of these changes, with the named value. If not, the admission refuses its idempotency key.
fn is_about(sent: &Change, changes: &[Landed], to: Option<&str>) -> bool {
    sent.written_in().iter().zip(sent.edits()).any(|(one, file)| {
        changes.iter().any(|change| change.path == one.path && change.key == one.key)
            && to.is_none_or(|to| values_of(&file.edit).1.is_named(to) || names_commit(to, one, changes))
    })
}

/// Whether the key had the named value, or that of the named commit, in the commit from which it has got its text.
fn names_commit(to: &str, one: &WrittenIn, changes: &[Landed]) -> bool {
    let own = || changes.iter().filter(|change| change.key == one.key);
    let mut sides = own().flat_map(|change| [(&change.old_sha, &change.old), (&change.merge_sha, &change.new)]);
    let Some((_, value)) = sides.find(|(commit, _)| commit.as_deref() == Some(one.earlier_commit())) else { return false };
    value.is_named(to) || rollback::in_commit(changes, &one.key, to) == Some(value)
}

fn repeated(sent: &Change, target: &TargetKey) -> Answered {
    let value = |(one, file): (&WrittenIn, &FileEdit)| {
        let (old, new) = values_of(&file.edit);
        let (old, new) = Kept::pair_in_words(&old, &new);
        ChangedValue { path: one.path.clone(), key: one.key.clone(), old, new, ..ChangedValue::default() }
    };
    let values = sent.written_in().iter().zip(sent.edits()).map(value).collect();
    answer::ok(&Rollback { values, was_sent: true, ..request_for(sent.edits(), sent.written_in(), target) })
}

/// Adds the inherited values to the histories, and takes out the values that the caller may not read. So the caller cannot try guesses
/// of them, and its plan names their commits instead.
fn prepare<'h>(view: &View<'_>, inheritance: &Inheritance, histories: impl IntoIterator<Item = &'h mut Vec<Landed>>, to: Option<&str>) {
    let to = if to.is_some() && inherited::is_readable(view, inheritance) { to } else { None };
    for history in histories {
        inheritance.name_inherited(history, to);
        *history = view.changes(history);
    }
}

fn planned(view: &View<'_>, inheritance: &Inheritance, steps: &[Step<'_>], history: &[Landed], target: &TargetKey) -> Rollback {
    let mut returned = inheritance.edits(steps);
    if returned.iter().any(|one| one.written_in.inherited_from().is_some()) && !inherited::is_readable(view, inheritance) {
        // This removes the override. The round rejects that if the inherited value has changed since.
        returned = steps.iter().filter_map(Returned::as_written).collect();
    }

    let (edits, written_in): (Vec<FileEdit>, Vec<WrittenIn>) =
        returned.iter().map(|one| (one.edit.clone(), one.written_in.clone())).unzip();
    let request = request_for(&edits, &written_in, target);
    Rollback {
        approval: steps.first().and_then(|step| needed_approval(view.sight, &step.present.partition_key, &request)),
        values: returned.into_iter().map(|one| one.shown).collect(),
        environments: inheritance.reached(steps).into_iter().map(str::to_owned).collect(),
        undoes_rollback: steps.iter().any(|step| step.undoes_rollback(history)),
        passed_over: steps.iter().flat_map(|step| &step.passed_over).take(read::LISTED_MAX).map(|change| as_changed(change)).collect(),
        ..request
    }
}

/// What the rules will say if the caller sends the rollback with a hold and a reason.
fn needed_approval(sight: &Sight<'_>, partition: &PartitionKey, rollback: &Rollback) -> Option<NeededApproval> {
    let Some(set) = sight.rule_set(partition.as_str()) else { return Some(NeededApproval::default()) };

    let change: Value = serde_json::from_str(&rollback.change).ok()?;
    let body = json!({
        "action": "change", "subject_id": rollback.subject_id, "target_key": rollback.target_key,
        "change": change, "hold": true, "reason": "rollback",
    });
    let request = model::request::Request::parse(body.to_string().as_bytes()).ok()?;

    // A change has no expiry, so the time does not matter.
    let asked = JudgedRequest { request: &request, now: Moment::EPOCH, persons: &sight.persons };
    let rule = set.rules.judge(sight.identity, &asked).ok()?;
    let approvers = rule.approvers_of(sight.identity.name(), &request.subject, &sight.persons);
    Some(NeededApproval { needed: rule.needed(), approvers: approvers.into_iter().map(ToString::to_string).collect() })
}

fn two_readings(readings: &[rollback::Reading<'_>], named: &str) -> Problem {
    let answer = |one: &rollback::Reading<'_>| Reading {
        meaning: one.meaning,
        key: one.key.map(str::to_owned),
        to: one.to.clone(),
        values: one.steps.iter().map(Step::shown).collect(),
    };
    let readings: Vec<Reading> = readings.iter().map(answer).collect();
    let choices: Vec<String> = readings.iter().map(|one| format!("{} (--to {})", one.in_words(), one.to)).collect();
    let why = format!("a commit has brought back an earlier state of {named}, so name the value that you want; {}", choices.join("; "));
    problems::TWO_READINGS.because(why).with("readings", json!(readings))
}

fn request_for(edits: &[FileEdit], written_in: &[WrittenIn], target: &TargetKey) -> Rollback {
    Rollback {
        subject_id: subject::shortened(&subject::of_edits(edits)),
        target_key: target.to_string(),
        change: serde_json::to_string(&edits::AsWritten(&json!({ "edits": edits, "written_in": written_in }))).unwrap_or_default(),
        ..Rollback::default()
    }
}

fn refusal(obstacle: &Obstacle<'_>, named: &str) -> Problem {
    let place = |change: &Landed| format!("{} {}", change.path, change.key).trim_end().to_owned();
    problems::NOT_FOUND.because(match obstacle {
        Obstacle::TwoReadings(readings) => return two_readings(readings, named),
        Obstacle::NoEarlierValue => {
            let skipped = "it skips those that were rolled back before, or that failed to apply";
            let problem =
                problems::NOT_FOUND.because(format!("Muster knows no earlier value for {named} to which it can return; {skipped}"));
            return problems::with_facts(problem, Facts { code: Some(RefusalCode::NoEarlierValue), ..Facts::default() });
        }
        Obstacle::NeverHad => format!("the history of {named} does not have this value"),
        Obstacle::SeveralKeys(keys) => format!("several keys of {named} have had this value; name one: {}", keys.join(", ")),
        Obstacle::NotKept(change) if change.key.contains(NOT_SHOWN) => {
            format!("you may not read the item {}; ask an approver of this file or an operator to roll it back", place(change))
        }
        Obstacle::NotKept(change) => {
            let others = "and no value of a file that it cannot read; send the value that you want as a new change";
            format!("Muster has not kept the values of {}; it rolls back no whole file, {others}", place(change))
        }
        Obstacle::Replaced(later) => {
            format!("{} has changed {} since, so {named} cannot be rolled back as a whole", later.origin(), place(later))
        }
    })
}
