//! Decides whether the chart of an environment takes another key instead of a version. Doubts, holds and the table all ask here.

use std::collections::{BTreeMap, BTreeSet};

use edits::{Edit, Step};
use serde_json::Value;

use crate::inheritance::Texts;
use crate::layout::{Chain, ServiceLayout, last_with};
use crate::leaves::place_at;
use crate::outline::Outline;
use crate::table::Table;
use crate::templates::Templates;
use crate::versions::whole_value;

/// The keys that replace this one wherever the templates name it, if they have a value.
pub(crate) fn candidates(table: &Table, chain: &Chain, place: &Edit) -> Vec<Edit> {
    places_of(table.templates_of(chain).map(|templates| templates.preferred_to(&name_of(place))).unwrap_or_default(), place)
}

/// The versions that replace this one for some containers or for all, if they have a value.
pub(crate) fn overrides(table: &Table, chain: &Chain, place: &Edit) -> Vec<Edit> {
    places_of(table.templates_of(chain).map(|templates| templates.overrides_of(&name_of(place))).unwrap_or_default(), place)
}

/// The candidate that has a value in this environment.
pub(crate) fn instead_of(table: &Table, chain: &Chain, place: &Edit, value_at: impl Fn(&str, &Edit) -> Option<Value>) -> Option<Edit> {
    candidates(table, chain, place).into_iter().find(|other| has_value(chain, other, &value_at))
}

/// `value_at` reads a place of one file.
pub(crate) fn has_value(chain: &Chain, place: &Edit, value_at: impl Fn(&str, &Edit) -> Option<Value>) -> bool {
    last_with(&chain.files, |path| value_at(path, place)).is_some_and(|(_, value)| is_true(&value))
}

/// The charts that prefer a setting to a version, each with the files of its environments.
pub fn files_with_settings(layout: &ServiceLayout, outlines: &BTreeMap<String, Outline>) -> BTreeMap<String, BTreeSet<String>> {
    let mut files = BTreeMap::<String, BTreeSet<String>>::new();
    if outlines.values().all(|outline| settings_of(outline).is_empty()) {
        return files;
    }

    for chain in layout.parts(&outlines.keys().map(String::as_str).collect()).into_iter().flat_map(|part| part.chains) {
        if let Some(chart) = chain.chart.filter(|chart| outlines.get(chart).is_some_and(|own| !settings_of(own).is_empty())) {
            files.entry(chart).or_default().extend(chain.files);
        }
    }
    files
}

/// Notes in the outline of a chart which of its preferred settings have a value in this file.
pub fn note_settings(chart: &mut Outline, path: &str, layout: &ServiceLayout, texts: &Texts) {
    let with_value = |key: &str| Some((key.to_owned(), is_true(&value_in(texts, Some(layout), path, &place_of(key))?)));
    let found = settings_of(chart).into_iter().filter_map(with_value).collect();
    chart.settings.insert(path.to_owned(), found);
}

pub(crate) fn value_in(texts: &Texts, layout: Option<&ServiceLayout>, path: &str, place: &Edit) -> Option<Value> {
    let place = Edit { format: layout.and_then(|layout| layout.format_of(path)), ..place.clone() };
    edits::values_at(path, texts.get(path)?.as_deref().ok()?, &[&place]).pop()?.ok()?
}

fn settings_of(chart: &Outline) -> BTreeSet<&str> {
    chart.templates.as_ref().map(Templates::preferred_settings).unwrap_or_default()
}

fn name_of(place: &Edit) -> String {
    edits::place(whole_value(&place.at))
}

/// A digest beside the version has its own rules.
fn places_of(keys: Vec<&str>, version: &Edit) -> Vec<Edit> {
    keys.into_iter().map(place_of).filter(|other| !edits::belong_together(other, version)).collect()
}

fn place_of(key: &str) -> Edit {
    place_at(key.split('.').map(|step| Step::Key(step.to_owned())).collect())
}

/// As a template of Go decides it.
fn is_true(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(value) => *value,
        Value::Number(number) => number.as_f64().is_none_or(|number| number != 0.0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(members) => !members.is_empty(),
    }
}
