//! Each action has a sample event, a row in the reference, and a place in the description of the API.

use std::collections::BTreeSet;

use serde_json::Value;

fn read(path: &str) -> String {
    std::fs::read_to_string(local::places::checkout().join(path)).unwrap_or_else(|why| panic!("{path}: {why}"))
}

/// Asserts that `named` contains all actions and nothing else.
fn assert_names_all_actions(place: &str, named: &BTreeSet<String>) {
    let actions: BTreeSet<String> = ops::ACTIONS.iter().map(|(name, _)| (*name).to_owned()).collect();
    let missing: Vec<&String> = actions.difference(named).collect();
    let unknown: Vec<&String> = named.difference(&actions).collect();
    assert!(missing.is_empty(), "{place} lacks these actions of ops: {missing:?}");
    assert!(unknown.is_empty(), "{place} names actions that ops does not have: {unknown:?}");
}

#[test]
fn every_action_has_a_sample_event() {
    let entries = std::fs::read_dir(local::places::checkout().join("events")).expect("the sample events");
    let files: Vec<String> = entries.map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned()).collect();
    let has_sample = |name: &str| {
        // An action can have more than one: ops-show-batch.json, ops-show-operation.json.
        let start = format!("ops-{}", name.replace('_', "-"));
        let mut samples = files.iter().filter(|file| file.strip_prefix(&start).is_some_and(|rest| rest.starts_with(['.', '-'])));
        samples.any(|file| serde_json::from_str::<Value>(&read(&format!("events/{file}"))).expect("JSON")["action"] == name)
    };
    let names = ops::ACTIONS.iter().map(|(name, _)| *name);
    let missing: Vec<String> =
        names.filter(|name| !has_sample(name)).map(|name| format!("events/ops-{}.json", name.replace('_', "-"))).collect();
    assert!(missing.is_empty(), "these sample events are missing: {missing:?}");
}

#[test]
fn the_reference_has_a_row_for_every_action() {
    let guide = read("docs/reference/ACTIONS.md");
    let table = guide.split_once("\n| action |").expect("the table of actions").1;
    let table = table.split("\n\n").next().unwrap_or_default();
    // A row can describe more than one action: `pause`, `resume`.
    let first_cells = table.lines().skip(2).filter_map(|row| row.strip_prefix("| ")?.split(" |").next());
    let named = first_cells.flat_map(|cell| cell.split(", ")).map(|name| name.trim_matches('`').to_owned()).collect();
    assert_names_all_actions("the table of actions in docs/reference/ACTIONS.md", &named);
}

#[test]
fn the_description_of_the_api_has_every_action() {
    let document: Value = serde_saphyr::from_str(&read("docs/openapi.yaml")).expect("YAML");
    let schema = &document["paths"]["/ops"]["post"]["requestBody"]["content"]["application/json"]["schema"];
    let listed = schema["properties"]["action"]["enum"].as_array().expect("a list of actions");
    // The server adds `round`, which is not an action of `ops`.
    let named = listed.iter().filter_map(Value::as_str).filter(|name| *name != "round").map(str::to_owned).collect();
    assert_names_all_actions("POST /ops in docs/openapi.yaml", &named);
}
