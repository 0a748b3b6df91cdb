//! The setting `required_checks`, and the declaration `--no-checks` in it.
//!
//! An empty list only says that no CI is known, because `setup` guesses it.

/// As the only item of the list, it declares that no check counts, unless the forge requires it.
pub const NO_CHECKS: &str = "!*";

/// The setting for the options `--check` and `--no-checks`. `None`: neither is given.
pub fn of_options(checks: &[String], no_checks: bool) -> Option<Vec<String>> {
    if no_checks {
        return Some(vec![NO_CHECKS.to_owned()]);
    }
    (!checks.is_empty()).then(|| checks.to_vec())
}

/// Whether an operator has declared `--no-checks`.
pub fn ignores_checks(setting: &[String]) -> bool {
    setting == [NO_CHECKS]
}

/// The names of the checks that must pass.
pub fn names(setting: &[String]) -> &[String] {
    if ignores_checks(setting) { &[] } else { setting }
}
