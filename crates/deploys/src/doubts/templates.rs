//! The doubts that the templates of a chart show: an empty tag that is not `appVersion`, and a tag that none of them reads.

use std::collections::BTreeMap;

use api::doubts::{Code, Doubt};
use edits::images::KeyKind;
use edits::{Action, Edit, Step};
use model::paths::file_name;
use model::request::{ChangedPlace, FileEdit};
use serde_json::Value;

use crate::file_names::{is_chart, is_kustomization};
use crate::layout::{Chain, folder_of};
use crate::leaves::{keys_of, text_of};
use crate::table::Table;
use crate::templates::{APP_VERSION, Templates};
use crate::versions::whole_value;

/// An empty tag that a command takes for the `appVersion` of its chart.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FollowedChart {
    /// The path of its `Chart.yaml`.
    pub chart: String,
    key: String,
}

impl FollowedChart {
    pub fn new(chart: &str, tag: &Edit) -> Self {
        Self { chart: chart.to_owned(), key: edits::place(&tag.at) }
    }

    /// A doubt unless the templates use the key, and only with `appVersion` as its default.
    pub fn doubt(&self, templates: Option<&Templates>) -> Option<Doubt> {
        let Self { chart, key } = self;
        if templates.is_some_and(|templates| templates.takes_app_version(key)) {
            return None;
        }
        Some(Code::EmptyTag.because(format!(
            "an empty {key} may not stand for the appVersion of {chart}, because its templates do not use that key only as in \
             `.Values.{key} | default {APP_VERSION}`; give the version yourself with `muster set`"
        )))
    }
}

/// Finds the tags that no chart reads. It asks the templates that the outlines of the table have.
pub struct UnreadTags<'t> {
    table: &'t Table,
    /// By file.
    chains: BTreeMap<&'t str, Vec<&'t Chain>>,
}

impl<'t> UnreadTags<'t> {
    pub fn of(table: &'t Table) -> Self {
        Self { table, chains: table.chains_by_file() }
    }

    /// The charts that ignore the tag of this edit. It has none unless all of its environments do.
    pub fn charts(&self, FileEdit { path, edit }: &FileEdit) -> Vec<String> {
        let chains = self.chains.get(path.as_str()).filter(|chains| is_unread(self.table, chains, path, edit));
        chains.into_iter().flatten().filter_map(|chain| chain.chart.clone()).collect()
    }

    pub fn doubt(&self, file: &FileEdit) -> Option<Doubt> {
        if self.charts(file).is_empty() { self.of_number(file) } else { Some(unread_tag(&file.path, &file.edit)) }
    }

    /// A doubt if the edit writes a tag as a number that Helm may print in another form.
    fn of_number(&self, FileEdit { path, edit }: &FileEdit) -> Option<Doubt> {
        let Action::Set(value) = &edit.action else { return None };
        self.chains.get(path.as_str())?.iter().any(|chain| prints_other_number(chain, edit, value)).then(|| {
            Code::IgnoredField.because(format!(
                "{} would get a number that Helm prints in another form, as 1.1 for 1.10; put the tag of the source in quotes",
                ChangedPlace(Some(edit)).in_words(path)
            ))
        })
    }
}

/// Helm reads each number of the values as a float, and prints a million as `1e+06`.
pub(crate) fn prints_other_number(chain: &Chain, place: &Edit, value: &Value) -> bool {
    let text = text_of(value);
    let is_changed = !value.is_string() && text.parse::<f64>().is_ok_and(|number| number >= 1e6 || number.to_string() != text);
    is_changed && chain.chart.is_some() && KeyKind::of_place(&place.at) == KeyKind::Tag
}

pub(super) fn unread_tag(path: &str, edit: &Edit) -> Doubt {
    Code::IgnoredField.because(format!(
        "no template of its chart reads {}, so it would have no effect; set a key that the templates read",
        ChangedPlace(Some(edit)).in_words(path)
    ))
}

/// Whether the edit sets a tag or a digest that the charts of all these environments ignore.
pub(super) fn is_unread(table: &Table, chains: &[&Chain], path: &str, edit: &Edit) -> bool {
    let sets_tag = match (&edit.action, KeyKind::of_place(&edit.at)) {
        (Action::Set(_), KeyKind::Tag | KeyKind::Image) => true,
        (Action::Set(digest), KeyKind::Digest) => digest.as_str().is_some_and(|digest| !digest.is_empty()),
        _ => false,
    };
    // A template may read a YAML alias of the key.
    sets_tag && !edit.anchors && !chains.is_empty() && chains.iter().all(|chain| chart_ignores(table, chain, path, edit))
}

/// Whether Muster is sure that the file has values of the environment's chart, and that no template reads this one.
pub(crate) fn chart_ignores(table: &Table, chain: &Chain, path: &str, place: &Edit) -> bool {
    let outlines = &table.known.outlines;
    let Some((chart_path, chart)) = chain.chart.as_deref().and_then(|chart| outlines.get_key_value(chart)) else { return false };
    let Some(templates) = &chart.templates else { return false };

    let at = whole_value(&place.at);
    let steps = keys_of(&at[..at.iter().take_while(|step| matches!(step, Step::Key(_))).count()]);
    let Some((_, map)) = steps.split_last() else { return false };
    let is_in_object = outlines.get(path).is_some_and(|file| file.all().any(|version| version.object.is_some()));
    let is_in_text = keys_of(at).iter().any(|step| step.starts_with('|'));
    if is_in_object || is_in_text || is_chart(path) || is_kustomization(path) {
        return false;
    }

    let folder = folder_of(chart_path);
    // Another tool may read the file, and a chart elsewhere in the folder of the service may only add objects to a remote chart.
    let reads_its_map = !map.is_empty() && templates.may_read(map);
    let is_beside = chain.files.iter().any(|file| folder_of(file) == folder);
    let has_its_values = reads_its_map || is_beside && file_name(path).contains("values");
    let renders_something = templates.has_files || !chart.subcharts.is_empty();
    let is_of_subchart = chart.subcharts.iter().any(|name| name == steps[0]);
    has_its_values && renders_something && !is_of_subchart && !templates.may_read(&steps)
}
