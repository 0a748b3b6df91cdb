//! A run with the optional job `lint`, and the required job `test` that needs it. On Gitea, the real Actions make the statuses.
//!
//! GitLab gives one result for the whole pipeline, so the rules about single jobs do not apply there.

use adapters::forge::{ArmAnswer, ForgeKind, JobFailure, PipelineState};
use local::gitea::JobResult::{self, Cancelled, Failure, Skipped, Success};
use local::gitea::{Gitea, RUNNER_LABEL, Runner, User};
use local::gitlab::PipelineStatus;
use muster_tests::deadline::until;
use muster_tests::forge::{Proposal, TestForge, client};
use serde_json::json;

struct Workflow {
    tested: TestForge,
    /// Only on Gitea.
    runner: Option<Runner>,
    /// Each job writes it.
    log: String,
}

impl Workflow {
    /// `condition` is a further line of the job `test`.
    async fn new(kind: ForgeKind, condition: &str) -> Self {
        if kind != ForgeKind::Gitea {
            return Self { tested: TestForge::new(kind).await, runner: None, log: "done".to_owned() };
        }
        let job = format!("    runs-on: {RUNNER_LABEL}\n    steps: [{{run: check}}]\n");
        let workflow = format!("name: CI\non: pull_request\njobs:\n  lint:\n{job}  test:\n    needs: lint\n    {condition}\n{job}");
        let gitea = Gitea::from_environment().expect("Gitea runs");
        let tested = TestForge::on_gitea(&gitea, &[(".gitea/workflows/ci.yaml", &workflow)]).await;
        let required = json!({ "status_check_contexts": ["CI / test (pull_request)"] });
        tested.call_gitea(User::Admin, "PATCH", "/branch_protections/main", required).await;
        Self { runner: Some(Runner::register(tested.gitea()).await.expect("a runner")), tested, log: "done".to_owned() }
    }

    /// Proposes a batch, and ends its jobs. Without a result for `test`, the forge skips it.
    async fn run(&self, batch: u8, lint: JobResult, test: Option<JobResult>) -> (Proposal, PipelineState) {
        let proposal = self.tested.propose(batch).await;
        if let Some(runner) = &self.runner {
            self.tested.facts_when(&proposal, "the run", |facts| facts.pipeline == PipelineState::Underway).await;
            for result in [lint].into_iter().chain(test) {
                let job = until("a job", async || runner.take_job().await.expect("an answer")).await;
                runner.end_job(&job, result, &self.log).await.expect("the job ends");
            }
        } else {
            for (name, result) in [("lint", lint), ("test", test.unwrap_or(Skipped))] {
                let word = match result {
                    Success => "SUCCESS",
                    Failure => "FAILURE",
                    Cancelled => "CANCELLED",
                    Skipped => "SKIPPED",
                };
                self.tested.github().await.report_job(&proposal.head, name, Some(word)).log.clone_from(&self.log);
            }
        }
        let state =
            self.tested.facts_when(&proposal, "the end of the run", |facts| facts.pipeline != PipelineState::Underway).await.pipeline;
        (proposal, state)
    }

    async fn blames_the_content(&self, proposal: &Proposal) -> bool {
        let facts = self.tested.facts_when(proposal, "the facts", |_| true).await;
        let failure = self.tested.forge.job_failure(&self.tested.project, &facts).await.expect("an answer");
        matches!(failure, JobFailure::Script { .. } | JobFailure::ScriptWithoutRerun)
    }
}

pub async fn a_cancelled_pipeline_is_no_failure(kind: ForgeKind) {
    let workflow = Workflow::new(kind, "").await;
    if kind == ForgeKind::GitLab {
        let proposal = workflow.tested.propose(1).await;
        let stand_in = workflow.tested.gitlab_stand_in();
        let pipeline = until("the pipeline's start", async || stand_in.merge_requests().pop()?.pipeline).await;
        stand_in.end_pipeline(pipeline.id, PipelineStatus::Canceled);
        workflow.tested.facts_when(&proposal, "the cancellation", |facts| facts.pipeline == PipelineState::Canceled).await;
    } else {
        assert_eq!(workflow.run(1, Success, Some(Cancelled)).await.1, PipelineState::Canceled);
    }
}

pub async fn a_skipped_job_passes_only_if_the_other_jobs_of_its_run_have_passed(kind: ForgeKind) {
    if kind == ForgeKind::GitLab {
        return;
    }
    let workflow = Workflow::new(kind, "").await;
    let (failed, state) = workflow.run(1, Failure, None).await;
    assert_eq!((state, workflow.tested.order_merge(&failed).await), (PipelineState::Failed, ArmAnswer::Waits));
    assert!(workflow.blames_the_content(&failed).await);
    assert_eq!(workflow.run(2, Cancelled, None).await.1, PipelineState::Canceled);
    let (filtered, state) = workflow.run(3, Success, Some(Skipped)).await;
    assert_eq!((state, workflow.tested.order_merge(&filtered).await), (PipelineState::Passed, ArmAnswer::Merged));
}

pub async fn the_end_of_the_log_of_the_failed_job_is_read(kind: ForgeKind) {
    let log = format!("the start\n{}roles/1.txt: the end\n", format!("{}\n", "x".repeat(999)).repeat(600));
    let workflow = Workflow { log, ..Workflow::new(kind, "").await };
    let tested = &workflow.tested;
    let proposal = if kind == ForgeKind::GitLab {
        tested.gitlab().set_knobs(|knobs| {
            knobs.job_log = workflow.log.clone();
            knobs.child_pipelines = true;
        });
        let proposal = tested.propose(1).await;
        tested.let_pipeline_fail(&proposal.head).await;
        proposal
    } else {
        workflow.run(1, Failure, None).await.0
    };
    let facts = tested.facts_when(&proposal, "the failure", |facts| facts.pipeline == PipelineState::Failed).await;
    // Gitea lists runs only for an owner.
    let owner = (kind == ForgeKind::Gitea).then(|| client(kind, tested.gitea().gitea().url(), tested.gitea().gitea().token(User::Admin)));
    let forge = owner.as_ref().unwrap_or(&tested.forge);
    let read = async || forge.job_output(&tested.project, &facts).await.expect("an answer");
    let jobs = read().await;
    let [job] = &jobs[..] else { panic!("{} jobs", jobs.len()) };
    assert!((job.name.contains("lint") || kind == ForgeKind::GitLab) && job.url.is_some(), "{} {:?}", job.name, job.url);
    assert!(job.log.trim_end().ends_with("roles/1.txt: the end") && job.log.len() <= 256 * 1024, "{} bytes", job.log.len());
    if kind == ForgeKind::GitHub {
        tested.github().await.report_job(&proposal.head, "lint", Some("FAILURE")).message = Some(("roles/1.txt", "no such\nrole"));
        assert_eq!(read().await[0].messages.trim(), "roles/1.txt: no such role");
    }
}

pub async fn a_gate_is_judged_by_the_jobs_before_it(kind: ForgeKind) {
    if kind == ForgeKind::GitLab {
        return;
    }
    let workflow = Workflow::new(kind, "if: always()").await;
    assert_eq!(workflow.run(1, Cancelled, Some(Failure)).await.1, PipelineState::Canceled);
    let (failed, state) = workflow.run(2, Failure, Some(Failure)).await;
    assert_eq!((state, workflow.blames_the_content(&failed).await), (PipelineState::Failed, true));
}
