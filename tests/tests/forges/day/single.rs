//! One pull request for each change, as deploy jobs make them without Muster.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use local::gitea::{Gitea, Repository, Status, TARGET_BRANCH, User};
use serde_json::{Value, json};

use super::PIPELINE_S;
use super::clock::Clock;
use super::load::{Change, Load, builds_in, content};
use super::results::{Merges, Run, Way};
use crate::site::until;

/// (a) The target branch takes only branches that are up to date. So the next change starts when the one before it is merged.
pub async fn in_turn(gitea: &Gitea, load: &Load) -> Run {
    let mut jobs = Jobs::new(gitea, load, true).await;
    for change in &load.changes {
        jobs.clock.skip_to(change.second);
        let blob = jobs.blob(change).await;
        let branch = jobs.push(change, blob).await;
        let pull = jobs.open(&branch).await;
        jobs.pass(&branch).await;
        jobs.merge(change, pull).await;
    }
    jobs.run(load, Way::InTurn).await
}

/// (b) Each change starts its pipeline at once. If its file has changed when the pipeline ends, the job starts again with its own value.
pub async fn in_parallel(gitea: &Gitea, load: &Load) -> Run {
    let mut jobs = Jobs::new(gitea, load, false).await;
    let (mut coming, mut running) = (load.changes.iter().peekable(), std::collections::VecDeque::<(&Change, Branch)>::new());
    loop {
        let first_end = running.front().map_or(f64::INFINITY, |(_, branch)| branch.pipeline_ends);
        if let Some(change) = coming.next_if(|change| change.second <= first_end) {
            jobs.clock.skip_to(change.second);
            let blob = jobs.blob(change).await;
            running.push_back((change, jobs.push(change, blob).await));
            continue;
        }
        let Some((change, branch)) = running.pop_front() else { break };
        jobs.pass(&branch).await;
        let blob = jobs.blob(change).await;
        if blob == branch.old_blob {
            // Gitea checks all open pull requests again after each merge. Opening it only now saves that work.
            let pull = jobs.open(&branch).await;
            jobs.merge(change, pull).await;
        } else {
            running.push_back((change, jobs.push(change, blob).await));
        }
    }
    jobs.run(load, Way::InParallel).await
}

struct Branch {
    name: String,
    head: String,
    /// The file that its commit replaces.
    old_blob: Value,
    pipeline_ends: f64,
}

/// The jobs of one run. They call Gitea one after another.
struct Jobs {
    repository: Repository,
    clock: Clock,
    calls: usize,
    pipelines: usize,
    merges: Merges,
}

impl Jobs {
    async fn new(gitea: &Gitea, load: &Load, must_be_up_to_date: bool) -> Self {
        let repository = load.with_first_files(async |files| gitea.repository(files).await).await.expect("a repository");
        let (path, rule) = (format!("/branch_protections/{TARGET_BRANCH}"), json!({ "block_on_outdated_branch": must_be_up_to_date }));
        repository.call(User::Admin, "PATCH", &path, rule).await.expect("Gitea answers").ok().expect("Gitea accepts the rule");
        Self { repository, clock: Clock::start(), calls: 0, pipelines: 0, merges: Merges::default() }
    }

    async fn call(&mut self, method: &str, path: &str, body: Value) -> Value {
        self.calls += 1;
        self.repository.call(User::Person, method, path, body).await.expect("Gitea answers").ok().expect("Gitea accepts the call")
    }

    /// The id of the change's file on the target branch.
    async fn blob(&mut self, change: &Change) -> Value {
        self.call("GET", &format!("/contents-ext/{}", change.path()), Value::Null).await["file_contents"]["sha"].take()
    }

    /// Commits the change to a new branch, which starts a pipeline.
    async fn push(&mut self, change: &Change, old_blob: Value) -> Branch {
        self.pipelines += 1;
        let name = format!("deploy-{}", self.pipelines);
        let file =
            json!({ "operation": "update", "path": change.path(), "sha": old_blob, "content": STANDARD.encode(content(change.build)) });
        let made = self.call("POST", "/contents", json!({ "branch": TARGET_BRANCH, "new_branch": name, "files": [file] })).await;
        let head = made["commit"]["sha"].as_str().expect("a commit").to_owned();
        Branch { name, head, old_blob, pipeline_ends: self.clock.now() + PIPELINE_S }
    }

    async fn open(&mut self, branch: &Branch) -> Value {
        self.call("POST", "/pulls", json!({ "head": branch.name, "base": TARGET_BRANCH, "title": branch.name })).await["number"].take()
    }

    async fn pass(&mut self, branch: &Branch) {
        self.clock.skip_to(branch.pipeline_ends);
        self.repository.post_status(&branch.head, Status::Success).await.expect("a status");
    }

    /// Gitea answers 405 while it checks the pull request. The tries count as one call.
    async fn merge(&mut self, change: &Change, pull: Value) {
        self.calls += 1;
        until("a merge", async || {
            let answer = self.repository.call(User::Person, "POST", &format!("/pulls/{pull}/merge"), json!({ "Do": "merge" })).await;
            let answer = answer.expect("Gitea answers");
            assert!(answer.status == 200 || answer.body.to_string().contains("try again later"), "{answer:?}");
            answer.status == 200
        })
        .await;
        self.merges.add(change.path(), change.build, self.clock.now());
    }

    async fn run(self, load: &Load, way: Way) -> Run {
        Run::new(load, way, self.pipelines, self.calls, &self.merges, &builds_in(&self.repository).await)
    }
}
