//! Finds the keys whose values differ between two texts of a file.

use std::collections::BTreeSet;

use edits::{Edit, Format};
use serde_json::{Value, json};

use crate::leaves::name_of;

/// The places, as a job names them. Only the documents that both texts have are compared.
pub fn keys(path: &str, format: Option<Format>, old: &str, new: &str) -> Vec<Edit> {
    let [old, new] = [old, new].map(|text| edits::documents_as_written(path, text, format).unwrap_or_default());
    let mut keys = Vec::new();
    for (number, document) in new.iter().enumerate() {
        let name = name_of(document);
        let Some(earlier) = old.get(number).into_iter().chain(&old).find(|other| name_of(other) == name) else { continue };
        let selector = (new.len() > 1).then(|| name.map_or(json!(number), Value::from));
        for at in places(earlier, document, &[]) {
            keys.extend(serde_json::from_value::<Edit>(json!({ "at": at, "unset": true, "document": selector })).ok());
        }
    }
    keys
}

fn places(old: &Value, new: &Value, at: &[Value]) -> Vec<Vec<Value>> {
    let below = |step: Value, old: &Value, new: &Value| places(old, new, &[at, &[step]].concat());
    let is_same_item = |(a, b): (&Value, &Value)| a["name"].is_string() && a["name"] == b["name"];
    match (old, new) {
        _ if old == new => Vec::new(),
        (Value::Object(a), Value::Object(b)) => {
            let names: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
            names.into_iter().flat_map(|key| below(json!(key), &old[key], &new[key])).collect()
        }
        (Value::Array(a), Value::Array(b)) if a.len() == b.len() && a.iter().zip(b).all(is_same_item) => {
            a.iter().zip(b).flat_map(|(a, b)| below(json!({ "name": a["name"] }), a, b)).collect()
        }
        _ => vec![at.to_vec()],
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_values_differ() {
        let old = "tag: v1\nreplicas: 2\nenv: [{name: A, value: a}]\nargs: [a]\n";
        let new = "tag: 'v1' # why\nreplicas: 4\nenv: [{name: A, value: b}]\nargs: [a, b]\n";
        let keys = Vec::from_iter(super::keys("a.yaml", None, old, new).iter().map(|key| edits::place(&key.at)));
        assert_eq!(keys, ["args", "env[name=A].value", "replicas"]);
    }
}
