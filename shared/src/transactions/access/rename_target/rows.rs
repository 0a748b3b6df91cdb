//! The writes of a rename to the accesses and to the rows that belong to them, in the house order of locks.

use model::ids::{OperationId, SubjectId};
use model::request::{Change, Rename};
use model::state::Action;
use serde_json::{Value, json};

use super::RenameTarget;
use super::plan::{Direction, Plan, Step};
use super::read::{Dependents, Request};
use crate::error::StoreError;
use crate::packet::{EXPECT_CHANGED, Statement, in_chunks, insert};
use crate::read::spellings::{SUBJECT, TARGET};
use crate::sql::sql;
use crate::transactions::admit::proposals::access_key;
use crate::transactions::admit::spelled::spell_first;

/// The content stays, because the approvers confirm its hash. A decision takes the target from this row.
const MOVE_READ_PROPOSALS: &str = sql!(
    "/* rename_target.move_read_proposals */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (proposal_id {UUID} PATH '$.id', \
        version BIGINT UNSIGNED PATH '$.version', target_key {NAME} PATH '$.target', access_key {KEY} PATH '$.access', \
        partition_key {KEY} PATH '$.partition')) AS listed \
    STRAIGHT_JOIN proposal FORCE INDEX (PRIMARY) ON proposal.proposal_id = listed.proposal_id \
    SET proposal.target_key = listed.target_key, proposal.access_key = listed.access_key, \
        proposal.partition_key = listed.partition_key, proposal.version = proposal.version + 1 \
    WHERE proposal.version = listed.version"
);

const MOVE_REVIEWS: &str = sql!(
    "/* rename_target.move_reviews */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (review_id {UUID} PATH '$.id', target_key {NAME} PATH '$.target')) AS listed \
    STRAIGHT_JOIN review FORCE INDEX (PRIMARY) ON review.review_id = listed.review_id SET review.target_key = listed.target_key"
);

const MOVE_WAITING_ROWS: &str = sql!(
    "/* rename_target.move_waiting_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$.id', partition_key {KEY} PATH '$.partition')) AS listed \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (PRIMARY) ON waiting.id = listed.id \
    SET waiting.partition_key = listed.partition_key, waiting.version = waiting.version + 1"
);

const STORE_CONTENT: &str = "/* rename_target.store_content */ UPDATE operation_content SET content = ? WHERE operation_id = ?";

const MOVE_PATHS: &str = sql!(
    "/* rename_target.move_paths */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', \
        path {FILE_PATH} PATH '$.path', new_path {FILE_PATH} PATH '$.to', partition_key {KEY} PATH '$.partition')) AS listed \
    STRAIGHT_JOIN request_path named FORCE INDEX (PRIMARY) ON named.operation_id = listed.operation_id AND named.path = listed.path \
    SET named.path = listed.new_path, named.partition_key = listed.partition_key"
);

/// An empty partition stays as it is.
const MOVE_REQUESTS: &str = sql!(
    "/* rename_target.move_requests */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', \
        old_target {NAME} PATH '$.from', new_target {NAME} PATH '$.to', partition_key {KEY} PATH '$.partition')) AS listed \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = listed.operation_id \
    SET request.first_target = COALESCE(request.first_target, listed.old_target), request.target_key = listed.new_target, \
        request.partition_key = COALESCE(NULLIF(listed.partition_key, ''), request.partition_key), request.version = request.version + 1"
);

const MOVE_READ_ACCESSES: &str = sql!(
    "/* rename_target.move_read_accesses */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', \
        old_target {NAME} PATH '$.from', new_target {NAME} PATH '$.to', version BIGINT UNSIGNED PATH '$.version')) AS listed \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = listed.subject_id AND binding.target_key = listed.old_target \
    SET binding.target_key = listed.new_target, binding.version = binding.version + 1 WHERE binding.version = listed.version"
);

const MOVE_HISTORY: &str = sql!(
    "/* rename_target.move_history */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$.id', target_key {NAME} PATH '$.target')) AS listed \
    STRAIGHT_JOIN binding_history history FORCE INDEX (PRIMARY) ON history.id = listed.id SET history.target_key = listed.target_key"
);

const NOTE_RENAMED_MEMBER: &str = "/* rename_target.note_renamed_member */ \
    UPDATE merge_batch_member SET renames = ?, next_partition = ? WHERE batch_id = ? AND operation_id = ?";

const MOVE_EDITS: &str = sql!(
    "/* rename_target.move_edits */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', target_key {NAME} PATH '$.to')) AS listed \
    STRAIGHT_JOIN hand_edit edit FORCE INDEX (PRIMARY) ON edit.operation_id = listed.operation_id \
    SET edit.target_key = listed.target_key, edit.version = edit.version + 1"
);

/// If a request has a comparison under both names, both stay.
const MOVE_COMPARISONS: &str = sql!(
    "/* rename_target.move_comparisons */ UPDATE IGNORE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', \
        old_target {NAME} PATH '$.from', new_target {NAME} PATH '$.to', partition_key {KEY} PATH '$.home')) AS listed \
    STRAIGHT_JOIN due_comparison due FORCE INDEX (PRIMARY) \
        ON due.operation_id = listed.operation_id AND due.target_key = listed.old_target \
    SET due.target_key = listed.new_target, due.partition_key = listed.partition_key, due.version = due.version + 1"
);

const INSERT_COMPARISONS: &str = "/* rename_target.insert_comparisons */ \
    INSERT INTO due_comparison (operation_id, partition_key, target_key, due_at) VALUES (?, ?, ?, CURRENT_TIMESTAMP(6))";

/// A duplicate means that a request has stored its spelling first.
const INSERT_FIRST_SPELLING: &str =
    sql!("/* rename_target.insert_first_spelling */ INSERT INTO spelling (kind, folded, spelled) VALUES ({Spelling::Target}, ?, ?)");

fn listed(sql: &'static str, items: impl IntoIterator<Item = Value>) -> Vec<Statement> {
    in_chunks(sql, items, |list| (list,), None)
}

pub(super) fn writes(order: &RenameTarget, plan: &Plan<'_>, found: &Dependents) -> Result<Vec<Statement>, StoreError> {
    let new_target = &order.rename.to.target;
    let target_of = |step: usize| &plan.steps[step].rename.to.target;
    let requests: Vec<(&Request, &Step<'_>)> = found.requests.iter().map(|request| (request, &plan.steps[request.step])).collect();
    let request_rows: Vec<Value> = requests.iter().map(|(request, step)| request_row(request, step)).collect();

    let mut rows = proposals(order, plan, &requests);
    rows.extend(listed(MOVE_REVIEWS, found.reviews.iter().map(|(id, step)| json!({ "id": id, "target": target_of(*step) }))));
    rows.extend(waiting_rows(&requests));
    rows.extend(contents(&requests)?);
    rows.extend(listed(MOVE_REQUESTS, request_rows.clone()));

    rows.extend(spellings(order, plan, found));
    rows.extend(accesses(order, plan));
    rows.extend(listed(MOVE_HISTORY, found.history.iter().map(|(id, step)| json!({ "id": id, "target": target_of(*step) }))));
    rows.extend(members(&requests)?);
    rows.extend(listed(MOVE_EDITS, request_rows.clone()));
    if plan.renames {
        rows.push(order.record(plan));
    }

    rows.extend(listed(MOVE_COMPARISONS, request_rows));

    // The commit that deletes a copied file does not change the copy, but the copy may differ from the accesses that it gets.
    if plan.count(Direction::ToOldName) > 0 {
        let comparison = (OperationId::new(), &order.partition, new_target).into();
        rows.extend(insert(INSERT_COMPARISONS, [comparison]));
    }
    Ok(rows)
}

/// A batch and its members have one partition. So a member gets its new partition when it leaves the batch.
fn request_row(request: &Request, step: &Step<'_>) -> Value {
    let Rename { from, to } = &step.rename;
    let partition = if request.open_batch.is_some() { "" } else { step.partition.as_str() };
    json!({ "id": request.operation_id, "from": from.target, "to": to.target, "partition": partition, "home": step.partition })
}

/// The open proposals, and the approved ones of the requests.
fn proposals(order: &RenameTarget, plan: &Plan<'_>, requests: &[(&Request, &Step<'_>)]) -> Vec<Statement> {
    let mut all = Vec::new();
    for open in &plan.proposals {
        all.push((&open.proposal_id, open.version, &open.subject_id, &order.rename.to.target, &order.partition));
    }
    for (request, step) in requests {
        if let (Some(id), Some(version)) = (&request.proposal_id, request.proposal_version) {
            all.push((id, version, &step.access.subject_id, &step.rename.to.target, step.partition));
        }
    }
    all.sort();

    let rows = all.into_iter().map(|(id, version, subject, target, partition)| {
        let access = access_key(Action::Grant, subject.as_str(), target.as_str());
        json!({ "id": id, "version": version, "target": target, "access": access, "partition": partition })
    });
    in_chunks(MOVE_READ_PROPOSALS, rows, |list| (list,), Some(EXPECT_CHANGED))
}

fn waiting_rows(requests: &[(&Request, &Step<'_>)]) -> Vec<Statement> {
    let mut rows = Vec::new();
    for (request, step) in requests {
        if let (Some(id), None) = (request.waiting_row, request.open_batch) {
            rows.push((id, step.partition));
        }
    }
    rows.sort();
    listed(MOVE_WAITING_ROWS, rows.into_iter().map(|(id, partition)| json!({ "id": id, "partition": partition })))
}

/// The stored changes, and the paths by which a claim finds their collisions.
fn contents(requests: &[(&Request, &Step<'_>)]) -> Result<Vec<Statement>, StoreError> {
    let mut rows: Vec<Statement> = Vec::new();
    let mut paths = Vec::new();
    for (request, step) in requests {
        let Some(content) = &request.content else { continue };
        let id = &request.operation_id;
        let before =
            Change::from_stored(request.action, content).map_err(|why| StoreError::corrupt(format!("content of request {id}: {why}")))?;

        let mut after = before.clone();
        step.rename.apply(&mut after);
        if after != before {
            rows.push((STORE_CONTENT, (serde_json::to_string(&after)?, id).into()));
        }

        let Rename { from, to } = &step.rename;
        let named: Vec<String> = before.path_rows(|_| false).into_iter().map(|row| row.path).collect();
        for path in &named {
            // One request can name both paths.
            let new_path = if *path == from.path && !named.contains(&to.path) { &to.path } else { path };
            paths.push(json!({ "id": id, "path": path, "to": new_path, "partition": step.partition }));
        }
    }
    rows.extend(listed(MOVE_PATHS, paths));
    Ok(rows)
}

/// `forget` goes through the accesses of a person in the order of their targets. So none of them may get another target meanwhile.
fn spellings(order: &RenameTarget, plan: &Plan<'_>, found: &Dependents) -> Vec<Statement> {
    let to = &order.rename.to;
    let mut known = found.spellings.clone();
    let mut rows: Vec<Statement> = Vec::new();
    let is_unspelled = known.insert((TARGET, to.target.folded()), to.target.to_string()).is_none();
    if is_unspelled && plan.renames {
        rows.push((INSERT_FIRST_SPELLING, (to.target.folded(), &to.target).into()));
    }

    // A pseudonym has no spelling.
    let persons = plan.steps.iter().map(|step| &step.access.subject_id).filter(|person| known.contains_key(&(SUBJECT, person.folded())));
    rows.extend(spell_first(persons.map(|person| (person, &to.target)), &known));
    rows
}

/// The primary key allows no direct exchange of two rows. So a row that gives way has a third name in between.
fn accesses(order: &RenameTarget, plan: &Plan<'_>) -> Vec<Statement> {
    let third_name = order.audit_id();
    let row =
        |subject: &SubjectId, from: &str, to: &str, version: u64| json!({ "subject": subject, "from": from, "to": to, "version": version });

    let mut steps: Vec<&Step<'_>> = plan.steps.iter().collect();
    steps.sort_by_key(|step| &step.access.subject_id);
    let mut giving_way = Vec::new();
    let mut moving = Vec::new();
    for Step { access, direction, rename, .. } in steps.iter().copied() {
        let from = rename.from.target.as_str();
        match direction {
            Direction::ToOldName => giving_way.push(row(&access.subject_id, from, &third_name, access.version)),
            Direction::ToNewName | Direction::OnlyPath => {
                moving.push(row(&access.subject_id, from, rename.to.target.as_str(), access.version))
            }
        }
    }
    let returning = steps.iter().filter(|step| step.direction == Direction::ToOldName);
    let returning =
        returning.map(|step| row(&step.access.subject_id, &third_name, step.rename.to.target.as_str(), step.access.version + 1));

    let phases = [giving_way, moving, returning.collect()];
    phases.into_iter().flat_map(|rows| in_chunks(MOVE_READ_ACCESSES, rows, |list| (list,), Some(EXPECT_CHANGED))).collect()
}

fn members(requests: &[(&Request, &Step<'_>)]) -> Result<Vec<Statement>, StoreError> {
    let mut rows: Vec<Statement> = Vec::new();
    for (request, step) in requests {
        let Some(batch) = request.open_batch else { continue };
        let mut renames: Vec<Rename> = serde_json::from_str(request.renames.as_deref().unwrap_or("[]"))?;
        renames.push(step.rename.clone());
        rows.push((NOTE_RENAMED_MEMBER, (serde_json::to_string(&renames)?, step.partition, batch, &request.operation_id).into()));
    }
    Ok(rows)
}
