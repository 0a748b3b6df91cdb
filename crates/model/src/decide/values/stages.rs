//! The names of environments, and the order in which a release passes them.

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
    use super::stage;

    #[test]
    fn environments_have_the_order_of_promotion() {
        assert!(["blue", "dev2", "QA", "eu-staging", "pre-prod", "prod-canary", "prod"].map(stage).is_sorted_by(|a, b| a < b));
    }
}
