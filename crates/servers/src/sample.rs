//! The sample project of the demos, and the forge that serves it.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use anyhow::{Result, bail};
use rand::distr::{Alphanumeric, SampleString};

use crate::gitea::{self, Ci, Repository, RunningCi, User};
use crate::gitlab::{Options, PipelinePlan, StandIn, Webhook};
use crate::places::RunFolder;

/// The project on either forge.
pub const PROJECT: &str = "acme/access";
/// Its id on the stand-in.
pub const PROJECT_ID: u64 = 42;
pub const TARGET_BRANCH: &str = "main";

/// The forges that can be started here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    GitLab,
    Gitea,
}

impl Kind {
    /// The value of Muster's setting FORGE.
    #[must_use]
    pub fn key(self) -> &'static str {
        match self {
            Self::GitLab => "gitlab",
            Self::Gitea => "gitea",
        }
    }
}

impl FromStr for Kind {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        match text.trim().to_lowercase().as_str() {
            "" | "gitlab" => Ok(Self::GitLab),
            "gitea" | "forgejo" => Ok(Self::Gitea),
            "github" => bail!("there is no demo with GitHub; choose gitlab or gitea"),
            _ => bail!("FORGE is {text:?}, but must be gitlab or gitea"),
        }
    }
}

/// A running forge with [`PROJECT`] and its CI. It ends when this is dropped or its process dies.
pub enum SampleForge {
    StandIn { stand_in: StandIn, token: String, folder: RunFolder },
    Gitea { ci: RunningCi, repository: Repository, server: Box<gitea::Server> },
}

impl SampleForge {
    /// `pipeline_takes` applies to the stand-in. Gitea's CI takes as long as its checks.
    pub async fn start(kind: Kind, pipeline_takes: Duration) -> Result<Self> {
        match kind {
            Kind::GitLab => start_stand_in(pipeline_takes).await.map(|(stand_in, folder, token)| Self::StandIn { stand_in, token, folder }),
            Kind::Gitea => {
                let server = Box::new(gitea::Server::start().await?);
                let name = PROJECT.rsplit('/').next().unwrap_or(PROJECT);
                let repository = server.gitea.repository_named(name, &[]).await?;
                Ok(Self::Gitea { ci: Ci::new(&repository).in_background(), repository, server })
            }
        }
    }

    #[must_use]
    pub fn kind(&self) -> Kind {
        match self {
            Self::StandIn { .. } => Kind::GitLab,
            Self::Gitea { .. } => Kind::Gitea,
        }
    }

    /// Name for messages.
    #[must_use]
    pub fn name(&self) -> String {
        match self {
            Self::StandIn { .. } => "GitLab's stand-in".to_owned(),
            Self::Gitea { server, .. } => format!("Gitea {}", server.version),
        }
    }

    #[must_use]
    pub fn url(&self) -> String {
        match self {
            Self::StandIn { stand_in, .. } => stand_in.url(),
            Self::Gitea { server, .. } => server.gitea.url().to_owned(),
        }
    }

    /// Muster's token.
    #[must_use]
    pub fn token(&self) -> &str {
        match self {
            Self::StandIn { token, .. } => token,
            Self::Gitea { server, .. } => server.gitea.token(User::Muster),
        }
    }

    /// Sends webhooks to the Muster whose API has the root `api`.
    pub async fn send_webhooks(&self, api: &str, secret: &str) -> Result<()> {
        let url = format!("{api}/webhooks/{}", self.kind().key());
        match self {
            Self::StandIn { stand_in, .. } => stand_in.set_webhook(Some(Webhook { url, secret: secret.to_owned() })),
            Self::Gitea { repository, .. } => repository.add_webhook(&url, secret).await?,
        }
        Ok(())
    }

    /// Pushes these files to the target branch as a person. From now on, the stand-in checks files as Gitea's CI does.
    pub async fn add_checked_files(&self, files: &BTreeMap<String, String>) -> Result<()> {
        let files: Vec<_> = files.iter().map(|(path, content)| (path.as_str(), Some(content.as_str()))).collect();
        let message = "Add teams, applications and rules";
        match self {
            Self::StandIn { stand_in, .. } => {
                stand_in.set_pipeline(PipelinePlan::CheckFiles { after: Duration::from_secs(1) });
                stand_in.push_as("olga", TARGET_BRANCH, &files, message).await.map(drop)
            }
            Self::Gitea { repository, .. } => repository.push(TARGET_BRANCH, message, &files).await.map(drop),
        }
    }

    /// The output of a Git command that reads the project's repository.
    pub async fn git(&self, words: &[&str]) -> Result<String> {
        match self {
            Self::StandIn { stand_in, .. } => stand_in.git(words),
            Self::Gitea { repository, .. } => repository.git(words).await,
        }
    }

    /// Stops the forge and removes its files.
    pub async fn stop(self) -> Result<()> {
        match self {
            Self::StandIn { stand_in, .. } => stand_in.stop().await,
            Self::Gitea { ci, server, .. } => {
                drop(ci);
                server.stop().await?;
            }
        }
        Ok(())
    }
}

/// The stand-in for GitLab on a free port, with the folder of its repository and its token.
///
/// # Errors
/// If the repository cannot be created, or no port is free.
pub async fn start_stand_in(pipeline_takes: Duration) -> Result<(StandIn, RunFolder, String)> {
    let token = secret();
    let folder = RunFolder::create("repository")?;
    let stand_in = StandIn::start(Options {
        repository: folder.path().join("access.git"),
        project: PROJECT.to_owned(),
        project_id: PROJECT_ID,
        target_branch: TARGET_BRANCH.to_owned(),
        token: token.clone(),
        webhook: None,
        pipeline: PipelinePlan::pass(pipeline_takes),
        bind: ([127, 0, 0, 1], 0).into(),
    })
    .await?;
    Ok((stand_in, folder, token))
}

/// A random secret for the parts of one run.
#[must_use]
pub fn secret() -> String {
    Alphanumeric.sample_string(&mut rand::rng(), 32)
}
