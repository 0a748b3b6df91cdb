//! The target branch has another entry at the path of a request's file: that request is refused, and the other requests land.

use muster_tests::journey::Journey;
use muster_tests::{grant, grant_of_file, request, revoke};
use pipeline::settlement::Progress;
use serde_json::json;

/// Puts entries of any mode on main, as a person's push could.
pub fn put(journey: &Journey, entries: &[(&str, &str)]) {
    let git = |args: &[&str]| journey.forge.git(args).expect("git does this");
    git(&["read-tree", "main"]);
    for (mode, path) in entries {
        let object = git(&["rev-parse", if *mode == "160000" { "main" } else { "main:README.md" }]);
        git(&["update-index", "--add", "--cacheinfo", &format!("{mode},{},{path}", object.trim())]);
    }
    let tree = git(&["write-tree"]);
    let commit =
        git(&["-c", "user.name=Dora", "-c", "user.email=dora@example.com", "commit-tree", tree.trim(), "-p", "main", "-m", "By hand"]);
    git(&["update-ref", "refs/heads/main", commit.trim()]);
}

#[tokio::test]
async fn an_obstructed_path_rejects_only_its_own_request() {
    let journey = Journey::new().await;
    let entries = [
        ("100644", "access/vic"),
        ("120000", "access/linked"),
        ("160000", "access/module"),
        ("120000", "access/link.json"),
        ("100644", "access/folder/x"),
    ];
    put(&journey, &entries);
    let edit = json!({ "edits": [{ "path": "access/linked/team.txt", "add": "eve", "create": true }] });
    let refused = [
        (grant("eve", "vic"), "\"access/vic\" is a file"),
        (grant("eve", "linked"), "\"access/linked\" is a symbolic link"),
        (grant("eve", "module"), "\"access/module\" is a submodule"),
        (grant_of_file("eve", "t4", "access/link.json", "{}"), "\"access/link.json\" is a symbolic link"),
        (grant_of_file("eve", "t5", "access/folder", "{}"), "\"access/folder\" is a folder"),
        (
            request(&json!({ "subject_id": "eve", "target_key": "t6", "action": "grant", "change": edit })),
            "\"access/linked\" is a symbolic link",
        ),
    ];
    let mut asked = Vec::new();
    for (request, reason) in refused {
        asked.push((journey.world.admitted(request).await, reason));
    }
    let innocent = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&innocent).await, "MERGED");
    for (operation, reason) in &asked {
        let message: String = journey.world.scalar("SELECT message FROM operation WHERE operation_id = ?", (operation,)).await;
        assert_eq!(journey.status_of(operation).await, "REJECTED", "{message}");
        assert!(message.contains(reason), "{message}");
    }
    let link = journey.forge.git(&["ls-tree", "main", "access/linked", "access/link.json"]).expect("a list");
    assert_eq!(link.matches("120000").count(), 2, "{link}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_file_replaced_by_a_link_does_not_count_as_revoked() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    put(&journey, &[("120000", "access/db/alice.json")]);
    let taken_back = journey.world.admitted(revoke("alice", "db")).await;
    let _ = journey.round().await;
    assert_eq!((journey.status_of(&taken_back).await.as_str(), journey.binding_of("alice", "db").await.as_str()), ("REJECTED", "ACTIVE"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_path_that_differs_by_case_rejects_only_its_own_request() {
    let journey = Journey::new().await;
    put(&journey, &[("100644", "access/team.yaml"), ("100644", "access/Gro\u{308}ße.txt")]);
    let twins = ["access/Team.yaml", "access/Gr\u{f6}ße.txt", "access/new.yaml", "access/NEW.yaml"];
    let mut asked = Vec::new();
    for (number, path) in twins.into_iter().enumerate() {
        asked.push(journey.world.admitted(grant_of_file("eve", &format!("t{number}"), path, "{}")).await);
    }
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    let mut statuses = Vec::new();
    for operation in &asked {
        statuses.push(journey.status_of(operation).await);
    }
    assert_eq!(statuses, ["REJECTED", "REJECTED", "MERGED", "REJECTED"]);
    let message: String = journey.world.scalar("SELECT message FROM operation WHERE operation_id = ?", (&asked[0],)).await;
    assert!(message.contains("access/team.yaml") && message.contains("letter case"), "{message}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_existing_path_that_differs_by_case_can_be_deleted() {
    let journey = Journey::new().await;
    put(&journey, &[("100644", "access/team.yaml"), ("100644", "access/Team.yaml"), ("100644", "access/nul.txt")]);
    let template = "UPDATE merge_partition SET path_template = 'access/{target_key}:{subject_id}.json'";
    journey.world.sql(template, ()).await;
    let by_layout = journey.world.admitted(grant("ann", "db")).await;
    let deletes = |path: &str| {
        let change = json!({ "files": [{ "path": path, "delete": true }] });
        request(&json!({ "subject_id": path, "target_key": "old", "action": "revoke", "change": change }))
    };
    let twin = journey.world.admitted(deletes("access/Team.yaml")).await;
    let device = journey.world.admitted(deletes("access/nul.txt")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    for operation in [by_layout, twin, device] {
        assert_eq!(journey.status_of(&operation).await, "MERGED");
    }
    let left = journey.forge.git(&["-c", "core.quotePath=false", "ls-tree", "--name-only", "main:access"]).expect("a list");
    assert_eq!(left.lines().collect::<Vec<_>>(), ["db:ann.json", "team.yaml"]);
}
