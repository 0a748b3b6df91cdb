//! The order in which a release passes the environments, and what production lacks of the stage before it.

use serde::{Deserialize, Serialize};

use super::versions::includes;

/// The usual names of environments, in the order in which a release passes them. The first word names the stage.
const STAGES: [&[&str]; 10] = [
    &["local", "sandbox"],
    &["development", "dev", "develop"],
    &["test", "testing", "tst"],
    &["qa"],
    &["integration", "int"],
    &["acceptance", "uat", "nonprod"],
    &["staging", "stage", "stag", "stg"],
    &["preproduction", "preprod"],
    &["canary"],
    &["production", "prod", "prd", "live"],
];

/// The position of an environment in the order of promotion, and the name of that stage.
pub fn stage(environment: &str) -> Option<(usize, &'static str)> {
    let name = without_region(environment).to_ascii_lowercase().replace("pre-prod", "preprod").replace("non-prod", "nonprod");
    let rank = name.split(['-', '_', '.']).filter_map(rank_of).min()?;
    Some((rank, STAGES[rank][0]))
}

pub(super) fn rank_of(word: &str) -> Option<usize> {
    STAGES.iter().position(|names| is_among(word, names))
}

/// A number at the end of the word does not count.
pub(super) fn is_among(word: &str, names: &[&str]) -> bool {
    let word = word.trim_end_matches(|letter: char| letter.is_ascii_digit());
    names.iter().any(|name| name.eq_ignore_ascii_case(word))
}

/// An environment of production that lacks the value of the stage before it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    pub environment: String,
    pub from: String,
}

/// Compares production with staging, or else with the last stage before production. `values` has pairs of an environment and its value.
///
/// `None`: one of the two has no value, so nothing was compared.
pub fn differences(values: &[(&str, &str)]) -> Option<Vec<Difference>> {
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
pub fn declared_differences(order: &[String], values: &[(&str, &str)]) -> Option<Vec<Difference>> {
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
pub fn sources_for<'s, T>(destination: &str, sources: &'s [T], name_of: impl Fn(&'s T) -> &'s str) -> &'s [T] {
    let same_region = sources.iter().find(|source| region_of(name_of(source)) == region_of(destination));
    same_region.map_or(sources, std::slice::from_ref)
}

fn region_of(environment: &str) -> Option<&str> {
    environment.split_once('/').map(|(_, region)| region)
}

/// `prd` for `prd/01`.
pub fn without_region(environment: &str) -> &str {
    environment.split('/').next().unwrap_or(environment)
}

/// Whether the environment is the named one, or one of its regions.
pub fn is_in(environment: &str, named: &str) -> bool {
    environment == named || without_region(environment) == named
}

#[cfg(test)]
mod tests {
    use super::{Difference, declared_differences, differences, stage};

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

    #[test]
    fn environments_have_the_order_of_promotion() {
        assert!(["blue", "dev2", "QA", "eu-staging", "pre-prod", "prod-canary", "prod"].map(stage).is_sorted_by(|a, b| a < b));
    }
}
