//! Accesses that exist only on the branch: Muster reports and adopts them, and then handles them like all other accesses.

use std::sync::{Arc, Once};

use adapters::forge::{CallProbe, ForgeKind, ForgeOptions, Moment};
use muster_tests::forge::{TOKEN, options};
use muster_tests::journey::Journey;
use muster_tests::{grant, revoke};
use pipeline::settlement::Progress;
use serde_json::{Value, json};

use crate::operate::ops::{already, ask, order, refused, rehearsed_then_done};

const TEAM: &str = "access/core.yaml";
const WRITTEN: &str = "# The core team\nmembers:\n  - ann@example.com\n  - ben@example.com # lead\nowner: eve\n";

async fn pushed(journey: &Journey, files: &[(&str, Option<&str>)]) {
    journey.forge.push_as("dora", "main", files, "By hand").await.expect("a push");
}

/// A partition whose accesses are entries of one file for each target.
async fn with_team() -> Journey {
    let journey = Journey::new().await;
    pushed(&journey, &[(TEAM, Some(WRITTEN))]).await;
    let entry = json!({ "path": "access/{target_key}.yaml", "at": ["members"], "value": "{subject_id}" });
    let set = order(&journey, "set_partition", json!({ "partition": "default", "entry_template": entry })).await;
    assert_eq!(set["outcome"], "done", "{set}");
    journey
}

async fn landed(journey: &Journey) {
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
}

fn on_branch(journey: &Journey, path: &str) -> String {
    journey.forge.git(&["show", &format!("main:{path}")]).unwrap_or_default()
}

async fn drift(journey: &Journey) -> Value {
    ask(journey, json!({ "action": "drift", "partition": "default" })).await["drift"].clone()
}

#[tokio::test]
async fn manually_added_entries_can_be_adopted_and_revoked() {
    let journey = with_team().await;
    let found = drift(&journey).await;
    assert_eq!((&found["without_access"]["count"], &found["accesses"]), (&json!(2), &json!(0)), "{found}");
    let done = rehearsed_then_done(&journey, "adopt", json!({ "partition": "default" })).await;
    assert_eq!((&done["after"], &done["left"], &done["refused"]), (&json!({ "adopted": 2 }), &json!(0), &json!([])), "{done}");
    journey.world.assert_invariants().await;
    already(&journey, "adopt", json!({ "partition": "default" })).await;
    let found = drift(&journey).await;
    assert_eq!((&found["without_access"]["count"], &found["accesses"], &found["differing"]["count"]), (&json!(0), &json!(2), &json!(0)));
    journey.world.admitted(revoke("ben@example.com", "core")).await;
    landed(&journey).await;
    assert_eq!(on_branch(&journey, TEAM), WRITTEN.replace("  - ben@example.com # lead\n", "").trim_end());
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn manually_added_files_are_adopted_with_their_expiry() {
    let journey = Journey::new().await;
    let own = r#"{"subject_id": "ann", "target_key": "db", "expires_at": "2099-01-01T00:00:00Z"}"#;
    pushed(&journey, &[("access/db/ann.json", Some(own)), ("access/db/ben.json", Some("by hand\n")), ("access/README.md", Some("x"))])
        .await;
    pushed(&journey, &[("access/db/cat.json", Some(r#"{"expires_at": "2099-01-01"}"#))]).await;
    order(&journey, "set_target", json!({ "target_key": "db", "capacity": 1 })).await;
    let done = order(&journey, "adopt", json!({ "target_key": "db" })).await;
    assert_eq!(done["after"], json!({ "adopted": 2 }), "{done}");
    assert!(done["refused"][0].as_str().is_some_and(|why| why.starts_with("cat on db: expires_at")), "{done}");
    let ends: Vec<(String, Option<String>)> =
        journey.world.rows("SELECT subject_id, DATE_FORMAT(expires_at, '%Y') FROM binding ORDER BY subject_id", ()).await;
    assert_eq!(ends, [("ann".to_owned(), Some("2099".to_owned())), ("ben".to_owned(), None)]);
    // An existing access gets a seat even if the target is full.
    assert_eq!(journey.world.scalar::<u64>("SELECT used FROM target WHERE target_key = 'db'", ()).await, 2);
    journey.world.assert_invariants().await;
    journey.world.admitted(revoke("ben", "db")).await;
    landed(&journey).await;
    assert_eq!((on_branch(&journey, "access/db/ben.json").as_str(), on_branch(&journey, "access/db/ann.json").trim()), ("", own));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn two_new_spellings_on_the_branch_are_adopted_as_one_person() {
    let journey = Journey::new().await;
    pushed(&journey, &[("access/db/Ann.json", Some("{}\n")), ("access/web/ann.json", Some("{}\n"))]).await;
    let done = order(&journey, "adopt", json!({ "partition": "default" })).await;
    assert_eq!(done["after"], json!({ "adopted": 2 }), "{done}");
    assert_eq!(journey.world.scalar::<u64>("SELECT COUNT(DISTINCT subject_id) FROM binding", ()).await, 1);
    assert_eq!(drift(&journey).await["without_access"]["count"], 0);
    already(&journey, "adopt", json!({ "partition": "default" })).await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_ended_access_that_was_manually_granted_again_is_adopted() {
    let journey = with_team().await;
    journey.world.admitted(grant("cat", "core")).await;
    landed(&journey).await;
    journey.world.admitted(revoke("cat", "core")).await;
    landed(&journey).await;
    pushed(&journey, &[(TEAM, Some("members: [cat]\n"))]).await;
    // Otherwise the dry run would store the new commit.
    pipeline::branch::follow_all(&journey.relay).await;
    let done = rehearsed_then_done(&journey, "adopt", json!({ "target_key": "core", "take_back": ["cat"] })).await;
    assert_eq!(done["after"], json!({ "adopted": 1 }), "{done}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn entries_with_a_request_or_another_partition_are_not_adopted() {
    let journey = with_team().await;
    journey.world.admitted(grant("ann@example.com", "core")).await;
    let world = &journey.world;
    world
        .sql(
            "INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes) \
               SELECT 'other', project, 'other', path_template, allowed_prefixes FROM merge_partition",
            (),
        )
        .await;
    let rest = order(&journey, "adopt", json!({ "partition": "default" })).await;
    assert_eq!((&rest["after"], &rest["held"]), (&json!({ "adopted": 1 }), &json!(1)), "{rest}");
    pushed(&journey, &[("access/web.yaml", Some("members: [ann, ben]\n"))]).await;
    world.sql("INSERT INTO target (target_key, partition_key) VALUES ('web', 'other')", ()).await;
    let none = order(&journey, "adopt", json!({ "partition": "default" })).await;
    assert_eq!(none["after"], json!({ "accesses": 2 }), "{none}");
    assert!(none["refused"][0].as_str().is_some_and(|why| why.contains("web belongs to partition other")), "{none}");
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_adoption_without_a_known_target_or_partition_is_refused() {
    let journey = with_team().await;
    refused(&journey, "adopt", json!({}), "give either partition or target_key").await;
    refused(&journey, "adopt", json!({ "target_key": "nowhere" }), "there is no target nowhere").await;
    pushed(&journey, &[("access/web.yaml", Some("members: [\n"))]).await;
    let report = drift(&journey).await;
    assert!(report["unreadable"][0].as_str().is_some_and(|why| why.starts_with("access/web.yaml: ")), "{report}");
}

#[tokio::test]
async fn drift_and_audit_report_missing_and_additional_accesses() {
    let journey = with_team().await;
    journey.world.admitted(grant("cat", "core")).await;
    landed(&journey).await;
    pushed(&journey, &[(TEAM, Some(WRITTEN))]).await;
    let report = drift(&journey).await;
    assert_eq!(report["differing"]["accesses"][0]["subject_id"], "cat", "{report}");
    let audit = order(&journey, "audit", json!({})).await;
    assert_eq!(audit["accesses"]["without_access"]["default"]["count"], 2, "{audit}");
    assert_eq!(audit["accesses"]["differing"][0]["subject_id"], "cat", "{audit}");
}

/// Moves the target branch to a commit, directly after the first call has read its head.
struct MovesBranch(std::path::PathBuf, String, Once);

impl CallProbe for MovesBranch {
    fn reached(&self, _: &'static str, moment: Moment) {
        if matches!(moment, Moment::After) {
            let mut git = std::process::Command::new("git");
            git.arg("--git-dir").arg(&self.0).args(["update-ref", "refs/heads/main", &self.1]);
            self.2.call_once(|| assert!(git.status().expect("Git runs").success()));
        }
    }
}

#[tokio::test]
async fn an_access_whose_revoke_merges_during_the_read_is_not_adopted_again() {
    let mut journey = with_team().await;
    let mut heads = Vec::new();
    for request in [grant("cat", "core"), revoke("cat", "core")] {
        journey.world.admitted(request).await;
        landed(&journey).await;
        heads.push(journey.forge.git(&["rev-parse", "main"]).expect("a commit"));
    }
    journey.forge.git(&["update-ref", "refs/heads/main", &heads[0]]).expect("the branch moves");
    let probe = Arc::new(MovesBranch(journey.forge.repository().to_owned(), heads[1].clone(), Once::new()));
    journey.relay.forge =
        ForgeKind::GitLab.client(ForgeOptions { probe: Some(probe), ..options(&journey.forge.url(), TOKEN) }).expect("a client");
    // An order that continues another one begins with its own read of the branch.
    let after = json!({ "target": "a", "matched": [] }).to_string();
    let done = order(&journey, "adopt", json!({ "partition": "default", "after": after, "take_back": ["cat"] })).await;
    assert_eq!((&done["after"], journey.binding_of("cat", "core").await.as_str()), (&json!({ "adopted": 2 }), "CLOSED"), "{done}");
}

#[tokio::test]
async fn simultaneous_adoptions_of_the_same_persons_all_finish() {
    let journey = with_team().await;
    let members = format!("members: {}\n", json!((0..60).map(|number| format!("p{number}")).collect::<Vec<_>>()));
    for key in ["a", "b", "c"] {
        pushed(&journey, &[(&format!("{key}/team-{key}.yaml"), Some(&members))]).await;
        let places = json!([{ "path": format!("{key}/{{target_key}}.yaml"), "at": ["members"] }]);
        let settings = json!({ "partition": key, "project": "acme/access", "target_branch": "main", "places": places, "allowed_prefixes": [format!("{key}/")] });
        let set = order(&journey, "set_partition", settings).await;
        assert_eq!(set["outcome"], "done", "{set}");
    }
    let adopt = |key: &str| order(&journey, "adopt", json!({ "partition": key }));
    let answers: [Value; 4] = tokio::join!(adopt("a"), adopt("b"), adopt("c"), adopt("c")).into();
    for done in answers {
        assert_eq!((&done["left"], &done["refused"], &done["next"]), (&json!(0), &json!([]), &Value::Null), "{done}");
    }
    assert_eq!(journey.world.count("binding").await, 180);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn accesses_that_no_try_can_store_are_reported_with_the_cause() {
    let journey = with_team().await;
    let forgotten = "INSERT INTO spelling (kind, folded, spelled, forgotten_as) VALUES (1, 'ann@example.com', 'ann@example.com', 'x')";
    journey.world.sql(forgotten, ()).await;
    let done = order(&journey, "adopt", json!({ "partition": "default" })).await;
    assert!(done["next"].is_null() && done["refused"][0].as_str().is_some_and(|why| why.contains("`forget`")), "{done}");
}
