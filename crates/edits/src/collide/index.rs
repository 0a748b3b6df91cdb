//! Finds the places of a file that may collide with a place, so that a thousand places do not need a million comparisons.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Touched, entry};
use crate::Edit;
use crate::documents::kind_and_name;
use crate::names::folded;

/// A part of a place that has a name. Two places do not collide if they have different names for one part. A number counts the steps.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Document,
    Key(usize),
    /// The value of this key selects an item.
    Pair(usize, String),
    Entry(usize),
}

/// The places of one file, each with a number that the caller gives. `None` stands for the whole file.
#[derive(Debug, Default)]
pub struct PlaceIndex(BTreeMap<Vec<Part>, Group>);

/// The places that have the same parts.
#[derive(Debug, Default)]
struct Group {
    all: Vec<usize>,
    by_name: BTreeMap<(Part, String), Vec<usize>>,
}

impl PlaceIndex {
    pub fn insert(&mut self, number: usize, place: Option<&Edit>) {
        let names = place.map(names).unwrap_or_default();
        let group = self.0.entry(names.iter().map(|(part, _)| part.clone()).collect()).or_default();
        group.all.push(number);
        for name in names {
            group.by_name.entry(name).or_default().push(number);
        }
    }

    /// The numbers of all places that collide with this one, and of some others, in any order. [`super::collide`] tells them apart.
    pub fn near(&self, place: Option<&Edit>) -> impl Iterator<Item = usize> + use<'_> {
        let names = place.map(names).unwrap_or_default();
        self.0.iter().flat_map(move |(parts, group)| {
            let of_shared_parts = names.iter().filter(|(part, _)| parts.contains(part));
            let with_same_name = of_shared_parts.map(|name| group.by_name.get(name).map_or(&[][..], Vec::as_slice));
            with_same_name.min_by_key(|numbers| numbers.len()).unwrap_or(&group.all).iter().copied()
        })
    }
}

fn names(edit: &Edit) -> Vec<(Part, String)> {
    let document = edit.named.as_deref().and_then(|named| kind_and_name(named).1);
    let mut names = Vec::from_iter(document.map(|name| (Part::Document, name.to_owned())));
    for (number, step) in edit.at.iter().map(Touched::from).chain(entry(edit)).enumerate() {
        let pair = |key: &str, value: &Value| Some((Part::Pair(number, key.to_owned()), name_of(value)?));
        match step {
            Touched::Key(key) => names.push((Part::Key(number), key.to_owned())),
            Touched::Pairs(pairs) => names.extend(pairs.iter().filter_map(|(key, value)| pair(key, value))),
            Touched::By(key, value) => names.extend(pair(key, value)),
            Touched::Entry(value) => names.extend(name_of(value).map(|name| (Part::Entry(number), name))),
            Touched::Beginning(_) => {}
        }
    }
    names
}

/// Without letter case, because the other edit may ignore it. `None`: an equal value may have another text.
fn name_of(value: &Value) -> Option<String> {
    value.as_str().map(folded).or_else(|| value.as_i64().map(|number| number.to_string()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::collide;

    fn edit(written: Value) -> Edit {
        serde_json::from_value(written).expect("an edit")
    }

    fn index(edits: &[Edit]) -> PlaceIndex {
        let mut index = PlaceIndex::default();
        edits.iter().enumerate().for_each(|(number, edit)| index.insert(number, Some(edit)));
        index
    }

    #[test]
    fn it_finds_each_place_that_collides() {
        let steps = json!(["a", "A", { "n": "a" }, { "n": "A" }, { "n": 1 }, { "m": "b" }, { "n": "b", "m": "b" }, { "^": "a" }]);
        let steps = steps.as_array().expect("a list");
        let mut edits = Vec::new();
        for step in steps {
            for document in [json!(null), json!(1), json!("Job"), json!("Job/a"), json!("a"), json!("b")] {
                edits.push(edit(json!({ "at": ["list", step, "tag"], "set": 1, "document": document })));
            }
            edits.extend(steps.iter().map(|next| edit(json!({ "at": [step, next, "tag"], "unset": true }))));
            for any_case in [false, true] {
                edits.push(Edit { any_case, ..edit(json!({ "at": ["list"], "remove": step })) });
                if step.get("n").is_some() {
                    edits.push(Edit { any_case, ..edit(json!({ "at": ["list"], "remove": step, "by": "n" })) });
                }
            }
        }
        edits.push(edit(json!({ "at": ["list"], "unset": true })));

        let mut index = index(&edits);
        index.insert(edits.len(), None);
        for own in &edits {
            let near = Vec::from_iter(index.near(Some(own)));
            assert!(near.contains(&edits.len()), "the whole file");
            for (number, other) in edits.iter().enumerate() {
                assert!(near.contains(&number) || !collide(own, other), "{own:?} {other:?}");
            }
        }
        assert_eq!(index.near(None).count(), edits.len() + 1);
    }

    #[test]
    fn it_finds_one_among_many_keys_items_entries_or_documents() {
        let shapes: [fn(String) -> Value; 5] = [
            |name| json!({ "at": ["services", name, "tag"], "set": 1 }),
            |name| json!({ "at": ["images", { "name": name }, "tag"], "set": 1 }),
            |name| json!({ "at": ["members"], "add": name }),
            |name| json!({ "at": ["members"], "add": { "user": name, "role": "dev" }, "by": "user" }),
            |name| json!({ "at": ["tag"], "set": 1, "document": format!("Job/{name}") }),
        ];
        for shape in shapes {
            let edits = Vec::from_iter((0..20).map(|number| edit(shape(format!("n{number}")))));
            assert_eq!(Vec::from_iter(index(&edits).near(Some(&edits[7]))), [7], "{:?}", edits[7]);
        }
    }
}
