//! Finds every state that one access, its request and its batch can reach, and runs every transaction in each of them.
//!
//! The transactions alone create the states, from an empty partition. The transitions of a transaction are found by comparing the
//! rows before and after it.

use std::cell::{Cell, RefCell};
use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use model::ids::{BatchId, OperationId, Principal};
use model::request::{GrantChange, Request};
use model::state::OperationStatus;
use muster_tests::*;
use shared::read::access::accesses;
use shared::transactions::access::adopt::{Adopt, AdoptOutcome, Present};
use shared::transactions::access::drop_accesses::DropAccesses;
use shared::transactions::access::end_absent::{Absent, EndAbsent, EndAbsentOutcome};
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::command::Command;
use shared::transactions::operate::commanded::{Commanded, Subject};
use shared::transactions::settle::close_failed::CloseFailed;
use shared::transactions::settle::reconcile_late_merge::ReconcileLateMerge;
use shared::transactions::settle::record_render::{Expelled, RecordRender};
use shared::transactions::settle::recover::{Recover, RecoverTo};
use shared::transactions::settle::unblock::Unblock;
use shared::tx::{Point, Probe};
use shared::{Guarded, Store, StoreError};

use super::map::{Look, Map, Next, Ran, Step, Transitions, courses_of_two_requests};

/// Duration of a grant, and a moment after its end, in seconds.
const LASTS_S: i64 = 3600;
const AFTERWARDS_S: i64 = 7200;
const STEPS_OF_A_SCENE: u32 = 200;
/// Many times the usual number of steps.
const PERFORMED_MAX: u32 = 50_000;

#[derive(Default)]
struct Watch(Mutex<Ran>);

impl Watch {
    fn take(&self) -> Ran {
        std::mem::take(&mut *self.0.lock().expect("no holder panics"))
    }
}

impl Probe for Watch {
    fn reached<'a>(&'a self, point: Point<'a>) -> Pin<Box<dyn Future<Output = Result<(), StoreError>> + Send + 'a>> {
        let mut ran = self.0.lock().expect("no holder panics");
        match point {
            Point::Statement { transaction, sql, .. } => {
                ran.transaction = transaction;
                ran.statements.insert(sql.trim_start_matches("/* ").split(" */").next().unwrap_or_default().to_owned());
            }
            Point::BeforeCommit { .. } => {}
            Point::AfterCommit { .. } => ran.committed = true,
        }
        Box::pin(async { Ok(()) })
    }
}

/// A partition with one access.
struct Scene<'w> {
    walker: &'w Walker<'w>,
    number: u32,
    steps: u32,
    operation: Option<OperationId>,
    batch: Option<BatchId>,
}

/// Explores one scene after another. Several walkers run at once, because they mostly wait for the database.
struct Walker<'w> {
    world: &'w World,
    map: &'w RefCell<Map>,
    scenes: &'w Cell<u32>,
    store: Store,
    afterwards: Store,
    watch: Arc<Watch>,
    expires_at: String,
}

/// Runs every transaction in every situation, and returns each transition with the statements that made it.
pub async fn all_transitions() -> Transitions {
    let world = World::empty().await;
    // Without this row, an adoption could meet another walker's first request for the same person, and be preempted.
    world.sql("INSERT INTO spelling (kind, folded, spelled) VALUES (1, 'alice', 'alice')", ()).await;
    let map = RefCell::default();
    let scenes = Cell::new(0);
    let walkers = [(); 4].map(|()| Walker::new(&world, &map, &scenes));
    let [a, b, c, d] = walkers;
    let (a, b, c, d) = tokio::join!(a, b, c, d);
    tokio::join!(a.walk(), b.walk(), c.walk(), d.walk());
    a.act_out(&courses_of_two_requests()).await;
    world.assert_invariants().await;
    let map = map.take();
    println!("{} situations, {} transactions, {} scenes, {} transitions", map.ways.len(), map.performed, scenes.get(), map.made.len());
    map.made
}

impl<'w> Walker<'w> {
    async fn new(world: &'w World, map: &'w RefCell<Map>, scenes: &'w Cell<u32>) -> Self {
        let watch = Arc::new(Watch::default());
        let store = world.store_probed(watch.clone());
        let now: f64 = world.scalar("SELECT CAST(UNIX_TIMESTAMP(CURRENT_TIMESTAMP(6)) AS DOUBLE)", ()).await;
        let afterwards = world.store_with(|options| {
            options.session = vec![format!("timestamp = {:.6}", now + AFTERWARDS_S as f64)];
            options.probe = Some(watch.clone());
        });
        let lasts = "SELECT DATE_FORMAT(CURRENT_TIMESTAMP + INTERVAL ? SECOND, '%Y-%m-%dT%H:%i:%sZ')";
        let expires_at = world.scalar(lasts, (LASTS_S,)).await;
        Self { world, map, scenes, store, afterwards, watch, expires_at }
    }

    /// Runs each of these courses on a new access, and notes its transitions.
    async fn act_out(&self, courses: &[Vec<Step>]) {
        for course in courses {
            let (mut scene, mut here) = self.scene().await;
            for step in course {
                self.map.borrow_mut().under_way += 1;
                scene.perform(*step).await;
                let ran = self.watch.take();
                let there = if ran.committed { scene.look().await } else { here.clone() };
                self.map.borrow_mut().note(&here, *step, &there, &ran);
                here = there;
            }
        }
    }

    async fn walk(&self) {
        let (mut scene, mut here) = self.scene().await;
        loop {
            // Reading an access takes longer as its history grows.
            let next = if scene.steps < STEPS_OF_A_SCENE { self.map.borrow_mut().next_step(&here.kind) } else { Next::Elsewhere };
            match next {
                Next::Try(step) => {
                    scene.steps += 1;
                    scene.perform(step).await;
                    let ran = self.watch.take();
                    let there = if ran.committed { scene.look().await } else { here.clone() };
                    let mut map = self.map.borrow_mut();
                    map.note(&here, step, &there, &ran);
                    assert!(map.performed < PERFORMED_MAX, "the transactions go in circles; left to try: {:#?}", map.unfinished());
                    here = there;
                }
                Next::Elsewhere if scene.steps > 0 => (scene, here) = self.scene().await,
                Next::Elsewhere if self.map.borrow().under_way == 0 => {
                    panic!("these situations are not reached again: {:#?}", self.map.borrow().unfinished())
                }
                Next::Elsewhere | Next::Wait => tokio::time::sleep(Duration::from_millis(1)).await,
                Next::AllTried => return,
            }
        }
    }

    /// A new partition with a target, without any request.
    async fn scene(&self) -> (Scene<'_>, Look) {
        let number = self.scenes.get() + 1;
        self.scenes.set(number);
        let partition = format!("p{number}");
        let target = format!("t{number}");
        self.world
            .sql(
                "INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes) \
                 VALUES (?, 'acme/access', ?, 'access/{target_key}/{subject_id}.json', '[\"access/\"]')",
                (&partition, &partition),
            )
            .await;
        self.world.sql("INSERT INTO target (target_key, partition_key) VALUES (?, ?)", (&target, &partition)).await;
        (Scene { walker: self, number, steps: 0, operation: None, batch: None }, Look::default())
    }
}

impl Scene<'_> {
    /// Does nothing if the step has no object yet.
    async fn perform(&mut self, step: Step) {
        let target = format!("t{}", self.number);
        let operation = self.operation.clone();
        let batch = self.batch;
        let muster = Principal::muster();
        match (step, operation, batch) {
            (Step::Grant, ..) => self.admit(admit(self.grant(&target, "reader"))).await,
            (Step::Change, ..) => self.admit(admit(self.grant(&target, "admin"))).await,
            (Step::Set, ..) => self.admit(admit(Request { target: muster_tests::target(&target), ..set("alice", &[("tag", "v1")]) })).await,
            (Step::Revoke, ..) => self.admit(admit(revoke("alice", &target))).await,
            (Step::RevokeByChange, ..) => {
                let file = format!("access/{target}/alice.json");
                let change = serde_json::json!({ "files": [{ "path": file, "delete": true }] });
                let body = serde_json::json!({ "subject_id": "alice", "target_key": target, "action": "revoke", "change": change });
                self.admit(admit(request(&body))).await;
            }
            (Step::Adopt, ..) => self.adopt(&target).await,
            (Step::RecordLost, ..) => drop(self.run(&lost::lost_build(OperationId::new(), &format!("p{}", self.number), &target)).await),
            (Step::DropAccess, ..) => self.drop_access().await,
            (Step::EndAbsent, Some(grant), _) => self.end_absent(&target, grant).await,
            (Step::RevokeExpired, ..) => {
                let request = Request::expiry_revoke(subject("alice"), muster_tests::target(&target));
                self.admit(Admit { principal: Principal::expiry(), strict_targets: true, ..admit(request) }).await;
            }
            (Step::Claim, ..) => {
                let token = model::ids::ClaimToken::random();
                let transaction = Claim { token, ..claim_of(&format!("p{}", self.number), "") };
                if let ClaimOutcome::Claimed { batch, .. } = self.run(&transaction).await {
                    self.batch = Some(batch);
                }
            }
            (Step::Withdraw, Some(operation), _) => drop(self.run(&withdraw(&operation)).await),
            (Step::Expire, Some(operation), _) => {
                let outcome = self.walker.afterwards.run(&expire(&operation)).await;
                let _ = outcome.expect("an outcome");
            }
            (Step::CloseFailed, Some(operation), _) => drop(self.run(&CloseFailed { operation, actor: muster }).await),
            (Step::ReconcileLateMerge, _, Some(batch)) => {
                let transaction = ReconcileLateMerge { batch, by: "settler".to_owned(), merge_sha: "a".repeat(40), missing: Vec::new() };
                drop(self.run(&transaction).await);
            }
            (Step::Recover(to), Some(operation), _) => self.recover(operation, to).await,
            (Step::Render, _, Some(batch)) => drop(self.run(&record_render(batch)).await),
            (Step::RenderExpelling, Some(operation), Some(batch)) => {
                let expelled = vec![Expelled { operation, code: "base_mismatch", reason: "another content".to_owned() }];
                drop(self.run(&RecordRender { expelled, ..record_render(batch) }).await);
            }
            (Step::Succeed, _, Some(batch)) => drop(self.run(&succeed(batch, "settler")).await),
            (Step::BeginFail(cause), _, Some(batch)) => drop(self.run(&begin_fail(batch, cause)).await),
            (Step::Fail, _, Some(batch)) => drop(self.run(&fail(batch, "settler")).await),
            (Step::FailAsOrdered(cause), _, Some(batch)) => {
                let version = self.walker.world.scalar("SELECT version FROM merge_batch WHERE id = ?", (batch,)).await;
                drop(self.run(&fail_as_ordered(batch, version, cause)).await);
            }
            (Step::Block, _, Some(batch)) => drop(self.run(&block(batch)).await),
            (Step::Unblock, _, Some(batch)) => drop(self.run(&Unblock { batch }).await),
            _ => {}
        }
    }

    async fn run<G: Guarded>(&self, transaction: &G) -> G::Outcome {
        match self.walker.store.run(transaction).await {
            Ok(outcome) => outcome,
            Err(error) => panic!("{} returned no outcome: {error}", G::NAME),
        }
    }

    async fn admit(&mut self, transaction: Admit) {
        if let AdmitOutcome::Admitted(admission) = self.run(&transaction).await {
            self.operation = Some(admission.operation);
        }
    }

    async fn adopt(&mut self, target: &str) {
        let Request { subject, target, .. } = grant("alice", target);
        let key = (subject, target);
        let known = accesses::states(&self.walker.world.store(), std::iter::once((&key.0, &key.1))).await.expect("an answer");
        let from = known.get(&key).cloned();
        let (subject, target) = key;
        let operation = OperationId::new();
        let access = Present {
            subject,
            target,
            operation: operation.clone(),
            change: GrantChange::default(),
            expires_at: None,
            from,
            by_hand: None,
        };
        let partition = partition_key(&format!("p{}", self.number));
        let transaction = Adopt {
            partition,
            partition_version: None,
            accesses: vec![access],
            actor: principal(OPERATOR),
            person: None,
            reason: "it was there".into(),
            compared: None,
            landed_at: None,
        };
        if self.run(&transaction).await == AdoptOutcome::Adopted {
            self.operation = Some(operation);
        }
    }

    async fn end_absent(&mut self, target: &str, granted_by: OperationId) {
        let access = Absent {
            subject: subject("alice"),
            target: muster_tests::target(target),
            granted_by,
            operation: OperationId::new(),
            by_hand: None,
            is_revoked: false,
        };
        let partition = partition_key(&format!("p{}", self.number));
        let transaction = EndAbsent {
            partition,
            accesses: vec![access],
            actor: principal(OPERATOR),
            person: None,
            reason: "gone".into(),
            compared: None,
            landed_at: None,
        };
        if let EndAbsentOutcome::Ended { mut revokes } = self.run(&transaction).await {
            self.operation = revokes.pop().or(self.operation.take());
        }
    }

    async fn drop_access(&mut self) {
        let partition = partition_key(&format!("p{}", self.number));
        self.walker.world.sql("UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6) WHERE partition_key = ?", (&partition,)).await;
        let operation = OperationId::new();
        let command = shared::transactions::command::Command::new("remove_partition", principal(OPERATOR), "gone");
        let _ = self.run(&DropAccesses { partition, operations: vec![operation.clone()], command }).await;
        self.operation = Some(operation);
    }

    /// An operator's recovery, as if Git had just confirmed it.
    async fn recover(&self, operation: OperationId, to: OperationStatus) {
        let version = self.walker.world.scalar("SELECT version FROM operation WHERE operation_id = ?", (&operation,)).await;
        let to = match to {
            OperationStatus::Waiting => RecoverTo::Waiting,
            OperationStatus::Merged => RecoverTo::Merged { commit: "a".repeat(40) },
            _ => RecoverTo::Closed,
        };
        let actor = principal(OPERATOR);
        let command = Command::new("recover", actor.clone(), "it landed, or it did not");
        let subject = Subject::Operation(operation.clone());
        let _ = self.run(&Commanded { transaction: Recover { operation, version, to, actor }, subject, command }).await;
    }

    fn grant(&self, target: &str, role: &str) -> Request {
        request(&serde_json::json!({
            "subject_id": "alice", "target_key": target, "action": "grant", "expires_at": self.walker.expires_at,
            "attributes": { "role": role },
        }))
    }

    async fn look(&self) -> Look {
        const STATES: &str = "SELECT 'operation', operation_id, ELT(status, 'WAITING', 'IN_BATCH', 'MERGED', 'REJECTED', 'FAILED', 'WITHDRAWN', 'CLOSED') \
                 FROM operation WHERE target_key = ? \
             UNION ALL SELECT 'binding', b.subject_id, IF(b.status = 2 AND o.changes = 1 AND o.status IN (1, 2), 'CHANGING', \
                     ELT(b.status, 'APPLYING', 'ACTIVE', 'REVOKING', 'REJECTED', 'FAILED', 'CLOSED')) \
                 FROM binding b LEFT JOIN operation o ON o.operation_id = b.operation_id WHERE b.target_key = ? \
             UNION ALL SELECT 'batch', CAST(id AS CHAR), ELT(status, 'RUNNING', 'SUCCEEDED', 'FAILED', 'BLOCKED') \
                 FROM merge_batch WHERE partition_key = ? \
             UNION ALL SELECT 'kind', '', CONCAT_WS(' ', 'binding', b.status, LEAST(b.expiry_rejections, 2), 'operation', o.action, o.status, \
                     IF(o.status IN (1, 2, 4, 5), CONCAT(o.requested_by = 'muster:expiry', o.withdraw_requested_at IS NOT NULL), 'ended'), \
                     CASE WHEN m.status IN (1, 4) THEN CONCAT('batch ', m.status, ' ', \
                             COALESCE(m.fail_cause, IF(m.start_sha IS NULL, 'unrendered', 'rendered'))) \
                          WHEN o.batch_id = m.id THEN CONCAT('ended batch ', m.status, ' ', m.late_merged_at IS NOT NULL, ' ', \
                              EXISTS (SELECT 1 FROM merge_batch_member x \
                                  WHERE x.batch_id = m.id AND x.operation_id = o.operation_id AND x.outcome = 6)) \
                          ELSE 'no batch' END) \
                 FROM binding b LEFT JOIN operation o ON o.operation_id = b.operation_id LEFT JOIN merge_batch m ON m.id = ? \
                 WHERE b.target_key = ?";
        let partition = format!("p{}", self.number);
        let target = format!("t{}", self.number);
        let batch = self.batch.map(|batch| batch.0);
        let mut look = Look::default();
        for (machine, key, state) in
            self.walker.world.rows::<(String, String, String)>(STATES, (&target, &target, &partition, batch, &target)).await
        {
            match machine.as_str() {
                "kind" => look.kind = state,
                _ => drop(look.states.insert((machine, key), state)),
            }
        }
        look
    }
}
