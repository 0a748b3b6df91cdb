//! Updates a merge request after changes of its branches (pushes, deletions, merges made elsewhere) and advances its check.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use anyhow::Result;
use time::OffsetDateTime;

use super::{
    app::App,
    knobs::take,
    merge_request::{Check, MergeRequest, MrState, Person},
    pipeline::{Pipeline, PipelinePlan, RunsOn, Status},
    settings::MergeMethod,
    webhook::Action,
};

/// When a refresh advances the check of a merge request by one step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Advance {
    Now,
    IfDue,
}

impl App {
    /// Reads the branches of an open merge request, and advances its check. The caller holds the gate.
    pub async fn refresh(&self, iid: u64, advance: Advance) -> Result<()> {
        match self.open_merge_request(iid) {
            Some(seen) => self.refresh_against(seen, &self.repo.branches().await?, advance).await,
            None => Ok(()),
        }
    }

    /// Reads the branches of all open merge requests, and advances each check if its step is due. The caller holds the gate.
    pub async fn refresh_all(&self) -> Result<()> {
        let heads = self.repo.branches().await?;
        let open: Vec<u64> = self.world().merge_requests.keys().copied().collect();
        for iid in open {
            if let Some(seen) = self.open_merge_request(iid) {
                self.refresh_against(seen, &heads, Advance::IfDue).await?;
            }
        }
        Ok(())
    }

    async fn refresh_against(&self, seen: MergeRequest, heads: &BTreeMap<String, String>, advance: Advance) -> Result<()> {
        let iid = seen.iid;
        let source = heads.get(&seen.source_branch).cloned();
        let target = heads.get(&seen.target_branch).unwrap_or(&seen.target_head).clone();
        let moved = source.as_ref().filter(|head| **head != seen.head);
        if let Some(head) = moved {
            self.pushed(&seen, head).await?;
        }
        let head = source.clone().unwrap_or_else(|| seen.head.clone());
        if target != seen.target_head && self.landed(&seen, &head, &target).await? {
            return Ok(());
        }
        {
            let mut world = self.world();
            let keeps_armed = world.knobs.project.merge_method == MergeMethod::Merge;
            let Some(found) = world.merge_requests.get_mut(&iid) else { return Ok(()) };
            let is_deleted_by_push = source.is_none() && !found.source_missing;
            found.source_missing = source.is_none();
            if is_deleted_by_push && found.state == MrState::Opened {
                let by = Person::named("someone");
                found.close(&by);
                self.announce(&mut world, iid, Action::Close, &by);
                return Ok(());
            }
            if found.target_head != target && !keeps_armed {
                found.auto_merge = None;
            }
            found.target_head.clone_from(&target);
            if matches!(&found.check, Check::Done { target: against, .. } if *against != target) {
                found.recheck();
            }
        }
        self.step_check(iid, &head, &target, advance).await?;
        self.start_pipeline_if_due(iid).await
    }

    fn open_merge_request(&self, iid: u64) -> Option<MergeRequest> {
        self.world().merge_requests.get(&iid).filter(|found| found.state == MrState::Opened).cloned()
    }

    /// After a push to the source branch: new head, new pipeline, auto-merge cancelled.
    async fn pushed(&self, seen: &MergeRequest, head: &str) -> Result<()> {
        self.repo.force_ref(&format!("refs/merge-requests/{}/head", seen.iid), head).await?;
        let mut world = self.world();
        let appears = Duration::from_millis(world.knobs.pipeline_appears_ms);
        let open = world.merge_requests.get_mut(&seen.iid).filter(|found| found.state == MrState::Opened);
        if let Some(found) = open {
            head.clone_into(&mut found.head);
            found.auto_merge = None;
            found.updated_at = OffsetDateTime::now_utc();
            found.recheck();
            if found.check != Check::Preparing {
                found.pipeline_due = Some(Instant::now() + appears);
            }
        }
        self.announce(&mut world, seen.iid, Action::Push { old: seen.head.clone() }, &Person::named("someone"));
        Ok(())
    }

    /// A merge request whose commits reached the target in another way (a merge pushed by hand) counts as merged.
    async fn landed(&self, seen: &MergeRequest, head: &str, target: &str) -> Result<bool> {
        let was_there = self.repo.is_ancestor(head, &seen.target_head).await?;
        if was_there || !self.repo.is_ancestor(head, target).await? {
            return Ok(false);
        }
        let mut world = self.world();
        let by = Person::named("someone");
        // If a close came first, it wins: only open merge requests are marked.
        let open = world.merge_requests.get_mut(&seen.iid).filter(|found| found.state == MrState::Opened);
        let Some(found) = open else { return Ok(true) };
        found.state = MrState::Merged;
        found.merged = Some((OffsetDateTime::now_utc(), by.clone()));
        found.merge_commit_sha = Some(target.to_owned());
        found.auto_merge = None;
        target.clone_into(&mut found.target_head);
        self.announce(&mut world, seen.iid, Action::Merge, &by);
        Ok(true)
    }

    async fn step_check(&self, iid: u64, head: &str, target: &str, advance: Advance) -> Result<()> {
        let (check, due) = {
            let world = self.world();
            let step = Duration::from_millis(world.knobs.check_step_ms);
            let Some(found) = world.merge_requests.get(&iid) else { return Ok(()) };
            (found.check.clone(), advance == Advance::Now || found.check_at + step <= Instant::now())
        };
        if !due {
            return Ok(());
        }
        let next = match check {
            Check::Preparing => Check::Unchecked,
            Check::Unchecked => Check::Checking,
            Check::Checking => {
                let conflict = self.repo.merged_tree(target, head).await?.is_none();
                let behind = !self.repo.is_ancestor(target, head).await?;
                Check::Done { target: target.to_owned(), conflict, behind }
            }
            Check::Done { .. } => return Ok(()),
        };
        let diff = if next == Check::Checking { None } else { Some(self.diff(target, head).await?) };
        let mut world = self.world();
        let appears = Duration::from_millis(world.knobs.pipeline_appears_ms);
        let mut opened_by = None;
        if let Some(found) = world.merge_requests.get_mut(&iid) {
            if let Some((base, changed)) = diff {
                found.base = base;
                found.changed_files = Some(changed);
            }
            if found.check == Check::Preparing {
                found.prepared_at = Some(OffsetDateTime::now_utc());
                found.pipeline_due = Some(Instant::now() + appears);
                opened_by = Some(found.author.clone());
            }
            found.check = next;
            found.check_at = Instant::now();
        }
        if let Some(author) = opened_by {
            self.announce(&mut world, iid, Action::Open, &author);
        }
        self.wake.notify_one();
        Ok(())
    }

    /// Merge base, and the number of files that differ from it.
    async fn diff(&self, target: &str, head: &str) -> Result<(Option<String>, usize)> {
        let base = self.repo.merge_base(&[target, head]).await?;
        Ok((base, self.repo.changed_paths(target, head).await?.len()))
    }

    async fn start_pipeline_if_due(&self, iid: u64) -> Result<()> {
        let due = self.open_merge_request(iid).filter(|found| found.pipeline_due.is_some_and(|at| at <= Instant::now()));
        if let Some(seen) = due { self.start_pipeline(&seen).await } else { Ok(()) }
    }

    /// Starts a pipeline for the head of a merge request, according to the plan.
    pub async fn start_pipeline(&self, seen: &MergeRequest) -> Result<()> {
        let plan = {
            let mut world = self.world();
            if let Some(found) = world.merge_requests.get_mut(&seen.iid) {
                found.pipeline_due = None;
            }
            world.plan.clone()
        };
        let is_planned_skip = plan == PipelinePlan::Skip;
        let mut log = None;
        let verdict = match plan {
            PipelinePlan::None => return Ok(()),
            PipelinePlan::Hang | PipelinePlan::Skip => None,
            PipelinePlan::Pass { after } => Some((Status::Success, after)),
            PipelinePlan::Fail { after } => Some((Status::Failed, after)),
            PipelinePlan::FailIfPath { substring, after } => Some((
                verdict(self.repo.changed_paths(&seen.target_head, &seen.head).await?.iter().any(|path| path.contains(&substring))),
                after,
            )),
            PipelinePlan::FailIfContent { substring, after } => {
                Some((verdict(self.repo.adds_content(&seen.target_head, &seen.head, &substring).await?), after))
            }
            PipelinePlan::CheckFiles { after } => {
                let (problems, longer) = self.check_files(seen).await?;
                Some((verdict(!log.insert(problems).is_empty()), after + longer))
            }
        };
        let message = self.repo.text(&["log", "-1", "--format=%B", &seen.head]).await?.to_lowercase();
        let skipped = is_planned_skip || message.contains("[skip ci]") || message.contains("[ci skip]");
        let mut world = self.world();
        let id = world.next_pipeline_id();
        let mut pipeline = Pipeline::new(id, RunsOn::MergeRequest(seen.iid), seen.head.clone(), verdict);
        pipeline.log = log;
        pipeline.of_branch = world.knobs.branch_pipelines.then(|| seen.source_branch.clone());
        if take(&mut world.knobs.flaky_pipelines) {
            pipeline.is_flaky = true;
            pipeline.verdict = pipeline.verdict.map(|(_, after)| (Status::Failed, after));
        }
        if skipped {
            pipeline.enter(Status::Skipped);
        } else if world.knobs.child_pipelines {
            let child = pipeline.trigger_child();
            world.pipelines.insert(child.id, child);
        }
        world.pipelines.insert(id, pipeline);
        self.announce_pipeline(&mut world, id);
        self.wake.notify_one();
        Ok(())
    }

    /// One line for each changed file that has a problem, and the additional time of the checks.
    async fn check_files(&self, seen: &MergeRequest) -> Result<(String, Duration)> {
        /// With this first line in a file, a visitor of the demo has time to see its batch.
        const SLOW: &[u8] = b"# Its tests take five seconds.";
        let mut longer = Duration::ZERO;
        let mut problems = Vec::new();
        for path in self.repo.changed_paths(&seen.target_head, &seen.head).await? {
            // A deleted file has no content.
            let content = self.repo.attempt(&["cat-file", "blob", &format!("{}:{path}", seen.head)], b"", &[]).await?;
            if content.stdout.starts_with(SLOW) {
                longer = Duration::from_secs(5);
            }
            if content.status.success() {
                problems.extend(crate::gitea::check(&path, &content.stdout).err().map(|problem| format!("{path}: {problem:#}")));
            }
        }
        Ok((problems.join("\n"), longer))
    }

    /// Whether the pipeline of a slow train has not passed yet. It starts that pipeline, which becomes the head pipeline.
    pub fn waits_on_train(&self, iid: u64) -> bool {
        let mut world = self.world();
        if !world.knobs.project.merge_trains || !world.knobs.slow_trains {
            return false;
        }
        let Some(found) = world.merge_requests.get(&iid) else { return false };
        if let Some(pipeline) = world.head_pipeline(found).filter(|pipeline| pipeline.runs_on == RunsOn::Train(iid)) {
            return pipeline.status != Status::Success;
        }

        let id = world.next_pipeline_id();
        let pipeline = Pipeline::new(id, RunsOn::Train(iid), found.head.clone(), None);
        world.pipelines.insert(id, pipeline);
        self.enter(&mut world, id, Status::Running);
        true
    }

    /// Drops a merge request from its merge train: the train's pipeline fails, and auto-merge is cancelled.
    pub fn drop_from_train(&self, iid: u64) {
        let mut world = self.world();
        let id = world.next_pipeline_id();
        let Some(found) = world.merge_requests.get_mut(&iid) else { return };
        found.auto_merge = None;
        let pipeline = Pipeline::new(id, RunsOn::Train(iid), found.head.clone(), None);
        world.pipelines.insert(id, pipeline);
        self.enter(&mut world, id, Status::Failed);
    }

    /// Adds a pipeline of a branch at its current head, with a fixed status. `cause`: the cause if it is not a push.
    pub async fn add_branch_pipeline(&self, branch: &str, status: Status, cause: Option<String>) -> Result<u64> {
        let Some(head) = self.repo.branch(branch).await? else { anyhow::bail!("there is no branch {branch}") };
        let mut world = self.world();
        let id = world.next_pipeline_id();
        let mut pipeline = Pipeline::new(id, RunsOn::Branch(branch.to_owned()), head, None);
        pipeline.caused_by = cause;
        pipeline.enter(status);
        world.pipelines.insert(id, pipeline);
        self.announce_pipeline(&mut world, id);
        Ok(id)
    }

    /// Moves each due pipeline to its next status.
    pub fn step_pipelines(&self) {
        let mut world = self.world();
        let now = Instant::now();
        let due: Vec<(u64, Status)> = world
            .pipelines
            .values()
            .filter_map(|pipeline| pipeline.next().filter(|(at, _)| *at <= now).map(|(_, status)| (pipeline.id, status)))
            .collect();
        for (id, status) in due {
            self.enter(&mut world, id, status);
        }
    }
}

fn verdict(bad: bool) -> Status {
    if bad { Status::Failed } else { Status::Success }
}
