//! One table of mistakes. `muster set` and a change without `subject_id` must give each row the same verdict.

use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use reqwest::Client;
use serde_json::{Value, json};

use crate::running::Server;

const TAG: &str = "image: {tag: v1}";
const DISK: &str = "diskImage: a.qcow2,format=qcow2";

#[derive(Debug, Clone, PartialEq)]
enum Verdict {
    /// The file afterwards.
    Lands(String),
    /// A part of the reason.
    Refused(String),
}

struct Row {
    before: &'static str,
    /// For the command.
    word: String,
    /// For the short form, without its path.
    edit: Value,
    expected: Verdict,
}

/// `KEY=TEXT`.
fn text(before: &'static str, key: &str, text: &str, expected: Verdict) -> Row {
    Row { before, word: format!("{key}={text}"), edit: json!({ "at": Vec::from_iter(key.split('.')), "set": text }), expected }
}

/// `KEY:=JSON`.
fn insisted(before: &'static str, key: &str, value: Value, expected: Verdict) -> Row {
    let edit = json!({ "at": Vec::from_iter(key.split('.')), "set": value, "insist": true });
    Row { before, word: format!("{key}:={value}"), edit, expected }
}

fn table() -> Vec<Row> {
    let lands = |after: &str| Verdict::Lands(after.to_owned());
    let refused = |reason: &str| Verdict::Refused(reason.to_owned());
    let item = |before, list: &str, item: &str, expected| Row {
        before,
        word: format!("{list}[+]={item}"),
        edit: json!({ "at": [list], "add": item }),
        expected,
    };
    vec![
        text(TAG, "image.tag", "v2", lands("image: {tag: v2}")),
        text(TAG, "image.tag", "v2\n", lands("image: {tag: v2}")),
        text(TAG, "image.tag", "1.10", lands(r#"image: {tag: "1.10"}"#)),
        text(TAG, "image.tag", "", refused("is empty")),
        text(TAG, "image.tag", "null", refused("a missing value")),
        text(TAG, "image.tag", "$CI_COMMIT_SHA", refused("the variable CI_COMMIT_SHA")),
        text(TAG, "image.tag", "${{ github.sha }}", refused("the expression")),
        text(TAG, "image.tag", "{{.Tag}}", refused("has a template")),
        text(TAG, "image.tag", "feature/login", refused("give only the tag")),
        text(TAG, "image.tag", "registry.example.com/shop:v2", refused("give only the tag")),
        text(TAG, "image.tag", "-abc", refused("give only the tag")),
        text(TAG, "image.tag", "“v2”", refused("must be ASCII")),
        text(TAG, "image.tag", "v2 replicas=3", refused("goes on after a space")),
        text(TAG, "image.tga", "v2", refused("but there is \"tag\"")),
        insisted(TAG, "image.tag", json!("feature/login"), lands("image: {tag: feature/login}")),
        insisted(TAG, "image.tag", json!(""), lands(r#"image: {tag: ""}"#)),
        insisted("note: a", "note", Value::Null, lands("note: null")),
        text("host: a", "host", "${DOMAIN}", lands("host: ${DOMAIN}")),
        text("image: shop:v1", "image", "v2", refused("would replace the whole image")),
        // The present value decides.
        text(DISK, "diskImage", "b.qcow2,format=raw", lands("diskImage: b.qcow2,format=raw")),
        text("diskImage: a.qcow2", "diskImage", "b.qcow2,format=raw", refused("goes on after a space")),
        text("name: a", "version", "2 replicas=3", refused("goes on after a space")),
        insisted("version: v1", "version", json!("v2 replicas=3"), lands("version: v2 replicas=3")),
        text("logTag: a-{{.Name}}", "logTag", "b-{{.ID}}", lands("logTag: b-{{.ID}}")),
        text("image: shop:v1", "image", "shop:{{.Tag}}", refused("has a template")),
        // No value shows the type.
        text("ingress: {host: a}", "ingress.enabled", "false", refused("you may mean a boolean or a text")),
        text("ingress: {host: a}", "ingress.enabled", "off", refused("you may mean a boolean or a text")),
        text("enabled: null", "enabled", "true", refused("you may mean a boolean or a text")),
        text("name: a", "resources", "null", refused("you may mean null or a text")),
        text("name: a", "replicas", "3", refused("you may mean a number or a text")),
        item("ports: []", "ports", "80", refused("you may mean a number or a text")),
        insisted("ingress: {host: a}", "ingress.enabled", json!(false), lands("ingress: {host: a, enabled: false}")),
        insisted("name: a", "enabled", json!("false"), lands("name: a\nenabled: \"false\"")),
        text(r#"enabled: "true""#, "enabled", "false", lands(r#"enabled: "false""#)),
        text("image: {name: a}", "image.tag", "142", lands(r#"image: {name: a, tag: "142"}"#)),
        text("name: a", "commit", "1234567", lands("name: a\ncommit: \"1234567\"")),
        // Types and lists.
        text("replicas: 2", "replicas", "3", lands("replicas: 3")),
        text("replicas: 2", "replicas", "three", refused("the value is a number")),
        insisted("replicas: 2", "replicas", json!("3"), refused("the value is a number")),
        item("valueFiles: [a.yaml, c.yaml, d.yaml]", "valueFiles", "b.yaml", lands("valueFiles: [a.yaml, c.yaml, d.yaml, b.yaml]")),
        item("previews: [pr-1]", "previews", "pr-$CI_MERGE_REQUEST_IID", refused("was not replaced")),
    ]
}

async fn serving(files: &[(String, String)]) -> (Journey, Server) {
    let journey = Journey::new().await;
    journey.world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "apps/"]'"#, ()).await;
    let files: Vec<_> = files.iter().map(|(path, content)| (path.as_str(), Some(content.as_str()))).collect();
    journey.forge.push_as("ann", "main", &files, "Add the applications").await.expect("a commit");
    let server = Server::start(&journey, &[]).await;
    (journey, server)
}

/// The id of the request, or the refusal.
type Sent = Result<String, String>;

async fn by_command(server: &Server, words: &[&str]) -> Sent {
    let done = server.run(&[&["set", "--json"], words].concat()).await;
    if done.code == Some(0) { Ok(done.json()["operation_id"].as_str().expect("an id").to_owned()) } else { Err(done.err) }
}

async fn by_short_form(client: &Client, server: &Server, key: &str, body: &Value) -> Sent {
    let answer = client.post(format!("{}/requests", server.url)).header("idempotency-key", key).json(body).send().await;
    let answer: Value = answer.expect("the server answers").json().await.expect("JSON");
    if answer["type"].is_null() {
        Ok(answer["operation_id"].as_str().expect("an id").to_owned())
    } else {
        Err(answer["detail"].as_str().expect("a reason").to_owned())
    }
}

async fn ended(client: &Client, server: &Server, id: &str) -> Value {
    until("the end of the request", async || {
        let answer = client.get(format!("{}/requests/{id}", server.url)).send().await.expect("the server answers");
        let request: Value = answer.json().await.expect("JSON");
        request["settled_at"].is_string().then_some(request)
    })
    .await
}

#[tokio::test]
async fn the_command_and_the_short_form_give_the_same_verdicts() {
    let rows = table();
    let paths = |number: usize| [format!("apps/command/{number}.yaml"), format!("apps/short/{number}.yaml")];
    let with_text = |(number, row): (usize, &Row)| paths(number).map(|path| (path, format!("{}\n", row.before)));
    let (journey, server) = serving(&Vec::from_iter(rows.iter().enumerate().flat_map(with_text))).await;
    let client = Client::new();

    let mut all = Vec::new();
    for (number, row) in rows.iter().enumerate() {
        let [of_command, of_short_form] = paths(number);
        let mut edit = row.edit.clone();
        edit["path"] = json!(of_short_form);
        let body = json!({ "action": "change", "change": { "edits": [edit] } });
        all.push((row, by_command(&server, &[&of_command, &row.word]).await, of_command));
        all.push((row, by_short_form(&client, &server, &of_short_form, &body).await, of_short_form));
    }

    let mut wrong = Vec::new();
    for (row, sent, path) in all {
        let refusal = match sent {
            Ok(id) => Some(ended(&client, &server, &id).await).filter(|request| request["status"] != "MERGED").map(|request| {
                assert_eq!(request["status"], "REJECTED", "{request}");
                request["message"].as_str().expect("a reason").to_owned()
            }),
            Err(refusal) => Some(refusal),
        };
        let after = journey.file_on_main(&path).expect("the file");
        let is_right = match (&row.expected, &refusal) {
            (Verdict::Lands(expected), None) => after == *expected,
            (Verdict::Refused(reason), Some(refusal)) => refusal.contains(reason) && after == row.before,
            (Verdict::Lands(_), Some(_)) | (Verdict::Refused(_), None) => false,
        };
        if !is_right {
            wrong.push(format!("{path} {}: {refusal:?}, and the file has {after}", row.word));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_command_and_the_short_form_share_their_numbers_and_keys() {
    const SHOP: &str = "apps/shop.yaml";
    let (journey, server) = serving(&[(SHOP.to_owned(), format!("{TAG}\n"))]).await;
    let client = Client::new();
    let build = |number: u64| {
        let edit = json!({ "path": SHOP, "at": ["image", "tag"], "set": format!("v{number}") });
        json!({ "action": "change", "sequence": number, "change": { "edits": [edit] } })
    };

    let id = by_command(&server, &[SHOP, "image.tag=v142", "--sequence", "142", "--key", "142"]).await.expect("it is admitted");
    assert_eq!(by_short_form(&client, &server, "142", &build(142)).await, Ok(id.clone()), "it is the same request");
    assert_eq!(ended(&client, &server, &id).await["status"], "MERGED");
    assert!(by_short_form(&client, &server, "141", &build(141)).await.is_err_and(|why| why.contains("the later change")));

    let id = by_short_form(&client, &server, "144", &build(144)).await.expect("it is admitted");
    assert_eq!(ended(&client, &server, &id).await["subject_id"], "apps/shop.yaml:image.tag");
    assert_eq!(server.run(&["set", SHOP, "image.tag=v143", "--sequence", "143"]).await.code, Some(7));
    assert_eq!(journey.file_on_main(SHOP).as_deref(), Some("image: {tag: v144}"));
}
