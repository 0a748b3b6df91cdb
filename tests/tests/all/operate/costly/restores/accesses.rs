//! A restored database reads the grants, revokes and expiries of its lost commits.

use std::time::Duration;

use local::gitlab::{PipelinePlan, SquashOption};
use model::ids::Principal;
use model::moment::Moment;
use model::request::Request;
use model::state::HandChange;
use shared::read::access::access_list::{AccessFilter, When, accesses};
use shared::read::access::recorded;
use shared::read::view::Page;
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw};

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

/// The forge refuses these calls for a long time. The position must stay until it answers them.
async fn restore_behind_fault(journey: Journey, copy: World, calls: &str) -> Journey {
    let journey = with_database(journey, copy).0;
    let position = async || journey.world.scalar::<String>("SELECT head_sha FROM branch_position", ()).await;
    let before = position().await;
    journey.forge.inject(local::gitlab::Fault::broken("GET", calls).times(1_000));
    for _ in 0..4 {
        assert!(journey.sweep().await["problems"].to_string().contains("could not be read"));
        journey.world.sql("UPDATE branch_position SET failing_since = failing_since - INTERVAL 1 HOUR", ()).await;
    }
    assert_eq!(position().await, before);

    journey.forge.clear_faults();
    journey.sweep().await;
    assert_eq!(pauses(&journey).await, 1);
    journey
}

#[tokio::test]
async fn the_reader_waits_for_a_list_of_commits_that_has_lost_batches() {
    let journey = team().await;
    let start = crate::sweep::branches::follow(&journey).await;
    let copy = backup(&journey.world).await;
    land(&journey, admin_for_a_time("omar")).await;

    let journey = restore_behind_fault(journey, copy, &format!("ref_name={start}..")).await;
    assert_eq!((resume(&journey).await, expiry_of(&journey, "omar").await), (Vec::new(), Moment::parse(END).ok()));
}

#[tokio::test]
async fn a_withdrawn_revoke_does_not_take_a_lost_expiry_with_it() {
    let journey = team().await;
    let copy = backup(&journey.world).await;
    land(&journey, admin_for_a_time("omar")).await;
    let open = copy.admitted(revoke("omar", "core")).await;

    let journey = restore(journey, copy).await;
    let refused = order(&journey, "resume", json!({ "partition": "default" })).await;
    assert!(refused["outcome"] == "refused" && refused.to_string().contains(&format!("muster withdraw {open}")), "{refused}");

    let withdraw = Withdraw { operation: open, actor: Principal::muster(), ending: WaitingEnd::Withdrawn };
    let _ = journey.world.run(&withdraw).await;
    resume(&journey).await;
    assert_eq!(expiry_of(&journey, "omar").await, Moment::parse(END).ok());
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn resume_sets_a_postponed_expiry_behind_a_thousand_commits() {
    let journey = team().await;
    let copy = backup(&journey.world).await;
    land(&journey, admin_for_a_time("omar")).await;
    forge::add_empty_commits(journey.forge.repository(), "main^0", 1_050);
    let open = copy.admitted(revoke("omar", "core")).await;

    let journey = restore(journey, copy).await;
    let refused = order(&journey, "resume", json!({ "partition": "default" })).await;
    assert!(refused["outcome"] == "refused" && refused.to_string().contains(&format!("muster withdraw {open}")), "{refused}");

    let withdraw = Withdraw { operation: open, actor: Principal::muster(), ending: WaitingEnd::Withdrawn };
    let _ = journey.world.run(&withdraw).await;
    resume(&journey).await;
    assert_eq!(expiry_of(&journey, "omar").await, Moment::parse(END).ok());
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
async fn a_trailer_extends_no_access_and_returns_no_role_that_a_person_has_taken() {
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
async fn a_squash_without_trailers_alone_pauses_and_keeps_its_expiry() {
    let journey = team().await;
    land(&journey, with_role("lee", "core", "reader")).await;
    let copy = backup(&journey.world).await;

    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3_600)));
    journey.world.admitted(admin_for_a_time("omar")).await;
    journey.claimed().await;
    journey.forge.set_knobs(|knobs| knobs.project.squash_option = SquashOption::Always);
    let iid = journey.forge.merge_requests().last().expect("a merge request").iid;
    assert!(journey.forge.merge_as(iid, "dora").await.expect("an answer"));
    assert!(!last_message(&journey).contains("Muster-Batch"));
    journey.sweep().await;
    assert_eq!(pauses(&journey).await, 0, "this database knows the batch");

    let journey = restore_behind_fault(journey, copy, "state=merged").await;
    assert_eq!(lost(&journey).await.len(), 1);
    assert_eq!((resume(&journey).await, expiry_of(&journey, "omar").await), (Vec::new(), Moment::parse(END).ok()));
}

#[tokio::test]
async fn doctor_and_resume_name_a_grant_whose_seal_is_wrong() {
    let journey = team().await;
    journey.sweep().await;
    let copy = backup(&journey.world).await;
    copy.sql("REPLACE INTO seal_key (id, secret) VALUES (1, 'other')", ()).await;
    land(&journey, admin_for_a_time("omar")).await;
    let commit = journey.forge.git(&["rev-parse", "main"]).expect("a commit");

    let journey = restore(journey, copy).await;
    let examined = lost(&journey).await;
    let named = format!("commit {} gave omar access to core, which now expires at 2098-01-01", commit.trim());
    assert!(examined.len() == 3 && examined[1].starts_with(&named) && examined[2].contains("their seal is wrong"), "{examined:?}");
    assert_eq!(resume(&journey).await, examined[1..]);
    expire_all(&journey).await;
    assert!(!file(&journey, CORE).contains("omar"), "no earlier role returns");
}

#[tokio::test]
async fn resume_sets_an_expiry_after_the_open_batch_of_the_backup_has_ended() {
    let journey = team().await;
    journey.sweep().await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3_600)));
    journey.world.admitted(with_role("kim", "core", "reader")).await;
    let batch = journey.claimed().await;
    let copy = backup(&journey.world).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(50)));
    let iid = journey.forge.merge_requests()[0].iid;
    assert!(journey.forge.merge_as(iid, "dora").await.expect("an answer"));
    finish(&journey).await;
    land(&journey, admin_for_a_time("kim")).await;

    let journey = with_database(journey, copy).0;
    pipeline::branch::follow_all(&journey.relay).await;
    let refused = order(&journey, "resume", json!({ "partition": "default" })).await;
    assert!(refused["outcome"] == "refused" && refused.to_string().contains("the lost expiry of kim on core"), "{refused}");

    journey.settle_until(batch, pipeline::settlement::Progress::Succeeded).await;
    let named = resume(&journey).await;
    assert!(named.iter().any(|gap| gap.contains("gave kim access to core until 2098-01-01")), "{named:?}");
    assert_eq!(expiry_of(&journey, "kim").await, Moment::parse(END).ok());
    expire_all(&journey).await;
    assert!(!file(&journey, CORE).contains("kim"), "{}", file(&journey, CORE));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_new_revoke_yields_to_a_lost_one_unless_the_entry_is_back() {
    let journey = team().await;
    let copy = backup(&journey.world).await;
    land(&journey, revoke("dana", "core")).await;
    land(&journey, revoke("omar", "core")).await;
    land(&journey, with_role("omar", "core", "reader")).await;
    push(&journey, &[(CORE, "reader: [omar]\nadmin: []\n")]).await;
    let restored_at = now(&journey).await;
    copy.admitted(revoke("ben", "core")).await;
    let (needless, needed) = (copy.admitted(revoke("dana", "core")).await, copy.admitted(revoke("omar", "core")).await);

    let journey = restore(journey, copy).await;
    assert_eq!(listed_at(&journey, restored_at).await, ["omar"]);
    let named = resume(&journey).await;
    assert!(named.len() == 2 && named.iter().all(|gap| gap.contains("changed the access of omar to core")), "{named:?}");
    finish(&journey).await;
    assert_eq!([journey.status_of(&needless).await, journey.status_of(&needed).await], ["WITHDRAWN", "MERGED"]);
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

#[tokio::test]
async fn an_entry_returns_after_a_lost_revoke_only_if_a_person_adds_it() {
    let journey = team().await;
    let copy = backup(&journey.world).await;
    land(&journey, revoke("dana", "core")).await;
    land(&journey, revoke("omar", "core")).await;
    land(&journey, with_role("omar", "core", "reader")).await;

    let journey = restore(journey, copy).await;
    assert_eq!(resume(&journey).await, [""; 0]);
    push(&journey, &[(CORE, "reader: [dana, omar]\nadmin: [ben]\n")]).await;
    journey.sweep().await;
    let returned = recorded::unconfirmed(&journey.relay.store, HandChange::Returned).await.expect("an answer");
    assert_eq!(Vec::from_iter(returned.iter().map(|access| access.row.subject_id.as_str())), ["dana"]);
    journey.world.assert_invariants().await;
}
