//! Files and places in files that earlier requests touch.

use std::collections::BTreeMap;

use edits::{Action, Edit, Step, collide, folded};
use serde_json::Value;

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

/// Places in one file. Entries of one list are found by their text, so that a thousand entries do not need a million comparisons.
#[derive(Debug, Default)]
struct Places {
    lists: BTreeMap<String, List>,
    others: Vec<Edit>,
}

/// Entries of one list that are named in the same way.
#[derive(Debug)]
struct List {
    /// One of the entries. Whether another place touches the list does not depend on the entry.
    one: Edit,
    /// By their names without letter case.
    entries: BTreeMap<String, Vec<Name>>,
    edits: Vec<Edit>,
}

/// Name of an entry, as JSON, and whether letter case is ignored.
#[derive(Debug, PartialEq, Eq)]
struct Name {
    text: String,
    any_case: bool,
}

impl List {
    fn has(&self, folded: &str, name: &Name) -> bool {
        let known = self.entries.get(folded).map(Vec::as_slice).unwrap_or_default();
        known.iter().any(|known| known.any_case || name.any_case || known.text == name.text)
    }
}

impl Places {
    fn touches(&self, edit: &Edit) -> bool {
        if self.others.iter().any(|other| collide(other, edit)) {
            return true;
        }
        match entry(edit) {
            Some((list, folded, name)) => {
                self.lists.iter().any(|(key, known)| if *key == list { known.has(&folded, &name) } else { collide(&known.one, edit) })
            }
            None => self.lists.values().any(|known| known.edits.iter().any(|one| collide(one, edit))),
        }
    }

    fn insert(&mut self, edit: &Edit) {
        let Some((list, folded, name)) = entry(edit) else { return self.others.push(edit.clone()) };
        let list = self.lists.entry(list).or_insert_with(|| List { one: edit.clone(), entries: BTreeMap::new(), edits: Vec::new() });
        let names = list.entries.entry(folded).or_default();
        if !names.contains(&name) {
            names.push(name);
            list.edits.push(edit.clone());
        }
    }
}

/// A key for the list and for the way in which its entries are named, and the name of this entry: without letter case, and as written.
/// `None`: only [`collide`] can compare this edit.
fn entry(edit: &Edit) -> Option<(String, String, Name)> {
    let (Action::Add { value, by } | Action::Remove { value, by }) = &edit.action else { return None };
    let is_plain = edit.document.is_none() && edit.named.is_none() && edit.at.iter().all(|step| matches!(step, Step::Key(_)));
    let name = match (by, value) {
        (Some(key), Value::Object(pairs)) => pairs.get(key)?,
        (None, Value::Object(_)) | (Some(_), _) => return None,
        (None, other) => other,
    };
    let text = name.to_string();
    let folded = name.as_str().map_or_else(|| text.clone(), |name| Value::from(folded(name)).to_string());
    is_plain.then(|| (serde_json::json!([edit.at, by]).to_string(), folded, Name { text, any_case: edit.any_case }))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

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
