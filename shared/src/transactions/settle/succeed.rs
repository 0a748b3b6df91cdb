//! Ends an active batch as SUCCEEDED: its commit is on the target branch.
//!
//! Guard: the batch is RUNNING or BLOCKED. Refusals: `Preempted`, `UnknownBatch`.
//! Locks, in house order: gate, batch, waiting rows, operations, bindings, histories, outbox, targets.

use model::ids::BatchId;
use model::state::{Action, BatchStatus, MemberOutcome};

use crate::outbox::{Effect, kind};
use crate::sql::sql;
use crate::transactions::settle::batch_row::SettleOutcome;
use crate::transactions::settle::members::{self, Member, MemberEnd, OfBatch};
use crate::transactions::settle::record_render::Expelled;
use crate::transactions::settle::settling::{self, Settling};
use crate::transactions::settle::suspects::halve_rest;
use crate::tx::{Begin, Guarded, Tx, TxResult, refuse};
pub use model::state::ALREADY_APPLIED;

#[derive(Debug, Clone)]
pub struct Succeed {
    pub batch: BatchId,
    /// Unique to this command, so that it recognises its own write after an unanswered COMMIT.
    pub by: String,
    pub merge_sha: Option<String>,
    pub code: Option<&'static str>,
    pub missing: Missing,
    /// A pipeline has passed the batch. A merge by a person does not show that, nor a batch without a commit.
    pub has_passed: bool,
}

/// Members whose change is not on the branch as requested, while the changes of the others are.
#[derive(Debug, Clone, Default)]
pub struct Missing {
    pub members: Vec<Expelled>,
    /// An operator accepted the branch as it is: they become REJECTED, not FAILED.
    pub is_accepted: bool,
}

/// The message of an earlier block or withdrawal goes, because it did not end the batch. MySQL reads the new `code` there.
const SUCCEED_ACTIVE_BATCH: &str = sql!(
    "/* succeed.succeed_active_batch */ \
    UPDATE merge_batch SET status = {BatchStatus::Succeeded}, merge_sha = ?, code = ?, without_pass = ?, \
        message = IF(code IS NULL, NULL, message), \
        settled_at = CURRENT_TIMESTAMP(6), settled_by = ?, \
        step = '{BatchStep::Succeeded}', updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked})"
);

impl Guarded for Succeed {
    const NAME: &'static str = "succeed";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = SettleOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SettleOutcome> {
        let write = (SUCCEED_ACTIVE_BATCH, (&self.merge_sha, self.code, !self.has_passed, &self.by, self.batch).into());
        let Settling { row, members, partition } = match settling::begin(tx, self.batch, write, &self.by).await? {
            Ok(settling) => settling,
            Err(outcome) => return refuse(outcome),
        };
        let writes = match row.suspect_of {
            Some(suspect_of) => halve_rest(tx, &row.partition, suspect_of).await?,
            None => Vec::new(),
        };
        let batch = row.after_write();
        let ends = members.into_iter().map(|member| self.end_of(member, row.mr_url.clone())).collect();
        let mut effects = vec![Effect::publish_batch("batch.succeeded", &batch, BatchStatus::Succeeded), Effect::delete_branch(&batch)];
        if partition.requests_wait || partition.has_siblings {
            effects.push(Effect::on_batch(kind::START_ROUND, &batch)); // The waiting requests do not wait for the schedule.
        }
        let ended = members::end(tx, &batch, &self.by, ends, OfBatch { writes, effects, ..OfBatch::default() }).await?;
        ended.commit_or_rerun(SettleOutcome::Settled, SettleOutcome::Preempted { status: row.status })
    }
}

impl Succeed {
    fn end_of(&self, member: Member, mr_url: Option<String>) -> MemberEnd {
        if let Some(missing) = self.missing.members.iter().find(|one| one.operation == member.operation) {
            let outcome = if self.missing.is_accepted { MemberOutcome::Rejected } else { MemberOutcome::Failed };
            let code = Some(missing.code.to_owned());
            let evidence = Some(missing.reason.clone());
            return MemberEnd { member, outcome, peer_limit: None, code, evidence };
        }
        // A member without anything to change has a code that says so, even if the others changed files.
        let code = if member.idle.is_some() { Some(ALREADY_APPLIED) } else { self.code };
        let evidence = match (code, member.action) {
            _ if member.idle.is_none() && mr_url.is_some() => mr_url,
            (Some(ALREADY_APPLIED), Action::Revoke) => Some(match member.idle.as_deref().unwrap_or_default() {
                "" => "nothing to remove: the target branch already had the requested content".to_owned(),
                place => format!("nothing to remove: the entry was not found in {place}. Check whether it has another name or place now"),
            }),
            (Some(ALREADY_APPLIED), Action::Grant) => {
                Some("nothing to add: the target branch already had the requested content".to_owned())
            }
            (Some(ALREADY_APPLIED), Action::Change) => Some("nothing to change: the target branch already had these values".to_owned()),
            _ => mr_url,
        };
        MemberEnd { member, outcome: MemberOutcome::Merged, peer_limit: None, code: code.map(str::to_owned), evidence }
    }
}
