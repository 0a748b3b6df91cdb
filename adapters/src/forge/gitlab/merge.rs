//! Sets auto-merge, or merges, always for one commit.
//!
//! 200 does not mean merged, and 405 does not mean impossible: the body or a second read decides.

use super::arming::{MergeOrder, Way, way};
use super::reply::Reply;
use super::repository::Repository;
use super::wire::MergeRequest;
use crate::forge::{ArmAnswer, ForgeError, ForgeResult, Mergeability, MrFacts, MrState, PipelineState, ProjectRef};

impl Repository<'_> {
    pub async fn arm_or_merge(&self, iid: u64, head_sha: &str, merge_message: &str) -> ForgeResult<ArmAnswer> {
        // The merge request is read first. If a person has changed its target branch, it must not be merged with our rights.
        let found = self.must_read(iid).await?;
        let squash_on_merge = found.squash_on_merge;
        let facts = self.facts(found).await?;
        if let Some(answer) = settled(&facts, self.project, head_sha) {
            return Ok(answer);
        }
        let settings = self.settings().await?;
        let by_train = settings.merge_trains_enabled == Some(true);
        let waits = match way(&facts.mergeability, facts.pipeline) {
            Way::Arm => true,
            Way::Merge => false,
            // A merge train refuses a merge request without a pipeline, and says so.
            Way::MergeIfNoneComes if by_train => true,
            Way::MergeIfNoneComes if self.no_pipeline_comes(iid, &settings).await? => false,
            Way::MergeIfNoneComes => return Ok(ArmAnswer::NotYet { reason: "its pipeline has not started yet".to_owned() }),
        };
        if facts.has_reviewers && self.objection(iid).await?.is_some() {
            return Ok(ArmAnswer::Waits);
        }
        let squashes = squash_on_merge.unwrap_or_else(|| settings.squash_option.as_deref() == Some("always"));
        let order = MergeOrder { iid, head_sha, waits, squashes };
        let asked = if by_train {
            self.board(&order).await
        } else {
            let squash_message = self.squash_message(&order, merge_message).await?;
            self.merge(&order, merge_message, &squash_message).await
        };
        let reply = asked.map_err(|error| may_not_merge(error, self.project))?;
        match reply.status {
            400 if by_train => self.read_again(iid, head_sha, &reply).await,
            200..300 => match answer_in(&reply) {
                Some(answer) => Ok(answer),
                None => self.read_again(iid, head_sha, &reply).await,
            },
            409 => self.conflicting(iid, head_sha, &reply).await,
            405 | 406 | 422 => self.read_again(iid, head_sha, &reply).await,
            _ => Err(self.write_error(&reply, &format!("merge request !{iid}"))),
        }
    }

    /// 409 has two meanings here: the head moved, or GitLab locks its row for a moment.
    async fn conflicting(&self, iid: u64, head_sha: &str, reply: &Reply) -> ForgeResult<ArmAnswer> {
        let text = reply.text();
        if text.contains("Resource lock") {
            return Err(ForgeError::Busy { detail: text });
        }
        if !text.contains("SHA does not match") {
            return self.read_again(iid, head_sha, reply).await;
        }
        match named_sha(&text) {
            Some(named) if named != head_sha => Ok(ArmAnswer::ForeignHead { head_sha: named.to_owned() }),
            _ => self.read_again(iid, head_sha, reply).await,
        }
    }

    async fn read_again(&self, iid: u64, head_sha: &str, reply: &Reply) -> ForgeResult<ArmAnswer> {
        let facts = self.facts_of(iid).await?;
        Ok(settled(&facts, self.project, head_sha).unwrap_or_else(|| refused(&facts, reply)))
    }
}

/// This token has just read the merge request. So it is valid, and lacks the right to merge here.
fn may_not_merge(error: ForgeError, project: &ProjectRef) -> ForgeError {
    match error {
        ForgeError::Unauthorized { detail, .. } => ForgeError::Refused {
            detail: format!(
                "the user of Muster's token may not merge into {} ({detail}); allow this user to merge into the protected branch",
                project.target_branch
            ),
        },
        other => other,
    }
}

const UNCHECKED: &str = "the forge has not checked yet whether it can be merged";

/// The outcome in the answer's own body, if it says more than that the call was accepted.
fn answer_in(reply: &Reply) -> Option<ArmAnswer> {
    let found: MergeRequest = reply.parse().ok()?;
    match found.state() {
        MrState::Merged => Some(ArmAnswer::Merged),
        MrState::Opened if found.is_armed() => Some(ArmAnswer::Armed),
        _ => None,
    }
}

/// "SHA does not match HEAD of source branch: <sha>"
fn named_sha(text: &str) -> Option<&str> {
    let last = text.rsplit(|character: char| !character.is_ascii_hexdigit()).find(|word| !word.is_empty())?;
    (last.len() >= 40).then_some(last)
}

/// Meaning of a refused merge for an open merge request of ours. A pipeline that ended badly does not pass by
/// waiting; if a person runs it again, the settlement notices.
fn refused(facts: &MrFacts, reply: &Reply) -> ArmAnswer {
    if facts.pipeline.has_ended_badly() {
        return ArmAnswer::Never { reason: format!("its pipeline has ended as {:?}", facts.pipeline) };
    }
    let status = match &facts.mergeability {
        Mergeability::Held(hold) => format!("held by the forge: {}", hold.word),
        Mergeability::Unchecked | Mergeability::MaybeConflict => UNCHECKED.to_owned(),
        Mergeability::Waiting | Mergeability::Ready | Mergeability::Conflict | Mergeability::NeedsRebase | Mergeability::Blocked => {
            format!("the forge answered {} {}", reply.status, reply.text())
        }
    };
    let last_error = facts.merge_error.as_ref().map(|error| format!("; its last merge failed: {error}"));
    ArmAnswer::NotYet { reason: status + &last_error.unwrap_or_default() }
}

/// The answer, if the facts alone decide; `None` if a merge is worth trying.
fn settled(facts: &MrFacts, project: &ProjectRef, head_sha: &str) -> Option<ArmAnswer> {
    let not_yet = |reason: &str| Some(ArmAnswer::NotYet { reason: reason.to_owned() });
    let never = |reason: String| Some(ArmAnswer::Never { reason });
    match facts.state {
        MrState::Merged => return Some(ArmAnswer::Merged),
        MrState::Closed => return Some(ArmAnswer::Closed),
        MrState::Locked => return not_yet("a merge is in progress"),
        MrState::Unknown => return not_yet("this version of Muster does not know its state"),
        MrState::Opened => {}
    }
    if facts.target_branch != project.target_branch {
        return never(format!("its target branch was changed to {} from {}", facts.target_branch, project.target_branch));
    }
    match facts.head_sha.as_deref() {
        None => return not_yet("it is still being prepared"),
        Some(head) if head != head_sha => return Some(ArmAnswer::ForeignHead { head_sha: head.to_owned() }),
        Some(_) => {}
    }
    match &facts.mergeability {
        Mergeability::Conflict => never(format!("it conflicts with {}", facts.target_branch)),
        Mergeability::NeedsRebase => never(format!("{} has new commits, and the project merges only by fast-forward", facts.target_branch)),
        Mergeability::Held(hold) if hold.word == "commits_status" => never("its source branch is missing or has no commits".to_owned()),
        _ if facts.armed => Some(ArmAnswer::Armed),
        // The project does not require pipelines to pass, so GitLab would merge. Muster does not.
        Mergeability::Ready if matches!(facts.pipeline, PipelineState::Failed | PipelineState::FailedOnTrain | PipelineState::Canceled) => {
            never(format!("its pipeline has ended as {:?}", facts.pipeline))
        }
        _ if facts.is_too_early_to_arm() => Some(ArmAnswer::Waits),
        // GitLab would refuse now, and the attempt costs two calls.
        Mergeability::Unchecked => not_yet(UNCHECKED),
        // Auto-merge can be set while people still have something to do. GitLab says whether it can.
        Mergeability::Ready | Mergeability::Waiting | Mergeability::MaybeConflict | Mergeability::Held(_) | Mergeability::Blocked => None,
    }
}

#[cfg(test)]
mod tests {
    use super::super::holds::held;
    use super::*;

    const HEAD: &str = "1111111111111111111111111111111111111111";

    fn project() -> ProjectRef {
        ProjectRef::new("acme/access", None, "main")
    }

    fn opened() -> MrFacts {
        MrFacts {
            iid: 7,
            url: String::new(),
            state: MrState::Opened,
            source_branch: "b".into(),
            target_branch: "main".into(),
            head_sha: Some(HEAD.into()),
            target_head: None,
            armed: false,
            closed_by: None,
            closed_by_us: false,
            branch_deleted: false,
            pipeline: PipelineState::Underway,
            pipeline_id: None,
            pipeline_url: None,
            pipeline_note: None,
            lacks_checks: false,
            mergeability: Mergeability::Waiting,
            approvals: None,
            is_reviewed: false,
            has_reviewers: false,
            merge_commit_sha: None,
            squash_commit_sha: None,
            merge_error: None,
        }
    }

    fn decided(facts: MrFacts) -> Option<ArmAnswer> {
        settled(&facts, &project(), HEAD)
    }

    #[test]
    fn a_merged_or_closed_merge_request_is_reported_before_other_checks() {
        let elsewhere = MrFacts { target_branch: "release".into(), head_sha: None, ..opened() };
        assert_eq!(decided(MrFacts { state: MrState::Merged, ..elsewhere.clone() }), Some(ArmAnswer::Merged));
        assert_eq!(decided(MrFacts { state: MrState::Closed, ..elsewhere }), Some(ArmAnswer::Closed));
    }

    #[test]
    fn a_merge_request_with_another_target_is_never_merged() {
        let elsewhere = MrFacts { target_branch: "release".into(), mergeability: Mergeability::Ready, ..opened() };
        assert!(matches!(decided(elsewhere), Some(ArmAnswer::Never { reason }) if reason.contains("release")));
    }

    #[test]
    fn a_foreign_head_is_reported_even_when_it_is_armed() {
        let pushed = MrFacts { head_sha: Some("2".repeat(40)), armed: true, ..opened() };
        assert_eq!(decided(pushed), Some(ArmAnswer::ForeignHead { head_sha: "2".repeat(40) }));
    }

    #[test]
    fn a_temporary_state_delays_a_merge_and_a_conflict_prevents_it() {
        for state in [MrState::Locked, MrState::Unknown] {
            assert!(matches!(decided(MrFacts { state, ..opened() }), Some(ArmAnswer::NotYet { .. })));
        }
        assert!(matches!(decided(MrFacts { head_sha: None, ..opened() }), Some(ArmAnswer::NotYet { .. })));
        assert!(matches!(decided(MrFacts { mergeability: Mergeability::Unchecked, ..opened() }), Some(ArmAnswer::NotYet { .. })));
        for mergeability in [Mergeability::Conflict, Mergeability::NeedsRebase, held("commits_status")] {
            assert!(matches!(decided(MrFacts { mergeability, ..opened() }), Some(ArmAnswer::Never { .. })));
        }
        for mergeability in [Mergeability::Ready, Mergeability::Waiting, held("not_approved")] {
            assert_eq!(decided(MrFacts { mergeability, ..opened() }), None);
        }
        assert_eq!(decided(MrFacts { armed: true, ..opened() }), Some(ArmAnswer::Armed));
    }

    #[test]
    fn a_failed_pipeline_is_not_merged_even_if_the_project_allows_it() {
        for pipeline in [PipelineState::Failed, PipelineState::Canceled, PipelineState::FailedOnTrain] {
            let mergeable = MrFacts { mergeability: Mergeability::Ready, pipeline, ..opened() };
            assert!(matches!(decided(mergeable), Some(ArmAnswer::Never { .. })), "{pipeline:?}");
        }
    }

    #[test]
    fn the_head_commit_is_read_from_the_error_text() {
        assert_eq!(named_sha(&format!("SHA does not match HEAD of source branch: {HEAD}")), Some(HEAD));
        assert_eq!(named_sha("409 SHA does not match HEAD of source branch"), None);
    }
}
