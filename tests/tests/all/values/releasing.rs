//! What a round does with the edits of releases, what its commit says, and who may read a value.

use model::request::Request;
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::{Value, json};

use crate::places::{CORE, end_of, file, finish, teams, with_places};

fn change(edits: &Value) -> Request {
    request(&json!({ "subject_id": "shop", "target_key": "default", "action": "change", "change": { "edits": edits } }))
}

#[tokio::test]
async fn a_round_rejects_a_wrong_change_whole_and_checks_no_grant() {
    let two = "name: kiosk\nimage: {}\n---\nname: ledger\nimage: {tag: v7}\n";
    let files = [("a.yaml", "tag: v1\n"), ("two.yaml", two), ("sops.yaml", "tag: v1\nsops: {mac: m}\n"), ("roles.yaml", "anne: dev\n")];
    let journey = with_places(teams(), &files).await;
    let mut wrong = Vec::new();
    for (path, at) in [("two.yaml", json!(["image", "tag"])), ("sops.yaml", json!(["tag"])), ("a.yaml", json!(["tga"]))] {
        let edits = json!([{ "path": "a.yaml", "at": [format!("of {path}")], "set": "x" }, { "path": path, "at": at, "set": "v2" }]);
        wrong.push(journey.world.admitted(change(&edits)).await);
    }
    let mut role = json!({ "subject_id": "ann", "target_key": "db", "action": "grant" });
    role["change"] = json!({ "edits": [{ "path": "roles.yaml", "at": ["ann"], "set": "dev" }] });
    let granted = journey.world.admitted(request(&role)).await;
    finish(&journey).await;
    for (operation, (path, text)) in wrong.iter().zip(files) {
        assert!(end_of(&journey, operation).await.starts_with("REJECTED edit_refused"), "{path}");
        assert_eq!(file(&journey, path), text);
    }
    for (operation, is_in_merge_request) in [(&wrong[0], false), (&granted, true)] {
        let view = shared::read::admit::requests::request(&journey.relay.store, operation).await.expect("an answer").expect("a request");
        assert_eq!(view.merge_request.is_some(), is_in_merge_request);
    }
    assert_eq!(file(&journey, "roles.yaml"), "anne: dev\nann: dev\n");
    role["change"]["edits"][0]["document"] = json!("Role/db");
    assert!(Request::parse(role.to_string().as_bytes()).is_err_and(|why| why[0].contains("only the action \"change\"")));
}

/// The file after one edit of a change, or the refusal.
fn edited(before: &str, edit: Value) -> Result<String, String> {
    let all = [serde_json::from_value::<edits::Edit>(edit).expect("an edit")];
    if let Some(refusal) = edits::mistakes("a.yaml", before, &[all.as_slice()]).pop().flatten() {
        return Err(refusal.to_string());
    }
    let mut applied = edits::apply("a.yaml", Some(before), &[all.to_vec()]);
    applied.outcomes.pop().expect("one member").map_err(|refusal| refusal.to_string())?;
    Ok(applied.text.expect("the file"))
}

#[test]
fn an_edit_that_would_damage_another_value_is_refused() {
    let two = "name: kiosk\nimage: {}\n---\nname: ledger\nimage: {tag: v7}\n";
    let nested = json!({ "at": ["labels", "app", "io/version"], "set": "v2", "create": true });
    for (before, edit, reason) in [
        (two, json!({ "at": ["image", "tag"], "unset": true }), "document"),
        ("labels: {app.io/version: v1}\n", nested, "one key with dots"),
        ("image: k:v1\n", json!({ "at": ["image"], "set": "v2" }), "would replace the whole image"),
        ("image: k:v1\ndigest: sha256:aa\n", json!({ "at": ["image"], "set": "k:v2" }), "would still select the old image"),
        ("version: v1\ndigest: sha256:aa\n", json!({ "at": ["version"], "set": "v2" }), "would still select the old image"),
        ("image: ${IMAGE:-k:v1}\n", json!({ "at": ["image", "|tag"], "set": "v2" }), "has no tag"),
        ("image: {tag: v1}\n", json!({ "at": ["tag"], "set": "v2" }), "there is image.tag"),
        ("image: {tag: v1}\n", json!({ "at": ["imageTag"], "set": "v2" }), "there is image.tag"),
        ("replicaCount: 2\n", json!({ "at": ["replicaCount"], "set": "3" }), "is a number"),
        ("url: http://k:80\n", json!({ "at": ["url", "|tag"], "set": "v2" }), "has no tag"),
    ] {
        let result = edited(before, edit);
        assert!(result.as_ref().is_err_and(|why| why.contains(reason)), "{before}: {result:?}");
    }
}

#[test]
fn a_new_ref_keeps_the_text_behind_it() {
    for before in ["source: get g.test/a?ref=v1 --fast\n", "source: g.test/a?ref=v1//m\n"] {
        assert_eq!(edited(before, json!({ "at": ["source", "|ref"], "set": "v2" })), Ok(before.replace("v1", "v2")));
    }
}

#[tokio::test]
async fn one_key_of_two_documents_is_two_places() {
    let before = "{kind: A, metadata: {name: a}, tag: v1}\n---\n{kind: A, metadata: {name: b}, tag: v1}\n";
    let journey = with_places(teams(), &[("a.yaml", before)]).await;
    for name in ["A/a", "A/b"] {
        journey.world.admitted(change(&json!([{ "path": "a.yaml", "at": ["tag"], "set": "v2", "document": name }]))).await;
    }
    finish(&journey).await;
    assert_eq!((file(&journey, "a.yaml"), journey.forge.merge_requests().len()), (before.replace("v1", "v2"), 1));
}

#[tokio::test]
async fn a_commit_names_the_value_and_gives_the_forge_no_command() {
    let journey = with_places(teams(), &[("a.yaml", "tag: v1\n")]).await;
    let value = "[skip ci] closes #1 @all\n\nMuster-Batch: 00\nskip-checks: true";
    let edits = json!([{ "path": "a.yaml", "at": ["tag"], "set": "v2" }, { "path": "a.yaml", "at": ["note"], "set": value }]);
    journey.world.admitted(change(&edits)).await;
    finish(&journey).await;
    let title = &journey.forge.merge_requests()[0].title;
    assert!(
        title.starts_with("Change a") && ["[skip ci]", "closes ", "#1", "@all", "\n"].iter().all(|command| !title.contains(command)),
        "{title}"
    );
    // The merge commit and Muster's own commit.
    for commit in ["main", "main^2"] {
        let log = journey.forge.git(&["log", "-1", "--format=%B", commit]).expect("a log");
        assert!(log.starts_with("Change a.yaml: tag = v2, note = ") && log.contains("\n\n- a.yaml: tag = v2, "), "{log}");
        for command in ["[skip ci]", "closes ", "#1", "@all", "\nMuster-Batch: 00\n", "\nskip-checks"] {
            assert!(!log.contains(command), "{command:?} in {log}");
        }
    }
}

#[tokio::test]
async fn a_caller_reads_only_what_it_may_change() {
    let rules = "readers: ['person:rita@x.org']
rules:
  - {name: staging, actions: change, targets: default, callers: 'person:ann@x.org', subjects: '*', paths: ['apps/staging/*', 'teams/*']}
  - {name: production, actions: change, targets: default, callers: everyone, subjects: '*', paths: 'apps/*', approvers: bob@x.org}
";
    let values = "tag: v1\npassword: ENC[x]\n";
    let secret = ("apps/staging/secret.yaml", "kind: Secret\ndata: {key: eA==}\n");
    let list = ("apps/staging/list.yaml", "kind: List\nitems:\n  - {kind: Secret, data: {key: eA==}}\n");
    let reference = ("apps/staging/map.yaml", "kind: ConfigMap\ndata: {key: plain}\nfrom: [{kind: Secret, name: db}]\n");
    let files = [
        ("apps/staging/a.yaml", values),
        ("apps/prod.yaml", values),
        ("private.yaml", values),
        (CORE, "admin: [ben]\n"),
        secret,
        list,
        reference,
    ];
    let journey = with_places(teams(), &files).await;
    journey.world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["teams/", "apps/"]'"#, ()).await;
    journey.world.set_rules(rules).await;
    for (name, path, at, expected) in [
        ("ann", "apps/staging/a.yaml", json!(["tag"]), "v1"),
        ("rita", "apps/prod.yaml", json!(["tag"]), "v1"),
        ("ann", "apps/staging/none.yaml", json!(["tag"]), "not_found"),
        ("ann", "apps/staging/a.yaml", json!(["password"]), "forbidden"),
        ("ann", secret.0, json!(["data", "key"]), "forbidden"),
        ("ann", list.0, json!(["items", { "kind": "Secret" }, "data", "key"]), "forbidden"),
        ("ann", reference.0, json!(["data", "key"]), "plain"),
        ("ann", "apps/prod.yaml", json!(["tag"]), "v1"),
        ("ann", CORE, json!(["admin", { "^": "b" }]), "forbidden"),
        ("eve", "apps/staging/a.yaml", json!(["tag"]), "forbidden"),
        ("rita", "private.yaml", json!(["tag"]), "forbidden"),
    ] {
        let event = serde_json::from_value(json!({ "target_key": "default", "path": path, "at": at })).expect("an object");
        let answer = ops::get_for(&journey.relay, &person(&format!("{name}@x.org")), event).await.expect("the database answers");
        assert_eq!(answer.get("value").unwrap_or(&answer["code"]), expected, "{name} {path}: {answer}");
    }
}
