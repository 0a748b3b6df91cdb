//! The reviewers, the notes and the rebase of a merge request.

use axum::{Json, http::StatusCode, response::IntoResponse};
use serde_json::{Value, json};

use super::{
    errors::{ApiError, ApiResult, created, ok},
    merge_request::Person,
    paging::paged,
    params::Call,
    repo::NewCommit,
    routes_merge_requests::find,
    views,
};

/// `GET merge_requests/:iid/reviewers`
pub(crate) async fn reviewers(call: Call) -> ApiResult {
    let found = find(&call).await?;
    let view = |who: &Person| {
        let state = if found.objectors.contains(who) { "requested_changes" } else { "unreviewed" };
        json!({ "user": views::person(&call.app, who), "state": state })
    };
    Ok(paged(&call, &found.reviewers.iter().map(view).collect::<Vec<_>>()))
}

/// `GET merge_requests/:iid/notes`
pub(crate) async fn notes(call: Call) -> ApiResult {
    let found = find(&call).await?;
    let notes: Vec<Value> = found.notes.iter().enumerate().rev().map(|(at, body)| json!({ "id": at + 1, "body": body })).collect();
    Ok(paged(&call, &notes))
}

/// `POST merge_requests/:iid/notes`
pub(crate) async fn add_note(call: Call) -> ApiResult {
    let iid = find(&call).await?.iid;
    let body = call.params.expect("body")?;
    let mut world = call.app.world();
    let found = world.merge_requests.get_mut(&iid).ok_or_else(|| ApiError::not_found(""))?;
    found.notes.push(body.clone());
    Ok(created(json!({ "id": found.notes.len(), "body": body })))
}

/// `PUT merge_requests/:iid/notes/:note`
pub(crate) async fn change_note(call: Call) -> ApiResult {
    let iid = find(&call).await?.iid;
    let id = call.id("note")?;
    let body = call.params.expect("body")?;
    let mut world = call.app.world();
    let note = world.merge_requests.get_mut(&iid).and_then(|found| found.notes.get_mut((id as usize).wrapping_sub(1)));
    note.ok_or_else(|| ApiError::not_found("Note"))?.clone_from(&body);
    Ok(ok(json!({ "id": id, "body": body })))
}

/// `PUT merge_requests/:iid/rebase`. Unlike GitLab, it joins the commits of the branch into the first one. Approvals stay.
pub(crate) async fn rebase(call: Call) -> ApiResult {
    let found = find(&call).await?;
    let repo = &call.app.repo;
    let target = repo.text(&["rev-parse", &format!("refs/heads/{}", found.target_branch)]).await?;
    if !repo.is_ancestor(&target, &found.head).await?
        && let Some(tree) = repo.merged_tree(&target, &found.head).await?
    {
        let own = repo.text(&["rev-list", "--reverse", &format!("{target}..{}", found.head)]).await?;
        let message = repo.text(&["log", "-1", "--format=%B", own.lines().next().unwrap_or(&found.head)]).await?;
        let author = &Person::bot().signature();
        let head = repo.commit_tree(&NewCommit { tree: &tree, parents: &[&target], message: &message, author, committer: author }).await?;
        repo.move_ref(&format!("refs/heads/{}", found.source_branch), &head, Some(&found.head)).await?;
        call.app.wake.notify_one();
    }
    Ok((StatusCode::ACCEPTED, Json(json!({ "rebase_in_progress": true }))).into_response())
}
