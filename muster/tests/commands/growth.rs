//! The processor time of each command and route for a company of ten times the size. It counts the command and the server, but neither
//! MySQL nor the forge. The commands that only sign in, install, or change one row by its id are left out.

use std::collections::BTreeMap;
use std::path::Path;

use model::paths::SERVICES_FILE;
use muster_tests::goals;
use muster_tests::journey::Journey;
use reqwest::Client;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::running::{Server, command_of, program, run};

const SMALL: usize = 30;
const RATIO_MAX: u64 = 12;
/// The clock has ticks of 10 ms, so a quick job is repeated.
const RUNS_MAX: u64 = 5;
const ENOUGH_TICKS: u64 = 20;

/// They run in this order. `ID` is a waiting request. A job that begins with `once` changes what the later ones find.
const JOBS: &[&str] = &[
    "init",
    "rules check rules.yaml",
    "once adopt -m setup",
    "once set apps/all-prod.yaml app-1.image.tag=1.1.0 --wait",
    "once pause -m wait",
    "import grants.csv --dry-run",
    "once POST /requests/batch",
    "once POST /requests",
    "get apps/all-prod.yaml app-1.image.tag",
    "set apps/all-prod.yaml app-2.image.tag=1.2.0 --dry-run",
    "submit apps/all-prod.yaml --dry-run",
    "deploys",
    "promote --all --from staging --to prod --dry-run",
    "history apps/all-prod.yaml",
    "rollback apps/all-prod.yaml app-1.image.tag --dry-run -m test",
    "holds",
    "once grant new@x.org team-1",
    "once revoke person-1@x.org team-1",
    "accesses",
    "offboard person-2@x.org --dry-run -m test",
    "link person-3@x.org login-3 --dry-run -m test",
    "drift",
    "status",
    "list",
    "show ID",
    "why ID",
    "batches",
    "log",
    "doctor",
    "audit",
    "plan",
    "rules show",
    "partition list",
    "target list",
    "GET /requests",
    "GET /requests/ID",
    "GET /proposals",
    "GET /holds",
    "GET /values",
    "GET /values/history?path=apps/all-prod.yaml",
    "GET /values/rollback?path=apps/all-prod.yaml&key=app-1.image.tag",
    "GET /offers",
    "GET /repositories",
    "GET /me",
    "GET /accesses",
    "GET /reviews",
    "GET /reviews/decisions",
    "GET /batches",
    "GET /status",
    "GET /history",
    "once resume -m go",
    "once round",
];

/// So many services, teams, rules, waiting requests, and images in one file.
struct Company {
    size: usize,
    _journey: Journey,
    server: Server,
    checkout: TempDir,
    client: Client,
    request: String,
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
        files.insert(format!("teams/team-{number}.yaml"), format!("members:\n{members}"));
    }

    let rule = |number| format!("- {{name: team-{number}, actions: grant, targets: team-{number}, callers: everyone}}\n");
    files.insert("rules.yaml".to_owned(), format!("rules:\n{}", each(&rule)));
    let grants = each(&|number| format!("guest-{number}@x.org,team-{number},grant\n"));
    files.insert("grants.csv".to_owned(), format!("subject_id,target_key,action\n{grants}"));
    files
}

async fn git(folder: &Path, line: &str) {
    let mut command = command_of("git", &Vec::from_iter(line.split(' ')));
    command.current_dir(folder);
    assert_eq!(run(command).await.code, Some(0), "git {line}");
}

impl Company {
    async fn new(size: usize) -> Self {
        let journey = Journey::new().await;
        let files = files(size);
        let layout = "environments: [staging, prod]\nservices:\n- files: 'apps/{service}/values-{environment}.yaml'\n";
        let pushed = files.iter().map(|(path, text)| (path.as_str(), Some(text.as_str()))).chain([(SERVICES_FILE, Some(layout))]);
        journey.forge.push_as("dora", "main", &Vec::from_iter(pushed), "Add the company").await.expect("a push");

        // Without the layout, `init` proposes one.
        let checkout = tempfile::tempdir().expect("a folder");
        for (path, text) in &files {
            let path = checkout.path().join(path);
            std::fs::create_dir_all(path.parent().expect("a folder")).and_then(|()| std::fs::write(&path, text)).expect("a file");
        }
        for line in ["init -q", "add .", "-c user.name=dora -c user.email=dora@x.org commit -qm company"] {
            git(checkout.path(), line).await;
        }
        let edited = files["apps/all-prod.yaml"].replace("app-3\n    tag: 1.0.0", "app-3\n    tag: 1.3.0");
        std::fs::write(checkout.path().join("apps/all-prod.yaml"), edited).expect("a file");

        // The timers of the server would add to the time of a job.
        let server = Server::start(&journey, &[("ROUND_EVERY_S", "3600"), ("SWEEP_EVERY_S", "3600")]).await;
        let company = Self { size, _journey: journey, server, checkout, client: Client::new(), request: String::new() };
        let order = json!({
            "action": "set_partition", "partition": "default", "reason": "setup", "allowed_prefixes": ["apps/", "teams/"],
            "places": [{ "path": "teams/{target_key}.yaml", "at": ["members"] }],
        });
        assert_eq!(company.post("/ops", &order).await["outcome"], "done");
        company
    }

    async fn post(&self, path: &str, body: &Value) -> Value {
        let mut call = self.client.post(format!("{}{path}", self.server.url)).json(body);
        if path == "/requests" {
            call = call.header("Idempotency-Key", "single");
        }
        let answer = call.send().await.expect("an answer");
        assert!(answer.status().is_success(), "{path}: {:?}", answer.text().await);
        answer.json().await.expect("JSON")
    }

    /// Does a job once, and returns the ticks of its command.
    async fn work(&mut self, job: &str) -> u64 {
        let grant = |number: usize| json!({ "action": "grant", "subject_id": format!("guest-{number}@x.org"), "target_key": "team-0" });
        match job.split_once(' ') {
            Some(("POST", "/requests")) => {
                let answer = self.post("/requests", &grant(self.size)).await;
                answer["operation_id"].as_str().expect("an id").clone_into(&mut self.request);
            }
            Some(("POST", path)) => {
                let mut requests = Vec::from_iter((0..self.size).map(grant));
                requests.iter_mut().enumerate().for_each(|(number, item)| item["idempotency_key"] = format!("key-{number}").into());
                self.post(path, &json!({ "requests": requests })).await;
            }
            Some(("GET", path)) => {
                let answer = self.client.get(format!("{}{path}", self.server.url)).send().await.expect("an answer");
                assert_eq!(answer.status(), 200, "{job}: {:?}", answer.text().await);
            }
            _ => return self.command_ticks(job).await,
        }
        0
    }

    async fn command_ticks(&self, line: &str) -> u64 {
        // The shell's own line in `/proc` has the time of its children.
        let script = r#""$0" "$@"; code=$?; cat /proc/$$/stat >&2; exit $code"#;
        let binary = program();
        let words = ["-c", script, &binary, "--url", &self.server.url].into_iter().chain(line.split(' '));
        let mut command = command_of("sh", &Vec::from_iter(words));
        command.current_dir(self.checkout.path());

        let done = run(command).await;
        assert!(done.code == Some(0) || line == "doctor", "{line}: {done:?}");
        let (_, fields) = done.err.rsplit_once(") ").expect("the fields after its name");
        fields.split(' ').skip(13).take(2).map(|ticks| ticks.parse::<u64>().expect("a number")).sum()
    }

    /// The milliseconds of one run.
    async fn time(&mut self, job: &str) -> u64 {
        let runs_max = if job.starts_with("once ") { 1 } else { RUNS_MAX };
        let job = job.trim_start_matches("once ").replace("ID", &self.request);
        let mut ticks = 0;
        let mut runs = 0;
        while runs < runs_max && ticks < ENOUGH_TICKS {
            let before = self.server.processor_ticks();
            ticks += self.work(&job).await;
            ticks += self.server.processor_ticks() - before;
            runs += 1;
        }
        // Less than one tick is not nothing.
        (ticks + 1) * 10 / runs
    }
}

#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_of_each_command_and_route_reaches_its_goal() {
    let size = local::environment::variable("SIZE").map_or(SMALL, |size| size.parse().expect("a number"));
    let (mut small, mut large) = (Company::new(size).await, Company::new(size * 10).await);

    let mut missed = Vec::new();
    for job in JOBS {
        let [few, many] = [small.time(job).await, large.time(job).await];
        let tenths = many * 10 / few;
        let what = format!("processor time of `{}` for size {}, against {size}", job.trim_start_matches("once "), size * 10);
        let is_met = tenths <= RATIO_MAX * 10;
        goals::report(&what, &format!("{}.{} ({few} and {many} ms)", tenths / 10, tenths % 10), &RATIO_MAX.to_string(), is_met);
        if !is_met {
            missed.push(job);
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
}
