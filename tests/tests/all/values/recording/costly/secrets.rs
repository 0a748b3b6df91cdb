//! Secrets reach only their files. The journey also searches the commands' output, the logs and all tables.

use muster_tests::rules;
use serde_json::json;

use crate::places::{grant_with, order, teams, with_places};
use crate::values::recording::{
    OWNERS, SHOP, assert_ends, by_person, edit, end_of, get, get_as, history, landed, prepare, push, sent, shop,
};

#[tokio::test]
async fn no_text_about_a_change_has_its_old_or_new_secret() {
    let journey = shop().await;
    push(&journey, &[(SHOP, "password: hunter1\nurl: mysql://a:hunter2@db\nsecretName: one\nargs: [-v]\n")]).await;
    let refused = sent(&journey, edit("ref", json!({ "at": ["url", "|ref"], "set": "v2" }))).await;
    assert_ends(&journey, &refused, "REJECTED edit_refused").await;
    for subject in ["hunter3", "hunter4"] {
        journey.world.admitted(edit("args", json!({ "at": ["args"], "add": format!("--token={subject}") }))).await;
    }
    landed(&journey, by_person(&[("password", "hunter5"), ("url", "mysql://a:hunter6@db"), ("secretName", "two")])).await;
    assert_eq!(journey.file_on_main(SHOP).expect("the file").matches("hunter").count(), 4);
    assert!(history(&journey).await.contains(&"secretName one two".to_owned()));
    let mut texts = vec![end_of(&journey, &refused).await, journey.forge.git(&["log", "--format=%B", "main"]).expect("git")];
    texts.extend(journey.forge.merge_requests().into_iter().map(|opened| opened.description));
    for sql in ["SELECT CONCAT_WS('', places, new_values) FROM place_mark", "SELECT CONCAT_WS('', old_value, new_value) FROM value_change"]
    {
        let rows: Vec<String> = journey.world.rows(sql, ()).await;
        texts.extend(rows);
    }
    assert!(!texts.concat().contains("hunter"), "{texts:#?}");
    let read = order(&journey, "get", json!({ "target_key": "production", "path": SHOP, "at": ["password"] })).await;
    assert_eq!(read["code"], "forbidden", "{read}");
}

#[tokio::test]
async fn an_approver_reads_the_edit_of_a_nested_config_map_but_not_of_a_secret_beside_it() {
    let journey = shop().await;
    journey.world.set_rules(OWNERS).await;
    push(&journey, &[(SHOP, "one: {kind: ConfigMap, data: {level: info}}\ntwo: {kind: Secret, data: {level: info}}\n")]).await;
    for (object, value) in [("one", "debug"), ("two", "(not shown)")] {
        let change = edit(object, json!({ "at": [object, "data", "level"], "set": "debug" }));
        let proposal = journey.world.proposed(&rules::person("ann"), change).await;
        prepare(&journey).await;
        let shown = get_as(&journey.world, "bob", &format!("/proposals/{proposal}"), "").await;
        assert_eq!(shown["change"]["edits"][0]["set"], value, "{shown}");
        assert_eq!(shown["changes"][0], format!("{SHOP}: {object}.data.level = {value}"));
    }
}

#[tokio::test]
async fn secrets_that_the_last_release_has_stored_are_hidden() {
    let journey = shop().await;
    let merged = landed(&journey, by_person(&[("password", "hunter1")])).await;
    let waiting = sent(&journey, by_person(&[("password", "hunter2")])).await;
    for sql in [
        r#"UPDATE value_change SET old_value = '["hunter0"]', new_value = '["hunter1"]'"#,
        r#"UPDATE place_mark SET new_values = '[["hunter2"]]'"#,
        r#"UPDATE operation SET message = 'a.yaml: password: the value is hunter3, not hunter4 as "was" says'"#,
        "UPDATE audit_record SET after_state = REPLACE(after_state, '(not shown)', 'hunter5')",
    ] {
        journey.world.sql(sql, ()).await;
    }
    let reader = rules::person("ann@x.org").principal.as_str().to_owned();
    journey.world.sql("UPDATE operation SET requested_by = ?", (reader,)).await;
    let mut answers = vec![
        get(&journey.world, "/values", "").await,
        get(&journey.world, "/values/history", &format!("path={SHOP}")).await,
        get(&journey.world, "/values/rollback", &format!("path={SHOP}")).await,
        order(&journey, "log", json!({})).await,
    ];
    for operation in [merged, waiting] {
        answers.push(get(&journey.world, &format!("/requests/{operation}"), "").await);
        answers.push(order(&journey, "show", json!({ "operation_id": operation })).await);
    }
    for answer in answers.iter().map(ToString::to_string) {
        assert!(answer.contains("password") && !answer.contains("hunter"), "{answer}");
    }
}

#[tokio::test]
async fn the_patterns_of_a_branch_decide_what_is_shown_and_stored() {
    let journey = shop().await;
    push(&journey, &[(SHOP, "pin: early0\ncode: hunter0\ncodes: [a]\ntoken: blue\n")]).await;
    let early = landed(&journey, by_person(&[("pin", "early1")])).await;
    let split = order(&journey, "split_partition", json!({ "partition": "other", "from": "default", "folders": ["access/other/"] })).await;
    assert_eq!(split["outcome"], "done", "{split}");
    let patterns = json!({ "partition": "other", "secret_values": ["pin", "access/:code*"], "plain_values": "token" });
    assert_eq!(order(&journey, "set_partition", patterns).await["outcome"], "done");

    let refused = sent(&journey, edit("was", json!({ "at": ["code"], "set": "hunter1", "was": "hunter2" }))).await;
    assert_ends(&journey, &refused, "REJECTED edit_refused").await;
    let item = journey.world.admitted(edit(&format!("{SHOP}:codes[hunter3]"), json!({ "at": ["codes"], "add": "hunter3" }))).await;
    let merged = landed(&journey, by_person(&[("code", "hunter4"), ("token", "green")])).await;
    assert_eq!(journey.file_on_main(SHOP).expect("the file").matches("hunter").count(), 2);
    let mut stored = vec![end_of(&journey, &refused).await, journey.forge.git(&["log", "--format=%B", "main"]).expect("git")];
    stored.extend(journey.forge.merge_requests().into_iter().map(|opened| opened.description));
    for sql in [
        "SELECT CONCAT_WS('', new_values) FROM place_mark",
        "SELECT CONCAT_WS('', key_name, place, old_value, new_value) FROM value_change",
        "SELECT CONCAT_WS('', after_state) FROM audit_record",
    ] {
        let rows: Vec<String> = journey.world.rows(sql, ()).await;
        stored.extend(rows);
    }
    assert!(!stored.concat().contains("hunter"), "{stored:#?}");

    let mut answers = vec![json!(history(&journey).await), order(&journey, "log", json!({})).await];
    for operation in [early, item, merged] {
        answers.push(order(&journey, "show", json!({ "operation_id": operation })).await);
    }
    for key in ["pin", "token"] {
        answers.push(order(&journey, "get", json!({ "target_key": "production", "path": SHOP, "at": [key] })).await);
    }
    journey.world.set_rules(OWNERS).await;
    let proposal = journey.world.proposed(&rules::person("ann"), by_person(&[("code", "hunter5")])).await;
    answers.push(get_as(&journey.world, "bob", &format!("/proposals/{proposal}"), "").await);
    let shown = json!(answers).to_string();
    assert!(!shown.contains("hunter") && !shown.contains("early1"), "{shown}");
    for part in ["token blue green", "token = green", r#""value":"green""#, "pin = (not shown)", r#""set":"(not shown)""#] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
}

#[tokio::test]
async fn nothing_is_written_below_a_filter_that_encrypts() {
    let files = [
        (".gitattributes", "*.yaml filter=git-crypt\n"),
        ("teams/.gitattributes", "open.yaml -filter\n"),
        ("teams/core.yaml", "reader: [bob]\n"),
        ("teams/open.yaml", "reader: [bob]\n"),
    ];
    let journey = with_places(teams(), &files).await;
    let grant = |team: &str| grant_with("ann", team, json!({ "attributes": { "role": "reader" } }));
    let change = journey.world.admitted(edit("shop", json!({ "at": ["password"], "set": "x", "create": true }))).await;
    let core = journey.world.admitted(grant("core")).await;
    landed(&journey, grant("open")).await;
    for operation in [change, core] {
        assert_ends(&journey, &operation, "REJECTED path_encrypted").await;
    }
    assert_eq!(journey.file_on_main(SHOP), None);
}
