//! A database, a repository on Gitea with its CI, and the real handlers in one process.

use std::ops::{Deref, DerefMut};
use std::time::{Duration, Instant};

use adapters::forge::gitea::Gitea as Adapter;
use local::gitea::{Ci, Gitea, Repository, TARGET_BRANCH, User};
use muster_tests::forge::{TestForge, options};
use muster_tests::journey::stop_at;
use serde_json::{Value, json};
use shared::read::settle::batch::Batch;
use tokio::sync::Mutex;

use crate::handlers::Handlers;

/// Longer than the lease of an effect, and than the time for which a merge without an answer may still run.
pub const UNCERTAIN_S: i64 = 130;
/// The adapter's names of two calls.
pub const MERGE_CALL: &str = "merge the pull request";
pub const CLOSE_CALL: &str = "close the pull request";
/// It only ends a test that would never end.
pub const LIMIT: Duration = Duration::from_secs(400);
/// Gitea starts Git processes for most calls, so frequent looks would slow it down.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Repeats `look` until it returns true.
pub async fn until(what: &str, mut look: impl AsyncFnMut() -> bool) {
    let end = Instant::now() + LIMIT;
    while !look().await {
        assert!(Instant::now() < end, "{what} did not happen within {} s", LIMIT.as_secs());
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// Muster's client. It calls `url`: Gitea, or a gateway in front of it.
pub fn adapter(gitea: &Gitea, url: &str) -> Adapter {
    Adapter::new(options(url, gitea.token(User::Muster))).expect("a valid address")
}

/// The handlers on a new repository of Gitea.
pub struct Site {
    handlers: Handlers,
    pub repository: Repository,
    ci: Mutex<Ci>,
}

impl Deref for Site {
    type Target = Handlers;

    fn deref(&self) -> &Handlers {
        &self.handlers
    }
}

impl DerefMut for Site {
    fn deref_mut(&mut self) -> &mut Handlers {
        &mut self.handlers
    }
}

impl Site {
    pub async fn new() -> Self {
        Self::with_files(&[]).await
    }

    pub async fn with_files(files: &[(&str, &str)]) -> Self {
        Self::on(&Gitea::from_environment().expect("a Gitea"), files).await
    }

    pub async fn on(gitea: &Gitea, files: &[(&str, &str)]) -> Self {
        let tested = TestForge::on_gitea(gitea, files).await;
        let repository = tested.gitea().clone();
        Self { handlers: Handlers::new(&tested).await, ci: Mutex::new(Ci::new(&repository)), repository }
    }

    /// Changes the protection of the target branch.
    pub async fn protect(&self, rules: Value) {
        self.call(User::Admin, "PATCH", &format!("/branch_protections/{TARGET_BRANCH}"), rules).await;
    }

    /// Calls a route of the repository that must succeed.
    pub async fn call(&self, user: User, method: &str, path: &str, body: Value) -> Value {
        self.repository.call(user, method, path, body).await.expect("Gitea answers").ok().expect("Gitea accepts the call")
    }

    /// The event that `settle` gets after a webhook about this batch.
    pub fn hint(&self, batch: &Batch) -> Value {
        let hint = json!({ "v": 1, "project_id": self.repository.id(), "mr_iid": batch.mr_iid, "source_branch": batch.branch() });
        json!({ "Records": [{ "messageId": "1", "body": hint.to_string() }] })
    }

    pub async fn settle(&self, batch: &Batch) {
        settle::handle(&self.relay, self.hint(batch), stop_at()).await.expect("an SQS event is answered");
    }

    /// Lets the CI program check all new commits.
    pub async fn check(&self) {
        self.ci.lock().await.pass().await.expect("the CI program runs");
    }

    /// Runs rounds until a batch has a pull request, and Gitea has found no conflict in it. CI has not checked it yet.
    pub async fn opened(&self) -> Batch {
        until("a pull request", async || {
            let round = self.round().await;
            self.active().await.unwrap_or_else(|| panic!("no batch after {round}")).mr_iid.is_some()
        })
        .await;
        let batch = self.active().await.expect("a batch");
        until("a mergeable pull request", async || self.pull_request(&batch).await["mergeable"] == true).await;
        batch
    }

    /// Settles a batch until `is_reached` says so.
    pub async fn settle_until(&self, batch: &Batch, what: &str, is_reached: impl Fn(&Batch) -> bool) {
        until(what, async || {
            self.settle(batch).await;
            let now = self.batch(batch.id).await;
            let is_reached = is_reached(&now);
            assert!(is_reached || now.status.is_active(), "the batch ended before {what}: {now:?}");
            is_reached
        })
        .await;
    }

    pub async fn end(&self, batch: &Batch) {
        self.settle_until(batch, "the end of the batch", |now| !now.status.is_active()).await;
    }

    /// Runs rounds, CI and settlements until no request waits and the slot is free.
    pub async fn finish(&self) {
        until("the end of all requests", async || {
            self.round().await;
            if let Some(batch) = self.active().await {
                self.check().await;
                self.settle(&batch).await;
            }
            assert_eq!(self.world.count("merge_batch WHERE status = 4 AND fail_code IS NULL").await, 0, "{:?}", self.codes().await);
            self.world.count("operation WHERE status IN (1, 2)").await == 0
        })
        .await;
    }

    pub async fn pull_request(&self, batch: &Batch) -> Value {
        self.call(User::Person, "GET", &route(batch), Value::Null).await
    }

    /// A person tries to close the pull request.
    pub async fn close_by_hand(&self, batch: &Batch) {
        self.repository.call(User::Person, "PATCH", &route(batch), json!({ "state": "closed" })).await.expect("Gitea answers");
    }

    /// A person tries to merge the pull request.
    pub async fn merge_by_hand(&self, batch: &Batch) {
        let path = format!("{}/merge", route(batch));
        self.repository.call(User::Person, "POST", &path, json!({ "Do": "merge" })).await.expect("Gitea answers");
    }

    /// The subjects that have a file for `db` on the target branch, sorted.
    pub async fn subjects_in_git(&self) -> Vec<String> {
        let files = self.repository.files(TARGET_BRANCH).await.expect("a tree");
        files.iter().filter_map(|path| Some(path.strip_prefix("access/db/")?.strip_suffix(".json")?.to_owned())).collect()
    }

    /// The number of commits on the target branch that carry this request.
    pub async fn commits_of(&self, request: &str) -> usize {
        let grep = format!("--grep=^Request {request}$");
        self.repository.git(&["rev-list", "--no-merges", &grep, TARGET_BRANCH]).await.expect("a log").lines().count()
    }

    /// Checks the final state. Git has each MERGED request once and no other, and exactly these subjects have a file.
    pub async fn assert_landed(&self, subjects: &[&str]) {
        assert_eq!(self.subjects_in_git().await, subjects);
        // An adopted access has no batch and no commit.
        let requests = "SELECT operation_id, status = 3 AND batch_id IS NOT NULL FROM operation";
        for (request, is_merged) in self.world.rows::<(String, bool)>(requests, ()).await {
            assert_eq!(self.commits_of(&request).await, usize::from(is_merged), "commits of {request}");
        }
        for left in [
            "operation WHERE status IN (1, 2)",
            "merge_batch WHERE status IN (1, 4) OR late_merged_at IS NOT NULL",
            "outbox WHERE given_up_at IS NOT NULL",
        ] {
            assert_eq!(self.world.count(left).await, 0, "{left}");
        }
        assert_eq!(self.call(User::Person, "GET", "/pulls?state=open", Value::Null).await, json!([]));
        self.world.assert_invariants().await;
    }

    /// Lets an hour pass, and sweeps until all effects are performed. Only the target branch may be left.
    pub async fn clean_up(&self) {
        self.world.age_seconds(3_600).await;
        until("the last effect", async || {
            self.sweep().await;
            self.world.count("outbox WHERE delivered_at IS NULL AND given_up_at IS NULL").await == 0
        })
        .await;
        let branches = self.repository.git(&["for-each-ref", "--format=%(refname:short)", "refs/heads"]).await.expect("branches");
        assert_eq!(branches, TARGET_BRANCH);
    }
}

/// The route of a batch's pull request.
pub fn route(batch: &Batch) -> String {
    format!("/pulls/{}", batch.mr_iid.expect("a pull request"))
}
