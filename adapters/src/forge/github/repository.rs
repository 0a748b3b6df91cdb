//! One repository on GitHub: its name, its settings, and the calls about it.

use std::sync::Arc;

use reqwest::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::GitHub;
use super::calls::{Graph, PAGES_MAX, too_many_pages};
use crate::forge::git::Object;
use crate::forge::http::client::too_large;
use crate::forge::http::encoding::encoded_path;
use crate::forge::http::reply::Reply;
use crate::forge::remembered::NAME_IS_TAKEN;
use crate::forge::{ForgeError, ForgeResult, ProjectRef};

/// GraphQL also finds a repository by an earlier name.
const SETTINGS: &str = "query Settings($owner: String!, $name: String!, $ref: String!, $branch: String!) { \
    repository(owner: $owner, name: $name) { mergeQueue(branch: $branch) { id } \
    id databaseId nameWithOwner isArchived isPrivate viewerPermission mergeCommitAllowed squashMergeAllowed rebaseMergeAllowed \
    ref(qualifiedName: $ref) { refUpdateRule { requiredApprovingReviewCount requiresLinearHistory requiresSignatures \
    requiresCodeOwnerReviews viewerCanPush } } } }";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Settings {
    pub id: String,
    pub database_id: u64,
    pub name_with_owner: String,
    pub is_archived: bool,
    pub is_private: bool,
    /// `None` for an App.
    pub viewer_permission: Option<String>,
    pub merge_commit_allowed: bool,
    pub squash_merge_allowed: bool,
    pub rebase_merge_allowed: bool,
    /// Of the target branch, by a ruleset or by the classic protection.
    pub merge_queue: Option<Value>,
    #[serde(rename = "ref")]
    target: Option<Target>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Target {
    ref_update_rule: Option<Protection>,
}

/// The classic protection of the target branch, as far as GitHub shows it to a user who is no administrator.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Protection {
    pub required_approving_review_count: Option<u64>,
    pub requires_linear_history: bool,
    pub requires_signatures: bool,
    pub requires_code_owner_reviews: bool,
    /// `None`: the branch has no such protection.
    pub viewer_can_push: Option<bool>,
}

#[derive(Deserialize)]
struct Reference {
    object: Object,
}

impl Settings {
    pub fn protection(&self) -> Protection {
        self.target.as_ref().and_then(|target| target.ref_update_rule).unwrap_or_default()
    }
}

pub(super) struct Repository<'g> {
    pub github: &'g GitHub,
    pub project: &'g ProjectRef,
    pub settings: Arc<Settings>,
}

impl GitHub {
    pub(super) async fn repository<'g>(&'g self, project: &'g ProjectRef) -> ForgeResult<Repository<'g>> {
        let settings = self.repositories.get_or_read(project, self.settings(project)).await?;
        Ok(Repository { github: self, project, settings })
    }

    pub(super) async fn recent_repository<'g>(&'g self, project: &'g ProjectRef) -> ForgeResult<Repository<'g>> {
        self.repositories.forget_unless_recent(project);
        self.repository(project).await
    }

    /// The name and the stored number must mean the same repository.
    async fn settings(&self, project: &ProjectRef) -> ForgeResult<Settings> {
        let unknown = |more: &str| ForgeError::NotFound { what: format!("the repository {}{more}", project.path) };
        let Some((owner, name)) = project.path.split_once('/').filter(|(_, name)| !name.contains('/')) else {
            return Err(unknown(": on GitHub a name has the form owner/repository"));
        };
        let branch = &project.target_branch;
        let variables = json!({ "owner": owner, "name": name, "ref": format!("refs/heads/{branch}"), "branch": branch });
        let mut graph = self.graphql(project, "read the repository", SETTINGS, variables).await?.absent_at(1);
        // GitHub enforces the protection and the queue also if Muster may not read them.
        graph.errors.retain(|error| !error.path.iter().any(|field| field == "refUpdateRule" || field == "mergeQueue"));
        let settings = graph.take::<Option<Settings>>("/repository")?.ok_or_else(|| unknown(", or Muster may not see it"))?;
        match project.id {
            Some(id) if id != settings.database_id => Err(unknown(&format!(" with the number {id}: {NAME_IS_TAKEN}"))),
            _ => Ok(settings),
        }
    }
}

impl Repository<'_> {
    /// `None`: the body is too large.
    pub async fn try_call(&self, call: &'static str, method: Method, rest: &str, body: Option<&Value>) -> ForgeResult<Option<Reply>> {
        let route = format!("repos/{}/{rest}", encoded_path(&self.settings.name_with_owner));
        match self.github.rest(self.project, &self.github.order(call, method, &route, body)).await {
            Err(ForgeError::NotFound { what }) => {
                self.github.repositories.forget();
                Err(ForgeError::Busy { detail: format!("the repository or its branch was renamed; GitHub does not know {what}") })
            }
            reply => reply,
        }
    }

    pub async fn call(&self, call: &'static str, method: Method, rest: &str, body: Option<&Value>) -> ForgeResult<Reply> {
        self.try_call(call, method, rest, body).await?.ok_or_else(|| too_large(call))
    }

    pub async fn post(&self, call: &'static str, rest: &str, body: Value) -> ForgeResult<Reply> {
        self.call(call, Method::POST, rest, Some(&body)).await
    }

    /// Reads something that must exist.
    pub async fn get<T: DeserializeOwned>(&self, call: &'static str, rest: &str) -> ForgeResult<T> {
        self.parsed(&self.call(call, Method::GET, rest, None).await?, rest)
    }

    /// All items of a list with numbered pages.
    pub async fn all<P: DeserializeOwned, T>(&self, call: &'static str, rest: &str, items: fn(P) -> Vec<T>) -> ForgeResult<Vec<T>> {
        const PAGE_SIZE: usize = 100;
        let mut all = Vec::new();
        for page in 1..=PAGES_MAX {
            let found = self.get(call, &format!("{rest}?per_page={PAGE_SIZE}&page={page}")).await?;
            all.extend(items(found));
            if all.len() < page * PAGE_SIZE {
                return Ok(all);
            }
        }
        Err(too_many_pages(call))
    }

    pub fn parsed<T: DeserializeOwned>(&self, reply: &Reply, rest: &str) -> ForgeResult<T> {
        match reply.status {
            200..300 => reply.parse(),
            // 409: the repository is empty.
            404 | 409 => Err(self.lacks(rest)),
            _ => Err(reply.unexpected()),
        }
    }

    /// `None`: it does not exist. GitHub also answers 404 if Muster has lost its access. Then the read of the target branch fails.
    pub async fn find<T: DeserializeOwned>(&self, call: &'static str, rest: &str) -> ForgeResult<Option<T>> {
        let reply = self.call(call, Method::GET, rest, None).await?;
        if reply.status == 404 {
            return self.target_head().await.map(|_| None);
        }
        self.parsed(&reply, rest).map(Some)
    }

    /// Adds the variables `owner` and `name`.
    pub async fn query(&self, call: &'static str, query: &str, mut variables: Value) -> ForgeResult<Graph> {
        let (owner, name) = self.settings.name_with_owner.split_once('/').unwrap_or_default();
        variables["owner"] = json!(owner);
        variables["name"] = json!(name);
        self.github.graphql(self.project, call, query, variables).await
    }

    pub async fn mutate(&self, call: &'static str, mutation: &str, input: Value) -> ForgeResult<Graph> {
        self.github.graphql(self.project, call, mutation, json!({ "input": input })).await
    }

    pub async fn branch_head(&self, branch: &str) -> ForgeResult<Option<String>> {
        let found: Option<Reference> = self.find("read a branch", &format!("git/ref/heads/{}", encoded_path(branch))).await?;
        Ok(found.map(|found| found.object.sha))
    }

    pub async fn target_head(&self) -> ForgeResult<String> {
        let route = format!("git/ref/heads/{}", encoded_path(&self.project.target_branch));
        let reply = self.call("read a branch", Method::GET, &route, None).await?;
        Ok(self.parsed::<Reference>(&reply, &format!("branch {}", self.project.target_branch))?.object.sha)
    }

    pub fn lacks(&self, what: &str) -> ForgeError {
        ForgeError::NotFound { what: format!("{what} of {}, or Muster may not see it", self.settings.name_with_owner) }
    }
}
