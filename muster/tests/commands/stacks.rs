//! Which stack gets an order, and under which name. The real handlers answer behind one address, which is both the API of a stack and
//! Lambda in its account.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use adapters::config::{AdmitConfig, OrdersConfig};
use admit::AdmitState;
use admit::bearer::Entries;
use admit::bearer::tokens::Token;
use api::caller::{self, SignInMode};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use muster_tests::deadline::DEADLINE;
use muster_tests::journey::Journey;
use muster_tests::port::ClosedPort;
use ops::{Deployment, Direct};
use orders::OrdersState;
use serde_json::{Value, json};

use crate::cloud::KEYS;
use crate::issuer::{Issuer, PERSON, REQUEST_TOKEN};
use crate::running::{Done, muster, run};

struct Functions {
    orders: OrdersState,
    ops: Direct,
    /// So many of the next orders find all sandboxes busy.
    throttled: AtomicU32,
    /// The gateway answers the next call with its own 500, if the call's path or body has this text.
    fails_once: Mutex<Option<&'static str>>,
}

/// Each stack has the name `staging`. Olga and Otto are operators, and Ann is none. Their tokens are their names.
struct Stack {
    url: String,
    journey: Journey,
    people: Arc<Issuer>,
    functions: Arc<Functions>,
}

fn api(database: &str, issuer: &str, entries: &str) -> Result<AdmitState, String> {
    let settings = [
        ("STAGE", "local"),
        ("DATABASE_URL", database),
        ("CALLERS_SIGN_IN_WITH", "tokens"),
        ("CALLERS", entries),
        ("JWT_ISSUER", issuer),
        ("JWT_AUDIENCE", "muster"),
        ("PERSON_CLAIM", "email"),
        ("OPERATOR_CLAIM", "groups"),
        ("OPERATOR_VALUE", "operators"),
    ];
    let lookup = |name: &str| settings.iter().find(|(one, _)| *one == name).map(|(_, value)| (*value).to_owned());
    AdmitConfig::from(&lookup).and_then(AdmitState::new).map_err(|why| why.to_string())
}

async fn answer(State(functions): State<Arc<Functions>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let body = axum::body::to_bytes(body, usize::MAX).await.expect("a body").to_vec();
    let event: Value = serde_json::from_slice(&body).unwrap_or_default();
    let path = parts.uri.path().to_owned();
    let request = adapters::Request::from_parts(parts, body);
    let Functions { orders, ops, throttled, fails_once } = &*functions;
    if fails_once.lock().expect("no panic").take_if(|text| format!("{path} {event}").contains(*text)).is_some() {
        return (StatusCode::INTERNAL_SERVER_ERROR, Json(json!({ "message": "Internal Server Error" }))).into_response();
    }
    let stop_at = Instant::now() + DEADLINE;
    match path.as_str() {
        "/2015-03-31/functions/staging-ops/invocations" => Json(ops.handle(event, stop_at).await.expect("an answer")).into_response(),
        "/2015-03-31/functions/staging-claim-round/invocations" => {
            Json(claim_round::invoked(&ops.relay, ops.api_id.as_deref(), event, stop_at).await.expect("an answer")).into_response()
        }
        "/ops" if throttled.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok() => {
            (StatusCode::SERVICE_UNAVAILABLE, Json(json!({ "message": "Service Unavailable" }))).into_response()
        }
        "/ops" => orders::respond(orders, request, stop_at).await.into_response(),
        _ => admit::respond(&orders.api, request).await.into_response(),
    }
}

impl Stack {
    /// Without a mode, the API does not tell its stack.
    async fn start(mode: Option<SignInMode>, more_entries: &str) -> Self {
        let journey = Journey::new().await;
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("its address");
        let api_id = format!("api{}", address.port());
        let tokens = [Token::of_operator("olga", "olga"), Token::of_operator("otto", "otto"), Token::of("ann", "ann")];
        let entries = format!("\n{}\n{more_entries}", tokens.map(|token| token.to_toml()).join("\n"));
        let people = Issuer::start().await;
        let mut api = api(journey.world.url(), &people.url, &entries).expect("valid settings");
        api.stack = mode.map(|mode| caller::Stack { name: "staging".into(), api_id: api_id.clone(), callers_sign_in_with: mode });
        let functions = Arc::new(Functions {
            orders: OrdersState { api, relay: journey.relay.clone(), deployment: Deployment::default() },
            ops: Direct { relay: journey.relay.clone(), deployment: Deployment::default(), api_id: Some(api_id) },
            throttled: AtomicU32::new(0),
            fails_once: Mutex::default(),
        });
        let router = Router::new().fallback(answer).with_state(Arc::clone(&functions));
        tokio::spawn(async move { axum::serve(listener, router).await });
        Self { url: format!("http://{address}"), journey, people, functions }
    }

    /// Runs a command with this stack's profile, and with all AWS rights in its account.
    async fn run(&self, token: &str, line: &str) -> Done {
        self.run_with_profile(&self.url, token, line).await
    }

    async fn run_with_profile(&self, url: &str, token: &str, line: &str) -> Done {
        let folder = tempfile::tempdir().expect("a folder");
        let profiles = folder.path().join("profiles.toml");
        let profile = format!("[profile.own]\nurl = '{url}'\naws = true\nfunctions = 'staging'\n");
        std::fs::write(&profiles, profile).expect("it can be written");
        let mut command = muster(&line.split(' ').collect::<Vec<_>>());
        command.env("MUSTER_PROFILES", profiles).env("MUSTER_PROFILE", "own").env("MUSTER_TOKEN", token).env("USER", "laptop");
        command.env("AWS_ENDPOINT_URL", &self.url).envs(KEYS);
        run(command).await
    }

    /// Actor and reason of each audit record of this action.
    async fn recorded(&self, action: &str) -> Value {
        let event = json!({ "action": "log", "of_action": action });
        let log = ops::handle(&self.journey.relay, event, Instant::now() + DEADLINE).await.expect("an answer");
        log["records"].as_array().expect("records").iter().map(|record| json!([record["actor"], record["reason"]])).collect()
    }
}

#[tokio::test]
async fn an_order_never_reaches_the_stack_of_another_address() {
    let production = Stack::start(Some(SignInMode::Jwt), "").await;
    for (mode, cause) in [(Some(SignInMode::Jwt), "has reached another stack"), (None, "does not say to which stack")] {
        let named = Stack::start(mode, "").await;
        for order in ["pause default --reason test", "round"] {
            let refused = production.run("ann", &format!("--url {} {order}", named.url)).await;
            assert!(refused.code == Some(2) && refused.err.contains(cause), "{refused:?}");
        }
        assert_eq!(production.run("olga", &format!("--url {} pause default --reason test", named.url)).await.code, Some(0));
        assert_eq!(named.recorded("pause").await, json!([["olga", "test"]]));
    }
    assert_eq!(production.recorded("pause").await, json!([]));
}

#[tokio::test]
async fn an_operator_with_only_aws_rights_is_recorded_as_not_verified() {
    let stack = Stack::start(Some(SignInMode::Jwt), "").await;
    for order in ["round", "pause --all --reason test"] {
        let done = stack.run("ann", order).await;
        assert_eq!(done.code, Some(0), "{done:?}");
    }
    assert_eq!(stack.recorded("pause").await, json!([["laptop", "test (name not verified)"]]));
    let eve = stack.people.sign(&json!({ "email": PERSON }));
    let own_link = stack.run(&eve, &format!("link {PERSON} bob-gh --reason mine")).await;
    assert!(own_link.code == Some(1) && own_link.err.contains("another operator"), "{own_link:?}");
}

#[tokio::test]
async fn a_profile_of_an_older_or_a_dead_api_does_not_reach_a_stack_of_the_same_name() {
    let production = Stack::start(Some(SignInMode::Jwt), "").await;
    let older = Stack::start(None, "").await;
    let dead = ClosedPort::reserve();
    for (url, code) in [(older.url.clone(), 2), (format!("http://{}", dead.address()), 5)] {
        let refused = production.run_with_profile(&url, "ann", "pause default --reason test").await;
        assert_eq!((refused.code, production.recorded("pause").await), (Some(code), json!([])), "{refused:?}");
    }
}

#[tokio::test]
async fn a_command_does_not_use_aws_rights_against_a_lock_out() {
    let stack = Stack::start(Some(SignInMode::Jwt), "").await;
    let offboarded = stack.run("olga", "offboard otto --reason left").await;
    assert!(offboarded.code == Some(0) && offboarded.err.contains("OperatorPolicy"), "{offboarded:?}");
    let refused = stack.run("otto", "unlock otto --reason back").await;
    assert_eq!((refused.code, stack.recorded("unlock").await), (Some(3), json!([])), "{refused:?}");
}

#[tokio::test]
async fn a_stack_with_tokens_gets_only_verified_orders_also_if_it_is_busy() {
    let stack = Stack::start(Some(SignInMode::Tokens), "").await;
    stack.functions.throttled.store(1, Ordering::Relaxed);
    for (token, code) in [("olga", 0), ("ann", 3), ("stranger", 3)] {
        let done = stack.run(token, &format!("pause default --reason {token}")).await;
        assert_eq!(done.code, Some(code), "{done:?}");
    }
    assert_eq!(stack.recorded("pause").await, json!([["olga", "olga"]]));
    assert_eq!(stack.run("olga", "round --partition unknown").await.code, Some(1));
}

/// The stack is the command's proxy, so the call to the gateway's address stays on this machine.
#[tokio::test]
async fn a_job_on_github_uses_its_token_at_the_address_of_a_gateway() {
    const GATEWAY: &str = "http://example.execute-api.eu-west-1.amazonaws.com";
    let issuer = Issuer::start().await;
    let entry = format!("[[job_issuer]]\nname = 'ci'\nurl = '{}'\naudience = '{GATEWAY}'\nclaims.repository_owner = 'acme'", issuer.url);
    let stack = Stack::start(Some(SignInMode::Tokens), &entry).await;
    let mut command = muster(&["--url", GATEWAY, "--json", "whoami"]);
    command.env("HTTP_PROXY", &stack.url).env("ACTIONS_ID_TOKEN_REQUEST_TOKEN", REQUEST_TOKEN);
    command.env("ACTIONS_ID_TOKEN_REQUEST_URL", format!("{}/job-token", issuer.url));
    assert_eq!(run(command).await.json()["name"], "job:ci:repo:acme/shop");
}

#[tokio::test]
async fn only_a_safe_call_is_repeated_after_an_error_of_the_gateway() {
    let stack = Stack::start(Some(SignInMode::Tokens), "").await;
    let fails_once = || stack.functions.fails_once.lock().expect("no panic");
    for (failing, line, code) in [
        ("/me", "whoami", 0),
        ("list_partitions", "partition list", 0),
        ("pause", "pause default --reason test", 0),
        ("/requests", "grant ann@example.com billing-db", 0),
        ("resume", "resume default --reason test", 5),
    ] {
        *fails_once() = Some(failing);
        let done = stack.run("olga", line).await;
        assert_eq!((done.code, done.err.contains("may have been carried out"), *fails_once()), (Some(code), code == 5, None), "{done:?}");
    }
    assert_eq!((stack.recorded("pause").await, stack.recorded("resume").await), (json!([["olga", "test"]]), json!([])));
}

#[test]
fn two_tokens_with_one_hash_are_found_and_stop_no_running_stack() {
    for (secret, names) in [("a", Some(("ci", "ana"))), ("c", None)] {
        let text = [Token::of("ci", "a"), Token::of("ci", "b"), Token::of_operator("ana", secret)].map(|one| one.to_toml()).join("\n");
        let entries = Entries::parse(&text, None).expect("the functions accept it");
        assert_eq!(entries.tokens_with_one_hash().map(|(first, second)| (first.name.as_str(), second.name.as_str())), names);
    }
}

#[test]
fn each_mistake_in_the_callers_of_a_stack_has_its_line() {
    let saved_on_windows = format!("\u{feff}{}\n", Token::of("ci", "secret").to_toml()).replace('\n', "\r\n");
    for valid in ["", "# no entries", &saved_on_windows] {
        assert!(Entries::parse(valid, None).is_ok(), "{valid}");
    }
    for (wrong, line, cause) in [
        ("[[tokens]]\nname = 'ci'", 4, "unknown field `tokens`"),
        ("[[token]]\nname = 'ci", 5, "string"),
        ("\n[[job_issuer]]\nname = 'ci'\nurl = 'https://ci.example.com'\naudience = 'jobs'", 5, "require a claim"),
        (&Token::of("HR portal", "secret").to_toml(), 4, "give it a name"),
    ] {
        let found = Entries::parse(&format!("{saved_on_windows}{wrong}"), None).expect_err("a mistake");
        let is_described = found.description.contains(&format!("line {line}: ")) && found.description.contains(cause);
        assert!(found.first_line == Some(line) && is_described, "{found:?}");
    }
}

#[tokio::test]
async fn a_mistake_in_the_callers_of_a_stack_stops_no_person() {
    let stack = Stack::start(Some(SignInMode::Tokens), "[[job_issuer]]\naudiance = 'jobs'").await;
    let operator = stack.people.sign(&json!({ "email": PERSON, "groups": ["operators"] }));
    assert_eq!(stack.run(&operator, "pause default --reason test").await.code, Some(0));
    let doctor = stack.run(&operator, "doctor").await;
    assert!(doctor.code == Some(1) && doctor.out.contains("line 14: unknown field `audiance`"), "{doctor:?}");
    for token in ["olga".to_owned(), stack.people.sign(&json!({ "aud": "jobs" })), stack.people.sign(&json!({ "sub": "job:ci:shop" }))] {
        let refused = stack.run(&token, "doctor").await;
        assert!(refused.code == Some(5) && refused.err.contains("in line 14") && !refused.err.contains("audiance"), "{refused:?}");
    }
}

#[tokio::test]
async fn a_whole_account_of_aws_cannot_give_orders() {
    for (claim, has_operators) in [("userArn", true), ("accountId", false), ("principalOrgId", false)] {
        let lookup = |name: &str| match name {
            "OPERATOR_CLAIM" => Some(claim.to_owned()),
            "DATABASE_URL" => Some("mysql://localhost/unused".to_owned()),
            "FORGE_URL" | "EVENTS_QUEUE_URL" | "MR_STATUS_QUEUE_URL" => Some("http://localhost".to_owned()),
            "STAGE" | "FORGE_TOKEN" | "CLAIM_ROUND_FUNCTION" | "OPERATOR_VALUE" => Some("local".to_owned()),
            _ => None,
        };
        let orders = OrdersState::new(OrdersConfig::from(&lookup).expect("valid settings")).expect("a state");
        assert_eq!(orders.api.operators.is_some(), has_operators, "{claim}");
    }
}
