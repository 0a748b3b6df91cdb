//! `adopt` and `drift` skip nothing silently, and a round reads only the files of its targets.

use std::time::Instant;

use muster_tests::journey::Journey;
use muster_tests::{OPERATOR, admit, revoke, with_role};
use serde_json::{Value, json};
use shared::transactions::admit::{AdmitOutcome, Terms};

use super::{CORE, adopt, drift, ended, file, order, push, teams, with_places};

#[tokio::test]
async fn unreadable_files_and_entries_and_unmatched_places_are_named() {
    let places =
        json!([{ "path": "teams/{target_key}.yaml", "at": ["members"] }, { "path": "groups/{target_key}.yaml", "at": ["members"] }]);
    let files =
        [(CORE, "members:\n  - ann\n  - {group: web}\n"), ("teams/web.yaml", "members: [\n"), ("teams/empty.yaml", "members: []\n")];
    let journey = with_places(places, &files).await;
    for answer in [drift(&journey).await, adopt(&journey).await] {
        let starts = |name: &str| -> Vec<&str> {
            answer[name].as_array().expect("a list").iter().filter_map(|one| one.as_str()?.split([':', ')']).next()).collect()
        };
        assert_eq!((starts("unreadable"), starts("unmatched")), (vec![CORE, "teams/web.yaml"], vec!["place 2 (groups/{target_key}.yaml"]));
    }
    assert_eq!(journey.world.rows::<String>("SELECT target_key FROM target ORDER BY 1", ()).await, ["core", "empty"]);
}

#[tokio::test]
async fn a_file_with_a_literal_name_is_adopted_and_revoked() {
    let journey = Journey::new().await;
    let path = "access/vpn/hand@example.com.json";
    push(&journey, &[(path, "{}\n")]).await;
    assert_eq!(adopt(&journey).await["after"]["adopted"], 1);
    assert_eq!((ended(&journey, revoke("hand@example.com", "vpn")).await.as_str(), journey.file_on_main(path)), ("MERGED", None));
}

#[tokio::test]
async fn an_unknown_role_is_refused_with_the_known_roles() {
    let journey = with_places(teams(), &[(CORE, "reader: []\n")]).await;
    let outcome = journey.world.run(&admit(with_role("ann", "core", "owner"))).await;
    assert!(matches!(&outcome, AdmitOutcome::FieldRefused { field, sentence, .. }
            if field == "attributes.role" && ["reader", "admin"].iter().all(|role| sentence.contains(role))));
}

#[tokio::test]
async fn an_allowed_prefix_may_name_one_file() {
    let journey = Journey::new().await;
    push(&journey, &[("OWNERS", "ann\n")]).await;
    for (path, outcome) in [("OWNERS_ALIASES", "refused"), ("OWNERS", "done")] {
        let places = json!([{ "path": path, "at": [], "format": "lines", "target": "owners" }]);
        let set =
            order(&journey, "set_partition", json!({ "partition": "default", "places": places, "allowed_prefixes": ["OWNERS"] })).await;
        assert_eq!(set["outcome"], outcome, "{set}");
    }
    ended(&journey, muster_tests::grant("ben", "owners")).await;
    assert_eq!(file(&journey, "OWNERS"), "ann\nben\n");
}

#[tokio::test]
async fn a_round_reads_only_the_files_of_its_targets() {
    let paths: Vec<String> = (0..20).map(|number| format!("teams/t{number}.yaml")).collect();
    let journey = with_places(teams(), &paths.iter().map(|path| (path.as_str(), "reader: [ben]\n")).collect::<Vec<_>>()).await;
    journey.forge.clear_calls();
    assert_eq!(ended(&journey, with_role("ann", "t7", "reader")).await, "MERGED");
    let reads: Vec<String> = journey.forge.calls().into_iter().map(|(_, path, _)| path).filter(|path| path.contains("/raw")).collect();
    assert!(!reads.is_empty() && reads.len() <= 2, "one read for the commit, and one after the merge: {reads:?}");
}

#[tokio::test]
async fn a_large_repository_is_read_in_parts_that_continue_one_another() {
    let journey = Journey::new().await;
    // A part has 500 files. `drift` does not read own files.
    let paths: Vec<String> = (0..1_100).map(|number| format!("access/t{}/p{number}.json", number % 11)).collect();
    push(&journey, &paths.iter().map(|path| (path.as_str(), "{}\n")).collect::<Vec<_>>()).await;
    let mut after = Value::Null;
    let mut counts = Vec::new();
    loop {
        let mut event = json!({ "action": "drift", "actor": OPERATOR, "partition": "default" });
        if !after.is_null() {
            event["after"] = after;
        }
        // With less than ten seconds, an order reads one part.
        let mut answer =
            ops::handle(&journey.relay, event, Instant::now() + std::time::Duration::from_millis(9_900)).await.expect("an answer");
        counts.push(answer["drift"]["without_access"]["count"].take());
        after = answer["drift"]["next"].take();
        if after.is_null() {
            break;
        }
    }
    assert_eq!(counts, [500, 500, 100]);
}

#[tokio::test]
async fn a_whole_file_of_the_layout_and_its_entries_land_in_separate_batches() {
    let journey = with_places(teams(), &[("teams/web.yaml", "reader: []\n")]).await;
    let created = muster_tests::grant_of_file("ann", "core", CORE, "reader: [ann]\n");
    let member = shared::transactions::admit::Member { is_operator: true, ..admit(created).member() };
    let _ = shared::transactions::admit::admit_one(&journey.relay.store, member, Terms::default()).await.expect("the database answers");
    assert_eq!(ended(&journey, with_role("ben", "core", "reader")).await, "MERGED");
    assert_eq!((file(&journey, CORE).as_str(), journey.forge.merge_requests().len()), ("reader: [ann, ben]\n", 2));
    assert_eq!(journey.binding_of("ann", "core").await, "ACTIVE");
}
