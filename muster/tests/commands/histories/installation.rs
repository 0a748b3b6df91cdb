//! The program under test: `muster serve` with its database, and the commands that call it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::deploys::HistoryPage;
use api::ops::checks::DoctorAnswer;
use muster_tests::World;
use reqwest::{Client, RequestBuilder, StatusCode};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::forge::Forge;
use super::judge::{BEHIND, Verdict};
use super::patience::Patience;
use crate::issuer::Issuer;
use crate::running::{Done, Server, command_of, program, run};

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

/// Whether an order was refused because the forge does not answer now.
pub fn is_unavailable(answer: &Value) -> bool {
    answer["code"] == "unavailable"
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
        if local::environment::variable("PROGRAM").is_some() {
            // It may be newer than this test. An older one refuses, and runs on the schema as it is.
            run(command_of(&program(), &["migrate", "--database", world.url()])).await;
        }
        let issuer = Issuer::start().await;
        let own = [
            ("DATABASE_URL", world.url()),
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
        // One failed pipeline fails a single request. Outside the step `outage`, no number of failures stops a partition.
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

    async fn call(&self, caller: Caller, request: RequestBuilder) -> (StatusCode, String) {
        let request = request.bearer_auth(&self.tokens[&caller]);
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
        let (status, body) = self.call(Caller::Operator, self.http.get(format!("{}{route}", self.server.url))).await;
        assert!(status.is_success(), "{route}: {body}");
        body
    }

    pub async fn read<T: DeserializeOwned>(&self, route: &str) -> T {
        serde_json::from_str(&self.read_text(route).await).unwrap_or_else(|why| panic!("{route}: {why}"))
    }

    /// The items of all pages. `list` is the member that has them.
    pub async fn read_all<T: DeserializeOwned>(&self, route: &str, list: &str) -> Vec<T> {
        let mut items = Vec::new();
        let mut cursor = String::new();
        loop {
            let mut page: Value = self.read(&format!("{route}{cursor}")).await;
            items.extend(serde_json::from_value::<Vec<T>>(page[list].take()).unwrap_or_else(|why| panic!("{route}: {why}")));
            let Some(next) = page["next_cursor"].as_str() else { return items };
            cursor = format!("&cursor={next}");
        }
    }

    /// The answer, or the problem.
    pub async fn ask(&self, route: &str) -> Value {
        let (_, body) = self.call(Caller::Operator, self.http.get(format!("{}{route}", self.server.url))).await;
        serde_json::from_str(&body).unwrap_or_else(|why| panic!("{route}: {why}: {body}"))
    }

    pub async fn post(&self, caller: Caller, route: &str, body: &Value) -> Value {
        let (status, answer) = self.call(caller, self.http.post(format!("{}{route}", self.server.url)).json(body)).await;
        assert!(!status.is_server_error(), "{route} {body}: {answer}");
        serde_json::from_str(&answer).expect("JSON")
    }

    pub async fn history(&self, path: &str, key: &str) -> HistoryPage {
        let url = format!("{}/values/history?limit=100&path={path}&key={key}", self.server.url);
        match self.call(Caller::Operator, self.http.get(url)).await {
            (StatusCode::NOT_FOUND, _) => serde_json::from_value(json!({ "present": [], "changes": [] })).expect("an empty page"),
            (_, body) => serde_json::from_str(&body).unwrap_or_else(|why| panic!("{why}: {body}")),
        }
    }

    pub async fn order(&self, action: &str, mut fields: Value) -> Value {
        fields["action"] = json!(action);
        self.post(Caller::Operator, "/ops", &fields).await
    }

    pub async fn must_order(&self, action: &str, mut fields: Value) {
        fields["reason"] = json!("planned");
        let answer = self.order(action, fields).await;
        assert!(answer["outcome"] == "done" || answer["outcome"] == "already", "{action}: {answer}");
    }

    /// The answer of the action `get`, which first reads the new commits.
    pub async fn get(&self, path: &str, key: &str) -> Value {
        self.order("get", json!({ "target_key": "default", "path": path, "at": Vec::from_iter(key.split('.')) })).await
    }

    /// The problems that `doctor` finds, by the names of their checks.
    pub async fn failed_checks(&self) -> BTreeMap<String, String> {
        let answer: DoctorAnswer = serde_json::from_value(self.order("doctor", json!({})).await).expect("the answer of doctor");
        let failed = answer.doctor.checks.into_iter().filter(|check| check.is_wrong());
        failed.map(|check| (check.name, check.problem.unwrap_or_default())).collect()
    }

    /// The database only says whether to wait. `status` names open work only after some seconds.
    pub async fn has_unread_work(&self) -> bool {
        self.world.count("unread_work").await > 0
    }

    /// Waits until Muster has read all commits.
    pub async fn read_branch(&self) -> Verdict {
        let mut patience = Patience::new();
        loop {
            let answer = self.get("apps/prod/shop.yaml", "image.tag").await;
            if !is_unavailable(&answer) && !self.has_unread_work().await {
                return Ok(());
            }
            patience.wait(self, BEHIND, &format!("`get` answers {answer}")).await?;
        }
    }

    /// The number of sweeps since the start of the server.
    pub async fn sweeps(&self) -> u64 {
        let metrics = self.read_text("/metrics").await;
        metrics.lines().find_map(|line| line.strip_prefix("muster_sweeps_total ")?.parse().ok()).unwrap_or(0)
    }

    pub async fn kill_and_start(&mut self) {
        self.server.kill().await;
        self.start_again(&[]).await;
    }

    /// The new server does nothing by the clock, so only a request or an order lets it read the branch.
    pub async fn kill_and_start_idle(&mut self) {
        self.server.kill().await;
        self.start_again(&[("SWEEP_EVERY_S", "86400"), ("ROUND_EVERY_S", "86400")]).await;
    }

    /// The leases of the dead process end at once, so that the history need not wait for them.
    pub async fn start_again(&mut self, changed: &[(&'static str, &str)]) {
        for table in ["outbox", "branch_position"] {
            self.world.sql(&format!("UPDATE {table} SET leased_until = CURRENT_TIMESTAMP(6) WHERE leased_until IS NOT NULL"), ()).await;
        }
        self.world.sql("UPDATE unread_work SET taken_at = NULL, due_at = CURRENT_TIMESTAMP(6) WHERE taken_at IS NOT NULL", ()).await;
        let mut settings = self.settings.clone();
        settings.extend(changed.iter().map(|(name, value)| (*name, (*value).to_owned())));
        self.server = serve(&settings).await;
    }

    /// Moves the ends of the accesses that fit these patterns of `LIKE` to now. With a real wait, the speed of the machine would decide.
    pub async fn bring_ends_forward(&self, subject: &str, target: &str) {
        // An earlier role with the same end must not outlive it.
        let earlier = "UPDATE binding STRAIGHT_JOIN operation_content granted ON granted.operation_id = binding.granted_by_operation_id \
                       SET content = REPLACE(content, DATE_FORMAT(expires_at, '%Y-%m-%dT%T.%f'), DATE_FORMAT(NOW(6), '%Y-%m-%dT%T.%f')) \
                       WHERE LOWER(subject_id) LIKE ? AND target_key LIKE ? AND expires_at IS NOT NULL";
        self.world.sql(earlier, (subject, target)).await;
        let update = "UPDATE binding SET expires_at = CURRENT_TIMESTAMP(6) \
                      WHERE LOWER(subject_id) LIKE ? AND target_key LIKE ? AND expires_at IS NOT NULL";
        self.world.sql(update, (subject, target)).await;
    }

    /// After errors, the reader of the branch pauses for up to five minutes.
    pub async fn end_pauses_of_reader(&self) {
        self.world
            .sql("UPDATE unread_work SET due_at = CURRENT_TIMESTAMP(6) WHERE taken_at IS NULL AND due_at > CURRENT_TIMESTAMP(6)", ())
            .await;
    }

    /// Makes the next trial of a broken pipeline due. Returns whether there is such a pipeline.
    pub async fn skip_to_trials(&self) -> bool {
        let has_outage = self.world.count("merge_partition WHERE outage_since IS NOT NULL").await > 0;
        if has_outage {
            self.world.sql("UPDATE merge_partition SET outage_trial_at = outage_since", ()).await;
        }
        has_outage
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
