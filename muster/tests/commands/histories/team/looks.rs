//! Reads requests and batches as an operator does, and shows each change in them to the judge.

use api::batches::BatchAnswer;
use api::proposals::ProposalAnswer;
use api::requests::RequestAnswer;
use model::state::{Action, BatchStatus, OperationStatus, ProposalStatus};

use super::{Team, result_of};
use crate::histories::judge::{STILL_WAITS, Verdict, accesses, batches, by_hand, fault, values};
use crate::histories::seen::{Batch, Run, Wish};

impl Team {
    pub(super) async fn read_requests(&mut self) -> Verdict {
        let all = self.lists.requests.read(&self.muster).await.requests.iter().rev();
        let changed: Vec<RequestAnswer> =
            all.filter(|request| self.seen.requests.get(&request.operation_id) != Some(request)).cloned().collect();
        for request in changed {
            let before = self.seen.requests.insert(request.operation_id.clone(), request.clone());
            if request.action == Action::Change || by_hand::is_record(&request) {
                continue;
            }
            if before.is_none() && self.seen.run_of(&request.operation_id).is_none() {
                self.tell(&format!("{} asks: {} {} {}", request.requested_by, request.action, request.subject_id, request.target_key));
                accesses::judge_own_request(&self.seen, &request)?;
            }
            if request.status == OperationStatus::Merged && before.is_none_or(|before| before.status != OperationStatus::Merged) {
                accesses::note_merged(&mut self.seen, &request);
            }
        }
        Ok(())
    }

    /// Starts `muster watch` only for the runs that may have ended, because a process costs more than a call.
    pub(super) async fn look_at_runs(&mut self) -> Verdict {
        self.read_requests().await?;
        for index in 0..self.seen.runs.len() {
            let run = &self.seen.runs[index];
            if !run.waits() || !self.may_have_ended(run).await {
                continue;
            }
            let done = self.muster.command(run.caller, &format!("watch {} --timeout 0", run.id().expect("an id"))).await;
            let code = done.code.expect("no signal ends the command");
            if code != STILL_WAITS {
                self.tell(&format!("`{}` ends: {}", run.line, result_of(&done)));
                self.end_run(index, code)?;
            }
        }
        Ok(())
    }

    async fn may_have_ended(&self, run: &Run) -> bool {
        if let (Some(id), None) = (&run.proposal, &run.request) {
            return self.muster.read::<ProposalAnswer>(&format!("/proposals/{id}")).await.status != ProposalStatus::Open;
        }
        let replacement = |request: &&RequestAnswer| self.seen.requests.get(request.superseded_by.as_ref()?);
        std::iter::successors(self.seen.request_of(run), replacement).take(self.seen.requests.len()).all(RequestAnswer::has_ended)
    }

    pub(super) fn end_run(&mut self, index: usize, code: i32) -> Verdict {
        self.seen.runs[index].exit = Some((code, self.seen.now));
        let run = &self.seen.runs[index];
        match run.wish {
            Wish::Grant { .. } | Wish::Revoke => accesses::judge_exit(&self.seen, run, code),
            Wish::Change { .. } | Wish::Hold | Wish::Rollback => values::judge_exit(&self.seen, run, code),
        }
    }

    pub(super) async fn state_of_batch(&mut self, id: &str) -> BatchAnswer {
        self.lists.batches.read(&self.muster).await.batches.iter().find(|batch| batch.batch_id == id).expect("a listed batch").clone()
    }

    /// With its members.
    async fn read_batch(&self, id: &str) -> BatchAnswer {
        self.muster.read(&format!("/batches/{id}")).await
    }

    /// Also ends each stop that it finds.
    pub(super) async fn look_at_batches(&mut self) -> Verdict {
        if self.forge.head() != self.seen.branch.head().commit {
            return fault("the branch has moved although no pipeline has passed", self.forge.head());
        }
        let all = self.lists.batches.read(&self.muster).await.batches.iter().rev();
        let watched: Vec<BatchAnswer> =
            all.filter(|batch| batch.settled_at.is_none() || self.open.contains_key(&batch.batch_id)).cloned().collect();
        self.has_active_batch = watched.iter().any(|batch| batch.settled_at.is_none());
        for batch in watched {
            let id = batch.batch_id.clone();
            if batch.needs_operator() {
                self.end_blocked_batch(&self.read_batch(&id).await).await?;
            } else if self.merges.get(&id).is_some_and(|commit| self.seen.branch.state_of(commit).is_removed) {
                // A force-push came before its settlement. Muster waits for the commit until a time limit blocks the batch.
                self.muster.pass_time_limit(&id).await;
            } else if batch.status == BatchStatus::Running && !batch.is_failing() {
                self.note_open(batch).await;
            } else if let Some(known) = self.open.remove(&id) {
                self.judge_given_up(&known, &batch).await?;
            }
        }
        // Nobody resumes after a broken CI.
        self.has_outage = self.muster.skip_to_trials().await;
        for partition in self.lists.pauses.read(&self.muster).await.partitions.clone() {
            if let Some(pause) = partition.paused.filter(|pause| pause.reports_fault() && pause.next_trial_at.is_none()) {
                self.end_pause(&partition.partition, &pause.reason).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn judge_given_up(&mut self, batch: &Batch, ended: &BatchAnswer) -> Verdict {
        self.tell(&format!("Muster gives batch {} up: {}", batch.id, ended.cause().unwrap_or_default()));
        self.read_requests().await?;
        batches::judge_failure(&self.seen, batch, ended)
    }

    async fn note_open(&mut self, batch: BatchAnswer) {
        let BatchAnswer { batch_id: id, merge_request: Some(view), start_sha: Some(start), head_sha: Some(head), .. } = batch else {
            return;
        };
        if self.decided.contains(&id) || self.open.contains_key(&id) {
            return;
        }
        let files = self.forge.git.files(&head).await;
        self.tell(&format!("batch {id} is open on {start:.8}: {}", self.describe(&files)));
        let whole = self.read_batch(&id).await;
        let mut members = whole.members.unwrap_or_default();
        // The round has rejected some of them before its commit.
        members.retain(|member| member.outcome.is_none() || whole.settled_at.is_some());
        let merge_request = view.iid.parse().expect("a number");
        self.open.insert(id.clone(), Batch { id, partition: batch.partition, merge_request, start, head, files, members });
    }
}
