//! The merge queue, which a branch can require since Gitea 29. The timeline of a pull request shows what the queue has done with it.

use super::facts::Event;
use super::repository::{Repository, write_error};
use super::wire::Pull;
use crate::forge::own_merge::held;
use crate::forge::{ForgeResult, JobFailure, Mergeability, MrFacts, PipelineState};

const ADDED: &str = "added_to_merge_queue";
const REMOVED: &str = "removed_from_merge_queue";

#[derive(Debug, PartialEq)]
pub(super) enum Queue {
    /// Muster may add it.
    Outside,
    Inside,
    RemovedByPerson,
    Dropped {
        reason: String,
    },
}

impl Queue {
    /// `events` is the timeline of an open pull request. Muster is its author.
    pub fn of(pull: &Pull, events: &[Event]) -> Self {
        let Some(last) = events.iter().rfind(|event| event.kind == ADDED || event.kind == REMOVED) else { return Self::Outside };
        if last.kind == ADDED {
            return Self::Inside;
        }
        match last.body.as_str() {
            "dequeued" if last.user == pull.user => Self::Outside,
            "dequeued" | "queue_cleared" => Self::RemovedByPerson,
            // The settlement judges these events by the pull request itself.
            "head_changed" | "base_changed" | "closed" => Self::Outside,
            reason => Self::Dropped { reason: reason.to_owned() },
        }
    }

    /// Adds the queue's state to the facts of a pull request.
    pub fn apply_to(self, mut facts: MrFacts) -> MrFacts {
        let has_objection = facts.mergeability.is_objection();
        let mergeability = match self {
            Self::Outside => return facts,
            Self::Inside => {
                // An entry of the queue is for one head, so it is no danger, unless a reviewer objects.
                facts.armed = has_objection;
                // The queue heeds only the checks that Gitea requires.
                if facts.pipeline != PipelineState::Failed {
                    facts.pipeline = PipelineState::Underway;
                    facts.pipeline_note = Some("it is in the merge queue".to_owned());
                }
                Mergeability::Waiting
            }
            Self::RemovedByPerson => held("dequeued", "a person adds it to the merge queue again"),
            Self::Dropped { reason } => {
                facts.pipeline = PipelineState::FailedOnTrain;
                facts.pipeline_note = Some(format!("the merge queue removed it: {reason}"));
                Mergeability::Waiting
            }
        };
        if has_objection { facts } else { MrFacts { mergeability, approvals: None, ..facts } }
    }
}

impl Repository<'_> {
    async fn queue(&self, number: u64) -> ForgeResult<Queue> {
        let Some(pull) = self.find::<Pull>("read the pull request", &format!("pulls/{number}")).await? else { return Ok(Queue::Outside) };
        if pull.state != "open" {
            return Ok(Queue::Outside);
        }
        Ok(Queue::of(&pull, &self.timeline(&pull).await?))
    }

    /// Gitea deletes the commit that the queue has tested, so only its reason is left.
    pub async fn failure_in_queue(&self, number: u64) -> ForgeResult<JobFailure> {
        Ok(match self.queue(number).await? {
            Queue::Dropped { reason } if reason == "checks_failed" => JobFailure::ScriptWithoutRerun,
            Queue::Dropped { reason } if reason == "checks_timeout" => {
                JobFailure::Infrastructure { reasons: "the time limit of the merge queue".to_owned() }
            }
            _ => JobFailure::Running,
        })
    }

    pub async fn leave_queue(&self, number: u64) -> ForgeResult<()> {
        if self.queue(number).await? != Queue::Inside {
            return Ok(());
        }
        let reply = self.gitea.client.delete("leave the merge queue", &self.route(&format!("pulls/{number}/merge-queue"))).await?;
        if reply.is_success() || reply.status == 404 { Ok(()) } else { Err(write_error(&reply)) }
    }
}
