//! Pipelines of merge requests and of the project.

use axum::response::Response;
use serde_json::{Value, json};

use super::{
    app::App,
    errors::{ApiError, ApiResult, created, ok},
    merge_request::MergeRequest,
    paging::paged,
    params::Call,
    pipeline::{Pipeline, PipelinePlan, Status},
    routes_merge_requests::find,
    views,
    world::World,
};

impl App {
    /// Whether a pipeline of the current head will still appear.
    pub fn pipeline_expected(&self, world: &World, found: &MergeRequest) -> bool {
        found.pipeline_due.is_some() && world.plan != PipelinePlan::None
    }
}

/// `GET merge_requests/:iid/pipelines`, newest first
pub(crate) async fn of_merge_request(call: Call) -> ApiResult<Response> {
    let found = find(&call).await?;
    let views: Vec<Value> = {
        let world = call.app.world();
        let ours = world.pipelines.values().rev().filter(|pipeline| pipeline.is_for(found.iid));
        ours.map(|pipeline| views::pipeline(&call.app, pipeline)).collect()
    };
    Ok(paged(&call, &views))
}

/// `POST merge_requests/:iid/pipelines`
pub(crate) async fn start(call: Call) -> ApiResult {
    let found = find(&call).await?;
    let id = call.app.world().next_pipeline_id();
    call.app.start_pipeline(&found).await?;
    Ok(ok(shown(&call.app, id)?))
}

/// `GET pipelines?sha=&ref=&status=&source=&order_by=&sort=`
pub(crate) async fn list(call: Call) -> ApiResult<Response> {
    let Call { app, params, .. } = &call;
    let is = |name: &str, value: &str| params.filled(name).is_none_or(|wanted| wanted == value);
    let wanted = |pipeline: &&Pipeline| {
        is("sha", &pipeline.sha)
            && is("ref", &pipeline.reference())
            && is("status", pipeline.status.name())
            && is("source", pipeline.source())
            && (pipeline.parent.is_none() || params.filled("source").is_some())
    };
    let mut views: Vec<Value> = {
        let world = app.world();
        world.pipelines.values().rev().filter(wanted).map(|pipeline| views::pipeline(app, pipeline)).collect()
    };
    if params.text("sort").as_deref() == Some("asc") {
        views.reverse();
    }
    Ok(paged(&call, &views))
}

fn shown(app: &App, id: u64) -> ApiResult<Value> {
    let world = app.world();
    let found = world.pipelines.get(&id).ok_or_else(|| ApiError::not_found(""))?;
    Ok(views::pipeline_detail(app, found))
}

/// `GET pipelines/:pid`
pub(crate) async fn get(call: Call) -> ApiResult {
    Ok(ok(shown(&call.app, call.id("pid")?)?))
}

/// `POST pipelines/:pid/cancel`; a finished pipeline does not change.
pub(crate) async fn cancel(call: Call) -> ApiResult {
    let id = call.id("pid")?;
    {
        let mut world = call.app.world();
        let active = world.pipelines.get(&id).map(|pipeline| pipeline.status.is_active());
        if active.ok_or_else(|| ApiError::not_found(""))? {
            call.app.enter(&mut world, id, Status::Canceled);
        }
    }
    Ok(ok(shown(&call.app, id)?))
}

/// `POST pipelines/:id/retry`
pub(crate) async fn retry(call: Call) -> ApiResult {
    let id = call.id("pid")?;
    {
        let mut world = call.app.world();
        if world.pipelines.get_mut(&id).ok_or_else(|| ApiError::not_found(""))?.retry() {
            call.app.enter(&mut world, id, Status::Running);
        }
    }
    Ok(created(shown(&call.app, id)?))
}

/// `GET pipelines/:id/jobs?scope[]=&include_retried=`: the one job of a pipeline without a child, with its failed runs.
pub(crate) async fn jobs(call: Call) -> ApiResult<Response> {
    let Call { app, params, .. } = &call;
    let id = call.id("pid")?;
    let scope = params.list("scope");
    let retried = params.flag("include_retried");
    let views: Vec<Value> = {
        let world = app.world();
        let found = world.pipelines.get(&id).ok_or_else(|| ApiError::not_found(""))?;
        let view = |id: u64, status: &str, reason: Option<&str>| {
            json!({
                "id": id, "name": "check", "stage": "test", "status": status, "ref": found.reference(), "allow_failure": false,
                "failure_reason": reason, "pipeline": views::pipeline(app, found), "web_url": format!("{}/-/jobs/{id}", app.web_url()),
            })
        };
        let is_failed = found.status == Status::Failed;
        let mut runs: Vec<Value> = found.failed_runs.iter().rev().map(|run| view(run.id, "failed", Some(&run.reason))).collect();
        if !is_failed {
            runs.insert(0, view(found.id * 100 + 99, found.status.name(), None));
        }
        if found.child.is_some() {
            runs.clear();
        } else if !retried {
            runs.truncate(1);
        }
        runs.into_iter().filter(|run| scope.is_empty() || scope.iter().any(|wanted| run["status"] == wanted.as_str())).collect()
    };
    Ok(paged(&call, &views))
}

/// `GET jobs/:job/trace`. The id of a job is that of its pipeline with two more digits.
pub(crate) async fn trace(call: Call) -> ApiResult<String> {
    let world = call.app.world();
    let pipeline = call.id("job")? / 100;
    Ok(world.pipelines.get(&pipeline).and_then(|found| found.log.clone()).unwrap_or_else(|| world.knobs.job_log.clone()))
}

/// `GET pipelines/:id/bridges?scope[]=`: the trigger job of a pipeline with a child.
pub(crate) async fn bridges(call: Call) -> ApiResult<Response> {
    let Call { app, params, .. } = &call;
    let id = call.id("pid")?;
    let scope = params.list("scope");
    let views: Vec<Value> = {
        let world = app.world();
        let found = world.pipelines.get(&id).ok_or_else(|| ApiError::not_found(""))?;
        let is_wanted = scope.is_empty() || scope.iter().any(|wanted| wanted == found.status.name());
        let child = if is_wanted { found.child.and_then(|child| world.pipelines.get(&child)) } else { None };
        let view = |child| {
            json!({
                "id": id * 100 + 98, "name": "trigger", "stage": "test", "status": found.status.name(), "ref": found.reference(),
                "allow_failure": false, "pipeline": views::pipeline(app, found), "downstream_pipeline": views::pipeline(app, child),
            })
        };
        child.map(view).into_iter().collect()
    };
    Ok(paged(&call, &views))
}
