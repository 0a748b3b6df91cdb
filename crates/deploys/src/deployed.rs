//! Finds the keys of a file that say what is deployed: the tags and digests of images, and the versions of charts.

use edits::images::{ImageRef, KeyKind, is_deployed_version};
use edits::{Edit, Format};
use model::paths::check_path;
use places::Places;
use serde_json::Value;

use crate::file_names::{is_chart, is_chart_lock};
use crate::layout::{Declared, ServiceLayout};
use crate::leaves::{self, Leaf, text_of};
use crate::markers::Markers;
use crate::versions::is_release;
use crate::{app_version, charts};

/// Keys of one file.
const KEYS_MAX: usize = 2_000;

/// Where a field has its version.
#[derive(Clone, Copy)]
enum Field {
    /// In its whole value.
    Version,
    /// In its whole value, unless that is a branch.
    Revision,
    /// In the tag of an image, or else in its digest.
    Image,
    /// In the `ref` of an address, unless that is a branch.
    Address,
}

/// The fields that their makers have published. Each has the kinds of its document, if it needs one, and the last keys of its place.
const PUBLISHED: [(&[&str], &[&str], Field); 11] = [
    // Flux. A patch of a HelmRelease need not name its chart.
    (&[], &["spec", "chart", "spec", "version"], Field::Version),
    (&["OCIRepository", "GitRepository"], &["spec", "ref", "tag"], Field::Version),
    (&["OCIRepository"], &["spec", "ref", "digest"], Field::Version),
    (&["GitRepository"], &["spec", "ref", "commit"], Field::Version),
    // Argo CD
    (&[], &["spec", "source", "targetRevision"], Field::Revision),
    (&[], &["spec", "sources", "targetRevision"], Field::Revision),
    (&[], &["kustomize", "images"], Field::Image),
    // Kustomize
    (&[], &["resources"], Field::Address),
    (&[], &["bases"], Field::Address),
    (&[], &["components"], Field::Address),
    // Kubernetes
    (&[], &["image"], Field::Image),
];

/// Whether the file is worth a read.
pub fn may_have_keys(places: &Places, layout: Option<&ServiceLayout>, path: &str) -> bool {
    let format = Format::of(path).or_else(|| layout?.format_of(path));
    format.is_some_and(|format| format != Format::Lines) && check_path(path).is_ok() && !places.is_source(path, None)
}

/// The places, as a job names them. A file that cannot be read has none.
pub fn keys(path: &str, text: &str) -> Vec<Edit> {
    if is_chart_lock(path) { charts::keys_of_lock(text) } else { keys_with(path, text, None) }
}

/// As [`keys`], with what the layout declares about the file.
///
/// Such a file can override the version of another. So it also gives each key that may hold one, such as a lone `tag` or a branch.
pub(crate) fn keys_with(path: &str, text: &str, declared: Option<&Declared>) -> Vec<Edit> {
    let documents = edits::documents_resolved(path, text, declared.and_then(|declared| declared.format)).unwrap_or_default();
    let mut keys = Vec::new();
    each_version(&documents, text, declared, |_, place, _| keys.push(place));
    keys
}

/// As [`keys`], with what the layout says about the file, or about the folder around it.
pub fn keys_by_layout(path: &str, text: &str, layout: Option<&ServiceLayout>) -> Vec<Edit> {
    let Some(layout) = layout else { return keys(path, text) };
    let mut keys = keys_in_layout(path, text, layout);
    if is_chart(path) && !keys.contains(&app_version::place()) && charts::has_app_version(text) {
        keys.push(app_version::place());
    }
    keys
}

fn keys_in_layout(path: &str, text: &str, layout: &ServiceLayout) -> Vec<Edit> {
    if let Some(declared) = layout.declared(path) {
        return keys_with(path, text, Some(&declared));
    }

    let documents = edits::documents_resolved(path, text, None).unwrap_or_default();
    let of_folder = Declared { versions: layout.versions_in_folder(path), format: None };
    let mut keys = Vec::new();
    each_version(&documents, text, Some(&of_folder), |_, place, certainty| keys.extend((certainty == Certainty::Sure).then_some(place)));
    keys
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Certainty {
    Sure,
    /// It is a version if it overrides one.
    Possible,
}

pub(crate) fn each_version(
    documents: &[Value],
    text: &str,
    declared: Option<&Declared>,
    mut on_version: impl FnMut(&Leaf<'_>, Edit, Certainty),
) {
    let markers = Markers::of(text);
    let mut count = 0;
    let versions = declared.map_or(&[][..], |declared| &declared.versions);
    leaves::visit(documents, declared.and_then(|declared| declared.format), &mut |leaf| {
        if count >= KEYS_MAX || !leaf.is_reachable {
            return;
        }

        let field = field_of(leaf);
        let is_declared = is_declared(leaf, versions, &markers);
        if let Some(place) = sure_place(leaf, field, is_declared) {
            count += 1;
            on_version(leaf, place, Certainty::Sure);
        } else if declared.is_some() && (field.is_some() || is_declared || has_name_of_version(leaf)) {
            count += 1;
            let part = matches!(field, Some(Field::Address)).then_some(edits::REF);
            on_version(leaf, leaf.place(part), Certainty::Possible);
        }
    });
}

fn sure_place(leaf: &Leaf<'_>, field: Option<Field>, is_declared: bool) -> Option<Edit> {
    if !is_literal(leaf.value) {
        return None;
    }
    let published = field.and_then(|field| place_in(leaf, field));
    if published.is_some() || !is_declared {
        return published;
    }

    let is_image = text_of(leaf.value).contains('/');
    place_in(leaf, if is_image { Field::Image } else { Field::Version }).or_else(|| Some(leaf.place(None)))
}

fn has_name_of_version(leaf: &Leaf<'_>) -> bool {
    let kind = KeyKind::of_place(leaf.at);
    (kind.selects_release() || kind == KeyKind::Sha) && !leaf.value.is_boolean() && !is_version_of_api(leaf)
}

/// Kubernetes names the kind of an object with such a version, also in the target of a patch.
pub(crate) fn is_version_of_api(leaf: &Leaf<'_>) -> bool {
    let is_like_v1 = leaf.value.as_str().is_some_and(|text| {
        let numbers = text.replacen("alpha", "", 1).replacen("beta", "", 1);
        numbers.strip_prefix('v').is_some_and(|numbers| numbers.len() <= 2 && numbers.parse::<u8>().is_ok())
    });
    match leaf.keys()[..] {
        [.., "apiVersion"] => true,
        [.., "target", "version"] => is_like_v1,
        [.., "version"] => is_like_v1 && leaf.holder["kind"].is_string(),
        _ => false,
    }
}

fn is_declared(leaf: &Leaf<'_>, declared: &[String], markers: &Markers<'_>) -> bool {
    let is_marked = leaf.keys().last().is_some_and(|key| markers.has(key, leaf.value));
    is_marked || !declared.is_empty() && declared.contains(&edits::place(leaf.at))
}

fn field_of(leaf: &Leaf<'_>) -> Option<Field> {
    let mut keys = leaf.keys();
    // A parameter of Argo CD and a JSON patch name their key in a text.
    if keys.ends_with(&["helm", "parameters", "value"])
        && let Some(name) = leaf.holder["name"].as_str()
    {
        keys = name.split(['.', '/']).collect();
    } else if let Some((path, inside)) = leaves::operation_of(leaf.at) {
        keys = path.split(['.', '/']).chain(leaves::keys_of(inside)).collect();
    }

    let (key, above) = keys.split_last()?;
    let parent = above.last().map(|parent| parent.to_lowercase()).unwrap_or_default();
    let is_beside_image = leaf.holder["image"].as_str().is_some_and(|image| ImageRef::of(image).version.is_empty());
    let is_of_image = *key == "version" && (parent == "image" || is_beside_image);
    if leaf.holder.is_object() && (is_of_image || is_deployed_version(&parent, leaf.holder, key)) {
        return Some(Field::Version);
    }

    let kind = leaf.root["kind"].as_str().unwrap_or_default();
    let published = PUBLISHED.iter().find(|(kinds, end, _)| keys.ends_with(end) && (kinds.is_empty() || kinds.contains(&kind)));
    published.map(|(_, _, field)| *field)
}

fn place_in(leaf: &Leaf<'_>, field: Field) -> Option<Edit> {
    let text = text_of(leaf.value);
    match field {
        Field::Version => Some(leaf.place(None)),
        Field::Revision => is_release(&text).then(|| leaf.place(None)),
        Field::Image if ImageRef::of(&text).tag().is_some() => Some(leaf.place(Some(edits::TAG))),
        Field::Image => text.contains("@sha256:").then(|| leaf.place(None)),
        Field::Address => {
            let (_, rest) = text.split_once("?ref=")?;
            is_release(rest.split('&').next()?).then(|| leaf.place(Some(edits::REF)))
        }
    }
}

/// A template or a variable does not say what is deployed.
pub(crate) fn is_literal(value: &Value) -> bool {
    value.is_number() || value.as_str().is_some_and(|text| !text.is_empty() && !text.contains(['{', '$']) && !text.starts_with("var."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::request::ChangedPlace;

    #[test]
    fn tags_and_chart_versions_are_found_and_nothing_else() {
        for (text, expected) in [
            ("image: {repository: shop, tag: 1.10}\nreplicas: 2", "image.tag"),
            ("images: [{name: a, newTag: v1}, {name: b, digest: 'sha256:1'}]", "images[name=a].newTag images[name=b].digest"),
            ("containers: [{name: a, image: 'reg:5000/a:v1'}, {name: b, image: 'reg:5000/b'}]", "containers[name=a].image.|tag"),
            ("spec: {chart: {spec: {chart: shop, version: 1.2.3}}}", "spec.chart.spec.version"),
            ("sources: [{chart: shop, targetRevision: 1.2.3}, {path: a, targetRevision: HEAD}]", "sources[chart=shop].targetRevision"),
            ("version: 1\ndependencies: [{name: db, version: 2}]", "dependencies[name=db].version"),
            (
                "helmCharts: [{name: board, releaseName: a, version: 1.0.0}, {name: board, releaseName: b, version: 2.0.0}]",
                "helmCharts[releaseName=a].version helmCharts[releaseName=b].version",
            ),
            ("kind: Job\nmetadata: {name: a}\nimageTag: v1\n---\nimageTag: v2", "#Job/a imageTag #1 imageTag"),
            ("kind: OCIRepository\nspec: {url: 'oci://r/a', ref: {tag: 1.2.3, digest: 'sha256:1'}}", "spec.ref.digest spec.ref.tag"),
            ("kind: OCIRepository\nspec: {ref: {semver: '>=1'}}\n---\nkind: Link\nspec: {ref: {tag: a}}", ""),
            ("containers: [{name: a, image: 'reg:5000/a@sha256:1'}]", "containers[name=a].image"),
            ("spec: {chart: {spec: {version: 1.2.3}}}", "spec.chart.spec.version"),
            ("spec: {source: {path: a, targetRevision: v1.2.3}}", "spec.source.targetRevision"),
            ("spec: {source: {path: a, targetRevision: release-1.2}}", ""),
            ("helm: {parameters: [{name: image.tag, value: v1}, {name: size, value: '2'}]}", "helm.parameters[name=image.tag].value"),
            ("helm:\n  values: |\n    image: {tag: v1}", "helm.values.|yaml.image.tag"),
            ("kustomize: {images: ['acme/shop:v1']}", "kustomize.images[^=acme/shop:].|tag"),
            ("resources: ['a.io/b?ref=v1.0.0', 'a.io/c?ref=main', 'https://u:p@a.io/d?ref=v1.0.0']", "resources[^=a.io/b?ref=].|ref"),
            ("patches:\n- target: {name: a}\n  patch: |\n    image: a:v1", "patches[target.name=a].patch.|yaml.image.|tag"),
            (
                "patches:\n- target: {kind: Job}\n  patch: |\n    - {op: replace, path: /a/0/image, value: 'a:v1'}",
                "patches[target.kind=Job].patch.|yaml[path=/a/0/image].value.|tag",
            ),
            (
                "a: {image: shop, version: 1}\nimage: {version: 2}\nz: {image: 'shop:v1', version: 3}",
                "a.version image.version z.image.|tag",
            ),
            ("- {op: replace, path: /a/0/image, value: 'a:v1'}\n- {op: add, path: /a/tag, value: b}", "[path=/a/0/image].value.|tag"),
            ("- {op: add, path: /spec/values/image, value: {tag: v1}}", "[path=/spec/values/image].value.tag"),
            ("build: b1 # {\"$imagepolicy\": \"a:b:tag\"}\nrepo: shop # {\"$imagepolicy\": \"a:b:name\"}", "build"),
            ("tag: blue\nimage: {tag: ''}\nimageTag: '{{ .tag }}'", ""),
            ("image: {tag: [v1", ""),
        ] {
            let found: Vec<String> = keys("a.yaml", text).iter().map(|edit| ChangedPlace(Some(edit)).key()).collect();
            assert_eq!(found.join(" "), expected, "{text}");
        }
    }
}
