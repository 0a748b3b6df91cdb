//! One measurement: processes of the real `admit` answer invocations, and the database must then agree with their answers.

use std::collections::{BTreeMap, HashSet};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_bench::machine;
use muster_bench::numbers::percentile;
use muster_bench::server::Servers;
use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use serde_json::{Value, json};
use tokio::process::{Child, Command};
use tokio::task::block_in_place;

use super::runtime_api::{Answer, RuntimeApi, UNIQUE};

pub const AT_ONCE: usize = 64;
/// In this time the processes connect, and prepare their statements.
const WARM_UP: Duration = Duration::from_secs(1);
const ISSUER: &str = "https://login.example.com";
const PORTAL: &str = "arn:aws:iam::000000000000:user/portal";
/// The variables of a stack with the default parameters.
const VARIABLES: [(&str, &str); 11] = [
    ("AWS_LAMBDA_FUNCTION_NAME", "muster-admit"),
    ("AWS_LAMBDA_FUNCTION_MEMORY_SIZE", "256"),
    ("AWS_LAMBDA_FUNCTION_VERSION", "1"),
    ("AWS_LAMBDA_LOG_LEVEL", "INFO"),
    ("AWS_REGION", "eu-west-1"),
    ("AWS_ACCESS_KEY_ID", "test"),
    ("AWS_SECRET_ACCESS_KEY", "test"),
    ("AWS_EC2_METADATA_DISABLED", "true"),
    ("STAGE", "prod"),
    ("METRICS_NAMESPACE", "Muster/muster"),
    ("CLAIM_ROUND_FUNCTION", "muster-claim-round"),
];

#[derive(Debug, Clone, Copy)]
pub enum Callers {
    Program,
    Person,
}

impl Callers {
    pub fn name(self) -> &'static str {
        match self {
            Self::Program => "a program",
            Self::Person => "a person",
        }
    }

    /// The caller is an operator, because the partition has no rules.
    fn variables(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Program => &[("CALLERS_SIGN_IN_WITH", "iam"), ("OPERATOR_CLAIM", "userArn"), ("OPERATOR_VALUE", PORTAL)],
            Self::Person => &[
                ("CALLERS_SIGN_IN_WITH", "jwt"),
                ("JWT_ISSUER", ISSUER),
                ("JWT_AUDIENCE", "muster"),
                ("PERSON_CLAIM", "email"),
                ("OPERATOR_CLAIM", "sub"),
                ("OPERATOR_VALUE", "ann"),
            ],
        }
    }

    /// A grant, as API Gateway passes it on.
    fn event(self) -> Value {
        let subject = format!("{UNIQUE}@example.com");
        let authorizer = match self {
            Self::Program => json!({ "iam": { "userArn": PORTAL } }),
            Self::Person => {
                json!({ "jwt": { "claims": { "iss": ISSUER, "sub": "ann", "email": "ann@example.com", "email_verified": "true" } } })
            }
        };
        json!({
            "version": "2.0", "routeKey": "POST /requests", "rawPath": "/requests", "rawQueryString": "",
            "headers": { "host": "muster.example.com", "content-type": "application/json", "idempotency-key": UNIQUE },
            "requestContext": {
                "stage": "$default", "requestId": UNIQUE, "authorizer": authorizer,
                "http": { "method": "POST", "path": "/requests", "protocol": "HTTP/1.1", "sourceIp": "192.0.2.7", "userAgent": "benchmark" },
            },
            "body": json!({ "subject_id": subject, "target_key": "popular", "action": "grant" }).to_string(), "isBase64Encoded": false,
        })
    }
}

#[derive(Debug, Clone, Copy)]
pub struct Cell {
    /// Grants a second.
    pub rate: f64,
    pub p95_ms: f64,
    pub grants_a_commit: f64,
    /// Processor times for one grant.
    pub source_ms: f64,
    pub admit_ms: f64,
    pub driver_ms: f64,
    /// Invocations without the answer 201, also those of the warm-up.
    pub failures: usize,
}

pub struct Sandboxes {
    pub program: String,
    pub database_url: String,
    pub time: Duration,
    /// The id of each request that got 201, in all measurements.
    pub granted: Vec<String>,
}

impl Sandboxes {
    pub async fn measure(&mut self, servers: &mut Servers, callers: Callers, processes: usize) -> Result<Cell> {
        // Otherwise the replica would take processor time from this cell for earlier work. After the warm-up, connections would go idle.
        servers.catch_up().await?;
        let api = RuntimeApi::start(&callers.event().to_string())?;
        let children = (0..processes).map(|_| self.start(&api, callers, AT_ONCE / processes)).collect::<Result<Vec<_>>>()?;
        let admit_us = || children.iter().filter_map(|child| machine::cpu_us(&child.id()?.to_string())).sum::<u64>();
        let (first_answers, _) = block_in_place(|| api.invoke(AT_ONCE, WARM_UP))?;
        let first_failures = first_answers.len() - self.record(&first_answers);

        let before = servers.counts().await?;
        let admit_before = admit_us();
        let driver_before = machine::own_cpu_us();
        let (answers, took) = block_in_place(|| api.invoke(AT_ONCE, self.time))?;
        let driver_us = machine::own_cpu_us().saturating_sub(driver_before);
        let admit_us = admit_us().saturating_sub(admit_before);
        let after = servers.counts().await?;
        for mut child in children {
            child.kill().await?;
        }

        let granted = self.record(&answers);
        ensure!(granted > 0, "the program has admitted no grant; its answers stand above");
        ensure!(after.unacknowledged == before.unacknowledged, "some commits did not wait for the replica");
        let mut latencies: Vec<u32> = answers.iter().map(|answer| u32::try_from(answer.took.as_micros()).unwrap_or(u32::MAX)).collect();
        latencies.sort_unstable();
        let each_ms = |us: u64| us as f64 / 1_000.0 / granted as f64;
        Ok(Cell {
            rate: granted as f64 / took.as_secs_f64(),
            p95_ms: f64::from(percentile(&latencies, 95.0)) / 1_000.0,
            grants_a_commit: granted as f64 / (after.acknowledged - before.acknowledged) as f64,
            source_ms: each_ms(after.cpu_us.zip(before.cpu_us).map_or(0, |(after, before)| after - before)),
            admit_ms: each_ms(admit_us),
            driver_ms: each_ms(driver_us),
            failures: first_failures + answers.len() - granted,
        })
    }

    fn start(&self, api: &RuntimeApi, callers: Callers, concurrency: usize) -> Result<Child> {
        let separator = if self.database_url.contains('?') { '&' } else { '?' };
        let mut command = Command::new(&self.program);
        command.env_clear().envs(VARIABLES).envs(callers.variables().iter().copied());
        // No authority has signed the certificate of a local server.
        command.env("DATABASE_URL", format!("{}{separator}require_ssl=true&verify_ca=false&verify_identity=false", self.database_url));
        command.env("AWS_LAMBDA_RUNTIME_API", api.address.to_string());
        command.env("AWS_ENDPOINT_URL", format!("http://{}", api.address));
        if concurrency > 1 {
            command.env("AWS_LAMBDA_MAX_CONCURRENCY", concurrency.to_string());
        }
        command.stdout(Stdio::null()).kill_on_drop(true).spawn().with_context(|| format!("{} does not start", self.program))
    }

    /// Keeps the grants, prints the failures, and returns the number of grants.
    fn record(&mut self, answers: &[Answer]) -> usize {
        let before = self.granted.len();
        let mut failures = BTreeMap::<_, usize>::new();
        for answer in answers {
            match admitted_id(&answer.body) {
                Some(id) => self.granted.push(id),
                None => *failures.entry(String::from_utf8_lossy(&answer.body)).or_default() += 1,
            }
        }
        for (answer, count) in failures.iter().take(3) {
            eprintln!("  {count} × {answer}");
        }
        self.granted.len() - before
    }

    /// Each grant waits, and has one access and one seat. A failed invocation may have been admitted, too.
    pub async fn verify(&self, source: &mut Conn, failures: usize) -> Result<()> {
        let waiting: Vec<String> = source.query("SELECT operation_id FROM merge_batch_request").await?;
        let mut unanswered: HashSet<&String> = waiting.iter().collect();
        for id in &self.granted {
            ensure!(unanswered.remove(id), "the request {id} does not wait, or two answers name it");
        }
        ensure!(unanswered.len() <= failures, "{} requests wait without an answer", unanswered.len());
        for statement in ["SELECT COUNT(*) FROM operation", "SELECT COUNT(*) FROM binding", "SELECT used FROM target"] {
            let found: usize = source.query_first(statement).await?.unwrap_or_default();
            ensure!(found == waiting.len(), "{} requests wait, but `{statement}` gives {found}", waiting.len());
        }
        Ok(())
    }
}

fn admitted_id(result: &[u8]) -> Option<String> {
    let result: Value = serde_json::from_slice(result).ok()?;
    if result["statusCode"] != 201 {
        return None;
    }
    let body: Value = serde_json::from_str(result["body"].as_str()?).ok()?;
    body["operation_id"].as_str().map(str::to_owned)
}
