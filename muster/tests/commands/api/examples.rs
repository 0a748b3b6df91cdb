//! Sends each body that the manual or docs/openapi.yaml shows. The journey runs the commands of docs/guides/SERVICE.md.

use muster_tests::journey::Journey;
use reqwest::Client;
use serde_json::{Value, json};

use crate::running::Server;

/// The files that the examples change.
const FILES: [(&str, Option<&str>); 4] = [
    ("apps/shop.yaml", Some("image:\n  tag: v1\n")),
    ("apps/staging/cart.yaml", Some("image:\n  tag: v1\n")),
    ("apps/production/cart.yaml", Some("image:\n  tag: v1\n")),
    ("teams/core.yaml", Some("members:\n  - ben@example.com  # lead\nowner: dan\n")),
];

struct Example {
    origin: String,
    route: String,
    body: Value,
}

/// The blocks `json` with an action. An event has an action too, and begins with `v`.
fn of_manual() -> Vec<Example> {
    let mut examples = Vec::new();
    for folder in ["docs", "docs/guides", "docs/problems", "docs/reference"] {
        let entries = std::fs::read_dir(local::places::checkout().join(folder)).expect("a folder");
        let pages = entries.map(|entry| entry.expect("an entry").path()).filter(|path| path.extension().is_some_and(|end| end == "md"));
        for page in pages {
            let text = std::fs::read_to_string(&page).expect("a page");
            let origin = page.display().to_string();
            for block in text.split("```json\n").skip(1).filter_map(|rest| rest.split("```").next()) {
                let body: Value = serde_json::from_str(block).unwrap_or_else(|why| panic!("{origin}: {why}"));
                let route = match body["action"].as_str() {
                    Some(_) if body["v"].is_number() => continue,
                    Some("grant" | "revoke" | "change") => "/requests",
                    Some(_) => "/ops",
                    None => continue,
                };
                examples.push(Example { origin: origin.clone(), route: route.to_owned(), body });
            }
        }
    }
    examples
}

fn of_description() -> Vec<Example> {
    let text = std::fs::read_to_string(local::places::checkout().join("docs/openapi.yaml")).expect("the description");
    let description: Value = serde_saphyr::from_str(&text).expect("YAML");
    let mut examples = Vec::new();
    for (route, methods) in description["paths"].as_object().expect("routes") {
        let named = methods["post"]["requestBody"]["content"]["application/json"]["examples"].as_object();
        for (name, example) in named.into_iter().flatten() {
            examples.push(Example { origin: format!("{name} of {route}"), route: route.clone(), body: example["value"].clone() });
        }
    }
    examples
}

async fn post(server: &Server, route: &str, key: usize, body: &Value) -> (u16, Value) {
    let call = Client::new().post(format!("{}{route}", server.url)).header("idempotency-key", key).json(body);
    let answer = call.send().await.expect("the server answers");
    (answer.status().as_u16(), answer.json().await.expect("JSON"))
}

#[tokio::test]
async fn each_example_of_a_request_lands_and_each_other_example_is_accepted() {
    let journey = Journey::new().await;
    journey.world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "apps/", "teams/"]'"#, ()).await;
    journey.forge.push_as("dora", "main", &FILES, "Add files").await.expect("a commit");
    let server = Server::start(&journey, &[]).await;
    assert_eq!(server.run(&["adopt", "--reason", "find the services"]).await.code, Some(0));
    let examples: Vec<Example> = of_manual().into_iter().chain(of_description()).collect();
    assert!(examples.len() > 10, "the search finds only {} examples", examples.len());

    for (key, Example { origin, route, body }) in examples.iter().enumerate() {
        let (status, answer) = post(&server, route, key, body).await;
        let admitted: Vec<&Value> = match (route.as_str(), status) {
            ("/requests", 201) => vec![&answer],
            ("/requests/batch", 200) => answer["results"].as_array().expect("results").iter().map(|result| &result["request"]).collect(),
            ("/ops" | "/ops/read", 200) if answer["outcome"] != "refused" => Vec::new(),
            _ => panic!("{origin}: {status} {answer}"),
        };

        for request in admitted {
            let id = request["operation_id"].as_str().unwrap_or_else(|| panic!("{origin}: {answer}"));
            let watched = server.run(&["watch", id]).await;
            assert!(watched.code == Some(0) && request["warnings"].is_null(), "{origin}: {answer} {watched:?}");
        }
        if body["action"] == "pause" {
            let resume = json!({ "action": "resume", "partition": "default", "reason": "for the next example" });
            assert_eq!(post(&server, "/ops", key, &resume).await.1["outcome"], "done");
        }
    }
}
