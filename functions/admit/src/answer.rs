//! HTTP responses.

use adapters::problem::{PROBLEM_JSON, Problem};
use http::header::{
    ALLOW, CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_TYPE, HeaderName, HeaderValue, LOCATION, RETRY_AFTER, WWW_AUTHENTICATE,
};
use http::{Response, StatusCode};
use serde::Serialize;

use crate::problems;

pub(crate) type Answered = Result<Response<String>, Problem>;

pub(crate) fn ok(body: &impl Serialize) -> Answered {
    json(StatusCode::OK, body)
}

/// A JSON answer.
pub(crate) fn json(status: StatusCode, body: &impl Serialize) -> Answered {
    let body = serde_json::to_string(body).map_err(|why| problems::internal(&why))?;
    Ok(response(status, "application/json", body))
}

/// A JSON answer with the header `Location`.
pub(crate) fn json_at(status: StatusCode, location: &str, body: &impl Serialize) -> Answered {
    let mut answer = json(status, body)?;
    set(&mut answer, LOCATION, location);
    Ok(answer)
}

pub(crate) fn problem(problem: &Problem) -> Response<String> {
    let status = StatusCode::from_u16(problem.kind.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let body = problem.to_json();
    let mut answer = response(status, PROBLEM_JSON, body.to_string());
    if let Some(seconds) = problem.retry_after_s {
        set(&mut answer, RETRY_AFTER, &seconds.to_string());
    }
    if let Some(methods) = body["allow"].as_str() {
        set(&mut answer, ALLOW, methods);
    }
    if status == StatusCode::UNAUTHORIZED {
        set(&mut answer, WWW_AUTHENTICATE, "Bearer");
    }
    answer
}

/// A table that a browser saves as a file of this name.
pub(crate) fn table(name: &str, csv: String) -> Response<String> {
    let mut answer = response(StatusCode::OK, "text/csv; charset=utf-8", csv);
    set(&mut answer, CONTENT_DISPOSITION, &format!("attachment; filename=\"{name}\""));
    answer
}

fn response(status: StatusCode, content_type: &'static str, body: String) -> Response<String> {
    let mut answer = Response::new(body);
    *answer.status_mut() = status;
    answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    // Answers show the present state, so they must not be cached.
    answer.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    answer
}

fn set(answer: &mut Response<String>, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        answer.headers_mut().insert(name, value);
    }
}
