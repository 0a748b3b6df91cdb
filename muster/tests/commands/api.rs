//! Checks the server against docs/openapi.yaml: calls each operation, and compares each answer with its schema.

mod examples;

use std::collections::BTreeSet;

use muster_tests::journey::Journey;
use reqwest::{Client, Method};
use serde_json::{Value, json};

use crate::running::Server;

const UNKNOWN: &str = "01890000-0000-7000-8000-000000000000";

/// The description, as the server returns it, and the operations that were called.
struct Contract {
    client: Client,
    document: Value,
    called: BTreeSet<(String, String)>,
}

impl Contract {
    /// Calls an operation and compares its answer, which must have this status.
    async fn call(&mut self, server: &Server, method: Method, route: &str, path: &str, body: Option<Value>, status: u16) -> Value {
        let mut request = self.client.request(method.clone(), format!("{}{path}", server.url));
        if let Some(body) = &body {
            request = request.header("idempotency-key", path.len().to_string() + &body.to_string().len().to_string()).json(body);
        }
        let answer = request.send().await.expect("the server answers");
        let answered = answer.status().as_u16();
        let kind = answer.headers()["content-type"].to_str().expect("text").to_owned();
        let kind = kind.split(';').next().unwrap_or_default();
        let text = answer.text().await.expect("text");
        assert_eq!(answered, status, "{method} {path}: {text}");
        let operation = &self.document["paths"][route][method.as_str().to_lowercase()];
        let response = self.resolved(&operation["responses"][status.to_string()]);
        let described = &response["content"][kind]["schema"];
        assert!(described.is_object(), "{method} {route} {status} {kind} is not described");
        let answer: Value = serde_json::from_str(&text).unwrap_or(Value::String(text));
        self.compare(described, &answer, &format!("{method} {path} {status}"));
        self.called.insert((route.to_owned(), method.as_str().to_lowercase()));
        answer
    }

    fn resolved<'d>(&'d self, value: &'d Value) -> &'d Value {
        match value["$ref"].as_str() {
            Some(reference) => self.document.pointer(reference.trim_start_matches('#')).expect("a reference leads somewhere"),
            None => value,
        }
    }

    fn compare(&self, schema: &Value, answer: &Value, what: &str) {
        // A member that no schema names is also a difference, even in the entries of a list.
        let schema =
            json!({ "allOf": [closed(schema)], "unevaluatedProperties": false, "components": closed(&self.document["components"]) });
        let validator = jsonschema::draft202012::new(&schema).unwrap_or_else(|why| panic!("{what}: {why}"));
        let differences: Vec<String> = validator.iter_errors(answer).map(|one| format!("{}: {one}", one.instance_path())).collect();
        assert!(differences.is_empty(), "{what} differs from docs/openapi.yaml: {differences:#?}\n{answer:#}");
    }
}

fn closed(schema: &Value) -> Value {
    match schema {
        Value::Object(members) => {
            let entry = |(name, value): (&String, &Value)| match (name.as_str(), value) {
                ("items", Value::Object(_)) => (name.clone(), json!({ "allOf": [closed(value)], "unevaluatedProperties": false })),
                _ => (name.clone(), closed(value)),
            };
            Value::Object(members.iter().map(entry).collect())
        }
        Value::Array(values) => Value::Array(values.iter().map(closed).collect()),
        other => other.clone(),
    }
}

#[tokio::test]
async fn every_route_responds_as_the_api_description_says() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let document: Value =
        Client::new().get(format!("{}/openapi.json", server.url)).send().await.expect("it is there").json().await.expect("JSON");
    let mut contract = Contract { client: Client::new(), document, called: BTreeSet::new() };
    let get = Method::GET;
    let post = Method::POST;
    let delete = Method::DELETE;
    let grant =
        json!({ "subject_id": "ann@example.com", "target_key": "billing-db", "action": "grant", "attributes": { "role": "reader" } });
    // Nothing is claimed before the request is withdrawn.
    let pause = json!({ "action": "pause", "partition": "default", "reason": "so that requests wait" });
    contract.call(&server, post.clone(), "/ops/read", "/ops/read", Some(pause.clone()), 400).await;
    contract.call(&server, post.clone(), "/ops", "/ops", Some(pause), 200).await;
    let read = json!({ "action": "get", "target_key": "billing-db", "path": "access/shop.yaml", "at": ["image", "tag"] });
    contract.call(&server, post.clone(), "/ops/read", "/ops/read", Some(read), 200).await;
    let admitted = contract.call(&server, post.clone(), "/requests", "/requests", Some(grant.clone()), 201).await;
    contract.call(&server, post.clone(), "/requests", "/requests", Some(grant), 200).await;
    let revoke = json!({ "subject_id": "nobody@example.com", "target_key": "billing-db", "action": "revoke" });
    contract.call(&server, post.clone(), "/requests", "/requests", Some(revoke), 409).await;
    contract.call(&server, post.clone(), "/requests", "/requests", Some(json!({})), 400).await;
    let two = json!({ "requests": [
        { "idempotency_key": "b-1", "subject_id": "ben@example.com", "target_key": "billing-db", "action": "grant" },
        { "idempotency_key": "b-2", "subject_id": "ben@example.com", "target_key": "billing-db", "action": "grant" },
    ] });
    contract.call(&server, post.clone(), "/requests/batch", "/requests/batch", Some(two), 200).await;
    contract.call(&server, get.clone(), "/requests", "/requests?limit=1", None, 200).await;
    contract.call(&server, get.clone(), "/requests", "/requests?limit=0", None, 400).await;
    let one = format!("/requests/{}", admitted["operation_id"].as_str().expect("an id"));
    let unknown = format!("/requests/{UNKNOWN}");
    contract.call(&server, get.clone(), "/requests/{operation_id}", &one, None, 200).await;
    contract.call(&server, get.clone(), "/requests/{operation_id}", &unknown, None, 404).await;
    contract.call(&server, delete.clone(), "/requests/{operation_id}", &one, None, 200).await;
    contract.call(&server, delete, "/requests/{operation_id}", &one, None, 409).await;

    contract
        .call(&server, post.clone(), "/ops", "/ops", Some(json!({ "action": "resume", "partition": "default", "reason": "go on" })), 200)
        .await;
    let unknown = contract.call(&server, post.clone(), "/ops", "/ops", Some(json!({ "action": "nonsense" })), 400).await;
    assert_eq!(unknown["mistakes"][0]["field"], "action");
    let landed = server.run(&["grant", "eve@example.com", "billing-db", "--wait"]).await;
    assert_eq!(landed.code, Some(0), "{landed:?}");
    let accesses = contract.call(&server, get.clone(), "/accesses", "/accesses?subject=eve@example.com", None, 200).await;
    assert_eq!(accesses["accesses"][0]["subject_id"], "eve@example.com", "{accesses}");
    contract.call(&server, get.clone(), "/accesses", "/accesses?format=csv", None, 200).await;
    contract.call(&server, get.clone(), "/accesses", "/accesses?status=CLOSED", None, 400).await;
    let batches = contract.call(&server, get.clone(), "/batches", "/batches", None, 200).await;
    let batch = format!("/batches/{}", batches["batches"][0]["batch_id"].as_str().expect("an id"));
    contract.call(&server, get.clone(), "/batches/{id}", &batch, None, 200).await;
    contract.call(&server, get.clone(), "/batches/{id}", "/batches/999999999", None, 404).await;
    let mut change = json!({ "subject_id": "shop", "target_key": "default", "action": "change", "hold": true,
        "change": { "edits": [{ "path": "access/shop.yaml", "at": ["tag"], "set": "v1", "create": true }] } });
    let hold = contract.call(&server, post.clone(), "/requests", "/requests", Some(change.clone()), 201).await;
    change["hold"] = json!(false);
    contract.call(&server, post.clone(), "/requests", "/requests", Some(change), 409).await;
    contract.call(&server, get.clone(), "/holds", "/holds", None, 200).await;
    let set = ["set", "access/cart.yaml", "tag=v1", "--create", "--wait"];
    let mut command = crate::running::muster(&[&set[..], &["--url", &server.url]].concat());
    command.current_dir("/");
    assert_eq!(crate::running::run(command).await.code, Some(0));
    contract.call(&server, get.clone(), "/requests", "/requests?limit=1", None, 200).await;
    contract.call(&server, get.clone(), "/values", "/values", None, 200).await;
    for route in ["/values/history", "/values/rollback"] {
        contract.call(&server, get.clone(), route, &format!("{route}?path=access/cart.yaml"), None, 200).await;
        contract.call(&server, get.clone(), route, route, None, 400).await;
        contract.call(&server, get.clone(), route, &format!("{route}?path=access/none.yaml"), None, 404).await;
    }
    journey.forge.push_as("dora", "main", &[("access/cart.yaml", Some("tag: v2\n"))], "By hand").await.expect("a push");
    assert_eq!(server.run(&["adopt", "--reason", "a commit by hand"]).await.code, Some(0));
    let by_hand = contract.call(&server, get.clone(), "/values/commits", "/values/commits", None, 200).await;
    assert_eq!(by_hand["commits"][0]["values"][0]["new"], "v2", "{by_hand}");
    assert_eq!(server.run(&["grant", "eve@example.com", "billing-db", "--role", "admin", "--for", "1h", "--wait"]).await.code, Some(0));
    let temporary = contract.call(&server, get.clone(), "/accesses", "/accesses?subject=eve@example.com", None, 200).await;
    let role = format!("/temporary-roles/{}", temporary["accesses"][0]["operation_id"].as_str().expect("an id"));
    let ending = contract.call(&server, Method::DELETE, "/temporary-roles/{operation_id}", &role, None, 201).await;
    assert_eq!(server.run(&["watch", ending["operation_id"].as_str().expect("an id")]).await.code, Some(0));
    contract.call(&server, Method::DELETE, "/temporary-roles/{operation_id}", &role, None, 404).await;
    let hold = format!("/holds/{}", hold["operation_id"].as_str().expect("an id"));
    for status in [200, 404] {
        contract.call(&server, Method::DELETE, "/holds/{operation_id}", &hold, None, status).await;
    }
    contract.call(&server, get.clone(), "/status", "/status", None, 200).await;
    contract.call(&server, get.clone(), "/status", "/status?view=queue", None, 200).await;
    contract.call(&server, get.clone(), "/health", "/health", None, 200).await;
    contract.call(&server, get.clone(), "/download/{name}", "/download/muster-plan9-mips", None, 404).await;
    contract.call(&server, get.clone(), "/metrics", "/metrics", None, 200).await;
    let page = contract.call(&server, get.clone(), "/", "/", None, 200).await;
    assert!(page.as_str().is_some_and(|text| text.starts_with("<!doctype html>")), "{page}");
    contract.call(&server, get.clone(), "/stack", "/stack", None, 404).await;
    contract.call(&server, get.clone(), "/sign-in", "/sign-in", None, 404).await;
    let history = contract.call(&server, get.clone(), "/history", "/history?partition=default&days=2", None, 200).await;
    assert_eq!(history["days"].as_array().map(Vec::len), Some(2), "{history}");
    contract.call(&server, get.clone(), "/history", "/history?days=0", None, 400).await;
    contract.call(&server, post.clone(), "/webhooks/gitea", "/webhooks/gitea", Some(json!({})), 401).await;
    contract.call(&server, post.clone(), "/webhooks/github", "/webhooks/github", Some(json!({})), 401).await;
    contract.call(&server, post, "/webhooks/gitlab", "/webhooks/gitlab", Some(json!({})), 401).await;
    call_with_rules(&mut contract, &server, &journey).await;

    let described = contract.document["paths"].as_object().expect("paths").iter();
    let described =
        described.flat_map(|(route, methods)| methods.as_object().into_iter().flatten().map(|(name, _)| (route.clone(), name.clone())));
    let missed: Vec<_> = described.filter(|one| one.1 != "parameters" && !contract.called.contains(one)).collect();
    assert!(missed.is_empty(), "described, and not called here: {missed:?}");
}

/// The caller is no person, so it cannot decide. The database gets the rules and one decision directly.
async fn call_with_rules(contract: &mut Contract, server: &Server, journey: &Journey) {
    let rules = json!({ "rules": [{
        "name": "billing", "actions": ["grant", "revoke"], "targets": ["billing-db"], "subjects": ["*"],
        "callers": ["caller:developer@localhost"],
        "longest": "1d", "approvers": ["bob@example.com", "cem@example.com"], "approvals": 2, "review_every": "1d",
    }] });
    journey.world.set_rules(&rules.to_string()).await;
    let mut post = async |body: Value, status| contract.call(server, Method::POST, "/requests", "/requests", Some(body), status).await;
    let grant = |subject: &str, duration_s: u32| json!({ "subject_id": subject, "target_key": "billing-db", "action": "grant", "duration_s": duration_s, "reason": "for the yearly audit" });
    post(grant("eve@example.com", 999_999), 403).await;
    let proposed = post(grant("eve@example.com", 60), 202).await;
    post(grant("eve@example.com", 600), 409).await;
    post(grant("dee@example.com", 6_000), 202).await;
    post(json!({ "subject_id": "dee@example.com", "target_key": "billing-db", "action": "revoke" }), 200).await;
    let approve = "INSERT INTO decision (proposal_id, person, verdict, comment, content_hash, commit_sha, folded_requester, folded_subject) \
        SELECT proposal_id, 'bob@example.com', 1, '', content_hash, 'c1', folded_requester, folded_subject FROM proposal";
    journey.world.sql(approve, ()).await;
    let route = "/proposals/{proposal_id}";
    let one = format!("/proposals/{}", proposed["proposal_id"].as_str().expect("an id"));
    let shown = contract.call(server, Method::GET, route, &one, None, 200).await;
    let decision = json!({ "verdict": "approve", "hash": shown["hash"] });
    contract.call(server, Method::POST, &format!("{route}/decisions"), &format!("{one}/decisions"), Some(decision), 403).await;
    contract.call(server, Method::DELETE, route, &one, None, 200).await;
    contract.call(server, Method::DELETE, route, &one, None, 409).await;
    contract.call(server, Method::GET, "/me", "/me", None, 200).await;
    contract.call(server, Method::GET, "/repositories", "/repositories", None, 200).await;
    call_reviews(contract, server, journey).await;
    for list in ["proposals", "offers"] {
        let page = contract.call(server, Method::GET, &format!("/{list}"), &format!("/{list}"), None, 200).await;
        assert_eq!(page[list][0]["target_key"], "billing-db", "{page}");
    }
    call_promotions(contract, server, journey).await;
}

async fn call_promotions(contract: &mut Contract, server: &Server, journey: &Journey) {
    let rules = "rules: [{name: deploy, paths: access/, callers: 'caller:developer@localhost', approvers: bob@example.com}]";
    let promotion =
        json!({ "key": "k", "service": "cart", "from": "staging", "to": "prod", "since": "2027-01-01T00:00:00Z", "sources": [] });
    let edit = json!({ "path": "access/prod/cart.yaml", "at": ["tag"], "set": "v2" });
    let body = json!({ "action": "change", "change": { "edits": [edit], "promotion": promotion } });
    journey.world.set_rules(rules).await;
    contract.call(server, Method::POST, "/requests", "/requests", Some(body), 202).await;

    let route = "/promotions/{promotion_id}";
    let one = format!("/promotions/{}", journey.world.scalar::<String>("SELECT promotion_id FROM promotion_part", ()).await);
    assert_eq!(contract.call(server, Method::GET, route, &one, None, 200).await["services"][0]["service"], "cart");
    let decision = json!({ "verdict": "approve", "hash": "0".repeat(64) });
    contract.call(server, Method::POST, &format!("{route}/decisions"), &format!("{one}/decisions"), Some(decision), 403).await;
}

async fn call_reviews(contract: &mut Contract, server: &Server, journey: &Journey) {
    journey.world.admitted(muster_tests::grant("fay@example.com", "billing-db")).await;
    let has_merged = "operation WHERE subject_id = 'fay@example.com' AND status = 3";
    muster_tests::deadline::until("the merge", async || (journey.world.count(has_merged).await == 1).then_some(())).await;
    journey.world.sql("UPDATE operation SET settled_at = '2020-01-01' WHERE subject_id = 'fay@example.com'", ()).await;
    journey.world.sql("UPDATE binding SET confirmed_at = '2020-01-01' WHERE subject_id = 'fay@example.com'", ()).await;
    let due = contract.call(server, Method::GET, "/reviews", "/reviews?view=all", None, 200).await;
    let seen = json!({ "subject_id": "fay@example.com", "target_key": "billing-db", "version": due["reviews"][0]["version"] });
    let route = "/reviews/decisions";
    contract.call(server, Method::POST, route, route, Some(json!({ "verdict": "keep", "accesses": [seen] })), 403).await;
    let keep = "INSERT INTO review (review_id, began_by, granted_by, target_key, folded_subject, reviewer, is_owner, verdict, commit_sha, due_at) \
        SELECT ?, operation_id, operation_id, target_key, subject_id, 'bob', 1, 1, 'c1', settled_at FROM ";
    journey.world.sql(&format!("{keep}{has_merged}"), (model::ids::OperationId::new(),)).await;
    assert_eq!(contract.call(server, Method::GET, route, route, None, 200).await["decisions"][0]["verdict"], "keep");
}

#[test]
fn every_problem_type_has_a_page() {
    let text = std::fs::read_to_string(local::places::checkout().join("docs/openapi.yaml")).expect("the description");
    let named: BTreeSet<&str> = text.split("enum: [/problems/").skip(1).filter_map(|rest| rest.split(']').next()).collect();
    assert!(named.len() > 10, "{named:?}");
    let missing: Vec<&&str> = named.iter().filter(|name| admit::problem_pages::page(name).is_none()).collect();
    assert!(missing.is_empty(), "no page in docs/problems, or not in functions/admit/src/web/problem_pages.rs: {missing:?}");
    for (name, page) in admit::problem_pages::PAGES {
        assert!(page.starts_with(&format!("# {name}\n")), "{name}");
    }
}
