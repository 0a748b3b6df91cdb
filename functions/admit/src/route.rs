//! Finds the API route of a request, and calls its handler.

use adapters::problem::Problem;
use lambda_http::http::Method;
use lambda_http::{Request, RequestExt};
use percent_encoding::percent_decode_str;

use crate::answer::Answered;
use crate::caller::Caller;
use crate::{AdmitState, accesses, batches, decisions, history, holds, me, offers, page};
use crate::{post_batch, post_request, problems, proposals, requests, sign_in};

pub(crate) async fn answer_to(state: &AdmitState, request: &Request) -> Answered {
    let path = Some(request.raw_http_path()).filter(|raw| !raw.is_empty()).unwrap_or_else(|| request.uri().path());
    let parts = checked_parts(request.method(), path)?;
    let route = (request.method().as_str(), parts.as_slice());
    let caller = &match route {
        // These contain no data, so every caller may read them.
        (_, []) => return Ok(page::page(state.sign_in.as_ref(), false)),
        (_, ["sign-in"]) => return sign_in::show(state.sign_in.as_ref()),
        _ => Caller::checked(state, request, matches!(route, ("POST", ["requests", ..]))).await?,
    };
    match route {
        ("POST", ["requests"]) => post_request::admit(state, caller, request).await,
        ("POST", ["requests", "batch"]) => post_batch::admit(state, caller, request).await,
        ("GET", ["requests"]) => requests::list(state, caller, request).await,
        ("GET", ["requests", id]) => requests::show(state, caller, &decoded(id)).await,
        ("DELETE", ["requests", id]) => requests::withdraw(state, caller, &decoded(id)).await,
        ("GET", ["proposals"]) => proposals::list(state, caller, request).await,
        ("GET", ["proposals", id]) => proposals::show(state, caller, &decoded(id)).await,
        ("DELETE", ["proposals", id]) => proposals::withdraw(state, caller, &decoded(id)).await,
        ("POST", ["proposals", id, "decisions"]) => decisions::decide(state, caller, &decoded(id), request).await,
        ("GET", ["holds"]) => holds::list(state, caller).await,
        ("DELETE", ["holds", id]) => holds::release(state, caller, &decoded(id), request).await,
        ("GET", ["offers"]) => offers::list(state, caller, request).await,
        ("GET", ["me"]) => me::show(state, caller).await,
        ("GET", ["accesses"]) => accesses::list(state, caller, request).await,
        ("GET", ["batches"]) => batches::list(state, caller, request).await,
        ("GET", ["batches", id]) => batches::show(state, caller, &decoded(id)).await,
        ("GET", ["status"]) => batches::status(state, caller).await,
        ("GET", ["history"]) => history::show(state, request).await,
        _ => Err(problems::no_such_path(path)),
    }
}

/// The parts of the path, if the API has this path with this method. Every caller may learn that.
fn checked_parts<'p>(method: &Method, path: &'p str) -> Result<Vec<&'p str>, Problem> {
    let parts: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).collect();
    let allowed = match parts[..] {
        ["requests"] => "GET, POST",
        ["requests", "batch"] | ["proposals", _, "decisions"] => "POST",
        ["requests" | "proposals", _] => "GET, DELETE",
        ["holds", _] => "DELETE",
        [] | ["proposals" | "holds" | "offers" | "me" | "accesses" | "batches" | "status" | "history" | "sign-in"] | ["batches", _] => {
            "GET"
        }
        _ => return Err(problems::no_such_path(path)),
    };
    if allowed.split(", ").any(|one| one == method.as_str()) { Ok(parts) } else { Err(problems::method_not_allowed(method, path, allowed)) }
}

fn decoded(id: &str) -> String {
    percent_decode_str(id).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn extra_slashes_do_not_count_and_an_id_is_decoded() {
        for (path, parts) in
            [("", vec![]), ("/", vec![]), ("/requests/", vec!["requests"]), ("//requests/a%2Fb", vec!["requests", "a%2Fb"])]
        {
            assert_eq!(checked_parts(&Method::GET, path).unwrap(), parts, "{path}");
        }
        assert_eq!(decoded("a%2Fb%20c"), "a/b c");
    }

    #[test]
    fn a_wrong_method_returns_the_allowed_ones() {
        for (method, path, allow) in [
            (Method::PUT, "/requests", "GET, POST"),
            (Method::GET, "/requests/batch", "POST"),
            (Method::POST, "/requests/x", "GET, DELETE"),
            (Method::POST, "/proposals", "GET"),
            (Method::GET, "/proposals/x/decisions", "POST"),
            (Method::DELETE, "/batches/1", "GET"),
            (Method::POST, "/status", "GET"),
            (Method::POST, "/accesses", "GET"),
        ] {
            let problem = checked_parts(&method, path).unwrap_err();
            assert_eq!((problem.kind.status, problem.to_json()["allow"].as_str()), (405, Some(allow)), "{method} {path}");
        }
        for path in ["/nothing", "/index.html", "/requests/a/b", "/webhooks/gitlab"] {
            assert_eq!(checked_parts(&Method::GET, path).unwrap_err().kind.status, 404, "{path}");
        }
    }
}
