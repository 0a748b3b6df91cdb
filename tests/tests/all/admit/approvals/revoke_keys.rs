//! The key of a revoke that makes no request keeps its first answer.

use model::ids::OperationId;
use model::state::{AccessStatus, FailCause};
use muster_tests::rules::{asking, operator, person};
use muster_tests::{AdmitGroup, World, begin_fail, fail, grant, principal, revoke, withdraw};
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_all, admit_or_rehearse};
use shared::transactions::settle::close_failed::CloseFailed;
use shared::transactions::sweep::purge::PurgeDated;

use super::guards::around;
use super::{ANN, BOB, asked, merge, role, state, with_rules};

/// Ann has an access, and its revoke waits.
async fn with_waiting_revoke() -> (World, OperationId) {
    let world = World::new().await;
    world.admitted(grant(ANN, "db")).await;
    merge(&world).await;
    let first = world.admitted(revoke(ANN, "db")).await;
    (world, first)
}

/// As [`with_waiting_revoke`], but the revoke is in a batch (REVOKING), or has failed (FAILED).
async fn with_claimed_revoke(status: AccessStatus) -> (World, OperationId) {
    let (world, first) = with_waiting_revoke().await;
    let batch = world.claimed("revoke").await;
    if status == AccessStatus::Failed {
        let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
        let _ = world.run(&fail(batch, "settler")).await;
    }
    (world, first)
}

async fn revoke_and_grant_again(world: &World) {
    merge(world).await;
    world.admitted(grant(ANN, "db")).await;
    merge(world).await;
}

fn bobs_revoke() -> Member {
    asking(&operator(BOB), revoke(ANN, "db"))
}

/// A later call with the same key and the same body.
fn again(member: &Member) -> Member {
    Member { operation: OperationId::new(), ..member.clone() }
}

fn replayed(outcome: &AdmitOutcome) -> &OperationId {
    let AdmitOutcome::Replayed(admission) = outcome else { panic!("not replayed: {outcome:?}") };
    &admission.operation
}

#[tokio::test]
async fn a_repeated_revoke_that_has_met_another_spares_a_newer_access() {
    let (world, first) = with_waiting_revoke().await;
    let second = bobs_revoke();
    assert_eq!(replayed(&world.ask_as(second.clone()).await), &first);
    revoke_and_grant_again(&world).await;

    assert_eq!(replayed(&world.ask_as(again(&second)).await), &first);
    assert_eq!(world.count("operation WHERE action = 2").await, 1);

    // A single grant of a new access takes the short read.
    let other = Member { request: grant(BOB, "db"), ..again(&second) };
    assert_eq!(world.ask_as(other).await, AdmitOutcome::KeyReused { operation: first });

    let of_ann = Member { key: second.key.clone(), ..asking(&operator(ANN), revoke(ANN, "db")) };
    assert_eq!(world.ask_as(of_ann).await.name(), "admitted");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_repeated_revoke_that_has_ended_a_proposal_spares_a_newer_one() {
    let world = with_rules().await;
    let proposal = asked(&world).await;
    let ended = AdmitOutcome::RevokedProposal { proposal: proposal.clone() };
    let member = bobs_revoke();
    assert_eq!(world.ask_as(member.clone()).await, ended);
    assert_eq!(world.ask_as(again(&member)).await, ended);

    let newer = asked(&world).await;
    assert_eq!(world.ask_as(again(&member)).await, ended);
    assert_eq!(state(&world, &newer).await, "OPEN");

    let other = Member { request: role(BOB, "guest", 1), ..again(&member) };
    assert_eq!(world.ask_as(other).await, AdmitOutcome::KeyOfProposal { proposal });
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_revoke_meets_an_earlier_one_of_its_own_transaction() {
    let world = World::new().await;
    world.admitted(grant(ANN, "db")).await;
    merge(&world).await;
    let first = bobs_revoke();
    let second = bobs_revoke();
    let other = Member { request: grant(BOB, "db"), ..again(&second) };

    let answers = admit_all(&world.store(), &[first, second.clone(), again(&second), other], Terms::default()).await;

    let names: Vec<&str> = answers.iter().map(|answer| answer.as_ref().expect("an outcome").name()).collect();
    assert_eq!(names, ["admitted", "replayed", "replayed", "key_reused"]);
    assert_eq!(world.count("revoke_key").await, 1);
}

#[tokio::test]
async fn a_revoke_reads_again_if_the_met_revoke_no_longer_holds_the_access() {
    let (world, _) = with_waiting_revoke().await;
    let revoking = AdmitGroup { members: vec![bobs_revoke()], strict_targets: false };

    let outcomes = around(&world, &revoking, "admit.pin_read_access", revoke_and_grant_again(&world)).await;

    assert_eq!((outcomes[0].name(), world.count("revoke_key").await), ("admitted", 0));
}

#[tokio::test]
async fn a_new_revoke_does_not_meet_one_that_is_being_withdrawn() {
    for status in [AccessStatus::Revoking, AccessStatus::Failed] {
        let (world, first) = with_claimed_revoke(status).await;
        assert_eq!(replayed(&world.ask_as(bobs_revoke()).await), &first);
        let _ = world.run(&withdraw(&first)).await;
        let before = world.snapshot().await;

        let outcome = world.ask_as(bobs_revoke()).await;

        assert_eq!(outcome, AdmitOutcome::BindingHeld { status: Some(status), operation: Some(first) });
        assert_eq!(world.snapshot().await, before);
    }
}

#[tokio::test]
async fn the_key_of_a_refused_revoke_works_when_the_withdrawal_has_ended() {
    let (world, first) = with_claimed_revoke(AccessStatus::Failed).await;
    let _ = world.run(&withdraw(&first)).await;
    let member = bobs_revoke();
    assert_eq!(world.ask_as(member.clone()).await.name(), "binding_held");

    let _ = world.run(&CloseFailed { operation: first, actor: principal("sweep") }).await;

    assert_eq!(world.ask_as(again(&member)).await.name(), "admitted");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_revoke_reads_again_if_the_met_revoke_is_withdrawn_after_the_read() {
    for status in [AccessStatus::Revoking, AccessStatus::Failed] {
        let (world, first) = with_claimed_revoke(status).await;
        let revoking = AdmitGroup { members: vec![bobs_revoke()], strict_targets: false };

        let outcomes = around(&world, &revoking, "admit.pin_read_access", world.run(&withdraw(&first))).await;

        assert_eq!(outcomes, [AdmitOutcome::BindingHeld { status: Some(status), operation: Some(first) }]);
        assert_eq!(world.count("revoke_key").await, 0);
    }
}

#[tokio::test]
async fn a_repeated_key_tells_that_its_revoke_is_being_withdrawn() {
    let (world, first) = with_claimed_revoke(AccessStatus::Revoking).await;
    let member = bobs_revoke();
    let is_told = async || matches!(world.ask_as(again(&member)).await, AdmitOutcome::Replayed(met) if met.withdraw_requested);
    assert_eq!((is_told().await, is_told().await), (false, false));

    let _ = world.run(&withdraw(&first)).await;

    assert!(is_told().await);
}

#[tokio::test]
async fn an_open_proposal_does_not_hide_an_access_from_a_revoke() {
    let world = with_rules().await;
    world.admitted(grant(ANN, "db")).await;
    merge(&world).await;
    let proposing = AdmitGroup { members: vec![asking(&person(ANN), role(ANN, "reader", 24))], strict_targets: false };
    let outcomes = around(&world, &proposing, "admit.insert_new_proposals", world.admitted(revoke(ANN, "db"))).await;
    assert_eq!(outcomes[0].name(), "proposed");
    let first: OperationId = world.scalar("SELECT operation_id FROM binding", ()).await;

    assert_eq!(replayed(&world.ask_as(bobs_revoke()).await), &first);
}

#[tokio::test]
async fn two_copies_of_a_revoke_at_once_store_one_key() {
    let (world, first) = with_waiting_revoke().await;
    let member = bobs_revoke();
    let revoking = AdmitGroup { members: vec![again(&member)], strict_targets: false };

    let outcomes = around(&world, &revoking, "admit.pin_read_access", world.ask_as(member)).await;

    assert_eq!((replayed(&outcomes[0]), world.count("revoke_key").await), (&first, 1));
}

async fn outcomes_of_call(world: &World, items: &[Member]) -> Vec<&'static str> {
    let items: Vec<Member> = items.iter().map(again).collect();
    let answers = admit_all(&world.store(), &items, Terms { is_one_call: true, ..Terms::default() }).await;
    answers.iter().map(|answer| answer.as_ref().expect("an outcome").name()).collect()
}

#[tokio::test]
async fn a_proposal_and_its_end_overtake_the_earlier_items_of_their_calls() {
    let world = with_rules().await;
    let anns_grant = || asking(&person(ANN), role(ANN, "reader", 24));
    let anns_revoke = || asking(&person(ANN), revoke(ANN, "db"));

    let opening = [anns_revoke(), anns_grant()];
    for _ in 0..2 {
        assert_eq!(outcomes_of_call(&world, &opening).await, ["kept", "proposed"]);
    }

    let ending = [anns_grant(), anns_revoke()];
    for _ in 0..2 {
        assert_eq!(outcomes_of_call(&world, &ending).await, ["kept", "revoked_proposal"]);
    }
    assert_eq!(world.count("proposal").await, 1);
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_item_is_overtaken_under_a_linked_name() {
    let world = World::new().await;
    for name in [ANN, "owl42"] {
        world.sql("INSERT INTO person_name (name, spelled, person) VALUES (?, ?, ?)", (name, name, ANN)).await;
    }
    let call = [bobs_revoke(), asking(&operator(BOB), grant("owl42", "db"))];

    assert_eq!(outcomes_of_call(&world, &call).await, ["kept", "admitted"]);
    assert_eq!(outcomes_of_call(&world, &call).await, ["kept", "replayed"]);
}

#[tokio::test]
async fn single_calls_in_one_group_do_not_overtake_each_other() {
    let world = World::new().await;
    world.admitted(grant(ANN, "db")).await;

    let answers = admit_all(&world.store(), &[asking(&operator(BOB), grant(ANN, "db")), bobs_revoke()], Terms::default()).await;

    assert_eq!((answers[0].as_ref().expect("an outcome").name(), world.count("revoke_key").await), ("binding_held", 0));
}

#[tokio::test]
async fn a_dry_run_stores_no_key() {
    let (world, first) = with_waiting_revoke().await;

    let answers = admit_or_rehearse(&world.store(), &[bobs_revoke()], Terms::default(), true).await;

    assert_eq!(replayed(answers[0].as_ref().expect("an outcome")), &first);
    assert_eq!(world.count("revoke_key").await, 0);
}

#[tokio::test]
async fn a_key_is_purged_when_it_has_expired_and_its_revoke_has_ended() {
    let (world, _) = with_waiting_revoke().await;
    let purge = PurgeDated { dry_run: false };
    let _ = world.ask_as(bobs_revoke()).await;
    world.sql("UPDATE revoke_key SET expires_at = '2000-01-01'", ()).await;
    let _ = world.ask_as(bobs_revoke()).await;
    assert_eq!(world.run(&purge).await.idempotency, 0);

    merge(&world).await;

    assert_eq!(world.run(&purge).await.idempotency, 1);
    assert_eq!(world.count("revoke_key WHERE expires_at > CURRENT_TIMESTAMP(6)").await, 1);
}
