//! Serves the API's documents. They are part of this program and the same for every caller.

use std::sync::LazyLock;

use adapters::problem::ProblemType;
use axum::body::Body;
use axum::extract::Path;
use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderName, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS};
use axum::http::{HeaderValue, Response};

use super::http::refusal;

const NOT_FOUND: ProblemType = ProblemType { status: 404, name: "not-found", title: "Not found" };

/// The description is written in YAML for people; programs need JSON.
static OPENAPI: LazyLock<String> = LazyLock::new(|| {
    let read = edits::settings(include_str!("../../../docs/openapi.yaml"), edits::Format::Yaml);
    read.map(|value| value.to_string()).unwrap_or_default()
});

pub async fn openapi() -> Response<Body> {
    file("application/json", &OPENAPI, NOTHING)
}

/// The page to which the `type` of a problem points.
pub async fn problem(Path(name): Path<String>) -> Response<Body> {
    match crate::problems::page(&name) {
        Some(text) => file("text/markdown; charset=utf-8", text, NOTHING),
        None => refusal(&NOT_FOUND.because(format!("there is no problem with the name {name:?}; docs/problems lists all names"))),
    }
}

const NOTHING: &str = "default-src 'none'; frame-ancestors 'none'";

fn file(content_type: &'static str, text: &'static str, policy: &'static str) -> Response<Body> {
    let mut answer = Response::new(Body::from(text));
    for (name, value) in [
        (CONTENT_TYPE, content_type),
        (CONTENT_SECURITY_POLICY, policy),
        (CACHE_CONTROL, "no-cache"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (REFERRER_POLICY, "no-referrer"),
        (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
    ] {
        if let Ok(value) = HeaderValue::from_str(value) {
            answer.headers_mut().insert(name, value);
        }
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
        assert!(read == serde_yaml_ng::from_str::<serde_json::Value>(include_str!("../../../docs/openapi.yaml")).expect("YAML"));
    }
}
