//! The two scratch branches of a trial, and its results. One branch takes the place of the target branch, the other that of a batch.

use std::time::Duration;

use api::ops::checks::Check;
use model::decide::message::{Message, Values, message};
use model::ids::ClaimToken;
use pipeline::forge::trailer::TRAILER;
use pipeline::forge::{CommitAnswer, CommitPlan, FileAction, Forge, ForgeError, ForgeResult, MrState, ProjectRef};
use shared::read::partitions::Partition;

use super::steps::Merging;

/// It is outside the branches of batches, so neither the sweep nor a webhook takes a scratch branch for a lost batch.
pub const SCRATCH_ROOT: &str = "muster-trial/";
const FIRST_PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(3);
/// GitHub can show a write late. So many pauses take three seconds.
const PAUSES_FOR_LAG: u32 = 4;
const TODO: &str = "check Muster's rights, and the project's rules for all branches. If they are right, report this to Muster's authors";

/// Why a trial cannot go on.
pub struct Stop(pub String);

impl From<ForgeError> for Stop {
    fn from(error: ForgeError) -> Self {
        Self(error.to_string())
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
    pub fn new(forge: &'t dyn Forge, partition: &Partition, token: ClaimToken) -> Self {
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
            has_proposed: false,
            has_committed: false,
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

    /// Cleans up, and returns all results. `ended` is `None` if the time limit has ended the steps.
    pub async fn end(mut self, ended: Option<Result<(), Stop>>) -> Vec<Check> {
        match ended {
            Some(Ok(())) => {}
            Some(Err(Stop(problem))) => self.checks.push(Check::failed(self.name(), problem, TODO)),
            None => {
                let why = format!("the time limit passed while Muster waited for {}", self.waits_for);
                self.checks.push(Check::unseen(self.name(), why, "run the trial again when the forge and its pipelines are faster"));
            }
        }
        if self.has_committed {
            self.begin("clean_up");
            let branch = &self.branch;
            let target = &self.project.target_branch;
            let word = self.forge.words().merge_request;
            let todo = format!("close the {word} of {branch}, and delete that branch and {target}");
            let problems = self.clean_up().await.err().map(|Stop(problem)| problem);
            self.checks.extend(Check::all(&self.name(), problems.into_iter().collect(), &todo));
        }
        self.checks
    }

    async fn clean_up(&self) -> Result<(), Stop> {
        let found = if self.has_proposed { self.forge.observe(&self.project, &self.branch, None).await? } else { None };
        if let Some(open) = found.filter(|facts| facts.state == MrState::Opened)
            && self.forge.withdraw(&self.project, open.iid).await?.state == MrState::Opened
        {
            return Err(Stop(format!("{} stays open", open.url)));
        }
        // The second deletion of the first branch must succeed, too.
        for branch in [&self.branch, &self.project.target_branch, &self.branch] {
            self.forge.delete_branch(&self.real, branch).await?;
        }
        match read_until(|| self.forge.target_head(&self.project), |_| false).await {
            Err(ForgeError::NotFound { .. }) => Ok(()),
            Err(error) => Err(error.into()),
            Ok(_) => Err(Stop("a deleted branch is still there".to_owned())),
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
        CommitAnswer::Foreign { head_sha } => Err(Stop(format!("the commit {head_sha} is not the one that Muster ordered"))),
        CommitAnswer::Refused { reason } => Err(Stop(format!("the forge refuses the commit: {reason}"))),
        CommitAnswer::TooSlow | CommitAnswer::Unlisted => Err(Stop("the forge did not make a small commit in time".to_owned())),
        CommitAnswer::TargetMoved => Err(Stop("another writer has pushed to a scratch branch".to_owned())),
    }
}
