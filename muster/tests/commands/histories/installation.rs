//! The program under test: `muster serve` with its database, and the commands that call it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::deploys::HistoryPage;
use muster_tests::World;
use reqwest::{Client, RequestBuilder, StatusCode};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::files::Place;
use super::forge::Forge;
use crate::issuer::Issuer;
use crate::running::{Done, Server, command_of, run};

pub const RULES: &str = "rules:
  - {name: on-call, actions: change, targets: default, subjects: '*', paths: apps/, callers: operators, hold: true}
  - {name: reviewed, actions: change, targets: default, subjects: '*', paths: apps/, callers: 'person:proposer@x.org', approvers: owner@x.org}
  - {name: jobs, actions: change, targets: default, subjects: '*', paths: apps/, callers: everyone}
  - {name: give, actions: grant, targets: '*', subjects: '*', roles: '*', callers: operators}
  - {name: ask, actions: grant, targets: '*', subjects: '*', roles: '*', callers: everyone, approvers: owner@x.org}
  - {name: remove, actions: revoke, targets: '*', subjects: '*', callers: operators}
";

/// The exit code for "Muster cannot answer now". An overloaded machine can cause it, so the caller tries again.
const UNAVAILABLE: i32 = 5;
const TRIES: u32 = 30;
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Caller {
    Operator,
    Job,
    /// Its requests need the approval of the owner.
    Proposer,
    Owner,
}

pub struct Installation {
    pub server: Server,
    pub world: World,
    settings: Vec<(&'static str, String)>,
    tokens: BTreeMap<Caller, String>,
    http: Client,
    _issuer: Arc<Issuer>,
}

/// It reads no root certificates, which would take longer than most steps.
pub fn http_client() -> Client {
    Client::builder().no_proxy().tls_certs_only([]).build().expect("a client")
}

fn program() -> String {
    local::environment::variable("PROGRAM").unwrap_or_else(|| env!("CARGO_BIN_EXE_muster").to_owned())
}

async fn serve(settings: &[(&'static str, String)]) -> Server {
    let mut command = command_of(&program(), &["serve", "--listen", "127.0.0.1:0"]);
    command.current_dir("/").envs(settings.iter().cloned());
    Server::of(command).await
}

impl Installation {
    pub async fn start(forge: &Forge) -> Self {
        let world = World::new().await;
        world.sql("DELETE FROM merge_partition", ()).await;
        let issuer = Issuer::start().await;
        let own = [
            ("DATABASE_URL", world.url()),
            // `PROGRAM` may be newer than this test.
            ("MIGRATE", "true"),
            ("JWT_ISSUER", &issuer.url),
            ("JWT_AUDIENCE", "muster"),
            ("PERSON_CLAIM", "email"),
            ("OPERATOR_CLAIM", "groups"),
            ("OPERATOR_VALUE", "operator"),
        ];
        let mut settings = forge.settings();
        settings.extend(own.map(|(name, value)| (name, value.to_owned())));
        let tokens = [Caller::Operator, Caller::Job, Caller::Proposer, Caller::Owner].map(|caller| {
            let name = format!("{caller:?}").to_lowercase();
            (caller, issuer.sign(&json!({ "sub": format!("00u{name}"), "email": format!("{name}@x.org"), "groups": [name] })))
        });
        let muster = Self { server: serve(&settings).await, world, settings, tokens: tokens.into(), http: http_client(), _issuer: issuer };
        muster.set_up(forge.project()).await;
        muster
    }

    async fn set_up(&self, project: &str) {
        // One failed pipeline fails a single request. No number of failures blocks a batch or pauses a partition.
        let partition = json!({
            "partition": "default", "project": project, "target_branch": "main", "allowed_prefixes": ["apps/", "teams/", "groups/"],
            "gather_ms": 0, "job_retries": 0, "infra_attempts": 100, "convictions": 100,
            "places": [
                { "path": "teams/{target_key}.yaml", "at": ["members", "{subject_id}"], "value": "{role}" },
                { "path": "groups/{target_key}.yaml", "at": ["{role:admin|writer|reader}"] },
            ],
        });
        self.must_order("set_partition", partition).await;
        let adopted = self.command(Caller::Operator, "adopt --reason first").await;
        assert_eq!(adopted.code, Some(0), "{adopted:?}");
        // `muster rules on` would need the fence, for which the database copies a table.
        self.world.set_rules(RULES).await;
    }

    pub async fn command(&self, caller: Caller, line: &str) -> Done {
        for _ in 0..TRIES {
            let mut command = command_of(&program(), &line.split_whitespace().chain(["--url", &self.server.url]).collect::<Vec<_>>());
            // Outside a checkout, a file starts at the root of the repository.
            command.current_dir("/").env("MUSTER_TOKEN", &self.tokens[&caller]);
            let done = run(command).await;
            if done.code != Some(UNAVAILABLE) {
                return done;
            }
            tokio::time::sleep(TRY_AGAIN_AFTER).await;
        }
        panic!("Muster stays unavailable for `muster {line}`");
    }

    async fn call(&self, request: RequestBuilder) -> (StatusCode, String) {
        let request = request.bearer_auth(&self.tokens[&Caller::Operator]);
        for _ in 0..TRIES {
            match request.try_clone().expect("no stream").send().await {
                Ok(answer) if answer.status() != StatusCode::SERVICE_UNAVAILABLE => {
                    return (answer.status(), answer.text().await.expect("a body"));
                }
                _ => tokio::time::sleep(TRY_AGAIN_AFTER).await,
            }
        }
        panic!("Muster stays unavailable for {request:?}");
    }

    async fn read_text(&self, route: &str) -> String {
        let (status, body) = self.call(self.http.get(format!("{}{route}", self.server.url))).await;
        assert!(status.is_success(), "{route}: {body}");
        body
    }

    pub async fn read<T: DeserializeOwned>(&self, route: &str) -> T {
        serde_json::from_str(&self.read_text(route).await).unwrap_or_else(|why| panic!("{route}: {why}"))
    }

    pub async fn history(&self, place: Place) -> HistoryPage {
        let url = format!("{}/values/history?limit=100&path={}&key={}", self.server.url, place.file.path(), place.full_key());
        match self.call(self.http.get(url)).await {
            (StatusCode::NOT_FOUND, _) => HistoryPage { present: Vec::new(), changes: Vec::new(), next_cursor: None },
            (_, body) => serde_json::from_str(&body).unwrap_or_else(|why| panic!("{why}: {body}")),
        }
    }

    pub async fn order(&self, action: &str, mut fields: Value) -> Value {
        fields["action"] = json!(action);
        let (status, body) = self.call(self.http.post(format!("{}/ops", self.server.url)).json(&fields)).await;
        assert!(!status.is_server_error(), "{action}: {body}");
        serde_json::from_str(&body).expect("JSON")
    }

    pub async fn must_order(&self, action: &str, mut fields: Value) {
        fields["reason"] = json!("planned");
        let answer = self.order(action, fields).await;
        assert!(answer["outcome"] == "done" || answer["outcome"] == "already", "{action}: {answer}");
    }

    /// `get` first reads the new commits.
    pub async fn read_branch(&self) {
        self.order("get", json!({ "target_key": "default", "path": "apps/eu/shop.yaml", "at": ["image", "tag"] })).await;
    }

    /// The number of sweeps since the start of the server.
    pub async fn sweeps(&self) -> u64 {
        let metrics = self.read_text("/metrics").await;
        metrics.lines().find_map(|line| line.strip_prefix("muster_sweeps_total ")?.parse().ok()).unwrap_or(0)
    }

    /// The leases of the dead process end at once, so that the history need not wait for them.
    pub async fn kill_and_start(&mut self) {
        self.server.kill().await;
        for table in ["outbox", "branch_position"] {
            self.world.sql(&format!("UPDATE {table} SET leased_until = CURRENT_TIMESTAMP(6) WHERE leased_until IS NOT NULL"), ()).await;
        }
        self.server = serve(&self.settings).await;
    }

    /// Moves the end of an access to now, if it has one. With a real wait, the speed of the machine would decide.
    pub async fn bring_end_forward(&self, access: Place) {
        // An earlier role with the same end must not outlive it.
        let earlier = "UPDATE binding STRAIGHT_JOIN operation_content granted ON granted.operation_id = binding.granted_by_operation_id \
                       SET content = REPLACE(content, DATE_FORMAT(expires_at, '%Y-%m-%dT%T.%f'), DATE_FORMAT(NOW(6), '%Y-%m-%dT%T.%f')) \
                       WHERE LOWER(subject_id) = ? AND target_key = ? AND expires_at IS NOT NULL";
        self.world.sql(earlier, (access.key, access.file.stem())).await;
        let update = "UPDATE binding SET expires_at = CURRENT_TIMESTAMP(6) \
                      WHERE LOWER(subject_id) = ? AND target_key = ? AND expires_at IS NOT NULL";
        self.world.sql(update, (access.key, access.file.stem())).await;
    }

    /// Lets the batch exceed the limit `total_s`.
    pub async fn pass_time_limit(&self, batch: &str) {
        self.world.sql("UPDATE merge_batch SET runs_since = CURRENT_TIMESTAMP(6) - INTERVAL 1 DAY WHERE id = ?", (batch,)).await;
    }

    /// A freeze window from yesterday to tomorrow.
    pub async fn these_days(&self) -> String {
        self.world.scalar("SELECT CONCAT(DAYNAME(CURRENT_DATE - INTERVAL 1 DAY), '-', DAYNAME(CURRENT_DATE + INTERVAL 1 DAY))", ()).await
    }
}
