//! A lock-out meets the requests, approvals and orders that are under way.

mod slow;

use std::time::Duration;

use model::proposal::Ending;
use model::state::OwnerVerdict;
use muster_tests::probes::{At, Pause};
use muster_tests::rules::{asking, ending, person};
use muster_tests::*;
use serde_json::json;
use shared::transactions::access::set_lockout::{ActorLockedOut, SetLockout};
use shared::transactions::admit::proposals::DecideOutcome;
use shared::transactions::called::Called;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::pause::{self, Rounds};
use shared::{Guarded, StoreError};

use super::{ANN, BOB, DANA, RULES, approve, ask, company, done, locking, with_rules};
use crate::places::finish;

/// Stops the transaction before this statement, and runs `meanwhile`.
pub async fn around<G: Guarded>(
    world: &World,
    transaction: &G,
    statement: &'static str,
    meanwhile: impl Future,
) -> Result<G::Outcome, StoreError> {
    let pause = Pause::new(G::NAME, At::Named(statement));
    let store = world.store_probed(pause.clone());
    let between = async {
        pause.reached().await;
        meanwhile.await;
        pause.release();
    };
    tokio::join!(store.run(transaction), between).0
}

/// Locks Dana out when the transaction has written all its rows.
async fn overtaken<G: Guarded>(world: &World, transaction: &G) -> G::Outcome {
    world.sql("DELETE FROM lockout", ()).await;
    around(world, transaction, "standing.hold_gate", world.run(&locking(DANA))).await.expect("an outcome")
}

fn admission(caller: &str, subject: &str, target: &str) -> AdmitGroup {
    AdmitGroup { members: vec![asking(&person(caller), grant(subject, target))], strict_targets: false }
}

#[tokio::test]
async fn a_write_is_refused_if_the_lockout_comes_after_its_read() {
    let world = with_rules().await;
    let of_ann = world.proposed(&person(ANN), grant(ANN, "db")).await;
    let vault = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    assert_eq!(world.approve(&vault, DANA).await, DecideOutcome::Counted { given: 1, needed: 2 });
    let last = world.decision(&vault, BOB, OwnerVerdict::Approve).await;
    assert_eq!(overtaken(&world, &last).await, DecideOutcome::Counted { given: 1, needed: 2 });
    assert_eq!(overtaken(&world, &world.decision(&of_ann, DANA, OwnerVerdict::Approve).await).await, DecideOutcome::LockedOut);
    for (caller, subject, target) in [(DANA, ANN, "wiki"), (ANN, DANA, "wiki"), (ANN, DANA, "db")] {
        assert_eq!(overtaken(&world, &admission(caller, subject, target)).await[0].name(), "not_allowed", "{caller} {subject} {target}");
    }
    let rounds = Rounds::Paused { until: None, spares_revokes: false };
    let command = Command::new("pause", principal(DANA), "x");
    assert_eq!(overtaken(&world, &pause::Pause { partition: partition_key("default"), rounds, command }).await, CommandOutcome::Preempted);
    let transaction = &ending(&of_ann, Ending::Withdrawn);
    assert_eq!(overtaken(&world, &Called { transaction, caller: &person(DANA) }).await, None);
    assert_eq!((world.count("operation").await, world.count("proposal WHERE status = 1").await), (0, 2));
}

#[tokio::test]
async fn a_lockout_waits_for_a_write_that_has_passed_its_guard() {
    let world = with_rules().await;
    let pause = Pause::new("admit", At::BeforeCommit);
    let store = world.store_probed(pause.clone());
    let request = admission(DANA, DANA, "wiki");
    let offboarding = async {
        pause.reached().await;
        let lockout = locking(DANA);
        let mut locked = std::pin::pin!(world.run(&lockout));
        tokio::select! {
            outcome = &mut locked => panic!("it has not waited: {outcome:?}"),
            () = world.until_a_lock_is_awaited() => pause.release(),
        }
        let _ = locked.await;
        world.count("binding").await
    };
    assert_eq!(tokio::join!(store.run(&request), offboarding).1, 1, "offboard finds the access");
}

#[tokio::test]
async fn of_two_operators_who_lock_each_other_out_one_remains() {
    let world = with_rules().await;
    for (name, is_locked) in [(BOB, true), (DANA, false)] {
        world.sql("DELETE FROM lockout", ()).await;
        let of_dana = SetLockout { person: subject(name), is_locked, command: Command::new("lock_out", principal(DANA), "x") };
        let outcome = around(&world, &of_dana, "set_lockout.take_gate", world.run(&locking(DANA))).await.expect("an outcome");
        assert_eq!((outcome, world.count("lockout").await), (CommandOutcome::Refused(ActorLockedOut), 1));
    }
}

/// In each race, a person asks, is asked for, gets an approval and gives one, while an operator offboards her.
async fn race(count: u64) {
    let (journey, api) = company().await;
    let world = &journey.world;
    let mut admitted = 0;
    for number in 0..count {
        let name = format!("leaver-{number}@example.com");
        let friend = format!("friend-{number}@example.com");
        let leaver = person(&name);
        let bob = person(BOB);
        let ann = person(ANN);
        world.set_rules(&RULES.replace(DANA, &name)).await;
        let own = world.proposed(&leaver, grant(&name, "db")).await;
        let other = world.proposed(&person(&friend), grant(&friend, "vault")).await;
        // The delay only varies the order.
        let offboard = async {
            tokio::time::sleep(Duration::from_millis(number * 7 % 60)).await;
            done(&journey, "offboard", &name).await
        };
        let (answer, asked, ..) = tokio::join!(
            offboard,
            ask(&api, &leaver, "grant", &name, "wiki"),
            ask(&api, &ann, "grant", &name, "vault"),
            approve(world, &api, &bob, &own),
            approve(world, &api, &leaver, &other),
        );
        admitted += u64::from(asked.status == 201);
        assert!(answer["refused"] == json!([]) && matches!(asked.status, 201 | 403), "{answer} {asked:?}");
        for left in [
            format!("binding WHERE subject_id = '{name}' AND status IN (1, 2)"),
            format!("proposal WHERE subject_id = '{name}' AND status = 1"),
            format!("decision WHERE person = '{name}'"),
        ] {
            assert_eq!(world.count(&left).await, 0, "{left}");
        }
    }
    println!("{admitted} of {count} requests came before the lock-out");
    finish(&journey).await;
    assert_eq!(world.count("binding WHERE status <> 6").await, 0);
    assert!(!journey.forge.git(&["ls-tree", "-r", "--name-only", "main"]).expect("a tree").contains("leaver"));
    world.assert_invariants().await;
}

#[tokio::test]
async fn five_races_of_offboard_leave_no_access() {
    race(5).await;
}
