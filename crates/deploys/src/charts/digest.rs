//! The digest in `Chart.lock`: the SHA-256 of the dependencies of the chart and of the lock, as Helm writes them in JSON.

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::leaves::text_of;

/// In Helm's order. It leaves out an empty member, except the name and the repository.
const MEMBERS: [&str; 8] = ["name", "version", "repository", "condition", "tags", "enabled", "import-values", "alias"];

pub(super) fn of(wanted: &Value, locked: &Value) -> String {
    let text = format!("[{},{}]", list(wanted), list(locked));
    // The JSON of Go escapes these characters, which a range can have.
    let text = text.replace('<', "\\u003c").replace('>', "\\u003e").replace('&', "\\u0026");
    format!("sha256:{}", hex::encode(Sha256::digest(text)))
}

fn list(dependencies: &Value) -> String {
    let item = |item: &Value| format!("{{{}}}", MEMBERS.iter().filter_map(|name| member(name, &item[name])).collect::<Vec<_>>().join(","));
    format!("[{}]", dependencies.as_array().into_iter().flatten().map(item).collect::<Vec<_>>().join(","))
}

fn member(name: &str, value: &Value) -> Option<String> {
    let is_empty = value.is_null() || *value == false || *value == "" || *value == json!([]);
    let value = match name {
        "name" | "repository" if is_empty => json!(""),
        _ if is_empty => return None,
        "version" => json!(text_of(value)),
        _ => value.clone(),
    };
    Some(format!("\"{name}\":{value}"))
}
