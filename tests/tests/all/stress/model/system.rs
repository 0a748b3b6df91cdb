//! Runs the same history on a real database: each command must have the result of the reference model.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use model::ids::{BatchId, OperationId, Principal};
use model::state::{AccessStatus, BatchStatus, OperationStatus};
use muster_tests::deadline::until;
use muster_tests::proxy::{Cut, Harm, Moment};
use muster_tests::*;
use proptest_state_machine::StateMachineTest;
use serde_json::json;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::settle::reconcile_late_merge::ReconcileLateMerge;
use shared::transactions::settle::recover::{Recover, RecoverTo};
use shared::transactions::settle::unblock::Unblock;
use shared::tx::{Point, Probe};
use shared::{Guarded, Store, StoreError, StoreOptions};
use tokio::runtime::Runtime;
use tokio::sync::Notify;

use super::branch::{Branch, joins};
use super::reference::{LASTS_S, Reference, SEATS, SUBJECTS};
use super::{Asked, Attempt, DeliveryOutcome, Step};

/// Steps so far, by name and outcome, of all histories of this process.
pub static STEPS: Mutex<BTreeMap<String, u64>> = Mutex::new(BTreeMap::new());

const BINDINGS: &str = "SELECT b.subject_id, IF(b.status = 2 AND o.changes = 1 AND o.status IN (1, 2), 7, b.status) \
    FROM binding b JOIN operation o ON o.operation_id = b.operation_id ORDER BY b.subject_id";

pub struct Model;

pub struct System {
    runtime: Arc<Runtime>,
    world: Option<World>,
    /// Start of the history, in whole seconds since 1970.
    began_s: i64,
    now_s: u32,
    requests: Vec<OperationId>,
    batches: Vec<BatchId>,
    branch: Branch,
    commands: u32,
}

/// Stops a transaction for ever before a statement, or before the COMMIT, and reports that it was reached.
struct Grave {
    at: u32,
    reached: AtomicU32,
    stands: Notify,
}

impl Probe for Grave {
    fn reached<'a>(&'a self, point: Point<'a>) -> Pin<Box<dyn Future<Output = Result<(), StoreError>> + Send + 'a>> {
        Box::pin(async move {
            let is_here = match point {
                Point::Statement { n, .. } => n == self.at,
                Point::BeforeCommit { .. } => true,
                Point::AfterCommit { .. } => false,
            };
            if is_here {
                self.reached.fetch_add(1, Ordering::SeqCst);
                self.stands.notify_one();
                std::future::pending::<()>().await;
            }
            Ok(())
        })
    }
}

impl System {
    fn world(&self) -> &World {
        self.world.as_ref().expect("a world until the end")
    }

    /// Sets the clock of a session to the current time of the history.
    fn at_this_moment(&self, options: &mut StoreOptions) {
        options.session.push(format!("timestamp = {}", self.began_s + i64::from(self.now_s)));
    }

    fn store(&self) -> Store {
        self.world().store_with(|options| self.at_this_moment(options))
    }

    /// Runs a transaction with its fault; returns the outcome if the runner lives to get it.
    async fn run<G: Guarded>(&self, transaction: &G, outcome: DeliveryOutcome) -> Option<G::Outcome> {
        let clean = async || Some(self.store().run(transaction).await.unwrap_or_else(|error| panic!("{}: {error} ({error:?})", G::NAME)));
        match outcome {
            DeliveryOutcome::Clean => clean().await,
            DeliveryOutcome::LostCommit { is_done } => {
                let cut = if is_done { Cut::AfterServer } else { Cut::BeforeServer };
                let (store, _proxy) =
                    self.world().store_harmed(Moment::Commit, Harm::Cut(cut), 1, |options| self.at_this_moment(options)).await;
                Some(store.run(transaction).await.unwrap_or_else(|error| panic!("{} through {outcome:?}: {error} ({error:?})", G::NAME)))
            }
            DeliveryOutcome::GivenTwice => {
                let first = clean().await;
                let _ = clean().await;
                first
            }
            DeliveryOutcome::DiesAt(statement) => {
                self.die(transaction, statement).await;
                clean().await
            }
            DeliveryOutcome::Abandoned => {
                self.die(transaction, u32::MAX).await;
                None
            }
        }
    }

    /// Runs the transaction up to a statement, or to its COMMIT, and drops it there. A transaction that refuses earlier runs to its end.
    async fn die<G: Guarded>(&self, transaction: &G, at: u32) {
        let others = self.world().connections().await;
        let grave = Arc::new(Grave { at, reached: AtomicU32::new(0), stands: Notify::new() });
        let store = self.world().store_with(|options| {
            self.at_this_moment(options);
            options.probe = Some(grave.clone());
        });
        tokio::select! {
            outcome = store.run(transaction) => {
                let _ = outcome.unwrap_or_else(|error| panic!("{}: {error}", G::NAME));
            }
            () = grave.stands.notified() => {}
        }
        drop(store);
        // Until the server has rolled back the dropped transaction.
        self.world().until_only(&others).await;
    }

    async fn admit(&mut self, subject: usize, asked: Asked, outcome: DeliveryOutcome) {
        let revokes = asked == Asked::Revoke;
        let expires: Option<String> = if subject.is_multiple_of(2) && !revokes {
            let sql = "SELECT DATE_FORMAT(FROM_UNIXTIME(?), '%Y-%m-%dT%H:%i:%sZ')";
            Some(self.world().scalar(sql, (self.began_s + i64::from(self.now_s + LASTS_S),)).await)
        } else {
            None
        };
        let action = if revokes { "revoke" } else { "grant" };
        let mut body = json!({ "subject_id": format!("subject-{subject}"), "target_key": "db", "action": action });
        if !revokes {
            body["change"] = joins(subject);
        }
        if let Some(expires) = expires {
            body["expires_at"] = json!(expires);
        }
        let transaction: Admit = admit(request(&body));
        match self.run(&transaction, outcome).await {
            Some(AdmitOutcome::Admitted(_)) => self.requests.push(transaction.operation),
            Some(AdmitOutcome::BindingHeld { .. } | AdmitOutcome::SeatsExhausted { .. }) | None => {}
            Some(other) => panic!("an admission came to {other:?}"),
        }
    }

    async fn claim(&mut self, outcome: DeliveryOutcome) {
        let transaction = Claim { trigger: model::state::Trigger::Manual, ..claim(&format!("round-{}", self.commands)) };
        let mut outcome = self.run(&transaction, outcome).await;
        if outcome == Some(ClaimOutcome::Contended) {
            // The transaction with the cut connection still held the gate.
            outcome = Some(
                until("a claim that is not contended", async || {
                    self.run(&transaction, DeliveryOutcome::Clean).await.filter(|outcome| *outcome != ClaimOutcome::Contended)
                })
                .await,
            );
        }
        match outcome {
            Some(ClaimOutcome::Claimed { batch, .. } | ClaimOutcome::AlreadyClaimed { batch, .. }) => {
                let members = shared::read::settle::batch::contents(&self.store(), batch).await.expect("the contents of its members");
                self.branch.start(batch, members);
                self.batches.push(batch);
            }
            Some(ClaimOutcome::SlotOccupied { .. } | ClaimOutcome::NothingToClaim) | None => {}
            Some(other) => panic!("a claim came to {other:?}"),
        }
    }

    /// Ignores the outcome: the rows are compared.
    async fn give<G: Guarded>(&self, transaction: &G, outcome: DeliveryOutcome) {
        let _ = self.run(transaction, outcome).await;
    }

    async fn perform(&mut self, attempt: &Attempt) {
        let outcome = attempt.outcome;
        let by = format!("giver-{}", self.commands);
        match attempt.step {
            Step::Grant(subject) => self.admit(subject, Asked::Grant, outcome).await,
            Step::Revoke(subject) => self.admit(subject, Asked::Revoke, outcome).await,
            Step::Claim => self.claim(outcome).await,
            Step::Withdraw(n) => self.give(&withdraw(&self.requests[n]), outcome).await,
            Step::Expire(n) => self.give(&expire(&self.requests[n]), outcome).await,
            Step::Recover(n) => {
                let operation = self.requests[n].clone();
                let version = self.world().scalar("SELECT version FROM operation WHERE operation_id = ?", (&operation,)).await;
                let transaction = Recover { operation, version, to: RecoverTo::Waiting, actor: Principal::muster() };
                self.give(&transaction, outcome).await;
            }
            Step::Succeed(n) => self.give(&succeed(self.batches[n], &by), outcome).await,
            Step::BeginFail(n, cause) => {
                let transaction = shared::transactions::settle::begin_fail::BeginFail { by, ..begin_fail(self.batches[n], cause) };
                self.give(&transaction, outcome).await;
            }
            Step::Fail(n) => self.give(&fail(self.batches[n], &by), outcome).await,
            Step::Block(n) => self.give(&block(self.batches[n]), outcome).await,
            Step::Unblock(n) => self.give(&Unblock { batch: self.batches[n] }, outcome).await,
            Step::LateMerge(n) => {
                let transaction = ReconcileLateMerge { batch: self.batches[n], by, merge_sha: "b".repeat(40), missing: Vec::new() };
                self.give(&transaction, outcome).await;
            }
            Step::ByHand(subject) => self.branch.by_hand(subject),
            Step::Tick(seconds) => self.now_s += seconds,
        }
        // A batch must be reported as merged only if Git says so.
        let merged = "SELECT id FROM merge_batch WHERE status = 2 OR late_merged_at IS NOT NULL ORDER BY id";
        let merged: Vec<u64> = self.world().rows(merged, ()).await;
        merged.into_iter().for_each(|batch| self.branch.land(BatchId(batch)));
    }

    async fn assert_is(&self, reference: &Reference, attempt: &Attempt) {
        let world = self.world();
        let requests: Vec<i64> = world.rows("SELECT status FROM operation ORDER BY created_at, operation_id", ()).await;
        let requests: Vec<OperationStatus> = requests.into_iter().map(|code| OperationStatus::from_code(code).expect("a state")).collect();
        let expected: Vec<OperationStatus> = reference.requests.iter().map(|one| one.status).collect();
        assert_eq!(requests, expected, "requests after {attempt:?}");
        let batches: Vec<i64> = world.rows("SELECT status FROM merge_batch ORDER BY id", ()).await;
        let batches: Vec<BatchStatus> = batches.into_iter().map(|code| BatchStatus::from_code(code).expect("a state")).collect();
        let expected: Vec<BatchStatus> = reference.batches.iter().map(|one| one.status).collect();
        assert_eq!(batches, expected, "batches after {attempt:?}");
        let accesses: Vec<(String, i64)> = world.rows(BINDINGS, ()).await;
        let accesses: Vec<(String, AccessStatus)> =
            accesses.into_iter().map(|(subject, code)| (subject, AccessStatus::from_code(code).expect("a state"))).collect();
        let expected: Vec<(String, AccessStatus)> = reference
            .accesses
            .iter()
            .enumerate()
            .filter_map(|(subject, one)| Some((format!("subject-{subject}"), one.as_ref()?.status)))
            .collect();
        assert_eq!(accesses, expected, "accesses after {attempt:?}");
        let in_force: Vec<String> = (0..SUBJECTS).filter(|&n| reference.is_in_force(n)).map(|n| format!("subject-{n}")).collect();
        assert_eq!(world.listed_subjects().await, in_force, "listed accesses after {attempt:?}");
        let used: u64 = world.scalar("SELECT used FROM target", ()).await;
        assert_eq!(used as usize, reference.used(), "seats after {attempt:?}");
        assert_eq!(self.branch.file(), reference.file, "the file after {attempt:?}");
        world.assert_invariants().await;
    }
}

impl StateMachineTest for Model {
    type SystemUnderTest = System;
    type Reference = Reference;

    fn init_test(_: &Reference) -> System {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let (world, began_s) = runtime.block_on(async {
            let world = World::new().await.with_target("db", "default", Some(SEATS as u64)).await;
            let began_s = world.scalar("SELECT CAST(UNIX_TIMESTAMP() AS SIGNED)", ()).await;
            (world, began_s)
        });
        let requests = Vec::new();
        let batches = Vec::new();
        let branch = Branch::new();
        System { runtime: Arc::new(runtime), world: Some(world), began_s, now_s: 0, requests, batches, branch, commands: 0 }
    }

    fn apply(mut system: System, reference: &Reference, attempt: Attempt) -> System {
        // The request or batch of a step does not matter here.
        let words: String =
            format!("{:?} {:?}", attempt.step, attempt.outcome).chars().filter(|c| c.is_alphabetic() || *c == ' ').collect();
        *STEPS.lock().expect("no holder panics").entry(words).or_default() += 1;
        system.commands += 1;
        let runtime = system.runtime.clone();
        runtime.block_on(async {
            system.perform(&attempt).await;
            system.assert_is(reference, &attempt).await;
        });
        system
    }

    fn teardown(mut system: System, _: Reference) {
        let world = system.world.take();
        system.runtime.block_on(async { drop(world) });
    }
}
