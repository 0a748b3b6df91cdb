//! The rows that everyday work reads, behind a history and behind ten times as much.
//!
//! The handlers make all data: `adopt` the accesses, and the API with real rounds the deploys and decisions. Only the times are moved.

use local::gitlab::{PipelinePlan, PipelineStatus};
use model::rules::{FILE, Identity};
use muster_tests::goals;
use muster_tests::journey::Journey;
use muster_tests::rules::person;
use serde_json::{Value, json};

use super::meter::cost;
use super::waiting::minute;
use crate::http::Api;
use crate::places::{finish, order, push, with_places};

const GOAL: f64 = 1.5;
/// No review of Bob is due, all of Cy are due, and Dora has decided hers.
const TARGETS: [(&str, usize); 3] = [("calm", 45), ("due", 45), ("kept", 10)];
/// Of each target, in the smaller history.
const MEMBERS: usize = 20;
const RULES: &str = "
rules:
  - {name: calm, actions: grant, targets: 'calm-*', callers: everyone, approvers: bob, review_every: 90d}
  - {name: due, actions: grant, targets: 'due-*', callers: everyone, approvers: cy, review_every: 1d}
  - {name: kept, actions: grant, targets: 'kept-*', callers: everyone, approvers: dora, review_every: 1d}
  - {name: deploys, actions: change, targets: production, subjects: '*', paths: apps/, callers: everyone}
";
const OVERVIEW: [&str; 14] = [
    "/me",
    "/repositories",
    "/status?view=queue",
    "/requests?status=FAILED&limit=20",
    "/requests?adopted=false&limit=6",
    "/requests?break_glass=true&limit=100",
    "/requests?view=mine&adopted=false&limit=6",
    "/proposals?view=mine&limit=6",
    "/accesses?subject=olga&limit=6",
    "/holds",
    "/history?days=7",
    "/proposals?status=OPEN",
    "/proposals?view=inbox&limit=6",
    "/reviews?limit=100",
];
const INBOX: [&str; 2] = ["/proposals?view=inbox", "/reviews?limit=100"];

struct Installation {
    journey: Journey,
    api: Api,
    keys: usize,
    /// The number of the last build.
    build: usize,
}

impl Installation {
    async fn new(keys: usize) -> Self {
        let paths: Vec<String> = (0..keys).map(|key| format!("apps/app-{key}.yaml")).collect();
        let files: Vec<(&str, &str)> = paths.iter().map(|path| (path.as_str(), "tag: v0\n")).chain([(FILE, RULES)]).collect();
        let journey = with_places(json!([{ "path": "teams/{target_key}.yaml", "at": ["members"] }]), &files).await;
        journey.forge.set_pipeline(PipelinePlan::pass(std::time::Duration::ZERO));
        let set = order(&journey, "set_partition", json!({ "partition": "default", "apply_checks": ["apps/**=apply"] })).await;
        assert_eq!(set["outcome"], "done", "{set}");
        journey.world.set_rules(RULES).await;
        Self { api: Api::of(&journey.world), journey, keys, build: 0 }
    }

    /// Olga is an operator.
    async fn call(&self, name: &str, path: &str, body: Option<Value>) -> Value {
        let who = Identity { is_operator: name == "olga", ..person(name) };
        let answer = self.api.call(&who, if body.is_some() { "POST" } else { "GET" }, path, body.as_ref()).await;
        assert!(matches!(answer.status, 200 | 201), "{path}: {answer:?}");
        answer.body
    }

    async fn deploy(&self, key: usize) -> String {
        let path = format!("apps/app-{key}.yaml");
        let change = json!({ "edits": [{ "path": path, "at": ["tag"], "set": format!("v{}", self.build) }] });
        let body = json!({ "subject_id": path, "target_key": "production", "action": "change", "sequence": self.build, "change": change });
        self.call("job", "/requests", Some(body)).await["operation_id"].as_str().expect("an id").to_owned()
    }

    async fn adopt(&self, members: usize) {
        let mut files = Vec::new();
        for target in TARGETS.iter().flat_map(|(kind, count)| (0..*count).map(move |number| format!("{kind}-{number}"))) {
            let lines: String = (0..members).map(|number| format!("  - person-{number}-of-{target}\n")).collect();
            files.push((format!("teams/{target}.yaml"), format!("members:\n{lines}")));
        }
        push(&self.journey, &files.iter().map(|(path, text)| (path.as_str(), text.as_str())).collect::<Vec<_>>()).await;
        // One order ends at its time limit.
        let mut after = Value::Null;
        loop {
            let mut answer = order(&self.journey, "adopt", json!({ "partition": "default", "after": after })).await;
            after = answer["next"].take();
            if after.is_null() {
                return assert_eq!(self.journey.world.count("binding").await as usize, files.len() * members, "{answer}");
            }
        }
    }

    /// Adds accesses and deploys up to these numbers for each target and key. Then a day passes, and Dora reviews.
    async fn grow_to(&mut self, members: usize, builds: usize) {
        self.adopt(members).await;
        while self.build < builds {
            self.build += 1;
            for key in 0..self.keys {
                self.deploy(key).await;
            }
            finish(&self.journey).await;
        }
        let Journey { world, forge, .. } = &self.journey;
        forge.report_status("main", &forge.git(&["rev-parse", "main"]).expect("a head"), "apply", PipelineStatus::Success);
        world.age(1).await;
        for sweeps in 1.. {
            let report = self.journey.sweep().await;
            let open = world.count("apply_state WHERE status NOT IN (2, 5)").await + world.count("outbox WHERE delivered_at IS NULL").await;
            if sweeps > 1 && open == 0 {
                break;
            }
            assert!(sweeps < 200, "{open} checks and effects are open: {report}");
            world.sql("UPDATE apply_look SET looked_at = looked_at - INTERVAL 1 HOUR", ()).await;
        }
        loop {
            let page = self.call("dora", "/reviews?limit=100", None).await;
            let seen = |due: &Value| json!({ "subject_id": due["access"]["subject_id"], "target_key": due["access"]["target_key"], "version": due["version"] });
            let accesses: Vec<Value> = page["reviews"].as_array().expect("a list").iter().map(seen).collect();
            let decided = self.call("dora", "/reviews/decisions", Some(json!({ "verdict": "keep", "accesses": accesses }))).await;
            assert_eq!(decided["results"][0]["result"], "kept", "{decided}");
            if page["next_cursor"].is_null() {
                break;
            }
        }
        assert_eq!(world.count("operation WHERE status <> 3").await, 0);
        world.analyze().await;
    }

    async fn rows_of(&self, name: &str, paths: &[&str]) -> u64 {
        let mut all = 0;
        for path in paths {
            // The first call also binds the account.
            self.call(name, path, None).await;
            let rows = cost(&self.journey.relay.store, self.call(name, path, None)).await.rows;
            println!("{name} {path}: {rows} rows");
            all += rows;
        }
        all
    }

    async fn measure(&mut self) -> Vec<(&'static str, u64)> {
        self.build += 1;
        let store = &self.journey.relay.store;
        assert_eq!(self.call("cy", "/reviews?limit=100", None).await["reviews"].as_array().map(Vec::len), Some(100));
        let log = async {
            let page = order(&self.journey, "log", json!({ "subject_id": "person-1-of-calm-1", "limit": 50 })).await;
            assert!(page["records"][0].is_object() && page["next_after"].is_null(), "{page}");
        };
        let mut rows = vec![
            ("an owner's inbox, nothing due", self.rows_of("bob", &INBOX).await),
            ("an owner's inbox, all decided", self.rows_of("dora", &INBOX).await),
            ("an operator's inbox", self.rows_of("olga", &INBOX).await),
            ("a page of reviews, all due", self.rows_of("cy", &["/reviews?limit=100"]).await),
            ("a page of decisions", self.rows_of("olga", &["/reviews/decisions?limit=100"]).await),
            ("the decisions of an owner who has none", self.rows_of("bob", &["/reviews/decisions?limit=100"]).await),
            ("Deploys", self.rows_of("olga", &["/values"]).await),
            ("the overview", self.rows_of("olga", &OVERVIEW).await),
            ("`log --subject`", cost(store, log).await.rows),
            ("an idle minute", cost(store, minute(&self.journey)).await.rows),
            ("the admission of a deploy", cost(store, self.deploy(0)).await.rows),
        ];
        rows.push(("a job's poll", self.rows_of("job", &[&format!("/requests/{}", self.deploy(1).await)]).await));
        finish(&self.journey).await;
        rows
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes: make bench-growth"]
async fn ten_times_the_history_reaches_its_goal() {
    let is_quick = local::environment::variable("GROWTH").unwrap_or_default().contains("--quick");
    let (keys, builds) = if is_quick { (20, 5) } else { (200, 10) };
    let mut installation = Installation::new(keys).await;
    let mut measured = Vec::new();
    for times in [1, 10] {
        // Each measurement has used one number of a build.
        Box::pin(installation.grow_to(times * MEMBERS, times * builds + measured.len())).await;
        measured.push(Box::pin(installation.measure()).await);
    }
    let mut missed = Vec::new();
    for ((what, once), (_, tenfold)) in measured[0].iter().zip(&measured[1]) {
        let ratio = *tenfold as f64 / *once as f64;
        let is_met = ratio <= GOAL;
        goals::report(&format!("rows read: {what}"), &format!("{once} → {tenfold}: {ratio:.2} ×"), &format!("{GOAL} ×"), is_met);
        if !is_met {
            missed.push(what);
        }
    }
    assert!(missed.is_empty(), "these grow with the history: {missed:?}");
}
