//! A revoke is MERGED only if the branch has no entry of its access.

use std::time::Duration;

use local::gitlab::{PipelinePlan, PipelineStatus};
use model::request::Request;
use muster_tests::journey::Journey;
use muster_tests::logged::Lines;
use muster_tests::{admit, grant, request, revoke, with_role, withdraw};
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::transactions::admit::{AdmitOutcome, Terms};

use crate::places::{
    CORE, adopt, assert_agree, end_of, ended, expire, file, finish, grant_with, order, organization, push, set_places, teams, with_places,
};

const TEAM: &str = "reader:\n  - ben\n";
const OWN_FILE: &str = "access/db/ann.json";

fn revoke_by(change: Value) -> Request {
    request(&json!({ "subject_id": "ann", "target_key": "db", "action": "revoke", "change": change }))
}

async fn with_ann() -> Journey {
    let journey = with_places(teams(), &[(CORE, TEAM)]).await;
    assert_eq!(ended(&journey, with_role("ann", "core", "reader")).await, "MERGED");
    journey
}

#[tokio::test]
async fn a_revoke_ends_a_grant_that_waits_runs_or_has_failed() {
    for (state, end) in [("WAITING", "WITHDRAWN"), ("IN_BATCH", "MERGED"), ("FAILED", "CLOSED")] {
        let journey = Journey::new().await;
        let granted = journey.world.admitted(grant("ann", "db")).await;
        if state == "FAILED" {
            journey.forge.set_pipeline(PipelinePlan::fail(Duration::ZERO));
            finish(&journey).await;
            journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
        } else if state == "IN_BATCH" {
            journey.claimed().await;
        }
        assert_eq!(journey.status_of(&granted).await, state);
        let revoked = journey.world.admitted(revoke("ann", "db")).await;
        journey.world.assert_invariants().await;
        finish(&journey).await;
        assert_eq!([journey.status_of(&granted).await, journey.status_of(&revoked).await], [end, "MERGED"], "{state}");
        assert_eq!((journey.file_on_main(OWN_FILE), journey.binding_of("ann", "db").await.as_str()), (None, "CLOSED"), "{state}");
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_grant_stays_ended_if_its_revoke_is_withdrawn() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("ann", "db")).await;
    journey.claimed().await;
    let _ = journey.world.run(&withdraw(&journey.world.admitted(revoke("ann", "db")).await)).await;
    journey.world.assert_invariants().await;
    finish(&journey).await;
    journey.sweep().await;
    finish(&journey).await;
    assert_eq!((journey.file_on_main(OWN_FILE), journey.binding_of("ann", "db").await.as_str()), (None, "CLOSED"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_revoke_with_its_own_change_removes_the_access_or_is_rejected() {
    let journey = Journey::new().await;
    ended(&journey, grant("ann", "db")).await;
    let write = |path: &str| revoke_by(json!({ "files": [{ "path": path, "content": "left\n" }] }));
    assert!(ended(&journey, write(OWN_FILE)).await.starts_with("REJECTED entry_stays"));
    let as_operator = shared::transactions::admit::Member { is_operator: true, ..admit(write("access/db/ben.json")).member() };
    let adding = as_operator.operation.clone();
    let _ =
        shared::transactions::admit::admit_one(&journey.relay.store, as_operator, Terms::default()).await.expect("the database answers");
    finish(&journey).await;
    assert!(end_of(&journey, &adding).await.starts_with("REJECTED revoke_adds_access"));
    assert_eq!(ended(&journey, write("access/notes.txt")).await, "MERGED");
    assert_eq!((journey.file_on_main(OWN_FILE), file(&journey, "access/notes.txt").as_str()), (None, "left\n"));
    assert_agree(&journey).await;
}

#[tokio::test]
async fn a_revoke_follows_a_moved_file_or_tells_the_operators() {
    let journey = with_ann().await;
    let moved = [(CORE, None), ("groups/core.yaml", Some("reader:\n  - ben\n  - ann\n"))];
    journey.forge.push_as("dora", "main", &moved, "Move the teams").await.expect("a push");
    let (lines, _guard) = Lines::gathered();
    let refused = ended(&journey, revoke("ann", "core")).await;
    assert!(refused.starts_with("REJECTED entry_file_missing") && refused.contains(CORE), "{refused}");
    assert_eq!((lines.alarms("access_not_revoked").len(), journey.binding_of("ann", "core").await.as_str()), (1, "ACTIVE"));
    set_places(&journey, json!([{ "path": "groups/{target_key}.yaml", "at": ["{role}"] }])).await;
    assert_eq!((ended(&journey, revoke("ann", "core")).await, file(&journey, "groups/core.yaml")), ("MERGED".into(), TEAM.into()));
}

#[tokio::test]
async fn the_access_of_a_closed_target_needs_no_file() {
    let journey = with_ann().await;
    journey.forge.push_as("dora", "main", &[(CORE, None)], "The team has ended").await.expect("a push");
    order(&journey, "set_target", json!({ "target_key": "core", "closed": true })).await;
    assert!(ended(&journey, revoke("ann", "core")).await.starts_with("MERGED already_applied"));
}

#[tokio::test]
async fn a_revoke_removes_an_entry_that_the_present_layout_does_not_read() {
    let journey = with_ann().await;
    set_places(&journey, Value::Null).await;
    assert_eq!((ended(&journey, revoke("ann", "core")).await, file(&journey, CORE)), ("MERGED".into(), TEAM.into()));
}

#[tokio::test]
async fn an_entry_stays_while_another_access_needs_it() {
    let journey = Journey::new().await;
    push(&journey, &[("access/org.yaml", "members: [ben]\na: []\nb: []\n")]).await;
    for team in ["a", "b"] {
        let add = |list: &str| json!({ "path": "access/org.yaml", "at": [list], "add": "kim" });
        ended(&journey, grant_with("kim", team, json!({ "change": { "edits": [add("members"), add(team)] } }))).await;
    }
    for (team, left) in [("a", "members: [ben, kim]\na: []\nb: [kim]\n"), ("b", "members: [ben]\na: []\nb: []\n")] {
        assert_eq!((ended(&journey, revoke("kim", team)).await, file(&journey, "access/org.yaml")), ("MERGED".into(), left.into()));
    }
}

#[tokio::test]
async fn a_shared_entry_goes_if_all_its_accesses_are_revoked_in_one_batch() {
    let journey = Journey::new().await;
    push(&journey, &[("access/org.yaml", "members: [ben]\n")]).await;
    let joins = json!({ "change": { "edits": [{ "path": "access/org.yaml", "at": ["members"], "add": "kim" }] } });
    ended(&journey, grant_with("kim", "a", joins)).await;
    let both = json!([{ "path": "access/org.yaml", "at": ["members"], "add": "kim" }, { "path": "access/org.yaml", "at": ["b"], "set": 1, "was": null }]);
    let own = json!([{ "path": "access/org.yaml", "at": ["c"], "set": 1, "was": null }]);
    ended(&journey, grant_with("kim", "b", json!({ "change": { "edits": own } }))).await;
    // The claim does not know that the revoke behind this change removes the shared entry.
    journey.world.admitted(grant_with("kim", "b", json!({ "change": { "edits": both } }))).await;
    journey.claimed().await;
    order(&journey, "offboard", json!({ "subject_id": "kim" })).await;
    finish(&journey).await;
    assert_eq!(file(&journey, "access/org.yaml"), "members: [ben]\n");
}

#[tokio::test]
async fn a_grant_that_is_merged_after_its_revoke_is_revoked_again() {
    let journey = with_places(teams(), &[(CORE, TEAM)]).await;
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::ZERO));
    ended(&journey, with_role("ann", "core", "reader")).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    assert!(ended(&journey, revoke("ann", "core")).await.starts_with("MERGED already_applied"));
    let head = journey.forge.merge_requests().remove(0).sha;
    journey.forge.git(&["update-ref", "refs/heads/main", &head]).expect("a person merges the old commit");
    let first = model::ids::BatchId(journey.world.scalar("SELECT MIN(id) FROM merge_batch", ()).await);
    let batch = shared::read::settle::batch::find(&journey.relay.store, first).await.expect("the database answers").expect("a batch");
    pipeline::settlement::reconcile(&journey.relay.store, &batch, head, &[]).await.expect("the database answers");
    finish(&journey).await;
    assert_eq!((file(&journey, CORE), journey.binding_of("ann", "core").await), (TEAM.into(), "CLOSED".into()));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_sweep_does_not_undo_a_grant_that_never_merged() {
    let journey = Journey::new().await;
    let deletes = json!({ "change": { "files": [{ "path": "access/denied.txt", "delete": true }] } });
    journey.world.admitted(grant_with("ann", "db", deletes)).await;
    let _ = journey.world.run(&withdraw(&journey.world.admitted(revoke("ann", "db")).await)).await;
    assert_eq!(journey.sweep().await["problems"], json!([]));
    finish(&journey).await;
    assert_eq!((journey.binding_of("ann", "db").await.as_str(), journey.forge.merge_requests().len()), ("CLOSED", 0));
}

#[tokio::test]
async fn a_grant_does_not_add_a_required_access_that_must_not_stay() {
    let journey = with_places(organization(), &[("org.yaml", "members: [ben, kim]\n"), (CORE, "members: [ben]\n")]).await;
    adopt(&journey).await;
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::ZERO));
    let older = journey.world.admitted(grant("kim", "core")).await;
    finish(&journey).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    ended(&journey, revoke("kim", "org")).await;
    order(&journey, "recover", json!({ "operation_id": older, "to": "waiting" })).await;
    let temporary = ended(&journey, grant_with("lee", "core", json!({ "expires_at": "2099-01-01T00:00:00Z", "temporary": true }))).await;
    order(&journey, "set_target", json!({ "target_key": "org", "closed": true })).await;
    let ends = [end_of(&journey, &older).await, temporary, ended(&journey, grant("max", "core")).await];
    assert!(ends.iter().all(|end| end.starts_with("REJECTED requirement_refused")), "{ends:?}");
    assert_eq!(file(&journey, "org.yaml"), "members: [ben]\n");
}

#[tokio::test]
async fn required_and_dependent_accesses_are_recorded() {
    let journey = with_places(organization(), &[("org.yaml", "members: [ben]\n"), (CORE, "members: [ben]\n")]).await;
    adopt(&journey).await;
    ended(&journey, grant("kim", "core")).await;
    assert_eq!((file(&journey, "org.yaml"), journey.binding_of("kim", "org").await), ("members: [ben, kim]\n".into(), "ACTIVE".into()));
    ended(&journey, revoke("kim", "org")).await;
    assert_eq!((file(&journey, CORE), journey.binding_of("kim", "core").await), ("members: [ben]\n".into(), "CLOSED".into()));
    assert_agree(&journey).await;
}

#[tokio::test]
async fn a_revoke_wins_over_a_grant_of_the_same_batch_that_requires_its_access() {
    for is_revoke_first in [true, false] {
        let journey = with_places(organization(), &[("org.yaml", "members: [ben, kim]\n"), (CORE, "members: [ben]\n")]).await;
        adopt(&journey).await;
        let mut requests = [grant("kim", "core"), revoke("kim", "org")];
        if is_revoke_first {
            requests.reverse();
        }
        for request in requests {
            journey.world.admitted(request).await;
        }
        finish(&journey).await;
        assert_eq!([journey.binding_of("kim", "core").await, journey.binding_of("kim", "org").await], ["REJECTED", "CLOSED"]);
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn an_expiry_deletes_an_own_file_in_any_form() {
    let journey = Journey::new().await;
    ended(&journey, grant_with("ann@example.com", "db", json!({ "expires_at": "2099-01-01T00:00:00Z" }))).await;
    let paths = ["access/db/ann%40example.com.json", "access/db/ann@example.com.json"];
    push(&journey, &paths.map(|path| (path, "{\n\t\"subject_id\": \"ann@example.com\"\n}\n"))).await;
    expire(&journey, "ann@example.com").await;
    assert_eq!(
        (paths.map(|path| journey.file_on_main(path)), journey.binding_of("ann@example.com", "db").await),
        ([None, None], "CLOSED".into())
    );
}

#[tokio::test]
async fn a_revoke_without_an_entry_says_where_it_looked() {
    let journey = with_ann().await;
    push(&journey, &[(CORE, "reader:\n  - ben\n  - ann.smith\n")]).await;
    let said = ended(&journey, revoke("ann", "core")).await;
    assert!(said.starts_with("MERGED already_applied: nothing to remove: the entry was not found in teams/core.yaml"), "{said}");
    journey.sweep().await;
    assert!(journey.published.bodies().iter().any(|event| event.to_string().contains("not found in teams/core.yaml")));
}

#[tokio::test]
async fn a_revoke_fails_if_the_merge_has_another_entry_of_its_access() {
    let team = |admin: &str, reader: &str| format!("admin: [{admin}]\n# a\n# b\n# c\n# d\nreader: [{reader}]\n");
    let journey = with_places(teams(), &[(CORE, &team("dan", "ann, ben"))]).await;
    adopt(&journey).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let revoked = journey.world.admitted(revoke("ann", "core")).await;
    journey.world.admitted(revoke("ben", "core")).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    push(&journey, &[(CORE, &team("dan, ann", "ann, ben"))]).await;
    journey.forge.end_pipeline(journey.forge.merge_requests()[0].pipeline.as_ref().expect("a pipeline").id, PipelineStatus::Success);
    journey.settle_until(batch, Progress::Succeeded).await;
    assert!(end_of(&journey, &revoked).await.starts_with("FAILED merged_other_content"));
    assert_eq!(journey.binding_of("ben", "core").await, "CLOSED");
}

#[tokio::test]
async fn after_a_revert_adopt_lets_the_same_request_work_again() {
    let journey = with_ann().await;
    let granted = file(&journey, CORE);
    for (reverted, again, result) in
        [(TEAM, with_role("ann", "core", "reader"), granted.as_str()), (granted.as_str(), revoke("ann", "core"), TEAM)]
    {
        if again.action == model::state::Action::Revoke {
            ended(&journey, again.clone()).await;
        }
        push(&journey, &[(CORE, reverted)]).await;
        assert!(matches!(journey.world.run(&admit(again.clone())).await, AdmitOutcome::BindingHeld { .. }));
        adopt(&journey).await;
        assert_eq!((ended(&journey, again).await, file(&journey, CORE)), ("MERGED".into(), result.into()));
    }
}
