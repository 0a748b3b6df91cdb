//! Pipelines of the target branch, and of a merge request that was withdrawn.

use serde_json::json;

use super::repository::Repository;
use super::route::with_query;
use super::wire::Pipeline;
use crate::forge::{ForgeResult, TargetHealth};

impl Repository<'_> {
    /// Only pipelines of a push, and statuses that other systems reported, judge the branch: a nightly schedule tests
    /// other things. The search begins at the pipeline of `commit`, or at the newest one if that is not in the list.
    pub async fn target_health(&self, commit: &str) -> ForgeResult<TargetHealth> {
        let mut pipelines = self.pipelines_of_target(Some("push")).await?;
        if pipelines.is_empty() {
            pipelines = self.pipelines_of_target(None).await?;
            pipelines.retain(|pipeline| matches!(pipeline.source.as_deref(), None | Some("external")));
        }
        Ok(health(&pipelines, commit))
    }

    /// Newest first.
    async fn pipelines_of_target(&self, source: Option<&str>) -> ForgeResult<Vec<Pipeline>> {
        let query = [("ref", self.project.target_branch.as_str()), ("order_by", "id"), ("sort", "desc"), ("per_page", "50")];
        let query: Vec<(&str, &str)> = query.into_iter().chain(source.map(|source| ("source", source))).collect();
        self.required(&self.get("list pipelines", &with_query("pipelines", &query)).await?, "pipelines")
    }

    /// Whether the project merges with a skipped pipeline. This is only read if there is such a pipeline.
    pub async fn skipped_counts(&self) -> ForgeResult<bool> {
        let settings = self.settings().await?;
        Ok(settings.only_allow_merge_if_pipeline_succeeds == Some(false) || settings.allow_merge_on_skipped_pipeline == Some(true))
    }

    /// Cancels a pipeline to save runner time. Nothing depends on it, so an error is only logged.
    pub async fn cancel_pipeline(&self, id: u64) {
        let outcome = match self.post("cancel a pipeline", &format!("pipelines/{id}/cancel"), &json!({})).await {
            Ok(reply) if reply.is_success() => return,
            Ok(reply) => reply.unexpected(),
            Err(error) => error,
        };
        tracing::warn!(error = %outcome, pipeline = id, "the pipeline of a withdrawn merge request was not cancelled; it runs to its end");
    }
}

/// The first pipeline that passed or failed decides. If there is none, the target is not red.
fn health(newest_first: &[Pipeline], commit: &str) -> TargetHealth {
    let failed = |pipelines: &[Pipeline]| {
        let finished = pipelines.iter().find(|pipeline| matches!(pipeline.status.as_str(), "success" | "failed"));
        finished.is_some_and(|pipeline| pipeline.status == "failed")
    };
    let from = newest_first.iter().position(|pipeline| pipeline.sha.as_deref() == Some(commit)).unwrap_or(0);
    if !failed(&newest_first[from..]) {
        TargetHealth::Green
    } else if failed(newest_first) {
        TargetHealth::Red
    } else {
        TargetHealth::Recovered
    }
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
