//! The one forge of a deployment, chosen by a setting.

use std::sync::Arc;

use super::gitea::Gitea;
use super::github::GitHub;
use super::gitlab::GitLab;
use super::resuming::Resuming;
use super::{BadForgeOptions, Forge, ForgeOptions, ForgeWords};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ForgeKind {
    #[default]
    GitLab,
    /// Gitea or Forgejo.
    Gitea,
    /// GitHub or GitHub Enterprise Server.
    GitHub,
}

impl ForgeKind {
    /// Ignores letter case and surrounding spaces.
    pub fn parse(text: &str) -> Option<Self> {
        match text.trim().to_ascii_lowercase().as_str() {
            "gitlab" => Some(Self::GitLab),
            "gitea" | "forgejo" => Some(Self::Gitea),
            "github" => Some(Self::GitHub),
            _ => None,
        }
    }

    /// Its name in settings and in the webhook's path.
    pub const fn key(self) -> &'static str {
        match self {
            Self::GitLab => "gitlab",
            Self::Gitea => "gitea",
            Self::GitHub => "github",
        }
    }

    pub const fn words(self) -> ForgeWords {
        match self {
            Self::GitLab => ForgeWords::GITLAB,
            Self::Gitea => ForgeWords::GITEA,
            Self::GitHub => ForgeWords::GITHUB,
        }
    }

    /// A client of this forge. It makes no call, so that a function can start while the forge is down.
    ///
    /// # Errors
    /// The address is not an `http` or `https` URL, or the token cannot stand in a header.
    pub fn client(self, options: ForgeOptions) -> Result<Arc<dyn Forge>, BadForgeOptions> {
        let forge: Box<dyn Forge> = match self {
            Self::GitLab => Box::new(GitLab::new(options)?),
            Self::Gitea => Box::new(Gitea::new(options)?),
            Self::GitHub => Box::new(GitHub::new(options)?),
        };
        Ok(Arc::new(Resuming::new(forge)))
    }
}
