//! Errors over HTTP, in the format of RFC 9457.

use http::header::{ALLOW, CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, Response, StatusCode};
use serde_json::{Map, Value};

/// Media type of a problem.
pub const PROBLEM_JSON: &str = "application/problem+json";

/// One kind of problem: the part that is the same in each occurrence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProblemType {
    /// Last part of `type`, which is `/problems/NAME`; clients compare it.
    pub name: &'static str,
    pub title: &'static str,
    pub status: u16,
}

impl ProblemType {
    /// An occurrence: what happened, what it means, what to do.
    pub fn because(self, detail: impl Into<String>) -> Problem {
        Problem { kind: self, detail: detail.into(), members: Map::new(), retry_after_s: None }
    }

    /// The URI reference in the member `type`.
    pub fn uri(self) -> String {
        format!("/problems/{}", self.name)
    }
}

/// A problem as it is answered.
#[derive(Debug, Clone, PartialEq)]
pub struct Problem {
    pub kind: ProblemType,
    pub detail: String,
    members: Map<String, Value>,
    /// Seconds, for the header `Retry-After`.
    pub retry_after_s: Option<u32>,
}

impl Problem {
    /// Adds a member with a part of the current state.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.members.insert(name.to_owned(), value.into());
        self
    }

    #[must_use]
    pub fn retry_after(mut self, seconds: u32) -> Self {
        self.retry_after_s = Some(seconds);
        self
    }

    pub fn to_response(&self) -> Response<String> {
        let status = StatusCode::from_u16(self.kind.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let mut answer = response(status, PROBLEM_JSON, self.to_json().to_string());
        let headers = answer.headers_mut();
        if let Some(seconds) = self.retry_after_s {
            headers.insert(RETRY_AFTER, seconds.into());
        }
        if let Some(methods) = self.members.get("allow").and_then(|methods| methods.as_str()?.parse().ok()) {
            headers.insert(ALLOW, methods);
        }
        if status == StatusCode::UNAUTHORIZED {
            headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        answer
    }

    /// The body.
    pub fn to_json(&self) -> Value {
        let mut body = self.members.clone();
        body.insert("type".into(), self.kind.uri().into());
        body.insert("title".into(), self.kind.title.into());
        body.insert("status".into(), self.kind.status.into());
        body.insert("detail".into(), self.detail.as_str().into());
        Value::Object(body)
    }
}

/// An answer of the API.
pub fn response(status: StatusCode, content_type: &'static str, body: String) -> Response<String> {
    let mut answer = Response::new(body);
    *answer.status_mut() = status;
    answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    // Answers show the present state, so they must not be cached.
    answer.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn additional_members_do_not_replace_those_of_the_problem_type() {
        let kind = ProblemType { name: "binding-held", title: "The access is held", status: 409 };
        let body = kind.because("it is APPLYING").with("binding", "APPLYING").with("status", "X").with("type", "Y").to_json();
        assert_eq!(body["type"], "/problems/binding-held");
        assert_eq!(body["status"], 409);
        assert_eq!(body["binding"], "APPLYING");
        assert_eq!(body["detail"], "it is APPLYING");
    }
}
