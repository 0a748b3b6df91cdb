//! The one forge of a deployment, chosen by a setting.

use std::sync::Arc;

use super::gitea::Gitea;
use super::github::GitHub;
use super::gitlab::GitLab;
use super::{BadForgeOptions, CallProbe, Features, Forge, ForgeCondition, ForgeOptions, ForgeWords};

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
}

/// An enum, because a trait with `async` methods cannot be a trait object.
#[derive(Debug)]
pub enum AnyForge {
    GitLab(GitLab),
    Gitea(Gitea),
    GitHub(GitHub),
}

macro_rules! ask {
    ($any:ident, $($call:tt)+) => {
        match $any {
            AnyForge::GitLab(forge) => forge.$($call)+,
            AnyForge::Gitea(forge) => forge.$($call)+,
            AnyForge::GitHub(forge) => forge.$($call)+,
        }
    };
}

/// Boxed, so that the future of a caller does not contain those of all forges.
macro_rules! call {
    ($any:ident, $($call:tt)+) => {
        match $any {
            AnyForge::GitLab(forge) => futures_util::FutureExt::boxed(forge.$($call)+).await,
            AnyForge::Gitea(forge) => futures_util::FutureExt::boxed(forge.$($call)+).await,
            AnyForge::GitHub(forge) => futures_util::FutureExt::boxed(forge.$($call)+).await,
        }
    };
}

impl AnyForge {
    /// Makes no call, so that a function can start while the forge is down.
    ///
    /// # Errors
    /// The address is not an `http` or `https` URL, or the token cannot stand in a header.
    pub fn new(kind: ForgeKind, options: ForgeOptions) -> Result<Self, BadForgeOptions> {
        match kind {
            ForgeKind::GitLab => GitLab::new(options).map(Self::GitLab),
            ForgeKind::Gitea => Gitea::new(options).map(Self::Gitea),
            ForgeKind::GitHub => GitHub::new(options).map(Self::GitHub),
        }
    }

    /// The same, with a probe that watches each call.
    #[must_use]
    pub fn probed(self, probe: Arc<dyn CallProbe>) -> Self {
        match self {
            Self::GitLab(forge) => Self::GitLab(forge.probed(probe)),
            Self::Gitea(forge) => Self::Gitea(forge.probed(probe)),
            Self::GitHub(forge) => Self::GitHub(forge.probed(probe)),
        }
    }

    /// How many calls were sent to the forge so far, lost ones included.
    pub fn calls(&self) -> u64 {
        ask!(self, calls())
    }
}

impl Forge for AnyForge {
    fn features(&self) -> Features {
        ask!(self, features())
    }

    fn place(&self) -> &str {
        ask!(self, place())
    }

    fn condition(&self) -> ForgeCondition {
        ask!(self, condition())
    }

    fn heed(&self, condition: &ForgeCondition) {
        ask!(self, heed(condition));
    }

    pipeline::forward_forge_calls!(call);
}
