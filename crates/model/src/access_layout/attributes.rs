//! Reads the attributes of an access, such as a role, from the change of its grant.

use edits::Action;
use places::Access;
use serde_json::{Map, Value};

use crate::request::{FileChange, GrantChange};

/// `None`: the change contains no attributes.
pub fn attributes(change: &GrantChange, subject: &str, target: &str) -> Option<Map<String, Value>> {
    if let Some(listed) = &change.listed {
        let given: Map<String, Value> =
            listed.iter().filter(|(_, value)| !value.is_null()).map(|(name, value)| (name.clone(), edits::rounded(value))).collect();
        return Some(given).filter(|given| !given.is_empty());
    }
    let of_file = change.writes.files.iter().filter_map(|file| file.content.as_deref()).find_map(|text| of_own_file(text, subject, target));
    of_file.or_else(|| change.writes.edits.iter().find_map(|file| of_entry(&file.edit.action, subject, target)))
}

/// Whether it is the file that a grant of this access writes without its own change.
pub fn is_own_file(file: &FileChange, access: &Access) -> bool {
    file.content.as_deref().and_then(|text| of_own_file(text, &access.subject, &access.target)).is_some()
}

/// Reads the attributes from the file that a grant without its own change writes.
fn of_own_file(text: &str, subject: &str, target: &str) -> Option<Map<String, Value>> {
    let Ok(Value::Object(mut file)) = serde_json::from_str(text) else { return None };
    let is_its_own = file.get("subject_id")? == subject && file.get("target_key")? == target;
    match file.remove("attributes") {
        Some(Value::Object(attributes)) if is_its_own => Some(attributes),
        _ => None,
    }
}

/// The fields of an entry other than the names of subject and target.
fn of_entry(action: &Action, subject: &str, target: &str) -> Option<Map<String, Value>> {
    let (Action::Add { value, .. } | Action::Set(value)) = action else { return None };
    let Value::Object(entry) = edits::rounded(value) else { return None };
    let is_name = |value: &Value| value.as_str().is_some_and(|text| text == subject || text == target);
    Some(entry.iter().filter(|(_, value)| !is_name(value)).map(|(name, value)| (name.clone(), value.clone())).collect())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use serde_json::json;

    use super::*;

    fn of(change: Value) -> Option<Value> {
        let change: GrantChange = serde_json::from_value(change).unwrap();
        attributes(&change, "ann@example.com", "db").map(Value::Object)
    }

    #[test]
    fn a_role_is_read_from_the_file_or_entry_of_a_grant() {
        let file = |subject: &str| {
            let text = json!({ "subject_id": subject, "target_key": "db", "attributes": { "role": "reader" } }).to_string();
            json!([{ "path": "access/db/ann.json", "content": text }])
        };
        let edit = |edit: Value| json!({ "edits": [edit] });
        let reader = Some(json!({ "role": "reader" }));
        assert_eq!(of(file("ann@example.com")), reader);
        assert_eq!(of(edit(json!({ "path": "t.yaml", "at": ["m"], "add": { "user": "ann@example.com", "role": "reader" } }))), reader);
        assert_eq!(of(edit(json!({ "path": "t.yaml", "at": ["m", "ann"], "set": { "role": "reader" } }))), reader);
        for unclear in [
            file("ben@example.com"),
            json!([{ "path": "a", "content": "role: reader\n" }, { "path": "b", "content": null }]),
            edit(json!({ "path": "t.yaml", "at": ["m"], "add": "ann@example.com" })),
        ] {
            assert_eq!(of(unclear.clone()), None, "{unclear}");
        }
    }
}
