use super::Templates;

const LIBRARY: &str = r#"
{{/* Usage: {{ include "library.image" . }} {{ end }} */}}
{{- define "library.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}
{{- define "library.name" }}{{ if .Values.name }}{{ .Values.name }}{{ else }}{{ .Chart.Name }}{{ end }}{{ end }}
{{- define "library.tag" }}{{ $.tag }}{{ end }}
{{- define "library.deeper" }}{{ include "library.deeper" .a }}{{ include "library.deeper" .b }}{{ end }}
"#;

fn has_doubt(templates: &[&str]) -> bool {
    !Templates::of(templates, &[LIBRARY]).takes_app_version("image.tag")
}

fn may_read_tag(template: &str) -> bool {
    Templates::of(&[template], &[LIBRARY]).may_read(&["image", "tag"])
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
        "{{ with .Values.image }}{{ .repository }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}",
        "{{ $image := .Values.image }}shop:{{ $image.tag | default .Chart.AppVersion }}",
        "shop:{{ with .Values.image.tag }}{{ . }}{{ else }}{{ .Chart.AppVersion }}{{ end }}",
        r#"{{ include "library.image" . | quote }}"#,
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
        "{{ with .Values.job }}{{ .image.tag | default $.Chart.AppVersion }}{{ end }}",
        r#"{{ $tag := .Values.image.tag }}{{ if .Values.edge }}{{ $tag = "edge" }}{{ end }}{{ $tag | default .Chart.AppVersion }}"#,
        r#"{{ define "unused" }}{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}"#,
    ] {
        assert!(has_doubt(&[image]), "{image}");
    }
    assert!(has_doubt(&[]) && has_doubt(&[usual, r#"job:{{ .Values.image.tag | default "latest" }}"#]));
}

#[test]
fn each_way_to_the_tag_counts_as_a_read() {
    for template in [
        "{{.Values.image.tag}}",
        "{{- with .Values.image }}{{ .tag -}}{{ end }}",
        "{{ with .Values.job }}{{ else }}{{ .Values.image.tag }}{{ end }}",
        "{{ with .Values.job }}{{ else with .Values.image }}{{ .tag }}{{ end }}",
        "{{ with .Values.image }}{{ if .repository }}{{ end }}{{ toYaml . }}{{ end }}",
        "{{ with $image := .Values.image }}{{ $image.tag }}{{ end }}",
        "{{ range .Values.jobs }}{{ $.Values.image.tag }}{{ end }}",
        "{{ range $name, $part := .Values }}{{ $part.tag }}{{ end }}",
        "{{ $top := . }}{{ range .Values.jobs }}{{ $top.Values.image.tag }}{{ end }}",
        "{{ $own := .Values.job }}{{ if .Values.main }}{{ $own = .Values.image }}{{ end }}{{ $own.tag }}",
        "{{ if .Values.image.tag }}pinned{{ end }}",
        "{{ toYaml .Values.image | nindent 2 }}",
        "{{ (.Values.image).tag }}",
        "{{ ((.Values).image).tag }}",
        "{{ .Values.AsMap.image.tag }}",
        r#"{{ index .Values "image" "tag" }}"#,
        r#"{{ "}}" }}{{ printf "{{ %s" .Values.image.tag }}"#,
        "{{ tpl .Values.pod $ }}",
        r#"{{ include "remote.deployment" . }}"#,
        r#"{{ include "library.image" . }}"#,
        r#"{{ template "library.tag" .Values.image }}"#,
        r#"{{ .Values.image | include "library.tag" }}"#,
        r#"{{ include "library.name" (dict "image" .Values.image) }}"#,
        r#"{{ include (printf "%s.pod" .Chart.Name) . }}"#,
    ] {
        assert!(may_read_tag(template), "{template}");
    }
}

#[test]
fn a_tag_that_no_name_reaches_is_not_read() {
    for template in [
        "{{ .Values.image.repository }}:{{ .Chart.AppVersion }} {{/* {{ .Values.image.tag }} */}}",
        "{{ .Values.image.tagSuffix }} {{ .Values.job.image.tag }} .Values.image.tag",
        "{{ with .Values.image }}{{ .repository }}{{ end }}{{ .tag }}",
        "{{ with .Values.resources }}{{ toYaml . }}{{ end }}{{ range .Values.hosts }}{{ . }}{{ end }}",
        r#"{{ include "library.name" . | quote }} {{ include "library.tag" .Values.job }}"#,
        r#"{{ include (print $.Template.BasePath "/config.yaml") . | sha256sum }}"#,
        r#"{{ include "library.deeper" .Values.job }}"#,
        "{{ é \"open",
    ] {
        assert!(!may_read_tag(template), "{template}");
    }
    assert!(Templates::default().may_read(&["image", "tag"]));
}

fn preferred_to_tag(template: &str) -> String {
    Templates::of(&[template], &[LIBRARY]).preferred_to("image.tag").join(" ")
}

#[test]
fn each_way_to_prefer_another_key_is_found() {
    for template in [
        "{{ .Values.global.tag | default .Values.image.tag | default .Chart.AppVersion | quote }}",
        "{{ default .Values.image.tag .Values.global.tag }}",
        r#"{{ .Values.global.tag | default .Values.image.tag }} {{ include "common.secrets" (dict "root" .Values.image) }}"#,
        "{{ (.Values.global).tag | toString | default (.Values.image.tag | default .Chart.AppVersion) }}",
        r#"{{ printf "shop:%s" (coalesce $.Values.global.tag (printf "v%s" .Values.image.tag)) }}"#,
        r#"{{ default (include "library.image" .) .Values.global.tag }}"#,
        r#"{{ if .Values.global.tag }}{{ else }}{{ template "own" . }}{{ end }}{{ define "own" }}{{ include "library.image" . }}{{ end }}"#,
        "{{ $tag := or .Values.global.tag .Values.image.tag }}{{ $tag }}",
        "{{ if .Values.global.tag }}{{ .Values.global.tag }}{{ else if .Values.image.tag }}{{ .Values.image.tag }}{{ end }}",
        "{{ with .Values.global.tag }}{{ . }}{{ else }}{{ range .Values.jobs }}{{ end }}{{ .Values.image.tag }}{{ end }}",
        "{{ $tag := .Values.image.tag }}{{ if .Values.global }}{{ if .Values.global.tag }}{{ $tag = 1 }}{{ end }}{{ end }}",
    ] {
        assert_eq!(preferred_to_tag(template), "global.tag", "{template}");
    }
}

#[test]
fn no_key_is_preferred_to_a_tag_that_comes_first_in_one_place() {
    for template in [
        "{{ .Values.image.tag | default .Values.global.tag }}",
        "{{ .Values.job.tag | default .Values.image.tag }} {{ .Values.image.tag }}",
        r#"{{ .Values.job.tag | default .Values.image.tag }} {{ include "library.image" . }}"#,
        r#"{{ printf "%s:%s" .Values.image.repository .Values.image.tag }}"#,
        "{{ $tag := .Values.image.tag }}{{ if .Values.canary }}{{ if .Values.next }}{{ $tag = .Values.next }}{{ end }}{{ end }}",
        "{{ if .Values.stateful }}{{ .Values.image.tag }}{{ else }}{{ .Values.image.tag }}{{ end }}",
        "{{ if not .Values.enabled }}{{ else }}{{ .Values.image.tag }}{{ end }}",
        r#"{{ if eq .Values.kind "job" }}{{ else }}{{ .Values.image.tag }}{{ end }}"#,
        "{{ if .Values.name }}{{ else }}{{ end }}{{ .Values.image.tag }}",
        "{{ if .Values.image.tag }}{{ else }}{{ .Values.image.tag }}{{ end }}",
        "{{ ) ( .Values.image.tag | }}{{ else }}{{ end }}",
    ] {
        assert_eq!(preferred_to_tag(template), "", "{template}");
    }
}

#[test]
fn a_tag_that_one_container_prefers_is_an_override() {
    let server = r#"{{ if .Values.paused }}{{ else }}{{ default (include "library.image" .) .Values.server.tag }}{{ end }}"#;
    let templates = Templates::of(&[server, r#"{{ include "library.image" . }}"#], &[LIBRARY]);
    assert_eq!((templates.preferred_to("image.tag"), templates.overrides_of("image.tag")), (Vec::new(), vec!["server.tag"]));
}
