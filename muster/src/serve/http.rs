//! HTTP: identifies the caller, reads the body, and passes each call to its handler.

use std::sync::Arc;

use adapters::problem::{PROBLEM_JSON, Problem, ProblemType};
use admit::AdmitState;
use admit::page::Routes;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Path, Request, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, HeaderValue, Response, StatusCode, Uri};
use axum::middleware::map_response_with_state;
use axum::response::IntoResponse;
use axum::routing::{any, get, post};
use shared::request::{BATCH_BYTES_MAX, BODY_BYTES_MAX};
use webhook::WebhookState;

use super::background::Background;
use super::download::OwnProgram;
use super::sign_in::{LOCAL_CALLER, SignIn, named};
use super::{operate, pages};

/// More than any route accepts: each handler has its own limit and error.
const BODY_BYTES_READ: usize = 5 * 1024 * 1024;
const PROMETHEUS_TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";
const TOO_LARGE: ProblemType = ProblemType { status: 413, name: "too-large", title: "The body is too large" };
const INTERNAL_ERROR: ProblemType = ProblemType { status: 500, name: "internal-error", title: "An operator must repair Muster" };

/// The parts of the server that answer calls.
pub struct Handlers {
    pub admit: AdmitState,
    pub webhook: WebhookState,
    pub sign_in: SignIn,
    pub background: Arc<Background>,
    pub program: OwnProgram,
}

type HttpAnswer = Response<Body>;
type Answered = Result<HttpAnswer, Refused>;

/// Lets `?` end a handler with a problem.
struct Refused(Box<Problem>);

impl From<Problem> for Refused {
    fn from(problem: Problem) -> Self {
        Self(Box::new(problem))
    }
}

impl IntoResponse for Refused {
    fn into_response(self) -> HttpAnswer {
        refusal(&self.0)
    }
}

/// All routes. Other paths go to `admit`, which has the routes of the API and explains what is wrong with an unknown path.
fn router(handlers: Arc<Handlers>) -> Router {
    Router::new()
        .route("/", get(page))
        .route("/sign-in", get(to_admit))
        .route("/openapi.json", get(pages::openapi))
        .route("/problems/{name}", get(pages::problem))
        .route("/download/{name}", get(download))
        .route("/webhooks/gitlab", any(deliver))
        .route("/webhooks/gitea", any(deliver))
        .route("/webhooks/github", any(deliver))
        .route("/ops", post(order))
        .fallback(ask)
        .layer(map_response_with_state(Arc::clone(&handlers), counted))
        // These answers are not counted: regular probes would hide the share of errors among the calls of users.
        .route("/health", get(health))
        .route("/metrics", get(scrape))
        .with_state(handlers)
}

/// Serves until `stopped` ends; calls under way are answered first.
pub async fn serve(listener: tokio::net::TcpListener, handlers: Arc<Handlers>, stopped: impl Future<Output = ()> + Send + 'static) {
    if let Err(error) = axum::serve(listener, router(handlers)).with_graceful_shutdown(stopped).await {
        tracing::error!(event = "serve_ended", %error);
    }
}

async fn ask(handlers: State<Arc<Handlers>>, mut request: Request) -> Answered {
    let caller = handlers.sign_in.caller(request.headers()).await?;
    request.extensions_mut().insert(Arc::new(caller));
    to_admit(handlers, request).await
}

async fn to_admit(State(handlers): State<Arc<Handlers>>, request: Request) -> Answered {
    let request = with_whole_body(request).await?;
    Ok(carried_through(async move { admit::respond(&handlers.admit, request).await }).await)
}

/// The page for people. It contains no data, so it needs no sign-in.
async fn page(State(handlers): State<Arc<Handlers>>) -> HttpAnswer {
    admit::page::with_persons(handlers.admit.sign_in.as_ref(), Routes::ApiAndOps, handlers.sign_in.persons()).map(Body::from)
}

/// The program contains no data, so it needs no sign-in.
async fn download(State(handlers): State<Arc<Handlers>>, Path(name): Path<String>) -> Answered {
    Ok(handlers.program.answer(&name).await?)
}

async fn deliver(State(handlers): State<Arc<Handlers>>, request: Request) -> Answered {
    let request = with_whole_body(request).await?;
    Ok(carried_through(async move { webhook::respond(&handlers.webhook, request).await }).await)
}

async fn order(State(handlers): State<Arc<Handlers>>, request: Request) -> Answered {
    let mut caller = handlers.sign_in.caller(request.headers()).await?;
    admit::standing::check(&handlers.admit.store, &mut caller).await?;
    let body = with_whole_body(request).await?.into_body();
    let warnings = admit::identity::warnings(&caller, &handlers.admit.claim_names);
    let ordered = tokio::spawn(async move { operate::order(&handlers.background, &caller, &warnings, &body).await }).await;
    Ok(json(StatusCode::OK, "application/json", ordered.map_err(|_| panicked())??.to_string()))
}

/// For load balancers and supervisors: whether the API can answer.
async fn health(State(handlers): State<Arc<Handlers>>) -> HttpAnswer {
    let mut question = adapters::Request::default();
    *question.uri_mut() = Uri::from_static("/status");
    if let Ok(caller) = named(LOCAL_CALLER) {
        question.extensions_mut().insert(Arc::new(caller));
    }
    let status = carried_through(async move { admit::respond(&handlers.admit, question).await }).await.status();
    let commit = Some(env!("BUILT_COMMIT")).filter(|commit| !commit.is_empty());
    let health = serde_json::json!({ "healthy": status.is_success(), "version": env!("CARGO_PKG_VERSION"), "commit": commit });
    json(status, "application/json", health.to_string())
}

/// For Prometheus. It also answers during an outage of the database.
async fn scrape(State(handlers): State<Arc<Handlers>>, headers: HeaderMap) -> Answered {
    handlers.sign_in.may_scrape(&handlers.admit.store, &headers).await?;
    Ok(json(StatusCode::OK, PROMETHEUS_TEXT, handlers.background.metrics.render()))
}

async fn counted(State(handlers): State<Arc<Handlers>>, answer: HttpAnswer) -> HttpAnswer {
    handlers.background.metrics.count_answer(answer.status());
    answer
}

/// Completes the work even if the caller has closed the connection, because the same transaction may admit requests of other callers.
async fn carried_through(work: impl Future<Output = Response<String>> + Send + 'static) -> HttpAnswer {
    match tokio::spawn(work).await {
        Ok(answer) => answer.map(Body::from),
        Err(_) => refusal(&panicked()),
    }
}

fn panicked() -> Problem {
    INTERNAL_ERROR.because(
        "a defect of Muster ended this call, and it is not known whether the call had an effect; ask an operator to read the server's log",
    )
}

async fn with_whole_body(request: Request) -> Result<adapters::Request, Problem> {
    let (parts, body) = request.into_parts();
    let bytes_max = match parts.uri.path() {
        "/requests" => BODY_BYTES_MAX,
        "/requests/batch" => BATCH_BYTES_MAX,
        _ => BODY_BYTES_READ,
    };
    let bytes = to_bytes(body, BODY_BYTES_READ).await.map_err(|_| {
        TOO_LARGE
            .because(format!("nothing was done, because the body is incomplete or has more than {bytes_max} bytes"))
            .with("bytes", BODY_BYTES_READ + 1)
            .with("bytes_max", bytes_max)
    })?;
    Ok(adapters::Request::from_parts(parts, Vec::from(bytes)))
}

pub fn refusal(problem: &Problem) -> HttpAnswer {
    let status = StatusCode::from_u16(problem.kind.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let mut answer = json(status, PROBLEM_JSON, problem.to_json().to_string());
    if let Some(seconds) = problem.retry_after_s {
        answer.headers_mut().insert(RETRY_AFTER, seconds.into());
    }
    if status == StatusCode::UNAUTHORIZED {
        answer.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    answer
}

pub fn json(status: StatusCode, content_type: &'static str, body: String) -> HttpAnswer {
    (status, [(CONTENT_TYPE, content_type), (CACHE_CONTROL, "no-store")], body).into_response()
}
