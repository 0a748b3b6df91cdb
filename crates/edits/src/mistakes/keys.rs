//! Finds edits that name another key than the one that was meant.

use serde_json::{Map, Value};

use super::EditSite;
use crate::locate::values_of;
use crate::tree::{Id, Kind, Tree};
use crate::unfit::Unfit;
use crate::{Action, Advice, Cause, Edit, Format, Step, describe, distance, parts};

/// Shorter keys, such as `x` and `y`, all differ by one letter.
const SLIP_CHARS_MIN: usize = 3;
/// The keys that name an item. The value of another key could be a secret.
const NAMING_KEYS: [&str; 6] = ["name", "alias", "chart", "kind", "newName", "metadata.name"];
/// Most items that one refusal names.
const ITEMS_MAX: usize = 10;

impl EditSite<'_> {
    /// A command line cannot tell the file `apps/env=prod/v.yaml` from a key `apps/env` with the value `prod/v.yaml`. `path` is the edited
    /// file, and `left` are the missing steps.
    pub(super) fn path_as_key(&self, path: &str, left: &[Step]) -> Option<Cause> {
        let Action::Set(Value::String(value)) = &self.edit.action else { return None };
        let is_new_at_root = !left.is_empty() && left.len() == self.at.len();
        // A command line splits KEY at each dot, so a key that still has a dot was quoted on purpose.
        let is_unquoted = left.iter().all(|step| matches!(step, Step::Key(key) if !key.contains('.')));
        if !is_new_at_root || !is_unquoted || self.edit.was.is_some() || !is_like_a_file(value, path) {
            return None;
        }
        let key = describe::place(left);
        let has_unusual_slash = key.contains('/') && !self.keys(self.root).any(|other| other.contains('/'));
        if !has_unusual_slash && !path.starts_with(&format!("{key}=")) {
            return None;
        }
        Some(Unfit::LikePath { key }.of(value.as_str()))
    }

    /// `last` is the last node on the way that exists, and `left` are the steps behind it.
    pub(super) fn missing_key(&self, last: Id, left: &[Step]) -> Option<String> {
        let found = &self.at[..self.at.len() - left.len()];
        let key = match left.first()? {
            Step::Key(key) => key,
            Step::Item(pairs) => return self.missing_item(last, found, pairs),
        };
        if matches!(&self.tree.nodes[last].kind, Kind::Text(text) if !text.is_empty()) && matches!(self.edit.action, Action::Set(_)) {
            let text = describe::place(found);
            return Some(format!("{text} is a text; a part of it is {text}.|tag, {text}.|ref or {text}.|yaml.KEY"));
        }
        let dotted = describe::place(left);
        if left.len() > 1 && self.keys(last).any(|other| other == dotted) {
            return Some(format!("the file has one key with dots there; {}: {dotted:?}", Advice::NameOneStep));
        }
        let is_near = |other: &&str| {
            let is_alike = key.len().abs_diff(other.len()) <= 2 && key.len().max(other.len()) >= SLIP_CHARS_MIN;
            is_alike && distance(&key.to_lowercase(), &other.to_lowercase()) <= 1 || key.split('|').next() == Some(*other)
        };
        let is_meant = self.edit.create || self.edit.was == Some(None);
        if is_meant {
            return None;
        }
        let Some(near) = self.keys(last).filter(is_near).find(|other| !self.is_edited(found, other)) else {
            let deeper = self.deeper_key(key).or_else(|| self.deeper_key(&key.to_lowercase()));
            return deeper.or_else(|| self.joined_keys(key)).or_else(|| self.steps_as_key(found, key));
        };
        if matches!(key.strip_prefix(near), Some("+" | "-")) {
            return Some(format!("there is no key {key:?}; for an item of the list {near:?}, {}", Advice::EditList));
        }
        Some(format!("there is no key {key:?}, but there is {near:?}; correct the key, or {} if it is right", Advice::Create))
    }

    /// Names the items that the list has. A new item with a mistyped name would deploy nothing.
    fn missing_item(&self, list: Id, found: &[Step], pairs: &Map<String, Value>) -> Option<String> {
        let only_removes = matches!(self.edit.action, Action::Unset | Action::Remove { .. });
        let item = &self.at[..=found.len()];
        let may_add_item = |other: &Edit| other.at == found || other.create && other.at.starts_with(item);
        let is_added = self.members.iter().any(|edits| edits.iter().any(may_add_item));
        if only_removes || is_added || parts::beginning(pairs).is_some() {
            return None;
        }

        let key = NAMING_KEYS.into_iter().find(|key| pairs.contains_key(*key)).unwrap_or("name");
        let name_of = |item: Id| {
            let value = key.split('.').try_fold(item, |map, step| values_of(self.tree, map, step).pop())?;
            self.tree.text(value)
        };
        let mut names: Vec<&str> = self.tree.live_items(list).filter_map(name_of).collect();
        if names.is_empty() {
            return None;
        }

        let typed = pairs.values().find_map(Value::as_str).unwrap_or_default();
        names.sort_by_cached_key(|name| (!name.contains(typed) && !typed.contains(*name), distance(name, typed)));
        let selector = |name: &&str| describe::place(&[Step::Item(Map::from_iter([(key.to_owned(), Value::from(*name))]))]);
        let mut items = names.iter().take(ITEMS_MAX).map(selector).collect::<Vec<_>>().join(", ");
        if names.len() > ITEMS_MAX {
            items += &format!(" and {} more", names.len() - ITEMS_MAX);
        }

        let missing = describe::place(item);
        Some(format!("{missing} does not exist, but the list has {items}; name one of them, or {} for a new item", Advice::Create))
    }

    /// A new `tag` beside `image.tag` would deploy nothing.
    fn deeper_key(&self, key: &str) -> Option<String> {
        // The removal of any other missing key succeeds, so that a job can run again.
        let is_of_image = self.at.len() == 1 && matches!(key, "tag" | "digest");
        if !(matches!(self.edit.action, Action::Set(_)) || is_of_image) {
            return None;
        }
        self.meant_key(key, &way_to(self.tree, self.parent?, key)?, key)
    }

    /// Finds `/image/tag` or `imageTag` beside `image.tag`. Other joined words can be keys of their own, such as `serviceAccountName`.
    fn joined_keys(&self, key: &str) -> Option<String> {
        let is_pointer = key.contains('/') && !self.keys(self.parent?).any(|other| other.contains('/'));
        let may_be_joined = is_pointer || letters(key).ends_with("imagetag");
        if !may_be_joined || !matches!(self.edit.action, Action::Set(_)) {
            return None;
        }

        let way = way_with_letters(self.tree, self.parent?, &letters(key))?;
        let [above @ .., Step::Key(meant)] = &way[..] else { return None };
        self.meant_key(key, above, meant)
    }

    /// Finds a path in the form of the command line that was sent as one step, such as `image.tag` or `images[0].newTag`.
    fn steps_as_key(&self, found: &[Step], key: &str) -> Option<String> {
        if !key.contains(['.', '[']) || matches!(self.edit.action, Action::Unset) {
            return None;
        }

        let keys: Vec<&str> = key.split('[').next()?.split('.').collect();
        let node = keys.iter().try_fold(self.parent?, |map, step| values_of(self.tree, map, step).pop())?;
        let mut meant: Vec<Step> = found.iter().cloned().chain(keys.iter().map(|step| Step::Key((*step).to_owned()))).collect();
        if self.is_edited(&meant[..meant.len() - 1], keys.last()?) {
            return None;
        }

        let mut advice = "give each step on its own";
        if key.contains('[') {
            // `celery[redis]` beside `celery` is a key of its own.
            let Kind::List(_) = self.tree.nodes[node].kind else { return None };
            meant.push(Step::Item(Map::from_iter([("KEY".to_owned(), Value::from("VALUE"))])));
            advice = "select the item in a step of its own";
        }
        let steps = Value::from_iter(meant);
        Some(format!("there is no key {key:?}; {advice}, as in {steps}, or {} if your key is right", Advice::Create))
    }

    /// Names the key `meant`, unless the member changes that one too. `way` leads from the map of the missing `key` to the map of `meant`.
    fn meant_key(&self, key: &str, way: &[Step], meant: &str) -> Option<String> {
        let parent = [&self.at[..self.at.len() - 1], way].concat();
        if self.is_edited(&parent, meant) {
            return None;
        }
        let deeper = describe::place(&[parent, vec![Step::Key(meant.to_owned())]].concat());
        Some(format!("there is no key {key:?}, but there is {deeper}; name that key, or {} if yours is right", Advice::Create))
    }
}

/// The fewest steps from a node to a map with this key.
fn way_to(tree: &Tree, id: Id, key: &str) -> Option<Vec<Step>> {
    if !values_of(tree, id, key).is_empty() {
        return Some(Vec::new());
    }
    // Another pair than the name could be a secret.
    let selector = |item: Id| {
        let name = values_of(tree, item, "name").pop().and_then(|name| tree.text(name));
        let (key, value) = name.map_or(("KEY", "VALUE"), |name| ("name", name));
        Step::Item([(key.to_owned(), value.into())].into_iter().collect())
    };
    let pairs = tree.live_pairs(id).filter_map(|pair| Some((Step::Key(tree.text(pair.key)?.to_owned()), pair.value)));
    let children = pairs.chain(tree.live_items(id).map(|item| (selector(item), item)));
    children.filter_map(|(step, child)| Some([vec![step], way_to(tree, child, key)?].concat())).min_by_key(Vec::len)
}

/// The path of keys below a node that spells `wanted`. Case and separators do not count.
fn way_with_letters(tree: &Tree, id: Id, wanted: &str) -> Option<Vec<Step>> {
    if wanted.is_empty() {
        return Some(Vec::new());
    }

    tree.live_pairs(id).find_map(|pair| {
        let key = tree.text(pair.key)?;
        let below = way_with_letters(tree, pair.value, wanted.strip_prefix(&letters(key))?)?;
        Some([vec![Step::Key(key.to_owned())], below].concat())
    })
}

/// A key in lower case, without the characters that separate its words.
fn letters(key: &str) -> String {
    key.to_lowercase().replace(['/', ':', '_', '-'], "")
}

/// Whether a text ends with the name of a file that can be edited, or with the name of the file at `path`. `#` may start a document.
fn is_like_a_file(text: &str, path: &str) -> bool {
    let name = |path: &str| path.rsplit('/').next().unwrap_or(path).to_lowercase();
    let file = name(text.rsplit_once('#').map_or(text, |(file, _)| file));
    let has_variables = text.contains(['/', '.']) && file.split('.').any(|part| matches!(part, "env" | "dockerfile" | "containerfile"));
    !text.contains("://") && (Format::of(&file).is_some() || has_variables || file == name(path))
}
