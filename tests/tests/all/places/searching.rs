//! `offboard` searches the whole branch for the name.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{CORE, adopt, finish, order, push, with_places};

fn places() -> Value {
    json!([{ "path": "teams/{target_key}.yaml", "at": ["members"], "leavers": { "at": ["alumni"] } }])
}

/// The sentences of a list, without the partition.
fn texts(list: &Value) -> Vec<&str> {
    list.as_array().expect("a list").iter().filter_map(|one| Some(one.as_str()?.split_once(": ")?.1)).collect()
}

#[tokio::test]
async fn a_name_in_data_may_give_access_and_a_name_in_prose_does_not() {
    let files = [
        (CORE, "# ann has the key\nmembers: [ann, ann-marie]\nalumni: []\n"),
        ("teams/mail.yaml", "members: [ann@example.com]\n"),
        ("OWNERS", "approvers:\n- Ann\n- ann-marie\n- ben # after ann\n- joanne\n"),
        ("README.md", "Ask ann.\n"),
        ("keys/ann.pub", "ssh-ed25519 AAAA\n"),
        ("people/ann.png", "\0"),
        ("utf16.ini", "a\0n\0n\0"),
        ("votes/2024/roll.yaml", "voters: [ann]\n"),
        ("votes/2025/roll.yaml", "voters: [ann]\n"),
    ];
    let journey = with_places(places(), &files).await;
    adopt(&journey).await;
    let no_access = async |paths: Value| order(&journey, "set_partition", json!({ "partition": "default", "no_access": paths })).await;
    assert_eq!(no_access(json!(["votes/*", "", "/votes/"])).await["problems"].as_array().map(Vec::len), Some(3));
    no_access(json!(["votes/2024/", "keys/ann"])).await;
    let done = order(&journey, "offboard", json!({ "subject_id": "ann" })).await;
    let open = ["OWNERS:2", "keys/ann.pub:0", "teams/mail.yaml:1", "votes/2025/roll.yaml:1"];
    assert_eq!(texts(&done["unexplained"]), open, "{done}");
    assert_eq!(texts(&done["unreadable"]), ["utf16.ini: it is not UTF-8 text, so Muster cannot search it"]);
    finish(&journey).await;
    let reason: String = journey.world.scalar("SELECT reason FROM operation WHERE action = 2", ()).await;
    assert_eq!(reason, "muster offboard: because of a test");

    no_access(json!(["votes/", "keys/ann.pub", "utf16.ini"])).await;
    push(&journey, &[("OWNERS", "approvers:\n- ben # after ann\n"), ("teams/mail.yaml", "members: []\n")]).await;
    let left = order(&journey, "offboard", json!({ "subject_id": "ann", "dry_run": true })).await;
    assert_eq!([&left["unexplained"], &left["unreadable"], &left["is_unknown"]], [&json!([]), &json!([]), &json!(false)], "{left}");
    let mut paths: Vec<&str> = left["mentions"].as_array().expect("a list").iter().filter_map(|one| one["path"].as_str()).collect();
    paths.sort_unstable();
    assert_eq!(paths, ["OWNERS", "README.md", "people/ann.png", CORE, CORE], "the comment and the list of leavers");
}

#[tokio::test]
async fn a_dry_run_finds_a_name_that_is_no_plain_entry() {
    let places = json!([
        { "path": "teams/{target_key}.yaml", "at": ["members"] },
        { "path": "people/{subject_id}.yaml", "at": ["groups"], "entry": "{target_key}" },
        { "path": "bare/{subject_id}.yaml", "at": ["groups"], "entry": "{target_key}" },
        { "path": "grants.yaml", "at": ["grants"], "entry": "{target_key}-{subject_id}" },
    ]);
    let files = [
        (CORE, "members: [ann, ann@example.com]\n"),
        ("people/ann.yaml", "groups: [web]\nadmin: true\n"),
        ("bare/ann.yaml", "login: ann\ngroups: [shop]\n"),
        ("grants.yaml", "grants:\n- mail-ann\n- billing-db-ann\n"),
        ("escaped.json", r#"{"owner": "\u003cann@example.com\u003e"}"#),
        ("inside.json", r#"{"owner": "\u0061nn"}"#),
        ("muster-places.yaml", "no_access: [keys/ann.pub]\n"),
    ];
    let journey = with_places(places, &files).await;
    adopt(&journey).await;
    let found = order(&journey, "offboard", json!({ "subject_id": "ann", "dry_run": true })).await;
    let mut open = texts(&found["unexplained"]);
    open.sort_unstable();
    let expected = ["escaped.json:1", "grants.yaml:3", "inside.json:1", "people/ann.yaml:0", "teams/core.yaml:1"];
    assert_eq!(open, expected, "{found}");
}

#[tokio::test]
async fn an_offboard_is_incomplete_until_an_unsearchable_file_is_listed() {
    let files = [
        (CORE, "members: [ben]\n"),
        ("large.csv", "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 9\n"),
        ("sops.yaml", "admin: ENC[AES256_GCM,data:AAAA,type:str]\n"),
        ("secrets/web.yaml", "kind: Secret\ndata:\n  users: YW5u\n"),
        ("release.yaml", "valuesFrom:\n  - name: web\n    kind: Secret\ndata:\n  a: b\n"),
        ("users.age", "-----BEGIN AGE ENCRYPTED FILE-----\nAAAA\n"),
        ("README.md", "An encrypted value begins with ENC[AES256_GCM,\n"),
    ];
    let journey = with_places(places(), &files).await;
    crate::scenarios::costly::obstructions::put(&journey, &[("120000", "linked.yaml")]);
    let offboard = async || order(&journey, "offboard", json!({ "subject_id": "ann", "dry_run": true })).await;

    let found = offboard().await;
    let mut listed = texts(&found["unreadable"]);
    listed.sort_unstable();
    let expected = [
        "large.csv: its content is in Git LFS",
        "linked.yaml: it is a symbolic link",
        "secrets/web.yaml: it has a Secret with data in Base64",
        "sops.yaml: it is encrypted with sops",
        "users.age: it is encrypted with age",
    ];
    assert_eq!(listed, expected.map(|cause| format!("{cause}, so Muster cannot search it")), "{found}");
    assert_eq!(found["complete"], false);

    let no_access = ["large.csv", "linked.yaml", "secrets", "sops.yaml", "users.age"];
    order(&journey, "set_partition", json!({ "partition": "default", "no_access": no_access })).await;
    assert_eq!(offboard().await["complete"], true);
}

#[tokio::test]
async fn a_shared_branch_is_searched_once_in_parts_that_read_one_commit() {
    // Pictures are not read, so the test needs few calls.
    let pictures: Vec<String> = (0..600).map(|number| format!("m/{number}.png")).collect();
    let mut files: Vec<(&str, &str)> = pictures.iter().map(|path| (path.as_str(), "x")).collect();
    files.extend([("a.yaml", "owner: kim\n"), ("z.yaml", "owner: kim\n"), ("web/shop.yaml", "members: [kim]\n")]);
    let journey = with_places(places(), &files).await;
    order(&journey, "set_partition", json!({ "partition": "default", "allowed_prefixes": ["teams/"] })).await;
    let web = json!({
        "partition": "web", "project": "acme/access", "target_branch": "main", "allowed_prefixes": ["web/"],
        "places": [{ "path": "web/{target_key}.yaml", "at": ["members"] }],
    });
    assert_eq!(order(&journey, "set_partition", web).await["outcome"], "done");
    let mut fields = json!({ "subject_id": "kim", "dry_run": true });
    let mut found = Vec::new();
    loop {
        // With less than ten seconds, an order reads one part.
        let event = muster_tests::journey::order("offboard", fields.clone());
        let stop_at = Instant::now() + Duration::from_millis(9_900);
        let answer = ops::handle(&journey.relay, event, stop_at).await.expect("an answer");
        found.push(texts(&answer["unexplained"]).join(" "));
        if found.last().is_some_and(|last| last == "a.yaml:1") {
            let moved = [("z.yaml", None), ("b.yaml", Some("owner: kim\n"))];
            journey.forge.push_as("dora", "main", &moved, "Move a file").await.expect("a push");
        }
        if answer["next"].is_null() {
            break;
        }
        fields["after"] = answer["next"].clone();
    }
    assert_eq!(found, ["", "", "a.yaml:1", "z.yaml:1"]);
}

#[tokio::test]
async fn a_name_is_found_beside_longer_words_that_contain_it() {
    let files = [
        (CORE, "members: [joanne]\n"),
        ("encoded.yaml", "annual: x%3Aann\n"),
        ("escaped.json", r#"{"annual": "ben\nann"}"#),
        ("late.yaml", "annual: joanne\nowners: joanne ANN\n"),
        ("umlaut.yaml", "jährlich: joanne\ngröße: ann\n"),
    ];
    let journey = with_places(places(), &files).await;
    let found = order(&journey, "offboard", json!({ "subject_id": "ann", "dry_run": true })).await;
    let mut open = texts(&found["unexplained"]);
    open.sort_unstable();
    assert_eq!(open, ["encoded.yaml:1", "escaped.json:1", "late.yaml:2", "umlaut.yaml:2"], "{found}");
}
