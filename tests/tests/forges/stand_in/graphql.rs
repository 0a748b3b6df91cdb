//! The one GraphQL query, and its cost limit.

use serde_json::{Value, json};

use crate::stand_in::forge::Forge;

fn query(fields: &str) -> String {
    format!(
        "query($project: ID!, $ref: String!, $paths: [String!]!) {{ project(fullPath: $project) {{ repository {{ \
         blobs(ref: $ref, paths: $paths) {{ nodes {{ {fields} }} }} }} }} }}"
    )
}

async fn ask(forge: &Forge, query: &str, variables: Value) -> Value {
    let answer = forge.post("/api/graphql", json!({ "query": query, "variables": variables })).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    answer.body
}

#[tokio::test]
async fn one_query_reads_many_blobs_and_omits_missing_paths() {
    let forge = Forge::passing().await;
    forge.commit("work", "grants/ä b.json", "{\"a\":1}\n").await;
    let asked = json!({ "project": "acme/access", "ref": "work", "paths": ["nope", "grants/ä b.json", "grants"] });
    let body = ask(&forge, &query("path oid rawBlob"), asked).await;
    let oid = forge.standin.git(&["rev-parse", "work:grants/ä b.json"]).unwrap();
    let file = json!({ "path": "grants/ä b.json", "oid": oid, "rawBlob": "{\"a\":1}\n" });
    // GitLab also lists a folder as a blob here, without a content.
    let folder = json!({ "path": "grants", "oid": forge.standin.git(&["rev-parse", "work:grants"]).unwrap(), "rawBlob": null });
    assert_eq!(body, json!({ "data": { "project": { "repository": { "blobs": { "nodes": [file, folder] } } } } }));
    let elsewhere = ask(&forge, &query("path"), json!({ "project": "acme/other", "ref": "main", "paths": [] })).await;
    assert_eq!(elsewhere, json!({ "data": { "project": null } }));
}

#[tokio::test]
async fn every_other_query_is_an_error() {
    let forge = Forge::passing().await;
    let of = |count: usize| {
        let paths: Vec<String> = (0..count).map(|number| format!("f{number}")).collect();
        json!({ "project": "acme/access", "ref": "main", "paths": paths })
    };
    let cases = [
        (query("path oid"), of(101), "paths: at most 100"),
        (query("path rawBlob"), of(58), "Query has complexity of 253, which exceeds max complexity of 250"),
        (query("path"), json!({ "project": "acme/access", "ref": "main" }), "Variable $paths of type [String!]!"),
        (query("path issues"), of(1), "Field 'issues' doesn't exist on type 'RepositoryBlob'"),
        ("query { currentUser { name } }".to_owned(), json!({}), "Field 'currentUser' doesn't exist on type 'Query'"),
        ("query { project(fullPath: $x) { repository { blobs } } }".to_owned(), json!({}), "Variable $x is used"),
        ("query { project(".to_owned(), json!({}), "Parse error"),
        ("mutation { x }".to_owned(), json!({}), "Only one operation"),
    ];
    for (query, variables, text) in cases {
        let body = ask(&forge, &query, variables).await;
        let said = body["errors"][0]["message"].as_str().unwrap();
        assert!(said.starts_with(text), "{said:?} for {query}");
        assert!(body.get("data").is_none());
    }
    for (fields, most) in [("path oid", 100), ("path rawBlob", 57)] {
        assert!(ask(&forge, &query(fields), of(most)).await.get("errors").is_none(), "{most} of {fields}");
    }
}
