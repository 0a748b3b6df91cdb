//! Reads the state of one pull request. Gitea keeps its parts in five places: pull request, target branch, statuses, reviews and timeline.

use std::convert::identity;
use std::time::{Duration, SystemTime};

use serde::Deserialize;
use serde_json::json;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::Gitea;
use super::checks::HeadChecks;
use super::queue::Queue;
use super::repository::{Repository, parsed};
use super::wire::{Branch, FAST_FORWARD_ONLY, Pull, User};
use crate::forge::checks::CheckState;
use crate::forge::git::Git;
use crate::forge::http::encoding::encoded_path;
use crate::forge::own_merge::{held, held_by_objection, held_for_approval, held_without_checks};
use crate::forge::{Approvals, ForgeResult, Mergeability, MrFacts, MrState, PipelineState, ProjectRef};

#[derive(Deserialize)]
pub(super) struct Event {
    #[serde(rename = "type")]
    pub kind: String,
    pub user: Option<User>,
    #[serde(default)]
    pub body: String,
}

const READ_PULL: &str = "read the pull request";
const AUTO_MERGE_SET: &str = "pull_scheduled_merge";
/// Gitea's times have whole seconds, so a second change within this time may leave them as they are.
const TIME_CERTAIN_AFTER: Duration = Duration::from_secs(2);
/// A job that needs another one gets its first status a few seconds after the end of that job.
const NEXT_JOB_APPEARS: Duration = Duration::from_secs(10);
const JOBS_MAY_FOLLOW: &str = "its checks have passed so far, and Muster waits some seconds for jobs that have no status yet";

/// What the pull request shows by itself.
fn plain_facts(pull: &Pull) -> MrFacts {
    MrFacts {
        iid: pull.number,
        url: pull.html_url.clone(),
        state: match pull.state.as_str() {
            _ if pull.merged => MrState::Merged,
            "open" => MrState::Opened,
            "closed" => MrState::Closed,
            _ => MrState::Unknown,
        },
        armed: false,
        closed_by_us: false,
        closed_by: None,
        // A deleted branch leaves the same timeline as a close with a later click on "Delete branch". Both count as a close, so that
        // a batch that a person has rejected never lands.
        branch_deleted: false,
        source_branch: pull.head.label.clone(),
        target_branch: pull.base.label.clone(),
        head_sha: Some(pull.head.sha.clone()).filter(|sha| !sha.is_empty()),
        target_head: None,
        pipeline: PipelineState::Absent,
        pipeline_id: None,
        pipeline_url: None,
        pipeline_note: None,
        lacks_checks: false,
        mergeability: Mergeability::Waiting,
        approvals: None,
        is_reviewed: false,
        has_reviewers: false,
        merge_commit_sha: pull.merge_commit_sha.clone().filter(|sha| pull.merged && !sha.is_empty()),
        squash_commit_sha: None,
        merge_error: None,
    }
}

/// What a pull request needs before it can be merged.
struct Readiness {
    mergeability: Mergeability,
    approvals: Option<Approvals>,
    /// It has an approval or needs one.
    is_reviewed: bool,
}

impl Readiness {
    /// For an answer that needs no look at the reviews.
    fn before_reviews(mergeability: Mergeability) -> Self {
        Self { mergeability, approvals: None, is_reviewed: false }
    }
}

impl Repository<'_> {
    pub async fn facts(&self, number: u64) -> ForgeResult<MrFacts> {
        self.find_facts(number).await?.ok_or_else(|| self.lacks(&format!("pull request #{number}")))
    }

    /// Reads no more after it has seen that no check has passed, because then Muster cannot merge.
    pub async fn facts_for_merge(&self, number: u64, needs_no_checks: bool) -> ForgeResult<MrFacts> {
        if !needs_no_checks
            && let Some(pull) = self.find::<Pull>(READ_PULL, &format!("pulls/{number}")).await?
            && self.checks(&pull.head.sha, &[]).await?.optional.iter().all(|check| check.state > CheckState::Skipped)
        {
            return Ok(plain_facts(&pull));
        }
        self.facts(number).await
    }

    /// `None`: there is no such pull request. An administrator can delete one.
    pub async fn find_facts(&self, number: u64) -> ForgeResult<Option<MrFacts>> {
        let reply = self.get(READ_PULL, &format!("pulls/{number}")).await?;
        // Gitea also answers 404 if Muster has lost its access. Then the read of the branch fails.
        let Some(pull) = parsed::<Pull>(&reply)? else { return self.target().await.map(|_| None) };
        let plain = plain_facts(&pull);
        if pull.merged {
            return Ok(Some(plain));
        }
        let target = self.target().await?;
        let HeadChecks { checks, changed_at } = self.head_checks(&pull.head.sha, &target).await?;
        let pipeline = checks.state();
        // A close does not stop a merge that has begun, and Gitea does not show such a merge.
        let may_merge = plain.state == MrState::Closed && pipeline == PipelineState::Passed && self.was_just_closed(&pull, reply.clock);
        let state = if may_merge && !self.may_conflict(&pull, &target).await? { MrState::Locked } else { plain.state };
        let is_open = state == MrState::Opened;
        let is_closed = state == MrState::Closed;
        let Readiness { mut mergeability, approvals, is_reviewed } =
            if is_open { self.mergeability(&pull, &target, pipeline).await? } else { Readiness::before_reviews(Mergeability::Waiting) };
        let mut pipeline_note = checks.note();
        let is_new = age(changed_at.as_deref(), reply.clock).is_some_and(|age| age < NEXT_JOB_APPEARS);
        let jobs_may_follow = is_new && !checks.required.is_empty() && target.may_require_hidden_jobs();
        if jobs_may_follow && pipeline == PipelineState::Passed && mergeability == Mergeability::Ready {
            // No webhook reports that no job has followed. In this state, the relay asks again by itself.
            mergeability = Mergeability::Unchecked;
            pipeline_note = Some(JOBS_MAY_FOLLOW.to_owned());
        }
        let events = if is_open || is_closed { self.timeline(&pull).await? } else { Vec::new() };
        let last = |kinds: &[&str]| events.iter().rfind(|event| kinds.contains(&event.kind.as_str()));
        let closer = if is_closed { last(&["close"]).and_then(|event| event.user.clone()) } else { None };
        let queue = if is_open { Queue::of(&pull, &events) } else { Queue::Outside };
        Ok(Some(queue.apply_to(MrFacts {
            state,
            target_head: Some(target.commit.id),
            armed: is_open && last(&[AUTO_MERGE_SET, "pull_cancel_scheduled_merge"]).is_some_and(|event| event.kind == AUTO_MERGE_SET),
            // Muster is the author of its pull requests. So the token needs no right to read its own user.
            closed_by_us: closer.is_some() && closer == pull.user,
            closed_by: closer.map(|user| user.login),
            pipeline,
            pipeline_url: checks.url(),
            pipeline_note,
            lacks_checks: checks.are_none(),
            mergeability,
            approvals,
            is_reviewed,
            ..plain
        })))
    }

    /// `now` is the time of the server's clock.
    fn was_just_closed(&self, pull: &Pull, now: Option<SystemTime>) -> bool {
        age(pull.closed_at.as_deref(), now).is_some_and(|age| age < self.gitea.close_delay)
    }

    /// Gitea removes comments on code from a page after it has cut the page, so only an empty page ends this list. Without such comments,
    /// a page with only one event ends it too. That is usually Muster's own push.
    pub async fn timeline(&self, pull: &Pull) -> ForgeResult<Vec<Event>> {
        let full = if pull.state == "open" && pull.review_comments == 0 { 2 } else { 1 };
        self.list("read the timeline", &format!("issues/{}/timeline", pull.number), full, identity).await
    }

    /// A conflict looks like an unfinished check. It is possible only if the target branch has changed one of our files.
    async fn may_conflict(&self, pull: &Pull, target: &Branch) -> ForgeResult<bool> {
        Ok(!pull.mergeable && self.differ_in_files_of(pull.number, &pull.merge_base, &target.commit.id).await?)
    }

    async fn mergeability(&self, pull: &Pull, target: &Branch, pipeline: PipelineState) -> ForgeResult<Readiness> {
        if target.lacks_names() {
            return Ok(Readiness::before_reviews(held_without_checks()));
        }
        if pull.draft {
            return Ok(Readiness::before_reviews(held("draft", "a person marks it as ready: it is a draft")));
        }
        let reviews = self.reviews(pull.number).await?;
        // A conflict leads to a new pull request, which would not have the objection.
        if reviews.objectors.is_empty() && self.may_conflict(pull, target).await? {
            return Ok(Readiness::before_reviews(Mergeability::MaybeConflict));
        }
        let given = reviews.approvals;
        let is_reviewed = given > 0 || !reviews.objectors.is_empty() || target.required_approvals > 0;
        // The base of a pull request follows a new head with a delay.
        let is_outdated = pull.merge_base != target.commit.id
            && self.must_be_up_to_date(target).await?
            && !self.commits_beyond(Some(&pull.head.sha), &target.commit.id).await?.is_empty();
        let (mergeability, approvals) = if let Some(held) = held_by_objection(&reviews.objectors) {
            (held, None)
        } else if is_outdated {
            (Mergeability::NeedsRebase, None)
        } else if given < target.required_approvals {
            let asked = if reviews.asked.is_empty() { String::new() } else { format!(" (asked: {})", reviews.asked.join(", ")) };
            let missing = vec![format!("{} of the reviewers of {}{asked}", target.required_approvals - given, self.target_branch)];
            (held_for_approval("not enough approvals"), Some(Approvals { given, missing }))
        } else if pull.mergeable && pipeline == PipelineState::Passed {
            (self.after_reviews(pull.number, &reviews).await?, None)
        } else {
            (if pull.mergeable { Mergeability::Ready } else { Mergeability::Unchecked }, None)
        };
        Ok(Readiness { mergeability, approvals, is_reviewed })
    }

    /// `false` also if Muster may not read the protection. Then only the answer to a merge shows it.
    async fn must_be_up_to_date(&self, target: &Branch) -> ForgeResult<bool> {
        Ok(self.settings.merge_style() == Some(FAST_FORWARD_ONLY) || self.protection(target).await?["block_on_outdated_branch"] == true)
    }
}

impl Gitea {
    /// It does not read the repository first. After a rename the call fails, and the caller makes a full look.
    pub(super) async fn pull_activity(&self, project: &ProjectRef, number: u64) -> ForgeResult<Option<String>> {
        let reply = self.client.get(READ_PULL, &format!("repos/{}/pulls/{number}", encoded_path(&project.path))).await?;
        let Some(pull) = parsed::<Pull>(&reply)? else { return Ok(None) };
        if age(pull.updated_at.as_deref(), reply.clock).is_none_or(|age| age < TIME_CERTAIN_AFTER) {
            return Ok(None);
        }
        Ok(Some(json!([pull.updated_at, pull.state, pull.head.sha, pull.base.label, pull.mergeable]).to_string()))
    }
}

fn age(time: Option<&str>, now: Option<SystemTime>) -> Option<Duration> {
    Some(now?.duration_since(OffsetDateTime::parse(time?, &Rfc3339).ok()?.into()).unwrap_or_default())
}
