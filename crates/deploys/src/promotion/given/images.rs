//! Sorts the versions of a service by their images and charts, and finds the one that a job means.

use std::collections::{BTreeMap, BTreeSet};

use edits::Step;
use edits::images::KeyKind;
use model::decide::values::Kept;
use model::decide::values::stages::is_in;
use model::request::{ChangedPlace, FileEdit};

use super::{Deploy, Unplanned};
use crate::app_version::is_empty;
use crate::file::Files;
use crate::file_names;
use crate::leaves::keys_of;
use crate::preferred::overrides;
use crate::promotion::files::read;
use crate::promotion::names::{image_at, name_at};
use crate::promotion::pairs::{Version, Writing};
use crate::promotion::settings::is_setting;
use crate::services::is_within;
use crate::table::{Cell, Key, Line};
use crate::versions::{whole_value, without_name};

/// All keys of one image or chart, or of one of its [`variants`].
pub(super) struct Image<'d> {
    name: String,
    /// Its name if a file that the caller may read has it, and else its key.
    pub shown: String,
    /// Empty: only other environments have a key for it.
    pub versions: Vec<&'d Version>,
    /// A shared file of a declared service that has this image too, but that the layout does not name.
    pub undeclared: Option<String>,
}

impl Image<'_> {
    fn is_chart(&self) -> bool {
        self.versions.iter().any(|version| is_chart(&version.pair.to))
    }

    fn has_last_part(&self, name: &str) -> bool {
        self.name.ends_with(&format!("/{name}"))
    }

    /// Whether it is an image, and may have the name of this chart. That is so if no file gives it a name.
    fn may_be_named_like(&self, chart: &Self) -> bool {
        let has_no_name = !self.is_chart() && self.keys().any(|key| key == self.name);
        chart.is_chart() && (self.has_last_part(&chart.name) || has_no_name)
    }

    fn keys(&self) -> impl Iterator<Item = String> {
        self.versions.iter().map(|version| key_of(version))
    }
}

pub(super) fn is_digest(place: &FileEdit) -> bool {
    matches!(KeyKind::of_place(&place.edit.at), KeyKind::Digest | KeyKind::Sha)
}

fn is_chart(place: &FileEdit) -> bool {
    matches!(KeyKind::of_place(&place.edit.at), KeyKind::Version | KeyKind::Revision)
}

pub(super) fn choose<'d>(deploy: &'d Deploy<'_>, files: &Files<'_>) -> Result<Image<'d>, Unplanned> {
    let mut images = all(deploy, files);
    if images.is_empty() {
        return Err(Unplanned::Absent);
    }

    if deploy.given.image.is_none() {
        let unused = unused_overrides(deploy, &images, files);
        images.retain(|image| image.versions.is_empty() || image.keys().any(|key| !unused.contains(&key)));
    }

    let mut names: Vec<String> = images.iter().map(|image| image.shown.clone()).collect();
    for (name, image) in names.iter_mut().zip(&images) {
        // A chart and an image can have one name, and the variants of an image do.
        let is_alike = |other: &&Image<'_>| other.name == image.name || other.may_be_named_like(image);
        if image.shown == image.name && images.iter().filter(is_alike).count() > 1 {
            *name = image.keys().next().unwrap_or_else(|| image.shown.clone());
        }
    }

    if let Some(typed) = deploy.given.image {
        let is_exact = |image: &Image<'_>| image.name == typed || image.shown == typed || image.keys().any(|key| key == typed);
        let has_exact_image = images.iter().any(|image| is_exact(image) && !image.is_chart());
        let is_unclear = images.iter().any(|chart| chart.name == typed && images.iter().any(|image| image.may_be_named_like(chart)));
        if is_unclear && !has_exact_image && images.iter().all(|image| image.keys().all(|key| key != typed)) {
            return Err(Unplanned::Image(names));
        }
        images.retain(|image| is_exact(image) || !has_exact_image && image.has_last_part(typed));

        // A key does not select the keys that have another tag, unless it stands for a name that the caller may not read.
        for image in images.iter_mut().filter(|image| image.shown != typed) {
            let groups = by_tags(image.versions.clone(), files, str::to_owned);
            if let Some(own) = groups.into_iter().find(|group| group.iter().any(|version| key_of(version) == typed)) {
                image.versions = own;
            }
        }
    }
    let is_meant = deploy.given.image.is_some() || !has_only_guessed_parts(deploy);
    match images.pop() {
        Some(only) if images.is_empty() && is_meant => Ok(only),
        _ => Err(Unplanned::Image(names)),
    }
}

/// The empty keys that the templates would prefer to another version of the service, such as `global.imageTag: ""`.
fn unused_overrides(deploy: &Deploy<'_>, images: &[Image<'_>], files: &Files<'_>) -> BTreeSet<String> {
    let chains = deploy.table.chains_by_file();
    let places = || images.iter().flat_map(|image| &image.versions).map(|version| &version.pair.to);

    let mut unused = BTreeSet::new();
    for FileEdit { path, edit } in places() {
        let preferred = chains.get(path.as_str()).into_iter().flatten().flat_map(|chain| overrides(deploy.table, chain, edit));
        unused.extend(preferred.map(|other| edits::place(&other.at)));
    }
    for place in places().filter(|place| !read(place, files).is_ok_and(|value| is_empty(&value))) {
        unused.remove(&ChangedPlace(Some(&place.edit)).key());
    }
    unused
}

/// The keys without an environment in the undeclared files of a declared service.
pub(super) fn undeclared_keys<'d>(deploy: &Deploy<'d>) -> Vec<&'d Key> {
    let table = deploy.table;
    let lines = || table.lines.iter().filter(|line| line.is_version && is_within(&line.service, &deploy.name));
    if lines().all(|line| line.part.is_none()) {
        return Vec::new();
    }
    let cells = lines().filter(|line| line.part.is_none()).flat_map(|line| &line.cells);
    cells.filter(|cell| cell.environment.is_none()).map(|cell| table.key(cell)).collect()
}

/// Without a layout, Muster may know `shop/redis`, but not the image of `shop` itself.
fn has_only_guessed_parts(deploy: &Deploy<'_>) -> bool {
    let mut lines = deploy.table.lines.iter().filter(|line| is_within(&line.service, &deploy.name));
    !lines.any(|line| line.part.is_some() || line.service == deploy.name && line.cells.iter().any(|cell| is_here(deploy, cell)))
}

fn is_here(deploy: &Deploy<'_>, cell: &Cell) -> bool {
    cell.environment.as_deref().is_some_and(|environment| is_in(environment, deploy.given.environment))
}

fn all<'d>(deploy: &'d Deploy<'_>, files: &Files<'_>) -> Vec<Image<'d>> {
    let mut versions: Vec<&Version> = deploy.services.values().flat_map(|service| &service.versions).collect();
    versions.retain(|version| version.is_sure || !is_setting(&version.pair, files));
    versions.retain(|version| read(&version.pair.to, files) != Ok(Kept::Missing));

    let mut by_name = BTreeMap::<(String, bool), (String, Vec<&Version>)>::new();
    for version in versions.iter().filter(|version| !is_beside_tag(version, &versions)) {
        by_name.entry((name_of(version, files), is_chart(&version.pair.to))).or_insert((key_of(version), Vec::new())).1.push(version);
    }

    // The job may mean such an image, so it must not get the only other one.
    for line in deploy.table.lines.iter().filter(|line| is_only_elsewhere(deploy, line)) {
        let has_key = versions.iter().any(|version| key_of(version) == line.row.key);
        if line.part.is_some() || !has_key {
            let image = line.cells.iter().find_map(|cell| deploy.table.known.version(deploy.table.key(cell))?.image.clone());
            let key = line.row.key.clone();
            by_name.entry((image.unwrap_or_else(|| key.clone()), false)).or_insert((key, Vec::new()));
        }
    }

    let mut undeclared = Vec::new();
    for Key { path, place, .. } in undeclared_keys(deploy) {
        let tag = place.clone().map(|edit| FileEdit { path: path.clone(), edit });
        undeclared.extend(tag.and_then(|tag| Some((image_at(&tag, std::slice::from_ref(path), files)?, tag))));
    }

    let is_readable = |name: &str| files.values().flatten().any(|file| (deploy.may_read)(file.path) && file.text.contains(name));
    let mut images = Vec::new();
    for ((name, _), (key, versions)) in by_name {
        for versions in variants(versions, files) {
            let key = versions.first().map_or_else(|| key.clone(), |version| key_of(version));
            let stays = undeclared.iter().find(|(image, tag)| *image == name && !versions.iter().any(|own| overrides_subchart(own, tag)));
            images.push(Image {
                shown: if is_readable(&name) { name.clone() } else { key.replace(&format!("={name}]"), "=*]") },
                undeclared: stays.map(|(_, tag)| tag.path.clone()),
                name: name.clone(),
                versions,
            });
        }
    }
    images
}

fn key_of(version: &Version) -> String {
    ChangedPlace(Some(&version.pair.to.edit)).key()
}

/// Tags of one image that differ in more than their numbers may be variants, such as `1.4-alpine` beside `1.4`. So a job must choose.
fn variants<'v>(versions: Vec<&'v Version>, files: &Files<'_>) -> Vec<Vec<&'v Version>> {
    by_tags(versions, files, |tag| tag.trim_start_matches('v').chars().filter(|c| c.is_alphabetic()).collect())
}

/// The keys whose tags have the same `form`. Regions may differ, so they stay together unless one region has two forms.
fn by_tags<'v>(versions: Vec<&'v Version>, files: &Files<'_>, form: fn(&str) -> String) -> Vec<Vec<&'v Version>> {
    let mut by_region = BTreeMap::<&[String], BTreeSet<String>>::new();
    let mut by_key = BTreeMap::<String, BTreeSet<String>>::new();
    for version in &versions {
        let value = read(&version.pair.to, files).ok().filter(|value| !is_empty(value)).and_then(|value| value.in_words());
        let tag = value.and_then(|value| without_name(&key_of(version), &value).trim_start_matches(':').split('@').next().map(form));
        by_region.entry(&version.sides[1]).or_default().extend(tag.clone());
        by_key.entry(key_of(version)).or_default().extend(tag);
    }
    if by_region.values().all(|tags| tags.len() < 2) {
        return vec![versions];
    }

    let mut groups = BTreeMap::<&BTreeSet<String>, Vec<&Version>>::new();
    for version in versions {
        groups.entry(&by_key[&key_of(version)]).or_default().push(version);
    }
    groups.into_values().collect()
}

/// As `cart.image.tag` does with `image.tag` in `charts/cart/values.yaml`.
fn overrides_subchart(version: &Version, tag: &FileEdit) -> bool {
    let subchart = tag.path.strip_suffix("/values.yaml").and_then(|folder| folder.rsplit_once("/charts/"));
    subchart.is_some_and(|(_, name)| key_of(version) == format!("{name}.{}", ChangedPlace(Some(&tag.edit)).key()))
}

/// The version of the tag takes its digest along.
fn is_beside_tag(digest: &Version, all: &[&Version]) -> bool {
    let partner = if let Writing::Layered(layered) = &digest.writing { layered.partner.winners[1].as_ref() } else { None };
    let own = &digest.pair.to;
    let is_tag = |other: &FileEdit| partner == Some(other) || other.path == own.path && edits::belong_together(&other.edit, &own.edit);
    is_digest(own) && all.iter().any(|other| is_tag(&other.pair.to))
}

/// Whether only other environments have this version of the service. Without a layout, a shared file counts as such an environment.
fn is_only_elsewhere(deploy: &Deploy<'_>, line: &Line) -> bool {
    if !line.is_version || !is_within(&line.service, &deploy.name) {
        return false;
    }

    let is_digest = matches!(KeyKind::of(&line.row.key), KeyKind::Digest | KeyKind::Sha);
    let counts = match line.part.map(|number| &deploy.table.parts[number]) {
        Some(part) => {
            let is_pin = is_digest && line.cells.iter().any(|cell| cell.partner.is_some());
            !is_pin && part.chains.iter().any(|chain| chain.is_present && is_in(&chain.environment, deploy.given.environment))
        }
        None => !is_digest && !file_names::is_chart(&line.row.path),
    };
    let cells: Vec<&Cell> = line.cells.iter().filter(|cell| deploy.table.key(cell).value != Kept::Missing).collect();
    counts && !cells.is_empty() && !cells.iter().any(|cell| is_here(deploy, cell))
}

/// The name that the files give to the image or the chart. Without one, its key.
fn name_of(version: &Version, files: &Files<'_>) -> String {
    let tag = version.pair.tags().to;
    let paths = &version.sides[1];
    let named = if is_chart(&tag) {
        let chart = edits::name_places(&tag.edit).into_iter().find(|place| keys_of(&place.at).last() == Some(&"chart"));
        chart.and_then(|place| name_at(&place, &tag, paths, files))
    } else {
        image_at(&tag, paths, files)
    };

    let of_item = match whole_value(&tag.edit.at) {
        [.., Step::Item(pairs), Step::Key(_)] => pairs.get("name").and_then(|name| name.as_str()).map(str::to_owned),
        _ => None,
    };
    named.filter(|name| !name.is_empty()).or(of_item).unwrap_or_else(|| key_of(version))
}
