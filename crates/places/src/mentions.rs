//! Finds the parts of a file in which a person's name may give an access that no place reads.

use std::collections::BTreeSet;

use edits::{Action, Edit, Step, folded};
use serde_json::Value;

use crate::Places;
use crate::place::{Place, Purpose};
use crate::plan::{Removes, removal, removal_at};
use crate::scan::{Node, Scan, ScannedEntry, scan};
use crate::text::{Marks, Mode, SUBJECT, is_blank, scalar};
use crate::walk::all_words;

/// What a file has besides the entries of one person, the name among the leavers, and bare records.
///
/// A record is an item, key or file that is named after the person. A bare one has only the name and the empty lists of the places.
#[derive(Debug, Default)]
pub struct Rest {
    /// The keys and values, one on each line.
    pub words: String,
    /// The whole file is a bare record.
    pub is_bare_record: bool,
    /// An entry is the person's only in a further way to read it, such as `billing-db-ann` for `{target_key}-{subject_id}`.
    pub is_ambiguous: bool,
}

/// Whether the captured person has one of these folded names.
fn is_one_of(marks: &Marks, names: &[String]) -> bool {
    marks.get(SUBJECT).is_some_and(|name| is_name(name, names))
}

fn is_name(value: &Value, names: &[String]) -> bool {
    scalar(value).is_some_and(|name| names.contains(&folded(&name)))
}

fn own_entries<'s>(scan: &'s Scan, names: &[String]) -> Vec<&'s ScannedEntry> {
    scan.found.iter().filter(|found| !found.is_hidden && is_one_of(&found.marks, names)).collect()
}

fn own_nodes<'s>(scan: &'s Scan, names: &[String]) -> Vec<&'s Node> {
    scan.nodes.iter().map(|node| &**node).filter(|node| !node.is_hidden && is_one_of(&node.marks, names)).collect()
}

/// `keys`: those that lead from a record to the lists of the places.
fn is_bare(value: &Value, keys: &BTreeSet<&str>, names: &[String]) -> bool {
    match value {
        _ if is_name(value, names) => true,
        Value::Null => true,
        Value::String(text) => is_blank(text),
        Value::Array(items) => items.iter().all(|item| is_bare(item, keys, names)),
        Value::Object(pairs) => {
            pairs.iter().all(|(key, inner)| is_name(inner, names) || keys.contains(key.as_str()) && is_bare(inner, keys, names))
        }
        Value::Bool(_) | Value::Number(_) => false,
    }
}

fn without(path: &str, text: &str, removals: Vec<Edit>) -> String {
    let removals: Vec<Vec<Edit>> = removals.into_iter().map(|edit| vec![edit]).collect();
    edits::apply(path, Some(text), &removals).text.unwrap_or_default()
}

impl Places {
    /// Whether a place, a list of leavers or a record has this file.
    pub fn reads(&self, path: &str) -> bool {
        self.all.iter().any(|place| {
            let all = place.path.matches(path, &Marks::new(), Mode::Path);
            all.iter().any(|marks| !place.target.fill(marks).is_ok_and(|target| place.is_excepted(&target)))
        })
    }

    /// What stays of a file without the person who has these folded names.
    pub fn rest_without(&self, path: &str, text: &str, names: &[String]) -> Rest {
        let before = scan(self, path, Ok(text));
        let Some(format) = before.matches.first().map(|(first, _)| self.all[*first].format) else { return Rest::default() };
        let entries = own_entries(&before, names).into_iter().filter(|found| self.all[found.node.place].purpose != Purpose::Records);
        let removals: Vec<Edit> = entries.filter_map(|found| removal(&self.all[found.node.place], found, Removes::AnyAttributes)).collect();
        let emptied = without(path, text, removals);
        let after = if emptied == text { before } else { scan(self, path, Ok(emptied.as_str())) };
        let is_access = |found: &ScannedEntry| self.all[found.node.place].purpose == Purpose::Accesses;
        let is_ambiguous = after.found.iter().any(|found| found.is_hidden && is_access(found) && is_one_of(&found.marks, names));

        let keys = self.keys_of_lists(&after, names);
        if let Some(place) = self.place_of_own_file(path, names)
            && let Ok(documents) = edits::documents_as_written(path, &emptied, place.format)
            && documents.iter().all(|document| is_bare(document, &keys, names))
        {
            return Rest { words: String::new(), is_bare_record: true, is_ambiguous };
        }
        let rest = without(path, &emptied, self.removals_of_bare_records(&after, &emptied, &keys, names).unwrap_or_default());
        let mut words = String::new();
        match edits::documents_as_written(path, &rest, format) {
            Ok(documents) => documents.iter().for_each(|document| all_words(document, &mut words)),
            Err(_) => words = rest,
        }
        Rest { words, is_bare_record: false, is_ambiguous }
    }

    /// Only the first way to read a path counts, as for the entries.
    fn place_of_own_file(&self, path: &str, names: &[String]) -> Option<&Place> {
        self.all.iter().find(|place| {
            let all = place.path.matches(path, &Marks::new(), Mode::Path);
            all.first()
                .is_some_and(|marks| is_one_of(marks, names) && !place.target.fill(marks).is_ok_and(|target| place.is_excepted(&target)))
        })
    }

    /// The keys that lead from the person's records to the lists of the places.
    fn keys_of_lists<'s>(&self, scan: &'s Scan, names: &[String]) -> BTreeSet<&'s str> {
        let mut keys = BTreeSet::new();
        for node in own_nodes(scan, names) {
            for step in node.at.iter().skip(self.all[node.place].steps_to_person(node).unwrap_or_default()) {
                if let Step::Key(key) = step {
                    keys.insert(key.as_str());
                }
            }
        }
        keys
    }

    /// The edits that remove the items and keys that are named after the person. `None`: one of them is not bare.
    fn removals_of_bare_records(&self, scan: &Scan, text: &str, keys: &BTreeSet<&str>, names: &[String]) -> Option<Vec<Edit>> {
        let mut removals = Vec::new();
        for found in own_entries(scan, names).into_iter().filter(|found| self.all[found.node.place].purpose == Purpose::Records) {
            if !is_bare(&found.item, keys, names) {
                return None;
            }
            removals.extend(removal(&self.all[found.node.place], found, Removes::AnyAttributes));
        }
        for node in own_nodes(scan, names) {
            let place = &self.all[node.place];
            let Some(steps) = place.steps_to_person(node) else { continue };
            let whole = place.edit(node.document, node.at[..steps].to_vec(), Action::Unset);
            let record = edits::value_at(&node.path, text, &whole).ok().flatten()?;
            if !is_bare(&record, keys, names) {
                return None;
            }
            removals.push(removal_at(place, node, steps));
        }
        Some(removals)
    }
}
