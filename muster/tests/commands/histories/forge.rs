//! What people and the CI do on the forge: on the stand-in for GitLab, or with `FORGE=gitea` on a real Gitea.

use std::time::Duration;

use local::gitea::{Gitea, Repository, Status, User};
use local::gitlab::{Fault, FaultEffect, PipelinePlan, PipelineStatus, RateLimits, SquashOption, Webhook};
use muster_tests::forge::{GitLabServer, PROJECT, PROJECT_ID, PipelineEnd, TOKEN};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::git::Git;
use super::installation::http_client;

const SECRET: &str = "secret-of-the-webhook";
/// An outage ends by itself, because the team may wait for a command that needs the forge.
const OUTAGE: Duration = Duration::from_secs(6);
const DELAY_MS: u64 = 400;
/// Sweeps and rounds run far more often than usual, so a minute is shorter too.
const FEW_CALLS: RateLimits = RateLimits { calls_a_minute: 40, calls_an_hour: 100_000, minute_s: 4 };

enum Host {
    GitLab(GitLabServer),
    Gitea { repository: Repository, _clone: TempDir },
}

pub struct Forge {
    host: Host,
    /// It has all commits of the forge.
    pub git: Git,
    /// The server that gets the webhooks.
    listener: Option<String>,
    deletes_merged_branches: bool,
}

impl Forge {
    pub async fn start() -> Self {
        match local::environment::variable("FORGE").as_deref() {
            None | Some("gitlab") => {
                let stand_in = GitLabServer::start(PipelinePlan::Hang).await;
                stand_in.stop_clock();
                Self {
                    git: Git(stand_in.repository().to_owned()),
                    host: Host::GitLab(stand_in),
                    listener: None,
                    deletes_merged_branches: false,
                }
            }
            Some("gitea") => Self::on_gitea().await,
            Some(other) => panic!("FORGE is {other}; give gitlab or gitea"),
        }
    }

    async fn on_gitea() -> Self {
        let repository = Gitea::from_environment().expect("Gitea runs").repository(&[]).await.expect("a repository");
        call(&repository, User::Admin, "PATCH", "/branch_protections/main", json!({ "enable_force_push": true })).await;
        let clone = tempfile::tempdir().expect("a folder");
        let git = Git(clone.path().to_owned());
        git.run(&["init", "--bare", "--template="], "").await;
        let objects = repository.path().join("objects").display().to_string();
        std::fs::write(clone.path().join("objects/info/alternates"), objects).expect("a file");
        Self { git, host: Host::Gitea { repository, _clone: clone }, listener: None, deletes_merged_branches: false }
    }

    pub fn has_auto_merge(&self) -> bool {
        matches!(self.host, Host::GitLab(_))
    }

    pub fn project(&self) -> &str {
        match &self.host {
            Host::GitLab(_) => PROJECT,
            Host::Gitea { repository, .. } => repository.project(),
        }
    }

    /// For `muster serve`. A call of Gitea costs much more processor time, so sweeps and rounds are rarer there.
    pub fn settings(&self) -> Vec<(&'static str, String)> {
        let (kind, url, token, every_s) = match &self.host {
            Host::GitLab(stand_in) => ("gitlab", stand_in.url(), TOKEN, "1"),
            Host::Gitea { repository, .. } => ("gitea", repository.gitea().url().to_owned(), repository.gitea().token(User::Muster), "4"),
        };
        let forge = [("FORGE", kind), ("FORGE_URL", &url), ("FORGE_TOKEN", token), ("WEBHOOK_TOKEN", SECRET)];
        let periods = [("SWEEP_EVERY_S", every_s), ("ROUND_EVERY_S", every_s)];
        forge.into_iter().chain(periods).map(|(name, value)| (name, value.to_owned())).collect()
    }

    /// It reads Git's own file, because a wait asks often.
    pub fn head(&self) -> String {
        let folder = match &self.host {
            Host::GitLab(stand_in) => stand_in.repository().to_owned(),
            Host::Gitea { repository, .. } => repository.path(),
        };
        std::fs::read_to_string(folder.join("refs/heads/main")).expect("the branch is not packed").trim().to_owned()
    }

    pub async fn send_webhooks_to(&mut self, server: Option<&str>) {
        if self.listener.as_deref() == server {
            return;
        }
        self.listener = server.map(str::to_owned);
        match &self.host {
            Host::GitLab(stand_in) => {
                stand_in.set_webhook(server.map(|url| Webhook { url: format!("{url}/webhooks/gitlab"), secret: SECRET.into() }));
            }
            Host::Gitea { repository, .. } => {
                for hook in call(repository, User::Admin, "GET", "/hooks", Value::Null).await.as_array().expect("a list") {
                    call(repository, User::Admin, "DELETE", &format!("/hooks/{}", hook["id"]), Value::Null).await;
                }
                if let Some(url) = server {
                    repository.add_webhook(&format!("{url}/webhooks/gitea"), SECRET).await.expect("a webhook");
                }
            }
        }
    }

    /// Takes a word of the step `trouble`. Returns `false` on Gitea, which cannot fail on demand.
    pub fn disturb(&self, trouble: &str) -> bool {
        let Host::GitLab(stand_in) = &self.host else { return false };
        let slow = |method| Fault::new(method, "", FaultEffect::Delay { ms: DELAY_MS });
        let faults = match trouble {
            "limited" => {
                stand_in.set_rate_limits(Some(FEW_CALLS));
                return true;
            }
            "slow" => vec![slow("GET"), slow("POST")],
            "files" => vec![Fault::bad_gateway("POST", "/graphql"), Fault::bad_gateway("GET", "/repository/files")],
            "trees" => vec![Fault::bad_gateway("GET", "/repository/compare"), Fault::bad_gateway("GET", "/repository/tree")],
            _ => vec![Fault::bad_gateway("GET", "/repository/commits")],
        };
        faults.into_iter().for_each(|fault| stand_in.inject(fault.times(u32::MAX)));

        let recovery = http_client().delete(format!("{}/_standin/faults", stand_in.url()));
        tokio::spawn(async move {
            tokio::time::sleep(OUTAGE).await;
            // The history may have ended.
            drop(recovery.send().await);
        });
        true
    }

    /// Takes a word of the step `setting`. Returns `false` on Gitea, where Muster's own merge decides both.
    pub fn turn_on(&mut self, setting: &str) -> bool {
        let Host::GitLab(stand_in) = &self.host else { return false };
        match setting {
            "squash" => stand_in.set_knobs(|knobs| knobs.project.squash_option = SquashOption::Always),
            _ => self.deletes_merged_branches = true,
        }
        true
    }

    pub async fn after_merge(&self, number: u64) {
        let Host::GitLab(stand_in) = &self.host else { return };
        if self.deletes_merged_branches {
            let merged = stand_in.merge_requests().into_iter().find(|one| one.iid == number).expect("a merge request");
            stand_in.delete_branch_as(&merged.source_branch, User::Person.name()).await.expect("the branch is deleted");
        }
    }

    /// Ends an outage and a rate limit.
    pub fn recover(&self) {
        if let Host::GitLab(stand_in) = &self.host {
            stand_in.clear_faults();
            stand_in.set_rate_limits(None);
        }
    }

    /// Moves the main branch, by force if necessary.
    pub async fn push(&self, commit: &str) {
        match &self.host {
            Host::GitLab(stand_in) => {
                stand_in.move_branch("main", commit).await.expect("a push");
                // The stand-in has no events for pushes.
                let Some(url) = &self.listener else { return };
                let project = json!({ "id": PROJECT_ID, "path_with_namespace": PROJECT });
                let event = json!({ "object_kind": "push", "ref": "refs/heads/main", "after": commit, "project": project });
                let post = http_client().post(format!("{url}/webhooks/gitlab")).header("x-gitlab-token", SECRET);
                post.header("x-gitlab-event", "Push Hook").json(&event).send().await.expect("the server answers");
            }
            Host::Gitea { repository, .. } => {
                let signed_in = format!("http.extraHeader=Authorization: token {}", repository.gitea().token(User::Person));
                self.git.run(&["-c", &signed_in, "push", &repository.url(), &format!("+{commit}:refs/heads/main")], "").await;
            }
        }
    }

    pub async fn end_pipeline(&self, commit: &str, end: PipelineEnd) {
        let (on_gitlab, on_gitea) = match end {
            PipelineEnd::Passed => (PipelineStatus::Success, Status::Success),
            PipelineEnd::Failed => (PipelineStatus::Failed, Status::Failure),
        };
        match &self.host {
            Host::GitLab(stand_in) => {
                stand_in.step().await.expect("the pipeline starts");
                // A merge request that was closed at once has no pipeline.
                if let Some(pipeline) = stand_in.merge_requests().into_iter().filter_map(|one| one.pipeline).find(|one| one.sha == commit) {
                    stand_in.end_pipeline(pipeline.id, on_gitlab);
                }
                stand_in.step().await.expect("the auto-merge runs");
            }
            Host::Gitea { repository, .. } => repository.post_status(commit, on_gitea).await.expect("a status"),
        }
    }

    /// A person merges without a pipeline. The forge refuses that after a conflict or a close.
    pub async fn try_merge(&self, number: u64) {
        match &self.host {
            Host::GitLab(stand_in) => drop(stand_in.merge_as(number, User::Person.name()).await.expect("an answer")),
            Host::Gitea { repository, .. } => {
                let order = json!({ "Do": "merge", "force_merge": true });
                repository.call(User::Admin, "POST", &format!("/pulls/{number}/merge"), order).await.expect("an answer");
            }
        }
    }

    /// The forge may refuse it if Muster has just closed the merge request.
    pub async fn try_close(&self, number: u64) {
        match &self.host {
            Host::GitLab(stand_in) => drop(stand_in.close_as(number, User::Person.name()).await),
            Host::Gitea { repository, .. } => {
                repository.call(User::Person, "PATCH", &format!("/pulls/{number}"), json!({ "state": "closed" })).await.expect("an answer");
            }
        }
    }
}

async fn call(repository: &Repository, user: User, method: &str, route: &str, body: Value) -> Value {
    repository.call(user, method, route, body).await.and_then(|answer| answer.ok()).expect("Gitea accepts the call")
}
