//! `offboard` ends every access of a person.

use std::time::Duration;

use local::gitlab::{Fault, PipelinePlan};
use muster_tests::journey::{self, Journey, stop_at};
use muster_tests::probes::{At, Pause};
use muster_tests::{World, grant, request, revoke};
use pipeline::relay::Relay;
use serde_json::json;

use super::{CORE, assert_agree, ended, file, finish, order, organization, teams, with_places};

#[tokio::test]
async fn offboard_removes_recorded_and_unrecorded_entries_in_one_commit() {
    let empty = "members: [ben]\n";
    let teams = ["hand", "failed", "waiting", "stuck"].map(|name| format!("teams/{name}.yaml"));
    let mut files = vec![("org.yaml", "members: [ben, Kim]\nowner: kim\n"), (CORE, empty), (&teams[0], "members: [kim, ben]\n")];
    files.extend(teams[1..].iter().map(|path| (path.as_str(), empty)));
    let journey = with_places(organization(), &files).await;
    for team in ["core", "stuck"] {
        journey.world.admitted(grant("kim", team)).await;
    }
    finish(&journey).await;
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::ZERO));
    for request in [grant("kim", "failed"), revoke("kim", "stuck")] {
        assert!(ended(&journey, request).await.starts_with("FAILED"));
    }
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    journey.world.admitted(grant("kim", "waiting")).await;

    let before = journey.world.snapshot().await;
    let commits = journey.forge.merge_requests().len();
    let rehearsed = order(&journey, "offboard", json!({ "subject_id": "KIM", "dry_run": true })).await;
    assert_eq!(journey.world.snapshot().await, before, "a dry run wrote something");
    let done = order(&journey, "offboard", json!({ "subject_id": "KIM" })).await;
    for (answer, outcome) in [(rehearsed, "dry_run"), (done, "done")] {
        let count = |name: &str| answer[name].as_array().map(Vec::len);
        assert_eq!(
            (&answer["outcome"], count("requests"), count("entries"), count("refused")),
            (&json!(outcome), Some(6), Some(4), Some(0))
        );
    }
    finish(&journey).await;
    assert_eq!(journey.forge.merge_requests().len(), commits + 1);
    assert!(teams.iter().all(|path| file(&journey, path) == empty) && file(&journey, CORE) == empty);
    assert_eq!(journey.world.count("binding WHERE status <> 6").await, 0);

    let left = order(&journey, "offboard", json!({ "subject_id": "kim", "dry_run": true })).await;
    let mention = json!([{ "partition": "default", "path": "org.yaml", "line": 2, "text": "owner: kim" }]);
    assert_eq!((&left["outcome"], &left["entries"], &left["mentions"]), (&json!("already"), &json!([]), &mention));
    super::adopt(&journey).await;
    assert_agree(&journey).await;
}

#[tokio::test]
async fn offboard_does_not_count_a_revoke_that_is_being_withdrawn() {
    let journey = with_places(organization(), &[("org.yaml", "members: [ben]\n")]).await;
    assert_eq!(ended(&journey, grant("kim", "org")).await, "MERGED");
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3_600)));
    let first = journey.world.admitted(revoke("kim", "org")).await;
    journey.claimed().await;
    let _ = journey.world.run(&muster_tests::withdraw(&first)).await;

    let answer = order(&journey, "offboard", json!({ "subject_id": "kim" })).await;

    let why = format!("org: its revoke {first} is being withdrawn; run `muster offboard` again in a minute");
    assert_eq!((&answer["requests"], &answer["transient"]), (&json!([]), &json!([why])), "{answer}");

    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    journey.round().await;
    finish(&journey).await;
    order(&journey, "offboard", json!({ "subject_id": "kim" })).await;
    finish(&journey).await;
    assert_eq!(file(&journey, "org.yaml"), "members: [ben]\n");
}

#[tokio::test]
async fn offboard_removes_the_rest_if_a_file_or_a_partition_cannot_be_read() {
    let mut places = organization();
    places.as_array_mut().expect("a list").push(json!({ "path": "more/*.yaml", "at": ["{target_key}"] }));
    let listed = "members: [kim, '', ben]\n";
    let journey =
        with_places(places, &[("org.yaml", listed), (CORE, listed), ("teams/web.yaml", listed), ("more/a.yaml", "core: [kim]\n")]).await;
    assert_eq!(super::adopt(&journey).await["unreadable"], json!([]));
    super::push(&journey, &[("teams/web.yaml", "members: [kim\n"), ("more/a.yaml", "core: [kim\n")]).await;
    let copy = "INSERT INTO merge_partition (partition_key, project, project_id, target_branch, path_template, allowed_prefixes) \
                SELECT 'a-lost', project, project_id, 'deleted', path_template, allowed_prefixes FROM merge_partition";
    journey.world.sql(copy, ()).await;

    let done = order(&journey, "offboard", json!({ "subject_id": "kim" })).await;
    assert!(done["refused"].to_string().contains("partition a-lost: the target branch could not be read"), "{done}");
    assert_eq!(done["unreadable"].as_array().map(Vec::len), Some(2), "{done}");
    finish(&journey).await;
    let said = journey.world.rows::<(String, Option<String>)>("SELECT target_key, message FROM operation WHERE action = 2", ()).await;
    assert_eq!([file(&journey, "org.yaml"), file(&journey, CORE)], ["members: ['', ben]\n"; 2], "{said:?}");
    assert_eq!([journey.binding_of("kim", "org").await, journey.binding_of("kim", "web").await], ["CLOSED", "ACTIVE"], "{said:?}");
    // Another revoke is MERGED only if nothing may hide an entry, whatever its reason says.
    super::push(&journey, &[("teams/web.yaml", "members: [ben\n")]).await;
    let typed = request(&json!({ "subject_id": "ben", "target_key": "org", "action": "revoke", "reason": " muster offboard " }));
    let end = ended(&journey, typed).await;
    assert!(end.starts_with("REJECTED edit_refused"), "{end}");
}

#[tokio::test]
async fn offboard_continues_its_search_after_a_rate_limit() {
    let team = with_places(teams(), &[(CORE, "reader: [ben]\n"), ("deploy.yaml", "push: [kim]\n")]).await;
    // Only the search lists the root folder.
    team.forge.inject(Fault::rate_limited("GET", "&path=&recursive=true", Some(600)));
    let first = order(&team, "offboard", json!({ "subject_id": "kim", "dry_run": true })).await;
    assert!(first["next"].is_string() && first["refused"] == json!([]), "{first}");

    let rest = json!({ "subject_id": "kim", "dry_run": true, "after": first["next"] });
    let early = order(&team, "offboard", rest.clone()).await;
    assert_eq!((&early["outcome"], &early["is_transient"]), (&json!("refused"), &json!(true)), "{early}");
    assert!(early["retry_after_s"].as_u64() > Some(60), "{early}");

    let last = ops::handle(&team.runner_in(660).await, journey::order("offboard", rest), stop_at()).await.expect("the database answers");
    assert_eq!(json!([last["next"], last["refused"], last["mentions"][0]["path"]]), json!([null, [], "deploy.yaml"]), "{last}");
}

#[tokio::test]
async fn offboard_revokes_recorded_accesses_during_a_rate_limit_and_names_the_wait() {
    let team = with_places(teams(), &[(CORE, "reader: [kim]\n")]).await;
    order(&team, "adopt", json!({ "partition": "default" })).await;
    team.forge.inject(Fault::rate_limited("GET", "/repository/branches/", Some(1_800)));
    let answer = order(&team, "offboard", json!({ "subject_id": "kim" })).await;
    assert!(answer["requests"][0]["operation_id"].is_string() && answer["retry_after_s"].as_u64() > Some(60), "{answer}");
    assert_ne!(answer["transient"], json!([]));
}

#[tokio::test]
async fn the_first_order_revokes_the_recorded_accesses_of_all_partitions() {
    let world = World::new().await.with_partition("other").await.with_target("wiki", "other", None).await;
    let team = Journey::with_world(world).await;
    for target in ["db", "wiki"] {
        team.world.admitted(grant("kim", target)).await;
    }
    team.forge.inject(Fault::rate_limited("GET", "/api/", Some(45)).times(u32::MAX));
    let pause = Pause::after(1, "admit", At::AfterCommit);
    let relay = Relay { store: team.world.store_probed(pause.clone()), ..team.runner(|_| {}) };

    let offboarding = ops::handle(&relay, journey::order("offboard", json!({ "subject_id": "kim" })), stop_at());
    let (answer, ()) = tokio::join!(offboarding, async {
        pause.reached().await;
        assert_eq!((team.world.count("operation WHERE action = 2").await, relay.forge.calls()), (2, 0));
        pause.release();
    });

    let answer = answer.expect("the database answers");
    let targets: Vec<_> = answer["requests"].as_array().expect("a list").iter().map(|revoke| &revoke["target_key"]).collect();
    assert_eq!(json!([targets, answer["complete"]]), json!([["db", "wiki"], false]), "{answer}");

    // The next part lists a revoke again, and does not count it twice.
    team.forge.clear_faults();
    team.world.sql("DELETE FROM forge_circuit", ()).await;
    let rest = journey::order("offboard", json!({ "subject_id": "kim", "after": answer["next"].as_str().expect("a next part") }));
    let last = ops::handle(&team.runner(|_| {}), rest, stop_at()).await.expect("the database answers");
    assert_eq!(json!([last["requests"][0]["target_key"], last["obstacles"]["requests"]]), json!(["wiki", 2]), "{last}");
}

#[tokio::test]
async fn offboard_reads_an_access_again_after_a_lost_race() {
    // The entry is not recorded, so its revoke comes after the branch is read.
    let team = with_places(teams(), &[(CORE, "reader: [ben, kim]\n")]).await;
    let pause = Pause::new("admit", At::Statement(1));
    let relay = Relay { store: team.world.store_probed(pause.clone()), ..team.runner(|_| {}) };

    let offboarding = ops::handle(&relay, journey::order("offboard", json!({ "subject_id": "kim" })), stop_at());
    let (answer, winner) = tokio::join!(offboarding, async {
        pause.reached().await;
        let winner = team.world.admitted(revoke("kim", "core")).await;
        pause.release();
        winner
    });

    let answer = answer.expect("the database answers");
    assert_eq!(json!([answer["refused"], answer["requests"][0]["operation_id"]]), json!([[], winner]), "{answer}");
}
