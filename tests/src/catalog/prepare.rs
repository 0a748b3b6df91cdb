//! Creates the state in which a command does the most work.

use model::ids::OperationId;
use model::request::{OrderOptions, Request};
use model::state::{FailCause, OperationStatus};
use shared::transactions::admit::withdraw::WithdrawOutcome;
use shared::transactions::admit::{AdmitOutcome, Member};
use shared::transactions::command::CommandOutcome;
use shared::transactions::deliveries::{LeaseDeliveries, Scope};
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::settle::note_merge_attempt::{Attempt, NoteMergeAttempt, NoteMergeAttemptOutcome};
use shared::transactions::settle::record_merge_request::RecordMergeRequestOutcome;

use super::cast::{Cast, State, fresh, named, operation_of};
use super::run::{forget, forget_rows};
use super::{Command, IDLE, rules};
use crate::commands::{
    Admit, admit, begin_fail, block, fail, grant, record_merge_request, revoke, set, succeed, target, with_role, withdraw,
};
use crate::rules::{asking, person};
use crate::world::World;

/// State of the batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Batch {
    Running,
    Blocked,
    Failing(FailCause),
    Failed(FailCause),
    Merged,
}

/// Longer than every limited retention time.
const LONG_AGO_DAYS: u32 = 40;

impl Command {
    fn batch(self) -> Batch {
        match self {
            Self::Unblock => Batch::Blocked,
            Self::FailRequeueing | Self::BlockFailing => Batch::Failing(FailCause::Infrastructure),
            Self::FailRejecting => Batch::Failing(FailCause::Rejected),
            Self::FailHalving => Batch::Failing(FailCause::Content),
            Self::Claim | Self::LateMerge => Batch::Failed(FailCause::Infrastructure),
            Self::RecoverRejected => Batch::Failed(FailCause::Rejected),
            Self::Recover | Self::RecoverValue | Self::RecoverClosing | Self::RecoverMerging | Self::CloseFailed => {
                Batch::Failed(FailCause::Content)
            }
            Self::AdmitRevoke
            | Self::AdmitChange
            | Self::AdmitOvertaking
            | Self::SucceedChange
            | Self::AnnounceDue
            | Self::AnnounceEnds
            | Self::RecordApply
            | Self::EndAbsent
            | Self::AnnounceOverdue
            | Self::TallyMerges
            | Self::DropAccesses
            | Self::ReviewKeeping
            | Self::ReviewRemoving
            | Self::Purge
            | Self::PurgeDated
            | Self::PurgeContents
            | Self::Forget
            | Self::ForgetAccesses
            | Self::ForgetRecords
            | Self::EndForgetting => Batch::Merged,
            _ => Batch::Running,
        }
    }

    /// Whether the command needs a batch of one member: only then is a member convicted, or does the batch become empty.
    fn is_about_one(self) -> bool {
        self.batch() == Batch::Failed(FailCause::Content) || self == Self::RenderEmptying
    }

    pub async fn prepare(self) -> State {
        self.prepare_in(World::new().await).await
    }

    /// The world must have only the partition `default`.
    pub async fn prepare_in(self, world: World) -> State {
        let fresh = fresh();
        let world = world.with_target("db", "default", Some(10)).await;
        let world = world.with_target("uncounted", "default", None).await;
        let world = world.with_partition(IDLE).await.with_target("idle", IDLE, None).await;
        let admitted =
            async |name: &str, of: fn(&str, &str) -> Request| admitted(&world, of(&named(name, &fresh), "db"), name, &fresh).await;
        let change: fn(&str, &str) -> Request = |subject, _| Request { target: target("db"), ..set(subject, &[("tag", "v1")]) };
        let member = admitted(
            "alice",
            if matches!(self, Self::RecoverValue | Self::ReplaceWaiting | Self::RedirectChange) { change } else { grant },
        )
        .await;
        if !self.is_about_one() {
            admitted("bob", grant).await;
        }
        let batch = world.claimed(&named("round", &fresh)).await;
        let of_carol: fn(&str, &str) -> Request = match self {
            Self::AdmitSuperseding | Self::SendAgain | Self::SplitPartition | Self::NoteHead | Self::ResetSequence => change,
            Self::ReleaseHold => |subject, _| {
                let order = OrderOptions { hold: true, ..OrderOptions::default() };
                Request { target: target("db"), order, ..set(subject, &[("tag", "v1")]) }
            },
            _ => grant,
        };
        let waiting = admitted("carol", of_carol).await;
        match self.batch() {
            Batch::Running => {}
            Batch::Blocked => assert_eq!(world.run(&block(batch)).await, SettleOutcome::Settled),
            Batch::Merged => assert_eq!(world.run(&succeed(batch, "earlier")).await, SettleOutcome::Settled),
            Batch::Failing(cause) => assert_eq!(world.run(&begin_fail(batch, cause)).await, SettleOutcome::Settled),
            Batch::Failed(cause) => {
                assert_eq!(world.run(&begin_fail(batch, cause)).await, SettleOutcome::Settled);
                assert_eq!(world.run(&fail(batch, "earlier")).await, SettleOutcome::Settled);
            }
        }
        let mut cast = Cast { batch, member, version: 0, batch_version: 0, waiting, fresh, hash: "-".into() };
        self.prepare_further(&world, &mut cast).await;
        cast.version = world.scalar("SELECT version FROM operation WHERE operation_id = ?", (&cast.member,)).await;
        cast.batch_version = world.scalar("SELECT version FROM merge_batch WHERE id = ?", (batch,)).await;
        State { world, cast }
    }

    /// State that only this command needs.
    async fn prepare_further(self, world: &World, cast: &mut Cast) {
        match self {
            Self::AdmitOvertaking | Self::SucceedChange => {
                admitted(world, with_role(&cast.subject("alice"), "db", "admin"), "change", &cast.fresh).await;
                if self == Self::SucceedChange {
                    cast.batch = world.claimed(&format!("later-{}", cast.fresh)).await;
                }
            }
            Self::FinishRemoval | Self::DropAccesses => {
                let partition = if self == Self::DropAccesses { "default" } else { IDLE };
                world.sql("UPDATE merge_partition SET closed_at = '2020-01-01' WHERE partition_key = ?", (partition,)).await;
            }
            Self::SendAgain => {
                let newer = Request { target: target("db"), ..set(&cast.subject("carol"), &[("tag", "v2")]) };
                let newer = admitted(world, newer, "newer", &cast.fresh).await;
                assert_eq!(world.run(&withdraw(&newer)).await, WithdrawOutcome::Withdrawn);
            }
            Self::ReplaceWaiting => {
                let newer = Request { target: target("db"), ..set(&cast.subject("alice"), &[("tag", "v2")]) };
                admitted(world, newer, "newer", &cast.fresh).await;
                world.sql("UPDATE place_mark SET sequence = 1 WHERE operation_id = ?", (&cast.member,)).await;
                assert_eq!(world.run(&begin_fail(cast.batch, FailCause::Infrastructure)).await, SettleOutcome::Settled);
                assert_eq!(world.run(&fail(cast.batch, "earlier")).await, SettleOutcome::Settled);
            }
            Self::AcceptHead => world.sql("UPDATE merge_batch SET head_sha = ? WHERE id = ?", ("b".repeat(40), cast.batch)).await,
            Self::LeaseBranch | Self::NoteComparison | Self::AdvanceBranch => {
                world.sql("INSERT INTO branch_position (project, target_branch) VALUES ('acme/access', 'main')", ()).await;
            }
            Self::EndOutage => {
                let outage = "outage_since = '2020-01-01', outage_reason = 'a test', outage_failures = 1, outage_trial_at = '2020-01-01'";
                world.sql(&format!("UPDATE merge_partition SET {outage} WHERE partition_key = 'default'"), ()).await;
                world.sql("UPDATE merge_batch_request SET content_attempts = 1 WHERE operation_id = ?", (&cast.waiting,)).await;
            }
            Self::EndDueReturn => world.sql("INSERT INTO due_return (operation_id) VALUES (?)", (&cast.member,)).await,
            Self::FinishWork => {
                let row = "INSERT INTO unread_work (id, project, target_branch, kind, number, step, since_sha, since_at, before_sha, after_sha, \
                           files, found_at) VALUES (1, 'acme/access', 'main', 'commits', 0, 0, 'c', NOW(), 'c', 'd', 'null', NOW())";
                world.sql(row, ()).await;
            }
            Self::AdmitProposing => world.set_rules(&rules("olga")).await,
            Self::Approve | Self::Deny | Self::EndProposal | Self::StoreRules | Self::NoteRules | Self::NoteTargets => {
                world.set_rules(&rules("olga")).await;
                let dave = cast.subject("dave");
                let operation = operation_of(&named("proposal", &cast.fresh));
                let proposed = world.ask_as(Member { operation, ..asking(&person(&dave), grant(&dave, "db")) }).await;
                assert!(matches!(proposed, AdmitOutcome::Proposed(_)), "{proposed:?}");
                cast.hash = world.hash_of(&cast.proposal()).await;
            }
            Self::RecordCommits | Self::RecordFound | Self::RecordLayout | Self::RecordMoves | Self::MoveFiles => {
                let moves = "INSERT INTO file_move (id, project, target_branch, comparison, before_sha, commit_sha, old_path, new_path, blob_id, \
                             evidence, state) VALUES (1, 'acme/access', 'main', 'first', 'c', 'd', 'a.yaml', 'b.yaml', 'e', 1, 3), \
                             (2, 'acme/access', 'main', 'first', 'c', 'd', 'c.yaml', '', 'f', 12, 1)";
                world.sql(moves, ()).await;
                world.sql("INSERT INTO branch_position (project, target_branch) VALUES ('acme/access', 'main')", ()).await;
                // Only a rendered batch has values.
                world.sql("UPDATE merge_batch SET start_sha = ?, step = 'rendered' WHERE id = ?", ("5".repeat(40), cast.batch)).await;
                let row = "INSERT INTO value_change (batch_id, operation_id, number, path, partition_key, target_key, key_name, place, is_hold) \
                           VALUES (?, ?, 0, 'a.yaml', 'default', 'db', '', 'null', 0)";
                world.sql(row, (cast.batch, &cast.member)).await;
            }
            Self::ResetSequence => {
                world.sql("UPDATE place_mark SET sequence = 1 WHERE operation_id = ?", (&cast.waiting,)).await;
                assert_eq!(world.run(&withdraw(&cast.waiting)).await, WithdrawOutcome::Withdrawn);
            }
            Self::AnnounceEnds => world.sql("UPDATE binding SET expires_at = created_at + INTERVAL 2 DAY WHERE status = 2", ()).await,
            Self::RecordApply => {
                let row = "INSERT INTO apply_state (operation_id, partition_key, expected, digest, check_name) VALUES (?, 'default', ?, '', 'apply')";
                world.sql(row, (&cast.member, r#"{"files":[],"passed":[]}"#)).await;
            }
            Self::TallyMerges => {
                world
                    .sql("UPDATE operation SET created_at = settled_at, updated_at = updated_at - INTERVAL 1 HOUR WHERE status = 3", ())
                    .await;
                world.sql("INSERT INTO tally_position VALUES (1, CURRENT_TIMESTAMP(6) - INTERVAL 1 DAY)", ()).await;
            }
            Self::AnnounceOverdue | Self::ReviewKeeping | Self::ReviewRemoving => {
                world.sql("UPDATE binding SET confirmed_at = created_at - INTERVAL ? DAY", (LONG_AGO_DAYS,)).await;
                world.sql("UPDATE operation SET settled_at = settled_at - INTERVAL ? DAY", (LONG_AGO_DAYS,)).await;
                world.set_rules(&rules("olga")).await;
            }
            Self::Bind => {
                world.sql("INSERT INTO sign_in_account (person, issuer, principal) VALUES (?, 'i', 'old')", (cast.subject("dave"),)).await;
            }
            Self::Unlink => {
                for name in ["erin", "erin-gh", "erin-gl"].map(|name| cast.subject(name)) {
                    world
                        .sql("INSERT INTO person_name (name, spelled, person) VALUES (?, ?, ?)", (&name, &name, cast.subject("erin")))
                        .await;
                }
            }
            Self::AdmitAgain => {
                let earlier = admitted(world, grant(&cast.subject("dave"), "db"), "dave", &cast.fresh).await;
                assert_eq!(world.run(&withdraw(&earlier)).await, WithdrawOutcome::Withdrawn);
            }
            Self::CloseFailed => {
                let noted = WithdrawOutcome::Noted { status: OperationStatus::Failed };
                assert_eq!(world.run(&withdraw(&cast.member)).await, noted);
            }
            Self::RecordDeliveries => {
                for (scope, found) in [(Scope::Events, 4), (Scope::Batch(cast.batch), 1)] {
                    let leased = world.run(&LeaseDeliveries { scope, most: 100, token: cast.lease() }).await;
                    assert_eq!(leased.len(), found, "three admissions and the claim; its merge request");
                }
            }
            Self::MergeRefused => {
                let begins = NoteMergeAttempt { batch: cast.batch, token: cast.lease(), attempt: Attempt::Begins };
                assert_eq!(world.run(&begins).await, NoteMergeAttemptOutcome::Noted);
            }
            Self::Rearm => {
                let outcome = world.run(&record_merge_request(cast.batch, cast.iid())).await;
                assert_eq!(outcome, RecordMergeRequestOutcome::Recorded);
                world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6)", ()).await;
            }
            // The access of one member is revoked, so Muster does not need the content that it kept for the access.
            Self::Purge | Self::PurgeDated | Self::PurgeContents => {
                admitted(world, revoke(&cast.subject("alice"), "db"), "leaver", &cast.fresh).await;
                let batch = world.claimed(&format!("later-{}", cast.fresh)).await;
                assert_eq!(world.run(&succeed(batch, "earlier")).await, SettleOutcome::Settled);
                world.sql("UPDATE outbox SET delivered_at = due_at", ()).await;
                world.age(LONG_AGO_DAYS).await;
            }
            // The access of one member has ended, and all events about it are delivered.
            Self::Forget | Self::ForgetAccesses | Self::ForgetRecords | Self::EndForgetting => {
                admitted(world, revoke(&cast.subject("alice"), "db"), "leaver", &cast.fresh).await;
                let batch = world.claimed(&format!("later-{}", cast.fresh)).await;
                assert_eq!(world.run(&succeed(batch, "earlier")).await, SettleOutcome::Settled);
                world.sql("UPDATE outbox SET delivered_at = due_at", ()).await;
                if self != Self::Forget {
                    let begun = world.run(&forget(cast)).await;
                    assert!(matches!(begun, CommandOutcome::Done { .. }), "{begun:?}");
                }
                if matches!(self, Self::ForgetRecords | Self::EndForgetting) {
                    let _ = world.run(&forget_rows(cast, "binding")).await;
                }
            }
            _ => {}
        }
    }
}

async fn admitted(world: &World, request: Request, name: &str, fresh: &str) -> OperationId {
    let operation = operation_of(&named(name, fresh));
    let transaction = Admit { operation: operation.clone(), ..admit(request) };
    let outcome = world.run(&transaction).await;
    assert!(matches!(outcome, AdmitOutcome::Admitted(_)), "{name}: {outcome:?}");
    operation
}
