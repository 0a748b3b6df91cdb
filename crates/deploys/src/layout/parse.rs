//! Reads `muster-services.yaml`. An error has the line and the cause.

use std::collections::BTreeMap;

use edits::Format;
use model::decide::values::stages::stage;
use model::paths::{SERVICES_FILE, check_size};
use serde_json::Value;

use super::pattern::{self, ENVIRONMENT, REGION, SERVICE};
use super::{Entry, Placeholders, ServiceLayout, Stored, has_word};
use crate::leaves::text_of;

/// People also give the file this name. Muster does not read it.
pub const MISNAMED_FILE: &str = "muster-services.yml";

const FILE_BYTES_MAX: usize = 64 * 1024;
const ENVIRONMENTS_MAX: usize = 50;
/// Each path can repeat the name.
const ENVIRONMENT_BYTES_MAX: usize = 64;
const FILES_OF_LIST_MAX: usize = 100;
/// Each path counts once for each environment, and for each YAML alias that repeats it.
const PATTERNS_MAX: usize = 20_000;
/// Each file of a folder is compared with each pattern whose placeholders begin there.
const PATTERNS_OF_FOLDER_MAX: usize = 1_000;

/// Why a layout file has no text to parse. The command and the server say the same.
#[derive(Debug, Clone, Copy)]
pub enum Unusable {
    Misnamed,
    NoFile,
    NoText,
}

impl Unusable {
    pub fn in_words(self) -> String {
        match self {
            Self::Misnamed => format!("Muster does not read {MISNAMED_FILE}; rename it to {SERVICES_FILE}"),
            Self::NoFile => format!("{SERVICES_FILE} is a folder or a link, but it must be a regular file"),
            Self::NoText => format!("{SERVICES_FILE} is no UTF-8 text, or is too large; save it as UTF-8"),
        }
    }
}

struct Mistake {
    /// The first line with this text is the wrong one.
    near: String,
    cause: String,
}

fn mistake<T>(near: &str, cause: String) -> Result<T, Mistake> {
    Err(Mistake { near: near.to_owned(), cause })
}

impl ServiceLayout {
    pub fn parse(text: &str) -> Result<Self, String> {
        if text.len() > FILE_BYTES_MAX {
            return Err(format!("{SERVICES_FILE} has more than {FILE_BYTES_MAX} bytes; use {SERVICE} for services with the same files"));
        }
        let root = edits::settings(text, Format::Yaml).map_err(|cause| format!("{SERVICES_FILE}: {cause}{}", advice_for(text)))?;

        let lines: Vec<&str> = text.lines().map(|line| line.split('#').next().unwrap_or(line)).collect();
        let in_words = |Mistake { near, cause }: Mistake, start: usize| {
            let found = (start..lines.len()).find(|number| lines[*number].contains(&near));
            format!("{SERVICES_FILE}, line {}: {cause}", found.unwrap_or(start) + 1)
        };

        let (environments, items) = top(&root).map_err(|mistake| in_words(mistake, 0))?;
        let starts = starts_of_entries(&lines);
        let mut entries = Vec::new();
        let mut count = 0;
        for (number, item) in items.iter().enumerate() {
            let entry = entry(item, &environments).map_err(|mistake| in_words(mistake, starts.get(number).copied().unwrap_or(0)))?;
            count += entry.files.values().map(Vec::len).sum::<usize>();
            if count > PATTERNS_MAX {
                return Err(too_many(PATTERNS_MAX, "paths"));
            }
            entries.push(entry);
        }

        let layout = Self::from(Stored { environments, entries });
        match layout.index.fullest_folder() {
            Some((folder, count)) if count > PATTERNS_OF_FOLDER_MAX => {
                Err(too_many(PATTERNS_OF_FOLDER_MAX, &format!("paths with a placeholder directly below /{folder}")))
            }
            _ => Ok(layout),
        }
    }
}

fn too_many(limit: usize, what: &str) -> String {
    format!(
        "{SERVICES_FILE} gives more than {limit} {what}, counted for each environment and each YAML alias; \
         use {SERVICE} for services with the same files"
    )
}

/// YAML takes `{` in a list with brackets for a map, and `*` at the start of a text for an alias.
fn advice_for(text: &str) -> &'static str {
    let lacks_quotes = |line: &str| {
        !line.contains(['"', '\'']) && (line.contains('[') && line.contains('{') || line.contains("- *") || line.contains("- {"))
    };
    if text.lines().any(lacks_quotes) { "; put each path in quotes" } else { "" }
}

/// The line of each item of `services`, counted from 0.
fn starts_of_entries(lines: &[&str]) -> Vec<usize> {
    let below = lines.iter().enumerate().skip_while(|(_, line)| !line.starts_with("services:"));
    let items: Vec<(usize, usize)> =
        below.filter(|(_, line)| line.trim_start().starts_with('-')).filter_map(|(number, line)| Some((number, line.find('-')?))).collect();
    items.iter().filter(|(_, indent)| *indent == items[0].1).map(|(number, _)| *number).collect()
}

fn top(root: &Value) -> Result<(Vec<String>, &[Value]), Mistake> {
    check_keys(root, &["environments", "services"], "the file")?;

    let environments = texts(&root["environments"], "environments", "[staging, prod]")?;
    if environments.len() > ENVIRONMENTS_MAX {
        return mistake("environments", format!("there are more than {ENVIRONMENTS_MAX} environments; use {REGION} in a path"));
    }
    for (number, name) in environments.iter().enumerate() {
        if name.len() > ENVIRONMENT_BYTES_MAX {
            return mistake(name, format!("the name of an environment has more than {ENVIRONMENT_BYTES_MAX} bytes"));
        }
        if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c)) {
            return mistake(
                name,
                format!("{name:?} is no name of an environment; use letters, digits, -, _ and ., and {REGION} in a path"),
            );
        }
        if environments[..number].contains(name) {
            return mistake(name, format!("environments has {name} twice"));
        }
    }

    match root["services"].as_array() {
        Some(items) if !items.is_empty() => Ok((environments, items)),
        _ => mistake("services", "services must be a list, and each of its items must have files".to_owned()),
    }
}

fn entry(item: &Value, environments: &[String]) -> Result<Entry, Mistake> {
    check_keys(item, &["name", "files", "versions", "format"], "an item of services")?;
    let format = match serde_json::from_value(item["format"].clone()) {
        Ok(format @ (None | Some(Format::Yaml | Format::Json | Format::Toml | Format::Hcl))) => format,
        _ => return mistake("format:", "format must be yaml, json, toml or hcl".to_owned()),
    };

    let mut written = BTreeMap::new();
    match &item["files"] {
        Value::Object(by_environment) if !by_environment.is_empty() => {
            for (environment, list) in by_environment {
                if !environments.contains(environment) {
                    let cause = format!("{environment} is not among the environments: {}", environments.join(", "));
                    return mistake(&format!("{environment}:"), cause);
                }
                written.insert(environment.clone(), patterns(list, environment, format)?);
            }
        }
        list => {
            let patterns = patterns(list, "files", format)?;
            written.extend(environments.iter().map(|environment| (environment.clone(), patterns.clone())));
        }
    }

    let name = match &item["name"] {
        Value::Null => None,
        _ if written.values().flatten().any(|text| text.contains(SERVICE)) => {
            return mistake("name:", format!("the paths have {SERVICE}, which names the service; remove name"));
        }
        Value::String(name) if !name.is_empty() && !name.contains(|c: char| c.is_whitespace() || c.is_control()) => Some(name.clone()),
        Value::Number(_) | Value::Bool(_) => {
            return mistake("name:", "YAML does not read this name as a text; put it in quotes".to_owned());
        }
        _ => return mistake("name:", "name must be one word, such as shop".to_owned()),
    };
    let versions = if item["versions"].is_null() { Vec::new() } else { texts(&item["versions"], "versions", "[app.version]")? };

    let filled = |(environment, patterns): (String, Vec<String>)| {
        let patterns: Vec<String> = patterns.iter().map(|text| text.replace(ENVIRONMENT, &environment)).collect();
        (environment, patterns)
    };
    let entry = Entry { name, files: written.into_iter().map(filled).collect(), versions, format, placeholders: Placeholders::default() };
    check_order(&entry)?;
    Ok(entry)
}

/// The last file of an environment counts as its own. So a shared file there would hide all differences between the environments.
fn check_order(entry: &Entry) -> Result<(), Mistake> {
    for (environment, patterns) in &entry.files {
        let [earlier @ .., last] = &patterns[..] else { continue };
        let has_stage = |text: &str| text.split(['/', '-', '_', '.']).any(|word| stage(word).is_some());
        let is_own = |text: &&String| (has_word(text, environment) || has_stage(text)) && !entry.is_shared(text, environment);
        if entry.is_shared(last, environment)
            && !has_word(last, environment)
            && let Some(own) = earlier.iter().find(is_own)
        {
            let cause = format!("{last} would override the file of each environment, such as {own}; put the environment's own file last");
            let own_line = format!("{environment}:");
            let has_one_list = entry.files.values().all(|patterns| patterns.last() == Some(last));
            return mistake(if has_one_list { last } else { &own_line }, cause);
        }
    }
    Ok(())
}

fn patterns(list: &Value, key: &str, format: Option<Format>) -> Result<Vec<String>, Mistake> {
    let written = texts(list, key, "[\"apps/{service}/{environment}/values.yaml\"]")?;
    if written.len() > FILES_OF_LIST_MAX {
        return mistake(
            &format!("{key}:"),
            format!("{key} has more than {FILES_OF_LIST_MAX} paths; give each part of a service its own entry"),
        );
    }

    let mut patterns = Vec::new();
    for text in written {
        let text = text.trim_start_matches("./").trim_start_matches('/');
        check_size(text).and_then(|()| pattern::check(text, format)).or_else(|cause| mistake(text, cause))?;
        patterns.push(text.to_owned());
    }
    Ok(patterns)
}

/// One text counts as a list with that text.
fn texts(value: &Value, key: &str, example: &str) -> Result<Vec<String>, Mistake> {
    let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    if items.is_empty() || !items.iter().all(|item| item.is_string() || item.is_number()) {
        let cause = format!("{key} must be a list of texts, such as {example}; put a text that has {{ in quotes");
        return mistake(&format!("{key}:"), cause);
    }
    Ok(items.iter().map(|item| text_of(item).trim().to_owned()).collect())
}

fn check_keys(map: &Value, known: &[&str], what: &str) -> Result<(), Mistake> {
    let Some(members) = map.as_object() else { return mistake("", format!("{what} must be a map with the keys {}", known.join(", "))) };
    match members.keys().find(|key| !known.contains(&key.as_str())) {
        Some(key) => mistake(&format!("{key}:"), format!("{what} has the unknown key {key}; its keys are {}", known.join(", "))),
        None => Ok(()),
    }
}
