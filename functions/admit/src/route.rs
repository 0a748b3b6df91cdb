//! Finds the API route of a request, and calls its handler.

use adapters::Request;
use adapters::problem::Problem;
use http::Method;
use model::input_error::InputError;
use percent_encoding::percent_decode_str;

use crate::AdmitState;
use crate::admission::{post_batch, post_request};
use crate::caller::Caller;
use crate::caller::identity;
use crate::caller::sight::Act;
use crate::routes::access::{accesses, decisions, offers, proposals, reviews, temporary_roles};
use crate::routes::follow::{batches, history, requests};
use crate::routes::promotions;
use crate::routes::start::{download, me, page, public, repositories, sign_in};
use crate::routes::values;
use crate::routes::values::holds;
use crate::web::answer::Answered;
use crate::web::problems;

/// Makes the list of routes and the function that calls their handlers from the same lines. `{id}` stands for any part of a path.
macro_rules! routes {
    (|$state:ident, $caller:ident, $id:ident, $request:ident| $($method:literal $path:literal => $call:expr,)+) => {
        /// The first route that fits a path counts.
        pub const ROUTES: &[(&str, &str)] = &[
            ("GET", PAGE), ("GET", SIGN_IN), ("GET", HEALTH), ("GET", STACK), ("GET", OPENAPI), ("GET", PROBLEM), ("GET", DOWNLOAD),
            $(($method, $path)),+
        ];

        async fn call(route: (&str, &str), $state: &AdmitState, $caller: &Caller, $id: &str, $request: &Request) -> Answered {
            match route {
                $(($method, $path) => $call.await,)+
                (_, path) => Err(problems::no_such_path(path)),
            }
        }
    };
}

/// Most bytes of a path with its query. API Gateway has a lower limit.
const ADDRESS_BYTES_MAX: usize = 16 * 1024;

const PAGE: &str = "/";
const SIGN_IN: &str = "/sign-in";
const HEALTH: &str = "/health";
const STACK: &str = "/stack";
const OPENAPI: &str = "/openapi.json";
const PROBLEM: &str = "/problems/{id}";
const DOWNLOAD: &str = "/download/{id}";

routes! { |state, caller, id, request|
    "GET" "/requests" => requests::list(state, caller, request),
    "POST" "/requests" => post_request::admit(state, caller, request),
    "POST" "/requests/batch" => post_batch::admit(state, caller, request),
    "GET" "/requests/{id}" => requests::show(state, caller, id, request),
    "DELETE" "/requests/{id}" => requests::withdraw(state, caller, id),
    "GET" "/proposals" => proposals::list(state, caller, request),
    "GET" "/proposals/{id}" => proposals::show(state, caller, id),
    "DELETE" "/proposals/{id}" => proposals::withdraw(state, caller, id),
    "POST" "/proposals/{id}/decisions" => decisions::decide(state, caller, id, request),
    "GET" "/promotions/{id}" => promotions::show(state, caller, id),
    "POST" "/promotions/{id}/decisions" => promotions::decide(state, caller, id, request),
    "GET" "/holds" => holds::list(state, caller),
    "DELETE" "/holds/{id}" => holds::release(state, caller, id, request),
    "GET" "/values" => values::list(state, caller, request),
    "GET" "/values/history" => values::history::show(state, caller, request),
    "GET" "/values/commits" => values::commits::list(state, caller, request),
    "GET" "/values/rollback" => values::rollback::plan(state, caller, request),
    "GET" "/offers" => offers::list(state, caller, request),
    "GET" "/repositories" => repositories::list(state, request),
    "GET" "/me" => me::show(state, caller),
    "GET" "/accesses" => accesses::list(state, caller, request),
    "DELETE" "/temporary-roles/{id}" => temporary_roles::end(state, caller, id, request),
    "GET" "/reviews" => reviews::list(state, caller, request),
    "GET" "/reviews/decisions" => reviews::decisions(state, caller, request),
    "POST" "/reviews/decisions" => reviews::decide(state, caller, request),
    "GET" "/batches" => batches::list(state, caller, request),
    "GET" "/batches/{id}" => batches::show(state, caller, id),
    "GET" "/status" => batches::status(state, caller, request),
    "GET" "/history" => history::show(state, request),
}

pub(crate) async fn answer_to(state: &AdmitState, request: &Request) -> Answered {
    if request.uri().path_and_query().is_some_and(|address| address.as_str().len() > ADDRESS_BYTES_MAX) {
        let why = format!("the path and the query have more than {ADDRESS_BYTES_MAX} bytes, which is the limit");
        return Err(problems::invalid(vec![InputError::general(why)]));
    }
    let path = crate::web::gateway::of(request).and_then(|gateway| gateway.path.as_deref()).unwrap_or(request.uri().path());
    let method = request.method();
    let (pattern, id) = find(method, path)?;
    let act = Act::of_call(&format!("{method} {pattern}")).ok_or_else(|| problems::refused("the table of rights lacks this route"))?;
    if act == Act::ReadPublic {
        return match pattern {
            PAGE => Ok(page::page(state.sign_in.as_ref())),
            SIGN_IN => sign_in::show(state.sign_in.as_ref()),
            HEALTH => public::health(state).await,
            STACK => public::stack(state),
            OPENAPI => Ok(public::openapi()),
            PROBLEM => public::problem(&id),
            DOWNLOAD => download::redirect(state.command_url.as_deref(), &id),
            _ => Err(problems::no_such_path(path)),
        };
    }
    // All other acts need a caller. The handler reads the objects, and asks for each of them.
    let caller = Caller::checked(state, request, act == Act::Ask).await?;
    let answered = call((method.as_str(), pattern), state, &caller, &id, request).await;
    answered.map_err(|problem| identity::explained(problem, caller.warnings()))
}

/// The pattern of the path and its id, if the API has this path with this method. Every caller may learn that.
fn find(method: &Method, path: &str) -> Result<(&'static str, String), Problem> {
    let fitting = ROUTES.iter().find_map(|(_, pattern)| Some((*pattern, id_in(path, pattern)?)));
    let (pattern, id) = fitting.ok_or_else(|| problems::no_such_path(path))?;
    let allowed: Vec<&str> = ROUTES.iter().filter(|(_, other)| *other == pattern).map(|(method, _)| *method).collect();
    if !allowed.contains(&method.as_str()) {
        return Err(problems::method_not_allowed(method, path, &allowed.join(", ")));
    }
    Ok((pattern, id))
}

/// `None`: the path does not fit the pattern. The id is empty if the pattern has none.
fn id_in(path: &str, pattern: &str) -> Option<String> {
    let [mut given, mut wanted] = [path, pattern].map(|text| text.split('/').filter(|part| !part.is_empty()));
    let mut id = String::new();
    loop {
        match (given.next(), wanted.next()) {
            (None, None) => return Some(id),
            (Some(part), Some("{id}")) => id = decoded(part),
            (part, expected) if part == expected => {}
            _ => return None,
        }
    }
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
        for (path, pattern, id) in
            [("", "/", ""), ("/", "/", ""), ("/requests/", "/requests", ""), ("//requests/a%2Fb", "/requests/{id}", "a/b")]
        {
            assert_eq!(find(&Method::GET, path).unwrap(), (pattern, id.to_owned()), "{path}");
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
            let problem = find(&method, path).unwrap_err();
            assert_eq!((problem.kind.status, problem.to_json()["allow"].as_str()), (405, Some(allow)), "{method} {path}");
        }
        for path in ["/nothing", "/index.html", "/requests/a/b", "/webhooks/gitlab"] {
            assert_eq!(find(&Method::GET, path).unwrap_err().kind.status, 404, "{path}");
        }
    }
}
