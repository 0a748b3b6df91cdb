//! What the history of values does not know about the versions of a file: the object and the image that each belongs to.
//!
//! These names decide which value overrides which. An outline has no value.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;
use std::sync::OnceLock;

use edits::images::ImageRef;
use edits::{Edit, Format, Step};
use model::request::ChangedPlace;
use model::secrets::{SecretPlaces, is_secret};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::deployed::{Certainty, each_version};
use crate::doubts::Resources;
use crate::doubts::overlays::{Overlay, useless_by};
use crate::doubts::patches::Patch;
use crate::file::File;
use crate::file_names::{is_chart, is_kustomization};
use crate::inheritance::Texts;
use crate::layout::{Declared, ServiceLayout, path_from};
use crate::leaves::Leaf;
use crate::templates::Templates;
use crate::versions::whole_value;
use crate::{app_version, charts};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Outline {
    pub(crate) versions: Vec<Version>,
    /// These keys are versions if they override one of an earlier file.
    pub(crate) possible: Vec<Version>,
    /// Muster cannot read the file. So nobody knows what it overrides.
    pub(crate) is_unknown: bool,
    /// Why it is unknown. `None`: it is a symbolic link, or no text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<String>,
    /// The images that a kustomization renames, by their old names.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) new_names: BTreeMap<String, String>,
    /// The folders on which a kustomization builds, each with a final slash.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) bases: Vec<String>,
    /// Of a chart: the keys below which its values are those of other charts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) subcharts: Vec<String>,
    /// Of a chart. They come from other files, so [`Self::of`] leaves them out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub templates: Option<Templates>,
    /// Of a chart that prefers settings to a version: for each file of its environments, whether each such key in it has a value.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub settings: BTreeMap<String, BTreeMap<String, bool>>,
    /// Of a kustomization.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) patches: Vec<Patch>,
    /// Of a kustomization that has resources: the names of the files that it mentions anywhere.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) named_files: Option<BTreeSet<String>>,
    /// The entries of a kustomization's `images` that something else in it may override.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unsure_entries: BTreeSet<String>,
    /// Of a kustomization with such entries: the possible files of its components and transformers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub components: Vec<String>,
    /// The entries that these files make useless. [`Self::of`] leaves them out.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) useless_entries: BTreeSet<String>,
    /// Of a kustomization with entries: the possible files of its resources and patches, at each depth. [`Self::of`] leaves them out.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    resources: BTreeSet<String>,
    /// The entries that match no image in these files.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) idle_entries: BTreeSet<String>,
    #[serde(skip)]
    positions: Positions,
}

/// The position of each key among the sure and then the possible versions, by its name. It follows from them, so it does not count in a comparison.
#[derive(Debug, Clone, Default)]
struct Positions(OnceLock<HashMap<String, usize>>);

impl PartialEq for Positions {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Positions {}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub place: Edit,
    /// `Kind/name`
    pub object: Option<String>,
    /// The name of the image that gets this tag.
    pub image: Option<String>,
}

impl Outline {
    /// Of a symbolic link, or of a file that is no text.
    pub fn unknown() -> Self {
        Self { is_unknown: true, ..Self::default() }
    }

    /// Secrets are left out.
    pub fn of(file: &File<'_>, layout: Option<&ServiceLayout>) -> Self {
        let outline = Self::of_keys(file, layout.and_then(|layout| layout.declared(file.path)).as_ref());
        if layout.is_some() && is_chart(file.path) && !outline.is_unknown { outline.with_chart(file) } else { outline }
    }

    /// The declared files may have an empty tag that stands for `appVersion`.
    fn with_chart(mut self, file: &File<'_>) -> Self {
        if let Err(refusal) = file.documents() {
            return Self { cause: Some(refusal.cause.to_string()), ..Self::unknown() };
        }

        let place = app_version::place();
        if charts::has_app_version(file.text) && !self.all().any(|version| version.place.at == place.at) {
            self.possible.push(Version { place, object: None, image: None });
        }
        Self { subcharts: charts::subcharts(file.text), ..self }
    }

    /// `declared` is `None` if the layout does not have the file.
    fn of_keys(file: &File<'_>, declared: Option<&Declared>) -> Self {
        // The text of a link is the path to which it points.
        if !file.text.is_empty() && !file.text.contains(['\n', ':', '=', '#', '{', ' ']) {
            return Self::unknown();
        }
        let documents = match file.documents() {
            Ok(documents) => documents,
            Err(refusal) if declared.is_some() => return Self { cause: Some(refusal.cause.to_string()), ..Self::unknown() },
            Err(_) => &[],
        };

        let secrets = Secrets::of(file);
        let mut outline = Self::default();
        each_version(documents, file.text, declared, |leaf, place, certainty| {
            if !secrets.hide(leaf) {
                let list = if certainty == Certainty::Sure { &mut outline.versions } else { &mut outline.possible };
                list.push(Version { object: leaf.object.map(str::to_owned), image: image_of(leaf, &place), place });
            }
        });
        if is_kustomization(file.path) {
            outline.new_names = new_names(documents);
            outline.bases = bases(file.path, documents);
            for root in documents.iter().filter(|root| root["resources"].is_array() || root["bases"].is_array()) {
                add_named_files(root, outline.named_files.get_or_insert_default());
            }
            if outline.has_entries() {
                let overlay = Overlay::of(file.path, file.text);
                outline.unsure_entries = overlay.unsure_entries(documents);
                outline.components = overlay.components;
            }
            outline.patches = Patch::all_of(file.path, documents);
        }
        outline
    }

    /// The names in a kustomization's `images` that get a version.
    pub(crate) fn entries(&self) -> impl Iterator<Item = &str> {
        self.all().filter_map(|version| kustomize_image(&version.place))
    }

    pub fn has_entries(&self) -> bool {
        self.entries().next().is_some()
    }

    /// The files of its patches.
    pub fn patch_files(&self) -> impl Iterator<Item = &String> {
        self.patches.iter().map(|patch| &patch.file)
    }

    /// `texts` has those of its components that exist.
    pub fn read_components(&mut self, texts: &Texts) {
        self.useless_entries = useless_by(&self.components, texts);
    }

    pub fn read_resources(&mut self, resources: &Resources<'_>) {
        self.resources = resources.paths();
        self.idle_entries = self.entries().filter(|name| resources.lack(name)).map(str::to_owned).collect();
    }

    /// If they prefer other settings than before, the values of those must be read.
    pub fn set_templates(&mut self, templates: Templates) {
        if self.templates.as_ref().map(Templates::preferred_settings) != Some(templates.preferred_settings()) {
            self.settings.clear();
        }
        self.templates = Some(templates);
    }

    /// Its components, or the folders and files of its templates.
    fn sources(&self) -> impl Iterator<Item = &String> {
        self.components.iter().chain(self.templates.iter().flat_map(|templates| templates.sources.keys()))
    }

    /// The other files and folders that decide what Helm or Kustomize makes of this file.
    pub fn inputs(&self) -> impl Iterator<Item = &String> {
        self.sources().chain(self.patch_files())
    }

    /// Whether a commit of this other file can change the outline.
    pub fn rests_on(&self, path: &str) -> bool {
        self.settings.contains_key(path)
            || self.resources.contains(path)
            || self.sources().any(|source| Path::new(path).starts_with(source))
    }

    pub(crate) fn version_at(&self, place: &Edit) -> Option<&Version> {
        self.versions.get(self.position(place)?)
    }

    /// A sure version, or a possible one.
    pub(crate) fn any_at(&self, place: &Edit) -> Option<&Version> {
        let position = self.position(place)?;
        self.versions.get(position).or_else(|| self.possible.get(position - self.versions.len()))
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Version> {
        self.versions.iter().chain(&self.possible)
    }

    pub(crate) fn position(&self, place: &Edit) -> Option<usize> {
        let name = |place: &Edit| ChangedPlace(Some(place)).key();
        let positions = self.positions.0.get_or_init(|| self.all().map(|version| name(&version.place)).zip(0..).collect());

        // A job can name the same place in another way.
        let steps = whole_value(&place.at);
        let is_same = |version: &Version| whole_value(&version.place.at).len() == steps.len() && edits::collide(&version.place, place);
        positions.get(&name(place)).copied().or_else(|| self.all().position(is_same))
    }
}

/// The files, folders and addresses on which a kustomization builds, as it names them.
pub(crate) fn resources_of(kustomization: &[Value]) -> impl Iterator<Item = &str> {
    let lists = kustomization.iter().flat_map(|root| [&root["resources"], &root["bases"]]);
    lists.filter_map(Value::as_array).flatten().filter_map(Value::as_str)
}

/// Only the folders outside its own one. So it has no address, which may contain a password.
fn bases(path: &str, kustomization: &[Value]) -> Vec<String> {
    let absolute = |relative: &str| Some(path_from(path, relative)? + "/");
    resources_of(kustomization).filter(|text| text.starts_with("..")).filter_map(absolute).collect()
}

fn add_named_files(value: &Value, names: &mut BTreeSet<String>) {
    let items = value.as_array().into_iter().flatten().chain(value.as_object().into_iter().flat_map(|members| members.values()));
    items.for_each(|item| add_named_files(item, names));

    let name = value.as_str().and_then(|text| text.rsplit(['/', '=']).next());
    names.extend(name.filter(|name| !name.contains([' ', ':']) && Format::of(name).is_some()).map(str::to_owned));
}

pub(crate) fn new_names(kustomization: &[Value]) -> BTreeMap<String, String> {
    let images = kustomization.iter().filter_map(|document| document["images"].as_array()).flatten();
    let names = images.filter_map(|image| image["name"].as_str().zip(image["newName"].as_str()));
    names.filter(|(old, new)| old != new).map(|(old, new)| (old.to_owned(), new.to_owned())).collect()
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
    file: &'s File<'s>,
    places: SecretPlaces,
}

impl<'s> Secrets<'s> {
    pub fn of(file: &'s File<'s>) -> Self {
        Self { file, places: SecretPlaces::of(file.path, [file.text], file.format, file.patterns) }
    }

    pub fn hide(&self, leaf: &Leaf<'_>) -> bool {
        let File { path, places, patterns, .. } = *self.file;
        let place = leaf.place(None);
        places.touches_access(path, Some(&place)) || is_secret(leaf.at, leaf.value, patterns.in_file(path, self.places.origin(&place)))
    }
}
