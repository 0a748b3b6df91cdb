//! The rows of the admitted requests, table by table.

use model::decide::claim::words::recorded;
use model::moment::Moment;
use model::request::PathRow;
use model::state::{Action, OperationStatus};
use mysql_async::Params;
use serde_json::json;

use super::decide::{Admitted, Cleared};
use super::stored_state::StoredState;
use crate::error::StoreError;
use crate::outbox::{self, Effect};
use crate::packet::{Statement, insert};
use crate::sql::sql;

const INSERT_CONTENTS: &str = "/* admit.insert_contents */ INSERT INTO operation_content (operation_id, content) VALUES (?, ?)";

const INSERT_PATHS: &str = "/* admit.insert_paths */ INSERT INTO request_path (operation_id, path, partition_key, deletes, places, creates) \
    VALUES (?, ?, ?, ?, ?, ?)";

const INSERT_OPERATIONS: &str = sql!(
    "/* admit.insert_operations */ \
    INSERT INTO operation (operation_id, partition_key, subject_id, target_key, action, status, requested_by, approval_ref, priority, \
        expires_at, created_at, updated_at, changes, sequence, requester, reason, clearance, is_offboard) \
    VALUES (?, ?, ?, ?, ?, {OperationStatus::Waiting}, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
);

const INSERT_PROMOTION_PARTS: &str =
    "/* admit.insert_promotion_parts */ INSERT INTO promotion_part (id, promotion_id, part) VALUES (?, ?, ?)";

const INSERT_BINDING_HISTORY: &str = "/* admit.insert_binding_history */ \
    INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, actor) VALUES (?, ?, ?, ?, ?, ?)";

const INSERT_AUDITS: &str = "/* admit.insert_audits */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id, after_state) VALUES (?, 'admit', ?, ?, ?, ?, ?)";

/// The keys of these records are the index of break-glass requests.
const INSERT_EMERGENCIES: &str = "/* admit.insert_emergencies */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id) VALUES (?, 'break_glass', ?, ?, ?, ?)";

/// The writes for other requests than the admitted ones, by their tables.
#[derive(Debug, Default)]
pub(super) struct Beside {
    pub marks: Vec<Statement>,
    pub waiting_rows: Vec<Statement>,
    pub operations: Vec<Statement>,
    pub bindings: Vec<Statement>,
    pub records: Vec<Statement>,
    pub effects: Vec<Effect>,
}

impl Beside {
    /// In the house order of locks, for a transaction that admits nothing.
    pub fn alone(self) -> Vec<Statement> {
        [self.marks, self.waiting_rows, self.operations, self.bindings, self.records, outbox::insert(&self.effects)].concat()
    }
}

pub(super) fn waiting_row(Admitted { member, partition, change, turn, position, .. }: &Admitted<'_>, now: &str) -> Params {
    let request = &member.request;
    let expires_at = if request.action == Action::Grant { request.expires_at.map(Moment::to_sql) } else { None };
    let admitted_at = position.as_ref().map(|position| position.admitted_at.to_sql());
    let (waits_since, rank_at, minutes_ahead) = match position {
        Some(position) => (position.waits_since.to_sql(), position.rank_at.to_sql(), 0),
        None => (now.to_owned(), now.to_owned(), u32::from(request.priority) * 5),
    };
    (&member.operation, partition, waits_since, rank_at, minutes_ahead, change.bytes(), expires_at, &member.principal, turn, admitted_at)
        .into()
}

pub(super) fn requests(admitted: &[Admitted<'_>], now: Moment) -> Result<Vec<Statement>, StoreError> {
    let mut contents = Vec::new();
    let mut paths = Vec::new();
    let mut operations = Vec::new();
    for one @ Admitted { member, partition, change, .. } in admitted {
        let operation = &member.operation;
        contents.push((operation, serde_json::to_string(change)?).into());
        let row = |row: PathRow| Params::from((operation, row.path, partition, row.deletes, row.places, row.creates));
        paths.extend(one.paths.iter().cloned().map(row));
        operations.push(operation_row(one, &one.created_at(now).to_sql())?);
    }
    let tables = [(INSERT_CONTENTS, contents), (INSERT_PATHS, paths), (INSERT_OPERATIONS, operations)];
    let rows = tables.into_iter().flat_map(|(sql, rows)| insert(sql, rows));
    Ok(rows.chain(promotion_parts(admitted.iter().map(|one| one.member))).collect())
}

/// The rows of those members that belong to a promotion.
pub(super) fn promotion_parts<'m>(members: impl IntoIterator<Item = &'m super::Member>) -> Vec<Statement> {
    let row = |member: &super::Member| {
        let part = member.request.promotion.as_ref()?;
        Some((&member.operation, part.promotion_id(&member.principal), json!(part).to_string()).into())
    };
    insert(INSERT_PROMOTION_PARTS, members.into_iter().filter_map(row))
}

/// The values of [`INSERT_OPERATIONS`], in the order of its columns.
fn operation_row(one @ Admitted { member, cleared, .. }: &Admitted<'_>, created_at: &str) -> Result<Params, StoreError> {
    let request = &member.request;
    let updated_at = created_at;
    Ok(Params::Positional(vec![
        (&member.operation).into(),
        (&one.partition).into(),
        (&request.subject).into(),
        (&request.target).into(),
        request.action.into(),
        (&member.principal).into(),
        request.approval().into(),
        request.priority.into(),
        request.expires_at.map(Moment::to_sql).into(),
        created_at.into(),
        updated_at.into(),
        one.changes().into(),
        request.sequence.into(),
        cleared.requester.clone().into(),
        request.reason.clone().into(),
        cleared.clearance.as_ref().map(serde_json::to_string).transpose()?.into(),
        request.is_offboard.into(),
    ]))
}

pub(super) fn records(admitted: &[Admitted<'_>], state: &StoredState) -> Vec<Statement> {
    let history = |one: &Admitted<'_>| {
        let member = one.member;
        let request = &one.member.request;
        let from = one.from.as_ref().map(|old| old.status);
        Some((&request.subject, &request.target, &member.operation, from, one.to()?, &member.principal).into())
    };
    let audit = |one: &Admitted<'_>| {
        let member = one.member;
        let request = &one.member.request;
        let mut after = json!(recorded(request, state.secrets(&one.partition)));
        after["status"] = OperationStatus::Waiting.name().into();
        after["action"] = request.action.name().into();
        after["files"] = one.change.writes().paths().len().into();
        let Cleared { requester, clearance } = &one.cleared;
        for (name, value) in
            [("requester", json!(requester)), ("clearance", json!(clearance))].into_iter().filter(|(_, value)| !value.is_null())
        {
            after[name] = value;
        }
        let key = format!("admit:{}", member.operation);
        (key, &member.principal, request.approval().or(request.reason.as_deref()), &one.partition, &member.operation, after.to_string())
            .into()
    };
    let mut rows = insert(INSERT_BINDING_HISTORY, admitted.iter().filter_map(history));
    rows.extend(insert(INSERT_AUDITS, admitted.iter().map(audit)));
    let emergencies = admitted.iter().filter(|one| one.cleared.clearance.as_ref().is_some_and(|cleared| cleared.is_break_glass));
    let emergency = |Admitted { member, partition, .. }: &Admitted<'_>| {
        (format!("break_glass:{}", member.operation), &member.principal, &member.request.reason, partition, &member.operation).into()
    };
    rows.extend(insert(INSERT_EMERGENCIES, emergencies.map(emergency)));
    rows
}

pub(super) fn effects(admitted: &[Admitted<'_>], state: &StoredState) -> Vec<Effect> {
    let event = |one: &Admitted<'_>| {
        let request = &one.member.request;
        let admitted = one.published();
        let is_break_glass = one.cleared.clearance.as_ref().is_some_and(|cleared| cleared.is_break_glass);
        let rules = if is_break_glass { state.rules.get(&one.partition) } else { None };
        let emergency = rules.map(|set| Effect::publish_break_glass(&admitted, request, &set.rules.approvers_of_target(&request.target)));
        std::iter::once(Effect::publish_request("request.admitted", &admitted)).chain(emergency)
    };
    admitted.iter().flat_map(event).collect()
}

pub(super) fn keys(admitted: &[Admitted<'_>]) -> Vec<Params> {
    let mut sorted: Vec<_> = admitted.iter().map(|one| one.member).collect();
    sorted.sort_by(|a, b| (&a.principal, &a.key).cmp(&(&b.principal, &b.key)));
    let row = |member: &super::Member| (&member.principal, &member.key, member.request.payload_hash().to_vec(), &member.operation).into();
    sorted.into_iter().map(row).collect()
}
