//! Files that cannot be edited, and values that cannot be written: only the request that needs them is refused.

use super::*;

/// The content of a file, a place and a value for it, and the expected reason.
fn bad_files() -> Vec<(&'static str, String, Value, &'static str)> {
    let member = |path: &str| json!({ "path": path, "at": ["members"], "add": "x" });
    let levels = |count: usize| format!("members: []\nlevels: {}{}\n", "[".repeat(count), "]".repeat(count));
    let torn = "members:\n<<<<<<< HEAD\n  - ann\n=======\n  - ben\n>>>>>>> theirs\n";
    vec![
        ("access/long.txt", "somebody\n".repeat(600_000), json!({ "path": "access/long.txt", "add": "x" }), "has more than 4194304 bytes"),
        (
            "access/many.json",
            format!("[{}1]", "1,".repeat(200_000)),
            json!({ "path": "access/many.json", "add": "x" }),
            "at most 150000 can be edited",
        ),
        ("access/deep.yaml", levels(256), member("access/deep.yaml"), "cannot be read as YAML"),
        ("access/twice.yaml", "members: [ann]\nmembers: [ben]\n".into(), member("access/twice.yaml"), "the key \"members\" appears twice"),
        ("access/torn.yaml", torn.into(), member("access/torn.yaml"), "line 2 is a merge conflict marker"),
        ("access/open.json", "{\"members\": [".into(), member("access/open.json"), "cannot be read as JSON"),
        ("access/single.yaml", "members: ann\n".into(), member("access/single.yaml"), "the edit needs a list there"),
        ("access/lines.txt", "ann\n".into(), json!({ "path": "access/lines.txt", "add": "x\ny" }), "cannot be written there"),
        ("access/null.toml", "a = 1\n".into(), json!({ "path": "access/null.toml", "at": ["b"], "set": null }), "cannot be written there"),
        // The table `a` has two parts with another table between them. Removing `a` as one block would remove the other table, too.
        (
            "access/apart.toml",
            "[a]\nx = 1\n\n[b]\ny = 2\n\n[a.c]\nz = 3\n".into(),
            json!({ "path": "access/apart.toml", "at": ["a"], "unset": true }),
            "the file would have a different content",
        ),
    ]
}

#[tokio::test]
async fn a_file_that_cannot_be_edited_rejects_only_its_own_request() {
    let journey = with_team().await;
    let files = bad_files();
    let written: Vec<(&str, Option<&str>)> = files.iter().map(|(path, text, ..)| (*path, Some(text.as_str()))).collect();
    journey.forge.push_as("dora", "main", &written, "All sorts").await.expect("a push");
    let good = journey.world.admitted(joins("ann")).await;
    let mut refused = Vec::new();
    for (number, (path, _, edit, said)) in files.iter().enumerate() {
        let change = json!({ "edits": [edit, { "path": TEAM, "add": format!("half{number}") }] });
        refused.push((journey.world.admitted(grant_with(&format!("p{number}"), &change)).await, path, said));
    }
    let began = std::time::Instant::now();
    landed(&journey).await;
    println!("a round with {} files that cannot be edited lands in {} ms", files.len(), began.elapsed().as_millis());
    assert_eq!((journey.status_of(&good).await.as_str(), team(&journey)), ("MERGED", format!("{WRITTEN}ann\n")));
    for (request, path, said) in refused {
        let message = message_of(&journey, &request).await;
        assert!(journey.status_of(&request).await == "REJECTED" && message.contains(path) && message.contains(said), "{path}: {message}");
    }
    for (path, text, ..) in files {
        assert_eq!(journey.file_on_main(path).as_deref(), Some(text.trim_end_matches('\n')), "{path}");
    }
    journey.world.assert_invariants().await;
}

#[test]
fn an_invalid_edit_is_refused_at_admission() {
    let deep = format!("{}{}", "[".repeat(255), "]".repeat(255));
    for (edit, said) in [
        (r#"{"path": "../team.yaml", "add": "ann"}"#.to_owned(), "a component . or .."),
        (r#"{"path": "/team.yaml", "add": "ann"}"#.to_owned(), "is absolute"),
        (r#"{"path": "team\u0000.yaml", "add": "ann"}"#.to_owned(), "a control or invisible character"),
        (r#"{"path": "team.yaml", "at": ["members"], "add": "ann", "remove": "ben"}"#.to_owned(), "exactly one of"),
        (r#"{"path": "team.yaml", "at": ["members", 0], "set": "ann"}"#.to_owned(), "not by its position"),
        (format!(r#"{{"path": "team.yaml", "at": ["members"], "add": {deep}}}"#), "32 nested levels"),
    ] {
        let body = format!(r#"{{"subject_id": "ann", "target_key": "core", "action": "grant", "change": {{"edits": [{edit}]}}}}"#);
        let problems = Request::parse(body.as_bytes()).expect_err("a refusal").join("; ");
        assert!(problems.contains(said), "{said}: {problems}");
    }
}
