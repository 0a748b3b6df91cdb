//! The one wording of changed values for the page, the merge request and the chat: `cart · dev, staging · 1.4.0 → 1.5.0`.

use std::collections::BTreeSet;

use api::deploys::SummaryLine;
use model::decide::values::changed::ChangedValue;
use model::decide::values::environments::{Location, locate};
use model::decide::values::stages::stage;
use model::paths::file_name;

use crate::layout::ServiceLayout;
use crate::versions::is_version;

const SEPARATOR: &str = " · ";
/// A title names this many services or environments. It counts a larger number.
const NAMED_MAX: usize = 3;

/// What the values of one line have in common.
#[derive(PartialEq, Eq)]
struct Topic<'v> {
    service: String,
    has_environment: bool,
    key: Option<&'v str>,
    new: Option<&'v str>,
}

struct Cell<'v> {
    environment: Option<String>,
    old: Option<&'v str>,
}

/// The lines have the order of their first values.
pub fn summary(values: &[ChangedValue]) -> Vec<SummaryLine> {
    let mut groups: Vec<(Topic<'_>, Vec<Cell<'_>>)> = Vec::new();
    for (value, Location { service, environment }) in values.iter().zip(locations(values)) {
        let topic = Topic { service, has_environment: environment.is_some(), key: named_key(value), new: value.runs_after() };
        let cell = Cell { environment, old: value.runs_before() };
        match groups.iter_mut().find(|(known, _)| *known == topic) {
            Some((_, cells)) => cells.push(cell),
            None => groups.push((topic, vec![cell])),
        }
    }

    groups.into_iter().map(|(topic, cells)| line(&topic, cells)).collect()
}

/// For values that are too many for a title: `cart, mail · prod`, or `12 services · prod`.
pub fn services_in_words(values: &[ChangedValue]) -> String {
    let locations = locations(values);
    let services: BTreeSet<&str> = locations.iter().map(|location| location.service.as_str()).collect();
    let services = named(&Vec::from_iter(services), "services");

    let environments: Option<BTreeSet<&str>> = locations.iter().map(|location| location.environment.as_deref()).collect();
    let Some(environments) = environments else { return services };
    let mut environments = Vec::from_iter(environments);
    environments.sort_by_key(|name| stage(name));

    format!("{services}{SEPARATOR}{}", named(&environments, "environments"))
}

/// The name of these keys of a file, such as `cart · prod`. Without keys, it names the whole file.
pub fn name_of_keys(layout: Option<&ServiceLayout>, path: &str, keys: &[String]) -> String {
    let value = |key: &str| {
        let declared = layout.and_then(|layout| layout.locate(path, key));
        ChangedValue { path: path.to_owned(), key: key.to_owned(), declared, ..ChangedValue::default() }
    };
    let values: Vec<ChangedValue> = if keys.is_empty() { vec![value("")] } else { keys.iter().map(|key| value(key)).collect() };
    summary(&values).into_iter().map(|line| line.name).collect::<Vec<_>>().join("; ")
}

fn locations(values: &[ChangedValue]) -> Vec<Location> {
    let guessed = locate(&values.iter().map(|value| (value.path.as_str(), value.key.as_str())).collect::<Vec<_>>());
    values.iter().zip(guessed).map(|(value, guessed)| value.declared.clone().unwrap_or(guessed)).collect()
}

fn named(names: &[&str], plural: &str) -> String {
    if names.len() <= NAMED_MAX { names.join(", ") } else { format!("{} {plural}", names.len()) }
}

/// `None`: the value is the version of its service, or the only value of its file.
fn named_key(value: &ChangedValue) -> Option<&str> {
    if value.key.is_empty() {
        let is_whole_file = value.new.is_none();
        return if is_whole_file { Some(file_name(&value.path)) } else { None };
    }
    if !is_version(&value.path, &value.key) {
        return Some(&value.key);
    }

    // One service can have a tag, a digest and a chart.
    let key = value.key.to_ascii_lowercase();
    if key.ends_with("digest") {
        return Some("digest");
    }
    let is_of_image = key.ends_with("tag") || key.ends_with("image");
    let is_of_chart = key.contains("chart") || key.starts_with("dependencies");
    (is_of_chart && !is_of_image).then_some("chart")
}

fn line(topic: &Topic<'_>, mut cells: Vec<Cell<'_>>) -> SummaryLine {
    cells.sort_by_key(|cell| (cell.environment.as_deref().and_then(stage), cell.environment.clone()));

    let mut environments: Vec<&str> = cells.iter().filter_map(|cell| cell.environment.as_deref()).collect();
    environments.dedup();
    let environments = environments.join(", ");
    let mut parts = vec![topic.service.as_str(), environments.as_str(), topic.key.unwrap_or_default()];
    parts.retain(|part| !part.is_empty());

    let old_values: Option<Vec<&str>> = cells.iter().map(|cell| cell.old).collect();
    let old = old_values.map(|all| if all.iter().all(|old| *old == all[0]) { all[0].to_owned() } else { all.join(", ") });
    let change = ChangedValue { old, new: topic.new.map(str::to_owned), ..ChangedValue::default() }.arrow();

    SummaryLine { name: parts.join(SEPARATOR), change }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each text is `PATH KEY OLD NEW`, and `?` is an unknown value.
    fn values(texts: &[&str]) -> Vec<ChangedValue> {
        let value = |text: &&str| {
            let words: Vec<&str> = text.split(' ').collect();
            let known = |at: usize| (words[at] != "?").then(|| words[at].to_owned());
            ChangedValue { path: words[0].into(), key: words[1].into(), old: known(2), new: known(3), ..ChangedValue::default() }
        };
        texts.iter().map(value).collect()
    }

    fn said(texts: &[&str]) -> Vec<String> {
        summary(&values(texts)).iter().map(SummaryLine::in_words).collect()
    }

    #[test]
    fn environments_with_the_same_new_version_share_a_line() {
        let staging = "apps/cart/overlays/staging/kustomization.yaml images[name=example.com/cart].newTag";
        let dev = staging.replace("staging", "dev");

        assert_eq!(said(&[&format!("{staging} 1.4.0 1.5.0"), &format!("{dev} 1.4.0 1.5.0")]), ["cart · dev, staging · 1.4.0 → 1.5.0"]);
        assert_eq!(said(&[&format!("{staging} 1.3 1.5"), &format!("{dev} 1.4 1.5")]), ["cart · dev, staging · 1.4, 1.3 → 1.5"]);
        assert_eq!(said(&[&format!("{staging} ? 1.5"), &format!("{dev} 1.4 1.5")]), ["cart · dev, staging · → 1.5"]);
        assert_eq!(said(&[&format!("{staging} 1 2"), &format!("{dev} 1 3")]), ["cart · staging · 1 → 2", "cart · dev · 1 → 3"]);
    }

    #[test]
    fn a_line_names_each_key_that_is_not_the_version() {
        for (value, expected) in [
            ("apps/shop.yaml image.tag v1 v2", "shop · v1 → v2"),
            ("envs/prod/cart/values.yaml replicas 2 3", "cart · prod · replicas · 2 → 3"),
            ("envs/prod/cart/values.yaml image.digest aa bb", "cart · prod · digest · aa → bb"),
            ("envs/prod/cart/release.yaml spec.chart.spec.version 1 2", "cart · prod · chart · 1 → 2"),
            ("envs/prod/cart/values.yaml db.password ? ?", "cart · prod · db.password · (not shown)"),
            ("envs/prod/cart/values.yaml  ? ?", "cart · prod · values.yaml · (not shown)"),
        ] {
            assert_eq!(said(&[value]), [expected]);
        }
    }

    #[test]
    fn a_title_counts_many_services() {
        let texts = ["a", "b", "c", "d"].map(|service| format!("envs/prod/{service}/values.yaml image.tag 1 2"));
        let all = values(&texts.each_ref().map(String::as_str));

        assert_eq!(services_in_words(&all), "4 services · prod");
        assert_eq!(services_in_words(&all[..2]), "a, b · prod");
        assert_eq!(services_in_words(&values(&[&texts[0], "apps/shop.yaml image.tag 1 2"])), "a, shop");
    }
}
