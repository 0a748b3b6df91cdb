//! The work that release 0.3.0 has left open continues. tests/releases/README.md lists it.

use adapters::forge::{MergeRequestPlan, ProjectRef};
use local::gitlab::PipelineStatus;
use model::ids::{ClaimToken, ProposalId, branch_name};
use model::rules::Identity;
use muster_tests::deadline::until;
use muster_tests::forge::PROJECT;
use muster_tests::journey::{self, Journey, stop_at};
use muster_tests::rules::person;
use muster_tests::{World, partition_key, principal};
use serde_json::{Value, json};

use super::{all_landed, import_branch, order};
use crate::http::{Api, HttpAnswer};

const V45: &str = include_str!("../../../../releases/v45.sql");
const BRANCHES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/releases/v45.fast-export");
const OPEN_BATCH: u64 = 12;

/// A person with the account to which the release has bound them.
fn signed_in(name: &str) -> Identity {
    let mut identity = person(&format!("{name}@example.com"));
    identity.principal = principal(&format!("id-{name}"));
    identity.claims.insert("iss".to_owned(), json!("http://127.0.0.1:44725"));
    identity
}

async fn upgraded() -> (Journey, Api) {
    let journey = Journey::with_world(World::released(V45).await).await;
    // The release still swept for some minutes after its last effect. These times must lie in the past, too.
    journey.world.age_seconds(15 * 60).await;
    import_branch(&journey, BRANCHES);
    open_merge_request(&journey, "apps").await;
    journey.world.assert_invariants().await;
    let api = Api::of(&journey.world);
    (journey, api)
}

/// Gives the commit of the active batch a merge request on this forge, which needs no review.
pub(super) async fn open_merge_request(journey: &Journey, partition: &str) {
    let world = &journey.world;
    let batch = "SELECT id, LOWER(HEX(claim_token)), head_sha FROM merge_batch WHERE active_slot = 1";
    let (id, token, head_sha) = world.rows::<(u64, String, String)>(batch, ()).await.remove(0);
    let plan = MergeRequestPlan {
        branch: branch_name(&partition_key(partition), ClaimToken::from_hex(&token).expect("a token")),
        head_sha,
        title: "Change apps/shop.yaml: tag = v2".into(),
        description: format!("Muster-Batch: {token}\n"),
        ..MergeRequestPlan::default()
    };
    let opened = journey.relay.forge.ensure_merge_request(&ProjectRef::new(PROJECT, None, "main"), &plan).await.expect("a merge request");
    world.sql("UPDATE merge_batch SET mr_iid = mr_iid + 1000", ()).await;
    world.sql("UPDATE merge_batch SET mr_iid = ?, mr_url = ? WHERE id = ?", (opened.iid, opened.url, id)).await;
}

/// One member of each item of a list that the API shows.
pub(super) async fn listed(api: &Api, address: &str, list: &str, member: &str) -> Vec<Value> {
    let answer = api.call(&signed_in("ann"), "GET", address, None).await;
    let items = answer.body[list].as_array().unwrap_or_else(|| panic!("{address}: {answer:?}"));
    items.iter().map(|item| item[member].clone()).collect()
}

async fn deploy(api: &Api, name: &str, sequence: u64) -> HttpAnswer {
    let path = format!("apps/{name}.yaml");
    let body = json!({
        "subject_id": format!("{path}:tag"), "target_key": "default", "action": "change",
        "sequence": sequence, "sequence_of_place": true,
        "change": { "edits": [{ "path": path, "at": ["tag"], "set": format!("v{sequence}") }] },
    });
    api.call(&signed_in("ann"), "POST", "/requests", Some(&body)).await
}

#[tokio::test]
async fn the_open_batch_waiting_changes_and_checks_continue_after_the_upgrade() {
    let (journey, api) = upgraded().await;
    let world = &journey.world;
    let released_head = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    journey.forge.report_status("main", &released_head, "deploy/reports", PipelineStatus::Success);
    journey.forge.report_status("main", &released_head, "deploy/pay", PipelineStatus::Failed);
    assert_eq!(deploy(&api, "shop", 1).await.problem(), (409, "stale-sequence".to_owned()));
    assert_eq!(deploy(&api, "search", 3).await.problem(), (409, "place-held".to_owned()));
    assert_eq!(deploy(&api, "mail", 5).await.status, 201, "the number 9000 was reset");

    all_landed(&journey, "apps").await;
    assert_eq!(world.count(&format!("operation WHERE batch_id = {OPEN_BATCH} AND status = 3")).await, 1, "the open batch has merged");
    let files = ["shop", "cart", "mail", "search"].map(|name| journey.file_on_main(&format!("apps/{name}.yaml")).expect("the file"));
    assert_eq!(files, ["tag: v2", "tag: v4", "tag: v5", "tag: v1"]);
    assert_eq!(listed(&api, "/values/history?path=apps/cart.yaml", "changes", "new").await, ["v4", "by-hand", "v2"]);
    let merged: u64 = listed(&api, "/history", "days", "merged").await.iter().filter_map(Value::as_u64).sum();
    assert_eq!(merged, 12, "the release has counted 9");

    until("an applied change of reports, and a failed one of pay", async || {
        world.sql("UPDATE apply_look SET pause_s = 0", ()).await;
        journey.sweep().await;
        let decided = "apply_state WHERE (check_name, status) IN (('deploy/reports', 2), ('deploy/pay', 3))";
        (world.count(decided).await == 2).then_some(())
    })
    .await;
    world.assert_invariants().await;
}

#[tokio::test]
async fn temporary_roles_reviews_and_group_approvals_continue_after_the_upgrade() {
    let (journey, api) = upgraded().await;
    let world = &journey.world;
    let lead = Identity { groups: ["leads".to_owned()].into(), ..signed_in("chen") };
    let due = api.call(&lead, "GET", "/reviews", None).await.body;
    let subjects: Vec<_> = due["reviews"].as_array().expect("reviews").iter().map(|review| &review["access"]["subject_id"]).collect();
    assert_eq!(subjects, ["emil@example.com"]);
    let proposal: ProposalId = world.scalar("SELECT proposal_id FROM proposal", ()).await;
    let approval = json!({ "verdict": "approve", "hash": world.hash_of(&proposal).await });
    let second = api.call(&lead, "POST", &format!("/proposals/{proposal}/decisions"), Some(&approval)).await;
    assert_eq!(second.body["status"], "APPROVED", "{second:?}");

    order(&journey, "resume", json!({ "partition": "default" })).await;
    for partition in ["apps", "default"] {
        all_landed(&journey, partition).await;
    }
    assert!(journey.file_on_main("teams/vault.yaml").expect("the file").contains("ann@example.com: reader"));
    let wiki = journey.file_on_main("teams/wiki.yaml").expect("the file");
    assert!(wiki.contains("ann@example.com: writer") && wiki.contains("finn@example.com: reader") && !wiki.contains("dana"), "{wiki}");

    world.age_seconds(8 * 3600).await;
    all_landed(&journey, "default").await;
    assert_eq!(journey.file_on_main("teams/wiki.yaml"), Some(wiki.replace("writer", "reader")));
    assert_eq!(world.count("binding WHERE expires_at IS NOT NULL").await, 0, "the earlier role has no end");

    let offboard = journey::order("offboard", json!({ "subject_id": "finn@example.com", "dry_run": true }));
    let found = ops::handle(&journey.relay, offboard, stop_at()).await.expect("the database answers");
    assert_eq!(found["probable"][0]["name"], "octocat", "{found}");
    world.assert_invariants().await;
}
