//! The team, which performs the steps of one history.
//!
//! Sweeps, rounds and settlements run by themselves, and race with the steps. But the branch moves only within a step, because a step
//! that lets a pipeline pass waits for the result. So the judge knows the order of all commands and commits on any machine.

mod commits;
mod looks;
mod moves;
mod operators;
mod pipelines;
mod requests;
mod troubles;

use std::collections::{BTreeMap, BTreeSet};

use jsonwebtoken::get_current_timestamp;

use super::branch::Branch;
use super::files::{File, Files, Place};
use super::forge::Forge;
use super::installation::{Caller, Installation, RULES};
use super::judge::{Verdict, fault};
use super::polling::Lists;
use super::seen::{Batch, Seen};
use super::steps::{Kind, Step};
use crate::running::Done;

pub struct Team {
    muster: Installation,
    forge: Forge,
    seen: Seen,
    lists: Lists,
    /// By id: the batches whose pipelines ran at the last look.
    open: BTreeMap<String, Batch>,
    /// The batches whose merge requests the team has merged, failed or closed.
    decided: BTreeSet<String>,
    /// The merge commit of each batch.
    merges: BTreeMap<String, String>,
    /// The last batch whose merge request a person has closed.
    closed_batch: Option<Batch>,
    has_active_batch: bool,
    is_paused: bool,
    /// Muster says that the pipeline fails for everybody.
    has_outage: bool,
    is_frozen: bool,
    /// When Muster last accepted a request, in the whole seconds of Git.
    last_sent_s: u64,
    /// What has happened, in plain words. A step that finds nothing to act on adds no line.
    pub diary: Vec<String>,
    actions: usize,
}

impl Team {
    pub async fn new() -> Self {
        let mut forge = Forge::start().await;
        let mut files = Files::first();
        files.0.insert(model::rules::FILE.to_owned(), RULES.to_owned());
        let commit = forge.git.commit(&[&forge.head()], &files, "Add the first files", get_current_timestamp()).await;
        forge.push(&commit).await;
        let muster = Installation::start(&forge).await;
        forge.send_webhooks_to(Some(&muster.server.url)).await;
        Self {
            muster,
            forge,
            seen: Seen::new(Branch::new(commit, files)),
            lists: Lists::new(),
            open: BTreeMap::new(),
            decided: BTreeSet::new(),
            merges: BTreeMap::new(),
            closed_batch: None,
            has_active_batch: false,
            is_paused: false,
            has_outage: false,
            is_frozen: false,
            last_sent_s: 0,
            diary: Vec::new(),
            actions: 0,
        }
    }

    pub fn has_open_batch(&self) -> bool {
        !self.open.is_empty()
    }

    /// Returns whether the step has found something to act on.
    pub async fn play(&mut self, step: &Step) -> Verdict<bool> {
        let actions = self.actions;
        self.diary.push(step.to_string());
        let lines = self.diary.len();
        self.perform(step).await?;
        if self.diary.len() == lines {
            self.diary.pop();
        }
        let is_defect = |line: &String| line.contains("alarm") && (line.contains("panicked") || line.contains("corruption"));
        match self.muster.server.new_lines().into_iter().find(is_defect) {
            Some(line) => fault("the server reports a defect", line),
            None => Ok(self.actions > actions),
        }
    }

    async fn perform(&mut self, Step { kind, words }: &Step) -> Verdict {
        match kind {
            Kind::Deploy | Kind::Late | Kind::Set | Kind::Propose | Kind::Hold => self.change(*kind, words).await?,
            Kind::Retry => self.retry().await?,
            Kind::Promote => self.promote().await?,
            Kind::Rollback => self.roll_back(self.place(words)).await?,
            Kind::Release => self.release().await?,
            Kind::Get => self.get(self.place(words)).await?,
            Kind::Grant => self.grant(Caller::Operator, words).await?,
            Kind::Ask => self.grant(Caller::Proposer, words).await?,
            Kind::Revoke => self.revoke(self.place(words)).await?,
            Kind::Approve | Kind::Deny => self.decide(*kind).await?,
            Kind::Withdraw => self.withdraw().await?,
            Kind::Expire => self.expire().await?,
            Kind::Offboard => self.offboard(words[0]).await?,
            Kind::Unlock => self.unlock().await,
            Kind::Link => self.link().await,
            Kind::Adopt => self.adopt().await?,
            Kind::Commit => self.commit_values(self.new_values(words)).await,
            Kind::Burst => self.push_many().await,
            Kind::Side => self.merge_side_branch(self.new_values(words)).await,
            Kind::Revert => self.revert(self.place(words)).await,
            Kind::Entry => self.edit_entry(self.place(words), Some(words[2]).filter(|role| *role != "none")).await?,
            Kind::Undo => self.undo().await,
            Kind::Copy => self.copy().await?,
            Kind::Move => self.move_file(File { name: words[0] }).await,
            Kind::Replace => self.replace_service(File { name: words[0] }).await?,
            Kind::Return => self.move_and_return(File { name: words[0] }).await?,
            Kind::Swap => self.swap(File { name: words[0] }, words[1] == "chain").await?,
            Kind::Delete => self.delete(File { name: words[0] }).await,
            Kind::Restore => self.restore().await,
            Kind::Break => self.break_file(File { name: words[0] }).await?,
            Kind::Force => self.force_push().await,
            Kind::Open => drop(self.open_batch().await?),
            Kind::Pass | Kind::Rush | Kind::Fail | Kind::Merge | Kind::Close => self.end_batch(*kind).await?,
            Kind::Outage => self.break_ci().await?,
            Kind::Reopen => self.reopen().await?,
            Kind::Shut => self.set_closed(File { name: words[0] }, true).await?,
            Kind::Unshut => self.open_target().await?,
            Kind::Pause => self.pause().await,
            Kind::Freeze => self.set_frozen(true).await,
            Kind::Resume => self.resume().await,
            Kind::Split => self.split().await,
            Kind::Mute => self.mute().await,
            Kind::Trouble => self.disturb_forge(words[0]),
            Kind::Setting => self.change_setting(words[0]),
            Kind::Kill => self.kill().await,
            Kind::Rest => self.rest().await?,
        }
        Ok(())
    }

    /// The key or the entry that the first two words of a step name.
    fn place(&self, words: &[&'static str]) -> Place {
        Place { file: File { name: words[0] }, key: words[1] }
    }

    /// Notes what the team sees.
    fn tell(&mut self, text: &str) {
        self.diary.push(format!("    {text}"));
    }

    /// Notes what the team does.
    fn act(&mut self, text: &str) {
        self.actions += 1;
        self.tell(text);
    }

    async fn command(&mut self, caller: Caller, line: &str) -> (i32, Done) {
        let done = self.muster.command(caller, line).await;
        self.act(&format!("muster {line}: {}", result_of(&done)));
        (done.code.expect("no signal ends the command"), done)
    }
}

/// The exit code, and the beginning of an error.
fn result_of(done: &Done) -> String {
    let code = done.code.expect("no signal ends the command");
    if code == super::judge::STILL_WAITS {
        return "waits".to_owned();
    }
    let error = done.err.split_once("muster: ").map(|(_, error)| format!(" ({:.220})", error.trim().replace('\n', " ")));
    format!("exit {code}{}", error.unwrap_or_default())
}
