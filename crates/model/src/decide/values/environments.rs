//! Finds the environment and the service of a key, by the names in its path and in the key itself.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::stages::{is_among, rank_of};

/// Beside a stage, these words belong to the name of the environment, as in `prod-eu-west-1`. The empty word stands for a number.
const QUALIFIERS: &[&str] =
    &["", "pre", "non", "eu", "us", "uk", "ap", "asia", "europe", "emea", "apac", "east", "west", "north", "south", "central"];
/// Folders that contain environments.
const PARENTS: &[&str] = &["envs", "env", "environments", "overlays", "stages", "clusters"];
/// What all environments share.
const SHARED: &[&str] = &["base", "_base", "common", "shared", "default", "defaults", "global", "secrets", "values", "kustomization"];
/// These names do not tell services apart.
const GENERAL: &str = "app apps applications services charts helm k8s kubernetes manifests deploy deployment deployments release releases \
    helmrelease patch version versions image images tag tags newtag digest spec template containers terraform chart helmcharts \
    dependencies ref yaml image_tag chart_version";

/// One key of one service. The path or the key has `*` in place of the environment.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Row {
    pub path: String,
    pub key: String,
}

/// Why a part of a name may be an environment, from the weakest reason to the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// `values-blue.yaml`. It counts only beside another environment.
    ValuesFile,
    /// `envs/blue/`
    Parent,
    /// `cart-prod/`, but also `test-runner/`. It counts only beside another environment.
    PartOfName,
    /// `prod/` or `values-prod.yaml`
    WholeName,
    /// `envs/prod/`
    StageInParent,
}

/// The parts of a text between these separators, each with its start.
fn parts<'t>(text: &'t str, separators: &[char]) -> Vec<(usize, &'t str)> {
    let mut found = Vec::new();
    let mut start = 0;
    for part in text.split(separators) {
        found.push((start, part));
        start += part.len() + 1;
    }
    found
}

/// The last stage in a name, with the qualifiers beside it.
fn stage_in(name: &str) -> Option<Range<usize>> {
    let words = parts(name, &['-', '_', '.']);
    let at = words.iter().rposition(|(_, word)| rank_of(word).is_some())?;
    let qualifies = |(_, word): &&(usize, &str)| !word.is_empty() && is_among(word, QUALIFIERS);
    let (start, _) = words[at - words[..at].iter().rev().take_while(qualifies).count()];
    let (last, word) = words[at + words[at + 1..].iter().take_while(qualifies).count()];
    Some(start..last + word.len())
}

/// Whether a name is that of a region or a cluster, such as `eu-west-1` or `02`.
pub fn is_region(name: &str) -> bool {
    !name.is_empty() && name.split(['-', '_']).all(|word| is_among(word, QUALIFIERS))
}

fn without_extension(path: &str) -> &str {
    match path.rsplit_once('.') {
        Some((stem, extension)) if !extension.contains(['/', '*']) && rank_of(extension).is_none() => stem,
        _ => path,
    }
}

fn guesses_in_path(path: &str) -> Vec<(Evidence, Range<usize>)> {
    let mut guesses = Vec::new();
    let mut parent = "";
    for (start, name) in parts(without_extension(path), &['/']) {
        let end = start + name.len();
        let suffix = name.strip_prefix("values").and_then(|rest| rest.strip_prefix(['-', '.', '_']));
        let own = suffix.unwrap_or(name);
        let whole = end - own.len()..end;
        let is_in_parent = PARENTS.contains(&parent);
        parent = name;
        match stage_in(own) {
            _ if own.is_empty() || SHARED.contains(&own) => {}
            Some(found) if found.len() == own.len() && is_in_parent => guesses.push((Evidence::StageInParent, whole)),
            Some(found) if found.len() == own.len() || suffix.is_some() => guesses.push((Evidence::WholeName, whole)),
            _ if is_in_parent => guesses.push((Evidence::Parent, whole)),
            Some(found) => guesses.push((Evidence::PartOfName, whole.start + found.start..whole.start + found.end)),
            None if suffix.is_some() => guesses.push((Evidence::ValuesFile, whole)),
            None => {}
        }
    }
    guesses
}

fn starred(text: &str, part: &Range<usize>) -> String {
    format!("{}*{}", &text[..part.start], &text[part.end..])
}

/// The part of each path that names its environment. Of two equal guesses, the later one counts.
fn in_paths<'n>(paths: &BTreeSet<&'n str>) -> BTreeMap<&'n str, Range<usize>> {
    let guesses: Vec<_> = paths.iter().map(|path| (*path, guesses_in_path(path))).collect();
    let mut files = BTreeMap::<String, usize>::new();
    for (path, own) in &guesses {
        for (_, part) in own {
            *files.entry(starred(path, part)).or_default() += 1;
        }
    }
    let mut found = BTreeMap::new();
    for (path, mut own) in guesses {
        own.retain(|(evidence, part)| !matches!(evidence, Evidence::ValuesFile | Evidence::PartOfName) || files[&starred(path, part)] > 1);
        found.extend(own.into_iter().max_by_key(|(evidence, _)| *evidence).map(|(_, part)| (path, part)));
    }
    found
}

/// The first step of a key that is the name of an environment.
fn in_key(key: &str) -> Option<Range<usize>> {
    let steps = parts(key, &['.', '[', ']', '=', ' ', '/']);
    steps.into_iter().find(|(_, step)| stage_in(step) == Some(0..step.len())).map(|(start, step)| start..start + step.len())
}

/// The row and the environment of each pair of a file and a key, in the same order.
/// Keys name environments only in a file that has several, because `canary.image.tag` alone is a usual key of a chart.
pub fn rows<'n>(names: &[(&'n str, &'n str)]) -> Vec<(Row, Option<&'n str>)> {
    let of_paths = in_paths(&names.iter().map(|(path, _)| *path).collect());
    let mut of_keys = BTreeMap::<&str, BTreeSet<&str>>::new();
    for &(path, key) in names.iter().filter(|(path, _)| !of_paths.contains_key(path)) {
        of_keys.entry(path).or_default().extend(in_key(key).map(|part| &key[part]));
    }
    let row = |&(path, key): &(&'n str, &'n str)| {
        if let Some(part) = of_paths.get(path) {
            return (Row { path: starred(path, part), key: key.to_owned() }, Some(&path[part.clone()]));
        }
        match in_key(key) {
            Some(part) if of_keys[path].len() > 1 => (Row { path: path.to_owned(), key: starred(key, &part) }, Some(&key[part])),
            _ => (Row { path: path.to_owned(), key: key.to_owned() }, None),
        }
    };
    names.iter().map(row).collect()
}

/// The service and the environment of a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Location {
    pub service: String,
    pub environment: Option<String>,
}

/// The location of each pair of a file and a key, in the same order. A name such as `cart-prod/` shows its environment only beside another
/// one, so a caller passes all its keys at once.
pub fn locate(names: &[(&str, &str)]) -> Vec<Location> {
    let location =
        |(row, environment): (Row, Option<&str>)| Location { service: row.service(), environment: environment.map(str::to_owned) };
    rows(names).into_iter().map(location).collect()
}

/// The name without its environment, if it tells services apart.
fn telling(name: &str) -> Option<&str> {
    let name = name.trim_matches(['*', '-', '_', '.', '"', '|', ':']);
    let mut general = GENERAL.split(' ').chain(PARENTS.iter().chain(SHARED).copied());
    (!name.is_empty() && !general.any(|word| word.eq_ignore_ascii_case(name))).then_some(name)
}

impl Row {
    /// A short name for people. One file can have the versions of several services, so the key of a version adds its names.
    pub fn service(&self) -> String {
        let mut names: Vec<&str> = without_extension(&self.path).split('/').filter_map(telling).collect();
        let key = self.key.to_ascii_lowercase();
        if names.is_empty() || ["tag", "image", "version", "digest"].iter().any(|end| key.ends_with(end)) {
            for name in self.steps().into_iter().filter_map(telling) {
                if !names.contains(&name) {
                    names.push(name);
                }
            }
        }
        if names.is_empty() { self.path.clone() } else { names.join("/") }
    }

    /// Of `#Deployment/cart` and of `[name=example.com/cart]`, only `cart` counts. The last step counts only if the others tell nothing
    /// and it names no version, as in `versions.cart`.
    fn steps(&self) -> Vec<&str> {
        let mut steps = Vec::new();
        for part in self.key.split(['[', ']', ' ']) {
            match part.rsplit_once(['=', '/']) {
                Some((_, name)) => steps.push(name),
                None if part.starts_with('#') => {}
                None => steps.extend(part.split('.')),
            }
        }
        let last = steps.pop().unwrap_or_default();
        if !steps.iter().any(|step| telling(step).is_some()) && !last.ends_with("Tag") && !last.ends_with("Version") {
            steps.push(last);
        }
        steps
    }
}

#[cfg(test)]
mod tests {
    use super::{locate, rows};

    /// Each key as `SERVICE ENVIRONMENT`.
    fn found(names: &[(&str, &str)]) -> Vec<String> {
        locate(names).iter().map(|found| format!("{} {}", found.service, found.environment.as_deref().unwrap_or("-"))).collect()
    }

    #[test]
    fn each_layout_has_one_row_for_each_service() {
        for (path, key) in [
            ("envs/ENV/APP/values.yaml", "image.tag"),
            ("apps/APP/overlays/ENV/kustomization.yaml", "images[name=example.com/APP].newTag"),
            ("APP/values-ENV.yaml", "imageTag"),
            ("charts/APP/values.ENV.yaml", "replicas"),
            ("apps/ENV/APP.yaml", "image.tag"),
            ("apps/APP-ENV/values.yaml", "image.tag"),
            ("envs/APP/ENV.yaml", "image.tag"),
            ("envs/ENV/APP/deployment.yaml", "spec.template.spec.containers[name=app].image.|tag"),
            ("envs/ENV/APP/helmrelease.yaml", "spec.chart.spec.version"),
            ("envs/ENV.yaml", "services.APP.tag"),
            ("ENV/versions.json", "APP"),
            ("ENV/apps.yaml", "#Deployment/APP spec.template.spec.containers[name=app].image"),
            ("versions.yaml", "ENV.APP.image.tag"),
            ("versions.yaml", "services.APP.ENV"),
        ] {
            let cells = [("cart", "staging"), ("cart", "prod-eu-1"), ("dev-portal", "staging"), ("dev-portal", "prod-eu-1")];
            let texts = cells.map(|(app, environment)| [path, key].map(|text| text.replace("APP", app).replace("ENV", environment)));
            let names: Vec<_> = texts.iter().map(|[path, key]| (path.as_str(), key.as_str())).collect();
            assert_eq!(found(&names), cells.map(|(app, environment)| format!("{app} {environment}")), "{path} {key}");
            let rows = rows(&names);
            assert!(rows[0].0 == rows[1].0 && rows[1].0 != rows[2].0, "{path} {key}");
        }
    }

    #[test]
    fn a_service_is_never_taken_for_an_environment() {
        let cases = [
            (("envs/staging/cart/values.yaml", "tag"), "cart staging"),
            (("envs/staging/mail/values.yaml", "tag"), "mail staging"),
            (("envs/prod/test/values.yaml", "tag"), "test prod"),
            (("envs/blue/cart/values.yaml", "tag"), "cart blue"),
            (("envs/base/cart/values.yaml", "tag"), "cart -"),
            (("apps/products/values.yaml", "tag"), "products -"),
            (("apps/test-runner/values.yaml", "tag"), "test-runner -"),
            (("apps/bücher/values.yaml", "canary.image.tag"), "bücher/canary -"),
            (("VERSION", ""), "VERSION -"),
        ];
        assert_eq!(found(&cases.map(|(name, _)| name)), cases.map(|(_, expected)| expected));
    }
}
