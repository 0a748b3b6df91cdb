//! Reads the state of one pull request.

use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};

use super::GitHub;
use super::calls::{Page, says};
use super::checks::{CONTEXTS, checks_of};
use super::repository::Repository;
use super::rules::Rules;
use crate::forge::own_merge::{held, held_by_objection, held_for_approval, held_without_checks};
use crate::forge::{Approvals, ForgeResult, Mergeability, MrFacts, MrState, PipelineState, ProjectRef};

const PULL: &str = "query Pull($owner: String!, $name: String!, $number: Int!, $withChecks: Boolean! = false) { \
    repository(owner: $owner, name: $name) { \
    pullRequest(number: $number) { id number url state isDraft headRefName headRefOid baseRefName author { login } \
    mergeable mergeStateStatus reviewDecision isMergeQueueEnabled isInMergeQueue autoMergeRequest { enabledAt } mergeCommit { oid } \
    commits(last: 1) @include(if: $withChecks) { nodes { commit { oid statusCheckRollup { contexts(first: 100) { ...Contexts } } } } } \
    viewerCanMergeAsAdmin viewerDidAuthor reviewRequests(first: 1) { totalCount } \
    reviews: latestOpinionatedReviews(first: 100, writersOnly: true) { nodes { state author { login } } } \
    closes: timelineItems(last: 1, itemTypes: [CLOSED_EVENT]) { nodes { ... on ClosedEvent { actor { login } } } } \
    removals: timelineItems(last: 1, itemTypes: [REMOVED_FROM_MERGE_QUEUE_EVENT]) { \
    nodes { ... on RemovedFromMergeQueueEvent { actor { login } reason beforeCommit { oid } } } } } } }";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Pull {
    pub id: String,
    number: u64,
    url: String,
    state: String,
    is_draft: bool,
    head_ref_name: String,
    pub head_ref_oid: String,
    pub base_ref_name: String,
    author: Option<Actor>,
    #[serde(default)]
    pub viewer_did_author: bool,
    mergeable: String,
    merge_state_status: String,
    review_decision: Option<String>,
    pub is_merge_queue_enabled: bool,
    pub is_in_merge_queue: bool,
    pub auto_merge_request: Option<Value>,
    merge_commit: Option<Commit>,
    /// Muster may bypass the classic protection.
    viewer_can_merge_as_admin: bool,
    reviews: Option<Page<Review>>,
    review_requests: Option<Count>,
    closes: Page<Event>,
    removals: Page<Event>,
    /// The last commit with its checks, if the query has asked for it.
    commits: Option<Page<Value>>,
}

#[derive(PartialEq, Deserialize)]
struct Actor {
    login: String,
}

#[derive(Deserialize)]
struct Commit {
    oid: String,
}

#[derive(Deserialize)]
struct Review {
    state: String,
    author: Option<Actor>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Count {
    total_count: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Event {
    actor: Option<Actor>,
    reason: Option<String>,
    before_commit: Option<Commit>,
}

/// What the merge queue has done with an open pull request.
#[derive(Clone, Copy, PartialEq)]
enum Queue {
    /// It was never in the queue, or Muster took it out.
    Outside,
    Inside,
    RemovedByPerson,
    Dropped,
}

impl Pull {
    pub fn state(&self) -> MrState {
        match self.state.as_str() {
            "OPEN" => MrState::Opened,
            "MERGED" => MrState::Merged,
            "CLOSED" => MrState::Closed,
            _ => MrState::Unknown,
        }
    }

    /// Muster is the author of its pull requests. So it need not know its own login.
    fn is_by_us(&self, event: &Event) -> bool {
        event.actor.is_some() && event.actor == self.author
    }

    fn queue(&self) -> Queue {
        let has_reason = |event: &Event, word: &str| event.reason.as_deref().is_some_and(|reason| says(reason, &[word]));
        match self.removals.nodes.last() {
            _ if self.state() != MrState::Opened => Queue::Outside,
            _ if self.is_in_merge_queue => Queue::Inside,
            None => Queue::Outside,
            Some(removal) if has_reason(removal, "merged") => Queue::Inside,
            Some(removal) if !has_reason(removal, "manual") => Queue::Dropped,
            Some(removal) if self.is_by_us(removal) => Queue::Outside,
            Some(_) => Queue::RemovedByPerson,
        }
    }

    /// The commit whose checks decide: the head, or the commit that the merge queue has tested and dropped.
    pub fn tested_commit(&self) -> &str {
        let removal = if self.queue() == Queue::Dropped { self.removals.nodes.last() } else { None };
        removal.and_then(|removal| removal.before_commit.as_ref()).map_or(&self.head_ref_oid, |commit| &commit.oid)
    }

    /// The checks of the tested commit, if the answer has all of them.
    fn contexts(&self) -> Option<Vec<Value>> {
        let commit = &self.commits.as_ref()?.nodes.last()?["commit"];
        let page = &commit["statusCheckRollup"]["contexts"];
        if commit["oid"] != self.tested_commit() || page["pageInfo"]["hasNextPage"] == true {
            return None;
        }
        Some(page["nodes"].as_array().cloned().unwrap_or_default())
    }

    fn reviews_in(&self, state: &'static str) -> impl Iterator<Item = &Review> {
        self.reviews.iter().flat_map(|page| &page.nodes).filter(move |review| review.state == state)
    }

    /// Without a rule about reviews, GitHub would merge against it.
    pub fn objection(&self) -> Option<Mergeability> {
        held_by_objection(&self.objectors())
    }

    pub fn objectors(&self) -> Vec<String> {
        self.reviewers_in("CHANGES_REQUESTED")
    }

    pub fn approvers(&self) -> Vec<String> {
        self.reviewers_in("APPROVED")
    }

    fn reviewers_in(&self, state: &'static str) -> Vec<String> {
        let name = |review: &Review| review.author.as_ref().map_or_else(|| "a reviewer".to_owned(), |author| author.login.clone());
        self.reviews_in(state).map(name).collect()
    }

    fn mergeability(&self, rules: &Rules, pipeline: PipelineState, needs_no_checks: bool) -> (Mergeability, Option<Approvals>) {
        if self.state() == MrState::Opened
            && let Some(held) = self.objection()
        {
            return (held, None);
        }
        let given = self.reviews_in("APPROVED").count() as u64;
        let is_review_requested = self.review_requests.as_ref().is_some_and(|requests| requests.total_count > 0);
        let awaits_owner = pipeline == PipelineState::Passed && is_review_requested && rules.needs_code_owners();
        let decision = self.review_decision.as_deref();
        let status = self.merge_state_status.as_str();
        let mergeability = match self.queue() {
            _ if self.state() != MrState::Opened => Mergeability::Waiting,
            Queue::Inside | Queue::Dropped => Mergeability::Waiting,
            Queue::RemovedByPerson => held("dequeued", "a person adds it to the merge queue again"),
            _ if rules.checks.is_empty() && !needs_no_checks => held_without_checks(),
            _ if self.is_draft => held("draft", "a person marks it as ready: it is a draft"),
            _ if self.mergeable == "CONFLICTING" || status == "DIRTY" => Mergeability::Conflict,
            _ if status == "BEHIND" && !self.is_merge_queue_enabled => Mergeability::NeedsRebase,
            // GitHub can leave out the decision if a ruleset requires the reviews.
            _ if decision == Some("REVIEW_REQUIRED") || (decision.is_none() && given < rules.approvals) => {
                let missing = vec![format!("{} of the reviewers of {}", rules.approvals.saturating_sub(given).max(1), self.base_ref_name)];
                return (held_for_approval("review required"), Some(Approvals { given, missing }));
            }
            _ => match status {
                "BLOCKED" if awaits_owner => held("requested reviews", "its code owners approve it"),
                "UNKNOWN" => Mergeability::Unchecked,
                "CLEAN" | "HAS_HOOKS" | "UNSTABLE" => Mergeability::Ready,
                // The queue checks the rules itself when it takes a pull request.
                "BLOCKED" | "BEHIND" if self.is_merge_queue_enabled => Mergeability::Ready,
                "BLOCKED" if pipeline == PipelineState::Passed => Mergeability::Blocked,
                _ => Mergeability::Waiting,
            },
        };
        (mergeability, None)
    }
}

impl Repository<'_> {
    /// `None`: the repository is visible, and has no such pull request.
    async fn find_pull(&self, variables: Value) -> ForgeResult<Option<Pull>> {
        self.query("read the pull request", &format!("{PULL} {CONTEXTS}"), variables).await?.absent_at(2).take("/repository/pullRequest")
    }

    /// Without its checks, so that Muster can close it also if it may not read them.
    pub async fn pull(&self, number: u64) -> ForgeResult<Pull> {
        self.find_pull(json!({ "number": number })).await?.ok_or_else(|| self.lacks(&format!("pull request #{number}")))
    }

    pub async fn facts(&self, number: u64) -> ForgeResult<MrFacts> {
        self.find_facts(number).await?.ok_or_else(|| self.lacks(&format!("pull request #{number}")))
    }

    /// One query, unless the pull request has more than a page of checks, or the merge queue has dropped it.
    pub async fn find_facts(&self, number: u64) -> ForgeResult<Option<MrFacts>> {
        let Some(pull) = self.find_pull(json!({ "number": number, "withChecks": true })).await? else { return Ok(None) };
        self.facts_of(pull).await.map(Some)
    }

    async fn facts_of(&self, pull: Pull) -> ForgeResult<MrFacts> {
        let rules = self.rules().await?;
        let checks = match pull.contexts() {
            Some(nodes) => checks_of(nodes, &rules.checks),
            None => self.checks(pull.tested_commit(), &rules.checks).await?,
        };
        let checks = checks.of_merge(self.project);
        let state = pull.state();
        let queue = pull.queue();
        let needs_no_checks = rules.checks.is_empty() && self.project.has_no_checks();
        let of_checks = checks.state();
        let (mut mergeability, approvals) = pull.mergeability(&rules, of_checks, needs_no_checks);
        // BLOCKED can be outdated. If Muster can bypass no rule, it is safe to try the merge: GitHub then applies the rules.
        if mergeability == Mergeability::Blocked && !pull.viewer_can_merge_as_admin && self.can_bypass(&rules).await? == Some(false) {
            mergeability = Mergeability::Ready;
        }
        if mergeability == Mergeability::Unchecked {
            // GitHub documents that this read starts its check.
            self.try_call("start the check for conflicts", Method::GET, &format!("pulls/{}", pull.number), None).await?;
        }
        let (pipeline, pipeline_note) = match queue {
            // The queue heeds only the checks that GitHub requires.
            Queue::Inside if of_checks == PipelineState::Failed => (of_checks, checks.note()),
            Queue::Inside => (PipelineState::Underway, Some("it is in the merge queue".to_owned())),
            Queue::Dropped => {
                let reason = pull.removals.nodes.last().and_then(|removal| removal.reason.as_deref()).unwrap_or("no reason");
                (PipelineState::FailedOnTrain, Some(format!("the merge queue removed it: {reason}")))
            }
            Queue::Outside | Queue::RemovedByPerson => (of_checks, checks.note()),
        };
        let has_reviews = pull.reviews.iter().any(|page| !page.nodes.is_empty());
        let close = if state == MrState::Closed { pull.closes.nodes.last() } else { None };
        Ok(MrFacts {
            iid: pull.number,
            // The timeline can show a close later than the state does. Until then it is unknown who closed it.
            state: if state == MrState::Closed && close.is_none() { MrState::Locked } else { state },
            // An entry of the queue is for one head, so it is no danger, unless a reviewer objects.
            armed: state == MrState::Opened
                && if pull.is_in_merge_queue { pull.objection().is_some() } else { pull.auto_merge_request.is_some() },
            closed_by_us: close.is_some_and(|close| pull.is_by_us(close)),
            closed_by: close.and_then(|close| close.actor.as_ref()).map(|actor| actor.login.clone()),
            // A deleted branch looks like a close with a later click on "Delete branch". Both count as a close, so that a batch that a
            // person has rejected never lands.
            branch_deleted: false,
            url: pull.url,
            source_branch: pull.head_ref_name,
            target_branch: pull.base_ref_name,
            head_sha: Some(pull.head_ref_oid),
            target_head: None,
            pipeline,
            pipeline_id: None,
            pipeline_url: checks.url(),
            pipeline_note,
            lacks_checks: checks.are_none(),
            mergeability,
            approvals,
            is_reviewed: has_reviews || rules.approvals > 0 || pull.review_decision.is_some(),
            has_reviewers: false,
            merge_commit_sha: if state == MrState::Merged { pull.merge_commit.map(|commit| commit.oid) } else { None },
            squash_commit_sha: None,
            merge_error: None,
        })
    }
}

impl GitHub {
    pub(super) async fn pull_activity(&self, project: &ProjectRef, number: u64) -> ForgeResult<Option<String>> {
        let (owner, name) = project.path.split_once('/').unwrap_or_default();
        let variables = json!({ "owner": owner, "name": name, "number": number });
        let graph = self.graphql(project, "read the pull request", &format!("{PULL} {CONTEXTS}"), variables).await?;
        let mut pull: serde_json::Map<String, Value> = graph.take("/repository/pullRequest")?;
        // Each push to the target branch makes both unknown for a moment.
        pull.remove("mergeable");
        pull.retain(|name, value| name != "mergeStateStatus" || !matches!(value.as_str(), Some("UNKNOWN" | "BLOCKED")));
        Ok(Some(json!(pull).to_string()))
    }
}
