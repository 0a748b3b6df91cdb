//! Follows a file that has moved while another file has taken its path. If the move is unclear, a record makes `doctor` name the holds.

use std::collections::{BTreeMap, BTreeSet};
use std::slice;

use model::decide::moves::{Lines, Move};
use model::decide::order::{Mark, Stage};
use model::ids::Principal;
use serde_json::json;
use shared::StoreError;
use shared::read::marks;
use shared::transactions::command::{Change, Command, Concerns};
use shared::transactions::operate::record_command::RecordCommand;

use super::{carry, merged_unsettled};
use crate::branch::moves::Moves;
use crate::branch::spans::{Scope, Spans};
use crate::branch::{ChangedFile, unclear_moves};
use crate::contents::each_text;
use crate::forge::{ForgeResult, ProjectRef};
use crate::relay::EffectError;

pub const ACTION: &str = "file_replaced";

/// Its record says that the file of this hold may have moved.
pub fn doubt_about(hold: &Mark) -> Command {
    let command = Command::new(ACTION, Principal::muster(), "a held file may have moved; its hold stays at the old path");
    command.once_for(&format!("{} {}", hold.operation_id, hold.path))
}

/// Must end before a value of the new file at the old path is recorded.
pub(in crate::branch) async fn follow(
    scope: Scope<'_>,
    spans: &Spans,
    moves: &Moves<'_>,
    files: &[ChangedFile],
) -> Result<(), EffectError> {
    let ids: BTreeMap<&String, &String> = files.iter().filter_map(|file| Some((&file.path, file.blob_id.as_ref()?))).collect();
    if ids.len() < 2 {
        return Ok(());
    }
    let ProjectRef { path: project, target_branch, .. } = scope.moved.project;
    let mut replaced = moves.pairs();
    replaced.retain(|(old, new)| ids.get(old).zip(ids.get(new)).is_some_and(|(one, other)| one != other));
    if replaced.is_empty() && unclear_moves::added(spans, files).is_empty() {
        return Ok(());
    }
    let merged = merged_unsettled(scope).await?;
    let mut carried = BTreeSet::new();
    for pair in &replaced {
        let (old, new) = pair;
        // If a second file has left one of the two paths, the result would depend on the order.
        if replaced.iter().any(|other| other != pair && (other.0 == *old || other.0 == *new)) {
            continue;
        }
        let subject = json!([project, target_branch, scope.moved.from, moves.earlier_paths[new].1.after, old]).to_string();
        let command = Command::new(ACTION, Principal::muster(), "a file has moved, and another one has its old path").once_for(&subject);
        if !carry::move_files(scope, slice::from_ref(pair), &merged, Some(command.audit_id())).await? {
            return Ok(());
        }
        record(scope, command, pair).await?;
        carried.insert(old);
    }
    let mut holds = marks::holds(&scope.relay.store).await?;
    holds.retain(|hold| hold.stage() == Stage::Landed || hold.batch_id.is_some_and(|batch| merged.contains(&batch)));
    holds.retain(|hold| scope.partitions.iter().any(|one| one.key == hold.partition_key));
    holds.retain(|hold| ids.contains_key(&hold.path) && !carried.contains(&hold.path));
    for hold in &holds {
        let known = replaced.iter().find(|(old, _)| *old == hold.path);
        if let Some(pair) = known {
            record(scope, doubt_about(hold), pair).await?;
        }
    }
    let held: Vec<&ChangedFile> = files.iter().filter(|file| holds.iter().any(|hold| hold.path == file.path)).collect();
    for unclear in unclear_moves::find(scope, spans, files, &held).await? {
        let path = &unclear.old.0;
        let before = text(scope, &unclear.before, unclear.old.clone()).await?;
        let now = text(scope, scope.moved.head, (path.clone(), ids[path].clone())).await?;
        for hold in &holds {
            if hold.path == *path && !still_fits(hold, &before, &now) {
                record(scope, doubt_about(hold), &unclear.pairs()[0]).await?;
            }
        }
    }
    Ok(())
}

/// Whether the file was only edited beside the held keys. Then the added file is an ordinary copy.
fn still_fits(hold: &Mark, before: &str, now: &str) -> bool {
    let Some(places) = &hold.places else { return false };
    let places = Vec::from_iter(places);
    let values = |text: &str| edits::entries_at(&hold.path, text, &places).into_iter().map(Result::ok).collect::<Vec<_>>();
    values(before) == values(now) && Lines::of(before).is_like(&Lines::of(now))
}

/// Empty if the file is no text.
async fn text(scope: Scope<'_>, commit: &str, file: (String, String)) -> ForgeResult<String> {
    let mut found = String::new();
    each_text(scope.moved.project.at(&*scope.relay.forge, commit), &[file], |_, text| found = text.unwrap_or_default()).await?;
    Ok(found)
}

async fn record(scope: Scope<'_>, command: Command, (old, new): &Move) -> Result<(), StoreError> {
    let concerns = Concerns { partition: scope.owner(old).map(|owner| owner.key.clone()), ..Concerns::default() };
    let change = Change { before: json!({ "path": old }), after: json!({ "path": new, "head": scope.moved.head }) };
    scope.relay.store.run(&RecordCommand { command, concerns, change }).await.map(drop)
}
