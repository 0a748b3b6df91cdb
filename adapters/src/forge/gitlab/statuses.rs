//! The jobs and the statuses of other systems on a commit of the target branch.
//!
//! A trigger job can pass as soon as it has started its child pipeline, and the commit's statuses lack the jobs of that child. So the
//! children are read too.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::repository::Repository;
use super::route::with_query;
use super::wire::Pipeline;
use crate::forge::checks::of_success;
use crate::forge::{BranchCheck, CheckResult, ForgeError, ForgeResult, ProjectRef};

/// A check on a later page counts as missing.
const PAGES_MAX: usize = 10;
/// Most pipelines that are read below one trigger. With more, the trigger does not pass.
const CHILDREN_MAX: usize = 20;
const SCHEDULE: &str = " (schedule)";

/// A job, a trigger job, or the status of another system.
#[derive(Deserialize)]
struct Status {
    id: u64,
    name: String,
    status: String,
    description: Option<String>,
    /// Only of another system.
    target_url: Option<String>,
    web_url: Option<String>,
    /// Older versions do not name it.
    pipeline_id: Option<u64>,
    downstream_pipeline: Option<Child>,
}

#[derive(Clone, Deserialize)]
struct Child {
    id: u64,
    project_id: Option<u64>,
    status: String,
    web_url: Option<String>,
}

impl Repository<'_> {
    /// After a fast-forward, the commit also has the jobs of its merge request. The filter `ref` leaves them out.
    pub async fn branch_checks(&self, commit: &str) -> ForgeResult<Vec<BranchCheck>> {
        let of_branch = ("ref", self.project.target_branch.as_str());
        let all: Vec<Status> = self.pages("list commit statuses", &format!("repository/commits/{commit}/statuses"), &[of_branch]).await?;
        let mut schedules: Vec<Pipeline> = Vec::new();
        if all.iter().any(|status| status.pipeline_id.is_some()) {
            schedules = self.pages("list pipelines", "pipelines", &[("sha", commit), ("source", "schedule")]).await?;
        }
        let is_scheduled = |status: &Status| schedules.iter().any(|pipeline| Some(pipeline.id) == status.pipeline_id);
        let (scheduled, usual): (Vec<_>, Vec<_>) = all.into_iter().partition(is_scheduled);
        let mut statuses = newest(usual);
        let named: Option<BTreeSet<u64>> = statuses.iter().map(|status| status.pipeline_id).collect();
        let pipelines = match named {
            Some(pipelines) => pipelines,
            None => {
                let listed: Vec<Pipeline> = self.pages("list pipelines", "pipelines", &[of_branch, ("sha", commit)]).await?;
                listed.iter().take(CHILDREN_MAX).map(|pipeline| pipeline.id).collect()
            }
        };
        for pipeline in pipelines {
            statuses.extend(self.of_pipeline(pipeline, "bridges").await?);
        }
        let (mut checks, of_other_systems) = self.of_schedules(newest(scheduled)).await?;
        statuses.extend(of_other_systems);
        for status in newest(statuses) {
            checks.extend(self.with_children(status).await?);
        }
        Ok(checks)
    }

    /// A job may only plan when a schedule starts it, so it gets its own name. GitLab also puts the status of another system into the
    /// commit's newest pipeline. Those statuses are returned as they are.
    async fn of_schedules(&self, mut statuses: Vec<Status>) -> ForgeResult<(Vec<BranchCheck>, Vec<Status>)> {
        let pipelines: BTreeSet<u64> = statuses.iter().filter_map(|status| status.pipeline_id).collect();
        let mut jobs = Vec::new();
        for pipeline in pipelines {
            jobs.extend(self.of_pipeline(pipeline, "jobs").await?);
            jobs.extend(self.of_pipeline(pipeline, "bridges").await?);
        }
        statuses.retain(|status| jobs.iter().all(|job| job.name != status.name));
        let mut checks = Vec::new();
        for job in newest(jobs) {
            checks.extend(self.with_children(job).await?);
        }
        for check in &mut checks {
            check.long_names.iter_mut().chain([&mut check.name]).for_each(|name| name.push_str(SCHEDULE));
            check.required_end = Some(SCHEDULE.to_owned());
        }
        Ok((checks, statuses))
    }

    /// The check, and the jobs of all pipelines below it. A trigger has the worst result of these pipelines.
    async fn with_children(&self, status: Status) -> ForgeResult<Vec<BranchCheck>> {
        let mut unread: VecDeque<Child> = status.downstream_pipeline.iter().cloned().collect();
        let mut trigger = check_of(status);
        let mut checks = Vec::new();
        for _ in 0..CHILDREN_MAX {
            let Some(child) = unread.pop_front() else { break };
            trigger.result = trigger.result.max(result_of(&child.status, ""));
            for job in self.jobs_of_child(&child).await? {
                unread.extend(job.downstream_pipeline.clone());
                let long_names = vec![format!("{} / {}", trigger.name, job.name)];
                checks.push(BranchCheck { long_names, ..check_of(job) });
            }
        }
        if !unread.is_empty() {
            trigger.result = trigger.result.max(CheckResult::NotRun);
        }
        checks.push(trigger);
        Ok(checks)
    }

    /// Empty if the child is in a project that Muster may not read.
    async fn jobs_of_child(&self, child: &Child) -> ForgeResult<Vec<Status>> {
        let project = ProjectRef { id: child.project_id.or(self.project.id), ..self.project.clone() };
        let repository = self.gitlab.repository(&project);
        let mut jobs = match repository.of_pipeline(child.id, "jobs").await {
            Err(ForgeError::NotFound { .. } | ForgeError::Unauthorized { .. }) => return Ok(Vec::new()),
            jobs => jobs?,
        };
        jobs.extend(repository.of_pipeline(child.id, "bridges").await?);
        Ok(newest(jobs))
    }

    /// `kind` is `jobs` or `bridges`.
    async fn of_pipeline(&self, pipeline: u64, kind: &str) -> ForgeResult<Vec<Status>> {
        self.pages("list jobs", &format!("pipelines/{pipeline}/{kind}"), &[]).await
    }

    async fn pages<T: DeserializeOwned>(&self, call: &'static str, base: &str, filters: &[(&str, &str)]) -> ForgeResult<Vec<T>> {
        let mut route = with_query(base, &[filters, &[("per_page", "100")]].concat());
        let mut all = Vec::new();
        for _ in 0..PAGES_MAX {
            let reply = self.get(call, &route).await?;
            all.extend(self.required::<Vec<T>>(&reply, base)?);
            let Some(query) = reply.next_page else { break };
            route = format!("{base}?{query}");
        }
        Ok(all)
    }
}

/// Several pipelines of a commit can have the same job. Of two with the same id, the later one in the list stays.
fn newest(mut statuses: Vec<Status>) -> Vec<Status> {
    statuses.sort_by_key(|status| status.id);
    let by_name: BTreeMap<String, Status> = statuses.into_iter().map(|status| (status.name.clone(), status)).collect();
    by_name.into_values().collect()
}

fn result_of(word: &str, description: &str) -> CheckResult {
    match word {
        "success" => of_success(description),
        "failed" => CheckResult::Failed,
        "skipped" | "canceled" => CheckResult::NotRun,
        _ => CheckResult::Underway,
    }
}

fn check_of(status: Status) -> BranchCheck {
    let (result, url) = match status.downstream_pipeline {
        Some(child) => (result_of(&child.status, ""), child.web_url),
        None => (result_of(&status.status, status.description.as_deref().unwrap_or_default()), status.target_url.or(status.web_url)),
    };
    BranchCheck { name: status.name, long_names: Vec::new(), required_end: None, result, url }
}
