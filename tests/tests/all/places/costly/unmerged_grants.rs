//! An access has ended, and a new grant for it ends without a merge. Muster still knows how the access has ended.

use model::rules::Identity;
use muster_tests::rules::person;
use muster_tests::{revoke, with_role, withdraw};
use shared::transactions::sweep::purge::Purge;

use super::by_hand::{adopt_all, adopted, commit, edit, listed, problem, promoted, revert, team};
use crate::http::Api;
use crate::places::*;

async fn grant_and_withdraw(journey: &Journey, person: &str) {
    let grant = journey.world.admitted(with_role(person, "core", "writer")).await;
    let _ = journey.world.run(&withdraw(&grant)).await;
    assert_eq!(journey.status_of(&grant).await, "WITHDRAWN");
}

async fn purge(journey: &Journey) {
    journey.world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
    let _ = journey.world.run(&Purge).await;
}

#[tokio::test]
async fn a_past_expiry_leaves_another_role_in_a_file_that_comes_back() {
    let journey = promoted().await;
    commit(&journey, &[(CORE, None)]).await;
    grant_and_withdraw(&journey, "ann").await;
    journey.world.sql("UPDATE operation SET expires_at = created_at WHERE expires_at IS NOT NULL", ()).await;
    purge(&journey).await;

    edit(&journey, "ann: writer").await;
    assert_eq!(listed(&journey).await, ["ann core writer by dora?"]);
}

#[tokio::test]
async fn a_file_that_comes_back_has_its_expiry_again() {
    let journey = promoted().await;
    commit(&journey, &[(CORE, None)]).await;
    let end = ended(&journey, with_role("ann", "core", "admin")).await;
    assert!(end.starts_with("REJECTED"), "{end}");
    grant_and_withdraw(&journey, "ann").await;
    assert!(problem(&journey, "ends_without_file").await.contains("ann on core until 2098-01-01"));

    purge(&journey).await;
    edit(&journey, "ann: admin").await;
    assert_eq!(listed(&journey).await, ["ann core admin 2098 T-1 by dora?"]);
    expire(&journey, "ann").await;
    assert_eq!(listed(&journey).await, ["ann core reader"]);
    assert_agree(&journey).await;
}

#[tokio::test]
async fn adopt_confirms_the_removal_of_a_file() {
    let journey = promoted().await;
    commit(&journey, &[(CORE, None)]).await;
    grant_and_withdraw(&journey, "ann").await;

    assert_eq!(adopt_all(&journey).await["lost_ends"][0]["subject_id"], "ann");
    assert_eq!(problem(&journey, "ends_without_file").await, "");
}

#[tokio::test]
async fn the_revert_of_a_revoke_raises_the_alarm() {
    let journey = adopted("ann: reader, ben: reader").await;
    assert_eq!(ended(&journey, revoke("ben", "core")).await, "MERGED");
    grant_and_withdraw(&journey, "ben").await;

    revert(&journey, &[(CORE, Some(&team("ann: reader, ben: reader")))]).await;
    assert!(problem(&journey, "returned_entries").await.contains("ben on core"));
}

#[tokio::test]
async fn only_the_merge_of_a_new_access_delays_its_review() {
    let journey = adopted("ann: reader, ben: reader, cy: reader, dan: reader").await;
    assert_eq!(ended(&journey, revoke("cy", "core")).await, "MERGED");
    journey.world.age(100).await;
    assert_eq!(ended(&journey, with_role("cy", "core", "reader")).await, "MERGED");
    assert_eq!(ended(&journey, with_role("dan", "core", "writer")).await, "MERGED");

    commit(&journey, &[(CORE, None)]).await;
    grant_and_withdraw(&journey, "ann").await;
    let end = ended(&journey, with_role("ben", "core", "admin")).await;
    assert!(end.starts_with("REJECTED"), "{end}");
    edit(&journey, "ann: reader, ben: reader, cy: reader, dan: writer").await;

    journey.world.set_rules("rules: [{name: core, actions: revoke, targets: core, callers: everyone, review_every: 90d}]").await;
    let operator = Identity { is_operator: true, ..person("olga") };
    let answer = Api::of(&journey.world).call(&operator, "GET", "/reviews", None).await;
    let reviews = answer.body["reviews"].as_array().expect("a list");
    let due: Vec<_> = reviews.iter().filter_map(|review| review["access"]["subject_id"].as_str()).collect();
    assert_eq!(due, ["ann", "ben", "dan"]);
}
