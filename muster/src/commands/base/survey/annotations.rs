//! Leaves out the annotations and labels that say whom to ask about a service. They give no access.

use serde_json::Value;

use super::words;

/// All other keys and texts of the file. `None`: it has no such annotation, or cannot be read.
pub fn other_texts(path: &str, text: &str) -> Option<Vec<String>> {
    let mut found = Found::default();
    for document in edits::documents_as_written(path, text, None).ok()? {
        found.walk("", &document);
    }
    found.has_contact.then_some(found.texts)
}

#[derive(Default)]
struct Found {
    texts: Vec<String>,
    has_contact: bool,
}

impl Found {
    fn walk(&mut self, parent: &str, value: &Value) {
        match value {
            Value::Object(map) => {
                for (key, inner) in map {
                    // Another annotation may give access, such as the allowed users of a proxy.
                    if inner.is_string() && words::is_annotations(parent) && words::is_responsible(key) {
                        self.has_contact = true;
                        continue;
                    }
                    self.texts.push(key.clone());
                    self.walk(key, inner);
                }
            }
            Value::Array(items) => items.iter().for_each(|item| self.walk(parent, item)),
            Value::String(text) => self.texts.push(text.clone()),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
}
