//! Sorts the versions of a service by their images and charts, and finds the one that a job means.

use std::collections::BTreeMap;

use edits::Step;
use edits::images::KeyKind;
use model::decide::values::Kept;
use model::decide::values::stages::is_in;
use model::request::{ChangedPlace, FileEdit};

use super::{Deploy, Unplanned};
use crate::file::Files;
use crate::leaves::keys_of;
use crate::promotion::files::read;
use crate::promotion::names::name_at;
use crate::promotion::pairs::{Version, Writing};
use crate::promotion::settings::is_setting;
use crate::table::{Cell, Line};
use crate::versions::whole_value;

/// All keys of one image or chart.
pub(super) struct Image<'d> {
    pub name: String,
    /// Empty: only other environments have a key for it.
    pub versions: Vec<&'d Version>,
}

impl Image<'_> {
    fn keys(&self) -> impl Iterator<Item = String> {
        self.versions.iter().map(|version| ChangedPlace(Some(&version.pair.to.edit)).key())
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

    let mut names: Vec<String> = images.iter().map(|image| image.name.clone()).collect();
    for (name, image) in names.iter_mut().zip(&images) {
        // A chart and an image can have one name.
        if images.iter().filter(|other| other.name == image.name).count() > 1 {
            *name = image.keys().next().unwrap_or_else(|| image.name.clone());
        }
    }

    if let Some(typed) = deploy.given.image {
        let is_exact = |image: &Image<'_>| image.name == typed || image.keys().any(|key| key == typed);
        if images.iter().any(is_exact) {
            images.retain(is_exact);
        } else {
            images.retain(|image| image.name.ends_with(&format!("/{typed}")));
        }
    }
    match images.pop() {
        Some(only) if images.is_empty() => Ok(only),
        _ => Err(Unplanned::Image(names)),
    }
}

fn all<'d>(deploy: &'d Deploy<'_>, files: &Files<'_>) -> Vec<Image<'d>> {
    let mut versions: Vec<&Version> = deploy.services.values().flat_map(|service| &service.versions).collect();
    versions.retain(|version| version.is_sure || !is_setting(&version.pair, files));
    versions.retain(|version| read(&version.pair.to, files) != Ok(Kept::Missing));

    let mut by_name = BTreeMap::<(String, bool), Vec<&Version>>::new();
    for version in versions.iter().filter(|version| !is_beside_tag(version, &versions)) {
        by_name.entry((name_of(version, files), is_chart(&version.pair.to))).or_default().push(version);
    }

    // The job may mean such an image, so it must not get the only other one.
    for line in deploy.table.lines.iter().filter(|line| is_only_elsewhere(deploy, line)) {
        by_name.entry((line.row.key.clone(), false)).or_default();
    }
    by_name.into_iter().map(|((name, _), versions)| Image { name, versions }).collect()
}

/// The version of the tag takes its digest along.
fn is_beside_tag(digest: &Version, all: &[&Version]) -> bool {
    let partner = if let Writing::Layered(layered) = &digest.writing { layered.partner.winners[1].as_ref() } else { None };
    let own = &digest.pair.to;
    let is_tag = |other: &FileEdit| partner == Some(other) || other.path == own.path && edits::belong_together(&other.edit, &own.edit);
    is_digest(own) && all.iter().any(|other| is_tag(&other.pair.to))
}

fn is_only_elsewhere(deploy: &Deploy<'_>, line: &Line) -> bool {
    let Some(part) = line.part.map(|number| &deploy.table.parts[number]) else { return false };
    if !line.is_version || !deploy.services.contains_key(&line.service) {
        return false;
    }

    let environment = deploy.given.environment;
    let has_value = |cell: &&Cell| deploy.table.key(cell).value != Kept::Missing;
    let is_here = |cell: &Cell| is_in(&cell.chain.environment, environment);
    let is_digest = matches!(KeyKind::of(&line.row.key), KeyKind::Digest | KeyKind::Sha);
    let is_pin = is_digest && line.cells.iter().any(|cell| cell.partner.is_some());

    let has_part = part.chains.iter().any(|chain| chain.is_present && is_in(&chain.environment, environment));
    let cells: Vec<&Cell> = line.cells.iter().filter(has_value).collect();
    has_part && !is_pin && !cells.is_empty() && !cells.into_iter().any(is_here)
}

/// The name that the files give to the image or the chart. Without one, its key.
fn name_of(version: &Version, files: &Files<'_>) -> String {
    let tag = version.pair.tags().to;
    let is_name = |place: &&edits::Edit| {
        let key = keys_of(&place.at).last().map(|key| key.to_lowercase()).unwrap_or_default();
        if is_chart(&tag) { key == "chart" } else { !key.ends_with("registry") }
    };
    let named = edits::name_places(&tag.edit).iter().filter(is_name).find_map(|place| name_at(place, &tag, &version.sides[1], files));

    let of_item = match whole_value(&tag.edit.at) {
        [.., Step::Item(pairs), Step::Key(_)] => pairs.get("name").and_then(|name| name.as_str()).map(str::to_owned),
        _ => None,
    };
    named.or(of_item).unwrap_or_else(|| ChangedPlace(Some(&version.pair.to.edit)).key())
}
