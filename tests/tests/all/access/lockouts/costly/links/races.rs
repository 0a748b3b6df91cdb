//! A change of a link meets the approvals, requests and lock-outs that are under way.

use model::state::OwnerVerdict;
use muster_tests::probes::{At, Pause};
use muster_tests::rules::{asking, person};
use muster_tests::*;
use shared::transactions::access::names::NamesRefused;
use shared::transactions::admit::proposals::DecideOutcome;
use shared::transactions::command::CommandOutcome;

use super::{ANN, BOB, CY, DANA, link, linking, unlinking};
use crate::access::lockouts::races::around;
use crate::access::lockouts::{locking, with_rules};

/// A write for a caller has written all its rows before this statement.
const GATE: &str = "standing.hold_gate";

#[tokio::test]
async fn a_decision_sees_a_link_that_changes_after_its_read() {
    let world = with_rules().await;
    let for_login = world.proposed(&person(ANN), grant("cy-gh", "vault")).await;
    let own = world.decision(&for_login, CY, OwnerVerdict::Approve).await;
    assert_eq!(around(&world, &own, GATE, link(&world, CY, "cy-gh")).await.expect("an outcome"), DecideOutcome::OwnRequest);

    assert_eq!(world.approve(&for_login, BOB).await, DecideOutcome::Counted { given: 1, needed: 2 });
    let second = world.decision(&for_login, DANA, OwnerVerdict::Approve).await;
    assert_eq!(around(&world, &second, GATE, link(&world, BOB, DANA)).await.expect("an outcome"), DecideOutcome::AlreadyDecided);

    link(&world, BOB, "eve").await;
    let as_bob = world.decision(&world.proposed(&person(ANN), grant(ANN, "db")).await, "eve", OwnerVerdict::Approve).await;
    assert_eq!(around(&world, &as_bob, GATE, world.run(&unlinking("eve"))).await.expect("an outcome"), DecideOutcome::NotAnOwner);
    assert_eq!((world.count("operation").await, world.count("decision").await), (0, 1));
}

#[tokio::test]
async fn a_link_waits_for_a_decision_that_has_passed_its_guard() {
    let world = with_rules().await;
    let approval = world.decision(&world.proposed(&person(ANN), grant("bob-gh", "db")).await, BOB, OwnerVerdict::Approve).await;
    let pause = Pause::new("decide", At::BeforeCommit);
    let store = world.store_probed(pause.clone());
    let meanwhile = async {
        pause.reached().await;
        let mut linked = std::pin::pin!(link(&world, BOB, "bob-gh"));
        tokio::select! {
            () = &mut linked => panic!("it has not waited"),
            () = world.until_a_lock_is_awaited() => pause.release(),
        }
        linked.await;
    };
    assert!(matches!(tokio::join!(store.run(&approval), meanwhile).0, Ok(DecideOutcome::Approved(_))));
}

#[tokio::test]
async fn a_request_for_an_own_name_is_refused_if_the_link_ends_after_its_read() {
    let world = with_rules().await;
    world.set_rules("rules: [{name: own, actions: grant, targets: wiki, callers: everyone}]").await;
    link(&world, ANN, "ann-gh").await;
    let request = AdmitGroup { members: vec![asking(&person(ANN), grant("ann-gh", "wiki"))], strict_targets: false };
    assert_eq!(around(&world, &request, GATE, world.run(&unlinking("ann-gh"))).await.expect("an outcome")[0].name(), "not_allowed");
}

#[tokio::test]
async fn a_lockout_covers_a_new_name() {
    let world = with_rules().await;
    let _ = around(&world, &locking(DANA), "set_lockout.take_gate", link(&world, DANA, "dana-gh")).await.expect("an outcome");
    assert_eq!(world.rows::<String>("SELECT person FROM lockout ORDER BY person", ()).await, ["dana-gh", DANA]);
    let late = around(&world, &linking(CY, "cy-gh"), "names.take_gate", world.run(&locking(CY))).await.expect("an outcome");
    assert_eq!((late.name(), world.count("lockout WHERE person = 'cy-gh'").await), ("done", 1));
}

#[tokio::test]
async fn of_two_links_of_one_name_the_first_wins() {
    let world = with_rules().await;
    let late = around(&world, &linking(ANN, "login"), "names.take_gate", link(&world, BOB, "login")).await.expect("an outcome");
    assert_eq!(late, CommandOutcome::Refused(NamesRefused::Taken { name: subject("login"), linked_to: vec![subject(BOB)] }));
}
