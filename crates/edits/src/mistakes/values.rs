//! Finds edits whose new value does not fit its place.

use serde_json::Value;

use super::EditSite;
use crate::images::KeyKind;
use crate::locate::values_of;
use crate::read::items_of;
use crate::sops::encrypted;
use crate::tree::Kind;
use crate::unfit::Unfit;
use crate::values::same;
use crate::{Action, Advice, Cause, describe, embedded, parts};

const BOOLEANS: [&str; 6] = ["true", "false", "yes", "no", "on", "off"];

impl EditSite<'_> {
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
    pub(super) fn loses_number(&self, key: &str, old: &str, new: &str) -> bool {
        if crate::number(old).is_none() || key.is_empty() || is_tag_or_version(key) || ends(key, "cpu") {
            return false;
        }
        let are_whole = old.parse::<i64>().is_ok() && new.parse::<i64>().is_ok();
        // Kubernetes refuses a text in the place of a number.
        if !values_of(self.tree, self.root, "apiVersion").is_empty() && are_whole {
            return true;
        }
        // Under another key, a number with a dot may be a version, as in `python: 3.9`.
        let is_number = crate::number(new).is_some() && (are_whole || ends(key, "weight ratio rate factor percent percentage threshold"));
        let is_count = ends(key, "count replicas") && !ends(key, "account");
        // A variable or a template can still give a number.
        !self.expects_number() && if is_count { !new.contains(['$', '{', '%']) } else { is_number && !KeyKind::names_build(self.at) }
    }

    /// The caller knows the old type, and so means to change it.
    pub(super) fn expects_number(&self) -> bool {
        matches!(self.edit.was, Some(Some(Value::Number(_))))
    }

    pub(super) fn wrong_result(&self) -> Option<Cause> {
        let tree = self.tree;
        let key = self.key();
        let old = self.old.and_then(|old| tree.text(old)).unwrap_or_default();
        let new = match (&self.edit.action, self.old) {
            (Action::Set(new), Some(old)) if same(tree, old, new) => return None,
            (Action::Unset, None) => return None,
            (Action::Set(new), _) => new,
            _ => return encrypted(tree, self.root, self.at, old).or_else(|| self.half_of_option()).map(Cause::Mistake),
        };
        encrypted(tree, self.root, self.at, old)
            .or_else(|| self.old_digest(&key, old, new))
            .or_else(|| self.tag_as_number(&key, new))
            .map(Cause::Mistake)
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
        Some(format!("{digest:?} beside the tag would still select the old image; set it too, or remove it {}", Advice::Unset))
    }

    /// Helm reads the number `1.10` as `1.1`.
    fn tag_as_number(&self, key: &str, new: &Value) -> Option<String> {
        let is_tag = matches!(self.tree.nodes[self.old?].kind, Kind::Text(_)) && is_tag_or_version(key);
        let is_number = new.is_number() || crate::written(new).is_some();
        let why =
            || format!("the value is a text, and the new one is a number; {}, or confirm {}", Advice::SendText, Advice::ConfirmNumber);
        (is_tag && is_number && self.edit.was.is_none()).then(why)
    }

    fn wrong_text(&self, key: &str, old: &str, new: &str) -> Option<Cause> {
        let is_plain = self.old.is_some_and(|old| matches!(self.tree.nodes[old].kind, Kind::Plain(_)));
        let is_image_key = KeyKind::of(key) == KeyKind::Image;
        let is_image = is_image_key || new.contains('/') && !new.contains("://") || old.len() > new.len() && old.starts_with(new);
        let lacks_part = new.ends_with([':', '@']) || new.contains(":@") || new.starts_with(':') && is_image_key;
        let is_only_tag = self.part.is_none() && !new.contains([':', '/']) && new.contains(|c: char| c.is_ascii_digit());
        if is_plain && is_boolean(old) && (is_boolean(new) || new == "0" || new == "1") {
            Some(Cause::Mistake(format!("the value is a boolean, and the new one is a text; {}", Advice::SendBoolean)))
        } else if is_plain && self.loses_number(key, old, new) {
            Some(Cause::Mistake(format!("the value is a number, and the new one is a text; {}", Advice::SendNumber)))
        } else if !new.contains(char::is_whitespace) && (is_image && lacks_part || new.ends_with("?ref=") || new.ends_with("@sha256:")) {
            Some(Unfit::HasEmptyPart.of(new))
        } else if self.edit.was.is_none() && is_only_tag && is_image_key && has_tag(old) && !old.starts_with(new) {
            Some(Unfit::ReplacesImage { place: describe::place(self.at) }.of(new))
        } else if self.edit.was.is_none() && old.contains('\n') && !new.contains([':', '\n']) && holds_map(old) {
            Some(Cause::Mistake(format!("the text is a YAML document; a key in it is {}.|yaml.KEY", describe::place(self.at))))
        } else {
            None
        }
    }
}

pub(super) fn ends(key: &str, words: &str) -> bool {
    words.split(' ').any(|word| key.to_lowercase().ends_with(word))
}

pub(super) fn is_tag_or_version(key: &str) -> bool {
    matches!(KeyKind::of(key), KeyKind::Tag | KeyKind::Version)
}

pub(super) fn is_boolean(text: &str) -> bool {
    BOOLEANS.contains(&text.to_lowercase().as_str())
}

fn has_tag(image: &str) -> bool {
    parts::range(image, parts::TAG).is_some()
}

fn holds_map(text: &str) -> bool {
    embedded::read(text).is_ok_and(|inner| !inner.pairs(inner.documents[0]).is_empty())
}
