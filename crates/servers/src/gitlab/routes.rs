//! All paths of the stand-in.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::DefaultBodyLimit,
    http::StatusCode,
    middleware,
    response::{IntoResponse, Response},
    routing::{get, post, put},
};
use serde_json::json;

use super::{
    admin, app::App, errors::ApiError, faults, graphql, pages, routes_close, routes_commits as commits, routes_merge,
    routes_merge_requests as merge_requests, routes_pipelines as pipelines, routes_project as project, routes_repository as repository,
    routes_review as review,
};

/// GitLab's limit on the body of a call.
const BODY_LIMIT: usize = 300 * 1024 * 1024;

pub(crate) fn router(app: Arc<App>) -> Router {
    let api = Router::new()
        .route("/version", get(project::version))
        .route("/user", get(project::user))
        .route("/users", get(project::users))
        .route("/personal_access_tokens/self", get(project::token))
        .nest("/projects/{id}", project_routes());
    Router::new()
        .nest("/api/v4", api)
        .route("/api/graphql", post(graphql::answer))
        .merge(admin::routes())
        .fallback(pages::answer)
        .method_not_allowed_fallback(wrong_method)
        .layer(DefaultBodyLimit::max(BODY_LIMIT))
        .layer(middleware::from_fn_with_state(Arc::clone(&app), faults::intercept))
        .with_state(app)
}

fn project_routes() -> Router<Arc<App>> {
    Router::new()
        .route("/", get(project::project))
        .route("/hooks", get(project::hooks))
        .route("/protected_branches", get(project::protected_branches))
        .route("/ci/lint", get(project::lint))
        .route("/push_rule", get(project::push_rule))
        .route("/repository/branches/{branch}", get(repository::branch).delete(repository::delete_branch))
        .route("/repository/commits", get(commits::list).post(commits::create))
        .route("/repository/commits/{sha}", get(commits::get))
        .route("/repository/commits/{sha}/statuses", get(commits::statuses))
        .route("/repository/compare", get(repository::compare))
        .route("/repository/merge_base", get(repository::merge_base))
        .route("/repository/tree", get(repository::tree))
        .route("/repository/files/{path}/raw", get(repository::raw_file))
        .route("/merge_requests", get(merge_requests::list).post(merge_requests::create))
        .route("/merge_requests/{iid}", get(merge_requests::get).put(routes_close::update))
        .route("/merge_requests/{iid}/merge", put(routes_merge::merge))
        .route("/merge_requests/{iid}/cancel_merge_when_pipeline_succeeds", post(routes_merge::cancel_auto_merge))
        .route("/merge_trains/merge_requests/{iid}", post(routes_merge::board))
        .route("/merge_requests/{iid}/reviewers", get(review::reviewers))
        .route("/merge_requests/{iid}/rebase", put(review::rebase))
        .route("/merge_requests/{iid}/notes", get(review::notes).post(review::add_note))
        .route("/merge_requests/{iid}/notes/{note}", put(review::change_note))
        .route("/merge_requests/{iid}/commits", get(merge_requests::commits))
        .route("/merge_requests/{iid}/approvals", get(merge_requests::approvals))
        .route("/merge_requests/{iid}/approval_state", get(merge_requests::approval_state))
        .route("/approval_rules", get(merge_requests::approval_rules))
        .route("/merge_requests/{iid}/pipelines", get(pipelines::of_merge_request).post(pipelines::start))
        .route("/pipelines", get(pipelines::list))
        .route("/pipelines/{pid}", get(pipelines::get))
        .route("/pipelines/{pid}/cancel", post(pipelines::cancel))
        .route("/pipelines/{pid}/retry", post(pipelines::retry))
        .route("/pipelines/{pid}/jobs", get(pipelines::jobs))
        .route("/jobs/{job}/trace", get(pipelines::trace))
        .route("/pipelines/{pid}/bridges", get(pipelines::bridges))
}

pub(crate) async fn unknown() -> Response {
    (StatusCode::NOT_FOUND, Json(json!({ "error": "404 Not Found" }))).into_response()
}

/// Grape's 405 for a wrong HTTP method. The 405 of a refused merge has another body.
async fn wrong_method() -> Response {
    ApiError { status: StatusCode::METHOD_NOT_ALLOWED, body: json!({ "error": "405 Not Allowed" }) }.into_response()
}
