//! Lets an empty tag stand for the `appVersion` of its chart. That key then wins, as if the files had lost their overrides.

use std::collections::{BTreeMap, BTreeSet};

use edits::Step;
use edits::images::{KeyKind, is_image_tag};
use model::decide::values::Kept;

use super::{Cell, Flaw, FlawCause, Key, Known, Layers, Line};
use crate::app_version::{self, is_empty};
use crate::file_names::is_kustomization;
use crate::outline::Outline;

/// The templates of a chart can take one of these for another empty tag. The first also stands in for the second.
const FALLBACKS: [&str; 2] = ["global.image.tag", "image.tag"];

/// `by_path` has the positions of the keys of each file. Returns a flaw for each empty tag whose chart cannot be read.
pub(super) fn resolve(known: &Known, by_path: &BTreeMap<&str, Vec<usize>>, line: &mut Line) -> Vec<Flaw> {
    let key = |layers: &Layers| &known.keys[layers.winner];
    let is_version = line.is_version;
    let mut flaws = Vec::new();
    for cell in &mut line.cells {
        let Some((path, chart)) = cell.chain.chart.as_deref().and_then(|path| known.outlines.get_key_value(path)) else { continue };
        let has_key = |name: &str| {
            let mut numbers = cell.chain.files.iter().filter_map(|path| by_path.get(path.as_str())).flatten();
            numbers.any(|number| known.keys[*number].name == name && known.keys[*number].value != Kept::Missing)
        };
        let has_fallback = |tag: &Key| FALLBACKS.into_iter().take_while(|name| *name != tag.name).any(has_key);
        let is_tag = |layers: &Layers| is_tag_of(chart, known, key(layers), is_version) && !has_fallback(key(layers));
        if !is_tag(&cell.value) && !cell.partner.as_ref().is_some_and(is_tag) {
            continue;
        }

        let has_digest = cell.partner.as_ref().is_some_and(|digest| has_value(key(digest)));
        let is_empty_tag = is_tag(&cell.value) && is_empty(&key(&cell.value).value) && !has_digest;
        if chart.is_unknown {
            let own = &key(&cell.value).path;
            let cause = FlawCause::UnreadableChart { chart: path.clone() };
            flaws.extend(is_empty_tag.then(|| Flaw { path: own.clone(), cause }));
            continue;
        }

        let mut of_chart = by_path.get(path.as_str()).into_iter().flatten().copied();
        cell.app_version = of_chart.find(|number| known.keys[*number].name == app_version::KEY);
        if let Some(number) = cell.app_version.filter(|number| is_empty_tag && has_value(&known.keys[*number])) {
            follow(cell, number);
            line.is_version = true;
        }
    }
    flaws
}

fn follow(cell: &mut Cell, app_version: usize) {
    cell.empty_tag = Some(cell.value.winner);
    cell.value.keys.insert(0, app_version);
    cell.value.winner = app_version;
    cell.is_inherited = true;
}

fn has_value(key: &Key) -> bool {
    matches!(key.value, Kept::Value(_)) && !is_empty(&key.value)
}

/// Whether the key is the tag of an image in the chart's own values. A subchart has its own `appVersion`.
fn is_tag_of(chart: &Outline, known: &Known, key: &Key, is_version: bool) -> bool {
    let Some(place) = &key.place else { return false };
    let has_only_keys = place.at.iter().all(|step| matches!(step, Step::Key(name) if !name.starts_with('|')));
    let is_tag = KeyKind::of_place(&place.at) == KeyKind::Tag && (is_version || is_image_tag(&place.at));
    if !has_only_keys || !is_tag || is_kustomization(&key.path) {
        return false;
    }

    let is_of_subchart = matches!(place.at.first(), Some(Step::Key(name)) if chart.subcharts.contains(name));
    let is_in_object = known.outlines.get(&key.path).and_then(|file| file.any_at(place)).is_some_and(|one| one.object.is_some());
    !is_of_subchart && !is_in_object
}

/// `appVersion` has no line of its own if a tag shows it, or if Muster has only recorded it for that purpose.
pub(super) fn drop_lines_of_charts(known: &Known, lines: &mut Vec<Line>) {
    if known.layout.is_none() {
        return;
    }
    let following = lines.iter().filter(|line| line.cells.iter().any(|cell| cell.empty_tag.is_some()));
    let shown: BTreeSet<usize> = following.flat_map(|line| &line.cells).filter_map(|cell| cell.app_version).collect();

    let is_only_recorded = |cell: &Cell| {
        let key = &known.keys[cell.written_key()];
        app_version::is_at(&key.path, &key.name) && !key.is_requested
    };
    lines.retain(|line| {
        let is_shown = line.cells.iter().any(|cell| shown.contains(&cell.written_key()));
        !is_shown && (line.part.is_some() || !line.cells.iter().all(is_only_recorded))
    });
}
