//! Second step of failing: the merge request is final and not merged, so the batch ends as FAILED.
//!
//! Guard: the batch is RUNNING or BLOCKED, `begin_fail` has said why, and no merge of it is uncertain.
//! Refusals: `Preempted`, `UnknownBatch`.
//! Locks, in house order: gate, batch, waiting rows, operations, bindings, histories, outbox, targets.

use model::codes::ROUND_DIED;
use model::decide::settle::bisect::{Members, is_cleared};
use model::decide::settle::settlement::{
    FAILED_ALONE, FAILS_EVERYBODY, MEMBER_WITHDRAWN, MERGE_UNCERTAIN_S, SIBLING_MERGED, TARGET_CHANGED, TARGET_RED, TARGET_REWRITTEN,
    VALUE_REPLACED,
};
use model::decide::values::order::HELD;
use model::ids::{BatchId, OperationId};
use model::state::TARGET_MOVED;
use model::state::{Action, BatchStatus, FILE_UNREAD, FailCause, MemberOutcome};

use crate::error::StoreError;
use crate::outbox::{Effect, kind};
use crate::packet::{EXPECT_CHANGED, Statement, in_chunks};
use crate::sql::sql;
use crate::transactions::settle::batch_row::SettleOutcome;
use crate::transactions::settle::members::{self, Member, MemberEnd, OfBatch};
use crate::transactions::settle::settling::{self, Partition, Settling};
use crate::transactions::settle::suspects::end_search;
use crate::tx::{Begin, Guarded, Tx, TxResult, refuse, rerun};

#[derive(Debug, Clone)]
pub struct Fail {
    pub batch: BatchId,
    pub by: String,
}

const FAIL_FAILING_BATCH: &str = sql!(
    "/* fail.fail_failing_batch */ \
    UPDATE merge_batch SET status = {BatchStatus::Failed}, code = fail_code, settled_at = CURRENT_TIMESTAMP(6), settled_by = ?, \
        step = '{BatchStep::Failed}', updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) AND fail_code IS NOT NULL \
      AND (merge_attempt_at IS NULL OR merge_attempt_at <= CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND)"
);

/// Code of a large batch whose commit took the forge too long. Smaller batches follow.
pub const COMMIT_TOO_SLOW: &str = "commit_too_slow";

/// Code of a batch whose commit was cut off, so that only Git has its branch.
pub const COMMIT_UNFINISHED: &str = "commit_unfinished";

/// The limit ends by itself, because a forge may be slow only for a short time.
const REDUCE_BATCHES: &str = "/* fail.reduce_batches */ \
    UPDATE merge_partition SET reduced_max_requests = ?, reduced_until = CURRENT_TIMESTAMP(6) + INTERVAL 30 MINUTE, version = version + 1 \
    WHERE partition_key = ?";

/// The errors name other members, so these are claimed with the new requests.
const CLEAR_CLAIMED_ROWS: &str = "/* fail.clear_claimed_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_request claimed FORCE INDEX (PRIMARY) ON claimed.id = asked.id \
    SET claimed.suspect_of = NULL, claimed.peer_limit = NULL, claimed.content_attempts = claimed.content_attempts + 1, \
        claimed.version = claimed.version + 1 \
    WHERE claimed.batch_id = ?";

const COUNT_LONE_FAILURE: &str = "/* fail.count_lone_failure */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_request claimed FORCE INDEX (PRIMARY) ON claimed.id = asked.id \
    SET claimed.lone_failures = claimed.lone_failures + 1, claimed.version = claimed.version + 1 \
    WHERE claimed.batch_id = ?";

const NOTE_UNFINISHED: &str = "/* fail.note_unfinished */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_request claimed FORCE INDEX (PRIMARY) ON claimed.id = asked.id \
    SET claimed.unfinished_runs = claimed.unfinished_runs + 1, claimed.version = claimed.version + 1 \
    WHERE claimed.batch_id = ?";

const NOTE_RED_TARGET: &str = "/* fail.note_red_target */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_request claimed FORCE INDEX (PRIMARY) ON claimed.id = asked.id \
    SET claimed.failed_on_red = 1, claimed.version = claimed.version + 1 \
    WHERE claimed.batch_id = ?";

impl Guarded for Fail {
    const NAME: &'static str = "fail";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = SettleOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SettleOutcome> {
        let write = (FAIL_FAILING_BATCH, (&self.by, self.batch, MERGE_UNCERTAIN_S).into());
        let settling = match settling::begin(tx, self.batch, write, &self.by).await? {
            Ok(settling) => settling,
            Err(outcome) => return refuse(outcome),
        };
        let row = &settling.row;
        let Some(cause) = row.fail_cause else { return rerun(SettleOutcome::Preempted { status: row.status }) };
        let reason = Reason { cause, code: row.fail_code.clone(), evidence: row.message.clone() };
        end_members(tx, settling, &self.by, &reason, Vec::new()).await
    }
}

/// Codes of a batch that no longer fits its target branch.
const OUTDATED: [&str; 7] = [HELD, "conflict", "needs_rebase", SIBLING_MERGED, TARGET_REWRITTEN, TARGET_CHANGED, TARGET_MOVED];

/// Codes of a batch whose message comes from the forge. It may contain a path, and so the name of a person, of any member.
pub const FORGE_CODES: [&str; 2] = ["commit_refused", "forge_refused"];

/// Message for each of several members, because the cause may be another member.
const REFUSED_TOGETHER: &str = "the forge refused the batch because of one of its requests; smaller batches find out which one";
const FAILED_TOGETHER: &str = "the pipeline of the batch failed, maybe because of another request; smaller batches find out which one";
const DIED_TOGETHER: &str = "the process ended while it rendered the batch, maybe because of another request; smaller batches follow";
const NAMED_BY_ERRORS: &str = "the errors of the pipeline name a file of this request, so Muster tries it alone";

/// Why a batch ends as FAILED, for the records of its members.
pub(super) struct Reason {
    pub cause: FailCause,
    pub code: Option<String>,
    pub evidence: Option<String>,
}

/// Ends each member by the cause, after the guarded write that ended the batch.
pub(super) async fn end_members(
    tx: &mut Tx<'_>,
    Settling { row, members, partition }: Settling,
    by: &str,
    reason: &Reason,
    mut effects: Vec<Effect>,
) -> TxResult<SettleOutcome> {
    let batch = row.after_write();
    let revokes = members.iter().filter(|member| member.action == Action::Revoke).count();
    let named = serde_json::from_str(row.named_requests.as_deref().unwrap_or("[]"));
    let named = named.map_err(|why| StoreError::corrupt(format!("the named requests of batch {}: {why}", row.id)))?;
    let verdict =
        Verdict { reason, named, members: Members { grants: members.len() - revokes, revokes }, attempts_max: partition.content_attempts };
    let ends: Vec<MemberEnd> = members.into_iter().map(|member| verdict.end_of(member)).collect();
    effects.extend([Effect::publish_batch("batch.failed", &batch, BatchStatus::Failed), Effect::delete_branch(&batch)]);
    let is_outdated = reason.cause == FailCause::Infrastructure && reason.code.as_deref().is_some_and(|code| OUTDATED.contains(&code));
    let waits = ends.iter().any(|end| end.outcome == MemberOutcome::Requeued);
    let is_too_slow = reason.code.as_deref() == Some(COMMIT_TOO_SLOW);
    let mut writes = if is_too_slow { vec![(REDUCE_BATCHES, (ends.len().div_ceil(2), &batch.partition).into())] } else { Vec::new() };
    let next_tries = verdict.next_tries(batch.id, &ends);
    let goes_on = !next_tries.is_empty()
        || matches!(
            reason.code.as_deref(),
            Some(TARGET_RED | HELD | MEMBER_WITHDRAWN | VALUE_REPLACED | FILE_UNREAD | FAILS_EVERYBODY | COMMIT_UNFINISHED)
        );
    writes.extend(next_tries);
    if row.is_unfinished {
        let rows = ends.iter().map(|end| end.member.waiting_row);
        writes.extend(in_chunks(NOTE_UNFINISHED, rows, |rows| (rows, batch.id), Some(EXPECT_CHANGED)));
    }
    // A request that hangs alone gets more runs before it is blamed. The other suspects do not wait for those.
    let explains_search = reason.cause == FailCause::Content || row.is_unfinished;
    if explains_search && ends.len() == 1 {
        writes.extend(end_search(tx, &row).await?);
    }
    // Without runners, a pipeline can end within seconds. The schedule then spaces the runs, so that a short outage blames no request.
    let search_goes_on = !row.is_unfinished && (ends.iter().any(leaves_suspect) || others_wait(partition, reason.cause));
    if ((is_outdated || is_too_slow) && waits) || goes_on || search_goes_on {
        // The waiting requests do not wait for the schedule, nor does a change that is to be rendered on the branch's new head.
        effects.push(Effect::on_batch(kind::START_ROUND, &batch));
    }
    let ended =
        members::end(tx, &batch, by, ends, OfBatch { writes, effects, is_unfinished: row.is_unfinished, ..OfBatch::default() }).await?;
    ended.commit_or_rerun(SettleOutcome::Settled, SettleOutcome::Preempted { status: row.status })
}

fn leaves_suspect(end: &MemberEnd) -> bool {
    end.outcome == MemberOutcome::Requeued && (end.peer_limit.is_some() || end.member.is_suspect)
}

/// Whether waiting requests in the partition are to be tried at once. After an infrastructure failure only a bisection goes on at once: the
/// same failure would use up all attempts of the others within seconds, so these wait for the schedule.
fn others_wait(partition: Partition, cause: FailCause) -> bool {
    match cause {
        FailCause::Infrastructure => partition.suspects_wait,
        FailCause::Content | FailCause::Rejected => partition.requests_wait,
    }
}

struct Verdict<'t> {
    reason: &'t Reason,
    /// The members whose files the errors name.
    named: Vec<OperationId>,
    members: Members,
    attempts_max: u64,
}

impl Verdict<'_> {
    /// A withdrawn request does not wait again and does not become FAILED, but it can be REJECTED by a person.
    /// If several members fail by their content, each is a suspect, unless the errors name only others. Only a member that fails alone is
    /// convicted.
    fn end_of(&self, member: Member) -> MemberEnd {
        let is_named = self.named.contains(&member.operation);
        let attempts = member.content_attempts + 1;
        let (outcome, peer_limit) = match self.reason.cause {
            FailCause::Rejected => (MemberOutcome::Rejected, None),
            FailCause::Content | FailCause::Infrastructure if member.withdraw_requested => (MemberOutcome::Withdrawn, None),
            FailCause::Content if self.members.grants + self.members.revokes == 1 => (MemberOutcome::Failed, None),
            FailCause::Content if is_named => (MemberOutcome::Requeued, Some(1)),
            FailCause::Content if !self.named.is_empty() && is_cleared(attempts, self.attempts_max) => (MemberOutcome::Requeued, None),
            FailCause::Content => (MemberOutcome::Requeued, Some(self.members.peer_limit(member.action, attempts, self.attempts_max))),
            FailCause::Infrastructure => (MemberOutcome::Requeued, (self.reason.code.as_deref() == Some(FAILED_ALONE)).then_some(1)),
        };
        if outcome == MemberOutcome::Withdrawn && member.is_overtaken {
            return MemberEnd { member, outcome, peer_limit, code: Some("revoked".into()), evidence: Some("the access is revoked".into()) };
        }
        let code = self.reason.code.clone();
        let is_one_of_many = self.members.grants + self.members.revokes > 1;
        let evidence = match code.as_deref() {
            Some(code) if is_one_of_many && FORGE_CODES.contains(&code) => Some(REFUSED_TOGETHER.to_owned()),
            Some(ROUND_DIED) if is_one_of_many => Some(DIED_TOGETHER.to_owned()),
            _ if is_named && self.reason.cause == FailCause::Content => Some(NAMED_BY_ERRORS.to_owned()),
            _ if is_one_of_many && self.reason.cause == FailCause::Content => Some(FAILED_TOGETHER.to_owned()),
            _ => self.reason.evidence.clone(),
        };
        MemberEnd { member, outcome, peer_limit, code, evidence }
    }

    /// The writes that say how the requeued members are tried next.
    fn next_tries(&self, batch: BatchId, ends: &[MemberEnd]) -> Vec<Statement> {
        let update = |sql: &'static str, is_meant: &dyn Fn(&MemberEnd) -> bool| {
            let rows = ends.iter().filter(|end| end.outcome == MemberOutcome::Requeued && is_meant(end)).map(|end| end.member.waiting_row);
            in_chunks(sql, rows, |rows| (rows, batch), Some(EXPECT_CHANGED))
        };
        match (self.reason.cause, self.reason.code.as_deref()) {
            (FailCause::Content, _) => update(CLEAR_CLAIMED_ROWS, &|end| end.peer_limit.is_none()),
            (_, Some(FAILED_ALONE | FAILS_EVERYBODY)) => update(COUNT_LONE_FAILURE, &|_| true),
            (_, Some(TARGET_RED)) => update(NOTE_RED_TARGET, &|end| self.named.is_empty() || self.named.contains(&end.member.operation)),
            _ => Vec::new(),
        }
    }
}
