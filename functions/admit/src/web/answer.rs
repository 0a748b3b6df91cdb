//! HTTP responses.

use adapters::problem::{Problem, response};
use http::header::{CONTENT_DISPOSITION, HeaderName, HeaderValue, LOCATION};
use http::{Response, StatusCode};
use serde::Serialize;

use crate::web::problems;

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

/// Sends the caller on to another address.
pub(crate) fn redirect(location: &str) -> Response<String> {
    let mut answer = response(StatusCode::FOUND, "text/plain", format!("{location}\n"));
    set(&mut answer, LOCATION, location);
    answer
}

/// A table that a browser saves as a file of this name.
pub(crate) fn table(name: &str, csv: String) -> Response<String> {
    let mut answer = response(StatusCode::OK, "text/csv; charset=utf-8", csv);
    set(&mut answer, CONTENT_DISPOSITION, &format!("attachment; filename=\"{name}\""));
    answer
}

fn set(answer: &mut Response<String>, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        answer.headers_mut().insert(name, value);
    }
}
