//! Bodies in the forms that programs, web forms and people send: Muster accepts them, or names the reason for the refusal.

use std::io::Write;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use lambda_http::http::Request;
use model::rules::Identity;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::*;
use orders::OrdersState;
use serde_json::{Value, json};

use crate::http::{ALICE, Api, BOB, HttpAnswer, event, grant_body, with_header};

/// Sends these bytes, as the gateway wraps them.
async fn send(api: &Api, path: &str, headers: &[(&str, &str)], body: &[u8]) -> HttpAnswer {
    let mut event = with_header(event(ALICE, "POST", path, "", Some(&STANDARD.encode(body))), "idempotency-key", "k");
    event["isBase64Encoded"] = json!(true);
    for (name, value) in headers {
        event = with_header(event, name, value);
    }
    api.send(&event).await
}

fn packed(body: &[u8]) -> Vec<u8> {
    let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
    gzip.write_all(body).expect("memory takes it");
    gzip.finish().expect("memory takes it")
}

#[tokio::test]
async fn a_body_can_have_each_usual_encoding() {
    let world = World::new().await;
    let api = Api::of(&world);
    let plain = grant_body("carol").to_string();
    let utf_16: Vec<u8> = std::iter::once(0xfeff).chain(plain.encode_utf16()).flat_map(u16::to_le_bytes).collect();
    let marked = format!("\u{feff}{plain}");
    assert_eq!(send(&api, "/requests", &[], plain.as_bytes()).await.status, 201);
    for (what, headers, body) in [
        ("a byte order mark", vec![], marked.clone().into_bytes()),
        ("UTF-16", vec![("content-type", "application/json; charset=utf-16")], utf_16),
        ("a charset", vec![("content-type", "application/json; charset=utf-8")], plain.clone().into_bytes()),
        ("the type of curl -d", vec![("content-type", "application/x-www-form-urlencoded")], plain.clone().into_bytes()),
        ("gzip", vec![("content-encoding", "gzip")], packed(plain.as_bytes())),
        ("gzip without its header", vec![], packed(marked.as_bytes())),
        ("a header that a proxy left", vec![("content-encoding", "gzip")], plain.clone().into_bytes()),
    ] {
        assert_eq!(send(&api, "/requests", &headers, &body).await.status, 200, "{what}");
    }
    let batch = format!(
        "\u{feff}{}",
        json!({ "requests": [{ "idempotency_key": "k", "subject_id": "carol", "target_key": "db", "action": "grant" }] })
    );
    let answer = send(&api, "/requests/batch", &[("content-encoding", "gzip")], &packed(batch.as_bytes())).await;
    assert_eq!(answer.body["results"][0]["http_status"], 200, "{answer:?}");
    assert_eq!(world.count("operation").await, 1);
}

#[tokio::test]
async fn a_body_in_another_format_is_refused_with_its_name() {
    let world = World::new().await;
    let api = Api::of(&world);
    let latin = b"{\"subject_id\":\"a\",\"target_key\":\"t\",\"action\":\"grant\",\"approval_ref\":\"gr\xfcn\"}";
    let small = packed(&vec![b' '; 300 * 1024]);
    for (headers, body, status, said) in [
        (vec![], b"subject_id=carol&target_key=db&action=grant".to_vec(), 400, "form-encoded"),
        (vec![], latin.to_vec(), 400, "Latin-1"),
        (vec![("content-encoding", "br")], b"\x0b\x02\x80".to_vec(), 400, "Content-Encoding br"),
        (vec![("content-encoding", "gzip")], packed(b"{}")[..12].to_vec(), 400, "compressed body cannot be read"),
        (vec![], small, 413, "more than 262144 bytes without its compression and the limit is 262144"),
    ] {
        for path in ["/requests", "/requests/batch"] {
            if status == 413 && path == "/requests/batch" {
                continue;
            }
            let answer = send(&api, path, &headers, &body).await;
            assert!(answer.status == status && answer.text("detail").contains(said), "{path}, {said}: {answer:?}");
        }
    }
    assert_eq!(world.count("operation").await, 0);
}

#[tokio::test]
async fn a_repeated_json_key_is_refused() {
    let world = World::new().await;
    let api = Api::of(&world);
    for attributes in [r#"{"role":"reader","role":"owner"}"#, r#"{"limits":{"cpu":1,"cpu":9}}"#] {
        let body = format!(r#"{{"subject_id":"carol","target_key":"db","action":"grant","attributes":{attributes}}}"#);
        let answer = send(&api, "/requests", &[], body.as_bytes()).await;
        assert!(answer.status == 400 && answer.text("detail").contains("twice"), "{answer:?}");
    }
}

#[tokio::test]
async fn numbers_in_the_file_keep_their_original_digits() {
    let world = World::new().await;
    let attributes = r#"{"policy":1.10,"account":123456789012345678901,"limit":1e3}"#;
    let body = format!(r#"{{"subject_id":"carol","target_key":"db","action":"grant","attributes":{attributes}}}"#);
    assert_eq!(send(&Api::of(&world), "/requests", &[], body.as_bytes()).await.status, 201);
    let content: Value = serde_json::from_str(&world.scalar::<String>("SELECT content FROM operation_content", ()).await).expect("JSON");
    let file = content[0]["content"].as_str().expect("a file").replace(char::is_whitespace, "");
    assert!(
        file.contains(r#""policy":1.10"#) && file.contains(r#""account":123456789012345678901"#) && file.contains(r#""limit":1e3"#),
        "{file}"
    );
}

#[tokio::test]
async fn a_new_target_is_reported_once() {
    let world = World::new().await.with_target("billing-db", "default", None).await;
    let api = Api::of(&world);
    let grant = |subject: &str, target: &str| json!({ "subject_id": subject, "target_key": target, "action": "grant" });
    let is_new = |answer: &HttpAnswer| answer.body.get("target_is_new").cloned();
    assert_eq!(is_new(&api.post(ALICE, "1", &grant("ann", "billing-db")).await), None);
    assert_eq!(is_new(&api.post(ALICE, "2", &grant("ann", "bilingdb")).await), Some(json!(true)));
    assert_eq!(is_new(&api.post(BOB, "3", &grant("ben", "bilingdb")).await), None);
    let item = |key: &str, subject: &str| json!({ "idempotency_key": key, "subject_id": subject, "target_key": "new", "action": "grant" });
    let batch = json!({ "requests": [item("a", "ann"), item("b", "ben")] });
    let answer = send(&api, "/requests/batch", &[], batch.to_string().as_bytes()).await;
    let is_new = |at: usize| answer.body["results"][at]["request"].get("target_is_new").cloned();
    assert_eq!((is_new(0), is_new(1)), (Some(json!(true)), None));
}

#[tokio::test]
async fn an_order_can_have_the_same_encodings_as_a_request() {
    let journey = Journey::new().await;
    journey.forge.push_as("dora", "main", &[("access/a.yaml", Some("tag: v41\n"))], "Add a file").await.expect("a commit");
    let api = Api::of(&journey.world);
    let state = OrdersState { api: api.state.clone(), relay: journey.relay.clone(), deployment: ops::Deployment::default() };
    let operator = Arc::new(Identity { is_operator: true, ..muster_tests::rules::person("olga") });

    let plain = json!({ "action": "get", "target_key": "default", "path": "access/a.yaml", "at": ["tag"] }).to_string();
    let marked = format!("\u{feff}{plain}");
    for (body, status, said) in [
        (marked.clone().into_bytes(), 200, "v41"),
        (marked.encode_utf16().flat_map(u16::to_le_bytes).collect(), 200, "v41"),
        (plain.encode_utf16().flat_map(u16::to_be_bytes).collect(), 200, "v41"),
        (packed(marked.as_bytes()), 200, "v41"),
        (b"{\"action\":\"gr\xfcn\"}".to_vec(), 400, "Latin-1"),
        (packed(&vec![b' '; 2 * ops::ORDER_BYTES_MAX]), 413, "the limit is 1048576"),
    ] {
        for path in ["/ops", "/ops/read"] {
            let request = Request::post(path).extension(Arc::clone(&operator)).body(body.clone()).expect("a request");
            let answer = orders::respond(&state, request, stop_at()).await;
            assert!(answer.status().as_u16() == status && answer.body().contains(said), "{path}, {said}: {answer:?}");
        }
    }
}
