//! The steps of operators and of the machine, and what an operator does about a stop.

use api::batches::{BatchAnswer, Member};
use model::state::{Action, OperationStatus};
use serde_json::json;

use super::Team;
use crate::histories::files::{File, Place};
use crate::histories::installation::Caller::Operator;
use crate::histories::judge::{DONE, Verdict, batches, by_hand, fault};
use crate::histories::patience::Patience;
use crate::histories::seen::Run;

const BAD_ADVICE: &str = "the advice of `why` does not end a stop";

impl Team {
    fn partitions(&self) -> &'static [&'static str] {
        if self.seen.is_split { &["default", "us"] } else { &["default"] }
    }

    pub(super) async fn pause(&mut self) {
        self.command(Operator, "pause --all --reason maintenance").await;
        self.is_paused = true;
    }

    pub(super) async fn resume(&mut self) {
        if std::mem::take(&mut self.is_paused) {
            self.command(Operator, "resume --all --reason done").await;
        }
        self.set_frozen(false).await;
    }

    pub(super) async fn set_frozen(&mut self, is_frozen: bool) {
        if std::mem::replace(&mut self.is_frozen, is_frozen) == is_frozen {
            return;
        }
        self.act(if is_frozen { "a freeze begins" } else { "the freeze ends" });
        let mut settings = json!({ "freeze_windows": null });
        if is_frozen {
            settings = json!({ "freeze_windows": [self.muster.these_days().await], "freeze_time_zone": "UTC" });
        }
        for partition in self.partitions() {
            settings["partition"] = json!(partition);
            self.muster.must_order("set_partition", settings.clone()).await;
        }
    }

    pub(super) async fn split(&mut self) {
        if !self.seen.is_split {
            self.seen.is_split = self.command(Operator, "partition split us --folder apps/us --reason busy").await.0 == DONE;
        }
    }

    pub(super) async fn set_closed(&mut self, team: File, is_closed: bool) -> Verdict {
        if !self.seen.branch.files().has(team) || self.seen.closed.contains(&team) == is_closed {
            return Ok(());
        }
        // The order would create a target that Muster does not know yet.
        self.muster.read_branch().await?;
        let target = self.seen.branch.target(team);
        self.act(&format!("an operator {} the target {target}", if is_closed { "closes" } else { "opens" }));
        self.muster.must_order("set_target", json!({ "target_key": target, "closed": is_closed })).await;

        if is_closed {
            self.seen.closed.insert(team);
        } else {
            let now = self.seen.tick();
            self.seen.closed.remove(&team);
            self.seen.opened.insert(team, now);
        }
        Ok(())
    }

    pub(super) async fn open_target(&mut self) -> Verdict {
        let Some(team) = self.seen.closed.first().copied() else { return Ok(()) };
        self.set_closed(team, false).await
    }

    /// The grants and revokes of a merge request that a person has closed wait again.
    pub(super) async fn reopen(&mut self) -> Verdict {
        let Some(batch) = self.closed_batch.take() else { return Ok(()) };
        // The manual does not say whether a grant can return after its person was offboarded and unlocked.
        let is_forgiven = |run: &Run| run.lifted.is_some() && run.places().all(|access| !self.seen.locked_out.contains(access.key));
        let is_unclear =
            |member: &Member| member.action == Action::Change || self.seen.run_of(&member.operation_id).is_none_or(is_forgiven);
        if batch.members.iter().any(is_unclear) {
            return Ok(());
        }

        let mut patience = Patience::new();
        while self.state_of_batch(&batch.id).await.settled_at.is_none() {
            self.look_at_batches().await?;
            patience.wait(&self.muster, "a batch does not end", "a person has closed its merge request").await?;
        }
        self.look_at_runs().await?;

        self.command(Operator, &format!("reopen {} --reason mistake", batch.id)).await;
        self.read_requests().await?;
        for run in &mut self.seen.runs {
            if run.request.as_ref().and_then(|id| self.seen.requests.get(id)).is_some_and(|request| !request.has_ended()) {
                run.exit = None;
            }
        }
        Ok(())
    }

    pub(super) async fn mute(&mut self) {
        self.act("webhooks are lost from now on");
        self.forge.send_webhooks_to(None).await;
    }

    pub(super) async fn kill(&mut self) {
        self.act("the server is killed, and starts again");
        self.forge.send_webhooks_to(None).await;
        self.muster.kill_and_start().await;
        self.forge.send_webhooks_to(Some(&self.muster.server.url)).await;
    }

    /// It leaves out an access with a request under way, because the judge could not tell which of two ends has come.
    pub(super) async fn expire(&mut self) -> Verdict {
        self.read_requests().await?;
        let seen = &self.seen;
        let is_calm = |place: &Place| !seen.due.contains(place) && seen.requests_for(*place).all(|request| request.has_ended());
        let ending: Vec<Place> =
            seen.accesses.iter().filter(|(_, access)| access.has_end).map(|(place, _)| *place).filter(is_calm).collect();
        for access in ending {
            // A real end never changes between the read and the write that carry or restore it.
            if self.seen.branch.has_lacked(access.file, 0) || self.seen.branch.has_moved(access.file, 0) {
                self.muster.read_branch().await?;
            }
            self.act(&format!("the end of {access} has come"));
            self.muster.bring_ends_forward(access.key, &format!("{}%", access.file.name)).await;
            self.seen.due.insert(access);
            let now = self.seen.tick();
            self.seen.ended_at.insert(access, now);
        }
        Ok(())
    }

    pub(super) async fn offboard(&mut self, person: &'static str) -> Verdict {
        let (code, _) = self.command(Operator, &format!("offboard {person} --no-wait --reason left")).await;
        let names = self.seen.names_of(person);
        let now = self.seen.tick();
        self.seen.offboarded.extend(names.iter().map(|name| (*name, now)));
        self.seen.locked_out.insert(person);
        self.lift(|run| run.is_grant() && run.places().any(|place| names.contains(&place.key)));
        if code != DONE {
            // The command has said that an access may stay.
            self.seen.setbacks.extend(Place::all().filter(|place| names.contains(&place.key)).map(|place| (place, self.seen.now)));
        }
        self.read_requests().await
    }

    pub(super) async fn unlock(&mut self) {
        if let Some(person) = self.seen.locked_out.pop_first() {
            self.command(Operator, &format!("unlock {person} --reason back")).await;
        }
    }

    pub(super) async fn link(&mut self) {
        if !self.seen.is_linked {
            self.seen.is_linked = self.command(Operator, "link ben owl --yes --reason login").await.0 == DONE;
        }
    }

    /// The first `adopt` races with the open batch. The result of the second one is certain.
    pub(super) async fn adopt(&mut self) -> Verdict {
        self.command(Operator, "adopt --reason edited").await;
        self.seen.adopted = self.seen.tick();
        self.rest().await?;
        let (adopt, _) = self.command(Operator, "adopt --reason edited").await;
        self.seen.adopted = self.seen.tick();
        let (drift, done) = self.command(Operator, "drift").await;
        self.tell(&done.out.trim().replace('\n', " | "));
        by_hand::judge_adoption(&self.seen, adopt, drift)
    }

    /// The first command that `why` names among those with these verbs.
    async fn advice(&self, id: &str, verbs: &[&str]) -> Option<String> {
        let said = self.muster.command(Operator, &format!("why {id}")).await.out;
        let mut commands = said.split("muster ").skip(1).filter_map(|rest| rest.split(['`', '\n']).next());
        let command = commands.find(|command| verbs.iter().any(|verb| command.starts_with(verb)))?;
        Some(format!("{} -m advised", command.replace(" -m REASON", "")))
    }

    /// Some orders ask a question, which a script answers with `--yes`.
    async fn follow(&mut self, advice: &str) {
        if self.command(Operator, advice).await.1.err.contains("add --yes") {
            self.command(Operator, &format!("{advice} --yes")).await;
        }
    }

    /// `unblock` is no cure here, because the team does not remove the cause.
    pub(super) async fn end_blocked_batch(&mut self, batch: &BatchAnswer) -> Verdict {
        let details = format!("batch {} is BLOCKED: {}", batch.batch_id, batch.cause().unwrap_or_default());
        self.tell(&details);
        batches::judge_stop(&self.seen, &details)?;
        self.note_decided(&batch.batch_id);
        self.seen.note_setback(batch.members.as_deref().unwrap_or_default());
        if let Some(cure) = self.advice(&batch.batch_id, &["accept", "requeue", "abort"]).await {
            self.follow(&cure).await;
        }
        let mut patience = Patience::new();
        while self.state_of_batch(&batch.batch_id).await.settled_at.is_none() {
            patience.wait(&self.muster, BAD_ADVICE, &details).await?;
        }
        Ok(())
    }

    /// The pause stays until it stops a request. If `why` names no cure then, that request does not end.
    pub(super) async fn end_pause(&mut self, partition: &str, reason: &str) -> Verdict {
        batches::judge_stop(&self.seen, reason)?;
        self.read_requests().await?;
        let is_stopped =
            |request: &&api::requests::RequestAnswer| request.status == OperationStatus::Waiting && request.partition == partition;
        let Some(waiting) = self.seen.requests.values().rfind(is_stopped) else { return Ok(()) };
        if let Some(cure) = self.advice(&waiting.operation_id, &["resume"]).await {
            self.tell(&format!("Muster has paused `{partition}`: {reason:.100}"));
            self.command(Operator, &cure).await;
        }
        Ok(())
    }

    /// Muster would try it again by itself, but only after minutes. The fault lasts while there is such a revoke.
    pub(super) async fn retry_failed_revoke(&mut self) -> Verdict {
        let mut revokes = self.seen.requests.values().filter(|request| request.action == Action::Revoke);
        let Some(failed) = revokes.find(|request| request.status == OperationStatus::Failed).cloned() else { return Ok(()) };
        if let Some(cure) = self.advice(&failed.operation_id, &["recover"]).await {
            self.follow(&cure).await;
        }
        fault(BAD_ADVICE, format!("the revoke of {} {} is FAILED", failed.subject_id, failed.target_key))
    }
}
