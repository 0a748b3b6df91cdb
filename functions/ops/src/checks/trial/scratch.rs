//! The two scratch branches of a trial, and its results. One branch takes the place of the target branch, the other that of a batch.

use std::time::Duration;

use api::ops::checks::Check;
use model::ids::ClaimToken;
use model::message::{Message, Values, message};
use pipeline::forge::trailer::TRAILER;
use pipeline::forge::{CommitAnswer, CommitPlan, FileAction, Forge, ForgeError, ForgeResult, MrState, ProjectRef};
use shared::read::partitions::Partition;

use super::part::{Merging, Part, Stage};

/// It is outside the branches of batches, so neither the sweep nor a webhook takes a scratch branch for a lost batch.
pub const SCRATCH_ROOT: &str = "muster-trial/";
const FIRST_PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(3);
/// GitHub can show a write late. So many pauses take three seconds.
const PAUSES_FOR_LAG: u32 = 4;
const TODO: &str = "check Muster's rights, and the project's rules for all branches. If they are right, report this to Muster's authors";

/// Why a trial cannot go on.
pub enum Stop {
    Wrong(String),
    Limited(RateLimit),
}

#[derive(Clone, Copy)]
pub struct RateLimit {
    pub retry_after_s: u64,
}

impl From<ForgeError> for Stop {
    fn from(error: ForgeError) -> Self {
        match error {
            ForgeError::RateLimited { retry_after_s } => Self::Limited(RateLimit { retry_after_s }),
            other => Self::Wrong(other.to_string()),
        }
    }
}

pub struct Trial<'t> {
    pub forge: &'t dyn Forge,
    /// The partition's project. The trial only reads its target branch.
    real: ProjectRef,
    /// The same project, with a scratch branch as its target.
    pub project: ProjectRef,
    pub branch: String,
    /// An allowed folder, and the partition's message: the project's rules for both apply to the trial, too.
    pub folder: String,
    pub text: Message,
    /// A call to open a merge request was sent.
    pub has_proposed: bool,
    pub has_committed: bool,
    /// The forge has accepted the order to merge in this call.
    pub has_ordered_merge: bool,
    /// The forge has not confirmed the close yet.
    pub awaits_close: bool,
    pub awaits_merge: Option<Merging>,
    /// Names the branches, and marks the commit in the place of a batch.
    pub token: ClaimToken,
    step: &'static str,
    waits_for: String,
    pause: Duration,
    pub checks: Vec<Check>,
}

impl<'t> Trial<'t> {
    pub fn new(forge: &'t dyn Forge, partition: &Partition, part: &Part) -> Self {
        let token = part.name;
        let has_begun = !matches!(part.stage, Stage::Begin(_));
        let name = token.hex();
        let settings = &partition.settings;
        let real = ProjectRef::of(settings);
        let allowed =
            settings.allowed_prefixes.iter().find(|prefix| prefix.ends_with('/') && !prefix.starts_with('!')).map_or("", String::as_str);
        let values = Values {
            approval_refs: Vec::new(),
            changes: vec!["1 request".to_owned()],
            count: 1,
            partition: partition.key.to_string(),
            batch_id: "trial".to_owned(),
        };
        // If Muster merges by itself, the trial waits for no check.
        let required_checks = if forge.has_auto_merge() { real.required_checks.clone() } else { None };
        Self {
            forge,
            project: ProjectRef { target_branch: format!("{SCRATCH_ROOT}{name}-target"), required_checks, ..real.clone() },
            real,
            branch: format!("{SCRATCH_ROOT}{name}-batch"),
            folder: format!("{allowed}muster-trial-{name}"),
            text: message(settings.message_template.as_deref().unwrap_or("Muster: trial for {partition}"), &values),
            has_proposed: has_begun,
            has_committed: has_begun,
            has_ordered_merge: false,
            awaits_close: false,
            awaits_merge: None,
            token,
            step: "",
            waits_for: String::new(),
            pause: FIRST_PAUSE,
            checks: Vec::new(),
        }
    }

    /// An error or the time limit is reported under the name of the step that has begun last.
    pub fn begin(&mut self, step: &'static str) {
        self.step = step;
        self.waits_for = "an answer of the forge".to_owned();
        self.pause = FIRST_PAUSE;
    }

    fn name(&self) -> String {
        format!("trial.{}", self.step)
    }

    /// Ends the step. Each assumption comes with the sentence for the case that it does not hold.
    pub fn judge<const N: usize>(&mut self, assumptions: [(bool, &str); N]) {
        let problems = assumptions.into_iter().filter(|(holds, _)| !holds).map(|(_, problem)| problem.to_owned()).collect();
        self.checks.extend(Check::all(&self.name(), problems, TODO));
    }

    pub async fn wait_for(&mut self, what: impl Into<String>) {
        self.waits_for = what.into();
        tokio::time::sleep(self.pause).await;
        self.pause = LONGEST_PAUSE.min(self.pause * 2);
    }

    /// Makes the scratch target from the head of the real one, and returns its head.
    pub async fn make_target(&mut self, actions: Vec<FileAction>) -> Result<String, Stop> {
        loop {
            let start_sha = self.forge.target_head(&self.real).await?;
            let plan = self.plan(self.project.target_branch.clone(), ClaimToken::random(), start_sha, actions.clone());
            self.has_committed = true;
            match self.forge.ensure_commit(&self.real, &plan).await? {
                CommitAnswer::TargetMoved => self.forge.delete_branch(&self.real, &plan.branch).await?,
                answer => return head_of(answer),
            }
        }
    }

    pub fn plan(&self, branch: String, token: ClaimToken, start_sha: String, actions: Vec<FileAction>) -> CommitPlan {
        let token_hex = token.hex();
        CommitPlan { branch, start_sha, message: self.text.ended_by(&format!("{TRAILER}: {token_hex}\n")), token_hex, actions }
    }

    pub async fn commit(&self, plan: &CommitPlan) -> Result<String, Stop> {
        head_of(self.forge.ensure_commit(&self.project, plan).await?)
    }

    /// Reports a step that has not ended. `ended` is `None` if the time limit has ended the steps.
    pub fn end_steps(&mut self, ended: Option<Result<(), Stop>>) {
        match ended {
            Some(Ok(())) => {}
            Some(Err(Stop::Wrong(problem))) => self.checks.push(Check::failed(self.name(), problem, TODO)),
            Some(Err(Stop::Limited(_))) => {
                let todo = "run the trial again when Muster and other programs make fewer calls as this user";
                self.checks.push(Check::unseen(self.name(), "the forge's rate limit has stopped each attempt", todo));
            }
            None => {
                let why = format!("the time limit passed while Muster waited for {}", self.waits_for);
                self.checks.push(Check::unseen(self.name(), why, "run the trial again when the forge and its pipelines are faster"));
            }
        }
    }

    /// The step `clean_up`. After a rate limit, a later call must repeat it.
    pub async fn clean_up(&mut self) -> Result<(), RateLimit> {
        if !self.has_committed {
            return Ok(());
        }

        self.begin("clean_up");
        let problems = match self.remove_branches().await {
            Ok(()) => Vec::new(),
            Err(Stop::Wrong(problem)) => vec![problem],
            Err(Stop::Limited(limit)) => return Err(limit),
        };

        let word = self.forge.words().merge_request;
        let todo = format!("close the {word} of {}, and delete that branch and {}", self.branch, self.project.target_branch);
        self.checks.extend(Check::all(&self.name(), problems, &todo));
        Ok(())
    }

    async fn remove_branches(&self) -> Result<(), Stop> {
        let found = if self.has_proposed { self.forge.observe(&self.project, &self.branch, None).await? } else { None };
        if let Some(open) = found.filter(|facts| facts.state == MrState::Opened)
            && self.forge.withdraw(&self.project, open.iid).await?.state == MrState::Opened
        {
            return Err(Stop::Wrong(format!("{} stays open", open.url)));
        }
        // The second deletion of the first branch must succeed, too.
        for branch in [&self.branch, &self.project.target_branch, &self.branch] {
            self.forge.delete_branch(&self.real, branch).await?;
        }
        match read_until(|| self.forge.target_head(&self.project), |_| false).await {
            Err(ForgeError::NotFound { .. }) => Ok(()),
            Err(error) => Err(error.into()),
            Ok(_) => Err(Stop::Wrong("a deleted branch is still there".to_owned())),
        }
    }
}

/// Repeats a read a few times, until it fails or shows the last write. Returns the last answer.
pub async fn read_until<T, F: Future<Output = ForgeResult<T>>>(read: impl Fn() -> F, shows_write: impl Fn(&T) -> bool) -> ForgeResult<T> {
    for doublings in 0..PAUSES_FOR_LAG {
        let answer = read().await?;
        if shows_write(&answer) {
            return Ok(answer);
        }
        tokio::time::sleep(FIRST_PAUSE * 2_u32.pow(doublings)).await;
    }
    read().await
}

fn head_of(answer: CommitAnswer) -> Result<String, Stop> {
    match answer {
        CommitAnswer::Committed { head_sha } => Ok(head_sha),
        CommitAnswer::Foreign { head_sha } => Err(Stop::Wrong(format!("the commit {head_sha} is not the one that Muster ordered"))),
        CommitAnswer::Refused { reason } => Err(Stop::Wrong(format!("the forge refuses the commit: {reason}"))),
        CommitAnswer::TooSlow | CommitAnswer::Unlisted => Err(Stop::Wrong("the forge did not make a small commit in time".to_owned())),
        CommitAnswer::TargetMoved => Err(Stop::Wrong("another writer has pushed to a scratch branch".to_owned())),
    }
}
