//! The steps that wait for a merge request and end it.

use api::requests::RequestAnswer;
use muster_tests::forge::PipelineEnd;

use super::Team;
use crate::histories::judge::batches::{self, Merger};
use crate::histories::judge::{BEHIND, Fault, Verdict, accesses, fault, lists};
use crate::histories::patience::Patience;
use crate::histories::seen::Batch;
use crate::histories::steps::{APPS, Kind};

/// Far more than the waiting requests of a history need.
const BATCHES_IN_REST: usize = 60;
/// Far more than Muster needs to notice a broken CI.
const BATCHES_IN_OUTAGE: usize = 20;

impl Team {
    /// Waits for a merge request whose pipeline runs. `None`: no request can get one now.
    pub(super) async fn open_batch(&mut self) -> Verdict<Option<Batch>> {
        let mut patience = Patience::new();
        loop {
            self.look_at_batches().await?;
            if let Some(batch) = self.open.values().next() {
                return Ok(Some(batch.clone()));
            }
            if self.has_active_batch {
                patience.wait(&self.muster, "a batch does not end", "it has no running pipeline").await?;
                continue;
            }
            self.look_at_runs().await?;
            let Some(waiting) = self.seen.requests.values().find(|request| self.can_be_claimed(request)) else { return Ok(None) };
            patience.wait(&self.muster, "a request does not end", &format!("{} {}", waiting.action, waiting.subject_id)).await?;
        }
    }

    fn can_be_claimed(&self, request: &RequestAnswer) -> bool {
        let is_hold = self.seen.run_of(&request.operation_id).is_some_and(|run| run.is_hold() && run.lifted.is_none());
        !request.has_ended() && !self.is_paused && (is_hold || !self.is_frozen)
    }

    /// As [`Self::open_batch`], but Muster first gets the time to close each merge request that must not merge.
    async fn fitting_batch(&mut self) -> Verdict<Option<Batch>> {
        let mut patience = Patience::new();
        while let Some(batch) = self.open_batch().await? {
            self.look_at_runs().await?;
            if let Some(Fault { rule, details }) = batches::outdated(&self.seen, &batch).map(|outdated| outdated.fault()) {
                patience.wait(&self.muster, rule, &details).await?;
            } else if !self.is_paused
                && let Some(hold) = batches::waiting_hold(&self.seen, &batch)
            {
                patience.wait(&self.muster, "a hold waits for another batch", &hold.line).await?;
            } else {
                return Ok(Some(batch));
            }
        }
        Ok(None)
    }

    pub(super) async fn end_batch(&mut self, kind: Kind) -> Verdict {
        let batch = if kind == Kind::Pass { self.fitting_batch().await? } else { self.open_batch().await? };
        let Some(batch) = batch else { return Ok(()) };
        if kind != Kind::Pass {
            self.read_requests().await?;
        }
        match kind {
            Kind::Merge => {
                self.act(&format!("a person tries to merge batch {}", batch.id));
                self.forge.try_merge(batch.merge_request).await;
                return self.look_for_merge(&batch, Merger::Other).await.map(drop);
            }
            Kind::Fail => {
                self.act(&format!("the pipeline of batch {} fails", batch.id));
                self.forge.end_pipeline(&batch.head, PipelineEnd::Failed).await;
            }
            Kind::Close => {
                self.act(&format!("a person closes batch {}", batch.id));
                self.forge.try_close(batch.merge_request).await;
                self.closed_batch = Some(batch.clone());
            }
            _ => return self.pass(&batch).await,
        }
        self.note_decided(&batch.id);
        self.seen.note_setback(&batch.members);
        Ok(())
    }

    pub(super) async fn break_ci(&mut self) -> Verdict {
        self.act("the CI breaks");
        // There are two applications, and a new build closes the FAILED one before it.
        self.muster.world.sql("UPDATE merge_partition SET convictions = 2", ()).await;
        for app in APPS.iter().cycle().take(BATCHES_IN_OUTAGE) {
            if self.open_batch().await?.is_none() {
                self.change(Kind::Deploy, &[app, "tag"]).await?;
            }
            if self.has_outage || self.is_paused || self.is_frozen {
                break;
            }
            self.end_batch(Kind::Fail).await?;
        }
        self.muster.world.sql("UPDATE merge_partition SET convictions = 100", ()).await;

        if self.has_outage {
            self.tell("Muster says that the pipeline fails for everybody");
        }
        Ok(())
    }

    pub(super) fn change_setting(&mut self, setting: &str) {
        if self.forge.turn_on(setting) {
            self.act(&format!("the project gets the setting: {setting}"));
        }
    }

    pub(super) fn note_decided(&mut self, id: &str) {
        self.open.remove(id);
        self.decided.insert(id.to_owned());
    }

    /// Waits for the merge, but not for its settlement.
    async fn pass(&mut self, batch: &Batch) -> Verdict {
        if !batches::has_hold(&self.seen, batch) {
            self.set_frozen(false).await;
        }
        self.act(&format!("the pipeline of batch {} passes", batch.id));
        self.note_decided(&batch.id);
        self.forge.end_pipeline(&batch.head, PipelineEnd::Passed).await;
        let merger = if self.forge.has_auto_merge() { Merger::Other } else { Merger::Muster };
        let mut patience = Patience::new();
        loop {
            let state = self.state_of_batch(&batch.id).await;
            if self.look_for_merge(batch, merger).await? {
                return Ok(());
            }
            if state.settled_at.is_some() {
                return self.judge_given_up(batch, &state).await;
            }
            patience
                .wait(&self.muster, "a batch does not end", &format!("batch {} is {} at {}", batch.id, state.status, state.step))
                .await?;
        }
    }

    async fn look_for_merge(&mut self, batch: &Batch, merger: Merger) -> Verdict<bool> {
        let head = self.forge.head();
        if head == self.seen.branch.head().commit {
            return Ok(false);
        }
        let files = self.forge.git.files(&head).await;
        self.tell(&format!("it is merged as {head:.8}: {}", self.describe(&files)));
        self.note_decided(&batch.id);
        self.forge.after_merge(batch.merge_request).await;
        self.merges.insert(batch.id.clone(), head.clone());
        batches::judge_merge(&mut self.seen, batch, merger, head, files)?;
        self.repair().await;
        Ok(true)
    }

    /// Removes all obstacles, and lets everything land that still can. Then Muster must agree with Git.
    pub(super) async fn rest(&mut self) -> Verdict {
        self.act("the team lets everything land");
        self.forge.send_webhooks_to(Some(&self.muster.server.url)).await;
        self.resume().await;
        self.restore().await;
        let most = self.decided.len() + BATCHES_IN_REST;
        let mut patience = Patience::new();
        loop {
            self.decide(Kind::Approve).await?;
            while let Some(batch) = self.fitting_batch().await? {
                if self.decided.len() > most {
                    return fault("the batches do not end", batch.id);
                }
                self.pass(&batch).await?;
                patience = Patience::new();
            }
            // Requests must land under a rate limit. Only the lists may wait for its end.
            self.forge.recover();
            let Err(Fault { rule, details }) = self.judge_rest().await else { break };
            patience.wait(&self.muster, rule, &details).await?;
        }
        let now = self.seen.tick();
        self.seen.rests.push(now);
        match self.muster.world.breaches().await.as_slice() {
            [] => Ok(()),
            breaches => fault("the audit finds a broken invariant", breaches.join("; ")),
        }
    }

    /// A later sweep may still end each of these faults.
    async fn judge_rest(&mut self) -> Verdict {
        self.retry_failed_revoke().await?;
        if let Some(run) = self.seen.runs.iter().find(|run| run.waits()) {
            return fault("a request does not end", &run.line);
        }
        accesses::judge_rest(&self.seen)?;
        lists::judge(&self.seen, &self.muster).await?;
        if self.muster.has_unread_work().await {
            return fault(BEHIND, "its lists are true, but its work does not end");
        }
        Ok(())
    }
}
