//! The steps that send, decide and withdraw requests.

use std::collections::BTreeMap;

use api::proposals::ProposalAnswer;
use api::requests::RequestAnswer;
use jsonwebtoken::get_current_timestamp;

use super::Team;
use crate::histories::files::{ITEM, Place};
use crate::histories::installation::Caller;
use crate::histories::judge::lists::NONE;
use crate::histories::judge::{AMBIGUOUS, DONE, STILL_WAITS, Verdict, fault, values};
use crate::histories::seen::{Run, Wish};
use crate::histories::steps::{APPS, KEYS, Kind};

/// Leaves room for the numbers of late jobs.
const NUMBER_GAP: u64 = 1_000;

impl Team {
    /// The values for the words of a step. No earlier step has used the same text.
    pub(super) fn new_values(&self, words: &[&'static str]) -> BTreeMap<Place, Option<String>> {
        let new = |app, key| (self.place(&[app, key]), Some(format!("v{}", self.seen.now + 1)));
        match words[1] {
            "add" => [(self.place(&[words[0], ITEM]), Some(ITEM.to_owned()))].into(),
            "remove" => [(self.place(&[words[0], ITEM]), None)].into(),
            "keys" => KEYS.iter().map(|key| new(words[0], *key)).collect(),
            "files" => APPS.iter().map(|app| new(*app, "tag")).collect(),
            key => [new(words[0], key)].into(),
        }
    }

    pub(super) async fn change(&mut self, kind: Kind, words: &[&'static str]) -> Verdict {
        let values = self.new_values(words);
        let highest = self.seen.runs.iter().filter_map(Run::number).max().unwrap_or(NUMBER_GAP).next_multiple_of(NUMBER_GAP);
        let (caller, wish) = match kind {
            Kind::Hold => (Caller::Operator, Wish::Hold),
            Kind::Set => (Caller::Operator, Wish::Change { number: None }),
            Kind::Late => (Caller::Job, Wish::Change { number: Some(highest - self.seen.now - 1) }),
            Kind::Propose => (Caller::Proposer, Wish::Change { number: Some(highest + NUMBER_GAP) }),
            _ => (Caller::Job, Wish::Change { number: Some(highest + NUMBER_GAP) }),
        };
        let mut line = "set".to_owned();
        for (place, value) in &values {
            let path = self.seen.branch.path(place.file);
            if !line.contains(&path) {
                line += &format!(" {path}");
            }
            line += &match (place.key, value) {
                (ITEM, Some(_)) => format!(" hosts[+]={ITEM}"),
                (_, Some(value)) => format!(" {}={value}", place.full_key()),
                (_, None) => format!(" hosts[-]={ITEM}"),
            };
        }
        match wish {
            Wish::Change { number: Some(number) } => line += &format!(" --sequence {number}"),
            Wish::Hold => line += " --hold --reason incident",
            _ => {}
        }
        self.send(Run::new(caller, line, wish, values)).await
    }

    pub(super) async fn retry(&mut self) -> Verdict {
        let jobs = self.seen.runs.iter().rev().filter(|run| run.number().is_some());
        let Some(job) = jobs.take(1 + self.seen.runs.len() % 3).last().cloned() else { return Ok(()) };
        self.send(Run::new(job.caller, job.line, job.wish, job.values)).await
    }

    pub(super) async fn promote(&mut self) -> Verdict {
        let values = self.new_values(&["shop", "tag"]);
        let Some((place, Some(tag))) = values.first_key_value() else { panic!("a new tag") };
        let mut files = self.seen.branch.files().clone();
        if !files.has(place.file) {
            return Ok(());
        }
        let service = files.stem(place.file);
        files.0.insert(format!("apps/staging/{service}.yaml"), format!("image:\n  name: registry/shop\n  tag: {tag}\n"));
        self.commit(files).await;
        self.muster.read_branch().await?;

        let line = format!("promote {service} --from staging --to prod --yes");
        self.send(Run::new(Caller::Operator, line, Wish::Change { number: None }, values)).await
    }

    pub(super) async fn roll_back(&mut self, place: Place) -> Verdict {
        let line = format!("rollback {} {} --yes --reason incident", self.seen.branch.path(place.file), place.full_key());
        let sent = self.seen.runs.len();
        self.send(Run::new(Caller::Operator, line.clone(), Wish::Rollback, BTreeMap::new())).await?;
        if self.seen.runs.get(sent).and_then(|run| run.exit).is_some_and(|(code, _)| code == AMBIGUOUS) {
            self.choose_reading(place, &line).await?;
        }
        match self.seen.runs[sent..].iter().flat_map(Run::places).find(|own| *own != place) {
            Some(other) => fault("a rollback switches to another key", other),
            None => Ok(()),
        }
    }

    /// The operator takes one of the two values that the refusal of a rollback names.
    async fn choose_reading(&mut self, place: Place, line: &str) -> Verdict {
        if !self.seen.branch.was_edited_by_hand(place, 0) && !self.seen.branch.has_lacked(place.file, 0) {
            return fault("a rollback has two readings without a commit by hand", line);
        }
        let refusal = self.muster.command(Caller::Operator, &format!("{line} --dry-run")).await.err;
        let commands = refusal.lines().filter(|text| text.contains("muster rollback"));
        let mut values = commands.filter_map(|text| text.split_once("--to ")?.1.split_whitespace().next());
        // A settlement can have ended the doubt meanwhile.
        let Some(value) = values.nth(self.seen.runs.len() % 2) else { return Ok(()) };
        self.send(Run::new(Caller::Operator, format!("{line} --to {value}"), Wish::Rollback, BTreeMap::new())).await
    }

    /// If Muster answers that there is no hold, that must stay true as well.
    pub(super) async fn release(&mut self) -> Verdict {
        let is_held = |run: &Run| run.is_hold() && run.lifted.is_none();
        let Some(place) = self.seen.accepted().filter(|run| is_held(run)).flat_map(Run::places).next() else { return Ok(()) };
        let mut paths = vec![self.seen.branch.path(place.file)];
        if self.seen.branch.has_moved(place.file, 0) {
            // A hold that has landed moves with its file. One that waits keeps the old path until its round.
            self.muster.read_branch().await?;
            paths = place.file.paths().into();
        }
        for path in &paths {
            self.command(Caller::Operator, &format!("release {path} {} --reason repaired", place.full_key())).await;
        }
        self.lift(|run| run.is_hold() && run.values.contains_key(&place));
        Ok(())
    }

    pub(super) fn lift(&mut self, is_meant: impl Fn(&Run) -> bool) {
        let now = self.seen.tick();
        self.seen.runs.iter_mut().filter(|run| run.lifted.is_none() && is_meant(run)).for_each(|run| run.lifted = Some(now));
    }

    pub(super) async fn grant(&mut self, caller: Caller, words: &[&'static str]) -> Verdict {
        let access = self.place(words);
        let [_, person, role, end] = *words else { panic!("a grant has four words") };
        let option = match end {
            "for" => " --for 8h",
            "until" => " --until 30d",
            "never" => " --until never",
            _ => "",
        };
        let line = format!("grant {person} {} --role {role}{option}", self.seen.branch.target(access.file));
        self.send(Run::new(caller, line, Wish::Grant { end }, [(access, Some(role.to_owned()))].into())).await
    }

    pub(super) async fn revoke(&mut self, access: Place) -> Verdict {
        let line = format!("revoke {} {}", access.key, self.seen.branch.target(access.file));
        self.send(Run::new(Caller::Operator, line, Wish::Revoke, [(access, None)].into())).await
    }

    /// The command reads the state once. Later looks continue its wait with `muster watch`.
    async fn send(&mut self, mut run: Run) -> Verdict {
        run.sent = self.seen.tick();
        let done = self.muster.command(run.caller, &format!("{} --wait --timeout 0 --key run-{}", run.line, run.sent)).await;
        self.act(&format!("muster {}: {}", run.line, super::result_of(&done)));
        self.last_sent_s = get_current_timestamp();
        run.proposal = printed_id(&done.out, "Proposal ");
        run.request = printed_id(&done.out, "Request ");
        // For an access that already is as wanted, or will be, the command names the earlier request.
        if run.id().is_some_and(|id| self.seen.requests.contains_key(id) || self.seen.accepted().any(|other| other.id() == Some(id))) {
            return Ok(());
        }
        self.read_choices(&mut run).await?;
        if run.wish == Wish::Revoke && run.id().is_some() {
            self.lift(|other| other.is_grant() && other.meets(&run));
        } else if run.wish == Wish::Revoke && done.code == Some(DONE) {
            // Without an access, a revoke only ends the proposal of a grant.
            let entries: Vec<Place> = run.places().flat_map(|access| self.seen.entries_of(access)).collect();
            self.lift(|other| other.is_grant() && other.lacks_approval() && other.places().any(|own| entries.contains(&own)));
        }
        self.seen.runs.push(run.clone());
        if run.id().is_none() {
            let index = self.seen.runs.len() - 1;
            self.read_requests().await?;
            return self.end_run(index, done.code.expect("an exit code"));
        }
        if self.seen.accepted().any(|other| other.waits() && other.lacks_approval() && other.meets(&run)) {
            self.look_at_runs().await?;
        }
        values::judge_acceptance(&self.seen, &run)
    }

    /// Muster chooses the values of a rollback, and one name of a person who has two.
    async fn read_choices(&self, run: &mut Run) -> Verdict {
        let Some(id) = &run.request else { return Ok(()) };
        let access = run.places().find(|place| self.seen.names_of(place.key).len() > 1);
        if run.wish != Wish::Rollback && access.is_none() {
            return Ok(());
        }
        let request: RequestAnswer = self.muster.read(&format!("/requests/{id}")).await;
        if let Some(access) = access {
            let chosen = Place::of_access(&request.subject_id, &request.target_key);
            let Some(chosen) = chosen.filter(|chosen| self.seen.entries_of(access).contains(chosen)) else {
                return fault("a request names another access", &run.line);
            };
            run.values = [(chosen, run.values[&access].clone())].into();
        }
        for value in request.values {
            let place =
                Place::all().find(|place| place.file.paths().contains(&value.path) && place.full_key() == value.key).expect("a known key");
            run.values.insert(place, value.new.filter(|new| new != NONE));
        }
        Ok(())
    }

    /// The owner decides the oldest proposal that was open at the last look.
    pub(super) async fn decide(&mut self, kind: Kind) -> Verdict {
        let Some(index) = self.seen.runs.iter().position(|run| run.waits() && run.lacks_approval()) else { return Ok(()) };
        let mut run = self.seen.runs[index].clone();
        let id = run.proposal.clone().expect("a proposal");
        if kind == Kind::Deny {
            self.command(Caller::Owner, &format!("deny {id} --yes")).await;
            run.had_setback = true;
        } else {
            self.command(Caller::Owner, &format!("approve {id} --yes")).await;
            run.request = self.muster.read::<ProposalAnswer>(&format!("/proposals/{id}")).await.operation_id;
            self.read_choices(&mut run).await?;
        }
        self.seen.runs[index] = run;
        self.look_at_runs().await
    }

    /// Its author withdraws one of the two newest changes or grants that wait.
    pub(super) async fn withdraw(&mut self) -> Verdict {
        let waiting = self.seen.runs.iter().enumerate().rev().filter(|(_, run)| run.waits() && run.wish != Wish::Revoke);
        let Some((index, run)) = waiting.take(1 + self.seen.runs.len() % 2).last() else { return Ok(()) };
        let line = format!("withdraw {} --timeout 0", run.id().expect("an id"));
        let (code, _) = self.command(run.caller, &line).await;
        let run = &mut self.seen.runs[index];
        // Muster also stores a withdrawal that then loses against the merge.
        let is_stored = match &run.request {
            Some(id) => self.muster.read::<RequestAnswer>(&format!("/requests/{id}")).await.withdraw_requested,
            None => false,
        };
        run.is_withdrawn |= is_stored || matches!(code, DONE | STILL_WAITS);
        run.had_setback |= run.is_withdrawn;
        Ok(())
    }
}

/// Reads `Request ID: …` or `Proposal ID: …`.
fn printed_id(output: &str, kind: &str) -> Option<String> {
    output.lines().find_map(|line| line.strip_prefix(kind))?.split([':', ' ']).next().map(str::to_owned)
}
