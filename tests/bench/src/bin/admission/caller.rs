//! One caller: it uses the real handler of the API, or its own statements.

use std::sync::atomic::{AtomicU64, Ordering};

use admit::AdmitState;
use anyhow::{Context, Result, anyhow};
use model::ids::{OperationId, Principal};
use muster_bench::server::by_network;
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Params, params};
use serde_json::{Value, json};
use shared::hot_row::Limits;
use shared::transactions::admit::{Admissions, Terms};
use shared::{Store, StoreOptions};

use crate::mode::Mode;

const PLAIN: &str = include_str!("plain.sql");
const INSERT: &str = "INSERT INTO bench_row (operation_id) VALUES (:operation)";
/// Connections of a process that serves many callers.
const CONNECTIONS: usize = 4;

#[derive(Clone)]
pub struct Api(AdmitState);

pub enum Caller {
    Api(Api),
    /// This many requests in one call.
    Batch(Api, usize),
    ByHand(Box<Conn>, Vec<&'static str>),
}

impl Caller {
    /// The callers of one process.
    pub async fn connect(url: &str, mode: Mode, callers: usize) -> Result<Vec<Self>> {
        let by_hand = match mode {
            Mode::Plain => PLAIN,
            Mode::Insert => INSERT,
            Mode::Batch => return Ok(vec![Self::Batch(Api::new(url, 1)?, callers)]),
            Mode::Each | Mode::One | Mode::Four => {
                let api = Api::new(url, if callers == 1 { 1 } else { CONNECTIONS })?;
                return Ok((0..callers).map(|_| Self::Api(api.clone())).collect());
            }
        };
        let mut all = Vec::new();
        for _ in 0..callers {
            let mut conn = Conn::new(by_network(url)?).await.context("a caller cannot connect")?;
            conn.query_drop("SET SESSION transaction_isolation = 'READ-COMMITTED', innodb_lock_wait_timeout = 120").await?;
            all.push(Self::ByHand(Box::new(conn), statements(by_hand)));
        }
        Ok(all)
    }

    /// Number of admitted requests.
    ///
    /// # Errors
    /// If a request is not admitted, its answer as text.
    pub async fn ask(&mut self) -> Result<u64, String> {
        match self {
            Self::Api(api) => api.post("/requests", &OperationId::new().to_string(), &grant()).await.map(|_| 1),
            Self::Batch(api, size) => {
                let item = |mut item: Value| {
                    item["idempotency_key"] = json!(OperationId::new());
                    item
                };
                let items: Vec<Value> = (0..*size).map(|_| item(grant())).collect();
                let answer = api.post("/requests/batch", "", &json!({ "requests": items })).await?;
                let results = answer["results"].as_array().map(Vec::as_slice).unwrap_or_default();
                match results.iter().find(|one| one["http_status"] != 201) {
                    None => Ok(results.len() as u64),
                    Some(refused) => Err(refused.to_string()),
                }
            }
            Self::ByHand(conn, statements) => by_hand(conn, statements).await.map(|()| 1).map_err(|why| why.to_string()),
        }
    }
}

/// The statements of a text: one in each paragraph, without comments.
fn statements(text: &'static str) -> Vec<&'static str> {
    text.split("\n\n").map(str::trim).filter(|statement| !statement.is_empty() && !statement.starts_with("--")).collect()
}

async fn by_hand(conn: &mut Conn, statements: &[&'static str]) -> Result<(), mysql_async::Error> {
    let operation = OperationId::new();
    let params = values(&operation);
    for statement in statements {
        if statement.contains("(:") || statement.contains(" :") {
            conn.exec_drop(*statement, params.clone()).await?;
        } else {
            conn.query_drop(*statement).await?;
        }
    }
    Ok(())
}

/// Values for the names in the statements.
fn values(operation: &OperationId) -> Params {
    let path = format!("access/popular/{operation}.json");
    let content =
        json!([{ "path": path, "content": format!("{{\n  \"subject_id\": \"{operation}\",\n  \"target_key\": \"popular\"\n}}\n") }]);
    let event =
        json!({ "type": "request.admitted", "operation_id": operation, "subject_id": operation, "target_key": "popular" }).to_string();
    let list = |row: Value| json!([row]).to_string();
    let after = json!({ "status": "WAITING", "action": "grant", "files": 1 }).to_string();
    params! {
        "operation" => operation,
        "path" => &path,
        "content" => content.to_string(),
        "event" => &event,
        "keys" => list(json!({ "n": 0, "p": "bench", "k": operation, "h": "0".repeat(64), "o": operation })),
        "subjects" => list(json!(operation)),
        "operations" => list(json!({ "o": operation, "s": operation, "a": 1, "p": "bench", "q": 0 })),
        "contents" => list(json!({ "o": operation, "c": content.to_string() })),
        "paths" => list(json!({ "o": operation, "p": path, "d": 0 })),
        "histories" => list(json!({ "s": operation, "o": operation, "t": 1, "p": "bench" })),
        "waiting" => list(json!({ "o": operation, "b": 200 })),
        "audits" => list(json!({ "o": operation, "p": "bench", "l": after })),
        "effects" => list(json!({ "k": format!("request.admitted:{operation}:1"), "d": "publish", "p": "default", "o": operation, "l": event, "s": 0 })),
    }
}

fn grant() -> Value {
    json!({ "subject_id": OperationId::new(), "target_key": "popular", "action": "grant" })
}

impl Api {
    fn new(url: &str, connections: usize) -> Result<Self> {
        let store = Store::new(StoreOptions { connections, ..StoreOptions::new(url) }).map_err(|why| anyhow!(why))?;
        // As in a deployment, each request checks whether it must ask for a round. No round starts here, so only the first one asks.
        let admissions = Admissions::new(store.clone(), Terms { asks_rounds: true, ..Terms::default() }, Some(Limits::default()));
        let mut state = AdmitState { admissions, dev_principal: Some(Principal::parse("bench")?), ..AdmitState::on(store) };
        // Without rules, only an operator grants.
        state.operators = Some(admit::OperatorRule { claim: "sub".into(), value: "bench".into() });
        Ok(Self(state))
    }

    /// The answer's body.
    async fn post(&self, path: &str, key: &str, body: &Value) -> Result<Value, String> {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let event = json!({
            "version": "2.0", "routeKey": "$default", "rawPath": path, "rawQueryString": "", "headers": { "idempotency-key": key },
            "requestContext": {
                "stage": "$default", "requestId": NUMBER.fetch_add(1, Ordering::Relaxed).to_string(),
                "http": { "method": "POST", "path": path, "protocol": "HTTP/1.1", "sourceIp": "192.0.2.7", "userAgent": "benchmark" },
            },
            "body": body.to_string(), "isBase64Encoded": false,
        });
        let request = lambda_http::request::from_str(&event.to_string()).map_err(|why| why.to_string())?;
        let answer = admit::handle(&self.0, request).await.map_err(|why| why.to_string())?;
        let text = String::from_utf8_lossy(answer.body().as_ref()).into_owned();
        if !answer.status().is_success() {
            return Err(text);
        }
        serde_json::from_str(&text).map_err(|why| why.to_string())
    }
}
