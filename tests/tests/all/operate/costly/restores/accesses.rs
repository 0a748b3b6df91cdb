//! A restored database reads the grants, revokes and expiries of its lost commits.

use std::time::Duration;

use local::gitlab::{PipelinePlan, SquashOption};
use model::moment::Moment;
use model::request::Request;
use shared::read::access::access_list::{AccessFilter, When, accesses};
use shared::read::view::Page;

use super::*;
use crate::places::{CORE, grant_with, teams, with_places};

const END: &str = "2098-01-01T00:00:00Z";

async fn team() -> Journey {
    let journey = with_places(teams(), &[(CORE, "reader: [dana, omar]\nadmin: [ben]\n")]).await;
    adopt(&journey).await;
    journey
}

async fn adopt(journey: &Journey) {
    let answer = order(journey, "adopt", json!({ "partition": "default" })).await;
    assert_ne!(answer["outcome"], "refused", "{answer}");
}

fn admin_for_a_time(person: &str) -> Request {
    grant_with(person, "core", json!({ "attributes": { "role": "admin" }, "expires_at": END, "temporary": true }))
}

fn reader_until(person: &str, end: &str) -> Request {
    grant_with(person, "core", json!({ "attributes": { "role": "reader" }, "expires_at": end }))
}

async fn expiry_of(journey: &Journey, person: &str) -> Option<Moment> {
    journey.world.scalar("SELECT expires_at FROM binding WHERE subject_id = ?", (person,)).await
}

async fn expire_all(journey: &Journey) {
    journey.world.sql("UPDATE binding SET expires_at = created_at WHERE expires_at IS NOT NULL", ()).await;
    journey.sweep().await;
    finish(journey).await;
}

async fn listed_at(journey: &Journey, at: Moment) -> Vec<String> {
    let filter = AccessFilter { when: When::At(at), ..AccessFilter::default() };
    let listed = accesses(&journey.relay.store, &filter, &Page { after: None, limit: 10 }).await.expect("an answer");
    listed.items.iter().map(|access| access.subject_id.to_string()).collect()
}

async fn now(journey: &Journey) -> Moment {
    journey.world.scalar("SELECT CURRENT_TIMESTAMP(6)", ()).await
}

#[tokio::test]
async fn lost_grants_expire_and_the_past_has_them_from_their_commits() {
    let journey = team().await;
    journey.sweep().await;
    let copy = backup(&journey.world).await;
    let backed_up_at: Moment = copy.scalar("SELECT read_at FROM branch_position", ()).await;
    land(&journey, admin_for_a_time("omar")).await;
    land(&journey, reader_until("kim", END)).await;
    land(&journey, with_role("lee", "core", "reader")).await;
    land(&journey, revoke("dana", "core")).await;
    let restored_at = now(&journey).await;

    let journey = restore(journey, copy).await;
    assert_eq!(listed_at(&journey, backed_up_at).await, ["ben", "dana", "omar"]);
    assert_eq!(listed_at(&journey, restored_at).await, ["ben", "kim", "lee", "omar"]);
    assert_eq!(journey.world.count("hand_edit").await, 0, "no person has edited an entry");
    adopt(&journey).await;
    assert_eq!((resume(&journey).await, expiry_of(&journey, "omar").await), (Vec::new(), Moment::parse(END).ok()));

    expire_all(&journey).await;
    assert_eq!(file(&journey, CORE), "reader: [lee, omar]\nadmin: [ben]\n");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_trailer_makes_no_access_longer_and_brings_back_no_role_that_a_person_has_taken() {
    let journey = team().await;
    land(&journey, reader_until("kim", "2097-01-01T00:00:00Z")).await;
    let copy = backup(&journey.world).await;
    land(&journey, grant_with("kim", "core", json!({ "attributes": { "role": "admin" }, "expires_at": END }))).await;
    push(&journey, &[(CORE, "reader: [ben, dana, omar]\nadmin: [kim]\n")]).await;
    journey.sweep().await;
    land(&journey, admin_for_a_time("ben")).await;

    let journey = restore(journey, copy).await;
    assert_eq!(expiry_of(&journey, "kim").await, Moment::parse("2097-01-01T00:00:00Z").ok());
    let named = resume(&journey).await;
    assert!(named.len() == 1 && named[0].contains("gave kim access to core until 2098-01-01"), "{named:?}");
    expire_all(&journey).await;
    let text = file(&journey, CORE);
    assert!(text.lines().any(|line| line.starts_with("reader") && line.contains("ben")) && !text.contains("kim"), "{text}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_grant_that_waits_in_the_backup_does_not_undo_a_lost_revoke() {
    let journey = team().await;
    land(&journey, with_role("kim", "core", "reader")).await;
    let waiting = journey.world.admitted(with_role("lee", "core", "reader")).await;
    let copy = backup(&journey.world).await;
    finish(&journey).await;
    land(&journey, revoke("lee", "core")).await;

    let journey = restore(journey, copy).await;
    resume(&journey).await;
    finish(&journey).await;
    assert_eq!((journey.status_of(&waiting).await.as_str(), file(&journey, CORE).contains("lee")), ("WITHDRAWN", false));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn doctor_and_resume_name_a_grant_whose_trailers_a_squash_has_dropped() {
    let journey = team().await;
    land(&journey, with_role("lee", "core", "reader")).await;
    let copy = backup(&journey.world).await;
    land(&journey, with_role("kim", "core", "reader")).await;

    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3_600)));
    journey.world.admitted(admin_for_a_time("omar")).await;
    journey.claimed().await;
    journey.forge.set_knobs(|knobs| knobs.project.squash_option = SquashOption::Always);
    let iid = journey.forge.merge_requests().last().expect("a merge request").iid;
    assert!(journey.forge.merge_as(iid, "dora").await.expect("an answer"));
    let squash = journey.forge.git(&["rev-parse", "main"]).expect("a commit");

    let journey = restore(journey, copy).await;
    let named = format!("commit {} gave omar access to core", squash.trim());
    let examined = lost(&journey).await;
    assert!(examined.len() == 2 && examined[1].starts_with(&named), "{examined:?}");
    assert_eq!(resume(&journey).await, examined[1..]);
}

#[tokio::test]
async fn an_expiry_is_recorded_or_named_if_the_backup_has_an_open_batch_for_its_access() {
    let journey = team().await;
    journey.sweep().await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3_600)));
    journey.world.admitted(with_role("kim", "core", "reader")).await;
    journey.claimed().await;
    let copy = backup(&journey.world).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(50)));
    let iid = journey.forge.merge_requests()[0].iid;
    assert!(journey.forge.merge_as(iid, "dora").await.expect("an answer"));
    finish(&journey).await;
    land(&journey, admin_for_a_time("kim")).await;

    let journey = with_database(journey, copy).0;
    pipeline::branch::follow_all(&journey.relay).await;
    finish(&journey).await;
    let named = resume(&journey).await;
    let is_named = named.iter().any(|gap| gap.contains("gave kim access to core until 2098-01-01"));
    assert!(is_named || expiry_of(&journey, "kim").await == Moment::parse(END).ok(), "{named:?}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_offboard_during_the_reading_keeps_the_time_of_a_lost_revoke() {
    let journey = team().await;
    let copy = backup(&journey.world).await;
    land(&journey, revoke("dana", "core")).await;
    let restored_at = now(&journey).await;
    journey.forge.inject(local::gitlab::Fault::broken("GET", "/merge_requests/1").times(1_000));
    let journey = restore(journey, copy).await;

    journey.forge.clear_faults();
    order(&journey, "offboard", json!({ "subject_id": "dana" })).await;
    assert_eq!(listed_at(&journey, restored_at).await, ["ben", "omar"]);
}
