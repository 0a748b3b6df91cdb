//! Why an attempt has not stored a merge request for its batch, and what follows from each reason.

use model::decide::claim::render::Expelled;
use model::ids::OperationId;
use model::state::{FILE_UNREAD, FailCause, TARGET_MOVED};
use shared::StoreError;
use shared::read::settle::batch::{self, Batch};
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::fail::{COMMIT_TOO_SLOW, COMMIT_UNFINISHED};
use shared::transactions::settle::succeed::{ALREADY_APPLIED, Missing, Succeed};

use crate::forge::ForgeError;
use crate::relay::{EffectError, Effected, Performed, Relay, begin_fail, project_of, signature};

/// A commit within both limits is not slow because of its size, so smaller batches would not help.
pub(super) const SMALL_COMMIT_FILES: usize = 50;
const SMALL_COMMIT_BYTES: usize = 5_000_000;
/// If the forge still does not list the branch of a commit at this attempt, the batch is made again.
const ATTEMPTS_FOR_BRANCH: u32 = 3;

/// In the order of the steps.
pub(super) enum Stop {
    /// A call of the database or the forge has failed.
    Error(EffectError),
    /// These members wait for the reader of the branch, each for its row of `unread_work`.
    WaitsForReader(Vec<(OperationId, u64)>),
    /// The reader has found a fault that pauses the partition.
    PartitionStopped {
        code: &'static str,
    },
    TargetMoved {
        how: String,
    },
    CheckTooSlow {
        files: usize,
    },
    RenderedByOther,
    /// All members were rejected, which has ended the batch.
    Emptied {
        had_values: bool,
    },
    /// The target branch has all changes.
    AlreadyApplied {
        expelled: Vec<Expelled>,
        has_other_names: bool,
    },
    /// The branch of the batch exists, and its head is not Muster's commit.
    ForeignHead {
        head_sha: String,
    },
    CommitTooSlow {
        members: usize,
        files: usize,
        bytes: usize,
    },
    BranchUnlisted,
    CommitRefused {
        reason: String,
    },
    /// The batch is failing, blocked or deleted.
    NoLongerWanted,
    SettledMeanwhile(Box<Batch>),
    /// The batch has failed, ended or got another merge request during the call.
    OpenedTooLate {
        iid: u64,
    },
    UnknownBatch,
}

impl From<EffectError> for Stop {
    fn from(error: EffectError) -> Self {
        Self::Error(error)
    }
}

impl From<StoreError> for Stop {
    fn from(error: StoreError) -> Self {
        Self::Error(error.into())
    }
}

impl From<ForgeError> for Stop {
    fn from(error: ForgeError) -> Self {
        Self::Error(error.into())
    }
}

impl Relay {
    pub(super) async fn act_on(&self, stop: Stop, batch: &Batch, attempts: u32) -> Effected {
        let forge = self.forge.words().name;
        let without_blame = |code: &str, message: String| begin_fail(batch.id, FailCause::Infrastructure, code, message);

        match stop {
            Stop::Error(error) => Err(error),
            Stop::WaitsForReader(awaited_work) => {
                let message = "a request needs a file or a commit that Muster could not read; only that request waits".to_owned();
                self.fail_unopened(batch, BeginFail { awaited_work, ..without_blame(FILE_UNREAD, message) }).await
            }
            Stop::PartitionStopped { code } => {
                self.fail_unopened(batch, without_blame(code, "`muster doctor` lists them".to_owned())).await
            }
            Stop::TargetMoved { how } => self.fail_unopened(batch, without_blame(TARGET_MOVED, how)).await,
            Stop::CheckTooSlow { files } => {
                let message = format!("Muster could not check {files} files in time; smaller batches follow");
                self.fail_unopened(batch, without_blame(COMMIT_TOO_SLOW, message)).await
            }
            // The other runner may have died since, so this effect stays until a merge request is recorded.
            Stop::RenderedByOther => Ok(later("another process made its commit first".into())),
            Stop::Emptied { had_values } => {
                // Another value may wait behind these members, or return. If this start is lost, the schedule starts the next round.
                if had_values {
                    let _ = self.outbound.start_round(&batch.partition).await;
                }
                Ok(Performed::Done)
            }
            Stop::AlreadyApplied { expelled, has_other_names } => self.succeed_without_commit(batch, expelled, has_other_names).await,
            // The batch was unblocked. The settlement compares the head of its merge request.
            Stop::ForeignHead { .. } if batch.mr_iid.is_some() => {
                self.outbound.remind(batch.project_id, &batch.branch()).await;
                Ok(Performed::Done)
            }
            Stop::ForeignHead { head_sha } => {
                let message = format!("the branch {} exists, but its head is not Muster's commit: {head_sha}", batch.branch());
                if batch.generated_paths.is_empty() {
                    return self.block_foreign_head(batch, &head_sha, &message).await;
                }
                // A bot can push before an interrupted attempt has stored the merge request.
                self.fail_unopened(batch, without_blame("conflict", message)).await
            }
            Stop::CommitTooSlow { members, files, bytes } => {
                let why = format!("{forge} did not make the commit in time (files: {files})");
                let is_large = files > SMALL_COMMIT_FILES || bytes > SMALL_COMMIT_BYTES;
                let can_be_split = members > 1 && files > 1;
                if !is_large || !can_be_split {
                    return Ok(later(why));
                }
                self.fail_unopened(batch, without_blame(COMMIT_TOO_SLOW, format!("{why}; smaller batches follow"))).await
            }
            Stop::BranchUnlisted => {
                let why = format!("{forge} has not finished the commit, and does not list the branch {}", batch.branch());
                if attempts < ATTEMPTS_FOR_BRANCH {
                    return Ok(later(why));
                }
                self.fail_unopened(batch, without_blame(COMMIT_UNFINISHED, format!("{why}; a new batch follows"))).await
            }
            Stop::CommitRefused { reason } => {
                self.blame_content(batch, "commit_refused", &format!("the forge refused the commit: {reason}")).await?;
                Ok(Performed::Done)
            }
            Stop::NoLongerWanted => Ok(Performed::Done),
            // The branch may have been gone already, and then this runner has made it again.
            Stop::SettledMeanwhile(now) => self.delete_branch(*now).await,
            Stop::OpenedTooLate { iid } => self.close_if_second(batch, iid).await,
            Stop::UnknownBatch => Ok(Performed::GiveUp { why: format!("the batch {} does not exist", batch.id) }),
        }
    }

    async fn fail_unopened(&self, batch: &Batch, transaction: BeginFail) -> Effected {
        let _ = self.store.run(&transaction).await?;
        // The batch has no merge request, so no webhook starts its settlement.
        self.outbound.remind(batch.project_id, &batch.branch()).await;
        Ok(Performed::Done)
    }

    async fn succeed_without_commit(&self, batch: &Batch, expelled: Vec<Expelled>, has_other_names: bool) -> Effected {
        if has_other_names {
            Box::pin(crate::settlement::implied::record(&self.store, batch, &expelled)).await?;
        }

        let transaction = Succeed {
            batch: batch.id,
            by: signature("render"),
            merge_sha: None,
            code: Some(ALREADY_APPLIED),
            missing: Missing { members: expelled, is_accepted: false },
            has_passed: false,
        };
        let _ = self.store.run(&transaction).await?;
        Ok(Performed::Done)
    }

    /// A runner that was frozen directly before its call can open a second merge request, after the first has ended. Muster merges only
    /// the stored one, but a person could merge this one. If the call fails, the sweep closes it.
    async fn close_if_second(&self, batch: &Batch, iid: u64) -> Effected {
        let stored = batch::find(&self.store, batch.id).await?.and_then(|now| now.mr_iid);
        if stored != Some(iid)
            && let Err(error) = self.forge.withdraw(&project_of(batch), iid).await
        {
            tracing::warn!(event = "forge_unreachable", batch = %batch.id, %error);
        }
        Ok(Performed::Recorded)
    }
}

fn later(why: String) -> Performed {
    Performed::Later { delay_s: None, why }
}
