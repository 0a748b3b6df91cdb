//! Every problem that the API answers: `docs/openapi.yaml` lists them for clients.

use std::borrow::Borrow;
use std::fmt::Display;

use adapters::problem::{Problem, ProblemType};
use api::problems::Facts;
use http::Method;
use model::input_error::InputError;
use model::request::BATCH_BYTES_MAX;
use serde_json::{Value, json};
use shared::StoreError;

const fn kind(status: u16, name: &'static str, title: &'static str) -> ProblemType {
    ProblemType { name, title, status }
}

pub(crate) const INVALID_REQUEST: ProblemType = kind(400, "invalid-request", "The request is not valid");
pub const NO_PRINCIPAL: ProblemType = kind(401, "no-principal", "The caller is not known");
pub(crate) const NOT_ALLOWED: ProblemType = kind(403, "not-allowed", "The rules do not allow this");
pub const NOT_FOUND: ProblemType = kind(404, "not-found", "Not found");
const METHOD_NOT_ALLOWED: ProblemType = kind(405, "method-not-allowed", "The path does not support this method");
pub(crate) const BINDING_HELD: ProblemType = kind(409, "binding-held", "The state of the access does not allow this");
pub(crate) const OVERTAKEN: ProblemType = kind(409, "overtaken", "A later item of the call has overtaken this one");
pub(crate) const SEATS_EXHAUSTED: ProblemType = kind(409, "seats-exhausted", "The target has no seat left");
pub(crate) const STALE_SEQUENCE: ProblemType = kind(409, "stale-sequence", "A newer build has sent its change already");
pub(crate) const PLACE_HELD: ProblemType = kind(409, "place-held", "A place of the change is held");
pub(crate) const TARGET_CLOSED: ProblemType = kind(409, "target-closed", "The target accepts no new grants");
pub(crate) const PARTITION_CLOSED: ProblemType = kind(409, "partition-closed", "The partition accepts no new requests");
pub(crate) const PROPOSAL_OPEN: ProblemType = kind(409, "proposal-open", "Another request for this access waits for approval");
pub(crate) const PROPOSAL_ENDED: ProblemType = kind(409, "proposal-ended", "The proposal has ended already");
pub(crate) const ALREADY_DECIDED: ProblemType = kind(409, "already-decided", "You have decided this proposal already");
pub(crate) const OTHER_CONTENT: ProblemType = kind(409, "other-content", "The decision is about another content");
pub(crate) const REQUEST_ENDED: ProblemType = kind(409, "request-ended", "The request has ended already");
pub(crate) const TWO_READINGS: ProblemType = kind(409, "two-readings", "The rollback can mean two things");
const TOO_LARGE: ProblemType = kind(413, "too-large", "The body is too large");
pub(crate) const TOO_MANY_WAITING: ProblemType = kind(429, "too-many-waiting", "The caller has too many waiting requests");
pub(crate) const KEY_REUSED: ProblemType = kind(422, "idempotency-key-reused", "The Idempotency-Key belongs to another request");
pub(crate) const UNKNOWN_TARGET: ProblemType = kind(422, "unknown-target", "The target is not set up");
const INTERNAL_ERROR: ProblemType = kind(500, "internal-error", "An operator must repair Muster");
pub(crate) const PARTITION_NOT_CONFIGURED: ProblemType = kind(503, "partition-not-configured", "The partition is not set up yet");
const RULES_UNCONFIRMED: ProblemType = kind(503, "rules-unconfirmed", "Muster cannot read the rules of the partition");
const TRY_AGAIN: ProblemType = kind(503, "try-again", "Another request changed the state first");
const UNAVAILABLE: ProblemType = kind(503, "unavailable", "The database cannot be reached");

/// Seconds a client waits before it tries again.
const RETRY_RACE_S: u32 = 1;
const RETRY_OUTAGE_S: u32 = 5;
const RETRY_CONFIGURATION_S: u32 = 60;
pub(crate) const RETRY_ROUND_S: u32 = 60;

/// Logs each problem. The detail of a refused request is not logged, because it may quote the request.
pub(crate) fn note(problem: &Problem) {
    let detail = (problem.kind.status >= 500).then_some(&problem.detail);
    tracing::info!(event = "problem", problem = problem.kind.name, status = problem.kind.status, detail);
}

/// Adds the state that has caused the problem.
pub(crate) fn with_facts(problem: Problem, facts: Facts) -> Problem {
    let Value::Object(members) = json!(facts) else { return problem };
    members.into_iter().fold(problem, |problem, (name, value)| problem.with(&name, value))
}

/// A wrong value of a query parameter. `says` follows its name.
pub(crate) fn of_parameter(name: &str, says: &str) -> InputError {
    InputError::invalid(name, format!("the query parameter {name}{says}")).saying(says)
}

/// More ids match the parameter `id` than one call reads.
pub(crate) fn too_many_ids() -> Problem {
    invalid(vec![of_parameter("id", " matches too many ids, and needs more characters")])
}

pub(crate) fn rules_unconfirmed() -> Problem {
    let why = "Muster has not been able to read a valid rules file for more than an hour, so it accepts only revokes; nothing was done; ask an \
               operator to run `muster doctor`";
    RULES_UNCONFIRMED.because(why).retry_after(RETRY_CONFIGURATION_S)
}

/// Most reasons in one answer, and most characters of each. They quote what the caller sent.
const ERRORS_MAX: usize = 20;
const ERROR_CHARS: usize = 500;

/// The request is not valid.
pub(crate) fn invalid(errors: Vec<InputError>) -> Problem {
    let more = errors.len().saturating_sub(ERRORS_MAX);
    let mut errors: Vec<InputError> = errors.into_iter().take(ERRORS_MAX).map(|error| error.shortened(clipped)).collect();
    if more > 0 {
        errors.push(InputError::general(format!("and there are {more} more reasons")));
    }
    let sentences = InputError::sentences(&errors);
    let detail = format!("nothing was done, because {}; correct it and send it again", sentences.join("; "));
    INVALID_REQUEST.because(detail).with("errors", sentences).with("mistakes", json!(errors))
}

/// Removes the middle of a long error, which contains the quoted value. The end stays, because it says what is wrong with the value.
fn clipped(text: &str) -> String {
    let count = text.chars().count();
    if count <= ERROR_CHARS {
        return text.to_owned();
    }
    let head: String = text.chars().take(ERROR_CHARS / 2).collect();
    let tail: String = text.chars().skip(count - ERROR_CHARS / 2).collect();
    format!("{head} … {tail}")
}

pub(crate) fn no_principal(why: &str) -> Problem {
    NO_PRINCIPAL.because(format!("nothing was done, because {why}; send a token or a signature that identifies you"))
}

pub(crate) fn refused(why: &str) -> Problem {
    NOT_ALLOWED.because(format!("nothing was done, because {why}"))
}

pub(crate) fn not_found(what: &str) -> Problem {
    NOT_FOUND.because(format!("there is no {what}, or you may not read it; check the id, or ask an operator"))
}

pub(crate) fn no_such_path(path: &str) -> Problem {
    NOT_FOUND.because(format!("the API has no path {path:?}; docs/openapi.yaml lists its paths"))
}

pub(crate) fn method_not_allowed(method: &Method, path: &str, allow: &str) -> Problem {
    METHOD_NOT_ALLOWED.because(format!("{path} does not support {method}; use {allow}")).with("allow", allow)
}

/// `bytes` is `None` for a compressed body, because Muster decompresses only one byte more than the limit.
pub(crate) fn too_large(bytes: Option<usize>, bytes_max: usize) -> Problem {
    let parts = if bytes_max == BATCH_BYTES_MAX { "calls" } else { "requests" };
    let size = bytes.map_or_else(|| format!("more than {bytes_max} bytes without its compression"), |bytes| format!("{bytes} bytes"));
    let why = format!("nothing was done, because the body has {size} and the limit is {bytes_max}; split it into several {parts}");
    TOO_LARGE
        .because(why)
        .with("bytes", bytes.unwrap_or(bytes_max + 1))
        .with("is_bytes_exact", bytes.is_some())
        .with("bytes_max", bytes_max)
}

/// Another transaction changed the state first. The same request will probably succeed at once.
pub(crate) fn try_again(what: &str) -> Problem {
    TRY_AGAIN.because(format!("{what}; nothing was done, send the same request again")).retry_after(RETRY_RACE_S)
}

/// The call reached its time limit before the database answered.
pub(crate) fn cut_off() -> Problem {
    UNAVAILABLE
        .because(
            "the call reached its time limit before the database answered, so it is unknown whether the request was admitted; send the \
             same request again with the same idempotency key: Muster carries it out only once",
        )
        .retry_after(RETRY_OUTAGE_S)
}

pub(crate) fn partition_not_configured() -> Problem {
    PARTITION_NOT_CONFIGURED
        .because(
            "nothing was done, because the partition of this target is not set up; ask an operator to set it up, then \
             send the same request again",
        )
        .retry_after(RETRY_CONFIGURATION_S)
}

/// The problem for an error of the database.
pub(crate) fn store(error: impl Borrow<StoreError>) -> Problem {
    match error.borrow() {
        error if !error.is_fault() => internal(error),
        StoreError::CommitUnknown(_) => unanswered(),
        error => {
            UNAVAILABLE.because(format!("Muster cannot use its database now; try again in a moment: {error}")).retry_after(RETRY_OUTAGE_S)
        }
    }
}

/// The connection broke before the database answered, so the result is unknown.
pub(crate) fn unanswered() -> Problem {
    UNAVAILABLE
        .because(
            "the connection to the database broke before it answered, so it is unknown whether this was done; send the same request \
             again, with the same Idempotency-Key if it has one: Muster carries it out only once",
        )
        .retry_after(RETRY_OUTAGE_S)
}

/// The cause is logged, and not shown to the caller.
pub(crate) fn internal(error: &dyn Display) -> Problem {
    tracing::error!(event = "internal_error", %error);
    INTERNAL_ERROR.because(
        "the stored data contradict each other, or the code does not match the schema; nothing was done; ask an operator to read the log",
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    const HERE: &str = include_str!("problems.rs");
    const DOCUMENTED: &str = include_str!("../../../../docs/openapi.yaml");

    /// The texts that follow each `before` in `text`, up to one of `ends`.
    fn each<'t>(text: &'t str, before: &str, ends: &[char]) -> BTreeSet<&'t str> {
        text.split(before).skip(1).filter_map(|rest| rest.split(ends).next()).collect()
    }

    #[test]
    fn a_response_has_at_most_twenty_reasons_and_shortens_them() {
        let long = format!("file {:?} is named twice", "x".repeat(200_000));
        let answer = super::invalid(vec![super::InputError::invalid("change", long); 50]).to_json();
        let errors = answer["errors"].as_array().expect("a list");
        assert_eq!((errors.len(), errors[20].as_str()), (21, Some("and there are 30 more reasons")));
        assert!(errors[0].as_str().is_some_and(|error| error.starts_with("file \"xxx") && error.ends_with("xxx\" is named twice")));
        assert!(answer.to_string().len() < 38_000);
        assert_eq!(answer["mistakes"][0]["field"], "change");
        assert_eq!(super::invalid(vec![super::InputError::general("short")]).to_json()["errors"], serde_json::json!(["short"]));
        let parts = &super::invalid(vec![super::InputError::missing("subject_id", "subject_id is missing")]).to_json()["mistakes"];
        assert_eq!(*parts, serde_json::json!([{ "code": "missing", "field": "subject_id", "says": " is missing", "form": "predicate" }]));
    }

    #[test]
    fn the_documented_problem_types_are_those_of_the_code() {
        let constants = HERE.lines().filter(|line| !line.starts_with(' ') && line.contains(": ProblemType = kind("));
        let answered: BTreeSet<&str> = constants.filter_map(|line| line.split('"').nth(1)).collect();
        let mut documented = each(DOCUMENTED, "enum: [/problems/", &[']']);
        assert!(documented.remove("not-authentic"), "the webhook's own");
        assert!(documented.remove("not-an-operator"), "of POST /ops, which `orders` answers");
        // On AWS, API Gateway answers unknown methods itself. Under `muster serve`, this code does.
        documented.insert("method-not-allowed");
        assert_eq!(answered, documented);
        assert!(answered.len() > 10, "{answered:?}");
    }
}
