//! The three users of the local Gitea, and their rights.

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::home::{Home, output};
use super::{Gitea, Reply};
use crate::sample::secret;

/// The owner of all repositories.
pub const ORGANIZATION: &str = "acme";
/// The least that Muster's token needs.
const MUSTER_SCOPES: [&str; 2] = ["write:repository", "write:issue"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum User {
    Admin,
    /// Has write access, but cannot push to the target branch.
    Muster,
    /// Has write access, and can also push to the target branch.
    Person,
}

impl User {
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Admin => "boss",
            Self::Muster => "muster",
            Self::Person => "paula",
        }
    }

    fn email(self) -> String {
        format!("{}@example.com", self.name())
    }
}

/// Creates the database and its first user, before the server starts. Returns that user's token.
pub async fn create_admin(home: &Home) -> Result<String> {
    let name = User::Admin.name();
    let email = User::Admin.email();
    output(&mut home.gitea(&["migrate"])).await?;
    let mut create = home.gitea(&["admin", "user", "create", "--admin", "--username", name, "--email", &email]);
    output(create.args(["--random-password", "--must-change-password=false"])).await?;
    let mut generate = home.gitea(&["admin", "user", "generate-access-token", "--username", name, "--scopes", "all", "--raw"]);
    output(&mut generate).await?.lines().last().map(str::to_owned).context("Gitea printed no token")
}

/// Creates the organization, and the two users who write to its repositories. Returns the password of [`User::Person`].
pub async fn create_writers(gitea: &mut Gitea) -> Result<String> {
    gitea.call(User::Admin, "POST", "/orgs", json!({ "username": ORGANIZATION, "visibility": "public" })).await?.ok()?;
    let team = json!({ "name": "writers", "permission": "write", "includes_all_repositories": true,
                       "units": ["repo.code", "repo.issues", "repo.pulls"] });
    let team = gitea.call(User::Admin, "POST", &format!("/orgs/{ORGANIZATION}/teams"), team).await?.ok()?;
    create_member(gitea, &team["id"], User::Muster, &MUSTER_SCOPES).await?;
    create_member(gitea, &team["id"], User::Person, &["all"]).await
}

/// Returns the new user's password.
async fn create_member(gitea: &mut Gitea, team: &Value, user: User, scopes: &[&str]) -> Result<String> {
    let name = user.name();
    let password = secret();
    let account = json!({ "username": name, "email": user.email(), "password": password, "must_change_password": false });
    gitea.call(User::Admin, "POST", "/admin/users", account).await?.ok()?;
    gitea.call(User::Admin, "PUT", &format!("/teams/{team}/members/{name}"), Value::Null).await?.ok()?;
    // Gitea creates tokens only for a caller with a password.
    let call = gitea.request("POST", &format!("/users/{name}/tokens"))?.basic_auth(name, Some(&password));
    let token = Reply::to(call.json(&json!({ "name": "local", "scopes": scopes }))).await?.ok()?;
    gitea.keep_token(user, token["sha1"].as_str().context("Gitea answered no token")?);
    Ok(password)
}
