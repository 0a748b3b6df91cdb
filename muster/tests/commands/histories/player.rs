//! Performs the steps of a history.

use std::collections::BTreeSet;

use serde_json::json;

use super::installation::{Installation, OWNER, name_of};
use super::pairs::{Kind, KindsByPlace, note};
use super::promises::{self, Verdict};
use super::seen::{Run, Seen};
use super::steps::{Author, Change, FILES, FileIndex, Rollback, Step};

/// Far more rounds than the waiting changes of a history need.
const LAST_ROUNDS: usize = 30;

pub struct Player {
    pub muster: Installation,
    pub seen: Seen,
    pub kinds: KindsByPlace,
    /// The steps and their results, in plain words.
    pub story: Vec<String>,
    pub steps: usize,
}

impl Player {
    pub async fn new() -> Self {
        Self { muster: Installation::new().await, seen: Seen::new(), kinds: KindsByPlace::default(), story: Vec::new(), steps: 0 }
    }

    pub fn tell(&mut self, result: &str) {
        self.story.push(format!("       {result}"));
    }

    /// Performs one step, and judges what the callers see afterwards. A step without an object does nothing.
    pub async fn play(&mut self, step: &Step) -> Verdict {
        self.steps += 1;
        self.story.push(format!("{:3}. {step}", self.steps));
        match step {
            Step::Send(change) => return self.send(change).await,
            Step::RollBack(change) => return self.roll_back(change).await,
            Step::Round => return self.round().await,
            Step::Push(change) => self.push(change).await,
            Step::Release(place) => self.release(*place).await,
            Step::Approve(change) => self.decide(change, Kind::Approve).await,
            Step::Deny(change) => self.decide(change, Kind::Deny).await,
            Step::Withdraw(change) => self.withdraw(change).await,
            Step::Fail(place) => self.fail(*place).await,
            Step::Split(place) => self.split(*place).await,
            Step::Freeze(place) => {
                note(&mut self.kinds, Kind::Freeze, &self.seen.neighbours(*place));
                self.muster.freeze(&self.seen.partitions[*place]).await;
                self.seen.frozen.insert(self.seen.partitions[*place].clone());
            }
            Step::Unfreeze(place) => {
                self.muster.must_order("set_partition", &self.seen.partitions[*place], json!({ "freeze_windows": null })).await;
                self.seen.frozen.remove(&self.seen.partitions[*place]);
            }
            Step::Pause(place) => {
                note(&mut self.kinds, Kind::Pause, &self.seen.neighbours(*place));
                self.muster.must_order("pause", &self.seen.partitions[*place], json!({})).await;
                self.seen.paused.insert(self.seen.partitions[*place].clone());
            }
            Step::Resume(place) => {
                self.muster.must_order("resume", &self.seen.partitions[*place], json!({})).await;
                self.seen.paused.remove(&self.seen.partitions[*place]);
            }
            Step::Restart => {
                note(&mut self.kinds, Kind::Restart, &Vec::from_iter(0..FILES.len()));
                self.muster.restart().await;
            }
            Step::Pass | Step::PassUnnoticed => {
                self.muster.pass_pipelines().await;
                if matches!(step, Step::Pass) {
                    self.muster.settle().await;
                }
                self.look_at_branch()?;
            }
            Step::Sweep => self.muster.sweep().await,
            Step::TwoHours => self.muster.let_two_hours_pass().await,
        }
        // Each look starts a process for each waiting job. If one of these steps ends a job, the next look finds that.
        if matches!(step, Step::Push(_) | Step::Freeze(_) | Step::Unfreeze(_) | Step::Pause(_) | Step::Resume(_) | Step::TwoHours) {
            return Ok(());
        }
        self.look_at_runs().await
    }

    /// Removes all obstacles, and lets everything land that still can.
    pub async fn finish(&mut self) -> Verdict {
        for place in 0..FILES.len() {
            if self.seen.is_paused(place) {
                self.play(&Step::Resume(place)).await?;
            }
            if self.seen.is_frozen(place) {
                self.play(&Step::Unfreeze(place)).await?;
            }
        }
        self.land_all().await?;
        for step in [Step::TwoHours, Step::Sweep, Step::Round] {
            self.play(&step).await?;
        }
        self.land_all().await?;
        promises::judge_end(&self.seen)?;
        self.muster.assert_invariants().await;
        Ok(())
    }

    async fn land_all(&mut self) -> Verdict {
        for _ in 0..LAST_ROUNDS {
            if self.seen.tested.is_empty() && !self.seen.runs.iter().any(Run::waits) {
                break;
            }
            if let Some(open) = self.seen.runs.iter().find(|run| run.id.is_some() && run.waits() && run.needs_approval()) {
                self.play(&Step::Approve(open.change.clone())).await?;
            }
            self.play(&Step::Round).await?;
            self.play(&Step::Pass).await?;
        }
        Ok(())
    }

    fn kind_of(&self, change: &Change) -> Kind {
        let mut earlier = self.seen.runs.iter().map(|run| &run.change);
        match change.author {
            _ if earlier.clone().any(|other| other == change) => Kind::RepeatedJob,
            Author::Job if change.places.len() > 1 => Kind::SeveralFiles,
            Author::Job if earlier.any(|other| other.meets(change) && other.number > change.number) => Kind::LateJob,
            Author::Job => Kind::Job,
            Author::Person => Kind::Set,
            Author::Proposer => Kind::Propose,
            Author::OnCall => Kind::Hold,
            Author::Committer => Kind::Push,
        }
    }

    async fn send(&mut self, change: &Change) -> Verdict {
        let kind = self.kind_of(change);
        note(&mut self.kinds, kind, &change.places);
        let started = self.seen.tick();
        let index = self.seen.runs.len();
        let change = change.clone();
        self.seen.runs.push(Run { change, started, id: None, exit: None, is_decided: false, is_approved: false, is_withdrawn: false });
        self.look_at_run(index).await?;
        self.look_at_runs_before(index).await?;
        if self.seen.runs[index].id.is_none() {
            return Ok(());
        }
        if kind == Kind::Hold {
            self.round().await?;
        }
        promises::judge_acceptance(&self.seen, &self.seen.runs[index])
    }

    async fn roll_back(&mut self, change: &Change) -> Verdict {
        let place = change.places[0];
        let shown = self.muster.command(name_of(Author::OnCall), &format!("rollback {} tag --dry-run", FILES[place])).await;
        let Some((from, to)) = shown.out.trim().split_once(" tag ").and_then(|(_, arrow)| arrow.split_once(" → ")) else {
            assert_eq!(shown.code, Some(4), "{shown:?}");
            self.tell("Muster knows no earlier value, so the person sets one");
            return self.send(change).await;
        };
        self.tell(&format!("Muster shows {from} → {to}"));
        promises::judge_rollback(&self.seen, place, to)?;
        let rollback = Some(Rollback { from: from.to_owned(), to: to.to_owned() });
        self.send(&Change { rollback, ..change.clone() }).await
    }

    async fn round(&mut self) -> Verdict {
        let hold_waits = self.seen.runs.iter().any(|run| run.change.is_hold() && run.waits());
        for partition in BTreeSet::from_iter(&self.seen.partitions) {
            self.muster.round(partition).await;
            // A hold may first end the running batch. That causes a webhook and another round.
            if hold_waits {
                self.muster.settle().await;
                self.muster.round(partition).await;
            }
        }
        self.look_at_runs().await?;
        promises::judge_round(&self.seen)
    }

    async fn push(&mut self, change: &Change) {
        note(&mut self.kinds, Kind::Push, &change.places);
        self.muster.push(change.places[0], &change.value).await;
        self.seen.note_birth(change);
        self.seen.landed[change.places[0]].push(change.clone());
    }

    /// Runs a command that does not wait, and returns whether it has succeeded.
    async fn succeeds(&mut self, caller: &str, line: &str) -> bool {
        let done = self.muster.command(caller, line).await;
        if done.code != Some(0) {
            self.tell(&format!("refused: {}", done.err.trim().replace('\n', " ")));
        }
        assert!(matches!(done.code, Some(0..=4 | 7 | 8)), "{line}: {done:?}");
        done.code == Some(0)
    }

    /// If Muster answers that there is no hold, that must stay true as well.
    async fn release(&mut self, place: FileIndex) {
        note(&mut self.kinds, Kind::Release, &[place]);
        self.succeeds(name_of(Author::OnCall), &format!("release {} tag --reason repaired", FILES[place])).await;
        let now = self.seen.tick();
        self.seen.releases.push((now, place));
    }

    /// The index and the id of the newest run of this change that Muster has accepted.
    fn accepted_run(&self, change: &Change) -> Option<(usize, String)> {
        let runs = self.seen.runs.iter().enumerate().rev();
        runs.filter(|(_, run)| run.change == *change).find_map(|(index, run)| Some((index, run.id.clone()?)))
    }

    async fn decide(&mut self, change: &Change, kind: Kind) {
        let Some((index, id)) = self.accepted_run(change) else { return };
        note(&mut self.kinds, kind, &change.places);
        self.seen.runs[index].is_decided = true;
        if kind == Kind::Deny {
            if self.succeeds(OWNER, &format!("deny {id} --yes")).await {
                self.seen.note_setback(&change.value);
            }
        } else if self.succeeds(OWNER, &format!("approve {id} --yes")).await {
            self.seen.runs[index].is_approved = true;
            self.muster.follow_admission(&self.seen.partitions[change.places[0]]).await;
        }
    }

    async fn withdraw(&mut self, change: &Change) {
        let Some((index, id)) = self.accepted_run(change) else { return };
        note(&mut self.kinds, Kind::Withdraw, &change.places);
        // With exit 6, the withdrawal is stored, and the batch has not given way yet.
        if matches!(self.muster.command(name_of(change.author), &format!("withdraw {id} --timeout 1s")).await.code, Some(0 | 6)) {
            self.seen.note_setback(&change.value);
            self.seen.runs[index].is_withdrawn |= !self.seen.is_tested(change);
        }
    }

    async fn fail(&mut self, place: FileIndex) {
        let Some(pipeline) = self.seen.tested.iter().find(|one| one.place == place).map(|one| one.pipeline) else { return };
        for tested in self.seen.tested.clone().into_iter().filter(|one| one.pipeline == pipeline) {
            note(&mut self.kinds, Kind::Fail, &[tested.place]);
            self.seen.note_setback(&tested.value);
        }
        self.muster.fail_pipeline(pipeline);
        self.muster.settle().await;
    }

    /// Moves the folder of the place out of `default`. Out of another partition, it moves only the file.
    async fn split(&mut self, place: FileIndex) {
        let from = self.seen.partitions[place].clone();
        let name = format!("part-{}", self.steps);
        let path = if from == "default" { FILES[place].rsplit_once('/').expect("a folder").0 } else { FILES[place] };
        let moved: Vec<FileIndex> = (0..FILES.len()).filter(|other| FILES[*other].starts_with(path)).collect();
        note(&mut self.kinds, Kind::Split, &moved);
        let answer = self.muster.order("split_partition", &name, json!({ "from": from, "folders": [path] })).await;
        if answer["outcome"] != "done" {
            assert!(answer["problems"].is_null(), "{answer}");
            return self.tell(&format!("refused: {}", answer["reason"]));
        }
        self.tell(&format!("{path} has its own partition"));
        for stopped in [&mut self.seen.paused, &mut self.seen.frozen] {
            if stopped.contains(&from) {
                stopped.insert(name.clone());
            }
        }
        for place in moved {
            self.seen.partitions[place].clone_from(&name);
        }
    }
}
