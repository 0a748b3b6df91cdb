//! The layouts of cases.json. They are modelled on public repositories; their texts are model-written, with invented names.

use std::collections::BTreeMap;

use places::Places;
use serde_json::{Value, json};

use crate::repository::{Repository, grant, revoke};

fn attributes(of: &Value) -> Value {
    let mut attributes = of.get("attributes").cloned().unwrap_or(json!({}));
    if let Some(role) = of.get("role") {
        attributes["role"] = role.clone();
    }
    attributes
}

fn names(of: &Value) -> (&str, &str) {
    (of["subject"].as_str().unwrap(), of["target"].as_str().unwrap())
}

fn differences(case: &Value) -> Option<String> {
    let files = |files: &Value| serde_json::from_value::<BTreeMap<String, String>>(files.clone()).unwrap();
    let mut repository = Repository { places: Places::parse(&case["places"]).unwrap(), files: files(&case["files"]) };
    let expected = case["accesses"].as_array().unwrap().iter().map(|one| (revoke(names(one).0, names(one).1).access, attributes(one)));
    assert_eq!(repository.accesses(), expected.collect(), "{}", case["name"]);
    assert_eq!(repository.unreadable(), [""; 0]);
    for step in case["steps"].as_array().unwrap() {
        let wishes = match (step["action"].as_str().unwrap(), names(step)) {
            ("grant", (subject, target)) => vec![grant(subject, target, attributes(step))],
            (_, (subject, "*")) => {
                repository.accesses().keys().filter(|one| one.subject == subject).map(|one| revoke(subject, &one.target)).collect()
            }
            (_, (subject, target)) => vec![revoke(subject, target)],
        };
        for wish in &wishes {
            assert!(repository.holds(wish).is_err());
            wish.attributes.iter().for_each(|attributes| repository.places.check_grant(&wish.access, attributes).unwrap());
        }
        let refusals: Vec<String> = repository.write(&wishes).into_iter().filter_map(Result::err).collect();
        if !refusals.is_empty() || repository.files != files(&step["expect_files"]) {
            return Some(format!("{}: {step}: {refusals:?} {:?}", case["name"], repository.files));
        }
        wishes.iter().for_each(|wish| repository.holds(wish).unwrap());
    }
    None
}

#[test]
fn each_layout_is_read_and_written_as_its_team_would() {
    let cases: Vec<Value> = serde_json::from_str(include_str!("../cases.json")).unwrap();
    assert_eq!(cases.len(), 21);
    assert_eq!(cases.iter().filter_map(differences).collect::<Vec<_>>().join("\n"), "");
}
