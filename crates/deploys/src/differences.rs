//! Finds what production lacks of the stage before it.

use api::deploys::{Difference, ValueRow};
use model::decide::values::NO_VALUE;
use model::decide::values::stages::{is_in, stage};

use crate::versions::{includes, without_name};

/// Sets the members of a row that follow from its values. `order` has the environments, if the team has declared them.
pub fn compared(row: ValueRow, order: Option<&[String]>) -> ValueRow {
    let mut known: Vec<(&str, &str)> = Vec::new();
    for (environment, cell) in row.cells() {
        let value = cell.value.as_deref().filter(|value| *value != NO_VALUE);
        known.extend(environment.zip(value.map(|value| without_name(&cell.key, value).trim_start_matches(':'))));
    }
    let differs = order.map_or_else(|| differences(&known), |order| declared_differences(order, &known));
    ValueRow { is_compared: differs.is_some(), differs: differs.unwrap_or_default(), is_declared: order.is_some(), ..row }
}

/// Compares production with staging, or else with the last stage before production. `values` has pairs of an environment and its value.
///
/// `None`: one of the two has no value, so nothing was compared.
fn differences(values: &[(&str, &str)]) -> Option<Vec<Difference>> {
    let stage_name = |environment: &str| stage(environment).map(|(_, name)| name);
    let in_stage = |name: &str| Vec::from_iter(values.iter().copied().filter(|(environment, _)| stage_name(environment) == Some(name)));

    let last_before = values.iter().filter_map(|(environment, _)| stage(environment)).filter(|(_, name)| *name != "production").max();
    let mut sources = in_stage("staging");
    if sources.is_empty()
        && let Some((_, name)) = last_before
    {
        sources = in_stage(name);
    }

    let (from, _) = sources.first()?;
    let production = in_stage("production");
    if production.is_empty() {
        return None;
    }
    let differing = production.iter().filter(|(_, value)| sources.iter().all(|(_, staged)| !includes(value, staged)));
    Some(differing.map(|(environment, _)| Difference { environment: (*environment).to_owned(), from: (*from).to_owned() }).collect())
}

/// As [`differences`], in the order that a team has declared. Its last environment is production, and so is each one with such a name.
fn declared_differences(order: &[String], values: &[(&str, &str)]) -> Option<Vec<Difference>> {
    let is_production = |name: &String| Some(name) == order.last() || stage(name).is_some_and(|(_, stage)| stage == "production");
    let of_environment = |name: &String| Vec::from_iter(values.iter().copied().filter(|(own, _)| is_in(own, name)));

    let production: Vec<(&str, &str)> = order.iter().filter(|name| is_production(name)).flat_map(of_environment).collect();
    let sources = order.iter().rev().filter(|name| !is_production(name)).map(of_environment).find(|found| !found.is_empty())?;
    if production.is_empty() {
        return None;
    }

    let difference = |&(environment, value): &(&str, &str)| {
        let paired = sources_for(environment, &sources, |(name, _)| name);
        let (from, _) = paired.iter().find(|(_, staged)| !includes(value, staged))?;
        Some(Difference { environment: environment.to_owned(), from: (*from).to_owned() })
    };
    Some(production.iter().filter_map(difference).collect())
}

/// The sources whose versions a destination must have: the one in its region, or else all.
pub(crate) fn sources_for<'s, T>(destination: &str, sources: &'s [T], name_of: impl Fn(&'s T) -> &'s str) -> &'s [T] {
    let same_region = sources.iter().find(|source| region_of(name_of(source)) == region_of(destination));
    same_region.map_or(sources, std::slice::from_ref)
}

fn region_of(environment: &str) -> Option<&str> {
    environment.split_once('/').map(|(_, region)| region)
}

#[cfg(test)]
mod tests {
    use super::{Difference, declared_differences, differences};

    fn in_words(found: Option<Vec<Difference>>) -> String {
        let Some(found) = found else { return "not compared".to_owned() };
        found.iter().map(|one| format!("{} from {}", one.environment, one.from)).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn production_is_compared_with_staging_or_else_with_the_stage_before_it() {
        let cases: [(&[(&str, &str)], &str); 6] = [
            (&[("dev", "3"), ("staging", "2"), ("canary", "1"), ("prod-eu", "2"), ("prod-us", "1")], "prod-us from staging"),
            (&[("staging-a", "3"), ("staging-b", "2"), ("prod", "2")], ""),
            (&[("dev", "1"), ("qa", "2"), ("prod", "1")], "prod from qa"),
            (&[("dev", "2"), ("staging", "1")], "not compared"),
            (&[("staging", "v2"), ("prod-eu", "v2@sha256:1"), ("prod-us", "v20")], "prod-us from staging"),
            (&[("blue", "2"), ("prod", "1")], "not compared"),
        ];
        for (values, expected) in cases {
            assert_eq!(in_words(differences(values)), expected, "{values:?}");
        }
    }

    #[test]
    fn the_last_declared_environment_is_compared_with_the_one_before() {
        let order = ["at22", "tt02", "main"].map(str::to_owned);
        let found = |values: &[(&str, &str)]| in_words(declared_differences(&order, values));
        assert_eq!(found(&[("at22", "3"), ("tt02", "2"), ("main/01", "2"), ("main/02", "1")]), "main/02 from tt02");
        assert_eq!(found(&[("at22", "3"), ("main", "2")]), "main from at22");
        assert_eq!(found(&[("at22", "3"), ("tt02", "2")]), "not compared");
    }

    #[test]
    fn a_region_is_compared_with_the_region_from_which_it_is_promoted() {
        let order = ["staging", "prod"].map(str::to_owned);
        let found = |prod: &[(&str, &str)]| {
            in_words(declared_differences(&order, &[&[("staging/eu", "2"), ("staging/us", "1")][..], prod].concat()))
        };
        assert_eq!(found(&[("prod/eu", "1"), ("prod/us", "1")]), "prod/eu from staging/eu");
        assert_eq!(found(&[("prod/eu", "2"), ("prod/us", "2")]), "prod/us from staging/us");
        assert_eq!(found(&[("prod/eu", "2"), ("prod/us", "1")]), "");
        assert_eq!(found(&[("prod/asia", "2")]), "prod/asia from staging/us");
    }
}
