//! set_rules, and the sweep that keeps the stored rules equal to their file.

pub(crate) mod proposals;
mod slips;

use model::rules::FILE;
use muster_tests::World;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::logged::Lines;
use pipeline::rules_file::{Refreshed, refresh};
use serde_json::{Value, json};
use shared::read::sweep::rules_files::{RulesFile, rules_files};

use super::{already, ask, order, refused, rehearsed_then_done};

/// Rules by which each person may ask for a grant for any person, and these persons approve.
pub(crate) fn rules(approvers: &str) -> String {
    format!(
        "rules:\n  - name: all\n    actions: [grant]\n    targets: ['*']\n    callers: [everyone]\n    subjects: ['*']\n    \
         approvers: [{approvers}]\n"
    )
}

pub(crate) async fn push(journey: &Journey, branch: &str, path: &str, content: Option<&str>) -> String {
    journey.forge.push_as("dora", branch, &[(path, content)], "By hand").await.expect("a push")
}

fn switch(on: bool) -> Value {
    json!({ "partition": "default", "on": on })
}

pub(super) async fn with_rules(approvers: &str) -> Journey {
    let journey = Journey::new().await;
    push(&journey, "main", FILE, Some(&rules(approvers))).await;
    let done = order(&journey, "set_rules", switch(true)).await;
    assert_eq!(done["outcome"], "done", "{done}");
    journey
}

async fn owners(world: &World) -> Vec<String> {
    world.rows("SELECT CONCAT(person) FROM owner ORDER BY person", ()).await
}

async fn stored(world: &World) -> RulesFile {
    rules_files(&world.store()).await.expect("the database answers").remove(0)
}

async fn listed(journey: &Journey) -> Value {
    ask(journey, json!({ "action": "list_rules" })).await["rule_sets"][0].clone()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SignIn {
    With,
    ForAnyone,
    Without,
}

/// The result of one check of the doctor, in a deployment with sign-in or without.
async fn check(journey: &Journey, name: &str, sign_in: SignIn) -> Value {
    let mut event = json!({ "action": "doctor" });
    if sign_in != SignIn::Without {
        let provider = adapters::config::Provider { accepts_anyone: sign_in == SignIn::ForAnyone, ..Default::default() };
        ops::Deployment { provider: Some(provider), notifies: true, data_folder: None }.describe_in(&mut event);
    }
    let answer = ask(journey, event).await;
    let checks = answer["doctor"]["checks"].as_array().expect("checks");
    assert!(checks.iter().all(|check| check["ok"] != false || check["name"] != "schema.checks"), "{answer}");
    checks.iter().find(|check| check["name"] == name).cloned().unwrap_or_default()
}

#[tokio::test]
async fn waiting_for_a_file_never_replaces_the_rules_in_force() {
    let journey = with_rules("bob").await;
    push(&journey, "main", FILE, None).await;
    refused(&journey, "set_rules", json!({ "partition": "default", "on": true, "await_file": true }), "has no file").await;
    assert_eq!(owners(&journey.world).await, ["bob"]);
}

#[tokio::test]
async fn rules_go_on_only_with_a_valid_file_that_no_place_matches() {
    let journey = Journey::new().await;
    let world = &journey.world;
    assert_eq!(check(&journey, "sign_in.members", SignIn::ForAnyone).await["ok"], false);
    let warning = check(&journey, "rules.default", SignIn::With).await;
    assert!(warning["ok"] == true && warning["todo"].to_string().contains("muster rules on"), "{warning}");
    assert_eq!(check(&journey, "rules.default", SignIn::Without).await, Value::Null);

    refused(&journey, "set_rules", json!({ "partition": "unknown", "on": true }), "no partition unknown").await;
    refused(&journey, "set_rules", switch(true), "has no file muster-rules.yaml").await;
    let in_a_folder = format!("{FILE}/rules.yaml");
    push(&journey, "main", &in_a_folder, Some(&rules("bob"))).await;
    refused(&journey, "set_rules", switch(true), "must be a regular file").await;
    push(&journey, "main", &in_a_folder, None).await;
    push(&journey, "main", FILE, Some(&rules("bob").replace("approvers", "aprovers"))).await;
    refused(&journey, "set_rules", switch(true), "aprovers").await;
    let commit = push(&journey, "main", FILE, Some(&rules("Bob, bea"))).await;
    let at_the_root = json!({ "partition": "default", "path_template": "{target_key}-{subject_id}.yaml", "allowed_prefixes": [""] });
    assert_eq!(order(&journey, "set_partition", at_the_root.clone()).await["outcome"], "done");
    refused(&journey, "set_rules", switch(true), "path_template matches muster-rules.yaml").await;
    order(&journey, "set_partition", json!({ "partition": "default", "path_template": "access/{target_key}/{subject_id}.json" })).await;

    let version: u64 = world.scalar("SELECT version FROM merge_partition", ()).await;
    assert_eq!(rehearsed_then_done(&journey, "set_rules", switch(true)).await["after"]["commit_sha"], commit);
    assert_eq!(order(&journey, "set_rules", switch(true)).await["outcome"], "already");
    assert_eq!((owners(world).await, stored(world).await.partition_version), (vec!["bea".to_owned(), "bob".to_owned()], version + 1));
    assert_eq!(listed(&journey).await["rules"][0]["name"], "all");
    assert_eq!(check(&journey, "rules.default", SignIn::With).await["problem"], Value::Null);
    refused(&journey, "set_partition", at_the_root, "path_template matches muster-rules.yaml").await;

    rehearsed_then_done(&journey, "set_rules", switch(false)).await;
    already(&journey, "set_rules", switch(false)).await;
    assert_eq!((owners(world).await.len(), listed(&journey).await), (0, Value::Null));
    assert_eq!(world.scalar::<u64>("SELECT version FROM merge_partition", ()).await, version + 2);
}

#[tokio::test]
async fn the_sweep_follows_the_file_and_keeps_the_last_valid_rules() {
    let journey = with_rules("bob").await;
    let world = &journey.world;
    let (lines, _guard) = Lines::gathered();
    let first = stored(world).await;
    push(&journey, "main", "README.md", Some("Another file\n")).await;
    world.sql("UPDATE rule_set SET confirmed_at = confirmed_at - INTERVAL 2 HOUR", ()).await;
    assert_eq!((journey.sweep().await["changed_rules"].clone(), listed(&journey).await["stale"].clone()), (json!(0), json!(false)));
    assert_eq!(stored(world).await.partition_version, first.partition_version, "a confirmation disturbs no admission");

    for unusable in [Some("rules: [carol@example.com"), None] {
        push(&journey, "main", FILE, unusable).await;
        world.sql("UPDATE rule_set SET confirmed_at = '2020-01-01', problem = NULL", ()).await;
        journey.sweep().await;
        let kept = listed(&journey).await;
        assert!(kept["problem"].is_string() && kept["stale"] == true, "{kept}");
        assert_eq!((owners(world).await, stored(world).await.partition_version), (vec!["bob".to_owned()], first.partition_version));
        assert_eq!(check(&journey, "rules.default", SignIn::Without).await["ok"], false);
    }
    assert_eq!(lines.alarms("rules_file_not_used").len(), 2);
    assert!(!lines.text().contains("carol"), "the log quotes the file");

    let commit = push(&journey, "main", FILE, Some(&rules("carol"))).await;
    assert_eq!(journey.sweep().await["changed_rules"], 1);
    let now = stored(world).await;
    assert_eq!((now.commit_sha, now.problem, now.partition_version), (commit, None, first.partition_version + 1));
    assert_eq!((owners(world).await, world.count("audit_record WHERE action = 'rules_changed'").await), (vec!["carol".to_owned()], 1));

    // The branch cannot be read any more.
    world.sql("UPDATE merge_partition SET target_branch = 'deleted'", ()).await;
    for (seconds, alarms) in [(600, 0), (1_200, 1)] {
        let report = sweep::handle(&journey.runner_in(seconds).await, json!({}), stop_at()).await.expect("a sweep answers");
        assert_eq!((report.problems.len(), lines.alarms("rules_unconfirmed").len()), (1, alarms), "{report:?}");
    }
}

#[tokio::test]
async fn an_older_read_changes_nothing() {
    let journey = with_rules("bob").await;
    let world = &journey.world;
    let store = journey.world.store();
    let is_refused = async |read: &RulesFile| {
        let before = world.snapshot().await;
        let project = pipeline::forge::ProjectRef::new(&read.project, read.project_id, &read.target_branch);
        let head = journey.forge.git(&["rev-parse", &read.target_branch]).expect("a head");
        let refreshed =
            refresh(&store, project.at(&*journey.relay.forge, &head), std::slice::from_ref(read)).await.expect("the database answers");
        matches!(refreshed[..], [Refreshed::ReadIsOld]) && world.snapshot().await == before
    };
    let before_a_confirmation = stored(world).await;
    journey.sweep().await;
    assert!(is_refused(&before_a_confirmation).await, "it confirms");
    push(&journey, "main", FILE, None).await;
    assert!(is_refused(&before_a_confirmation).await, "it notes a problem");
    push(&journey, "main", FILE, Some(&rules("carol"))).await;
    assert!(is_refused(&before_a_confirmation).await, "it replaces the rules");

    // Rules that go off and on again begin with their first version.
    for on in [false, true] {
        assert_eq!(order(&journey, "set_rules", switch(on)).await["outcome"], "done");
    }
    assert_eq!(stored(world).await.version, before_a_confirmation.version);
    push(&journey, "main", FILE, Some(&rules("dora"))).await;
    assert!(is_refused(&before_a_confirmation).await, "it replaces the new rules");
    push(&journey, "main", FILE, Some(&rules("bob"))).await;
    assert!(is_refused(&before_a_confirmation).await, "it confirms the new rules");
    push(&journey, "main", FILE, None).await;
    assert!(is_refused(&before_a_confirmation).await, "it notes a problem of the new rules");
}

#[tokio::test]
async fn a_partition_that_moves_needs_the_rules_of_its_new_branch() {
    let journey = with_rules("bob").await;
    for (branch, content) in [("empty", None), ("next", Some(rules("carol")))] {
        journey.forge.git(&["branch", branch, "main"]).expect("a branch");
        push(&journey, branch, FILE, content.as_deref()).await;
        let moved = order(&journey, "set_partition", json!({ "partition": "default", "target_branch": branch })).await;
        let is_stopped = content.is_none();
        assert_eq!(moved["warnings"].to_string().contains("accepts no grants"), is_stopped, "{moved}");
        assert_eq!(listed(&journey).await["stale"], is_stopped);
    }
    assert_eq!(owners(&journey.world).await, ["carol"]);
}

/// The settings of a partition on a new branch without a rules file.
async fn on_second_branch(journey: &Journey) -> Value {
    journey.forge.git(&["branch", "second", "main"]).expect("a branch");
    push(journey, "second", FILE, None).await;
    json!({ "partition": "second", "project": "acme/access", "target_branch": "second", "allowed_prefixes": ["teams/"],
            "places": [{ "path": "teams/{target_key}.yaml", "at": ["members"] }] })
}

#[tokio::test]
async fn a_partition_that_requires_rules_has_empty_ones_until_its_file_comes() {
    let journey = with_rules("bob").await;
    let mut wish = on_second_branch(&journey).await;
    wish["require_rules"] = json!(true);
    for outcome in ["done", "already"] {
        assert_eq!(order(&journey, "set_partition", wish.clone()).await["outcome"], outcome);
    }
    let second = async || ask(&journey, json!({ "action": "list_rules", "partition": "second" })).await["rule_sets"][0].clone();
    assert_eq!(second().await["rules"], json!([]));
    let (lines, _guard) = Lines::gathered();
    journey.sweep().await;
    assert_eq!(lines.alarms("rules_file_not_used").len(), 0);
    let found = check(&journey, "rules.second", SignIn::Without).await;
    assert!(found["ok"] != false && found.to_string().contains("accepts no request"), "{found}");
    push(&journey, "second", FILE, Some(&rules("carol"))).await;
    journey.sweep().await;
    assert_eq!(second().await["rules"][0]["approvers"], json!(["carol"]));
}

#[tokio::test]
async fn a_partition_on_a_second_branch_is_told_of_clashes() {
    let journey = with_rules("bob").await;
    let mut wish = on_second_branch(&journey).await;
    for (team, members) in [("web", "[ann]"), ("empty", "[]")] {
        push(&journey, "second", &format!("teams/{team}.yaml"), Some(&format!("members: {members}\n"))).await;
        order(&journey, "set_target", json!({ "target_key": team, "partition": "default" })).await;
    }
    for dry_run in [true, false] {
        wish["dry_run"] = json!(dry_run);
        let answer = order(&journey, "set_partition", wish.clone()).await;
        assert_eq!(answer["clashes"], json!(["empty", "web"]), "{answer}");
        assert!(answer["warnings"].to_string().contains("such as second-"), "{answer}");
    }
    wish["places"][0]["target"] = json!("second-{target_key}");
    let cured = order(&journey, "set_partition", wish.clone()).await;
    assert_eq!((&cured["outcome"], &cured["clashes"]), (&json!("done"), &Value::Null), "{cured}");
}

#[tokio::test]
async fn a_new_partition_needs_rules_if_another_has_them() {
    let journey = with_rules("bob").await;
    let mut wish = on_second_branch(&journey).await;
    let created = order(&journey, "set_partition", wish.clone()).await;
    assert!(created["warnings"].to_string().contains("muster rules off --partition second"), "{created}");
    order(&journey, "set_target", json!({ "target_key": "web", "partition": "second" })).await;
    let operator = muster_tests::rules::operator("olga");
    let grant = async || format!("{:?}", journey.world.ask(&operator, muster_tests::grant("ann", "web")).await);
    assert!(grant().await.contains("has no rules yet"));

    // A later change of the settings leaves the rules off.
    order(&journey, "set_rules", json!({ "partition": "second", "on": false })).await;
    assert_eq!(order(&journey, "set_partition", json!({ "partition": "second", "labels": ["muster"] })).await["outcome"], "done");
    assert!(grant().await.starts_with("Admitted"));
    assert!(check(&journey, "rules.second", SignIn::Without).await["problem"].to_string().contains("has no rules"));
    wish["require_rules"] = json!(true);
    let late = order(&journey, "set_partition", wish).await;
    assert!(late.to_string().contains("already works without rules"), "{late}");

    let beside = json!({ "partition": "third", "project": "acme/access", "target_branch": "second", "allowed_prefixes": ["more/"],
                         "path_template": "more/{target_key}/{subject_id}.json" });
    refused(&journey, "set_partition", beside.clone(), "muster rules on --partition second").await;
    order(&journey, "set_rules", switch(false)).await;
    assert_eq!(order(&journey, "set_partition", beside).await["outcome"], "done");
    assert_eq!(journey.world.count("rule_set").await, 0);
}

#[tokio::test]
async fn doctor_names_the_callers_who_have_granted_without_rules() {
    let journey = Journey::new().await;
    journey.world.admitted(muster_tests::grant("ann", "db")).await;
    let found = check(&journey, "rules.default", SignIn::Without).await;
    assert!(found["problem"].to_string().contains(&format!("needs a rule: {}", muster_tests::commands::REQUESTER)), "{found}");
}
