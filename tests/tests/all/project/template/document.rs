//! template.yaml as JSON, with YAML's anchors and CloudFormation's short forms written out: `!Ref X` is `{"Ref": "X"}`.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

/// The functions of CloudFormation whose long form begins with `Fn::`.
const FUNCTIONS: [&str; 15] = [
    "And",
    "Base64",
    "Cidr",
    "Equals",
    "FindInMap",
    "GetAZs",
    "GetAtt",
    "If",
    "ImportValue",
    "Join",
    "Not",
    "Or",
    "Select",
    "Split",
    "Sub",
];

pub fn checkout() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is in the checkout")
}

pub fn template() -> Value {
    let text = fs::read_to_string(checkout().join("template.yaml")).expect("template.yaml is there");
    let options = serde_saphyr::options! { local_tags_as_maps: true, strict_booleans: true };
    in_long_form(serde_saphyr::from_str_with_options(&text, options).expect("template.yaml is YAML"))
}

/// The reader gives `!Sub X` as `{"Sub": "X"}`.
fn in_long_form(value: Value) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(in_long_form).collect(),
        Value::Object(entries) => entries.into_iter().map(|(key, value)| entry_in_long_form(key, in_long_form(value))).collect(),
        scalar => scalar,
    }
}

fn entry_in_long_form(key: String, value: Value) -> (String, Value) {
    match (key.as_str(), &value) {
        ("GetAtt", Value::String(path)) => {
            let (resource, attribute) = path.split_once('.').expect("RESOURCE.ATTRIBUTE");
            ("Fn::GetAtt".to_owned(), json!([resource, attribute]))
        }
        (name, _) if FUNCTIONS.contains(&name) => (format!("Fn::{name}"), value),
        _ => (key, value),
    }
}

/// The resources of a type, by their logical names.
pub fn resources<'t>(template: &'t Value, of: &'t str) -> impl Iterator<Item = (&'t str, &'t Value)> {
    let all = template["Resources"].as_object().expect("there are resources");
    all.iter().filter(move |(_, one)| one["Type"] == of).map(|(name, one)| (name.as_str(), one))
}

/// The functions, by the names of their binaries.
pub fn functions(template: &Value) -> impl Iterator<Item = (&str, &Value)> {
    resources(template, "AWS::Serverless::Function")
        .chain(resources(template, "AWS::Lambda::Function"))
        .map(|(name, one)| (one.pointer("/Metadata/BuildProperties/Binary").and_then(Value::as_str).unwrap_or(name), &one["Properties"]))
}

/// Who creates the secrets of a stack.
#[derive(Clone, Copy, PartialEq)]
pub enum SecretsOf {
    Stack,
    User,
}

impl SecretsOf {
    pub const BOTH: [Self; 2] = [Self::Stack, Self::User];
}

/// The value without `Fn::If`, for a stack in production that has every optional part.
pub fn resolved(value: &Value, secrets: SecretsOf) -> Value {
    if let Some([condition, then, otherwise]) = value["Fn::If"].as_array().map(Vec::as_slice) {
        let is_false = condition == "IsLocal" || (condition == "Generates" && secrets == SecretsOf::User);
        return resolved(if is_false { otherwise } else { then }, secrets);
    }
    match value {
        Value::Array(items) => items.iter().map(|item| resolved(item, secrets)).collect(),
        Value::Object(members) => members.iter().map(|(name, member)| (name.clone(), resolved(member, secrets))).collect(),
        other => other.clone(),
    }
}

/// A list; a single value counts as a list of one.
pub fn list(value: &Value) -> Vec<&Value> {
    match value {
        Value::Array(items) => items.iter().collect(),
        Value::Null => Vec::new(),
        one => vec![one],
    }
}

/// Every Rust file of the deployed code.
pub fn sources() -> Vec<String> {
    let mut folders: Vec<PathBuf> = [
        "shared/src",
        "crates/model/src",
        "crates/api/src",
        "crates/deploys/src",
        "pipeline/src",
        "adapters/src",
        "crates/own-mysql/src",
        "functions",
        "migrations/src",
        "muster/src",
    ]
    .map(|folder| checkout().join(folder))
    .into();
    let mut texts = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of the sources") {
            let path = entry.expect("a folder can be read").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).expect("a source is text");
                // Tests may log anything.
                texts.push(text.split("#[cfg(test)]").next().unwrap_or_default().to_owned());
            }
        }
    }
    texts
}

pub mod documents {
    use std::collections::BTreeSet;

    use super::{checkout, fs};

    pub fn read(document: &str) -> String {
        fs::read_to_string(checkout().join(document)).expect("the document is there")
    }

    /// Entries that a document lacks, and entries that the code does not have, each with what to do about it.
    pub fn differences(document: &str, entry: &str, documented: &BTreeSet<String>, known: &BTreeSet<String>) -> Vec<String> {
        let missing = known.difference(documented).map(|one| format!("{document} has no {entry} `{one}`: write it"));
        let stale =
            documented.difference(known).map(|one| format!("{document} has the {entry} `{one}`, which the code does not know: remove it"));
        missing.chain(stale).collect()
    }

    /// The text after `mark` at the beginning of a line.
    pub fn headings(text: &str, mark: &str) -> BTreeSet<String> {
        text.lines().filter_map(|line| line.strip_prefix(mark)).map(|heading| heading.trim_matches('`').to_owned()).collect()
    }

    /// The first two cells of the rows of the table under a heading, the first one in backticks.
    pub fn first_two_cells(text: &str, heading: &str) -> BTreeSet<(String, String)> {
        let below = text.lines().skip_while(|line| *line != heading).skip(1).take_while(|line| !line.starts_with("## "));
        let cells = below.filter_map(|line| line.strip_prefix("| `")?.split_once("` | "));
        cells.map(|(first, rest)| (first.to_owned(), rest.split(" |").next().unwrap_or_default().to_owned())).collect()
    }

    /// The words in the first cells of the table under a heading. A cell can have several, each in backticks.
    pub fn first_cells(text: &str, heading: &str) -> BTreeSet<String> {
        let below = text.lines().skip_while(|line| *line != heading).skip(1).take_while(|line| !line.starts_with("## "));
        let cells = below.filter_map(|line| line.strip_prefix("| `")?.split("` |").next());
        cells.flat_map(|cell| cell.split("`, `")).map(str::to_owned).collect()
    }
}
