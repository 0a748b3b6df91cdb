//! Branches, files and merge bases.

use axum::{
    body::Body,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use serde_json::{Value, json};

use super::{
    app::App,
    commit_view,
    errors::{ApiError, ApiResult, ok},
    merge_request::Person,
    paging::paged,
    params::Call,
    routes_close::delete_branch as delete_branch_by,
    tree::Listed,
};

async fn branch_view(app: &App, name: &str, head: &str) -> ApiResult<Value> {
    let is_target = name == app.project.target_branch;
    let may_push = !is_target || app.world().knobs.project.may_merge;
    let merged = !is_target && app.repo.is_ancestor(head, &format!("refs/heads/{}", app.project.target_branch)).await?;
    Ok(json!({
        "name": name,
        "commit": commit_view::commit(app, head).await?,
        "merged": merged,
        "protected": is_target,
        "developers_can_push": false,
        "developers_can_merge": false,
        "can_push": may_push,
        "default": is_target,
        "web_url": format!("{}/-/tree/{name}", app.web_url()),
    }))
}

/// `GET repository/branches/:branch`
pub(crate) async fn branch(call: Call) -> ApiResult {
    let name = call.path("branch")?;
    match call.app.repo.branch(name).await? {
        Some(head) => Ok(ok(branch_view(&call.app, name, &head).await?)),
        None => Err(ApiError::not_found("Branch")),
    }
}

/// `DELETE repository/branches/:branch`
pub(crate) async fn delete_branch(call: Call) -> ApiResult {
    let app = &call.app;
    let name = call.path("branch")?;
    if app.repo.branch(name).await?.is_none() {
        return Err(ApiError::not_found("Branch"));
    }
    if name == app.project.target_branch {
        return Err(ApiError::message(StatusCode::FORBIDDEN, "Cannot remove HEAD branch"));
    }
    delete_branch_by(app, name, &Person::bot()).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// `GET repository/merge_base?refs[]=a&refs[]=b`
pub(crate) async fn merge_base(call: Call) -> ApiResult {
    call.params.require(&["refs"])?;
    let refs = call.params.list("refs");
    if refs.len() < 2 {
        return Err(ApiError::bad("Provide at least 2 refs"));
    }
    let mut commits = Vec::new();
    let mut unknown = Vec::new();
    for name in &refs {
        match call.app.repo.commit_of(name).await? {
            Some(id) => commits.push(id),
            None => unknown.push(name.as_str()),
        }
    }
    if !unknown.is_empty() {
        let noun = if unknown.len() == 1 { "ref" } else { "refs" };
        return Err(ApiError::bad(format!("Could not find {noun}: {}", unknown.join(", "))));
    }
    let commits: Vec<&str> = commits.iter().map(String::as_str).collect();
    match call.app.repo.merge_base(&commits).await? {
        Some(base) => Ok(ok(commit_view::commit(&call.app, &base).await?)),
        None => Err(ApiError::not_found("Merge Base")),
    }
}

/// `GET repository/compare?from=&to=&straight=`, without the commits and the texts of the diffs.
pub(crate) async fn compare(call: Call) -> ApiResult {
    /// An administrator can set this limit.
    const FILES_MAX: usize = 300;
    call.params.require(&["from", "to"])?;
    let repo = &call.app.repo;
    let unknown = || ApiError::not_found("Ref");
    let mut from = repo.commit_of(&call.params.filled("from").unwrap_or_default()).await?.ok_or_else(unknown)?;
    let to = repo.commit_of(&call.params.filled("to").unwrap_or_default()).await?.ok_or_else(unknown)?;
    if !call.params.flag("straight") {
        from = repo.merge_base(&[&from, &to]).await?.ok_or_else(unknown)?;
    }
    let files = repo.differences(&from, &to).await?;
    let diff = |(letter, old, new): &(char, String, String)| json!({ "old_path": old, "new_path": new, "new_file": *letter == 'A', "renamed_file": *letter == 'R', "deleted_file": *letter == 'D' });
    let diffs: Vec<Value> = files.iter().take(FILES_MAX).map(diff).collect();
    Ok(ok(json!({ "diffs": diffs, "compare_timeout": files.len() > FILES_MAX, "compare_same_ref": from == to })))
}

/// `GET repository/tree?ref=&path=&recursive=`
pub(crate) async fn tree(call: Call) -> ApiResult {
    let app = &call.app;
    let reference = call.params.filled("ref").unwrap_or_else(|| "HEAD".to_owned());
    let folder = call.params.filled("path").unwrap_or_default();
    let no_tree = || ApiError::not_found("invalid revision or path");
    let commit = app.repo.commit_of(&reference).await?.ok_or_else(no_tree)?;
    let entries = app.repo.entries_below(&commit, &folder, call.params.flag("recursive")).await?;
    if entries.is_empty() && !folder.is_empty() {
        return Err(no_tree());
    }
    let shown = |entry: Listed| {
        let name = entry.path.rsplit('/').next().unwrap_or_default().to_owned();
        json!({ "id": entry.id, "name": name, "type": entry.kind, "path": entry.path, "mode": entry.mode })
    };
    Ok(paged(&call, &entries.into_iter().map(shown).collect::<Vec<_>>()))
}

/// `GET repository/files/:path/raw?ref=&lfs=`
pub(crate) async fn raw_file(call: Call) -> ApiResult<Response> {
    let app = &call.app;
    let reference = call.params.filled("ref").unwrap_or_else(|| "HEAD".to_owned());
    let commit = app.repo.commit_of(&reference).await?.ok_or_else(|| ApiError::not_found("Commit"))?;
    let found = app.repo.files_at(&commit, &[call.path("path")?]).await?.pop().ok_or_else(|| ApiError::not_found("File"))?;
    let mut content = app.repo.blobs(std::slice::from_ref(&found.id)).await?.remove(&found.id).unwrap_or_default();
    if call.params.flag("lfs")
        && let Some(kept) = app.world().lfs.get(&content)
    {
        content.clone_from(kept);
    }
    let response = Response::builder().header("content-type", "text/plain").body(Body::from(content));
    response.map_err(|error| anyhow::Error::from(error).into())
}
