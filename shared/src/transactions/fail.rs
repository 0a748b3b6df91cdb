//! Second step of failing: the merge request is final and not merged, so the batch ends as FAILED.
//!
//! Guard: the batch is RUNNING or BLOCKED, `begin_fail` has said why, and no merge of it is uncertain.
//! Refusals: `Preempted`, `UnknownBatch`.
//! Locks, in house order: gate, batch, waiting rows, operations, bindings, histories, outbox, targets.

use crate::decide::bisect::Members;
use crate::decide::settlement::{MERGE_UNCERTAIN_S, TARGET_CHANGED, TARGET_REWRITTEN};
use crate::error::StoreError;
use crate::ids::BatchId;
use crate::outbox::{Effect, kind};
use crate::sql::sql;
use crate::state::{Action, BatchStatus, FailCause, MemberOutcome};
use crate::transactions::batch_row::SettleOutcome;
use crate::transactions::members::{self, Member, MemberEnd, OfBatch};
use crate::transactions::settling::{self, Partition, Settling};
use crate::tx::{Decision, Guarded, Tx, commit, refuse, rerun};

#[derive(Debug, Clone)]
pub struct Fail {
    pub batch: BatchId,
    pub by: String,
}

const FAIL_FAILING_BATCH: &str = sql!(
    "/* fail.fail_failing_batch */ \
    UPDATE merge_batch SET status = {BatchStatus::Failed}, code = fail_code, settled_at = CURRENT_TIMESTAMP(6), settled_by = ?, \
        step = 'failed', updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) AND fail_code IS NOT NULL \
      AND (merge_attempt_at IS NULL OR merge_attempt_at <= CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND)"
);

/// Code of a batch whose commit took the forge too long.
pub const COMMIT_TOO_SLOW: &str = "commit_too_slow";

/// Code of a batch whose target branch got a commit between the rendering and the commit.
pub const TARGET_MOVED: &str = "target_moved";

/// The limit ends by itself, because a forge may be slow only for a short time.
const REDUCE_BATCHES: &str = "/* fail.reduce_batches */ \
    UPDATE merge_partition SET reduced_max_requests = ?, reduced_until = CURRENT_TIMESTAMP(6) + INTERVAL 30 MINUTE, version = version + 1 \
    WHERE partition_key = ?";

impl Guarded for Fail {
    const NAME: &'static str = "fail";
    type Outcome = SettleOutcome;

    fn begins_with_first(&self) -> bool {
        true
    }

    async fn apply(&self, tx: &mut Tx<'_>) -> Result<Decision<SettleOutcome>, StoreError> {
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

    fn outcome_name(outcome: &SettleOutcome) -> &'static str {
        outcome.name()
    }
}

/// Codes of a batch that no longer fits its target branch.
const OUTDATED: [&str; 5] = ["conflict", "needs_rebase", TARGET_REWRITTEN, TARGET_CHANGED, TARGET_MOVED];

/// Codes of a batch whose message comes from the forge. It may contain a path, and so the name of a person, of any member.
pub const FORGE_CODES: [&str; 2] = ["commit_refused", "forge_refused"];

/// Message for each of several members, because the cause may be another member.
const REFUSED_TOGETHER: &str = "the forge refused the batch because of one of its requests; smaller batches find out which one";
const FAILED_TOGETHER: &str = "the pipeline of the batch failed, maybe because of another request; smaller batches find out which one";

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
) -> Result<Decision<SettleOutcome>, StoreError> {
    let batch = row.after_write();
    let revokes = members.iter().filter(|member| member.action == Action::Revoke).count();
    let verdict =
        Verdict { reason, members: Members { grants: members.len() - revokes, revokes }, attempts_max: partition.content_attempts };
    let ends: Vec<MemberEnd> = members.into_iter().map(|member| verdict.end_of(member)).collect();
    effects.extend([Effect::publish_batch("batch.failed", &batch, BatchStatus::Failed), Effect::delete_branch(&batch)]);
    let is_outdated = reason.cause == FailCause::Infrastructure && reason.code.as_deref().is_some_and(|code| OUTDATED.contains(&code));
    let waits = ends.iter().any(|end| end.outcome == MemberOutcome::Requeued);
    let is_too_slow = reason.code.as_deref() == Some(COMMIT_TOO_SLOW);
    let writes = if is_too_slow { vec![(REDUCE_BATCHES, (ends.len().div_ceil(2), &batch.partition).into())] } else { Vec::new() };
    if ((is_outdated || is_too_slow) && waits) || ends.iter().any(leaves_suspect) || others_wait(partition, reason.cause) {
        // The waiting requests do not wait for the schedule, nor does a change that is to be rendered on the branch's new head.
        effects.push(Effect::on_batch(kind::START_ROUND, &batch));
    }
    if members::end(tx, &batch, by, ends, OfBatch { writes, effects, ..OfBatch::default() }).await? {
        commit(SettleOutcome::Settled)
    } else {
        rerun(SettleOutcome::Preempted { status: row.status })
    }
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
    members: Members,
    attempts_max: u64,
}

impl Verdict<'_> {
    /// A withdrawn request does not wait again and does not become FAILED, but it can be REJECTED by a person.
    /// If several members fail by their content, each is a suspect. Only a member that fails alone is convicted.
    fn end_of(&self, member: Member) -> MemberEnd {
        let (outcome, peer_limit) = match self.reason.cause {
            FailCause::Rejected => (MemberOutcome::Rejected, None),
            FailCause::Content | FailCause::Infrastructure if member.withdraw_requested => (MemberOutcome::Withdrawn, None),
            FailCause::Content if self.members.grants + self.members.revokes == 1 => (MemberOutcome::Failed, None),
            FailCause::Content => {
                let limit = self.members.peer_limit(member.action, member.content_attempts + 1, self.attempts_max);
                (MemberOutcome::Requeued, Some(limit))
            }
            FailCause::Infrastructure => (MemberOutcome::Requeued, None),
        };
        let code = self.reason.code.clone();
        let is_one_of_many = self.members.grants + self.members.revokes > 1;
        let evidence = match code.as_deref() {
            Some(code) if is_one_of_many && FORGE_CODES.contains(&code) => Some(REFUSED_TOGETHER.to_owned()),
            _ if is_one_of_many && self.reason.cause == FailCause::Content => Some(FAILED_TOGETHER.to_owned()),
            _ => self.reason.evidence.clone(),
        };
        MemberEnd { member, outcome, peer_limit, code, evidence }
    }
}
