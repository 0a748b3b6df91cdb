//! One version of a file, divided into the places of some edits and the rest.

use std::collections::HashSet;
use std::ops::Range;

use serde_json::{Map, Value, json};

use crate::expand::expanded;
use crate::locate::{follow, values_of};
use crate::read::items_of;
use crate::tree::{Id, Kind, Pair, Shape, Tree};
use crate::values::as_map;
use crate::{Action, Cause, Edit, Format, Step, parts, selector, syntax};

pub(super) struct Version {
    pub text: String,
    pub tree: Tree,
    /// One for each edit.
    pub sites: Vec<Site>,
    /// The nodes at the places, and the values that select the items around them.
    named: HashSet<Id>,
    parents: HashSet<Id>,
}

#[derive(Default)]
pub(super) struct Site {
    /// The lists and maps around the place that exist, from the root on.
    pub parents: Vec<Id>,
    /// The value of the key, or each occurrence of the item.
    pub nodes: Vec<Id>,
}

/// The values that take their text from another version.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Copied {
    SingleValues,
    /// Also lists, maps and block texts, with the comments inside them.
    All,
}

impl Version {
    /// Each edit has the number of its document, if this text has that document.
    pub fn read(format: Format, text: &str, edits: &[Edit]) -> Result<Self, Cause> {
        let tree = syntax::read(format, text)?;
        let mut version = Self { text: text.to_owned(), tree, sites: Vec::new(), named: HashSet::new(), parents: HashSet::new() };
        for edit in edits {
            let site = version.site(edit)?;
            version.named.extend(&site.nodes);
            version.parents.extend(&site.parents);
            version.sites.push(site);
        }
        Ok(version)
    }

    fn site(&mut self, edit: &Edit) -> Result<Site, Cause> {
        let mut site = Site::default();
        let Some(document) = edit.document.filter(|number| *number < self.tree.documents.len()) else { return Ok(site) };
        for steps in 0..=edit.at.len() {
            let (id, []) = follow(&mut self.tree, document, &edit.at[..steps])? else { return Ok(site) };
            if let (Some(Step::Item(pairs)), Some(list)) = (edit.at[..steps].last(), site.parents.last()) {
                self.name_selector(id, &selector::as_in_list(&self.tree, *list, pairs));
            }
            site.parents.push(id);
        }
        site.nodes = match edit.action {
            Action::Set(_) | Action::Unset => Vec::from_iter(site.parents.pop()),
            Action::Add { .. } | Action::Remove { .. } => items_of(&self.tree, site.parents[edit.at.len()], edit),
        };
        Ok(site)
    }

    fn name_selector(&mut self, map: Id, pairs: &Map<String, Value>) {
        self.parents.insert(map);
        for (key, value) in pairs {
            for id in values_of(&self.tree, map, key) {
                match as_map(value) {
                    Some(inner) => self.name_selector(id, inner),
                    None => drop(self.named.insert(id)),
                }
            }
        }
    }

    pub fn value(&self, edit: usize) -> Result<Option<Value>, Cause> {
        self.sites[edit].nodes.first().map(|id| expanded(&self.tree, *id)).transpose()
    }

    /// The edits that give the places the values of the other version. This version was read with `places`.
    pub fn edits_toward(&self, other: &Self, places: &[Edit]) -> Result<Vec<Edit>, Cause> {
        let mut edits = Vec::new();
        for (number, place) in places.iter().enumerate() {
            let found = self.value(number)?;
            let wanted = other.value(number)?;
            let was = Some(found.clone().filter(|value| !value.is_null()));
            let mut push = |action| edits.push(Edit { action, was: was.clone(), ..place.clone() });
            match &place.action {
                Action::Set(_) | Action::Unset => push(wanted.map_or(Action::Unset, Action::Set)),
                Action::Add { .. } | Action::Remove { .. } if found == wanted => {}
                Action::Add { value, by } | Action::Remove { value, by } => {
                    let is_beginning = value.as_object().and_then(parts::beginning).is_some();
                    let by = if is_beginning { None } else { by.clone() };
                    if let Some(found) = found {
                        push(Action::Remove { value: if is_beginning { found } else { value.clone() }, by: by.clone() });
                    }
                    if let Some(value) = wanted {
                        push(Action::Add { value, by });
                    }
                }
            }
        }
        Ok(edits)
    }

    /// What the places have, with the types that JSON lacks.
    pub fn places(&self) -> Vec<Vec<Option<Value>>> {
        self.sites.iter().map(|site| site.nodes.iter().map(|id| self.whole(*id)).collect()).collect()
    }

    /// For each place, how many entries of its list or map stand before it.
    pub fn positions(&self) -> Vec<Option<usize>> {
        let position = |site: &Site| {
            let parent = *site.parents.last()?;
            (0..).map_while(|at| self.tree.entry(parent, at)).position(|entry| site.nodes.contains(&entry.value))
        };
        self.sites.iter().map(position).collect()
    }

    /// Everything else that the file says.
    pub fn rest(&self) -> Vec<Option<Value>> {
        self.tree.documents.iter().map(|root| self.rest_of(*root)).collect()
    }

    /// `None`: the node has nothing but places.
    pub fn rest_of(&self, id: Id) -> Option<Value> {
        if self.named.contains(&id) {
            return None;
        }
        let content = self.content(id, Self::rest_of);
        if self.parents.contains(&id) && [json!(null), json!(""), json!([]), json!({})].contains(&content) {
            return None;
        }
        Some(json!([self.tree.nodes[id].tag, self.tree.nodes[id].anchor.is_some(), content]))
    }

    pub fn whole(&self, id: Id) -> Option<Value> {
        Some(json!([self.tree.nodes.get(id)?.tag, self.content(id, Self::whole)]))
    }

    fn content(&self, id: Id, inner: fn(&Self, Id) -> Option<Value>) -> Value {
        let tree = &self.tree;
        if let Some(document) = tree.embedded.get(&id) {
            return inner(self, document.root).into();
        }
        let pair = |pair: Pair| {
            let value = inner(self, pair.value)?;
            // One block is a list of one item.
            let value = if tree.blocks.contains(&pair.value) { json!([null, false, [value]]) } else { value };
            Some((self.whole(pair.key)?.to_string(), value))
        };
        match &tree.nodes[id].kind {
            Kind::Null => Value::Null,
            Kind::Text(text) => json!(text),
            Kind::Plain(text) => json!({ "plain": text }),
            Kind::Alias(_) => json!({ "alias": tree.nodes[id].place.and_then(|place| tree.text.get(place.start..place.end)) }),
            Kind::List(_) => tree.live_items(id).filter_map(|item| inner(self, item)).collect(),
            Kind::Map(_) => Value::Object(tree.live_pairs(id).filter_map(pair).collect()),
        }
    }

    /// The text, with the values at the places as the other version writes them.
    pub fn spelled_like(&self, other: &Self, copied: Copied) -> String {
        let spans = |edit: usize| {
            let of = |copied| self.span(edit, copied).zip(other.span(edit, copied));
            of(Copied::SingleValues).or_else(|| of(copied))
        };
        let mut copies: Vec<_> = (0..self.sites.len()).filter_map(spans).collect();
        copies.sort_by_key(|(own, _)| own.start);
        let mut text = String::new();
        let mut copied = 0;
        for (own, others) in copies {
            if let Some((between, value)) = self.text.get(copied..own.start).zip(other.text.get(others)) {
                text.extend([between, value]);
                copied = own.end;
            }
        }
        text + &self.text[copied..]
    }

    fn span(&self, edit: usize, copied: Copied) -> Option<Range<usize>> {
        let [id] = self.sites[edit].nodes[..] else { return None };
        let place = self.tree.nodes[id].place?;
        let is_single = self.tree.text(id).is_some() && place.start < place.end && place.shape != Shape::BlockText;
        let start = match copied {
            Copied::SingleValues if is_single => place.start,
            Copied::SingleValues => return None,
            Copied::All => place.mark,
        };
        let mark = self.text.len() - self.text.trim_start_matches(syntax::BYTE_ORDER_MARK).len();
        (start < place.end).then_some(mark + start..mark + place.end)
    }
}
