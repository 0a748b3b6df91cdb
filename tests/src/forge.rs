//! Starts the forge of a test with a new repository, and does there what people and CI do.

mod reviews;

use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::time::Duration;

use adapters::forge::gitea::Gitea as GiteaClient;
use adapters::forge::{
    ArmAnswer, Carried, CommitAnswer, CommitPlan, Containment, FileAction, Forge, ForgeKind, ForgeOptions, MergeAnswer, MergeRequestPlan,
    MrFacts, MrState, ProjectRef,
};
use local::gitea::{Gitea, Repository, Status, User};
use local::github;
use local::gitlab::{Options, PipelinePlan, PipelineStatus, StandIn};
use model::request::blob_id;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::deadline::{DEADLINE, until};

/// The token, project and project number of the stand-in for GitLab.
pub const TOKEN: &str = "glpat-never-shown-anywhere";
pub const PROJECT: &str = "acme/access";
pub const PROJECT_ID: u64 = 7;

#[derive(Debug, Clone, Copy)]
pub enum PipelineEnd {
    Passed,
    Failed,
}

/// The stand-in for GitLab, with the folder of its repository.
pub struct GitLabServer {
    stand_in: StandIn,
    _folder: TempDir,
}

impl GitLabServer {
    pub async fn start(pipeline: PipelinePlan) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let stand_in = StandIn::start(Self::options(&folder.path().join("access.git"), pipeline)).await.expect("the stand-in starts");
        Self { stand_in, _folder: folder }
    }

    pub fn options(repository: &std::path::Path, pipeline: PipelinePlan) -> Options {
        Options {
            repository: repository.to_owned(),
            project: PROJECT.into(),
            project_id: PROJECT_ID,
            target_branch: "main".into(),
            token: TOKEN.into(),
            webhook: None,
            pipeline,
            bind: ([127, 0, 0, 1], 0).into(),
        }
    }

    /// A new client, which shares no circuit with other clients.
    pub fn client(&self) -> Arc<dyn Forge> {
        client(ForgeKind::GitLab, &self.url(), TOKEN)
    }
}

impl Deref for GitLabServer {
    type Target = StandIn;

    fn deref(&self) -> &StandIn {
        &self.stand_in
    }
}

impl DerefMut for GitLabServer {
    fn deref_mut(&mut self) -> &mut StandIn {
        &mut self.stand_in
    }
}

enum Server {
    GitLab(GitLabServer),
    Gitea(Repository),
    GitHub(github::StandIn),
}

/// A repository on any forge, and Muster's client for it.
pub struct TestForge {
    pub forge: Arc<dyn Forge>,
    pub project: ProjectRef,
    server: Server,
}

/// A commit with its merge request.
pub struct Proposal {
    pub plan: CommitPlan,
    pub head: String,
    pub iid: u64,
}

/// With time limits that a slow machine keeps.
pub fn options(url: &str, token: &str) -> ForgeOptions {
    ForgeOptions { connect_timeout: DEADLINE, call_timeout: DEADLINE, ..ForgeOptions::new(url, token) }
}

pub fn client(kind: ForgeKind, url: &str, token: &str) -> Arc<dyn Forge> {
    kind.client(options(url, token)).expect("a well-formed address")
}

/// Moves `main` of a bare repository to the last of `count` commits after `parent`.
pub fn add_empty_commits(repository: &std::path::Path, parent: &str, count: usize) {
    let commit = "commit refs/heads/main\ncommitter bot <bot@example.com> now\ndata 0\n";
    let mut import = std::process::Command::new("git");
    import.arg("--git-dir").arg(repository).args(["fast-import", "--quiet", "--force", "--date-format=now"]);
    let mut import = import.stdin(std::process::Stdio::piped()).spawn().expect("git starts");
    let input = format!("{commit}from {parent}\n{}", commit.repeat(count - 1));
    std::io::Write::write_all(&mut import.stdin.take().expect("a pipe"), input.as_bytes()).expect("git reads");
    assert!(import.wait().expect("git ends").success());
}

pub fn create(path: &str, content: &str) -> FileAction {
    FileAction::Create { path: path.to_owned(), content: content.to_owned() }
}

pub fn merge_request(plan: &CommitPlan, head: &str) -> MergeRequestPlan {
    MergeRequestPlan {
        branch: plan.branch.clone(),
        head_sha: head.to_owned(),
        title: "Grant".into(),
        description: "One request.".into(),
        ..MergeRequestPlan::default()
    }
}

impl TestForge {
    pub async fn new(kind: ForgeKind) -> Self {
        match kind {
            ForgeKind::Gitea => Self::on_gitea(&Gitea::from_environment().expect("Gitea runs"), &[]).await,
            ForgeKind::GitHub => {
                let stand_in = github::StandIn::start().await.expect("the stand-in starts");
                Self::of(client(kind, stand_in.url(), github::TOKEN), github::PROJECT, github::PROJECT_ID, Server::GitHub(stand_in))
            }
            ForgeKind::GitLab => {
                let server = GitLabServer::start(PipelinePlan::Hang).await;
                Self::of(server.client(), PROJECT, PROJECT_ID, Server::GitLab(server))
            }
        }
    }

    /// Its client has no close delay. A test of the delay sets its own client.
    pub async fn on_gitea(gitea: &Gitea, files: &[(&str, &str)]) -> Self {
        let repository = gitea.repository(files).await.expect("a repository");
        let client = GiteaClient::new(options(gitea.url(), gitea.token(User::Muster))).expect("a client").with_close_delay(Duration::ZERO);
        Self::of(Arc::new(client), repository.project(), repository.id(), Server::Gitea(repository.clone()))
    }

    fn of(forge: Arc<dyn Forge>, path: &str, id: u64, server: Server) -> Self {
        Self { forge, project: ProjectRef::new(path, Some(id), "main"), server }
    }

    pub fn gitea(&self) -> &Repository {
        let Server::Gitea(repository) = &self.server else { panic!("this is not Gitea") };
        repository
    }

    pub fn gitlab_stand_in(&self) -> &StandIn {
        let Server::GitLab(stand_in) = &self.server else { panic!("this is not GitLab") };
        stand_in
    }

    pub async fn github(&self) -> tokio::sync::MutexGuard<'_, github::World> {
        let Server::GitHub(stand_in) = &self.server else { panic!("this is not GitHub") };
        stand_in.world().await
    }

    pub fn gitlab(&self) -> &StandIn {
        let Server::GitLab(stand_in) = &self.server else { panic!("this is not GitLab") };
        stand_in
    }

    /// The target branch requires no check from now on, and GitLab starts no pipeline. On GitHub, the plan has no rules.
    pub async fn remove_ci(&self) {
        match &self.server {
            Server::GitLab(stand_in) => {
                stand_in.set_pipeline(PipelinePlan::None);
                stand_in.set_knobs(|knobs| knobs.project.pipelines_must_succeed = false);
            }
            Server::Gitea(_) => drop(self.call_gitea(User::Admin, "DELETE", "/branch_protections/main", Value::Null).await),
            Server::GitHub(_) => {
                let mut world = self.github().await;
                world.rules = Vec::new();
                world.is_on_free_plan = true;
            }
        }
    }

    /// Only GitLab requires a pipeline on every branch.
    pub fn pass_pipelines(&self) {
        if let Server::GitLab(stand_in) = &self.server {
            stand_in.set_pipeline(PipelinePlan::pass(Duration::ZERO));
        }
    }

    pub async fn call_gitea(&self, user: User, method: &str, route: &str, body: Value) -> Value {
        self.gitea().call(user, method, route, body).await.and_then(|answer| answer.ok()).expect("Gitea accepts the call")
    }

    pub async fn git(&self, args: &[&str]) -> String {
        match &self.server {
            Server::GitLab(stand_in) => stand_in.git(args),
            Server::Gitea(repository) => repository.git(args).await,
            Server::GitHub(_) => self.github().await.git(args).await,
        }
        .expect("git answers")
    }

    /// A person's commit.
    pub async fn push(&self, branch: &str, files: &[(&str, Option<&str>)]) -> String {
        match &self.server {
            Server::GitLab(stand_in) => stand_in.push_as(User::Person.name(), branch, files, "By hand").await,
            Server::Gitea(repository) => repository.push(branch, "By hand", files).await,
            Server::GitHub(_) => self.github().await.push(branch, files).await,
        }
        .expect("the push works")
    }

    /// A person moves the target branch to `commit`.
    pub async fn force_push(&self, commit: &str) {
        match &self.server {
            Server::GitLab(_) | Server::GitHub(_) => drop(self.git(&["update-ref", "refs/heads/main", commit]).await),
            Server::Gitea(repository) => repository.force_push(commit).await.expect("the push works"),
        }
    }

    pub async fn close_by_hand(&self, proposal: &Proposal) {
        match &self.server {
            Server::GitLab(stand_in) => stand_in.close_as(proposal.iid, User::Person.name()).await.expect("it closes"),
            Server::GitHub(_) => self.github().await.pulls[proposal.iid as usize - 1].closed_by = Some(github::PERSON.into()),
            Server::Gitea(_) => {
                drop(self.call_gitea(User::Person, "PATCH", &format!("/pulls/{}", proposal.iid), json!({ "state": "closed" })).await)
            }
        }
    }

    pub async fn delete_by_hand(&self, branch: &str) {
        match &self.server {
            Server::GitLab(stand_in) => stand_in.delete_branch_as(branch, User::Person.name()).await.expect("it is deleted"),
            Server::GitHub(_) => self.github().await.delete_branch(branch, github::PERSON).await.expect("it is deleted"),
            Server::Gitea(_) => drop(self.call_gitea(User::Person, "DELETE", &format!("/branches/{branch}"), Value::Null).await),
        }
    }

    pub async fn let_pipeline_pass(&self, commit: &str) {
        self.end_pipeline(commit, PipelineEnd::Passed).await;
    }

    pub async fn let_pipeline_fail(&self, commit: &str) {
        self.end_pipeline(commit, PipelineEnd::Failed).await;
    }

    /// Ends the pipeline of the target's head, or of the head of a merge request.
    pub async fn end_pipeline(&self, commit: &str, end: PipelineEnd) {
        let (on_gitlab, on_gitea, on_github) = match end {
            PipelineEnd::Passed => (PipelineStatus::Success, Status::Success, "SUCCESS"),
            PipelineEnd::Failed => (PipelineStatus::Failed, Status::Failure, "FAILURE"),
        };
        match &self.server {
            Server::Gitea(repository) => repository.post_status(commit, on_gitea).await.expect("a status"),
            Server::GitHub(_) => {
                self.github().await.report(commit, Some(on_github));
            }
            Server::GitLab(stand_in) if self.head().await == commit => {
                stand_in.add_branch_pipeline("main", on_gitlab).await.expect("a pipeline");
            }
            Server::GitLab(stand_in) => {
                let find = async || stand_in.merge_requests().into_iter().filter_map(|one| one.pipeline).find(|one| one.sha == commit);
                stand_in.end_pipeline(until("the pipeline's start", find).await.id, on_gitlab);
            }
        }
    }

    pub async fn head(&self) -> String {
        self.forge.target_head(&self.project).await.expect("the target's head")
    }

    pub async fn plan(&self, batch: u8, actions: Vec<FileAction>) -> CommitPlan {
        let token_hex = format!("{batch:032x}");
        let branch = format!("muster/default/{token_hex}");
        let message = format!("Grant\n\nMuster-Batch: {token_hex}\n");
        CommitPlan { branch, start_sha: self.head().await, message, token_hex, actions }
    }

    pub async fn commit(&self, plan: &CommitPlan) -> String {
        match self.forge.ensure_commit(&self.project, plan).await {
            Ok(CommitAnswer::Committed { head_sha }) => head_sha,
            other => panic!("not committed: {other:?}"),
        }
    }

    /// Proposes the file `roles/<batch>.txt`.
    pub async fn propose(&self, batch: u8) -> Proposal {
        let plan = self.plan(batch, vec![create(&format!("roles/{batch}.txt"), "reader\n")]).await;
        let head = self.commit(&plan).await;
        let iid = self.forge.ensure_merge_request(&self.project, &merge_request(&plan, &head)).await.expect("it opens").iid;
        Proposal { plan, head, iid }
    }

    pub async fn facts_when(&self, proposal: &Proposal, what: &str, wanted: impl Fn(&MrFacts) -> bool) -> MrFacts {
        let read = async || self.forge.observe(&self.project, &proposal.plan.branch, Some(proposal.iid)).await.expect("an answer");
        until(what, async || read().await.filter(&wanted)).await
    }

    /// Asks for the merge as the relay does, until the answer is not "not yet".
    pub async fn order_merge(&self, Proposal { plan, head, iid }: &Proposal) -> ArmAnswer {
        let order = async || match self.forge.arm_or_merge(&self.project, *iid, head, &plan.message).await.expect("an answer") {
            ArmAnswer::NotYet { .. } => None,
            ArmAnswer::Ready => match self.forge.merge(&self.project, *iid, head, &plan.message).await.expect("an answer") {
                MergeAnswer::Merged => Some(ArmAnswer::Merged),
                MergeAnswer::NotYet { .. } => None,
                refusal => Some(ArmAnswer::Never { reason: format!("{refusal:?}") }),
            },
            answer => Some(answer),
        };
        until("a decision about the merge", order).await
    }

    pub async fn land(&self, proposal: &Proposal) -> MrFacts {
        self.let_pipeline_pass(&proposal.head).await;
        let answer = self.order_merge(proposal).await;
        assert!(matches!(answer, ArmAnswer::Merged | ArmAnswer::Armed), "{answer:?}");
        self.facts_when(proposal, "the merge", |facts| facts.state == MrState::Merged).await
    }

    /// Git's answer, if the proposed file should have this content and the forge names this merge commit.
    pub async fn contains(&self, Proposal { plan, head, .. }: &Proposal, content: &str, named: Option<String>) -> Containment {
        let carried = Carried {
            token_hex: plan.token_hex.clone(),
            start_sha: plan.start_sha.clone(),
            head_sha: Some(head.clone()),
            landed_as: named.into_iter().collect(),
            blobs: [(plan.actions[0].path().to_owned(), Some(blob_id(content)))].into(),
        };
        self.forge.target_contains(&self.project, &carried).await.expect("Git answers")
    }
}
