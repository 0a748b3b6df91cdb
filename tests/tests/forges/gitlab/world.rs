//! A stand-in with an adapter that calls it, and helpers for the tests.

use std::collections::BTreeMap;
use std::time::Duration;

use adapters::forge::gitlab::GitLab;
use adapters::forge::{
    ArmAnswer, Carried, CommitAnswer, CommitPlan, FileAction, Forge, ForgeError, MergeRequestPlan, Mergeability, MrFacts, ProjectRef,
};
use local::gitlab::PipelinePlan;
use muster_tests::deadline::until;
use muster_tests::forge::{GitLabServer, PROJECT};
pub use muster_tests::forge::{TOKEN, create};

/// A claim token, which also names the branch.
pub const BATCH: &str = "0123456789abcdef0123456789abcdef";
pub const BRANCH: &str = "muster/default/0123456789abcdef0123456789abcdef";

pub struct World {
    pub standin: GitLabServer,
    pub gitlab: GitLab,
    pub project: ProjectRef,
}

impl World {
    pub async fn new() -> Self {
        Self::with(PipelinePlan::pass(Duration::from_millis(50))).await
    }

    pub async fn with(pipeline: PipelinePlan) -> Self {
        let standin = GitLabServer::start(pipeline).await;
        standin.set_knobs(|knobs| {
            knobs.check_step_ms = 5;
            knobs.pipeline_appears_ms = 5;
            knobs.project.sha_required = true;
            // The merge request is so old that a missing pipeline will never appear.
            knobs.opened_earlier_s = 3_600;
        });
        let gitlab = adapter(&standin.url(), TOKEN);
        let project = ProjectRef::new(PROJECT, None, "main");
        Self { standin, gitlab, project }
    }

    pub async fn head(&self) -> String {
        self.gitlab.target_head(&self.project).await.unwrap()
    }

    /// The commit of one batch: one file, from the target's current head.
    pub async fn plan(&self) -> CommitPlan {
        plan_of(&self.head().await, vec![create("roles/ann.json", "{\"role\":\"admin\"}\n")])
    }

    pub async fn commit(&self, plan: &CommitPlan) -> Result<CommitAnswer, ForgeError> {
        self.gitlab.ensure_commit(&self.project, plan).await
    }

    /// Makes the commit and returns its head.
    pub async fn committed(&self, plan: &CommitPlan) -> String {
        match self.commit(plan).await.unwrap() {
            CommitAnswer::Committed { head_sha } => head_sha,
            other => panic!("not committed: {other:?}"),
        }
    }

    pub fn merge_request_plan(&self, head_sha: &str) -> MergeRequestPlan {
        MergeRequestPlan {
            branch: BRANCH.to_owned(),
            head_sha: head_sha.to_owned(),
            title: "Grant 1 access".to_owned(),
            description: "One request.".to_owned(),
            ..MergeRequestPlan::default()
        }
    }

    pub async fn open(&self, head_sha: &str) -> u64 {
        let plan = self.merge_request_plan(head_sha);
        self.gitlab.ensure_merge_request(&self.project, &plan).await.unwrap().iid
    }

    /// A commit with its open merge request: head and number.
    pub async fn proposed(&self) -> (String, u64) {
        let head = self.committed(&self.plan().await).await;
        let iid = self.open(&head).await;
        (head, iid)
    }

    /// A merge request with auto-merge.
    pub async fn armed(&self) -> (String, u64) {
        let (head, iid) = self.proposed().await;
        assert_eq!(self.arm_until(iid, &head, |answer| !is_waiting(answer)).await, ArmAnswer::Armed);
        (head, iid)
    }

    pub async fn arm(&self, iid: u64, head_sha: &str) -> Result<ArmAnswer, ForgeError> {
        self.gitlab.arm_or_merge(&self.project, iid, head_sha, &merge_message()).await
    }

    /// Repeats the call, as the relay does, until the answer is one that the test waits for.
    pub async fn arm_until(&self, iid: u64, head_sha: &str, wanted: impl Fn(&ArmAnswer) -> bool) -> ArmAnswer {
        until("the wanted answer", async || Some(self.arm(iid, head_sha).await.unwrap()).filter(&wanted)).await
    }

    pub async fn facts(&self, iid: u64) -> MrFacts {
        self.gitlab.observe(&self.project, BRANCH, Some(iid)).await.unwrap().unwrap()
    }

    pub async fn facts_until(&self, iid: u64, wanted: impl Fn(&MrFacts) -> bool) -> MrFacts {
        until("the wanted facts", async || Some(self.facts(iid).await).filter(&wanted)).await
    }

    /// The changes that the plan leaves on the target: its own commit, and the commits that the forge names as the merge.
    pub fn carried(&self, plan: &CommitPlan, head_sha: Option<&str>, landed_as: &[&str]) -> Carried {
        let blob = |action: &FileAction| match action {
            FileAction::Create { path, content } | FileAction::Update { path, content } => (path.clone(), Some(self.blob_id(content))),
            FileAction::Delete { path } => (path.clone(), None),
        };
        Carried {
            token_hex: plan.token_hex.clone(),
            start_sha: plan.start_sha.clone(),
            head_sha: head_sha.map(str::to_owned),
            landed_as: landed_as.iter().map(|id| (*id).to_owned()).collect(),
            blobs: plan.actions.iter().map(blob).collect::<BTreeMap<_, _>>(),
        }
    }

    /// Git's own id for this content.
    pub fn blob_id(&self, content: &str) -> String {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), content).unwrap();
        self.standin.git(&["hash-object", "--no-filters", file.path().to_str().unwrap()]).unwrap()
    }

    /// Changes a merge request in a way for which the adapter has no call.
    pub async fn edit(&self, iid: u64, change: serde_json::Value) {
        let url = format!("{}/api/v4/projects/7/merge_requests/{iid}", self.standin.url());
        let call = reqwest::Client::new().put(url).header("private-token", TOKEN).json(&change);
        assert!(call.send().await.unwrap().status().is_success());
    }

    /// A person's commit on a branch, which is created from the target if it does not exist.
    pub async fn push(&self, branch: &str, files: &[(&str, Option<&str>)], message: &str) -> String {
        self.standin.push_as("alice", branch, files, message).await.unwrap()
    }
}

pub fn adapter(url: &str, token: &str) -> GitLab {
    GitLab::new(muster_tests::forge::options(url, token)).unwrap()
}

pub fn plan_of(start_sha: &str, actions: Vec<FileAction>) -> CommitPlan {
    CommitPlan {
        branch: BRANCH.to_owned(),
        start_sha: start_sha.to_owned(),
        message: format!("Grant access\n\nMuster-Batch: {BATCH}\n"),
        token_hex: BATCH.to_owned(),
        actions,
    }
}

pub fn update(path: &str, content: &str) -> FileAction {
    FileAction::Update { path: path.to_owned(), content: content.to_owned() }
}

pub fn delete(path: &str) -> FileAction {
    FileAction::Delete { path: path.to_owned() }
}

pub fn merge_message() -> String {
    format!("Merge 1 access\n\nMuster-Batch: {BATCH}\n")
}

/// Whether the forge has checked if the merge request can be merged. Before that it refuses every merge.
pub fn is_checked(facts: &MrFacts) -> bool {
    facts.head_sha.is_some() && facts.mergeability != Mergeability::Unchecked
}

pub fn is_waiting(answer: &ArmAnswer) -> bool {
    matches!(answer, ArmAnswer::NotYet { .. })
}
