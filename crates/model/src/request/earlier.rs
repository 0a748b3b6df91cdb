//! The state of an access before a grant. It returns when a temporary grant ends, or when a grant was withdrawn too late.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::change::GrantChange;
use super::writes::{FileChange, Writes};
use crate::moment::Moment;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Earlier {
    /// A grant that gives this state. If that grant was temporary, it has its own earlier state.
    pub granted: GrantChange,
    /// [`Moment::EPOCH`]: the person had no access, and `granted` is the part of the grant that was on the branch already.
    pub expires_at: Option<Moment>,
}

impl Earlier {
    /// The state of an access with this grant and this end.
    pub fn of(granted: &GrantChange, expires_at: Option<Moment>) -> Self {
        // The earlier grant is applied again over the later one, so its files get new bases then.
        let files = granted.writes.files.iter().map(|file| FileChange { base: None, ..file.clone() }).collect();
        let earlier = expires_at.and_then(|end| granted.after(end)).cloned().map(Box::new);
        let writes = Writes { files, edits: granted.writes.edits.clone() };
        let listed = granted.listed.clone();
        Self { granted: GrantChange { listed, is_temporary: earlier.is_some(), earlier, ..GrantChange::of(writes) }, expires_at }
    }
}

impl GrantChange {
    /// The newest earlier state that has not ended at this time.
    pub fn earlier_at(&self, now: Moment) -> Option<&Earlier> {
        let mut states = std::iter::successors(self.earlier.as_deref(), |state| state.granted.earlier.as_deref());
        states.find(|state| state.expires_at.is_none_or(|end| end > now))
    }

    /// What is left after this grant, if it ends at this time. Only a temporary grant leaves something.
    pub fn after(&self, end: Moment) -> Option<&Earlier> {
        if self.is_temporary { self.earlier_at(end).or(self.by_hand()) } else { None }
    }

    /// The states that return, one after the other, if this grant ends at this time.
    pub fn all_after(&self, end: Moment) -> impl Iterator<Item = &Earlier> {
        fn next(grant: &GrantChange, end: Moment) -> Option<&Earlier> {
            grant.after(end).filter(|state| state.expires_at != Some(Moment::EPOCH))
        }
        std::iter::successors(next(self, end), |state| next(&state.granted, state.expires_at?))
    }

    pub fn last_after(&self, end: Moment) -> Option<&Earlier> {
        self.all_after(end).last()
    }

    /// The temporary state that this grant has replaced before its end.
    pub fn cut_short(&self) -> Option<&Earlier> {
        self.earlier.as_deref().filter(|state| !self.is_temporary && state.granted.is_temporary)
    }

    /// If `from` and `to` each have one file, gives the first one the path of the second, in this grant and in its earlier states.
    pub fn move_file(&mut self, from: &Self, to: &Self) {
        let ([old], [new]) = (&Vec::from_iter(from.paths())[..], &Vec::from_iter(to.paths())[..]) else { return };
        let edited = self.writes.edits.iter_mut().chain(&mut self.undo).map(|file| &mut file.path);
        for path in self.writes.files.iter_mut().map(|file| &mut file.path).chain(edited).filter(|path| path.as_str() == *old) {
            *path = (*new).to_owned();
        }
        if let Some(earlier) = &mut self.earlier {
            earlier.granted.move_file(from, to);
        }
    }

    /// Gives the person another name in this grant, and in its earlier states. `own_file`: the path of the access's own file, which stays.
    ///
    /// It leaves out an earlier state that would write the old name again, or any other file.
    pub fn rename_person(&mut self, old: &str, new: &str, own_file: Option<&str>) {
        for content in self.writes.files.iter_mut().filter_map(|file| file.content.as_mut()) {
            if let Some(renamed) = with_subject(content, old, new) {
                *content = renamed;
            }
        }

        let Some(Earlier { granted, .. }) = self.earlier.as_deref_mut() else { return };
        let can_return = match (&granted.writes.files[..], &granted.writes.edits[..]) {
            ([FileChange { path, content: Some(content), .. }], []) => {
                own_file == Some(path) && (has_subject(content, old) || !edits::folded(content).contains(&edits::folded(old)))
            }
            _ => granted.listed.is_some(),
        };
        if can_return {
            granted.rename_person(old, new, own_file);
        } else {
            self.earlier = None;
        }
    }

    /// The files and edits that were on the branch before this temporary grant, although the person had no access.
    pub fn by_hand(&self) -> Option<&Earlier> {
        let mut states = std::iter::successors(self.earlier.as_deref(), |state| state.granted.earlier.as_deref());
        states.find(|state| self.is_temporary && state.expires_at == Some(Moment::EPOCH))
    }

    /// The earlier state to which the access of this grant returns now. Attributes that only this grant gave are removed explicitly.
    pub fn restored_at(&self, now: Moment) -> Option<Earlier> {
        let mut earlier = self.earlier_at(now)?.clone();
        if let (Some(attributes), Some(given)) = (&mut earlier.granted.listed, &self.listed) {
            for name in given.keys() {
                attributes.entry(name).or_insert(Value::Null);
            }
        }
        Some(earlier)
    }
}

fn has_subject(content: &str, name: &str) -> bool {
    serde_json::from_str::<Value>(content).is_ok_and(|file| file["subject_id"] == name)
}

/// The own file of an access with another `subject_id`. All other bytes stay, also a target or an attribute with the same text.
fn with_subject(content: &str, old: &str, new: &str) -> Option<String> {
    let [old_text, new_text] = [old, new].map(|name| Value::from(name).to_string());
    let replaced_at = |(start, _): (usize, &str)| [&content[..start], &new_text, &content[start + old_text.len()..]].concat();
    content.match_indices(&old_text).map(replaced_at).find(|renamed| has_subject(renamed, new))
}
