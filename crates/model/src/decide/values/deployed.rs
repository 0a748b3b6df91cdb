//! Finds the keys of a file that say what is deployed: the tags and digests of images, and the versions of charts.

use std::collections::BTreeMap;

use edits::images::{ImageRef, is_deployed_version};
use edits::{Edit, Format};
use places::Places;
use serde_json::{Value, json};

use crate::paths::check_path;

/// Keys of one file.
const KEYS_MAX: usize = 2_000;
/// The first of these keys that tells a list item from the others selects it.
const SELECTORS: [&str; 3] = ["name", "alias", "chart"];

/// Whether the file is worth a read.
pub fn may_have_keys(layout: &Places, path: &str) -> bool {
    Format::of(path).is_some_and(|format| format != Format::Lines) && check_path(path).is_ok() && !layout.is_source(path, None)
}

/// The places, as a job names them. A file that cannot be read has none.
pub fn keys(path: &str, text: &str) -> Vec<Edit> {
    let documents = edits::documents_as_written(path, text, None).unwrap_or_default();
    let names: Vec<Option<String>> = documents.iter().map(name_of).collect();
    let mut keys = Vec::new();
    for (number, document) in documents.iter().enumerate() {
        let mut places = Vec::new();
        walk(document, &mut Vec::new(), &mut places);
        places.extend(of_flux_source(document));
        for at in places.into_iter().take(KEYS_MAX - keys.len()) {
            let mut edit = json!({ "at": at, "unset": true });
            if documents.len() > 1 {
                let is_named = names[number].is_some() && names.iter().filter(|name| **name == names[number]).count() == 1;
                edit["document"] = if is_named { json!(names[number]) } else { json!(number) };
            }
            keys.extend(serde_json::from_value::<Edit>(edit).ok());
        }
    }
    keys
}

pub(super) fn name_of(document: &Value) -> Option<String> {
    Some(format!("{}/{}", document["kind"].as_str()?, document["metadata"]["name"].as_str()?))
}

/// An OCIRepository pins a chart or an artifact, and a GitRepository a release.
fn of_flux_source(document: &Value) -> Vec<Vec<Value>> {
    if !matches!(document["kind"].as_str(), Some("OCIRepository" | "GitRepository")) {
        return Vec::new();
    }
    let pinned = ["tag", "digest"].into_iter().filter(|key| is_literal(&document["spec"]["ref"][*key]));
    pinned.map(|key| vec![json!("spec"), json!("ref"), json!(key)]).collect()
}

fn walk(node: &Value, at: &mut Vec<Value>, places: &mut Vec<Vec<Value>>) {
    if places.len() >= KEYS_MAX {
        return;
    }
    let parent = at.iter().rev().find_map(Value::as_str).unwrap_or_default().to_lowercase();
    for (key, value) in node.as_object().into_iter().flatten() {
        at.push(json!(key));
        if !is_literal(value) {
            walk(value, at, places);
        } else if is_deployed_version(&parent, node, key) {
            places.push(at.clone());
        } else if key == "image" && value.as_str().is_some_and(|image| ImageRef::of(image).tag().is_some()) {
            places.push([at.as_slice(), &[json!(edits::TAG)]].concat());
        } else if key == "image" && value.as_str().is_some_and(|image| image.contains("@sha256:")) {
            places.push(at.clone());
        }
        at.pop();
    }
    let items = node.as_array().map(Vec::as_slice).unwrap_or_default();
    let mut counts = BTreeMap::<(&str, &str), usize>::new();
    for item in items {
        for selector in SELECTORS.into_iter().filter_map(|key| Some((key, item[key].as_str()?))) {
            *counts.entry(selector).or_default() += 1;
        }
    }
    for item in items.iter().take(KEYS_MAX) {
        let selects = |key: &&str| item[*key].as_str().is_some_and(|name| counts[&(*key, name)] == 1);
        if let Some(key) = SELECTORS.into_iter().find(selects) {
            at.push(json!({ key: item[key] }));
            walk(item, at, places);
            at.pop();
        }
    }
}

/// A template or a variable does not say what is deployed.
pub(super) fn is_literal(value: &Value) -> bool {
    value.is_number() || value.as_str().is_some_and(|text| !text.is_empty() && !text.contains(['{', '$']) && !text.starts_with("var."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::order::ChangedPlace;

    #[test]
    fn tags_and_chart_versions_are_found_and_nothing_else() {
        for (text, expected) in [
            ("image: {repository: shop, tag: 1.10}\nreplicas: 2", "image.tag"),
            ("images: [{name: a, newTag: v1}, {name: b, digest: 'sha256:1'}]", "images[name=a].newTag images[name=b].digest"),
            ("containers: [{name: a, image: 'reg:5000/a:v1'}, {name: b, image: 'reg:5000/b'}]", "containers[name=a].image.|tag"),
            ("spec: {chart: {spec: {chart: shop, version: 1.2.3}}}", "spec.chart.spec.version"),
            ("sources: [{chart: shop, targetRevision: 1.2.3}, {path: a, targetRevision: HEAD}]", "sources[chart=shop].targetRevision"),
            ("version: 1\ndependencies: [{name: db, version: 2}]", "dependencies[name=db].version"),
            ("kind: Job\nmetadata: {name: a}\nimageTag: v1\n---\nimageTag: v2", "#Job/a imageTag #1 imageTag"),
            ("kind: OCIRepository\nspec: {url: 'oci://r/a', ref: {tag: 1.2.3, digest: 'sha256:1'}}", "spec.ref.tag spec.ref.digest"),
            ("kind: OCIRepository\nspec: {ref: {semver: '>=1'}}\n---\nkind: Link\nspec: {ref: {tag: a}}", ""),
            ("containers: [{name: a, image: 'reg:5000/a@sha256:1'}]", "containers[name=a].image"),
            ("tag: blue\nimage: {tag: ''}\nimageTag: '{{ .tag }}'", ""),
            ("image: {tag: [v1", ""),
        ] {
            let found: Vec<String> = keys("a.yaml", text).iter().map(|edit| ChangedPlace(Some(edit)).key()).collect();
            assert_eq!(found.join(" "), expected, "{text}");
        }
    }
}
