//! Decides whether the chart of an environment takes another key instead of a version. Doubts, holds and the table all ask here.

use edits::{Edit, Step};
use serde_json::Value;

use crate::layout::{Chain, last_with};
use crate::leaves::{keys_of, place_at};
use crate::table::Table;
use crate::versions::whole_value;

/// The keys that replace this one for all containers, if they have a value.
pub(crate) fn candidates(table: &Table, chain: &Chain, place: &Edit) -> Vec<Edit> {
    let Some(templates) = table.templates_of(chain).filter(|templates| templates.prefers_keys()) else { return Vec::new() };

    // Muster does not read the templates of a subchart, which may use the key first.
    let subcharts = chain.chart.as_ref().and_then(|chart| table.known.outlines.get(chart)).map_or(&[][..], |chart| &chart.subcharts);
    let top = keys_of(&place.at).first().copied().unwrap_or_default();
    if subcharts.iter().any(|name| name == top || top == "global") || templates.has_other_charts && top != "image" {
        return Vec::new();
    }

    places_of(templates.preferred_to(&name_of(place)), place)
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

fn name_of(place: &Edit) -> String {
    edits::place(whole_value(&place.at))
}

/// A digest beside the version has its own rules.
fn places_of(keys: Vec<&str>, version: &Edit) -> Vec<Edit> {
    let places = keys.into_iter().map(|key| place_at(key.split('.').map(|step| Step::Key(step.to_owned())).collect()));
    places.filter(|other| !edits::belong_together(other, version)).collect()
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
