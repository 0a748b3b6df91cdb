//! One pull request for each change, as deploy jobs make them without Muster.

use std::collections::VecDeque;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use local::gitea::{Gitea, Repository, TARGET_BRANCH, User};
use serde_json::{Value, json};

use super::PIPELINE_S;
use super::ci::Ci;
use super::clock::Clock;
use super::load::{Change, Load, bad_merged_in, builds_in, content};
use super::results::{Merges, Run, Way};
use crate::site::until;

/// (a) The target branch takes only branches that are up to date. So the next change starts when the one before it is merged.
pub async fn in_turn(gitea: &Gitea, load: &Load) -> Run {
    let mut jobs = Jobs::new(gitea, load, Outdated::Refused).await;
    for change in &load.changes {
        jobs.clock.skip_to(change.second);
        let blob = jobs.blob(change).await;
        let branch = jobs.push(change, blob).await;
        let pull = jobs.open(&branch).await;
        assert!(jobs.passes(&branch).await);
        jobs.merge(change, pull).await;
    }
    jobs.run(load, Way::InTurn).await
}

/// (b) Each change starts its pipeline at once. If its file has changed when the pipeline ends, the job starts again with its own value.
pub async fn in_parallel(gitea: &Gitea, load: &Load) -> Run {
    let mut jobs = Jobs::new(gitea, load, Outdated::Merged).await;
    let mut coming = load.changes.iter().peekable();
    let mut running = VecDeque::<(&Change, Branch)>::new();
    loop {
        let first_end = running.front().map_or(f64::INFINITY, |(_, branch)| branch.pipeline_ends);
        if let Some(change) = coming.next_if(|change| change.second <= first_end) {
            jobs.clock.skip_to(change.second);
            let blob = jobs.blob(change).await;
            running.push_back((change, jobs.push(change, blob).await));
            continue;
        }
        let Some((change, branch)) = running.pop_front() else { break };
        assert!(jobs.passes(&branch).await);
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

/// (d), (e) A job starts when it has a runner, and the earlier job of its file has ended. It runs a failed pipeline once more.
pub async fn in_order(gitea: &Gitea, load: &Load, way: Way) -> Run {
    let runners = if way == Way::SixRunners { 6 } else { usize::MAX };
    let mut jobs = Jobs::new(gitea, load, Outdated::Merged).await;
    let mut coming = load.changes.iter().peekable();
    let mut waiting = Vec::<&Change>::new();
    let mut good_failed = 0;
    let mut running = VecDeque::<(&Change, Branch, Attempt)>::new();
    // This job has freed its runner, but not yet its file. So the next pipeline does not wait for a merge.
    let mut passed: Option<(&Change, Branch)> = None;
    loop {
        let is_free = |change: &&Change| {
            running.len() < runners
                && running.iter().all(|(other, ..)| other.path() != change.path())
                && passed.as_ref().is_none_or(|(other, _)| other.path() != change.path())
        };
        if let Some(at) = waiting.iter().position(is_free) {
            let change = waiting.remove(at);
            let blob = jobs.blob(change).await;
            running.push_back((change, jobs.push(change, blob).await, Attempt::First));
            continue;
        }
        if let Some((change, branch)) = passed.take() {
            let pull = jobs.open(&branch).await;
            jobs.merge(change, pull).await;
            continue;
        }
        let first_end = running.front().map_or(f64::INFINITY, |(_, branch, _)| branch.pipeline_ends);
        if let Some(change) = coming.next_if(|change| change.second <= first_end) {
            jobs.clock.skip_to(change.second);
            waiting.push(change);
            continue;
        }
        let Some((change, branch, attempt)) = running.pop_front() else { break };
        if jobs.passes(&branch).await {
            passed = Some((change, branch));
        } else if attempt == Attempt::Second {
            if !change.is_bad {
                good_failed += 1;
            }
        } else {
            running.push_back((change, Branch { pipeline_ends: jobs.clock.now() + PIPELINE_S, ..branch }, Attempt::Second));
        }
    }
    Run { good_failed, ..jobs.run(load, way).await }
}

/// What the target branch does with a branch that is not up to date.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outdated {
    Refused,
    Merged,
}

/// Which run of its pipeline a job waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Attempt {
    First,
    Second,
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
    ci: Ci,
    clock: Clock,
    calls: usize,
    branches: usize,
    merges: Merges,
}

impl Jobs {
    async fn new(gitea: &Gitea, load: &Load, outdated: Outdated) -> Self {
        let repository = load.with_first_files(async |files| gitea.repository(files).await).await.expect("a repository");
        let path = format!("/branch_protections/{TARGET_BRANCH}");
        let rule = json!({ "block_on_outdated_branch": outdated == Outdated::Refused });
        repository.call(User::Admin, "PATCH", &path, rule).await.expect("Gitea answers").ok().expect("Gitea accepts the rule");
        Self { repository, ci: Ci::new(load), clock: Clock::start(), calls: 0, branches: 0, merges: Merges::default() }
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
        self.branches += 1;
        let name = format!("deploy-{}", self.branches);
        let file =
            json!({ "operation": "update", "path": change.path(), "sha": old_blob, "content": STANDARD.encode(content(&change.tag())) });
        let made = self.call("POST", "/contents", json!({ "branch": TARGET_BRANCH, "new_branch": name, "files": [file] })).await;
        let head = made["commit"]["sha"].as_str().expect("a commit").to_owned();
        Branch { name, head, old_blob, pipeline_ends: self.clock.now() + PIPELINE_S }
    }

    async fn open(&mut self, branch: &Branch) -> Value {
        self.call("POST", "/pulls", json!({ "head": branch.name, "base": TARGET_BRANCH, "title": branch.name })).await["number"].take()
    }

    async fn passes(&mut self, branch: &Branch) -> bool {
        self.clock.skip_to(branch.pipeline_ends);
        self.ci.check(&self.repository, &branch.head).await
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
        let left = builds_in(&self.repository).await;
        let bad_merged = bad_merged_in(&self.repository).await;
        Run { bad_merged, ..Run::new(load, way, self.ci.pipelines, self.calls, &self.merges, &left) }
    }
}
