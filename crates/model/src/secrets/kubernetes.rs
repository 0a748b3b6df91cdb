//! Finds the data of Kubernetes Secrets. A ConfigMap also has the key `data`, so only the file tells them apart.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use edits::{Edit, Format, Step};
use serde_json::Value;

use super::{INTO_TEXT, InFile, Patterns, documents, enters_text, key_of, may_be_document};

/// A shorter word can be Base64 by chance.
const ENCODED_BYTES_MIN: usize = 8;

/// What is known about the object to which a value belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// The file will be read later. Until then, each value that could be the data of a Secret counts as such.
    Unread,
    /// The file will not be read. A value below `data` counts if it is Base64, as Kubernetes requires.
    Stored,
    /// Also the argument of a container that follows an option such as `--password`.
    InSecret,
    OutsideSecret,
}

impl Origin {
    /// For several edits of a file, [`SecretPlaces`] reads it only once.
    pub fn of_file(path: &str, text: &str, edit: &Edit, patterns: &Patterns) -> Self {
        SecretPlaces::of(path, [text], edit.format, patterns).origin(edit)
    }

    /// The origin of the members of this map.
    pub(super) fn inside(self, map: &Value) -> Self {
        if has_secret_kind(map) {
            Self::InSecret
        } else if map["kind"] == "ConfigMap" && self != Self::InSecret {
            Self::OutsideSecret
        } else {
            self
        }
    }
}

/// The secrets of a file that neither their key nor their value shows.
#[derive(Debug, Default)]
pub struct SecretPlaces {
    /// The keys that lead to each Secret. They do not tell the documents of a file apart, or the items of a list.
    objects: Vec<Vec<String>>,
    /// The items of lists that follow an option such as `--password`.
    arguments: Vec<String>,
}

impl SecretPlaces {
    /// `texts`: versions of one file.
    pub fn of<'t>(path: &str, texts: impl IntoIterator<Item = &'t str>, format: Option<Format>, patterns: &Patterns) -> Self {
        let file = patterns.in_file(path, Origin::Unread);
        let mut places = Self::default();
        for text in texts {
            places.search_text(&[], text, Format::of(path), file);
            if format != Format::of(path) {
                places.search_text(&[], text, format, file);
            }
        }
        places
    }

    pub fn origin(&self, edit: &Edit) -> Origin {
        if edit.at.iter().filter_map(beginning).any(|start| self.arguments.iter().any(|argument| argument.starts_with(start))) {
            return Origin::InSecret;
        }
        let keys: Vec<String> = edit.at.iter().filter_map(key_of).map(str::to_owned).collect();
        let is_in_data = |secret: &Vec<String>| {
            keys.strip_prefix(secret.as_slice()).is_some_and(|below| below.first().is_none_or(|key| key == "data" || key == "items"))
        };
        // An edit without a key can read any line of the file.
        if self.objects.iter().any(|secret| keys.is_empty() || is_in_data(secret)) { Origin::InSecret } else { Origin::OutsideSecret }
    }

    fn search_text(&mut self, keys: &[&str], text: &str, format: Option<Format>, file: InFile<'_>) {
        let has_option = text.split("--").skip(1).any(|after| after.starts_with(char::is_alphabetic));
        if !text.contains("Secret") && !has_option {
            return;
        }
        for document in documents(text, format).iter().flatten().filter(|document| !document.is_string()) {
            self.search(keys, document, file);
        }
    }

    fn search(&mut self, keys: &[&str], value: &Value, file: InFile<'_>) {
        match value {
            Value::Object(_) if has_secret_kind(value) => self.objects.push(keys.iter().map(|key| (*key).to_owned()).collect()),
            Value::Object(pairs) => pairs.iter().for_each(|(key, inner)| self.search(&[keys, &[key.as_str()]].concat(), inner, file)),
            Value::Array(items) => {
                for pair in items.windows(2) {
                    if pair[0].as_str().is_some_and(|option| file.is_secret_option(option)) {
                        self.arguments.extend(pair[1].as_str().map(str::to_owned));
                    }
                }
                items.iter().for_each(|item| self.search(keys, item, file));
            }
            Value::String(text)
                if may_be_document(text) && keys.iter().filter(|key| **key == INTO_TEXT).count() < super::NESTED_TEXTS_MAX =>
            {
                self.search_text(&[keys, &[INTO_TEXT]].concat(), text, Some(Format::Yaml), file);
            }
            _ => {}
        }
    }
}

/// The beginning by which a step selects a text in a list.
fn beginning(step: &Step) -> Option<&str> {
    match step {
        Step::Item(pairs) => pairs.get("^")?.as_str(),
        Step::Key(_) => None,
    }
}

fn is_list_of_arguments(key: &str) -> bool {
    let key = key.to_lowercase();
    ["args", "arguments", "command", "cmd", "flags"].into_iter().any(|end| key.ends_with(end))
}

/// The items of a `SecretList` need no kind.
fn has_secret_kind(map: &Value) -> bool {
    map["kind"] == "Secret" || map["kind"] == "SecretList"
}

/// Whether this single value belongs to the data of a Secret.
pub(super) fn is_data(at: &[Step], value: &Value, origin: Origin) -> bool {
    let has = |key: &str| at.iter().any(|step| key_of(step) == Some(key));
    // Only Secrets have these keys: in a manifest, in Kustomize, in Terraform, and in charts that make the manifest.
    let has_named_parent =
        at.windows(2).any(|pair| matches!(key_of(&pair[0]), Some("secret" | "secrets")) && key_of(&pair[1]) == Some("data"));
    let is_of_terraform = (has("kubernetes_secret") || has("kubernetes_secret_v1")) && has("data");
    if has("stringData") || has("secretGenerator") && has("literals") || is_of_terraform || has_named_parent {
        return true;
    }
    let is_argument = at.iter().filter_map(beginning).any(|start| !start.starts_with('-'));
    match origin {
        Origin::InSecret if is_argument => true,
        Origin::Unread if is_argument && at.iter().filter_map(key_of).any(is_list_of_arguments) => true,
        Origin::InSecret => has("data") || at.iter().all(|step| key_of(step).is_none()),
        Origin::OutsideSecret => false,
        // Base64 has no lines with spaces, and an approver must read the files in a ConfigMap.
        Origin::Unread => is_entry_of_data(at) && !value.as_str().is_some_and(|text| text.contains('\n') && text.contains(' ')),
        Origin::Stored => is_entry_of_data(at) && value.as_str().is_some_and(is_encoded),
    }
}

/// The data of a Secret is a flat map of texts. So `elasticsearch.data.image.tag` is none.
fn is_entry_of_data(at: &[Step]) -> bool {
    (0..at.len()).filter(|number| key_of(&at[*number]) == Some("data")).any(|number| {
        let below = &at[number + 1..];
        below.iter().all(|step| key_of(step).is_some()) && below.get(1).is_none_or(enters_text)
    })
}

fn is_encoded(text: &str) -> bool {
    let Ok(bytes) = STANDARD.decode(text) else { return false };
    text.ends_with('=') || text.len() >= ENCODED_BYTES_MIN && bytes.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace())
}
