//! One page for each type of problem in the API's answers: its meaning and what to do.

macro_rules! pages {
    ($($name:literal),+ $(,)?) => {
        /// Names and texts, by name.
        pub const PAGES: &[(&str, &str)] = &[$(($name, include_str!(concat!("../../../../docs/problems/", $name, ".md")))),+];
    };
}

pages!(
    "already-decided",
    "binding-held",
    "foreign-page",
    "idempotency-key-reused",
    "internal-error",
    "invalid-request",
    "method-not-allowed",
    "no-principal",
    "not-allowed",
    "not-an-operator",
    "not-authentic",
    "not-found",
    "other-content",
    "overtaken",
    "partition-closed",
    "partition-not-configured",
    "place-held",
    "proposal-ended",
    "proposal-open",
    "request-ended",
    "rules-unconfirmed",
    "seats-exhausted",
    "stale-sequence",
    "target-closed",
    "too-large",
    "too-many-waiting",
    "too-slow",
    "try-again",
    "two-readings",
    "unavailable",
    "unknown-target",
);

/// The page at `/problems/NAME`.
pub fn page(name: &str) -> Option<&'static str> {
    PAGES.iter().find(|(one, _)| *one == name).map(|(_, text)| *text)
}
