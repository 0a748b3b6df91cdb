//! What the history of values does not know about the versions of a file: the object and the image that each belongs to.
//!
//! These names decide which value overrides which. An outline has no value.

use std::collections::BTreeMap;

use edits::images::ImageRef;
use edits::{Edit, Step};
use model::secrets::{Patterns, SecretPlaces, is_secret};
use places::Places;
use serde::{Deserialize, Serialize};

use crate::deployed::{Certainty, each_version};
use crate::leaves::Leaf;
use crate::versions::whole_value;

/// A file at the head of the branch, with the settings of its partition.
pub struct File<'f> {
    pub text: &'f str,
    pub layout: &'f Places,
    pub patterns: &'f Patterns,
}

/// By path. An error says why the file is not available. A file that does not exist has no entry.
pub type Files<'f> = BTreeMap<&'f str, Result<File<'f>, String>>;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Outline {
    pub versions: Vec<Version>,
    /// These keys are versions if they override one of an earlier file.
    pub possible: Vec<Version>,
    /// The file is a symbolic link, or no text. So nobody knows what it overrides.
    pub is_unknown: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub place: Edit,
    /// `Kind/name`
    pub object: Option<String>,
    /// The name of the image that gets this tag.
    pub image: Option<String>,
}

impl Outline {
    pub const UNKNOWN: Self = Self { versions: Vec::new(), possible: Vec::new(), is_unknown: true };

    /// `declared`: the keys that the team has declared as versions, if the layout has the file. Secrets are left out.
    pub fn of(path: &str, file: &File<'_>, declared: Option<&[String]>) -> Self {
        // The text of a link is the path to which it points.
        if !file.text.is_empty() && !file.text.contains(['\n', ':', '=', '#', '{', ' ']) {
            return Self::UNKNOWN;
        }

        let secrets = Secrets::of(path, file);
        let mut outline = Self::default();
        each_version(path, file.text, declared, |leaf, place, certainty| {
            if !secrets.hide(leaf) {
                let list = if certainty == Certainty::Sure { &mut outline.versions } else { &mut outline.possible };
                list.push(Version { object: leaf.object.map(str::to_owned), image: image_of(leaf, &place), place });
            }
        });
        outline
    }

    pub fn version_at(&self, place: &Edit) -> Option<&Version> {
        find(&self.versions, place)
    }

    /// A sure version, or a possible one.
    pub(crate) fn any_at(&self, place: &Edit) -> Option<&Version> {
        self.version_at(place).or_else(|| find(&self.possible, place))
    }
}

/// A job can name the same place in another way.
fn find<'v>(versions: &'v [Version], place: &Edit) -> Option<&'v Version> {
    let is_same =
        |version: &&Version| whole_value(&version.place.at).len() == whole_value(&place.at).len() && edits::collide(&version.place, place);
    versions.iter().find(|version| version.place == *place).or_else(|| versions.iter().find(is_same))
}

fn image_of(leaf: &Leaf<'_>, place: &Edit) -> Option<String> {
    if let Some(name) = kustomize_image(place) {
        return Some(leaf.holder["newName"].as_str().unwrap_or(name).to_owned());
    }
    let is_image = matches!(place.at.last(), Some(Step::Key(key)) if key == edits::TAG || key == "image");
    leaf.value.as_str().and_then(|text| is_image.then(|| ImageRef::of(text).name.to_owned()))
}

/// The name in `images[name=shop].newTag` or its `digest`. Kustomize gives that value to each image with this name.
pub(crate) fn kustomize_image(place: &Edit) -> Option<&str> {
    match &place.at[..] {
        [Step::Key(list), Step::Item(pairs), Step::Key(key)] if list == "images" && (key == "newTag" || key == "digest") => {
            pairs.get("name")?.as_str()
        }
        _ => None,
    }
}

/// Whether Kustomize's `images` sets this value. It does not know other keys with an image, such as the values of a HelmRelease.
pub(crate) fn is_set_by_kustomize(place: &Edit) -> bool {
    let words = edits::place(&place.at);
    kustomize_image(place).is_some() || words.split(['.', '[', '/']).any(|word| word == "containers" || word == "initContainers")
}

/// Tells which values of one file nobody may see.
pub(crate) struct Secrets<'s> {
    path: &'s str,
    file: &'s File<'s>,
    places: SecretPlaces,
}

impl<'s> Secrets<'s> {
    pub fn of(path: &'s str, file: &'s File<'s>) -> Self {
        Self { path, file, places: SecretPlaces::of(path, [file.text], None, file.patterns) }
    }

    pub fn hide(&self, leaf: &Leaf<'_>) -> bool {
        let place = leaf.place(None);
        self.file.layout.touches_access(self.path, Some(&place))
            || is_secret(leaf.at, leaf.value, self.file.patterns.in_file(self.path, self.places.origin(&place)))
    }
}
