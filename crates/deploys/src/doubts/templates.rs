//! Decides whether the templates of a chart take `appVersion` for an empty tag. Only then is a tag with that version the same image.

use api::doubts::{Code, Doubt};
use edits::Edit;

use crate::layout::folder_of;

const KEY: &str = "KEY";
const APP_VERSION: &str = ".Chart.AppVersion";

/// The form of `helm create`, and those that mean the same. Each must be a whole expression, or the beginning of a pipeline.
const IDIOMS: [&[&str]; 6] = [
    &[KEY, "|", "default", APP_VERSION],
    &[KEY, "|", "toString", "|", "default", APP_VERSION],
    &["default", APP_VERSION, KEY],
    &["or", KEY, APP_VERSION],
    &["coalesce", KEY, APP_VERSION],
    &["if", KEY, "}}", "{{", KEY, "}}", "{{", "else", "}}", "{{", APP_VERSION, "}}", "{{", "end"],
];

/// An empty tag that a command takes for the `appVersion` of its chart.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FollowedChart {
    /// The path of its `Chart.yaml`.
    chart: String,
    key: String,
}

impl FollowedChart {
    pub fn new(chart: &str, tag: &Edit) -> Self {
        Self { chart: chart.to_owned(), key: edits::place(&tag.at) }
    }

    /// The folder with the templates, without a final slash.
    pub fn folder(&self) -> String {
        format!("{}templates", folder_of(&self.chart))
    }

    /// A doubt unless the templates use the key, and only with `appVersion` as its default.
    pub fn doubt(&self, templates: &[&str]) -> Option<Doubt> {
        let Self { chart, key } = self;
        let value = format!(".Values.{key}");
        let words: Vec<&str> =
            templates.iter().flat_map(|text| words_of(text)).map(|word| if word == value { KEY } else { word }).collect();

        let uses = words.iter().filter(|word| **word == KEY).count();
        let in_idioms: usize = (1..words.len()).map(|start| uses_in_idiom(words[start - 1], &words[start..])).sum();
        (uses == 0 || in_idioms != uses).then(|| {
            Code::EmptyTag.because(format!(
                "an empty {key} may not stand for the appVersion of {chart}, because its templates do not use that key only as in \
                 `{value} | default {APP_VERSION}`; give the version yourself with `muster set`"
            ))
        })
    }
}

/// How often the key stands in the idiom with which `words` begin.
fn uses_in_idiom(before: &str, words: &[&str]) -> usize {
    let is_whole = |idiom: &[&str]| {
        matches!(before, "{{" | "(" | ":=" | "=") && words.starts_with(idiom) && matches!(words.get(idiom.len()), Some(&("}}" | ")" | "|")))
    };
    IDIOMS.into_iter().find(|idiom| is_whole(idiom)).map_or(0, |idiom| idiom.iter().filter(|word| **word == KEY).count())
}

/// The words of all actions with their braces, and the texts between the actions.
fn words_of(template: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for (action, text) in template.split("{{").skip(1).filter_map(|rest| rest.split_once("}}")) {
        let action = action.trim_matches('-').trim();
        if action.starts_with("/*") {
            continue;
        }

        words.push("{{");
        for piece in action.split_whitespace().flat_map(|word| word.split_inclusive(['(', ')', '|'])) {
            let name = piece.trim_end_matches(['(', ')', '|']);
            // `$` is the top of the values, also inside `with` and `range`.
            let own = [name.strip_prefix('$').filter(|rest| rest.starts_with('.')).unwrap_or(name), &piece[name.len()..]];
            words.extend(own.into_iter().filter(|word| !word.is_empty()));
            if let [.., "(", only, ")"] = words[..] {
                words.truncate(words.len() - 3);
                words.push(only);
            }
        }
        words.push("}}");
        words.extend(Some(text.trim()).filter(|text| !text.is_empty()));
    }
    words
}

#[cfg(test)]
mod tests {
    use super::FollowedChart;

    fn has_doubt(templates: &[&str]) -> bool {
        FollowedChart { chart: "Chart.yaml".to_owned(), key: "image.tag".to_owned() }.doubt(templates).is_some()
    }

    #[test]
    fn the_default_of_helm_and_its_variants_are_no_doubt() {
        let label = "version: {{ .Chart.AppVersion | quote }} {{/* .Values.image.tag wins */}}";
        for image in [
            r#"image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}""#,
            "shop:{{- default $.Chart.AppVersion $.Values.image.tag -}}",
            "shop:{{.Values.image.tag|default (.Chart.AppVersion)}}",
            "{{ $tag := .Values.image.tag | default .Chart.AppVersion | toString }}",
            r#"{{ printf "%s:%s" .Values.image.repository (or .Values.image.tag .Chart.AppVersion) }}"#,
            "shop:{{ if .Values.image.tag }}{{ .Values.image.tag }}{{ else }}{{ .Chart.AppVersion }}{{ end }}",
            // A tag gets this prefix too.
            "shop:v{{ .Values.image.tag | default .Chart.AppVersion }}",
        ] {
            assert!(!has_doubt(&[label, image]), "{image}");
        }
    }

    #[test]
    fn each_other_use_of_the_tag_is_a_doubt() {
        let usual = "{{ .Values.image.tag | default .Chart.AppVersion }}";
        for image in [
            "shop:v{{ .Chart.AppVersion }}",
            "shop:{{ .Values.image.tag }}",
            r#"shop:{{ .Values.image.tag | default (printf "v%s" .Chart.AppVersion) }}"#,
            "shop:{{ .Values.image.tag | default .Values.release | default .Chart.AppVersion }}",
            "shop:{{ .Values.release | default .Values.image.tag | default .Chart.AppVersion }}",
            "shop:{{ coalesce .Values.image.tag .Values.release .Chart.AppVersion }}",
            "shop:{{ if .Values.image.tag }}{{ .Values.image.tag }}{{ else }}v{{ .Chart.AppVersion }}{{ end }}",
            "{{ .Values.job.image.tag | default .Chart.AppVersion }}",
            r#"{{ include "common.image" . }}"#,
        ] {
            assert!(has_doubt(&[image]), "{image}");
        }
        assert!(has_doubt(&[]) && has_doubt(&[usual, r#"job:{{ .Values.image.tag | default "latest" }}"#]));
    }
}
