//! Decides which open changes of a subject and target a new change replaces.

use edits::Action;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::request::{Base, Change, FileChange, FileEdit, canonical};

/// The places that a change sets, as hashes. They are short, and contain no names or values.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Footprint(Vec<Place>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Place {
    file: u64,
    place: u64,
    /// The content that the place must have before: `was`, or the base of a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    condition: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    creates: bool,
}

fn hash(value: &Value) -> u64 {
    canonical::hash(value).into_iter().take(8).fold(0, |number, byte| number << 8 | u64::from(byte))
}

impl Footprint {
    pub fn of(partition: &str, change: &Change) -> Self {
        let whole = |FileChange { path, content, base }: &FileChange| {
            let file = hash(&json!([partition, path]));
            // A file without a base is written only if it is absent.
            let base = base.clone().or(content.as_ref().map(|_| Base::Absent));
            Place { file, place: file, condition: base.map(|base| hash(&json!([file, base]))), creates: false }
        };
        let edited = |FileEdit { path, edit }: &FileEdit| {
            let file = hash(&json!([partition, path]));
            let place = match edit.action {
                Action::Set(_) | Action::Unset if edit.named.is_some() => hash(&json!([file, edit.named, edit.at])),
                Action::Set(_) | Action::Unset => hash(&json!([file, edit.document.unwrap_or_default(), edit.at])),
                // The result for a list depends on the edits before, so only an equal edit replaces such an edit.
                Action::Add { .. } | Action::Remove { .. } => hash(&json!([file, edit])),
            };
            Place { file, place, condition: edit.was.as_ref().map(|was| hash(&json!([place, was]))), creates: edit.create }
        };
        Self(change.files.iter().map(whole).chain(change.edits.iter().map(edited)).collect())
    }

    pub fn places(&self) -> usize {
        self.0.len()
    }

    /// Whether this change sets all places of the older one, and expects nothing that the older one may write.
    fn covers(&self, older: &Self) -> bool {
        let is_set = |old: &Place| self.0.iter().any(|new| new.place == old.place && (new.creates || !old.creates));
        let expects_the_same = |new: &Place| new.condition.is_none() || older.0.iter().any(|old| old.condition == new.condition);
        older.0.iter().all(is_set) && self.0.iter().all(expects_the_same)
    }

    /// Whether this change may have another result if the older one does not land before it.
    fn may_need(&self, older: &Self) -> bool {
        let needs = |own: &Place, old: &Place| own.file == old.file && (own.condition.is_some() || old.condition.is_some() || old.creates);
        self.0.iter().any(|own| older.0.iter().any(|old| needs(own, old)))
    }
}

/// For each open change, oldest first: whether the new change replaces it. `false` beside a footprint: it is in a batch, and stays.
pub fn superseded(new: &Footprint, open: &[(&Footprint, bool)]) -> Vec<bool> {
    let mut answers = vec![false; open.len()];
    let mut staying: Vec<&Footprint> = Vec::new();
    for (at, (older, is_replaceable)) in open.iter().enumerate().rev() {
        answers[at] = *is_replaceable && new.covers(older) && !staying.iter().any(|later| later.may_need(older));
        if !answers[at] {
            staying.push(older);
        }
    }
    answers
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// `a` sets the key a; `a?1` only if it was 1; `a+` also creates it; `F` replaces the file; `F?1` if it has the base 1.
    fn footprint(text: &str) -> Footprint {
        let (mut files, mut edits) = (Vec::new(), Vec::new());
        for word in text.split(' ') {
            let (name, was) = word.split_once('?').map_or((word, None), |(name, was)| (name, Some(was)));
            if name == "F" {
                files.push(json!({ "path": "f.yaml", "content": "x", "base": was.map(|was| json!({ "sha256": was })) }));
                continue;
            }
            let mut edit = json!({ "path": "f.yaml", "at": [name.trim_end_matches('+')], "set": word, "create": name.ends_with('+') });
            if let Some(was) = was {
                edit["was"] = was.into();
            }
            edits.push(edit);
        }
        Footprint::of("default", &serde_json::from_value(json!({ "files": files, "edits": edits })).unwrap())
    }

    #[test]
    fn a_change_replaces_only_changes_whose_effect_it_overwrites() {
        for (open, new, expected) in [
            (&["a", "b", "a b", "a c"][..], "a b", &[true, true, true, false][..]),
            (&["a?1"], "a", &[true]),
            (&["a?1"], "a?1", &[true]),
            (&["a?1"], "a?2", &[false]),
            (&["a"], "a?1", &[false]),
            (&["a"], "a b?1", &[false]),
            (&["a+"], "a", &[false]),
            (&["a+", "a"], "a+", &[true, true]),
            (&["a", "a?1 b"], "a", &[false, false]),
            (&["F?1"], "F?1", &[true]),
            (&["F?1"], "F?2", &[false]),
            (&["F"], "F", &[true]),
            (&["a"], "F?1", &[false]),
            (&["F?1", "a"], "F?1", &[false, false]),
        ] {
            let footprints: Vec<Footprint> = open.iter().map(|text| footprint(text)).collect();
            let replaceable: Vec<(&Footprint, bool)> = footprints.iter().map(|one| (one, true)).collect();
            assert_eq!(superseded(&footprint(new), &replaceable), expected, "{open:?}, then {new}");
        }
        assert_eq!(superseded(&footprint("a"), &[(&footprint("a"), false)]), [false]);
    }
}
