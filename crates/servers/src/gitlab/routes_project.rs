//! The instance, the user, the project and its settings, for a preflight.

use serde_json::{Value, json};

use super::{
    errors::{ApiResult, ok},
    knobs::HookStatus,
    merge_request::Person,
    params::Call,
    views,
};

/// `GET /version`
pub(crate) async fn version(call: Call) -> ApiResult {
    let version = match call.app.world().knobs.gitlab_version {
        17 => "17.11.7-ee",
        18 => "18.11.4-ee",
        _ => "19.4.1-ee",
    };
    Ok(ok(json!({ "version": version, "revision": "0f5e2a9c1d4" })))
}

/// `GET /user`
pub(crate) async fn user(call: Call) -> ApiResult {
    let mut view = views::person(&call.app, &Person::bot());
    view["email"] = json!(Person::bot().signature().email);
    view["bot"] = json!(true);
    view["is_admin"] = json!(false);
    Ok(ok(view))
}

/// `GET /users?username=`
pub(crate) async fn users(call: Call) -> ApiResult {
    let name = call.params.filled("username");
    let found = Person::members().filter(|who| name.as_ref().is_none_or(|name| name.eq_ignore_ascii_case(&who.username)));
    Ok(ok(found.map(|who| views::person(&call.app, &who)).collect::<Value>()))
}

/// `GET /personal_access_tokens/self`
pub(crate) async fn token(call: Call) -> ApiResult {
    let settings = call.app.world().knobs.project.clone();
    Ok(ok(json!({
        "id": 7,
        "name": "muster",
        "revoked": false,
        "active": true,
        "scopes": settings.token_scopes,
        "user_id": Person::bot().id,
        "created_at": "2026-01-01T00:00:00.000Z",
        "last_used_at": null,
        "expires_at": settings.token_expires_at,
    })))
}

/// `GET /projects/:id`
pub(crate) async fn project(call: Call) -> ApiResult {
    let app = &call.app;
    let (settings, path) = {
        let world = app.world();
        (world.knobs.project.clone(), app.path(&world).to_owned())
    };
    let group = app.project.path.rsplit_once('/').map_or("", |(group, _)| group);
    Ok(ok(json!({
        "id": app.project.id,
        "name": views::project_name(app),
        "path": views::project_name(app),
        "path_with_namespace": path,
        "namespace": { "id": 1, "name": group, "path": group, "kind": "group", "full_path": group },
        "default_branch": app.project.target_branch,
        "visibility": "private",
        "archived": settings.archived,
        "empty_repo": false,
        "web_url": app.web_url(),
        "http_url_to_repo": format!("{}.git", app.web_url()),
        "ssh_url_to_repo": format!("git@127.0.0.1:{}.git", app.project.path),
        "merge_method": settings.merge_method,
        "squash_option": settings.squash_option,
        "merge_requests_enabled": true,
        "merge_requests_access_level": "enabled",
        "repository_access_level": "enabled",
        "builds_access_level": "enabled",
        "jobs_enabled": true,
        "only_allow_merge_if_pipeline_succeeds": settings.pipelines_must_succeed,
        "only_allow_merge_if_all_discussions_are_resolved": false,
        "allow_merge_on_skipped_pipeline": settings.skipped_counts,
        "merge_pipelines_enabled": false,
        "merge_trains_enabled": settings.merge_trains,
        "remove_source_branch_after_merge": false,
        "merge_commit_template": null,
        "squash_commit_template": null,
        "permissions": {
            "project_access": { "access_level": if settings.may_merge { 40 } else { 30 }, "notification_level": 3 },
            "group_access": null,
        },
    })))
}

fn hook(call: &Call) -> Option<Value> {
    let (hook, status) = {
        let world = call.app.world();
        (world.webhook.clone()?, world.knobs.webhook_status)
    };
    Some(json!({
        "id": 1,
        "url": hook.url,
        "project_id": call.app.project.id,
        "push_events": false,
        "merge_requests_events": true,
        "pipeline_events": true,
        "enable_ssl_verification": true,
        "alert_status": status,
        "disabled_until": if status == HookStatus::TemporarilyDisabled { json!("2099-01-01T00:00:00.000Z") } else { Value::Null },
        "created_at": "2026-01-01T00:00:00.000Z",
    }))
}

/// `GET push_rule`
pub(crate) async fn push_rule(call: Call) -> ApiResult {
    Ok(ok(json!({ "reject_unsigned_commits": call.app.world().knobs.project.reject_unsigned_commits })))
}

/// `GET protected_branches`
pub(crate) async fn protected_branches(call: Call) -> ApiResult {
    let patterns = call.app.world().knobs.project.protected_branches.clone();
    let names = [&call.app.project.target_branch].into_iter().chain(&patterns);
    let all: Vec<Value> = names.zip(1..).map(|(name, id)| json!({ "id": id, "name": name, "allow_force_push": false })).collect();
    Ok(super::paging::paged(&call, &all))
}

/// `GET ci/lint`
pub(crate) async fn lint(call: Call) -> ApiResult {
    let errors = call.app.world().knobs.project.ci_errors.clone();
    Ok(ok(json!({ "valid": errors.is_empty(), "errors": errors, "warnings": [] })))
}

/// `GET hooks`
pub(crate) async fn hooks(call: Call) -> ApiResult {
    let hooks: Vec<Value> = hook(&call).into_iter().collect();
    Ok(super::paging::paged(&call, &hooks))
}
