//! Persons and targets under the names that directories hold, in any spelling.

use model::state::AccessStatus;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::probes::{At, Pause};
use muster_tests::*;
use mysql_async::prelude::Queryable;
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::transactions::admit::AdmitOutcome;

use crate::http::{ALICE, Api};

const DANA: &str = "Dana.Lee@Example.com";
const DANA_IN_LOWER_CASE: &str = "dana.lee@example.com";

async fn held(world: &World, request: model::request::Request) -> Option<AccessStatus> {
    match world.run(&admit(request)).await {
        AdmitOutcome::BindingHeld { status, .. } => status,
        other => panic!("not held: {other:?}"),
    }
}

#[tokio::test]
async fn names_from_directories_are_encoded_in_file_paths() {
    let journey = Journey::new().await;
    let names = [
        ("o'neil@example.com", "o%27neil%40example.com"),
        ("ann_partner.com#EXT#@example.com", "ann_partner.com%23EXT%23%40example.com"),
        ("mu\u{308}ller@example.com", "m%C3%BCller%40example.com"),
        ("  王芳 ", "%E7%8E%8B%E8%8A%B3"),
    ];
    for (name, _) in names {
        journey.world.admitted(grant(name, "Domain Users")).await;
    }
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    for (name, encoded) in names {
        let file = journey.file_on_main(&format!("access/Domain%20Users/{encoded}.json")).unwrap_or_else(|| panic!("no file of {name}"));
        let file: Value = serde_json::from_str(&file).expect("JSON");
        assert_eq!(file["subject_id"], json!(subject(name)));
        assert_eq!(held(&journey.world, grant(name, "DOMAIN USERS")).await, Some(AccessStatus::Active));
    }
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_very_long_name_needs_an_entry_template() {
    let journey = Journey::new().await;
    let longest = "ü".repeat(128);
    let too_long = "ü".repeat(129);
    journey.forge.push_as("carol", "main", &[("access/core.yaml", Some("members:\n  - carol\n"))], "By hand").await.expect("a push");
    let api = Api::of(&journey.world);
    let body = |name: &str| json!({ "subject_id": name, "target_key": "core", "action": "grant" });
    let refused = api.post(ALICE, "a", &body(&too_long)).await;
    assert!(refused.status == 400 && refused.body.to_string().contains("129 characters"), "{refused:?}");
    let refused = api.post(ALICE, "b", &body(&longest)).await;
    assert!(refused.status == 400 && refused.body.to_string().contains("773 bytes"), "{refused:?}");
    let order = json!({ "action": "set_partition", "actor": "ann", "reason": "teams have files", "partition": "default",
        "entry_template": { "path": "access/{target_key}.yaml", "at": ["members"], "value": "{subject_id}" } });
    let set = ops::handle(&journey.relay, order, stop_at()).await.expect("the database answers");
    assert_eq!(set["outcome"], "done", "{set}");
    let names = [longest.as_str(), "o'neil@example.com", "ann_partner.com#EXT#@example.com", "Domain Users"];
    for name in names {
        assert_eq!(api.post(ALICE, &format!("key {}", name.len()), &body(name)).await.status, 201, "{name}");
    }
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    let file = journey.file_on_main("access/core.yaml").expect("the team's file");
    for name in names {
        assert!(file.contains(name), "{name} does not stand in\n{file}");
    }
}

#[tokio::test]
async fn two_spellings_of_a_person_share_one_access_and_one_seat() {
    let world = World::new().await.with_target("Billing DB", "default", Some(2)).await;
    world.admitted(grant(DANA, "billing db")).await;
    let batch = world.claimed("round-1").await;
    let _ = world.run(&succeed(batch, "settler")).await;
    assert_eq!(held(&world, grant(DANA_IN_LOWER_CASE, "BILLING DB")).await, Some(AccessStatus::Active));
    world.admitted(revoke(DANA_IN_LOWER_CASE, "billing db")).await;
    let stored: Vec<(String, String, u8)> =
        world.rows("SELECT CONCAT(subject_id), CONCAT(target_key), action FROM operation ORDER BY operation_id", ()).await;
    assert_eq!(stored, [1, 2].map(|action| (DANA.to_owned(), "Billing DB".to_owned(), action)));
    assert_eq!((world.count("binding").await, world.count("target WHERE used = 1").await), (1, 1));
    world.assert_invariants().await;
}

#[tokio::test]
async fn requests_of_a_group_share_the_first_spelling() {
    let world = World::new().await;
    let member = |name: &str, target: &str| admit(grant(name, target)).member();
    let members = vec![member(DANA, "db"), member(DANA_IN_LOWER_CASE, "DB"), member(DANA_IN_LOWER_CASE, "other")];
    let answers = world.run(&AdmitGroup { members, strict_targets: false }).await;
    let names: Vec<&str> = answers.iter().map(AdmitOutcome::name).collect();
    assert_eq!(names, ["admitted", "binding_held", "admitted"]);
    assert_eq!(world.count(&format!("binding WHERE subject_id = '{DANA}'")).await, 2);
    assert_eq!((world.count("target").await, world.count("spelling").await), (2, 3));
    world.assert_invariants().await;
}

#[tokio::test]
async fn two_simultaneous_first_spellings_store_one() {
    let world = World::new().await;
    for (one, other) in [((DANA, "db"), (DANA_IN_LOWER_CASE, "db")), (("ann", "Core"), ("ann", "core"))] {
        let pause = Pause::new("admit", At::Named("admit.insert_first_spellings"));
        let store = world.store_probed(pause.clone());
        let late = tokio::spawn(async move { store.run(&admit(grant(one.0, one.1))).await });
        pause.reached().await;
        world.admitted(grant(other.0, other.1)).await;
        pause.release();
        let answer = late.await.expect("no panic").expect("an outcome");
        assert!(matches!(answer, AdmitOutcome::BindingHeld { status: Some(AccessStatus::Applying), .. }), "{answer:?}");
    }
    assert_eq!((world.count("binding").await, world.count("target").await), (2, 2));
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_repeated_request_with_another_spelling_is_replayed() {
    let world = World::new().await;
    world.admitted(grant(DANA, "db")).await;
    let transaction = Admit { key: key("k"), ..admit(grant(DANA_IN_LOWER_CASE, "other")) };
    assert_eq!(world.run(&transaction).await.name(), "admitted");
    let again = Admit { key: key("k"), ..admit(grant(DANA_IN_LOWER_CASE, "other")) };
    assert_eq!(world.run(&again).await.name(), "replayed");
}

#[tokio::test]
async fn lists_and_operators_find_other_spellings() {
    let journey = Journey::new().await;
    let api = Api::of(&journey.world);
    let body = json!({ "subject_id": DANA, "target_key": "Core", "action": "grant" });
    let id = api.post(ALICE, "k", &body).await.text("operation_id");
    for query in ["subject=DANA.LEE@example.com", "target=CORE", "subject=dana.lee@example.com&target=core"] {
        assert_eq!(api.get(ALICE, &format!("/requests?{query}")).await.each("requests", "operation_id"), [id.as_str()], "{query}");
    }
    journey.settle_until(journey.claimed().await, Progress::Succeeded).await;
    for query in ["subject=DANA.LEE@example.com", "target=CORE"] {
        assert_eq!(api.get(ALICE, &format!("/accesses?{query}")).await.each("accesses", "subject_id"), [DANA], "{query}");
    }
    for (asked, stored) in [("CORE", "Core"), ("New Team", "New Team"), ("new team", "New Team")] {
        let order = json!({ "action": "set_target", "actor": "ann", "reason": "seats", "target_key": asked, "capacity": asked.len() });
        let set = ops::handle(&journey.relay, order, stop_at()).await.expect("the database answers");
        let state = if set["after"].is_null() { &set["state"] } else { &set["after"] };
        assert_eq!(state["target_key"], stored, "{set}");
    }
    assert_eq!(journey.world.count("target").await, 2);
    journey.world.admitted(grant("ann", "NEW TEAM")).await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_manually_granted_access_is_adopted_for_the_known_person() {
    let journey = Journey::new().await;
    journey.world.admitted(grant(DANA, "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    let files = [("access/warehouse/dana.lee%40example.com.json", Some("{}\n")), ("access/DB/dana.lee%40example.com.json", Some("{}\n"))];
    journey.forge.push_as("carol", "main", &files, "By hand").await.expect("a push");
    let order = json!({ "action": "adopt", "actor": "ann", "reason": "Muster manages these", "partition": "default" });
    let done = ops::handle(&journey.relay, order, stop_at()).await.expect("the database answers");
    assert_eq!((&done["outcome"], &done["after"]["adopted"]), (&json!("done"), &json!(1)), "{done}");
    assert_eq!(journey.binding_of(DANA, "warehouse").await, "ACTIVE");
    assert_eq!((journey.world.count("binding").await, journey.world.count("spelling").await), (2, 3));
    journey.world.admitted(revoke(DANA_IN_LOWER_CASE, "Warehouse")).await;
    journey.world.assert_invariants().await;
}

/// The previous version compares keys with ASCII texts.
#[tokio::test]
async fn the_previous_version_finds_accesses_by_their_key() {
    const BEFORE: &str = "SELECT CONCAT(b.subject_id) FROM JSON_TABLE('[\"alice\"]', '$[*]' \
        COLUMNS (subject_id VARCHAR(128) CHARACTER SET ascii COLLATE ascii_bin PATH '$')) AS j \
        STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = j.subject_id";
    let world = World::new().await;
    for name in ["alice", "Alicia", "müller"] {
        world.admitted(grant(name, "db")).await;
    }
    assert_eq!(world.rows::<String>(BEFORE, ()).await, ["alice"]);
    let mut session = world.session().await;
    let plan: Vec<mysql_async::Row> = session.query(format!("EXPLAIN /*!80016 FORMAT = TRADITIONAL */ {BEFORE}")).await.expect("a plan");
    let way: Option<String> = plan.last().and_then(|row| row.get("type"));
    assert_eq!(way.as_deref(), Some("ref"));
}
