//! Pipelines of the target branch, and of a merge request that was withdrawn.

use serde::Deserialize;
use serde_json::json;

use super::branches;
use super::client::Client;
use super::route::{of_project, with_query};
use super::wire::Pipeline;
use crate::forge::{ForgeError, ProjectRef, TargetHealth};

/// Only pipelines of a push, and statuses that other systems reported, judge the branch: a nightly schedule tests
/// other things. The search begins at the pipeline of `commit`, or at the newest one if that is not in the list.
pub(super) async fn target_health(client: &Client, project: &ProjectRef, commit: &str) -> Result<TargetHealth, ForgeError> {
    let mut pipelines = of_target(client, project, Some("push")).await?;
    if pipelines.is_empty() {
        pipelines = of_target(client, project, None).await?;
        pipelines.retain(|pipeline| matches!(pipeline.source.as_deref(), None | Some("external")));
    }
    Ok(health(&pipelines, commit))
}

/// Newest first.
async fn of_target(client: &Client, project: &ProjectRef, source: Option<&str>) -> Result<Vec<Pipeline>, ForgeError> {
    let query = [("ref", project.target_branch.as_str()), ("order_by", "id"), ("sort", "desc"), ("per_page", "50")];
    let query: Vec<(&str, &str)> = query.into_iter().chain(source.map(|source| ("source", source))).collect();
    let reply = client.get("list pipelines", &with_query(&of_project(project, "pipelines"), &query)).await?;
    match reply.status {
        200 => reply.parse(),
        404 => Err(branches::missing(&reply, project, "pipelines")),
        _ => Err(reply.unexpected()),
    }
}

/// The first pipeline that passed or failed decides. If there is none, the target is not red.
fn health(newest_first: &[Pipeline], commit: &str) -> TargetHealth {
    let failed = |pipelines: &[Pipeline]| {
        let finished = pipelines.iter().find(|pipeline| matches!(pipeline.status.as_str(), "success" | "failed"));
        finished.is_some_and(|pipeline| pipeline.status == "failed")
    };
    let from = newest_first.iter().position(|pipeline| pipeline.sha.as_deref() == Some(commit)).unwrap_or(0);
    match (failed(&newest_first[from..]), failed(newest_first)) {
        (false, _) => TargetHealth::Green,
        (true, true) => TargetHealth::Red,
        (true, false) => TargetHealth::Recovered,
    }
}

/// The project's conditions for a merge.
#[derive(Debug, Deserialize)]
pub(super) struct Rules {
    builds_access_level: Option<String>,
    only_allow_merge_if_pipeline_succeeds: Option<bool>,
    allow_merge_on_skipped_pipeline: Option<bool>,
    merge_trains_enabled: Option<bool>,
}

impl Rules {
    /// With CI/CD disabled, no pipeline ever appears.
    pub fn has_no_pipelines(&self) -> bool {
        self.builds_access_level.as_deref() == Some("disabled")
    }

    pub fn merges_by_train(&self) -> bool {
        self.merge_trains_enabled == Some(true)
    }
}

pub(super) async fn rules(client: &Client, project: &ProjectRef) -> Result<Rules, ForgeError> {
    let reply = client.get("read the project", &of_project(project, "")).await?;
    match reply.status {
        200 => reply.parse(),
        404 => Err(branches::unknown_project(project)),
        _ => Err(reply.unexpected()),
    }
}

/// Whether the project merges with a skipped pipeline. This is only read if there is such a pipeline.
pub(super) async fn skipped_counts(client: &Client, project: &ProjectRef) -> Result<bool, ForgeError> {
    let rules = rules(client, project).await?;
    Ok(rules.only_allow_merge_if_pipeline_succeeds == Some(false) || rules.allow_merge_on_skipped_pipeline == Some(true))
}

/// Cancels a pipeline to save runner time. Nothing depends on it, so an error is only logged.
pub(super) async fn cancel(client: &Client, project: &ProjectRef, id: u64) {
    let route = of_project(project, &format!("pipelines/{id}/cancel"));
    let outcome = match client.post("cancel a pipeline", &route, &json!({})).await {
        Ok(reply) if reply.is_success() => return,
        Ok(reply) => reply.unexpected(),
        Err(error) => error,
    };
    tracing::warn!(error = %outcome, pipeline = id, "the pipeline of a withdrawn merge request was not cancelled; it runs to its end");
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(pipelines: &[(&str, &str)]) -> Vec<Pipeline> {
        let of = |(at, (sha, status)): (usize, &(&str, &str))| Pipeline {
            id: 100 - at as u64,
            sha: Some((*sha).to_owned()),
            reference: None,
            status: (*status).to_owned(),
            source: None,
            web_url: None,
        };
        pipelines.iter().enumerate().map(of).collect()
    }

    #[test]
    fn the_last_finished_pipeline_up_to_a_commit_gives_its_health() {
        let pipelines = listed(&[("c3", "failed"), ("c2", "running"), ("c1", "canceled"), ("c0", "success")]);
        assert_eq!(health(&pipelines, "c3"), TargetHealth::Red);
        assert_eq!(health(&pipelines, "c2"), TargetHealth::Green);
        assert_eq!(health(&pipelines, "not listed"), TargetHealth::Red);
        let still = listed(&[("c2", "running"), ("c1", "failed"), ("c0", "success")]);
        assert_eq!(health(&still, "c2"), TargetHealth::Red);
    }

    #[test]
    fn a_red_target_recovers_with_a_later_success() {
        let pipelines = listed(&[("c3", "running"), ("c2", "success"), ("c1", "failed"), ("c0", "success")]);
        assert_eq!((health(&pipelines, "c1"), health(&pipelines, "c2")), (TargetHealth::Recovered, TargetHealth::Green));
    }

    #[test]
    fn a_target_without_a_finished_pipeline_is_not_red() {
        assert_eq!(health(&[], "c"), TargetHealth::Green);
        assert_eq!(health(&listed(&[("c", "running"), ("b", "skipped")]), "c"), TargetHealth::Green);
    }
}
