//! The edits for one wish, and the parts that grants and revokes share.

use std::collections::{BTreeMap, BTreeSet};

use edits::{Action, Edit, Step, folded};

use crate::offer::missing;
use crate::place::{Place, Shape};
use crate::scan::{Node, ScannedEntry, location};
use crate::sources::new_path;
use crate::survey::{Survey, WishKind};
use crate::text::Marks;
use crate::{Access, Outcome, Wish};

/// Stands for what all accesses of a person share, such as the record.
pub(crate) const PERSON: &str = "";

/// What the edit that removes an entry may match.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Removes {
    /// Only items with the attributes of this entry.
    SameAttributes,
    /// The edit may name only the person. Then it also removes the person's entries with other attributes.
    AnyAttributes,
}

#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub outcome: Outcome,
    /// The folded targets whose entries of this person the plan depends on, and those that it changes.
    pub reads: BTreeSet<String>,
    pub writes: BTreeSet<String>,
    /// Folded targets for which nobody can plan until the files are read again.
    pub closes: BTreeSet<String>,
    /// How the sizes of lists and maps change, by [`container`].
    pub growth: BTreeMap<String, isize>,
    /// The number of the person's accesses that end.
    pub ended: usize,
}

/// A key for the list or map after this number of steps of a node.
pub(crate) fn container(node: &Node, steps: usize) -> String {
    format!("{} {}", node.path, location(node.document, &node.at[..steps], None))
}

impl Plan {
    pub fn push(&mut self, path: &str, edit: Edit) {
        let edits = self.outcome.edits.entry(path.to_owned()).or_default();
        if !edits.contains(&edit) {
            edits.push(edit);
        }
    }

    /// Notes that the list at a node gets or loses an entry of this target.
    pub fn changes(&mut self, node: &Node, target: &str, growth: isize) {
        *self.growth.entry(container(node, node.at.len())).or_default() += growth;
        self.writes.insert(folded(target));
        if node.is_fragile {
            self.writes.insert(PERSON.to_owned());
            self.closes.insert(folded(target));
        }
    }

    /// Removes an entry, or deletes an own file.
    pub fn remove(&mut self, place: &Place, found: &ScannedEntry, removes: Removes) {
        match removal(place, found, removes) {
            Some(edit) => self.push(&found.node.path, edit),
            None => drop(self.outcome.edits.insert(found.node.path.to_string(), Vec::new())),
        }
    }
}

/// The edit that removes an entry. `None`: the entry is an own file.
pub(crate) fn removal(place: &Place, found: &ScannedEntry, removes: Removes) -> Option<Edit> {
    let ScannedEntry { node, item, .. } = found;
    let form = &place.forms()[found.form];
    let edit = match (&place.shape, &found.key) {
        (Shape::File, _) => return None,
        (_, Some(key)) => place.edit(node.document, below(&node.at, key), Action::Unset),
        _ if form.pairs().is_empty() => place.edit(node.document, node.at.clone(), Action::Remove { value: item.clone(), by: None }),
        _ => {
            // A fixed pair, such as `kind: User`, separates the entry from other items with the same name.
            let is_named = place.template.is_some() || form.pairs().iter().all(|(_, form)| form.captures().next().is_some());
            let by = form.by().filter(|key| removes == Removes::AnyAttributes && is_named && !item[key].is_object()).map(str::to_owned);
            place.edit(node.document, node.at.clone(), Action::Remove { value: form.pairs_of(item).into(), by })
        }
    };
    Some(edit)
}

/// The edit that removes the key or item which this number of steps of a node leads to.
pub(crate) fn removal_at(place: &Place, node: &Node, steps: usize) -> Edit {
    match &node.at[steps - 1] {
        Step::Key(_) => place.edit(node.document, node.at[..steps].to_vec(), Action::Unset),
        Step::Item(pairs) => {
            place.edit(node.document, node.at[..steps - 1].to_vec(), Action::Remove { value: pairs.clone().into(), by: None })
        }
    }
}

pub(crate) fn below(at: &[Step], key: &str) -> Vec<Step> {
    at.iter().cloned().chain([Step::Key(key.to_owned())]).collect()
}

/// The file and the document of leavers or records, for an entry at a node.
pub(crate) fn file_beside(beside: &Place, node: &Node, marks: &Marks) -> Result<(String, Option<usize>), String> {
    if !beside.has_own_path {
        return Ok((node.path.to_string(), node.document));
    }
    new_path(beside, marks).map(|path| (path, None)).ok_or_else(|| format!("{} is no valid path", beside.path.show(marks)))
}

/// The `at` of leavers or records. The steps that it shares with its place are those of the node.
pub(crate) fn at_beside(beside: &Place, place: &Place, node: &Node, marks: &Marks) -> Result<Vec<Step>, String> {
    let shared = if beside.has_own_path { 0 } else { beside.at.iter().zip(&place.at).take_while(|(a, b)| a == b).count() };
    let shared = shared.min(node.ends.len());
    let start = node.at[..shared.checked_sub(1).map_or(0, |last| node.ends[last])].iter().cloned().map(Ok);
    start.chain(beside.at[shared..].iter().map(|way| way.fill(marks).map_err(|name| missing(&name, marks)))).collect()
}

impl Survey<'_> {
    /// Whether the files have the result of a wish.
    pub fn holds(&self, wish: &Wish) -> Result<(), String> {
        let Some(attributes) = &wish.attributes else {
            self.check_is_read(&wish.access)?;
            if let Some(found) = self.with_dependents(&wish.access).values().flatten().next() {
                return Err(format!("{} still has an entry of {:?}", shown(&found.node), found.access.subject));
            }
            let obstacle = if wish.skips_unreadable { None } else { self.obstacle(&wish.access, WishKind::Revoke) };
            return obstacle.map_or(Ok(()), |problem| Err(hidden(&problem.sentence, &wish.access)));
        };
        self.has_grant(&wish.access, attributes)
    }
}

/// A location for people to read.
pub(crate) fn shown(node: &Node) -> String {
    if node.at.is_empty() { node.path.to_string() } else { format!("{}: {}", node.path, edits::place(&node.at)) }
}

pub(crate) fn hidden(problem: &str, access: &Access) -> String {
    format!("{problem}; this may hide an entry of {:?}, so a maintainer must repair it or change the entry by hand", access.subject)
}
