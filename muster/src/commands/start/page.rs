//! `muster page`: serves the page on this machine, and makes its calls with the caller's own credentials.
//!
//! The page's address contains a secret, because otherwise every user of this machine could make calls with these credentials.

use std::sync::Arc;

use admit::bearer::tokens::new_secret;
use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderMap, Method, Response, StatusCode, Uri};
use axum::routing::{get, post};
use serde_json::{Map, Value, json};
use tokio::sync::RwLock;

use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client, Connection};
use crate::commands::base::access_list::{access_table, all_pages};
use crate::interrupt::Interrupts;
use crate::screen::tell;
use crate::serve::http::{json as answer, refusal};
use crate::serve::sign_in::SignIn;
use crate::serve::{Reach, listen};

#[derive(Debug, clap::Args)]
pub struct PageOptions {
    /// Address and port of the page; only this machine can reach it
    #[arg(long, value_name = "ADDRESS:PORT", default_value = "127.0.0.1:0")]
    listen: String,
}

struct Page {
    connection: Connection,
    client: RwLock<Arc<Client>>,
    /// Refuses calls from pages of other sites.
    guard: SignIn,
    /// Prefix of the API's paths.
    root: String,
}

/// Serves until Ctrl-C or SIGTERM.
///
/// # Errors
/// If Muster cannot be reached with these credentials, or the address cannot be used.
pub async fn serve(connection: &Connection, client: Client, options: &PageOptions) -> Result<(), Failure> {
    let wrong = |why: anyhow::Error| Failure::new(Kind::Usage, format!("{why:#}"));
    client.call(Call::get("/status")).await?;
    let mut interrupts = Interrupts::catch().map_err(wrong)?;
    let listener = listen(&options.listen, Reach::ThisMachine).await.map_err(wrong)?;
    let address = listener.local_addr().map_err(|why| wrong(why.into()))?;
    let root = format!("/{}", new_secret());
    tell(&format!("Open http://{address}{root}/\nThe page calls Muster with your credentials. Press Ctrl-C to stop it."));
    let page = Page { connection: connection.clone(), client: RwLock::new(Arc::new(client)), guard: SignIn::default(), root: root.clone() };
    let router = Router::new()
        .route(&format!("{root}/"), get(async || admit::page::page(None)))
        .route(&format!("{root}/ops"), post(order))
        .route(&format!("{root}/{{*path}}"), get(forward).post(forward).delete(forward))
        .with_state(Arc::new(page));
    let stopped = async move {
        interrupts.next().await;
    };
    let served = axum::serve(listener, router).with_graceful_shutdown(stopped).await;
    served.map_err(|why| Failure::new(Kind::Unavailable, format!("the server of the page has stopped: {why}")))
}

/// A call that the page makes.
enum Asked {
    /// `path` is below the API's root, and has the query.
    Api {
        method: Method,
        path: String,
        key: Option<String>,
        body: Option<Value>,
    },
    /// The accesses that fit these filters, as CSV.
    Table(Vec<(&'static str, Option<String>)>),
    Order(Map<String, Value>),
}

impl Asked {
    async fn of(&self, client: &Client) -> Result<Response<Body>, Failure> {
        let value = match self {
            Self::Api { method, path, key, body } => {
                let call = Call { method: method.clone(), key: key.as_deref(), body: body.as_ref(), ..Call::get(path.clone()) };
                let mut value = client.call(call).await?;
                if let ("/me", Some(me)) = (path.as_str(), value.as_object_mut()) {
                    // The API does not know whom IAM allows to invoke the functions.
                    me.insert("invokes_functions".to_owned(), json!(client.invokes_functions().await));
                }
                value
            }
            Self::Table(filters) => {
                let all = all_pages(client, filters, "--since").await?;
                return Ok(answer(StatusCode::OK, "text/csv; charset=utf-8", access_table(&all, filters)));
            }
            Self::Order(event) => client.order(event.clone()).await?,
        };
        Ok(answer(StatusCode::OK, "application/json", value.to_string()))
    }
}

async fn forward(State(page): State<Arc<Page>>, method: Method, address: Uri, headers: HeaderMap, body: Bytes) -> Response<Body> {
    let path = address.path_and_query().and_then(|whole| whole.as_str().strip_prefix(&page.root)).unwrap_or_default().to_owned();
    let url = reqwest::Url::parse(&format!("http://localhost{path}")).ok();
    let parameter = |wanted: &str| url.as_ref()?.query_pairs().find(|(name, _)| name == wanted).map(|(_, value)| value.into_owned());
    let asked = if path.starts_with("/accesses?") && parameter("format").as_deref() == Some("csv") {
        Asked::Table(["target", "subject", "at", "since", "until"].map(|name| (name, parameter(name))).into())
    } else {
        let key = headers.get("idempotency-key").and_then(|key| key.to_str().ok()).map(str::to_owned);
        Asked::Api { method, path, key, body: serde_json::from_slice(&body).ok() }
    };
    page.pass(&headers, &asked).await
}

async fn order(State(page): State<Arc<Page>>, headers: HeaderMap, body: Bytes) -> Response<Body> {
    page.pass(&headers, &Asked::Order(serde_json::from_slice(&body).unwrap_or_default())).await
}

impl Page {
    /// Makes one call. If the credentials are no longer accepted, makes it once more with new ones.
    async fn pass(&self, headers: &HeaderMap, asked: &Asked) -> Response<Body> {
        if let Err(problem) = self.guard.caller(headers).await {
            return refusal(&problem);
        }
        let client = Arc::clone(&*self.client.read().await);
        let mut done = asked.of(&client).await;
        if done.as_ref().is_err_and(Failure::is_about_credentials) {
            done = match Client::connect(&self.connection).await {
                Ok(renewed) => {
                    let renewed = Arc::new(renewed);
                    *self.client.write().await = Arc::clone(&renewed);
                    asked.of(&renewed).await
                }
                Err(failure) => Err(failure),
            };
        }
        done.unwrap_or_else(|failure| failed(&failure))
    }
}

/// Users do not sign in to this page, so wrong credentials are answered as a refusal.
fn failed(failure: &Failure) -> Response<Body> {
    let status = match failure.kind() {
        Kind::No | Kind::Late | Kind::Held | Kind::NotApplied => StatusCode::CONFLICT,
        Kind::Usage => StatusCode::BAD_REQUEST,
        Kind::SignIn => StatusCode::FORBIDDEN,
        Kind::NotFound => StatusCode::NOT_FOUND,
        Kind::Unavailable | Kind::TimeOver | Kind::Interrupted => StatusCode::SERVICE_UNAVAILABLE,
    };
    // The page words a problem of the server by its type. Only the command knows how to get other credentials.
    let is_of_server = !failure.name().is_empty() && !failure.is_about_credentials();
    let problem = if is_of_server { failure.to_json() } else { json!({ "status": status.as_u16(), "detail": failure.message() }) };
    answer(status, "application/problem+json", problem.to_string())
}
