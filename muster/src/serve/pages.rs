//! Serves the API's documents. They are part of this program and the same for every caller.

use std::sync::LazyLock;

use adapters::problem::ProblemType;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};

use super::http::refusal;

pub(super) const NOT_FOUND: ProblemType = ProblemType { status: 404, name: "not-found", title: "Not found" };

/// The description is written in YAML for people; programs need JSON.
static OPENAPI: LazyLock<String> = LazyLock::new(|| {
    let read = edits::settings(include_str!("../../../docs/openapi.yaml"), edits::Format::Yaml);
    read.map(|value| value.to_string()).unwrap_or_default()
});

pub async fn openapi() -> Response {
    file("application/json", &OPENAPI)
}

/// The page to which the `type` of a problem points.
pub async fn problem(Path(name): Path<String>) -> Response {
    match crate::problems::page(&name) {
        Some(text) => file("text/markdown; charset=utf-8", text),
        None => refusal(&NOT_FOUND.because(format!("there is no problem with the name {name:?}; docs/problems lists all names"))),
    }
}

fn file(content_type: &'static str, text: &'static str) -> Response {
    let headers = [
        ("content-type", content_type),
        ("content-security-policy", "default-src 'none'; frame-ancestors 'none'"),
        ("cache-control", "no-cache"),
        ("x-content-type-options", "nosniff"),
        ("referrer-policy", "no-referrer"),
        ("cross-origin-opener-policy", "same-origin"),
    ];
    (headers, text).into_response()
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
