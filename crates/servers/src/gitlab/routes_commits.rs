//! `repository/commits`: writes and reads commits.

use std::time::Instant;

use axum::{http::StatusCode, response::Response};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{
    actions::{Actions, Changes},
    app::App,
    commit_view,
    errors::{ApiError, ApiResult, created, ok},
    merge_request::Person,
    paging::paged,
    params::{Call, Params},
    repo::NewCommit,
    tree::{Entry, Files},
};

/// `POST repository/commits`: creates a branch with one new commit.
pub(crate) async fn create(call: Call) -> ApiResult {
    let Call { app, params, .. } = &call;
    params.require(&["branch", "commit_message", "actions"])?;
    let branch = params.expect("branch")?;
    let message = params.expect("commit_message")?;
    refuse_push(app, &branch)?;
    let actions = Actions::parse(params)?;
    if actions.is_empty() {
        return Err(ApiError::bad("No actions provided"));
    }
    let _gate = app.gate.lock().await;
    let start = find_start(app, params, &branch).await?;
    refuse_by_rule(app, &actions)?;
    let mut changes = actions.apply(&app.repo.files(&start).await?)?;
    keep_by_lfs(app, &mut changes);
    let tree = write_changes(app, &start, changes).await?;
    let author = Person::bot().signature();
    let commit = NewCommit { tree: &tree, parents: &[&start], message: &message, author: &author, committer: &author };
    let id = app.repo.commit_tree(&commit).await?;
    if !app.repo.move_ref(&format!("refs/heads/{branch}"), &id, None).await? {
        return Err(ApiError::bad(format!("Could not update refs/heads/{branch}. Please refresh and try again.")));
    }
    app.world().born.insert(branch, Instant::now());
    app.wake.notify_one();
    let mut view = commit_view::commit(app, &id).await?;
    if params.0.get("stats") != Some(&Value::Bool(false)) {
        view["stats"] = commit_view::stats(app, &id).await?;
    }
    view["status"] = Value::Null;
    Ok(created(view))
}

pub(crate) fn refuse_push(app: &App, branch: &str) -> ApiResult<()> {
    let world = app.world();
    let settings = &world.knobs.project;
    if settings.archived {
        return Err(ApiError::message(StatusCode::FORBIDDEN, "403 Forbidden"));
    }
    let refused = settings.refused_branch.as_ref().is_some_and(|text| branch.contains(text.as_str()));
    let protected = !settings.may_merge && branch == app.project.target_branch;
    if refused || protected {
        let text = "403 Forbidden - You are not allowed to push into this branch";
        return Err(ApiError::message(StatusCode::FORBIDDEN, text));
    }
    Ok(())
}

/// Replaces contents that Git LFS stores with pointers.
fn keep_by_lfs(app: &App, changes: &mut Changes) {
    let mut world = app.world();
    let Some(part) = world.knobs.project.lfs_path.clone() else { return };
    for (path, (_, content)) in &mut changes.written {
        if String::from_utf8_lossy(path).contains(&part) {
            let digest = hex::encode(Sha256::digest(content.as_slice()));
            let pointer = format!("version https://git-lfs.github.com/spec/v1\noid sha256:{digest}\nsize {}\n", content.len());
            let kept = std::mem::replace(content, pointer.clone().into_bytes());
            world.lfs.insert(pointer.into_bytes(), kept);
        }
    }
}

/// Applies the project's push rule, with the text of GitLab's pre-receive check.
fn refuse_by_rule(app: &App, actions: &Actions) -> ApiResult<()> {
    let world = app.world();
    if let Some(text) = &world.knobs.project.commit_refusal {
        return Err(ApiError::bad(text.clone()));
    }
    let Some(rule) = &world.knobs.project.prohibited_path else { return Ok(()) };
    match actions.paths().find(|path| path.contains(rule.as_str())) {
        Some(path) => Err(ApiError::bad(format!("File name {path} was prohibited by the pattern \"{rule}\"."))),
        None => Ok(()),
    }
}

/// The parent of the new commit. Makes the checks of GitLab's `Commits::CreateService`, in its order and with its texts.
async fn find_start(app: &App, params: &Params, branch: &str) -> ApiResult<String> {
    let sha = params.filled("start_sha").ok_or_else(|| ApiError::bad("You can only create or edit files when you are on a branch"))?;
    if sha.len() != 40 || !sha.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err(ApiError::bad(format!("Invalid start_sha '{sha}'")));
    }
    let start = app.repo.commit_of(&sha).await?.ok_or_else(|| ApiError::bad(format!("Cannot find start_sha '{sha}'")))?;
    if app.repo.branch(branch).await?.is_some() {
        let text = format!("A branch called '{branch}' already exists. Switch to that branch in order to make changes");
        return Err(ApiError::bad(text));
    }
    if !app.repo.is_valid_branch_name(branch).await? {
        return Err(ApiError::bad(format!("Something went wrong when we tried to create '{branch}' for you: Branch name is invalid")));
    }
    Ok(start)
}

async fn write_changes(app: &App, parent: &str, changes: Changes) -> ApiResult<String> {
    let (files, contents): (Vec<_>, Vec<_>) = changes.written.into_iter().map(|(path, (mode, content))| ((path, mode), content)).unzip();
    let ids = app.repo.write_blobs(&contents).await?;
    let written: Files = files.into_iter().zip(ids).map(|((path, mode), id)| (path, Entry { mode, id })).collect();
    Ok(app.repo.write_tree(Some(parent), &changes.removed, &written).await?)
}

/// The commit of the path's `sha`.
async fn named(call: &Call) -> ApiResult<String> {
    let found = call.app.repo.commit_of(call.path("sha")?).await?;
    found.ok_or_else(|| ApiError::not_found("Commit"))
}

/// `GET repository/commits/:sha`
pub(crate) async fn get(call: Call) -> ApiResult {
    let id = named(&call).await?;
    let mut view = commit_view::commit(&call.app, &id).await?;
    view["stats"] = commit_view::stats(&call.app, &id).await?;
    let world = call.app.world();
    let last = world.pipelines.values().rev().find(|pipeline| pipeline.sha == id);
    view["status"] = json!(last.map(|pipeline| pipeline.status.name()));
    view["last_pipeline"] = last.map_or(Value::Null, |pipeline| super::views::pipeline(&call.app, pipeline));
    view["project_id"] = json!(call.app.project.id);
    Ok(ok(view))
}

/// Arguments of `git log` for a branch, tag, commit or range `a..b`. `None`: one of them is unknown.
async fn revisions(app: &App, reference: &str) -> anyhow::Result<Option<Vec<String>>> {
    let (without, with) = match reference.split_once("..") {
        Some((without, with)) => (Some(without), with),
        None => (None, reference),
    };
    let Some(with) = app.repo.commit_of(with).await? else { return Ok(None) };
    let mut revisions = vec![with];
    if let Some(without) = without {
        let Some(without) = app.repo.commit_of(without).await? else { return Ok(None) };
        revisions.push(format!("^{without}"));
    }
    Ok(Some(revisions))
}

/// `GET repository/commits?ref_name=`
pub(crate) async fn list(call: Call) -> ApiResult<Response> {
    let reference = call.params.filled("ref_name").unwrap_or_else(|| call.app.project.target_branch.clone());
    // GitLab answers an empty list for an unknown ref.
    let Some(revisions) = revisions(&call.app, &reference).await? else { return Ok(paged(&call, &[])) };
    let path = call.params.filled("path");
    // GitLab follows a path through renames and copies.
    let follow = path.as_ref().map(|_| "--follow");
    let args: Vec<&str> = revisions.iter().map(String::as_str).chain(follow).chain(["--"]).chain(path.as_deref()).collect();
    let commits = commit_view::log(&call.app, &args).await?;
    Ok(paged(&call, &commits))
}

/// `GET repository/commits/:sha/statuses?ref=`: the statuses that a test has reported. The jobs of pipelines are left out.
pub(crate) async fn statuses(call: Call) -> ApiResult<Response> {
    let id = named(&call).await?;
    let reference = call.params.filled("ref");
    let is_asked = |status: &&Value| status["sha"] == id && reference.as_ref().is_none_or(|reference| status["ref"] == *reference);
    let statuses: Vec<Value> = call.app.world().statuses.iter().filter(is_asked).cloned().collect();
    Ok(paged(&call, &statuses))
}
