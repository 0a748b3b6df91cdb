//! Compares the texts of two files. Equal lines are not enough for a move, because files from one template have them too.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use edits::images::{ImageRef, KeyKind};
use serde_json::Value;

use super::{Member, is_same_service};
use crate::paths::file_name;
use crate::state::MoveEvidence;

/// The share of equal lines, in thousandths, from which two texts are similar. Git uses the same number.
const SIMILAR_SHARE: usize = 500;
/// The same for two files that have nothing else in common.
const SIMILAR_SHARE_OF_STRANGERS: usize = 600;
/// So many lines of a text are compared, and the values of so many keys.
const LINES_MAX: usize = 300;
const KEYS_MAX: usize = 2_000;
/// The keys that name a service.
const NAME_KEYS: [&str; 4] = ["name", "nameoverride", "fullnameoverride", "releasename"];

/// The hashes of the values of each key. All items of a list share their keys.
type Values = BTreeMap<u64, BTreeSet<u64>>;

/// What a comparison needs of a file. It is much smaller than the text.
#[derive(Debug, Default)]
pub struct Outline {
    lines: BTreeSet<u64>,
    is_parsed: bool,
    members: BTreeSet<Member>,
    has_version: bool,
    images: BTreeSet<String>,
    charts: BTreeSet<String>,
    tags: BTreeSet<u64>,
    names: Values,
    /// All texts except images, tags and versions.
    texts: Values,
}

impl Outline {
    /// `members`: those who have an access by this file.
    pub fn of(path: &str, text: &str, members: BTreeSet<Member>) -> Self {
        let lines = text.lines().map(str::trim).filter(|line| line.contains(char::is_alphanumeric));
        let mut outline = Self { lines: lines.take(LINES_MAX).map(hash).collect(), members, ..Self::default() };

        for document in edits::documents_as_written(path, text, None).unwrap_or_default() {
            outline.is_parsed = true;
            outline.add(&document, &mut Vec::new());
        }
        outline
    }

    fn add(&mut self, node: &Value, keys: &mut Vec<String>) {
        match node {
            Value::Object(map) => {
                for (key, value) in map {
                    keys.push(key.to_lowercase());
                    self.add(value, keys);
                    keys.pop();
                }
                if let (Some(repository), true) = (node["repository"].as_str(), map.contains_key("tag")) {
                    self.add_image(repository);
                }
            }
            Value::Array(items) => items.iter().for_each(|item| self.add(item, keys)),
            Value::String(text) => {
                self.note_version(text, keys);
                self.add_text(text, keys);
            }
            Value::Number(number) => self.note_version(&number.to_string(), keys),
            Value::Null | Value::Bool(_) => {}
        }
    }

    fn note_version(&mut self, value: &str, keys: &[String]) {
        let names_version = |key: &String| {
            let kind = KeyKind::of(key.trim_end_matches('s'));
            matches!(kind, KeyKind::Tag | KeyKind::Digest | KeyKind::Version | KeyKind::Revision | KeyKind::Sha)
        };
        // Each Kubernetes object has an `apiVersion`.
        let is_version = keys.iter().any(|key| key != "apiversion" && names_version(key));
        self.has_version |= is_version && !value.is_empty() && value != "latest";
    }

    fn add_text(&mut self, text: &str, keys: &[String]) {
        let mut upwards = keys.iter().rev().map(String::as_str);
        let key = upwards.next().unwrap_or_default();
        let parent = upwards.next().unwrap_or_default();

        let is_image = |key: &str| key.ends_with("image") || key.ends_with("images");
        let of_image = key.strip_suffix("repository").or_else(|| key.strip_suffix("repo")).or_else(|| key.strip_suffix("name"));
        let names_image = of_image.is_some_and(|start| is_image(parent) || is_image(start.trim_end_matches(['_', '-'])));
        let is_version = matches!(KeyKind::of(key), KeyKind::Version | KeyKind::Revision | KeyKind::Sha);
        let is_number_or_switch = text.parse::<f64>().is_ok() || text.parse::<bool>().is_ok();

        if is_image(key) || names_image {
            self.add_image(text);
        } else if key == "chart" || key == "name" && matches!(parent, "chart" | "dependencies" | "helmcharts") {
            self.charts.insert(text.to_owned());
        } else if matches!(KeyKind::of(key), KeyKind::Tag | KeyKind::Digest) {
            if !text.is_empty() && text != "latest" {
                self.tags.insert(hash(text));
            }
        } else if !is_version && !is_number_or_switch && self.texts.len() < KEYS_MAX {
            self.texts.entry(hash(keys)).or_default().insert(hash(text));
            if NAME_KEYS.contains(&key) && matches!(parent, "" | "metadata" | "spec") {
                self.names.entry(hash(keys)).or_default().insert(hash(text));
            }
        }
    }

    /// An image stays the same one in another registry.
    fn add_image(&mut self, reference: &str) {
        let image = ImageRef::of(reference);
        let (name, tag) = (image.repository(), image.tag().unwrap_or("latest"));

        if !name.is_empty() {
            self.images.insert(name.to_owned());
        }
        if tag != "latest" {
            self.tags.insert(hash(tag));
        }
    }

    /// Other files can be equal by chance, such as two teams without members.
    pub fn has_entries_or_versions(&self) -> bool {
        !self.members.is_empty() || !self.images.is_empty() || self.has_version
    }

    pub fn persons(&self) -> BTreeSet<&str> {
        self.members.iter().map(|member| member.person.as_str()).collect()
    }

    /// The share of equal lines, in thousandths.
    pub(super) fn share(&self, other: &Self) -> usize {
        share(&self.lines, &other.lines)
    }

    pub fn is_like(&self, other: &Self) -> bool {
        self.share(other) >= SIMILAR_SHARE
    }

    /// Whether the `added` file continues this text at least as well as the `present` file at its path.
    pub fn may_have_become(&self, added: &Self, present: &Self) -> bool {
        self.is_like(added) && self.share(added) >= self.share(present)
    }

    /// Whether `new` is for another image, another chart or mostly other persons.
    pub fn is_other_than(&self, new: &Self) -> bool {
        let is_other_team = !self.members.is_empty() && new.is_parsed && !self.shares_most_persons(new);
        is_other_team || self.has_other_image(new)
    }

    fn shares_most_persons(&self, new: &Self) -> bool {
        share(&self.persons(), &new.persons()) > SIMILAR_SHARE
    }

    fn has_other_image(&self, new: &Self) -> bool {
        is_replaced(&self.images, &new.images) || is_replaced(&self.charts, &new.charts)
    }

    /// What speaks for or against a move of this file at `from` to `new` at `to`. `None`: their texts are not similar.
    pub fn evidence(&self, new: &Self, from: &str, to: &str) -> Option<MoveEvidence> {
        // One line can have all persons of a team, so its lines say nothing.
        let is_like_team = self.shares_most_persons(new);
        let has_same_team = is_like_team && self.persons().intersection(&new.persons()).count() > 1;

        let has_same_name = file_name(from) == file_name(to);
        let is_related = has_same_name || is_like_team || self.has_same_images(new);
        let needed = if is_related { SIMILAR_SHARE } else { SIMILAR_SHARE_OF_STRANGERS };

        (has_same_team || self.share(new) >= needed).then(|| self.compare_values(new, from, to))
    }

    /// Two services can run one image. Many run one chart, so a chart proves nothing.
    fn has_same_images(&self, new: &Self) -> bool {
        !self.images.is_empty() && self.images == new.images && !has_replaced(&self.names, &new.names)
    }

    fn compare_values(&self, new: &Self, from: &str, to: &str) -> MoveEvidence {
        if self.has_other_image(new) {
            return MoveEvidence::OtherImage;
        }

        if !self.members.is_empty() && !new.members.is_empty() {
            // One person often leads several teams.
            let may_be_other = self.persons().len() == 1 && has_replaced(&self.texts, &new.texts);
            let is_same_team = self.members.is_subset(&new.members) && self.shares_most_persons(new) && !may_be_other;
            return if is_same_team { MoveEvidence::SamePersons } else { MoveEvidence::SimilarLines };
        }

        if self.has_same_images(new) {
            return MoveEvidence::SameImages;
        }
        if !self.tags.is_empty() && self.tags == new.tags && !has_replaced(&self.names, &new.names) {
            return MoveEvidence::SameTags;
        }

        let keeps_texts = self.is_parsed && new.is_parsed && !has_replaced(&self.texts, &new.texts);
        let keeps_name = self.has_version && !self.names.is_empty() && self.names == new.names;
        if keeps_texts && (keeps_name || is_same_service(from, to)) { MoveEvidence::SameTexts } else { MoveEvidence::SimilarLines }
    }
}

/// Whether one thing has gone and another has come. A thing that is only added or only removed is an ordinary edit.
fn is_replaced<T: Ord>(old: &BTreeSet<T>, new: &BTreeSet<T>) -> bool {
    !old.is_subset(new) && !new.is_subset(old)
}

fn has_replaced(old: &Values, new: &Values) -> bool {
    old.iter().any(|(key, before)| new.get(key).is_some_and(|after| is_replaced(before, after)))
}

fn share<T: Ord>(one: &BTreeSet<T>, other: &BTreeSet<T>) -> usize {
    2_000 * one.intersection(other).count() / (one.len() + other.len()).max(1)
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEMPLATE: &str = "replicas: 2\nport: 80\nprobe: /health\ncpu: 100m\nmemory: 64Mi\nzone: eu\n";

    #[test]
    fn files_from_one_template_are_told_apart() {
        use MoveEvidence::{OtherImage, SameImages, SameTags, SameTexts, SimilarLines};
        for (old, new, expected) in [
            ("image: {repository: fax, tag: v8}", "image: {repository: chat, tag: v8}", OtherImage),
            ("image: reg.io/fax/app:v8\nproxy: {image: envoy}", "image: reg.io/chat/app:v1\nproxy: {image: envoy}", OtherImage),
            ("images: [{name: app, newName: fax}]", "images: [{name: app, newName: chat}]", OtherImage),
            ("spec: {chart: fax, version: 1}", "spec: {chart: chat, version: 1}", OtherImage),
            ("image: {repository: fax, tag: v8}\nhost: a", "image: {repository: fax, tag: v9}\nhost: b", SameImages),
            ("image: old.io/fax:v8", "image: new.io:5000/fax:v9", SameImages),
            ("image: nginx:v8\nnameOverride: fax", "image: nginx:v1\nnameOverride: chat", SimilarLines),
            ("image: nginx:v8\nnameOverride: fax", "image: nginx:v8\nnameOverride: chat", SimilarLines),
            ("imageTag: v8\nhost: fax", "imageTag: v8\nhost: telefax", SameTags),
            ("imageTag: latest\nhost: fax", "imageTag: latest\nhost: chat", SimilarLines),
            ("imageTag: v8\nname: fax", "imageTag: v9\nname: fax\nteam: a", SameTexts),
            ("imageTag: v8\nhost: fax", "imageTag: v9\nhost: fax", SimilarLines),
            ("image: {tag: fax-812}", "image: {tag: chat-1}", SimilarLines),
            ("imageTag: v8\nhost: fax", "imageTag: v1\nhost: chat", SimilarLines),
            ("chart: app\nversion: 1\nname: fax", "chart: app\nversion: 1\nname: chat", SimilarLines),
            ("imagePullSecrets: [{name: a}]\nhost: fax", "imagePullSecrets: [{name: a}]\nhost: chat", SimilarLines),
        ] {
            let outline = |text: &str| Outline::of("values.yaml", &format!("{TEMPLATE}{text}\n"), BTreeSet::new());
            assert_eq!(outline(old).evidence(&outline(new), "fax/values.yaml", "chat/values.yaml"), Some(expected), "{old} to {new}");
        }
    }

    #[test]
    fn a_team_of_one_person_also_needs_its_texts() {
        let lead = || BTreeSet::from([Member { person: "ann".into(), role: "admin".into() }]);
        let team = |about: &str| Outline::of("team.yaml", &format!("{TEMPLATE}about: {about}\n"), lead());
        let evidence = |about| team("Marketing").evidence(&team(about), "ads.yaml", "vault.yaml");

        assert_eq!(evidence("Marketing # renamed"), Some(MoveEvidence::SamePersons));
        assert_eq!(evidence("Secrets"), Some(MoveEvidence::SimilarLines));
    }

    #[test]
    fn an_edited_team_needs_its_persons_with_the_same_roles() {
        use MoveEvidence::{SamePersons, SimilarLines};
        let member = |entry: &str| entry.split_once(':').map(|(person, role)| Member { person: person.into(), role: role.into() });
        let team = |entries: &str| Outline::of("team.yaml", TEMPLATE, entries.split(' ').filter_map(member).collect());

        for (new, expected) in [
            ("ann:admin ben:reader cy:reader eve:admin", SamePersons),
            ("ann:admin ben:reader cy:admin", SimilarLines),
            ("ann:admin ben:reader", SimilarLines),
            ("ann:admin dan:reader eve:reader", SimilarLines),
        ] {
            assert_eq!(team("ann:admin ben:reader cy:reader").evidence(&team(new), "a.yaml", "b.yaml"), Some(expected), "{new}");
        }
    }

    #[test]
    fn a_file_needs_an_entry_or_a_version_to_prove_a_move() {
        for (text, expected) in [
            ("members: {}", false),
            ("apiVersion: v1\nreplicas: 2", false),
            ("image: {tag: latest}", false),
            ("image: {tag: 812}", true),
            ("image: fax", true),
            ("versions: {cart: 1.2.0}", true),
        ] {
            assert_eq!(Outline::of("values.yaml", text, BTreeSet::new()).has_entries_or_versions(), expected, "{text}");
        }
    }
}
