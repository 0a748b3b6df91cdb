//! HTTP: identifies the caller, reads the body, and passes each call to its handler.

use std::sync::Arc;
use std::time::Instant;

use adapters::problem::{Problem, ProblemType, response};
use admit::AdmitState;
use axum::Router;
use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, Response, StatusCode, Uri};
use axum::middleware::map_response_with_state;
use axum::response::IntoResponse;
use axum::routing::{any, get, post};
use orders::OrdersState;
use webhook::WebhookState;

use super::background::{Background, INVOCATION};
use super::bodies::Bodies;
use super::connections::HasCaller;
use super::download::OwnProgram;
use super::sign_in::SignIn;
use super::tasks::Tasks;

const PROMETHEUS_TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";
const INTERNAL_ERROR: ProblemType = ProblemType { status: 500, name: "internal-error", title: "An operator must repair Muster" };

/// The parts of the server that answer calls.
pub struct Handlers {
    pub admit: AdmitState,
    pub webhook: WebhookState,
    pub sign_in: SignIn,
    pub deployment: ops::Deployment,
    pub background: Arc<Background>,
    pub program: OwnProgram,
    pub takes_webhooks: bool,
    pub calls: Bodies,
    pub deliveries: Bodies,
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
pub fn router(handlers: Arc<Handlers>) -> Router {
    Router::new()
        .route("/", get(page))
        .route("/sign-in", get(public))
        .route("/stack", get(public))
        .route("/openapi.json", get(public))
        .route("/problems/{name}", get(public))
        .route("/download/{name}", get(download))
        .route("/webhooks/gitlab", any(deliver))
        .route("/webhooks/gitea", any(deliver))
        .route("/webhooks/github", any(deliver))
        .route(orders::ORDERS_PATH, post(order))
        .route(orders::READS_PATH, post(order))
        .fallback(ask)
        .layer(map_response_with_state(Arc::clone(&handlers), counted))
        // These answers are not counted: regular probes would hide the share of errors among the calls of users.
        .route("/health", get(public))
        .route("/metrics", get(scrape))
        .with_state(handlers)
}

async fn ask(handlers: State<Arc<Handlers>>, request: Request) -> Answered {
    let request = with_caller(&handlers, request).await?;
    to_admit(handlers, request).await
}

/// Identifies the caller before the body is read.
async fn with_caller(handlers: &Handlers, mut request: Request) -> Result<Request, Problem> {
    let caller = handlers.sign_in.caller(request.headers()).await?;
    request.extensions_mut().insert(Arc::new(caller));
    if let Some(has_caller) = request.extensions().get::<HasCaller>() {
        has_caller.set();
    }
    Ok(request)
}

/// A route without sign-in. Monitors also call these with HEAD.
async fn public(handlers: State<Arc<Handlers>>, address: Uri) -> Answered {
    let mut request = Request::default();
    *request.uri_mut() = address;
    to_admit(handlers, request).await
}

async fn to_admit(State(handlers): State<Arc<Handlers>>, request: Request) -> Answered {
    let request = handlers.calls.read(request).await?;
    Ok(carried_through(handlers.background.tasks.clone(), async move { admit::respond(&handlers.admit, request).await }).await)
}

/// The page for people. It contains no data, so it needs no sign-in.
async fn page(State(handlers): State<Arc<Handlers>>) -> HttpAnswer {
    admit::page::with_persons(handlers.admit.sign_in.as_ref(), handlers.sign_in.persons()).map(Body::from)
}

/// The program contains no data, so it needs no sign-in.
async fn download(State(handlers): State<Arc<Handlers>>, Path(name): Path<String>) -> Answered {
    Ok(handlers.program.answer(&name).await?)
}

async fn deliver(State(handlers): State<Arc<Handlers>>, request: Request) -> Answered {
    // If no body can make the delivery authentic, the handler refuses it without one.
    let needs_body = handlers.takes_webhooks && handlers.webhook.secrets.may_accept(request.headers());
    let request = if needs_body { handlers.deliveries.read(request).await? } else { request.map(|_| Vec::new()) };
    Ok(carried_through(handlers.background.tasks.clone(), async move { webhook::respond(&handlers.webhook, request).await }).await)
}

async fn order(State(handlers): State<Arc<Handlers>>, request: Request) -> Answered {
    let request = handlers.calls.read(with_caller(&handlers, request).await?).await?;
    let state = OrdersState { api: handlers.admit.clone(), relay: handlers.background.relay(), deployment: handlers.deployment.clone() };
    Ok(carried_through(
        handlers.background.tasks.clone(),
        async move { orders::respond(&state, request, Instant::now() + INVOCATION).await },
    )
    .await)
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
async fn carried_through(tasks: Tasks, work: impl Future<Output = Response<String>> + Send + 'static) -> HttpAnswer {
    match tasks.spawn(work).await {
        Ok(answer) => answer.map(Body::from),
        Err(_) => refusal(&panicked()),
    }
}

fn panicked() -> Problem {
    INTERNAL_ERROR.because(
        "a defect of Muster ended this call, and it is not known whether the call had an effect; ask an operator to read the server's log",
    )
}

pub fn refusal(problem: &Problem) -> HttpAnswer {
    problem.to_response().map(Body::from)
}

pub fn json(status: StatusCode, content_type: &'static str, body: String) -> HttpAnswer {
    response(status, content_type, body).map(Body::from)
}
