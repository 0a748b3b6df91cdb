//! Files and places in files that earlier requests touch.

use std::collections::BTreeMap;

use edits::{Edit, PlaceIndex, collide};

use crate::paths::PathSet;
use crate::request::Touched;

#[derive(Debug, Default)]
pub struct Reserved {
    /// Files that are written or deleted as a whole.
    whole: PathSet,
    edited: PathSet,
    places: BTreeMap<String, Places>,
}

impl Reserved {
    pub fn touches(&self, touched: &Touched) -> bool {
        let Some(edits) = &touched.places else { return self.whole.touches(&touched.path) || self.edited.touches(&touched.path) };
        if self.whole.touches(&touched.path) {
            return true;
        }
        match self.places.get(&touched.path) {
            Some(places) => edits.iter().any(|edit| places.touches(edit)),
            // The path may be a folder of an edited file, or lie below an edited file.
            None => self.edited.touches(&touched.path),
        }
    }

    pub fn insert(&mut self, touched: &Touched) {
        let Some(edits) = &touched.places else { return self.whole.insert(&touched.path) };
        self.edited.insert(&touched.path);
        let places = self.places.entry(touched.path.clone()).or_default();
        edits.iter().for_each(|edit| places.insert(edit));
    }
}

/// Places in one file.
#[derive(Debug, Default)]
struct Places {
    edits: Vec<Edit>,
    index: PlaceIndex,
}

impl Places {
    fn touches(&self, edit: &Edit) -> bool {
        self.index.near(Some(edit)).any(|number| collide(&self.edits[number], edit))
    }

    fn insert(&mut self, edit: &Edit) {
        self.index.insert(self.edits.len(), Some(edit));
        self.edits.push(edit.clone());
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn a_name_in_any_case_touches_an_item_with_another_spelling() {
        let touched = |edit: Value| Touched { path: "f".into(), places: Some(vec![serde_json::from_value(edit).unwrap()]) };
        let by_name = touched(json!({ "at": ["members"], "add": { "user": "ann" }, "by": "user", "any_case": true }));
        let by_pairs = touched(json!({ "at": ["members"], "remove": { "user": "Ann" } }));
        for (first, second) in [(&by_name, &by_pairs), (&by_pairs, &by_name)] {
            let mut reserved = Reserved::default();
            reserved.insert(first);
            assert!(reserved.touches(second));
        }
    }

    #[test]
    fn reserved_paths_agree_with_a_comparison_of_all_pairs() {
        let written = [
            json!({ "at": ["members"], "add": "ann" }),
            json!({ "at": ["members"], "remove": "ann" }),
            json!({ "at": ["members"], "add": "Ann" }),
            json!({ "at": ["members"], "add": "ANN", "any_case": true }),
            json!({ "at": ["members"], "remove": { "user": "Ann" }, "by": "user", "any_case": true }),
            json!({ "at": ["members"], "add": "ben" }),
            json!({ "at": ["members"], "add": { "user": "ann" }, "by": "user" }),
            json!({ "at": ["members"], "add": { "user": "ben", "role": "x" }, "by": "user" }),
            json!({ "at": ["members"], "add": { "user": "ann", "role": "x" } }),
            json!({ "at": ["members"], "unset": true }),
            json!({ "at": ["members", { "user": "ann" }, "role"], "set": "dev" }),
            json!({ "at": ["members", "ann"], "set": "dev" }),
            json!({ "at": ["members", "ann"], "add": "x" }),
            json!({ "at": ["owners"], "add": "ann" }),
            json!({ "at": ["members"], "add": "ann", "document": 1 }),
            json!({ "add": "ann" }),
            json!({ "at": ["members"], "add": "Jörg\tX", "any_case": true }),
            json!({ "at": ["members"], "add": "jörg X" }),
        ];
        let edits: Vec<Edit> = written.into_iter().map(|edit| serde_json::from_value(edit).unwrap()).collect();
        let touched = |edit: &Edit| Touched { path: "f".into(), places: Some(vec![edit.clone()]) };
        for a in &edits {
            for b in &edits {
                let mut reserved = Reserved::default();
                reserved.insert(&touched(a));
                assert_eq!(reserved.touches(&touched(b)), collide(a, b), "{a:?} {b:?}");
            }
        }
    }
}
