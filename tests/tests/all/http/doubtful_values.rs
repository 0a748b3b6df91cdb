//! The values of a change that get a refusal or a warning at its admission.

use muster_tests::World;
use serde_json::{Value, json};

use super::{ALICE, Api, event};

fn change(subject: Option<&str>, path: &str, key: &str, value: &Value) -> Value {
    let edit = json!({ "path": path, "at": Vec::from_iter(key.split('.')), "set": value });
    json!({ "action": "change", "subject_id": subject, "change": { "edits": [edit] } })
}

fn verdict(status: &Value, body: &Value) -> &'static str {
    match (status.as_u64(), body["warnings"].as_array().map(Vec::len)) {
        (Some(201), None) => "taken",
        (Some(201), Some(1)) => "warned",
        (Some(400), _) if body["mistakes"][0]["field"] == "change.edits[0]" => "refused",
        _ => panic!("{status}: {body}"),
    }
}

#[tokio::test]
async fn a_wrong_value_is_refused_with_and_without_a_subject() {
    let world = World::new().await;
    let api = Api::of(&world);
    let rows = [
        // The key, the value, and its verdicts with a subject and without one.
        ("image.tag", json!("v2"), "taken", "taken"),
        ("image.tag", json!(""), "refused", "refused"),
        ("image.tag", Value::Null, "refused", "refused"),
        ("image.tag", json!("null"), "refused", "refused"),
        ("newTag", json!("undefined"), "refused", "refused"),
        ("imageTag", json!("None"), "refused", "refused"),
        ("clusterIP", json!("None"), "taken", "taken"),
        ("image.tag", json!(false), "refused", "refused"),
        ("image.tag", json!({}), "refused", "refused"),
        ("newTag", json!(["v1"]), "refused", "refused"),
        ("imageTag", json!({ "name": "v1" }), "refused", "refused"),
        ("image.tag", json!(142), "taken", "taken"),
        ("image.tag", json!(999_999), "taken", "taken"),
        ("image.tag", json!(1_000_000), "refused", "refused"),
        ("image.tag", json!(1.9), "taken", "taken"),
        ("chart.version", json!(2.0), "refused", "refused"),
        ("chart.version", json!("2.0"), "taken", "taken"),
        ("maxBytes", json!(1_000_000), "taken", "taken"),
        ("tag", json!(true), "taken", "taken"),
        ("image.tag", json!("$CI_COMMIT_SHA"), "refused", "refused"),
        ("image.tag", json!("{{ .Values.a | default \"a/b\" }}"), "refused", "refused"),
        ("image.tag", json!("$(git describe)"), "refused", "refused"),
        ("image.tag", json!("<path:secret/shop#tag>"), "refused", "refused"),
        ("image.tag", json!("ref+vault://shop/tag"), "taken", "taken"),
        ("image.tag", json!("feature/login"), "refused", "refused"),
        ("image.tag", json!("v2 replicas=3"), "refused", "refused"),
        ("image.tag", json!("v2\n"), "refused", "taken"),
        ("newTag", json!("reg.example.com/shop:v2"), "refused", "refused"),
        ("image_tag", json!("reg.example.com/shop:v2"), "taken", "taken"),
        ("imageBuilder.tag", json!("Team Shop"), "refused", "refused"),
        ("tag", json!("feature/login"), "taken", "taken"),
        ("diskImage", json!("a.qcow2,format=qcow2"), "warned", "warned"),
        ("note", json!(""), "taken", "refused"),
        ("image.digest", json!(""), "taken", "refused"),
        ("version", json!(""), "refused", "refused"),
        ("note", json!("built by $CI_JOB_ID"), "refused", "refused"),
    ];

    let mut items = Vec::new();
    let mut expected = Vec::new();
    for (key, value, with_subject, without) in &rows {
        for (has_subject, insists, verdict) in
            [(true, false, *with_subject), (false, false, *without), (true, true, "taken"), (false, true, "taken")]
        {
            let path = format!("access/{}.yaml", items.len());
            let mut item = change(has_subject.then_some(&path), &path, key, value);
            item["change"]["edits"][0]["insist"] = json!(insists);
            item["idempotency_key"] = json!(path);
            items.push(item);
            expected.push(verdict);
        }
    }
    let answer = api.send(&event(ALICE, "POST", "/requests/batch", "", Some(&json!({ "requests": items }).to_string()))).await;

    let results = answer.body["results"].as_array().expect("results");
    assert_eq!(results.len(), items.len());
    for ((item, result), expected) in items.iter().zip(results).zip(expected) {
        let body = result.get("request").unwrap_or(&result["problem"]);
        assert_eq!(verdict(&result["http_status"], body), expected, "{item}: {result}");
    }
}

#[tokio::test]
async fn a_repeated_request_repeats_its_warning_without_the_value() {
    let world = World::new().await;
    let api = Api::of(&world);
    let body = change(Some("shop"), "access/shop.yaml", "logTag", &json!("hunter2-{{.Tag}}"));
    let warning = "change.edits[0]: the value of logTag has a template, which was not replaced; check its quotes; \
        Muster rejects the request, unless the present value has this form too; if you mean this value, send \"insist\": true (command line: KEY:='\"TEXT\"')";

    for status in [201, 200] {
        let answer = api.post(ALICE, "k", &body).await;
        assert_eq!((answer.status, &answer.body["warnings"]), (status, &json!([warning])));
    }
}

#[test]
fn a_tag_whose_digits_helm_changes_is_refused_unless_it_is_a_text() {
    let mistakes = |value: &str| {
        let body = format!(r#"{{"action":"change","change":{{"edits":[{{"path":"a.yaml","at":["image","tag"],"set":{value}}}]}}}}"#);
        model::request::Request::parse(body.as_bytes()).err().unwrap_or_default()
    };
    let mistake = "change.edits[0]: the value of image.tag is a number whose digits Helm changes, for example 1.10 to 1.1; \
        put it in quotes; to keep this value, send \"insist\": true (command line: KEY:='\"TEXT\"')";

    for number in ["1.10", "3.0", "12e3", "20270104"] {
        assert_eq!(mistakes(number), [mistake], "{number}");
        assert!(mistakes(&format!("\"{number}\"")).is_empty(), "{number}");
    }
}

#[test]
fn a_change_without_a_subject_is_named_by_its_files_and_keys() {
    let parsed = |change: Value| model::request::Request::parse(json!({ "action": "change", "change": change }).to_string().as_bytes());
    let files = json!([{ "path": "b.txt", "content": "" }, { "path": "a.txt", "delete": true }]);
    let edit = json!({ "path": "prod.env", "at": ["TAG"], "set": "v2" });

    let request = parsed(json!({ "files": files, "edits": [edit] })).expect("a request");
    assert_eq!((request.subject.as_str(), request.order.sequence_of_place), ("a.txt,b.txt,prod.env:TAG", true));
    assert_eq!(request.change.expect("a change").edits()[0].edit.format, Some(edits::Format::Env));

    assert_eq!(
        parsed(json!({ "edits": [edit, edit] })),
        Err(vec!["change.edits[1]: TAG of prod.env is set twice; set it once".to_owned()])
    );
    let unclear = json!({ "path": "a.yaml", "at": ["tag"], "set": "v2", "insist": "yes" });
    assert!(parsed(json!({ "edits": [unclear] })).is_err_and(|why| why[0].contains("\"insist\" is true or false")));
}
