//! `PUT merge_requests/:iid/merge`, in GitLab's order of checks, and the cancelling of auto-merge.

use axum::{http::StatusCode, response::IntoResponse};
use serde_json::json;

use super::{
    errors::{ApiError, ApiResult, created, ok},
    knobs::take,
    merge_request::{MergeParams, MergeRequest, MrState, Person},
    params::{Call, Params},
    pipeline::{RunsOn, Status},
    routes_merge_requests::{find, view},
};

/// Result of a call to merge.
enum Verdict {
    Arm,
    MergeNow,
    NotAllowed,
}

pub(crate) async fn merge(call: Call) -> ApiResult {
    let Call { app, params, .. } = &call;
    let found = find(&call).await?;
    let sha = params.filled("sha");
    let (may_merge, sha_required) = {
        let world = app.world();
        (world.knobs.project.may_merge, world.knobs.project.sha_required)
    };
    if sha_required && sha.is_none() {
        return Err(ApiError::bad("SHA must be provided when merging"));
    }
    if !may_merge {
        return Err(ApiError::unauthorized());
    }
    must_be_head(sha.as_ref(), &found)?;
    let auto = params.flag("auto_merge") || params.flag("merge_when_pipeline_succeeds");
    let wanted = merge_params(params, sha);
    let verdict = {
        let mut world = app.world();
        if take(&mut world.knobs.merge_405) {
            return Err(ApiError::not_allowed());
        }
        if take(&mut world.knobs.merge_unarmed) {
            drop(world);
            return Ok(ok(view(app, found.iid)?));
        }
        let status = world.detailed_status(&found);
        let pipeline = world.head_pipeline(&found).map(|pipeline| pipeline.status);
        let seen = Seen { version: world.knobs.gitlab_version, expected: app.pipeline_expected(&world, &found) };
        if auto { auto_verdict(&found, status, pipeline, &seen) } else { now_verdict(status) }
    };
    match verdict {
        Verdict::NotAllowed => Err(ApiError::not_allowed()),
        Verdict::Arm => {
            if let Some(found) = app.world().merge_requests.get_mut(&found.iid).filter(|found| found.state == MrState::Opened) {
                found.auto_merge = Some(wanted);
            }
            app.wake.notify_one();
            Ok(ok(view(app, found.iid)?))
        }
        Verdict::MergeNow => {
            if app.merge(found.iid, wanted, Person::bot()).await? {
                return Ok(ok(view(app, found.iid)?));
            }
            Err(ApiError::message(StatusCode::UNPROCESSABLE_ENTITY, "Branch cannot be merged"))
        }
    }
}

fn must_be_head(sha: Option<&String>, found: &MergeRequest) -> ApiResult<()> {
    if sha.is_some_and(|sha| *sha != found.head) {
        let text = format!("SHA does not match HEAD of source branch: {}", found.head);
        return Err(ApiError::message(StatusCode::CONFLICT, text));
    }
    Ok(())
}

/// `POST merge_trains/merge_requests/:iid`: puts the merge request on the target branch's train, at once or after its checks have passed.
pub(crate) async fn board(call: Call) -> ApiResult {
    let Call { app, params, .. } = &call;
    let found = find(&call).await?;
    let sha = params.filled("sha");
    must_be_head(sha.as_ref(), &found)?;
    let waits = params.flag("auto_merge") || params.flag("when_pipeline_succeeds");
    let mut world = app.world();
    let settings = &world.knobs.project;
    if !settings.merge_trains {
        return Err(ApiError::message(StatusCode::FORBIDDEN, "403 Forbidden"));
    }
    if !settings.may_merge {
        return Err(ApiError::unauthorized());
    }
    if found.auto_merge.is_some() {
        return Err(ApiError::message(StatusCode::CONFLICT, "Merge request is already set to Auto-Merge"));
    }
    let pipeline = world.head_pipeline(&found).map(|pipeline| pipeline.status);
    let status = world.detailed_status(&found);
    let is_ready = status == "mergeable" && pipeline.is_some_and(|status| !status.is_active());
    let can_wait = pipeline.is_some() && matches!(status, "ci_still_running" | "mergeable" | "not_approved" | "draft_status");
    let is_taken = is_ready || (waits && can_wait);
    if !is_taken {
        return Err(ApiError::bad("No available merge train strategy"));
    }
    if let Some(found) = world.merge_requests.get_mut(&found.iid) {
        found.auto_merge = Some(MergeParams { sha, squash: params.flag("squash"), ..MergeParams::default() });
    }
    app.wake.notify_one();
    let train = json!([{ "id": found.iid, "merge_request": { "iid": found.iid }, "target_branch": found.target_branch, "status": "idle" }]);
    Ok(if is_ready { created(train) } else { (StatusCode::ACCEPTED, axum::Json(train)).into_response() })
}

fn now_verdict(status: &str) -> Verdict {
    if status == "mergeable" { Verdict::MergeNow } else { Verdict::NotAllowed }
}

struct Seen {
    version: u32,
    /// A pipeline of the current head will still appear.
    expected: bool,
}

/// Auto-merge is possible while a pipeline runs or will still appear. Otherwise, after a success or without any
/// pipeline, the merge happens at once.
fn auto_verdict(found: &MergeRequest, status: &str, pipeline: Option<Status>, seen: &Seen) -> Verdict {
    if found.state != MrState::Opened {
        return Verdict::NotAllowed;
    }
    match (status, pipeline) {
        ("ci_still_running", _) => Verdict::Arm,
        ("mergeable", Some(pipeline)) if pipeline.is_active() => Verdict::Arm,
        ("mergeable", Some(Status::Success)) => Verdict::MergeNow,
        // Up to 18.11, GitLab always refuses if the project has no pipelines.
        ("mergeable", None) if seen.version >= 19 => Verdict::MergeNow,
        ("mergeable", _) => Verdict::NotAllowed,
        // Auto-merge can be set while people still have something to do.
        ("not_approved" | "draft_status", _) => Verdict::Arm,
        // The pipeline is being created: GitLab refuses until it exists.
        ("ci_must_pass", None) if seen.expected => Verdict::NotAllowed,
        ("ci_must_pass", None) => Verdict::Arm,
        _ => Verdict::NotAllowed,
    }
}

fn merge_params(params: &Params, sha: Option<String>) -> MergeParams {
    MergeParams {
        sha,
        merge_message: params.filled("merge_commit_message"),
        squash: params.flag("squash"),
        squash_message: params.filled("squash_commit_message"),
        remove_source: params.flag("should_remove_source_branch"),
    }
}

/// `POST merge_requests/:iid/cancel_merge_when_pipeline_succeeds`: always 201, with the result in the body.
/// It takes the merge request off a train, and cancels the pipeline of the train, which stays the head pipeline.
pub(crate) async fn cancel_auto_merge(call: Call) -> ApiResult {
    let found = find(&call).await?;
    let mut world = call.app.world();
    let armed = world.merge_requests.get_mut(&found.iid).filter(|found| found.state == MrState::Opened);
    if let Some(found) = armed.filter(|found| found.auto_merge.is_some()) {
        found.cancelled_merge = found.auto_merge.take();
        let on_train = RunsOn::Train(found.iid);
        if let Some(id) = world.pipelines.values().find(|one| one.runs_on == on_train && one.status.is_active()).map(|one| one.id) {
            call.app.enter(&mut world, id, Status::Canceled);
        }
        return Ok(created(json!({ "status": "success" })));
    }
    Ok(created(json!({ "status": "error", "message": "Can't cancel the automatic merge", "http_status": 406 })))
}
