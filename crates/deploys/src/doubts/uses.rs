//! Finds the other uses of an image that keep the old tag, such as the init container with the migrations.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::{Code, Doubt, Doubts};
use edits::images::{ImageRef, KeyKind};
use edits::{Action, Edit};
use model::decide::values::stages::stage;
use model::paths::file_name;
use model::request::ChangedPlace;

use crate::deployed::each_version;
use crate::file::File;
use crate::layout::{ServiceLayout, with_stars};
use crate::leaves::{Leaf, keys_of, text_of};
use crate::outline::is_set_by_kustomize;
use crate::table::name_of_file;
use crate::versions::whole_value;

/// Other uses that a doubt names.
const NAMED_MAX: usize = 5;

/// One place with the tag of an image.
pub(crate) struct Use {
    place: Edit,
    tag: String,
}

impl Use {
    /// The uses that have the same image and the same tag, in groups of two or more.
    pub(crate) fn groups(file: &File<'_>) -> Vec<Vec<Self>> {
        let mut groups = BTreeMap::<_, Vec<Self>>::new();
        each_version(file.documents().unwrap_or_default(), file.text, None, |leaf, place, _| {
            if let Some((name, tag)) = image_of(leaf, &place) {
                groups.entry((name, tag.clone(), stages_of(leaf))).or_default().push(Self { place, tag });
            }
        });

        // An alias changes with its anchor.
        let mut groups: Vec<Vec<Self>> = groups.into_values().filter(|group| group.len() > 1).collect();
        for group in &mut groups {
            group.retain(|one| !file.is_repeated(&one.place));
        }
        groups
    }

    fn is_changed_by(&self, edit: &Edit) -> bool {
        let Action::Set(value) = &edit.action else { return false };
        let text = text_of(value);
        let tag = if KeyKind::of_place(&edit.at) == KeyKind::Image { ImageRef::of(&text).tag() } else { text.split('@').next() };
        tag != Some(self.tag.as_str()) && edits::collide(edit, &self.place)
    }

    /// The key `image` at the top of a chart's values.
    fn is_main(&self) -> bool {
        keys_of(&self.place.at).first() == Some(&"image")
    }

    /// In a file of several services, other keys with one image may be those of two tenants.
    fn belongs_to(&self, other: &Self) -> bool {
        let are_containers = is_set_by_kustomize(&self.place) && is_set_by_kustomize(&other.place);
        are_containers || self.is_main() != other.is_main()
    }
}

/// Its name and its tag.
fn image_of(leaf: &Leaf<'_>, place: &Edit) -> Option<(String, String)> {
    if KeyKind::of_place(&place.at) != KeyKind::Tag {
        return None;
    }
    let text = text_of(leaf.value);
    if whole_value(&place.at).len() < place.at.len() {
        let image = ImageRef::of(&text);
        return Some((image.name.to_owned(), image.tag()?.to_owned()));
    }
    let name = ["repository", "image"].into_iter().find_map(|key| leaf.holder[key].as_str())?;
    Some((name.to_owned(), text))
}

/// The environments that its key, its object or its namespace names.
fn stages_of(leaf: &Leaf<'_>) -> BTreeSet<&'static str> {
    let namespace = leaf.root["metadata"]["namespace"].as_str().unwrap_or_default();
    stages_in(&format!("{} {} {namespace}", edits::place(leaf.at), leaf.object.unwrap_or_default()))
}

pub(super) fn stages_in(names: &str) -> BTreeSet<&'static str> {
    names.split(|c: char| !c.is_alphanumeric()).filter_map(stage).map(|(_, name)| name).collect()
}

/// Whether the layout says so. Without it, that is a file of values whose path names a service.
pub fn is_of_one_service(path: &str, layout: Option<&ServiceLayout>) -> bool {
    match layout.filter(|layout| layout.declared(path).is_some()) {
        Some(layout) => !layout.readers(path).is_empty(),
        None => {
            let environments = Vec::from_iter(path.split(|c: char| !c.is_alphanumeric()).filter(|word| stage(word).is_some()));
            file_name(path).contains("values") && name_of_file(&with_stars(path, &environments)).is_some()
        }
    }
}

/// `None`: no key stays.
pub(super) fn left_behind(changed: &str, staying: impl Iterator<Item = String>) -> Option<Doubt> {
    let keys = Vec::from_iter(staying.take(NAMED_MAX)).join(", ");
    let words = format!("{changed} has the same image and tag as {keys}, which would stay behind; set them together");
    (!keys.is_empty()).then(|| Code::StaysBehind.because(words))
}

/// A doubt for each image of which `own` changes only some uses. `file` has the text before them, and `all` each edit that lands with them.
pub fn other_uses(file: &File<'_>, own: &[&Edit], all: &[&Edit], is_one_service: bool) -> Doubts {
    let mut doubts = Doubts::new();
    let tags = Vec::from_iter(own.iter().filter(|edit| matches!(KeyKind::of_place(&edit.at), KeyKind::Tag | KeyKind::Image)));
    if tags.is_empty() {
        return doubts;
    }

    for group in file.uses() {
        let Some(changed) = group.iter().find(|one| tags.iter().any(|edit| one.is_changed_by(edit))) else { continue };
        let together = group.iter().filter(|other| is_one_service || changed.belongs_to(other));
        let staying = together.filter(|other| !all.iter().any(|edit| edits::collide(edit, &other.place)));
        let named = ChangedPlace(Some(&changed.place)).in_words(file.path);
        doubts.extend(left_behind(&named, staying.map(|other| ChangedPlace(Some(&other.place)).key())));
    }
    doubts
}
