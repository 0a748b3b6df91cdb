//! Finds edits of a deploy job that can be applied, but whose result nobody wants. Edits of accesses are not checked here.

use serde_json::Value;

use crate::locate::{follow, values_of};
use crate::read::items_of;
use crate::tree::{Id, Kind, Tree};
use crate::values::same;
use crate::{Action, Cause, Edit, Format, Refusal, Step, describe, distance, documents, embedded, parts, syntax};

const BOOLEANS: [&str; 6] = ["true", "false", "yes", "no", "on", "off"];
/// Shorter keys, such as `x` and `y`, all differ by one letter.
const SLIP_CHARS_MIN: usize = 3;

/// A key with such an end names a release. Its value is a text, also if the last one had only digits.
const RELEASE_KEYS: &str = "tag version image release build buildnumber build_number revision rev ref commit sha hash digest id";
/// So does each key of such a map.
const RELEASE_MAPS: &str = "tags versions images releases builds revisions";

/// For each member, the refusal of its first wrong edit. An edit that [`apply`](crate::apply) refuses may have none.
pub fn mistakes(path: &str, text: &str, members: &[&[Edit]]) -> Vec<Option<Refusal>> {
    let format = members.iter().find_map(|edits| edits.first()?.format.or_else(|| Format::of(path)));
    let mut tree = format.and_then(|format| syntax::read(format, text).ok());
    let mut refusal = |edit: &Edit, all: &[Edit]| {
        let cause = mistake(path, tree.as_mut()?, edit, all)?;
        Some(Refusal { file: path.to_owned(), place: describe::place(&edit.at), cause })
    };
    members.iter().map(|edits| edits.iter().find_map(|edit| refusal(edit, edits))).collect()
}

fn mistake(path: &str, tree: &mut Tree, edit: &Edit, all: &[Edit]) -> Option<Cause> {
    let numbers = match documents::choose(tree, edit).ok()? {
        Some(number) if may_mean_another(tree, number, edit) => return Some(documents::which(tree)),
        Some(number) => number..number + 1,
        None => 0..tree.documents.len(),
    };
    let (at, part) = parts::split(&edit.at);
    let in_document = |number: usize| {
        let parent = follow(tree, number, &at[..at.len().saturating_sub(1)]).ok()?;
        let parent = parent.1.is_empty().then_some(parent.0);
        let (last, left) = follow(tree, number, at).ok()?;
        let old = left.is_empty().then_some(last);
        let place = EditSite { tree, edit, all, at, part, root: tree.documents[number], parent, old };
        place.path_as_key(path, left).or_else(|| place.missing_key(last, left)).or_else(|| place.wrong_result())
    };
    numbers.into_iter().find_map(in_document).map(Cause::Mistake)
}

/// Whether the edit names no document, and another one could be meant. Another kind with the same name is the same service.
fn may_mean_another(tree: &mut Tree, number: usize, edit: &Edit) -> bool {
    let (None, None, Action::Set(_) | Action::Unset, [parent @ .., _]) =
        (edit.document, &edit.named, &edit.action, parts::split(&edit.at).0)
    else {
        return false;
    };
    (0..tree.documents.len()).filter(|other| *other != number).any(|other| {
        let (kind, name) = documents::identity(tree, number);
        let (other_kind, other_name) = documents::identity(tree, other);
        let is_same_kind = kind == other_kind;
        let is_same_name = name.is_some() && name == other_name;
        let is_rival = tree.count(tree.documents[other]) > 0 && (is_same_kind || !is_same_name);
        is_rival && (edit.create && is_same_kind || documents::has(tree, other, parent))
    })
}

/// The place of an edit in the file before the change.
struct EditSite<'p> {
    tree: &'p Tree,
    edit: &'p Edit,
    /// All edits of the member in this file.
    all: &'p [Edit],
    /// The steps to the whole value, and the step to its part.
    at: &'p [Step],
    part: Option<&'p str>,
    root: Id,
    parent: Option<Id>,
    old: Option<Id>,
}

impl EditSite<'_> {
    /// A command line cannot tell the file `apps/env=prod/v.yaml` from a key `apps/env` with the value `prod/v.yaml`. `path` is the edited
    /// file, and `left` are the missing steps.
    fn path_as_key(&self, path: &str, left: &[Step]) -> Option<String> {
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
        Some(format!(
            "there is no such key, and {key}={value} looks like the path of a file; name that file as \"path\", \
             or send \"was\": null if the key is right"
        ))
    }

    /// `last` is the last node on the way that exists, and `left` are the steps behind it.
    fn missing_key(&self, last: Id, left: &[Step]) -> Option<String> {
        let Step::Key(key) = left.first()? else { return None };
        let found = &self.at[..self.at.len() - left.len()];
        if matches!(&self.tree.nodes[last].kind, Kind::Text(text) if !text.is_empty()) && matches!(self.edit.action, Action::Set(_)) {
            let text = describe::place(found);
            return Some(format!("{text} is a text; a part of it is {text}.|tag, {text}.|ref or {text}.|yaml.KEY"));
        }
        let dotted = describe::place(left);
        if left.len() > 1 && self.keys(last).any(|other| other == dotted) {
            return Some(format!("the file has one key with dots there; write it with its double quotes: '{dotted:?}'"));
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
            return self.deeper_key(key).or_else(|| self.deeper_key(&key.to_lowercase()));
        };
        if let Some(sign @ ("+" | "-")) = key.strip_prefix(near) {
            return Some(format!("there is no key {key:?}; for an item of the list, write '{near}[{sign}]=TEXT'"));
        }
        Some(format!("there is no key {key:?}, but there is {near:?}; correct the key, or send \"create\" if it is right"))
    }

    /// A new `tag` beside `image.tag` would deploy nothing.
    fn deeper_key(&self, key: &str) -> Option<String> {
        // The removal of any other missing key succeeds, so that a job can run again.
        let is_of_image = self.at.len() == 1 && matches!(key, "tag" | "digest");
        if !(matches!(self.edit.action, Action::Set(_)) || is_of_image) {
            return None;
        }
        let parent = [&self.at[..self.at.len() - 1], &way_to(self.tree, self.parent?, key)?].concat();
        if self.is_edited(&parent, key) {
            return None;
        }
        let deeper = describe::place(&[parent, vec![Step::Key(key.to_owned())]].concat());
        Some(format!("there is no key {key:?}, but there is {deeper}; name that key, or send \"create\" if yours is right"))
    }

    /// A list gets no item twice. So of `--workers` and `3`, only one may be added, which changes the meaning of the arguments.
    fn half_of_option(&self) -> Option<String> {
        let list = self.old?;
        let mut following = self.all.iter().skip_while(|other| *other != self.edit).skip(1);
        let next = following.find(|other| self.is_in_document(other) && other.at == self.edit.at)?;
        let (Action::Add { value: Value::String(option), .. }, Action::Add { value, .. }) = (&self.edit.action, &next.action) else {
            return None;
        };
        let is_pair = option.starts_with('-') && !option.contains('=') && !value.as_str().is_some_and(|text| text.starts_with('-'));
        let [options, values] = [self.edit, next].map(|edit| items_of(self.tree, list, edit));
        let removes = self.all.iter().any(|other| other.at == self.edit.at && matches!(other.action, Action::Remove { .. }));
        if !is_pair || removes || options.is_empty() == values.is_empty() {
            return None;
        }
        let known = if options.is_empty() { format!("the value of {option}") } else { option.clone() };
        Some(format!("the list already has {known}, so that item would be left out; add {option}=VALUE as one item, or set the whole list"))
    }

    /// Whether a text would replace a number that is no tag or version.
    fn loses_number(&self, key: &str, old: &str, new: &str) -> bool {
        let ends = |key: &str, words: &str| words.split(' ').any(|word| key.to_lowercase().ends_with(word));
        if crate::number(old).is_none() || key.is_empty() || ends(key, "tag version cpu") {
            return false;
        }
        let are_whole = old.parse::<i64>().is_ok() && new.parse::<i64>().is_ok();
        // Kubernetes refuses a text in the place of a number.
        if !values_of(self.tree, self.root, "apiVersion").is_empty() && are_whole {
            return true;
        }
        let is_release =
            ends(key, RELEASE_KEYS) && !ends(key, "uid gid") || matches!(self.at, [.., Step::Key(map), _] if ends(map, RELEASE_MAPS));
        let knows_type = matches!(self.edit.was, Some(Some(Value::Number(_))));
        // Under another key, a number with a dot may be a version, as in `python: 3.9`.
        let is_number = crate::number(new).is_some() && (are_whole || ends(key, "weight ratio rate factor percent percentage threshold"));
        let is_count = ends(key, "count replicas") && !ends(key, "account");
        // A variable or a template can still give a number.
        !knows_type && if is_count { !new.contains(['$', '{', '%']) } else { is_number && !is_release }
    }

    fn wrong_result(&self) -> Option<String> {
        let tree = self.tree;
        let key = self.key();
        let old = self.old.and_then(|old| tree.text(old)).unwrap_or_default();
        let new = match (&self.edit.action, self.old) {
            (Action::Set(new), Some(old)) if same(tree, old, new) => return None,
            (Action::Unset, None) => return None,
            (Action::Set(new), _) => new,
            _ => return encrypted(tree, self.root, self.at, old).or_else(|| self.half_of_option()),
        };
        encrypted(tree, self.root, self.at, old)
            .or_else(|| self.old_digest(&key, old, new))
            .or_else(|| self.tag_as_number(&key, new))
            .or_else(|| self.wrong_text(&key, old, new.as_str()?))
    }

    /// A container runtime pulls by the digest, and ignores the tag.
    fn old_digest(&self, key: &str, old: &str, new: &Value) -> Option<String> {
        if self.part == Some(parts::TAG) && old.contains('@') {
            return (!new.as_str()?.contains('@')).then(|| "the image has a digest; write TAG@DIGEST, or set the whole text".to_owned());
        }
        let is_tagged = key == "image" && new.as_str().is_some_and(|new| has_tag(new) && !new.contains('@'));
        let is_tag = self.part == Some(parts::TAG) || key == "version" || is_tagged;
        let stem = if is_tag { "" } else { key.strip_suffix("tag")?.trim_start_matches("new") };
        let parent = self.parent?;
        let is_digest = |other: &&str| {
            let value = values_of(self.tree, parent, other).pop().and_then(|id| self.tree.text(id)).unwrap_or_default();
            let word = other.to_lowercase();
            matches!((word.strip_prefix(stem), value.len()), (Some("digest"), 2..) | (Some("sha"), 64..))
        };
        let digest = self.keys(parent).filter(is_digest).find(|other| !self.is_edited(&self.at[..self.at.len() - 1], other))?;
        Some(format!("{digest:?} beside the tag would still select the old image; set it too, or remove it with \"unset\""))
    }

    /// Helm reads the number `1.10` as `1.1`.
    fn tag_as_number(&self, key: &str, new: &Value) -> Option<String> {
        let is_tag = matches!(self.tree.nodes[self.old?].kind, Kind::Text(_)) && (key.ends_with("tag") || key.ends_with("version"));
        let is_number = new.is_number() || crate::written(new).is_some();
        let why = "the value is a text, and the new one is a number; write KEY=TEXT, or confirm the number with \"was\"";
        (is_tag && is_number && self.edit.was.is_none()).then(|| why.to_owned())
    }

    fn wrong_text(&self, key: &str, old: &str, new: &str) -> Option<String> {
        let is_plain = self.old.is_some_and(|old| matches!(self.tree.nodes[old].kind, Kind::Plain(_)));
        let is_boolean = |text: &str| BOOLEANS.contains(&text.to_lowercase().as_str());
        let is_image = key.ends_with("image") || new.contains('/') && !new.contains("://") || old.len() > new.len() && old.starts_with(new);
        let lacks_part = new.ends_with([':', '@']) || new.contains(":@") || new.starts_with(':') && key.ends_with("image");
        let is_only_tag = self.part.is_none() && !new.contains([':', '/']) && new.contains(|c: char| c.is_ascii_digit());
        if is_plain && is_boolean(old) && (is_boolean(new) || new == "0" || new == "1") {
            Some(format!("the value is a boolean, and {new:?} is a text; write KEY:=true or KEY:=false"))
        } else if is_plain && self.loses_number(key, old, new) {
            let number = if crate::number(new).is_some() { new } else { "NUMBER" };
            Some(format!("the value is a number, and {new:?} is a text; write KEY:={number}"))
        } else if !new.contains(char::is_whitespace) && (is_image && lacks_part || new.ends_with("?ref=") || new.ends_with("@sha256:")) {
            Some(format!("a part of {new:?} is empty; check the variable that gives it"))
        } else if self.edit.was.is_none() && is_only_tag && key.ends_with("image") && has_tag(old) && !old.starts_with(new) {
            Some(format!("{new:?} would replace the whole image; its tag is {}.|tag", describe::place(self.at)))
        } else if self.edit.was.is_none() && old.contains('\n') && !new.contains([':', '\n']) && holds_map(old) {
            Some(format!("the text is a YAML document; a key in it is {}.|yaml.KEY", describe::place(self.at)))
        } else {
            None
        }
    }

    /// The last key of the place, in lower case.
    fn key(&self) -> String {
        if let Some(Step::Key(key)) = self.at.last() { key.to_lowercase() } else { String::new() }
    }

    fn keys(&self, map: Id) -> impl Iterator<Item = &str> {
        self.tree.live_pairs(map).filter_map(move |pair| self.tree.text(pair.key))
    }

    fn is_in_document(&self, other: &Edit) -> bool {
        (other.document, &other.named) == (self.edit.document, &self.edit.named)
    }

    /// Whether the member also changes this key of the map at `parent`.
    fn is_edited(&self, parent: &[Step], key: &str) -> bool {
        let in_document = self.all.iter().filter(|other| self.is_in_document(other));
        in_document.filter_map(|other| other.at.strip_prefix(parent)).any(|below| matches!(below, [Step::Key(own)] if own == key))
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

/// Whether a text ends with the name of a file that can be edited, or with the name of the file at `path`. `#` may start a document.
fn is_like_a_file(text: &str, path: &str) -> bool {
    let name = |path: &str| path.rsplit('/').next().unwrap_or(path).to_lowercase();
    let file = name(text.rsplit_once('#').map_or(text, |(file, _)| file));
    let has_variables = text.contains(['/', '.']) && file.split('.').any(|part| matches!(part, "env" | "dockerfile" | "containerfile"));
    !text.contains("://") && (Format::of(&file).is_some() || has_variables || file == name(path))
}

fn has_tag(image: &str) -> bool {
    parts::range(image, parts::TAG).is_some()
}

fn holds_map(text: &str) -> bool {
    embedded::read(text).is_ok_and(|inner| !inner.pairs(inner.documents[0]).is_empty())
}

/// SOPS signs all values, or only the encrypted ones. It may have to encrypt a new key.
pub(crate) fn encrypted(tree: &Tree, root: Id, at: &[Step], old: &str) -> Option<String> {
    let setting = |name: &str| {
        let nested = values_of(tree, root, "sops").pop().and_then(|sops| values_of(tree, sops, name).pop());
        tree.text(nested.or_else(|| values_of(tree, root, &format!("sops_{name}")).pop())?)
    };
    let is_of_sops = matches!(at.first(), Some(Step::Key(key)) if key == "sops" || key.starts_with("sops_"));
    let is_unsigned = setting("mac_only_encrypted") == Some("true") && !matches!(old, "" | "~") && !is_of_sops;
    let is_refused = old.starts_with("ENC[") || setting("mac").is_some() && !is_unsigned;
    is_refused.then(|| "the value is encrypted, or SOPS has signed it; change the file with its own tool, and submit it whole".to_owned())
}

/// Whether these are the places of a tag and of the digest beside it, which must change together.
pub fn belong_together(a: &Edit, b: &Edit) -> bool {
    let ([parent_a @ .., Step::Key(key_a)], [parent_b @ .., Step::Key(key_b)]) = (parts::split(&a.at).0, parts::split(&b.at).0) else {
        return false;
    };
    (parent_a, a.document, &a.named) == (parent_b, b.document, &b.named) && (is_digest_of(key_a, key_b) || is_digest_of(key_b, key_a))
}

pub(crate) fn is_digest_of(tag: &str, other: &str) -> bool {
    let tag = tag.to_lowercase();
    let stem = if tag == "version" || tag == "image" { Some("") } else { tag.strip_suffix("tag") };
    stem.is_some_and(|stem| matches!(other.to_lowercase().strip_prefix(stem.trim_start_matches("new")), Some("digest" | "sha")))
}
