//! Judges swaps, and what only looks like a move, by `docs/reference/DEPLOYS.md`.

use api::holds::Holds;
use serde_json::json;

use super::{Verdict, fault, lists};
use crate::histories::files::File;
use crate::histories::installation::{Caller, Installation};

/// The tag with which a new service begins. No other service has it.
pub const FIRST_TAG: &str = "t1";

pub async fn is_held(muster: &Installation, path: &str) -> bool {
    muster.read::<Holds>("/holds").await.holds.iter().any(|hold| hold.path == path)
}

/// What Muster keeps for the file with this name in the folder of `like`: its holds and its tags, or its accesses.
pub async fn records_of(muster: &Installation, like: File, stem: &str) -> Vec<String> {
    let mut lines = Vec::new();
    if like.is_app() {
        let path = format!("{}/{stem}.yaml", like.folder());
        let holds = muster.read::<Holds>("/holds").await.holds;
        lines.extend(holds.iter().filter(|hold| hold.path == path).map(|hold| format!("the hold {}", hold.operation_id)));

        let history = muster.history(&path, "image.tag").await;
        let edits = history.changes.iter().filter(|change| change.value.old.is_some() && change.value.old != change.value.new);
        lines.extend(edits.map(|change| format!("{:?} to {:?}", change.value.old, change.value.new)));
    } else {
        for access in lists::accesses(muster).await.iter().filter(|access| access.target_key == stem) {
            let role = lists::role_of(access);
            lines.push(format!("{} is {role:?} until {:?} by {}", access.subject_id, access.expires_at, access.operation_id));
        }
    }
    lines.sort();
    lines
}

/// A file has the same [records](records_of) under its new name.
pub async fn judge_records(muster: &Installation, like: File, stem: &str, before: &[String]) -> Verdict {
    let now = records_of(muster, like, stem).await;
    if now == before {
        Ok(())
    } else {
        fault("a swap has changed the records of a file", format!("{stem} has {now:?}, and not {before:?}"))
    }
}

/// It has no history, no number and no hold of the service that it replaces.
pub async fn judge_new_service(muster: &Installation, path: &str) -> Verdict {
    // The plan of a rollback reads earlier values from Git into the history.
    muster.command(Caller::Operator, &format!("rollback {path} image.tag --dry-run")).await;
    let history = muster.history(path, "image.tag").await;
    if let Some(change) = history.changes.iter().find(|change| change.value.new.as_deref() != Some(FIRST_TAG)) {
        return fault("a new service has the history of another", format!("{path}: {:?}", change.value.new));
    }

    let first_build = json!({
        "idempotency_key": "first-build", "action": "change", "target_key": "default", "subject_id": format!("{path}:image.tag"),
        "sequence": 1, "sequence_of_place": true, "change": { "edits": [{ "path": path, "at": ["image", "tag"], "set": "t2" }] },
    });
    let answer = muster.post(Caller::Job, "/requests/batch", &json!({ "dry_run": true, "requests": [first_build] })).await;
    if answer["results"][0]["request"].is_null() {
        return fault("a new service has the numbers or the hold of another", answer);
    }
    Ok(())
}

/// A held file has moved, and has come back. Its first path is held again, or `doctor` names it.
pub async fn judge_returned_file(muster: &Installation, path: &str) -> Verdict {
    if is_held(muster, path).await || muster.failed_checks().await.values().any(|problem| problem.contains(path)) {
        return Ok(());
    }
    fault("a file that has come back has lost its hold in silence", path)
}
