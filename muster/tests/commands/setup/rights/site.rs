//! The repository of the tutorial with a running Muster, and one caller of each kind.

use std::sync::Arc;

use adapters::config::AdmitConfig;
use admit::AdmitState;
use admit::bearer::tokens::Token;
use model::ids::OperationId;
use model::rules::FILE;
use muster_tests::deadline::{DEADLINE, until};
use muster_tests::forge::TOKEN;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::port::ClosedPort;
use muster_tests::rules::signed_call;
use orders::OrdersState;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::issuer::Issuer;
use crate::running::{Server, muster, run};
use crate::setup::Checkout;

pub const SHOP: &str = "apps/shop.yaml";
pub const HELD: &str = "apps/cart.yaml";
pub const LIST: &str = "teams/billing.yaml";
/// The job and the portal have API tokens, or roles of AWS. The stranger has nothing.
pub const CALLERS: [&str; 5] = ["stranger", "job", "portal", "member", "operator"];
/// Another operator, who always calls the server with an API token.
pub const HOLDER: &str = "holder";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Installation {
    Plain,
    Team,
    /// The handlers of the functions answer the calls. The server only runs the rounds.
    Stack,
}

pub struct Site {
    installation: Installation,
    checkout: Checkout,
    server: Server,
    people: Arc<Issuer>,
    functions: OrdersState,
    http: reqwest::Client,
}

impl Site {
    pub async fn start(installation: Installation) -> Self {
        let image = Some("image:\n  repository: registry.example.com/shop\n  tag: v1\n");
        let checkout = Checkout::with(&[(SHOP, image), (HELD, image), (LIST, Some("members:\n  - bob\n  - dana\n  - olga\n"))]).await;
        let journey = &checkout.journey;
        checkout.git(&["remote", "set-url", "origin", &format!("{}/acme/access.git", journey.forge.url())]).await;
        let done = checkout.setup(TOKEN, &["--yes"]).await;
        // The exit code says that the database of the tests is not durable.
        assert!(done.out.contains("Recorded 3 accesses") && done.out.contains("Muster is set up"), "{done:?}");

        let people = Issuer::start().await;
        if installation == Installation::Team {
            set_up_team(&checkout, &people).await;
        }
        let operators = ["operator", HOLDER].map(|name| Token::of_operator(name, name));
        let tokens = [Token::of("deploy-jobs", "job"), Token::of("portal", "portal")].into_iter().chain(operators);
        let settings = std::fs::read_to_string(checkout.configuration()).expect("the settings");
        let settings = tokens.fold(settings, |text, token| format!("{text}\n{}", token.to_toml()));
        std::fs::write(checkout.configuration(), settings).expect("it can be written");

        let server = Server::of(command(&checkout, "serve --listen 127.0.0.1:0")).await;
        until("the rules", async || (journey.world.count("rule_set WHERE commit_sha = ''").await == 0).then_some(())).await;
        let api = default_stack(journey);
        let functions = OrdersState { api, relay: journey.relay.clone(), deployment: ops::Deployment::default() };
        let http = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().expect("a client");
        Self { installation, checkout, server, people, functions, http }
    }

    pub fn journey(&self) -> &Journey {
        &self.checkout.journey
    }

    pub fn has(&self, caller: &str) -> bool {
        !matches!((self.installation, caller), (Installation::Plain, "member") | (Installation::Stack, "operator"))
    }

    /// The status and the body of the answer.
    pub async fn call(&self, caller: &str, method: &str, path: &str, body: &Value) -> (u16, Value) {
        if self.installation == Installation::Stack && caller != HOLDER {
            return self.call_function(caller, method, path, body).await;
        }

        let person =
            |group: &str| self.people.sign(&json!({ "aud": "page", "sub": caller, "preferred_username": caller, "groups": [group] }));
        let token = match (self.installation, caller) {
            (Installation::Team, "member") => person("acme"),
            (Installation::Team, "operator") => person("acme:operators"),
            _ => caller.to_owned(),
        };
        let mut request = self.http.request(method.parse().expect("a method"), format!("{}{path}", self.server.url));
        if caller != "stranger" {
            request = request.bearer_auth(token);
        }
        if !body.is_null() {
            request = request.header("idempotency-key", OperationId::new().as_str()).json(body);
        }
        let answer = request.send().await.expect("an answer");
        (answer.status().as_u16(), answer.json().await.expect("JSON"))
    }

    async fn call_function(&self, caller: &str, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let mut request = signed_call(&format!("arn:aws:sts::123456789012:assumed-role/{caller}/session"), method, path, body);
        if caller == "stranger" {
            request.extensions_mut().clear();
        }
        let answer = match path {
            "/ops" => orders::respond(&self.functions, request, stop_at()).await,
            _ => admit::respond(&self.functions.api, request).await,
        };
        (answer.status().as_u16(), serde_json::from_str(answer.body()).expect("JSON"))
    }

    pub async fn end_all_holds(&self) {
        let (_, listed) = self.call(HOLDER, "GET", "/holds", &Value::Null).await;
        for hold in listed["holds"].as_array().expect("the holds") {
            let path = format!("/holds/{}?reason=next", hold["operation_id"].as_str().expect("an id"));
            self.call(HOLDER, "DELETE", &path, &Value::Null).await;
        }
    }

    pub async fn end(self) {
        self.server.end().await;
    }
}

fn command(checkout: &Checkout, line: &str) -> Command {
    let mut command = muster(&line.split(' ').collect::<Vec<_>>());
    command.current_dir(checkout.root()).env("XDG_DATA_HOME", checkout.data()).env_remove("ALLOW_NO_SIGN_IN");
    command.env("SWEEP_EVERY_S", "1").env("ROUND_EVERY_S", "1");
    command
}

/// Commits the rules as `setup --team` has written them.
async fn set_up_team(checkout: &Checkout, people: &Issuer) {
    let journey = &checkout.journey;
    let port = ClosedPort::reserve();
    let line = format!(
        "setup --team --yes --public-url https://{} --issuer {} --provider dex --client-id page --members acme --operators acme:operators",
        port.address(),
        people.url
    );
    let done = run(command(checkout, &line)).await;
    assert_eq!(done.code, Some(0), "{done:?}");

    let rules = std::fs::read_to_string(checkout.root().join(FILE)).expect("the first rules");
    journey.forge.push_as("olga", "main", &[(FILE, Some(rules.as_str()))], "Add rules").await.expect("a commit");
}

/// The API with the default parameters of template.yaml.
fn default_stack(journey: &Journey) -> AdmitState {
    let template = std::fs::read_to_string(local::places::checkout().join("template.yaml")).expect("the template");
    let default = |parameter: &str| {
        let (_, rest) = template.split_once(&format!("\n  {parameter}:\n    Type: String\n    Default: ")).expect("the parameter");
        rest.lines().next().map(str::to_owned)
    };
    let lookup = |name: &str| match name {
        "STAGE" => default("Stage"),
        "CALLERS_SIGN_IN_WITH" => default("CallersSignInWith"),
        "OPERATOR_CLAIM" => default("OperatorClaim"),
        "OPERATOR_VALUE" => default("OperatorValue"),
        "DATABASE_URL" => Some(journey.world.url().to_owned()),
        _ => None,
    };
    let callers = AdmitConfig::from(&lookup).expect("valid settings").callers;
    AdmitState { call_limit: DEADLINE, ..AdmitState::for_callers(journey.world.store(), callers).expect("valid callers") }
}
