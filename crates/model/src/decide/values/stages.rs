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
    let name = environment.to_ascii_lowercase().replace("pre-prod", "preprod").replace("non-prod", "nonprod");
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
pub fn differences(values: &[(&str, &str)]) -> Vec<Difference> {
    let stage_name = |environment: &str| stage(environment).map(|(_, name)| name);
    let in_stage = |name: &str| Vec::from_iter(values.iter().copied().filter(|(environment, _)| stage_name(environment) == Some(name)));

    let last_before = values.iter().filter_map(|(environment, _)| stage(environment)).filter(|(_, name)| *name != "production").max();
    let mut sources = in_stage("staging");
    if sources.is_empty()
        && let Some((_, name)) = last_before
    {
        sources = in_stage(name);
    }
    let Some((from, _)) = sources.first() else { return Vec::new() };

    let differing = in_stage("production").into_iter().filter(|(_, value)| sources.iter().all(|(_, staged)| !includes(value, staged)));
    differing.map(|(environment, _)| Difference { environment: environment.to_owned(), from: (*from).to_owned() }).collect()
}

#[cfg(test)]
mod tests {
    use super::{differences, stage};

    #[test]
    fn production_is_compared_with_staging_or_else_with_the_stage_before_it() {
        let cases: [(&[(&str, &str)], &str); 6] = [
            (&[("dev", "3"), ("staging", "2"), ("canary", "1"), ("prod-eu", "2"), ("prod-us", "1")], "prod-us from staging"),
            (&[("staging-a", "3"), ("staging-b", "2"), ("prod", "2")], ""),
            (&[("dev", "1"), ("qa", "2"), ("prod", "1")], "prod from qa"),
            (&[("dev", "2"), ("staging", "1")], ""),
            (&[("staging", "v2"), ("prod-eu", "v2@sha256:1"), ("prod-us", "v20")], "prod-us from staging"),
            (&[("blue", "2"), ("prod", "1")], ""),
        ];
        for (values, expected) in cases {
            let found: Vec<String> = differences(values).iter().map(|one| format!("{} from {}", one.environment, one.from)).collect();
            assert_eq!(found.join(", "), expected, "{values:?}");
        }
    }

    #[test]
    fn environments_have_the_order_of_promotion() {
        assert!(["blue", "dev2", "QA", "eu-staging", "pre-prod", "prod-canary", "prod"].map(stage).is_sorted_by(|a, b| a < b));
    }
}
