//! A company with so many services, teams, rules, waiting requests, holds, proposals, due reviews, and images in one file.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::paths::SERVICES_FILE;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use reqwest::{Client, RequestBuilder};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{command_ticks, commit_all, write_checkout};
use crate::issuer::Issuer;
use crate::running::Server;

const OPERATOR: &str = "olga";

/// The words of a job that stand for an id.
const IDS: [(&str, &str); 3] = [
    ("ID", "SELECT operation_id FROM operation WHERE subject_id = 'single@x.org'"),
    ("PROPOSAL", "SELECT proposal_id FROM proposal ORDER BY proposal_id DESC LIMIT 1"),
    ("BATCH", "SELECT CAST(id AS CHAR) FROM merge_batch ORDER BY merge_batch.id DESC LIMIT 1"),
];

pub struct Company {
    pub size: usize,
    pub journey: Journey,
    issuer: Arc<Issuer>,
    server: Server,
    checkout: TempDir,
    client: Client,
}

fn files(size: usize) -> BTreeMap<String, String> {
    let each = |line: &dyn Fn(usize) -> String| String::from_iter((0..size).map(line));
    let mut files = BTreeMap::new();
    for (environment, tag) in [("staging", "2.0.0"), ("prod", "1.0.0")] {
        let images = each(&|number| format!("app-{number}:\n  image:\n    repository: acme/app-{number}\n    tag: {tag}\n"));
        files.insert(format!("apps/all-{environment}.yaml"), images);
        for number in 0..size {
            files.insert(format!("apps/web-{number}/values-{environment}.yaml"), format!("image:\n  tag: {tag}\n"));
        }
    }
    for number in 0..size {
        let members = String::from_iter((0..3).map(|next| format!("  - person-{}@x.org\n", (number + next) % size)));
        files.insert(format!("teams/team-{number}.yaml"), format!("members:\n  - leaver@x.org\n{members}"));
    }
    files.insert("teams/team-all.yaml".to_owned(), format!("members:\n{}", each(&|number| format!("  - person-{number}@x.org\n"))));
    files
}

fn rules(size: usize) -> String {
    let teams = (0..size).map(|number| format!("team-{number}")).chain(["team-all".to_owned()]);
    let rule =
        |team| format!("- {{name: {team}, actions: grant, targets: {team}, callers: everyone, approvers: bob@x.org, review_every: 90d}}\n");
    format!("rules:\n- {{name: deploy, callers: everyone, paths: apps/, approvers: bob@x.org}}\n{}", teams.map(rule).collect::<String>())
}

/// The files that the jobs name.
fn inputs(size: usize) -> [(String, String); 4] {
    let table =
        |heading: &str, rows: usize, row: &dyn Fn(usize) -> String| format!("{heading}\n{}", (0..rows).map(row).collect::<String>());
    let all = [
        ("rules.yaml", rules(size)),
        ("grants.csv", table("person,target,action", size, &|number| format!("guest-{number}@x.org,team-{number},grant\n"))),
        // A person may have 100 open proposals.
        ("asked.csv", table("person,target,action", size / 10 * 3, &|number| format!("ann@x.org,team-{number},grant\n"))),
        ("names.csv", table("user,login", size, &|number| format!("person-{number}@x.org,login-{number}\n"))),
    ];
    all.map(|(name, text)| (name.to_owned(), text))
}

fn grant(person: &str) -> Value {
    json!({ "action": "grant", "subject_id": format!("{person}@x.org"), "target_key": "team-0" })
}

fn hold(number: usize) -> Value {
    let edit = json!({ "path": "apps/all-staging.yaml", "at": [format!("app-{number}"), "image", "tag"], "set": "1.9.0" });
    json!({ "action": "change", "hold": true, "reason": "incident", "change": { "edits": [edit] } })
}

impl Company {
    pub async fn new(size: usize) -> Self {
        let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
        let files = files(size);
        let layout = "environments: [staging, prod]\nservices:\n- files: 'apps/{service}/values-{environment}.yaml'\n";
        let pushed = files.iter().map(|(path, text)| (path.as_str(), Some(text.as_str()))).chain([(SERVICES_FILE, Some(layout))]);
        journey.forge.push_as("dora", "main", &Vec::from_iter(pushed), "Add the company").await.expect("a push");

        let checkout = tempfile::tempdir().expect("a folder");
        let edited = files["apps/all-prod.yaml"].replace("app-3\n    tag: 1.0.0", "app-3\n    tag: 1.3.0");
        write_checkout(checkout.path(), files.into_iter().chain(inputs(size)));
        commit_all(checkout.path()).await;
        write_checkout(checkout.path(), [("apps/all-prod.yaml".to_owned(), edited)]);

        let settings = [
            // The timers of the server would add to the time of a job.
            ("ROUND_EVERY_S", "3600"),
            ("SWEEP_EVERY_S", "3600"),
            ("JWT_ISSUER", issuer.url.as_str()),
            ("JWT_AUDIENCE", "muster"),
            ("PERSON_CLAIM", "email"),
            ("OPERATOR_CLAIM", "sub"),
            ("OPERATOR_VALUE", OPERATOR),
        ];
        let server = Server::start(&journey, &settings).await;
        let company = Self { size, journey, issuer, server, checkout, client: Client::new() };
        let order = json!({
            "action": "set_partition", "partition": "default", "reason": "setup", "allowed_prefixes": ["apps/", "teams/"],
            "places": [{ "path": "teams/{target_key}.yaml", "at": ["members"] }],
        });
        company.call(OPERATOR, company.post("/ops", &order)).await.expect("a partition");
        company
    }

    /// Each access is then due for a review.
    pub async fn push_rules_and_age_accesses(&self) {
        let Journey { forge, world, .. } = &self.journey;
        forge.push_as("dora", "main", &[(model::rules::FILE, Some(rules(self.size).as_str()))], "Add rules").await.expect("a push");
        world.sql("UPDATE binding SET confirmed_at = created_at - INTERVAL 100 DAY", ()).await;
        world.sql("UPDATE operation SET settled_at = settled_at - INTERVAL 100 DAY", ()).await;
    }

    /// The forge merges something other than the waiting requests, which blocks their batch.
    pub async fn merge_other_content(&self) {
        self.journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
        self.journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
        self.ticks("resume -m go").await.expect("the end of the pause");
        self.work(OPERATOR, "round").await.expect("a round");
        self.until_batches("status = 4", 1).await;
    }

    async fn until_batches(&self, condition: &str, count: u64) {
        let batches = format!("merge_batch WHERE {condition}");
        until(&batches, async || (self.journey.world.count(&batches).await == count).then_some(())).await;
    }

    fn token(&self, person: &str) -> String {
        self.issuer.sign(&json!({ "sub": person, "email": format!("{person}@x.org") }))
    }

    fn post(&self, path: &str, body: &Value) -> RequestBuilder {
        self.client.post(format!("{}{path}", self.server.url)).json(body)
    }

    fn post_batch(&self, name: &str, item: impl Fn(usize) -> Value) -> RequestBuilder {
        let mut requests = Vec::from_iter((0..self.size).map(item));
        for (number, request) in requests.iter_mut().enumerate() {
            request["idempotency_key"] = format!("{name}-{number}").into();
        }
        self.post("/requests/batch", &json!({ "requests": requests }))
    }

    /// A refusal or an empty list would measure nothing, so both are errors.
    async fn call(&self, person: &str, call: RequestBuilder) -> Result<(), String> {
        let answer = call.bearer_auth(self.token(person)).send().await.expect("an answer");
        let status = answer.status();
        let body: Value = answer.json().await.expect("JSON");
        let is_empty = ["proposals", "holds", "reviews", "decisions"].iter().any(|list| body[*list] == json!([]) && body["hash"].is_null());
        let has_refusal = body["results"].as_array().into_iter().flatten().any(|result| !result["problem"].is_null());
        if !status.is_success() || is_empty || has_refusal {
            return Err(format!("{status}: {:.400}", body.to_string()));
        }
        Ok(())
    }

    /// Returns the ticks of the command.
    async fn work(&self, person: &str, job: &str) -> Result<u64, String> {
        let call = match job {
            "POST /requests" => self.post("/requests", &grant("single")).header("Idempotency-Key", "single"),
            "POST /requests/batch" => self.post_batch("grant", |number| grant(&format!("guest-{number}"))),
            "POST /requests/batch with holds" => self.post_batch("hold", hold),
            _ => match job.strip_prefix("GET ") {
                Some(path) => self.client.get(format!("{}{path}", self.server.url)),
                None => return command_ticks(self.checkout.path(), &self.server.url, &self.token(person), job).await,
            },
        };
        self.call(person, call).await.map(|()| 0)
    }

    async fn filled(&self, job: &str) -> Result<String, String> {
        let edits = Vec::from_iter((0..self.size).step_by(2).map(|number| format!("app-{number}.image.tag=1.2.0")));
        let mut job = job.replace("EDITS", &edits.join(" "));
        for (word, sql) in IDS {
            if job.contains(word) {
                let id = self.journey.world.rows::<String>(sql, ()).await.pop().ok_or_else(|| format!("there is no {word}"))?;
                job = job.replace(word, &id);
            }
        }
        Ok(job)
    }

    /// Does a job once, and returns the ticks of the command and the server.
    pub async fn ticks(&self, job: &str) -> Result<u64, String> {
        let (person, job) = job.split_once(": ").unwrap_or((OPERATOR, job));
        let job = self.filled(job).await?;

        let before = self.server.processor_ticks();
        let mut ticks = 0;
        for step in job.split(" && ") {
            ticks += self.work(person, step).await?;
            // The server may finish these after its answer.
            match step.split(' ').next() {
                Some("round") => self.until_batches("status = 1 AND mr_iid IS NOT NULL", 1).await,
                Some("abort") => self.until_batches("status IN (1, 4)", 0).await,
                _ => {}
            }
        }
        Ok(ticks + self.server.processor_ticks() - before)
    }
}
