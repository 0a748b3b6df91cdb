//! A person has a new login, and a colleague renames the entries by hand.

use muster_tests::probes::{At, Pause};
use muster_tests::rules::{asking, operator};
use muster_tests::{grant, revoke};
use pipeline::branch::follow_all;
use shared::transactions::admit::{AdmitOutcome, Terms, admit_one};

use super::costly::by_hand;
use super::*;

const END: &str = "2097-01-01T00:00:00Z";

async fn link(journey: &Journey) -> Value {
    let linked = order(journey, "link", json!({ "subject_id": "kim-old", "other_names": ["kim-new"], "is_one_person": true })).await;
    assert_eq!(linked["outcome"], "done", "{linked}");
    linked
}

async fn renamed() -> Journey {
    let journey = with_places(teams(), &[(CORE, "reader: [ann]\n")]).await;
    let granted = grant_with("kim-old", "core", json!({ "attributes": { "role": "reader" }, "expires_at": END }));
    assert_eq!(ended(&journey, granted).await, "MERGED");
    push(&journey, &[(CORE, "reader: [ann, kim-new]\n")]).await;
    journey
}

async fn adopt_and_end(journey: &Journey) {
    assert_eq!(order(journey, "adopt", json!({ "partition": "default", "end_at_most": 1 })).await["ended"]["count"], 1);
}

#[tokio::test]
async fn an_expiry_removes_a_renamed_entry() {
    let journey = renamed().await;
    link(&journey).await;
    expire(&journey, "kim-old").await;
    assert_eq!(file(&journey, CORE), "reader: [ann]\n");
}

#[tokio::test]
async fn a_revoke_ends_the_entries_and_accesses_of_all_names_and_what_requires_them() {
    let files = [("org.yaml", "members: [ann, kim-old, Kim-New]\n"), (CORE, "members: [ann, kim-new]\n")];
    let journey = with_places(organization(), &files).await;
    adopt(&journey).await;
    link(&journey).await;
    assert_eq!(ended(&journey, revoke("kim-old", "org")).await, "MERGED");
    assert_eq!([file(&journey, "org.yaml"), file(&journey, CORE)], ["members: [ann]\n"; 2]);
    assert_agree(&journey).await;
}

#[tokio::test]
async fn a_linked_access_ends_although_its_revoke_is_rejected() {
    for is_read_first in [false, true] {
        let journey = with_places(teams(), &[(CORE, "reader: [ann, kim-old, kim-new]\n")]).await;
        adopt(&journey).await;
        link(&journey).await;
        journey.world.admitted(revoke("kim-old", "core")).await;
        journey.settle_until(journey.claimed().await, pipeline::settlement::Progress::Succeeded).await;
        if is_read_first {
            pipeline::branch::follow_all(&journey.relay).await;
        }

        // Muster's own revoke for the other name shares this batch.
        journey.forge.set_pipeline(local::gitlab::PipelinePlan::Hang);
        journey.world.admitted(grant_with("ben", "core", json!({ "attributes": { "role": "reader" } }))).await;
        let batch = journey.claimed().await;
        journey.forge.close_as(2, "dave").await.expect("closed");
        journey.settle_until(batch, pipeline::settlement::Progress::Failed).await;
        assert_eq!(journey.world.count("operation WHERE subject_id = 'kim-new' AND code = 'closed_by_person'").await, 1);

        pipeline::branch::follow_all(&journey.relay).await;
        assert_eq!(file(&journey, CORE), "reader: [ann]\n");
        assert_eq!(journey.world.rows::<String>("SELECT CONCAT_WS(' ', kind, commit_sha, author) FROM hand_edit", ()).await, [""; 0]);
        assert_eq!([journey.binding_of("kim-new", "core").await, journey.binding_of("ann", "core").await], ["CLOSED", "ACTIVE"]);
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn a_removal_after_a_rejected_revoke_of_muster_keeps_its_author() {
    let journey = by_hand::adopted("ann: reader, kim: reader").await;
    journey.forge.set_pipeline(local::gitlab::PipelinePlan::Hang);
    let rejected = journey.world.admitted(revoke("kim", "core")).await;
    let batch = journey.claimed().await;
    journey.forge.close_as(1, "dave").await.expect("closed");
    journey.settle_until(batch, pipeline::settlement::Progress::Failed).await;
    // As after a late merge.
    journey.world.sql("UPDATE operation SET requested_by = 'muster' WHERE operation_id = ?", (&rejected,)).await;

    by_hand::edit(&journey, "ann: reader").await;
    assert_eq!(journey.binding_of("kim", "core").await, "CLOSED");
    assert_eq!(journey.world.rows::<String>("SELECT author FROM hand_edit", ()).await, ["dora"]);
}

#[tokio::test]
async fn a_revoke_deletes_the_file_of_a_linked_name_and_wins_against_its_grant() {
    let journey = Journey::new().await;
    push(&journey, &["access/db/kim-old.json", "access/db/kim-new.json", "access/wiki/kim-old.json"].map(|path| (path, "{}\n"))).await;
    adopt(&journey).await;
    let granted = journey.world.admitted(grant("kim-new", "wiki")).await;
    link(&journey).await;
    journey.world.admitted(revoke("kim-old", "wiki")).await;
    assert_eq!(ended(&journey, revoke("kim-old", "db")).await, "MERGED");
    assert!(end_of(&journey, &granted).await.starts_with("REJECTED contradicted"));
    assert_eq!(journey.binding_of("kim-new", "db").await, "CLOSED");
    assert_agree(&journey).await;
}

#[tokio::test]
async fn a_link_does_not_change_a_batch_that_is_rendered() {
    let journey = with_places(teams(), &[(CORE, "reader: [kim-old, kim-new]\n")]).await;
    adopt(&journey).await;
    let revoked = journey.world.admitted(revoke("kim-old", "core")).await;
    journey.claimed().await;
    link(&journey).await;
    finish(&journey).await;
    assert_eq!([end_of(&journey, &revoked).await, file(&journey, CORE)], ["MERGED", "reader: [kim-new]\n"]);
    assert_agree(&journey).await;
}

#[tokio::test]
async fn a_temporary_role_of_a_renamed_entry_ends_and_the_earlier_role_returns() {
    let journey = with_places(teams(), &[(CORE, "reader: [ann, kim-old]\nadmin: [ben]\n")]).await;
    adopt(&journey).await;
    let raised = grant_with("kim-old", "core", json!({ "attributes": { "role": "admin" }, "expires_at": END, "temporary": true }));
    assert_eq!(ended(&journey, raised).await, "MERGED");
    push(&journey, &[(CORE, "reader: [ann]\nadmin: [ben, kim-new]\n")]).await;
    link(&journey).await;
    adopt(&journey).await;
    expire(&journey, "kim-new").await;
    assert_eq!(file(&journey, CORE), "reader: [ann, kim-new]\nadmin: [ben]\n");
    assert_agree(&journey).await;
}

/// The admission has chosen the old name, and then the reader of the branch gives the access to the new one.
#[tokio::test]
async fn a_grant_during_the_read_of_a_rename_adds_no_second_entry() {
    let journey = with_places(teams(), &[(CORE, "reader: [ann, kim-old]\nadmin: [ben]\n")]).await;
    adopt(&journey).await;
    link(&journey).await;
    push(&journey, &[(CORE, "reader: [ann, kim-new]\nadmin: [ben]\n")]).await;

    let raising = || asking(&operator("ben"), grant_with("kim-new", "core", json!({ "attributes": { "role": "admin" } })));
    // The first read is the short one for a new access, which lacks this statement.
    let second_read = Pause::new("admit", At::Named("admit.read_targets"));
    let store = journey.world.store_probed(second_read.clone());
    let reader = async {
        second_read.reached().await;
        follow_all(&journey.relay).await;
        second_read.release();
    };
    let (outcome, ()) = tokio::join!(admit_one(&store, raising(), Terms::default()), reader);
    assert!(matches!(outcome, Ok(AdmitOutcome::Preempted)), "{outcome:?}");

    let again = admit_one(&journey.relay.store, raising(), Terms::default()).await;
    assert!(matches!(again, Ok(AdmitOutcome::Admitted(_))), "{again:?}");
    finish(&journey).await;
    assert_eq!(file(&journey, CORE), "reader: [ann]\nadmin: [ben, kim-new]\n");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_login_that_is_renamed_to_a_linked_one_raises_no_alarm() {
    let journey = with_places(teams(), &[(CORE, "reader: [ann]\n")]).await;
    adopt(&journey).await;
    ended(&journey, grant_with("kim-old", "core", json!({ "attributes": { "role": "reader" }, "expires_at": END }))).await;
    link(&journey).await;
    by_hand::commit(&journey, &[(CORE, Some("reader: [ann, kim-new, ben]\n"))]).await;

    assert_eq!(journey.world.count("binding WHERE subject_id = 'kim-new' AND expires_at = '2097-01-01'").await, 1);
    for check in ["ends_without_entry", "ends_without_file"] {
        assert_eq!(by_hand::problem(&journey, check).await, "");
    }
    let done = adopt(&journey).await;
    assert_eq!((&done["absent"]["count"], &done["lost_ends"]), (&json!(0), &Value::Null), "{done}");
    assert_agree(&journey).await;
}

#[tokio::test]
async fn a_revoked_access_that_returns_under_a_linked_name_raises_the_alarm() {
    let journey = with_places(teams(), &[(CORE, "reader: [ann, kim-old]\n")]).await;
    adopt(&journey).await;
    link(&journey).await;
    assert_eq!(ended(&journey, revoke("kim-old", "core")).await, "MERGED");

    by_hand::commit(&journey, &[(CORE, Some("reader: [ann, kim-new]\n"))]).await;
    assert!(by_hand::problem(&journey, "returned_entries").await.contains("kim-new on core"));
}

#[tokio::test]
async fn a_link_after_the_adoption_brings_the_end_back() {
    let journey = renamed().await;
    adopt_and_end(&journey).await;
    assert_eq!(link(&journey).await["kept_ends"][0]["is_requested"], true);
    finish(&journey).await;
    assert_eq!(journey.world.count("binding WHERE subject_id = 'kim-new' AND expires_at = '2097-01-01'").await, 1);
    assert_eq!(file(&journey, CORE), "reader: [ann, kim-new]\n");
    assert_agree(&journey).await;
}

#[tokio::test]
async fn offboard_reports_a_probable_login_and_a_target_of_another_partition() {
    let journey = with_places(teams(), &[(CORE, "reader: [kim, kim@x.org]\n")]).await;
    adopt(&journey).await;
    journey.forge.git(&["branch", "infra", "main"]).expect("a branch");
    let infra =
        json!({ "partition": "infra", "project": "acme/access", "target_branch": "infra", "places": teams(), "allowed_prefixes": [""] });
    assert_eq!(order(&journey, "set_partition", infra).await["outcome"], "done");
    for dry_run in [true, false] {
        let answer = order(&journey, "offboard", json!({ "subject_id": "kim@x.org", "dry_run": dry_run })).await;
        assert!(answer["probable"][0]["name"] == "kim" && answer["refused"].to_string().contains("such as infra-"), "{answer}");
        assert_eq!(journey.world.count("operation WHERE status = 1").await, u64::from(!dry_run));
    }
}
