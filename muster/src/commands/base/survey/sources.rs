//! Finds the files in which a place can find something. So many places with one path do not each read all its files.

use std::collections::{BTreeMap, BTreeSet};

use edits::Format;
use serde_json::{Value, json};

use super::checkout::Checkout;
use super::draft::Draft;

/// The first keys of an `at`. `None` stands for any key.
type Keys = Vec<Option<String>>;

/// The files by the keys that lead to their values. Fewer keys lead to something that is no map, which a place may report.
type Index<'c> = BTreeMap<Keys, BTreeSet<&'c String>>;

pub struct Sources<'c> {
    pub checkout: &'c Checkout,
    /// Places share an index if they differ only in the names of their keys.
    indexes: BTreeMap<String, Index<'c>>,
}

impl<'c> Sources<'c> {
    pub fn new(checkout: &'c Checkout) -> Self {
        Self { checkout, indexes: BTreeMap::new() }
    }

    /// Each file in which the place has a list, or something that it cannot read, and perhaps more.
    pub fn of(&mut self, place: &Draft) -> BTreeSet<&'c String> {
        let checkout = self.checkout;
        let start = place.path.split(['{', '*']).next().unwrap_or_default().trim_end_matches('/');
        let end = place.path.rsplit(['}', '*']).next().unwrap_or_default().trim_start_matches('/');
        let keys = first_keys(&place.at);
        let are_fixed = Vec::from_iter(keys.iter().map(Option::is_some));

        let index = self.indexes.entry(json!([start, end, place.format, are_fixed]).to_string()).or_insert_with(|| {
            let mut index = Index::new();
            for path in checkout.starting_with(start).filter(|path| path.ends_with(end)) {
                for keys in keys_in_file(checkout, path, place.format, &are_fixed) {
                    index.entry(keys).or_default().insert(path);
                }
            }
            index
        });
        (0..=keys.len()).filter_map(|length| index.get(&keys[..length])).flatten().copied().collect()
    }
}

/// They end with a fixed key, and before the first step that is no key.
fn first_keys(at: &Value) -> Keys {
    let steps = at.as_array().into_iter().flatten().map_while(Value::as_str).take_while(|step| !["**", "|yaml"].contains(step));
    let mut keys: Keys = steps.map(|step| (!step.contains(['{', '*'])).then(|| step.to_owned())).collect();
    keys.truncate(keys.iter().rposition(Option::is_some).map_or(0, |last| last + 1));
    keys
}

fn keys_in_file(checkout: &Checkout, path: &str, format: Option<Format>, are_fixed: &[bool]) -> Vec<Keys> {
    if are_fixed.is_empty() {
        return vec![Keys::new()];
    }
    let format = format.or_else(|| Format::of(path));
    let Some(documents) = checkout.text(path).ok().and_then(|text| edits::documents_as_written(path, &text, format).ok()) else {
        return vec![Keys::new()];
    };

    let mut found = Vec::new();
    for document in &documents {
        add_keys(document, are_fixed, &mut Keys::new(), &mut found);
    }
    found
}

fn add_keys(value: &Value, are_fixed: &[bool], above: &mut Keys, found: &mut Vec<Keys>) {
    match (are_fixed.get(above.len()), value) {
        (Some(is_fixed), Value::Object(map)) => {
            for (key, inner) in map {
                above.push(is_fixed.then(|| key.clone()));
                add_keys(inner, are_fixed, above, found);
                above.pop();
            }
        }
        (Some(_), Value::Null) => {}
        _ => found.push(above.clone()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_skips_only_the_files_that_lack_its_keys() {
        let folder = tempfile::tempdir().expect("a folder");
        for (name, text) in [
            ("broken", "web: ["),
            ("empty", "web: {ann: {members: }}"),
            ("list", "[ann]"),
            ("other", "db: {ann: {members: [ann]}}"),
            ("second", "db: 1\n---\nweb: {ben: {members: [ann]}}"),
            ("text", "web: ann"),
            ("without", "web: {ann: {admins: [ann]}}"),
        ] {
            std::fs::write(folder.path().join(format!("{name}.yaml")), text).expect("a file");
        }
        let checkout = Checkout::open(folder.path()).expect("a checkout");
        let place = Draft { path: "*.yaml".to_owned(), at: json!(["web", "{target_key}", "members"]), ..Draft::default() };

        let found = Vec::from_iter(Sources::new(&checkout).of(&place));

        assert_eq!(found, ["broken.yaml", "empty.yaml", "list.yaml", "second.yaml", "text.yaml"]);
    }
}
