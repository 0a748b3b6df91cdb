//! Opens, finds and closes pull requests.

use serde::Deserialize;
use serde_json::{Value, json};

use super::calls::{PAGES_MAX, Page, says, too_many_pages};
use super::facts::Pull;
use super::repository::Repository;
use crate::forge::http::reply::Reply;
use crate::forge::optional::{accepted, optional, review_request};
use crate::forge::{ForgeError, ForgeResult, MergeRequestPlan, MergeRequestRef, MrState, OpenMergeRequest};

const LIST: &str = "query Pulls($owner: String!, $name: String!, $states: [PullRequestState!], $head: String, $after: String) { \
    repository(owner: $owner, name: $name) { pullRequests(states: $states, headRefName: $head, first: 100, after: $after) { \
    pageInfo { hasNextPage endCursor } nodes { number url headRefName isCrossRepository } } } }";
const OPEN: &str = "mutation Open($input: CreatePullRequestInput!) { createPullRequest(input: $input) { \
    pullRequest { number url headRefName isCrossRepository } } }";
const CLOSE: &str = "mutation Close($input: ClosePullRequestInput!) { closePullRequest(input: $input) { clientMutationId } }";
const DEQUEUE: &str = "mutation Dequeue($input: DequeuePullRequestInput!) { dequeuePullRequest(input: $input) { clientMutationId } }";
const DISARM: &str =
    "mutation Disarm($input: DisablePullRequestAutoMergeInput!) { disablePullRequestAutoMerge(input: $input) { clientMutationId } }";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Listed {
    number: u64,
    url: String,
    head_ref_name: String,
    is_cross_repository: bool,
}

impl From<Listed> for MergeRequestRef {
    fn from(pull: Listed) -> Self {
        Self { iid: pull.number, url: pull.url }
    }
}

/// Reads the answer to a call for a label or a reviewer. For a moment, these routes may not know a new pull request.
fn added(plan: &MergeRequestPlan, reply: Reply) -> ForgeResult<Reply> {
    let detail = reply.text();
    // A team that Muster may not see gets the same words, with an id that begins with `T_`.
    let misses_pull = says(&detail, &["could not resolve to a node"]) && !detail.contains("'T_");
    if plan.repeats_faults && (reply.status == 404 || (reply.status == 422 && misses_pull)) {
        return Err(ForgeError::Busy { detail });
    }
    accepted(reply)
}

impl Repository<'_> {
    /// A new pull request takes no labels and reviewers. The calls that add them can be repeated.
    pub async fn ensure_pull(&self, plan: &MergeRequestPlan) -> ForgeResult<MergeRequestRef> {
        let pull = self.find_or_open(plan).await?;
        if !plan.labels.is_empty() {
            let answer = self.post("add labels", &format!("issues/{}/labels", pull.iid), json!({ "labels": plan.labels })).await;
            optional(plan, &plan.labels.join(", "), answer.and_then(|reply| added(plan, reply)))?;
        }
        for reviewer in &plan.reviewers {
            let answer = self.post("ask for a review", &format!("pulls/{}/requested_reviewers", pull.iid), review_request(reviewer)).await;
            optional(plan, reviewer, answer.and_then(|reply| added(plan, reply)))?;
        }
        Ok(pull)
    }

    /// GitHub refuses a second open pull request for a branch, but not one after the first has ended. So this looks first.
    async fn find_or_open(&self, plan: &MergeRequestPlan) -> ForgeResult<MergeRequestRef> {
        if let Some(pull) = self.pull_of(&plan.branch).await? {
            return Ok(pull);
        }
        let input = json!({
            "repositoryId": self.settings.id, "baseRefName": self.project.target_branch, "headRefName": plan.branch,
            "title": plan.title, "body": plan.description,
        });
        match self.mutate("open the pull request", OPEN, input).await?.take::<Listed>("/createPullRequest/pullRequest") {
            Err(ForgeError::Refused { detail }) if says(&detail, &["already exists"]) => {
                self.pull_of(&plan.branch).await?.ok_or(ForgeError::Busy { detail })
            }
            // GitHub does not see the new branch yet.
            Err(ForgeError::Refused { detail }) if says(&detail, &["can't be blank"]) => Err(ForgeError::Busy { detail }),
            opened => opened.map(MergeRequestRef::from),
        }
    }

    /// The first pull request of the branch, in any state.
    pub async fn pull_of(&self, branch: &str) -> ForgeResult<Option<MergeRequestRef>> {
        let pulls = self.list(json!({ "head": branch })).await?;
        Ok(pulls.into_iter().filter(|pull| pull.head_ref_name == branch).min_by_key(|pull| pull.number).map(MergeRequestRef::from))
    }

    pub async fn open_with_prefix(&self, prefix: &str) -> ForgeResult<Vec<OpenMergeRequest>> {
        let ours = self.list(json!({ "states": ["OPEN"] })).await?.into_iter().filter(|pull| pull.head_ref_name.starts_with(prefix));
        Ok(ours.map(|pull| OpenMergeRequest { iid: pull.number, branch: pull.head_ref_name, url: pull.url }).collect())
    }

    /// Forks can have branches with our names, so their pull requests are left out.
    async fn list(&self, mut filter: Value) -> ForgeResult<Vec<Listed>> {
        const CALL: &str = "list pull requests";
        let mut all = Vec::new();
        for _ in 0..PAGES_MAX {
            let page: Page<Listed> = self.query(CALL, LIST, filter.clone()).await?.take("/repository/pullRequests")?;
            filter["after"] = json!(page.next());
            all.extend(page.nodes.into_iter().filter(|pull| !pull.is_cross_repository));
            if filter["after"].is_null() {
                return Ok(all);
            }
        }
        Err(too_many_pages(CALL))
    }

    /// Cancels an auto-merge that a person has set, and takes the pull request out of the merge queue.
    pub async fn disarm(&self, pull: &Pull) -> ForgeResult<()> {
        if pull.state() != MrState::Opened {
            return Ok(());
        }
        if pull.is_in_merge_queue {
            // The facts do not call an entry of the queue armed, so a refusal must be an error.
            match self.mutate("leave the merge queue", DEQUEUE, json!({ "id": pull.id })).await?.take::<Value>("") {
                Err(ForgeError::Refused { detail }) => return Err(ForgeError::Busy { detail }),
                answer => drop(answer?),
            }
        }
        if pull.auto_merge_request.is_some() {
            self.try_to("cancel auto-merge", DISARM, pull).await?;
        }
        Ok(())
    }

    pub async fn withdraw(&self, pull: &Pull) -> ForgeResult<()> {
        if pull.state() != MrState::Opened {
            return Ok(());
        }
        self.disarm(pull).await?;
        self.try_to("close the pull request", CLOSE, pull).await?;
        // A run that goes on costs only the time of a runner, so its error must not hide the close.
        let _ = self.cancel_runs(&pull.head_ref_oid).await;
        Ok(())
    }

    /// GitHub refuses if the pull request has just changed. The next read shows its state.
    async fn try_to(&self, call: &'static str, mutation: &str, pull: &Pull) -> ForgeResult<()> {
        match self.mutate(call, mutation, json!({ "pullRequestId": pull.id })).await?.take::<Value>("") {
            Ok(_) | Err(ForgeError::Refused { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }
}
