//! The forge of a deployment: its kind, address and token.
//!
//! For GitLab, `GITLAB_URL` and `GITLAB_TOKEN` are other names of `FORGE_URL` and `FORGE_TOKEN`.

use reqwest::Url;

use super::Secret;
use super::reading::Reading;
use crate::forge::ForgeKind;

const APP_ID_MAX: usize = 64;

impl Reading<'_> {
    pub fn forge(&mut self) -> ForgeKind {
        self.parsed("FORGE", "gitlab, github, or gitea for Gitea and Forgejo", ForgeKind::parse).unwrap_or_default()
    }

    pub fn forge_url(&mut self, forge: ForgeKind) -> String {
        let name = self.name_in_use(forge, "FORGE_URL", "GITLAB_URL");
        if forge != ForgeKind::GitLab && self.optional("GITLAB_URL").is_some() {
            self.refuse(format!("GITLAB_URL is set although FORGE is {}; remove it, and give the address in FORGE_URL", forge.key()));
        }
        let example = if forge == ForgeKind::GitHub { "github".to_owned() } else { format!("{}.example", forge.key()) };
        self.url(name, &format!("the root of your {}, such as https://{example}.com", forge.words().name))
    }

    /// Every caller may read it, so it has no user and no password.
    pub fn shown_forge_url(&self) -> Option<String> {
        let url = Url::parse(&self.optional("FORGE_URL").or_else(|| self.optional("GITLAB_URL"))?).ok()?;
        Some(format!("{}{}", url.origin().ascii_serialization(), url.path().trim_end_matches('/')))
    }

    pub fn forge_app_id(&mut self, forge: ForgeKind) -> Option<String> {
        let id = self.optional("FORGE_APP_ID")?;
        if forge != ForgeKind::GitHub {
            self.refuse(format!("FORGE_APP_ID is set although FORGE is {}; remove it, or set FORGE=github", forge.key()));
        } else if id.len() > APP_ID_MAX || !id.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'.') {
            self.refuse("FORGE_APP_ID is not an id; give the App ID or the Client ID from the App's settings".to_owned());
        }
        Some(id)
    }

    pub fn app_key(&mut self) -> Secret {
        Secret::new(self.text("FORGE_TOKEN", "the private key of the App that FORGE_APP_ID names"))
    }

    /// Another forge never gets `GITLAB_TOKEN`. The variable is no error then, because a shell often has it for other programs.
    pub fn forge_token(&mut self, forge: ForgeKind) -> Secret {
        let name = self.name_in_use(forge, "FORGE_TOKEN", "GITLAB_TOKEN");
        let meaning = match forge {
            ForgeKind::GitLab => "a GitLab token with scope api",
            ForgeKind::Gitea => "a Gitea token with the scopes write:repository and write:issue",
            ForgeKind::GitHub => "a GitHub token with the scope repo, or set FORGE_APP_ID and give the private key of that App",
        };
        self.secret(name, meaning)
    }

    /// Chooses between the two names of a setting. The problem quotes no value, because it may be a token.
    fn name_in_use(&mut self, forge: ForgeKind, general: &'static str, of_gitlab: &'static str) -> &'static str {
        if forge != ForgeKind::GitLab {
            return general;
        }
        match (self.optional(general), self.optional(of_gitlab)) {
            (None, Some(_)) => of_gitlab,
            (Some(one), Some(other)) if one.trim_end_matches('/') != other.trim_end_matches('/') => {
                self.refuse(format!("{general} and {of_gitlab} name the same setting, but have different values; remove one of them"));
                general
            }
            _ => general,
        }
    }
}
