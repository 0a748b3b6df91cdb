//! Today's functions continue with the database of a released version.

mod failed_work;
mod history;
mod old_forms;
mod open_work;
mod order;
mod unread_work;
mod waiting_changes;

use std::fs::File;
use std::process::Command;

use adapters::forge::{ArmAnswer, CommitAnswer, CommitPlan, FileAction, MergeRequestPlan, ProjectRef};
use model::ids::{BatchId, ClaimToken, ProposalId, branch_name};
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::rules::person;
use muster_tests::{World, partition_key, revoke};
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::transactions::admit::proposals::DecideOutcome;

use crate::http::Api;

const V3: &str = include_str!("../../../releases/v3.sql");
const V14: &str = include_str!("../../../releases/v14.sql");
const V19: &str = include_str!("../../../releases/v19.sql");
const V29: &str = include_str!("../../../releases/v29.sql");
/// The branch `deploy` of `V29`. Its commits keep their ids, which the database names.
const DEPLOY_BRANCH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/releases/v29.fast-export");

/// Runs the tests that hold for every release, in one module for each dump.
macro_rules! for_each_release {
    ($($release:ident: $dump:ident),+) => {$(
        mod $release {
            #[tokio::test]
            async fn a_running_batch_settles_after_the_upgrade() {
                super::settle_the_running_batch(super::$dump).await;
            }

            #[tokio::test]
            async fn blocked_and_failed_work_can_be_resumed_after_the_upgrade() {
                super::resume_blocked_and_failed_work(super::$dump).await;
            }
        }
    )+};
}

for_each_release!(v3: V3, v14: V14, v19: V19, v29: V29);

/// The files of a request as that version stored them.
fn files(content: &str) -> Vec<(String, Option<String>)> {
    let files: Vec<Value> = serde_json::from_str(content).expect("files");
    files.iter().map(|file| (file["path"].as_str().expect("a path").to_owned(), file["content"].as_str().map(str::to_owned))).collect()
}

/// The forge of that version: its branches, with the files of all active accesses that have their own.
async fn opened(dump: &str) -> Journey {
    let journey = Journey::with_world(World::released(dump).await).await;
    for branch in ["ledger", "archive", "teams", "apps"] {
        journey.forge.git(&["branch", branch, "main"]).expect("a branch");
    }
    import_branch(&journey, DEPLOY_BRANCH);
    let granted = "SELECT p.target_branch, CAST(c.content AS CHAR) FROM binding b JOIN operation_content c ON c.operation_id = b.granted_by_operation_id \
                   JOIN operation o ON o.operation_id = c.operation_id JOIN merge_partition p ON p.partition_key = o.partition_key \
                   WHERE b.status IN (2, 3, 5) AND p.entry_template IS NULL";
    for (branch, content) in journey.world.rows::<(String, String)>(granted, ()).await {
        for (path, content) in files(&content) {
            journey.forge.push_as("carol", &branch, &[(&path, content.as_deref())], "As released").await.expect("a commit");
        }
    }
    journey.world.assert_invariants().await;
    journey
}

fn import_branch(journey: &Journey, export: &str) {
    let commits = File::open(export).expect("the commits of the branch");
    let mut git = Command::new("git");
    git.arg("--git-dir").arg(journey.forge.repository()).args(["fast-import", "--quiet", "--force"]).stdin(commits);
    assert!(git.status().expect("git starts").success());
}

/// The batch that was under way, with its merge request as that version opened it. Only the numbers belong to this forge.
async fn with_merge_request(journey: &Journey) -> BatchId {
    let world = &journey.world;
    let forge = &journey.relay.forge;
    let running = "SELECT id, LOWER(HEX(claim_token)) FROM merge_batch WHERE status = 1";
    let (id, token) = world.rows::<(u64, String)>(running, ()).await.remove(0);
    let contents = "SELECT CAST(c.content AS CHAR) FROM merge_batch_member m JOIN operation_content c ON c.operation_id = m.operation_id \
                    WHERE m.batch_id = ? ORDER BY m.position";
    let wanted = world.rows::<String>(contents, (id,)).await;
    let created = |(path, content): (String, Option<String>)| FileAction::Create { path, content: content.expect("a grant's content") };
    let project = ProjectRef::new("acme/access", None, "main");
    let start_sha = forge.target_head(&project).await.expect("a head");
    let branch = branch_name(&partition_key("default"), ClaimToken::from_hex(&token).expect("a token"));
    let plan = CommitPlan {
        branch: branch.clone(),
        start_sha: start_sha.clone(),
        message: format!("Merge 2 access changes\n\nMuster-Batch: {token}\n"),
        token_hex: token.clone(),
        actions: wanted.iter().flat_map(|content| files(content)).map(created).collect(),
    };
    let CommitAnswer::Committed { head_sha } = forge.ensure_commit(&project, &plan).await.expect("a commit") else { panic!("no commit") };
    let description = format!("Muster-Batch: {token}\n");
    let request = MergeRequestPlan {
        branch,
        head_sha: head_sha.clone(),
        title: "Merge 2 access changes".into(),
        description,
        ..MergeRequestPlan::default()
    };
    let opened = forge.ensure_merge_request(&project, &request).await.expect("a merge request");
    world.sql("UPDATE merge_batch SET mr_iid = mr_iid + 1000 ORDER BY id DESC", ()).await;
    world
        .sql(
            "UPDATE merge_batch SET mr_iid = ?, mr_url = ?, start_sha = ?, head_sha = ? WHERE id = ?",
            (opened.iid, opened.url, start_sha, &head_sha, id),
        )
        .await;
    until("auto-merge", async || {
        let armed = forge.arm_or_merge(&project, opened.iid, &head_sha, &request.title).await;
        matches!(armed, Ok(ArmAnswer::Armed | ArmAnswer::Merged)).then_some(())
    })
    .await;
    BatchId(id)
}

async fn order(journey: &Journey, action: &str, mut event: Value) {
    event["action"] = json!(action);
    event["actor"] = json!("ana@example.com");
    event["reason"] = json!("the new version is there");
    let done = ops::handle(&journey.relay, event, stop_at()).await.expect("the database answers");
    assert_eq!(done["outcome"], "done", "{done}");
}

/// Runs rounds and sweeps until no request waits in a partition and no expired access is left there.
async fn all_landed(journey: &Journey, partition: &str) {
    until(&format!("the end of all that waits in {partition}"), async || {
        let _ = claim_round::handle(&journey.relay, json!({}), stop_at()).await.expect("a round always answers");
        let _ = journey.sweep().await;
        let waiting = format!("operation WHERE status IN (1, 2) AND partition_key = '{partition}'");
        let open = journey.world.count(&waiting).await
            + journey.world.count("binding WHERE status = 2 AND expires_at <= CURRENT_TIMESTAMP(6)").await;
        (open == 0).then_some(())
    })
    .await;
}

/// Files of accesses on a branch.
fn held(journey: &Journey, branch: &str) -> Vec<String> {
    let listed = journey.forge.git(&["ls-tree", "-r", "--name-only", branch, "access/"]).expect("a tree");
    listed.lines().map(|path| path.trim_start_matches("access/").trim_end_matches("%40example.com.json").to_owned()).collect()
}

async fn settle_the_running_batch(dump: &str) {
    let journey = opened(dump).await;
    let running = with_merge_request(&journey).await;
    journey.settle_until(running, Progress::Succeeded).await;
    let states: Vec<u8> = journey.world.rows("SELECT DISTINCT status FROM operation WHERE batch_id = ?", (running,)).await;
    assert_eq!(states, [3], "all members are MERGED");
    // One file with the name from the partition's template, and one that the request contained.
    for (subject, target) in [("ada@example.com", "billing-db"), ("finn@example.com", "warehouse")] {
        journey.world.admitted(revoke(subject, target)).await;
    }
    all_landed(&journey, "default").await;
    for (subject, target) in [("ada@example.com", "billing-db"), ("finn@example.com", "warehouse")] {
        assert_eq!(journey.binding_of(subject, target).await, "CLOSED", "{subject}");
    }
    assert_eq!(journey.binding_of("jane@example.com", "warehouse").await, "ACTIVE");
    // ivan withdrew his grant while it was in the batch; the other requests waited.
    assert_eq!(held(&journey, "main"), ["billing-db/olaf", "billing-db/pia", "warehouse/jane", "warehouse/kim"]);
    journey.world.assert_invariants().await;
}

async fn resume_blocked_and_failed_work(dump: &str) {
    let journey = opened(dump).await;
    let running = with_merge_request(&journey).await;
    journey.settle_until(running, Progress::Succeeded).await;
    let blocked: u64 = journey.world.scalar("SELECT id FROM merge_batch WHERE status = 4", ()).await;
    order(&journey, "requeue", json!({ "batch_id": blocked.to_string(), "confirm_not_merged": true })).await;
    order(&journey, "resume", json!({ "partition": "ledger" })).await;
    let failed: String = journey.world.scalar("SELECT operation_id FROM operation WHERE status = 5 AND action = 1", ()).await;
    order(&journey, "recover", json!({ "operation_id": failed, "to": "waiting" })).await;
    for partition in ["default", "ledger", "archive"] {
        all_landed(&journey, partition).await;
    }
    assert_eq!(
        (held(&journey, "archive"), held(&journey, "ledger")),
        (vec!["archive-db/nina".to_owned()], vec!["ledger-db/mia".to_owned()])
    );
    let expected = [
        "billing-db/ada",
        "billing-db/olaf",
        "billing-db/pia",
        "warehouse/jane",
        "warehouse/kim",
        "warehouse/mallory",
        "warehouse/teams/finn.yaml",
    ];
    assert_eq!(held(&journey, "main"), expected);
    assert_eq!(journey.world.count("operation WHERE status = 5 AND action <> 3").await, 0, "the failed revoke was tried again");
    journey.world.assert_invariants().await;
}

fn team(members: &[(&str, &str)]) -> String {
    let entries = members.iter().map(|(name, role)| format!("  - user: {name}@example.com\n    role: {role}\n"));
    format!("# The core team\nmembers:\n{}", entries.collect::<String>())
}

#[tokio::test]
async fn entries_of_a_shared_file_are_changed_and_revoked_after_the_upgrade() {
    let journey = opened(V14).await;
    with_merge_request(&journey).await;
    let released = team(&[("quinn", "owner"), ("rosa", "writer"), ("sam", "reader")]);
    journey.forge.push_as("carol", "teams", &[("teams/core.yaml", Some(&released))], "As released").await.expect("a commit");
    // The release adopted quinn's access and changed rosa's. A change for sam and a grant for tess wait.
    for subject in ["quinn@example.com", "rosa@example.com"] {
        journey.world.admitted(revoke(subject, "core")).await;
    }
    order(&journey, "resume", json!({ "partition": "teams" })).await;
    all_landed(&journey, "teams").await;
    let file = journey.forge.git(&["show", "teams:teams/core.yaml"]).expect("the team's file");
    assert_eq!(file.trim_end(), team(&[("sam", "writer"), ("tess", "reader")]).trim_end());
    assert_eq!(journey.world.count("operation WHERE subject_id LIKE 'forgotten-%'").await, 1);
    journey.world.assert_invariants().await;
}

/// The rules file of the partition `apps`.
const RULES: &str = r#"rules:
  - {name: vault, actions: [grant], targets: [vault], callers: [everyone], roles: [reader], approvers: [walt@example.com]}
  - {name: deploy, actions: [change], targets: [production], callers: [everyone], subjects: [shop], paths: ["access/apps/*"]}
  - {name: own, actions: [revoke], targets: ["*"], callers: [everyone]}
"#;

#[tokio::test]
async fn rules_proposals_sequences_and_the_freeze_hold_after_the_upgrade() {
    let journey = opened(V19).await;
    with_merge_request(&journey).await;
    let world = &journey.world;
    let api = Api::of(&journey.world);
    let vera = person("vera@example.com");
    let released = [("muster-rules.yaml", Some(RULES)), ("access/apps/shop.yaml", Some("tag: v42\n"))];
    journey.forge.push_as("carol", "apps", &released, "As released").await.expect("a commit");
    let set = async |sequence: u64, subject: &str| {
        let edit = json!({ "path": "access/apps/shop.yaml", "at": ["tag"], "set": format!("v{sequence}") });
        let body = json!({ "subject_id": subject, "target_key": "production", "action": "change", "sequence": sequence, "change": { "edits": [edit] } });
        api.call(&vera, "POST", "/requests", Some(&body)).await
    };
    assert_eq!(set(41, "shop").await.problem(), (409, "stale-sequence".to_owned()));
    assert_eq!(set(43, "bank").await.problem(), (403, "not-allowed".to_owned()));
    assert_eq!(set(43, "shop").await.status, 201);

    // The release merged vera's approved grant. The proposal of xena is open.
    let revoke = json!({ "subject_id": "vera@example.com", "target_key": "vault", "action": "revoke" });
    assert_eq!(api.call(&vera, "POST", "/requests", Some(&revoke)).await.status, 201);
    let open: ProposalId = world.scalar("SELECT proposal_id FROM proposal WHERE ended_at IS NULL", ()).await;
    assert_eq!(world.approve(&open, "vera@example.com").await, DecideOutcome::NotAnOwner);
    assert!(matches!(world.approve(&open, "walt@example.com").await, DecideOutcome::Approved(_)));

    let apps = shared::read::partitions::partition(&world.store(), &partition_key("apps")).await.expect("an answer").expect("a partition");
    assert_eq!(apps.to_json()["freeze_windows"], json!(["Fri 16:00-Mon 08:00"]));
    order(&journey, "set_partition", json!({ "partition": "apps", "freeze_windows": null })).await;
    all_landed(&journey, "apps").await;
    assert_eq!(held(&journey, "apps"), ["apps/shop.yaml", "vault/xena"]);
    assert_eq!(journey.forge.git(&["show", "apps:access/apps/shop.yaml"]).expect("the file").trim_end(), "tag: v43");
    world.assert_invariants().await;
}

/// The access of ada to the billing database in another spelling, which that version stored as an access of another person.
const TWIN: &str = "
INSERT INTO operation_content (operation_id, content) SELECT '0189ffff-0000-7000-8000-000000000001', REPLACE(c.content, 'ada', 'Ada')
  FROM binding b JOIN operation_content c ON c.operation_id = b.granted_by_operation_id
  WHERE b.subject_id = 'ada@example.com' AND b.target_key = 'billing-db';
INSERT INTO binding (subject_id, target_key, status, operation_id, granted_by_operation_id)
  VALUES ('Ada@example.com', 'billing-db', 2, '0189ffff-0000-7000-8000-000000000001', '0189ffff-0000-7000-8000-000000000001');
INSERT INTO target (target_key, partition_key) VALUES ('Billing-DB', 'default');
";

#[tokio::test]
async fn accesses_stored_in_two_spellings_can_be_revoked() {
    let journey = Journey::with_world(World::released(&format!("{V3}{TWIN}")).await).await;
    let audit = json!({ "action": "audit", "actor": "ana@example.com", "reason": "the new version is there", "dry_run": true });
    let audited = ops::handle(&journey.relay, audit, stop_at()).await.expect("the database answers");
    let twins = json!([
        { "subject_ids": ["ada@example.com", "Ada@example.com"], "target_key": "billing-db" },
        { "target_keys": ["billing-db", "Billing-DB"] },
    ]);
    assert_eq!(audited["accesses"]["twins"], twins, "{audited}");
    let states =
        async || (journey.binding_of("ada@example.com", "billing-db").await, journey.binding_of("Ada@example.com", "billing-db").await);
    journey.world.admitted(revoke("Ada@example.com", "billing-db")).await;
    assert_eq!(states().await, ("ACTIVE".to_owned(), "REVOKING".to_owned()));
    // Any other spelling finds what is left.
    journey.world.admitted(revoke("ADA@example.com", "billing-db")).await;
    assert_eq!(states().await, ("REVOKING".to_owned(), "REVOKING".to_owned()));
}
