//! Answers that need no sign-in, because they contain no data: the API's documents, its health and its stack.

use std::sync::LazyLock;

use http::{HeaderValue, Response, StatusCode};
use serde_json::json;

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::bearer;
use crate::routes::follow::batches;
use crate::web::answer::{self, Answered};
use crate::web::problem_pages;
use crate::web::problems::{self, NOT_FOUND};

/// The description is written in YAML for people; programs need JSON.
static OPENAPI: LazyLock<String> = LazyLock::new(|| {
    let read = edits::settings(include_str!("../../../../../docs/openapi.yaml"), edits::Format::Yaml);
    read.map(|value| value.to_string()).unwrap_or_default()
});

pub(crate) fn openapi() -> Response<String> {
    file("application/json", &OPENAPI)
}

/// The page to which the `type` of a problem points.
pub(crate) fn problem(name: &str) -> Answered {
    match problem_pages::page(name) {
        Some(text) => Ok(file("text/markdown; charset=utf-8", text)),
        None => Err(NOT_FOUND.because(format!("there is no problem with the name {name:?}; docs/problems lists all names"))),
    }
}

/// For load balancers and supervisors: whether the API can answer.
pub(crate) async fn health(state: &AdmitState) -> Answered {
    let caller = Caller::new(bearer::named("health")?.into(), &state.claim_names)?;
    let status = match batches::status(state, &caller, &adapters::Request::default()).await.inspect_err(problems::note) {
        Ok(_) => StatusCode::OK,
        Err(problem) => problem.to_response().status(),
    };
    answer::json(status, &json!({ "healthy": status.is_success(), "version": env!("CARGO_PKG_VERSION"), "commit": state.commit }))
}

pub(crate) fn stack(state: &AdmitState) -> Answered {
    answer::ok(state.stack.as_ref().ok_or_else(|| NOT_FOUND.because("this Muster is not a stack on AWS"))?)
}

fn file(content_type: &'static str, text: &str) -> Response<String> {
    let headers = [
        ("content-type", content_type),
        ("content-security-policy", "default-src 'none'; frame-ancestors 'none'"),
        ("cache-control", "no-cache"),
        ("x-content-type-options", "nosniff"),
        ("referrer-policy", "no-referrer"),
        ("cross-origin-opener-policy", "same-origin"),
    ];
    let mut answer = Response::new(text.to_owned());
    for (name, value) in headers {
        answer.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_api_description_is_valid_json() {
        let read: serde_json::Value = serde_json::from_str(&OPENAPI).expect("docs/openapi.yaml is YAML");
        assert_eq!(read["openapi"], "3.1.0");
        assert!(read == serde_saphyr::from_str::<serde_json::Value>(include_str!("../../../../../docs/openapi.yaml")).expect("YAML"));
    }
}
