//! Rejects the changes that would give or take a role in a partition without rules. No place needs to describe that list of accesses.
//!
//! A request does not store whether an operator has sent it, so this holds for each caller.

use std::collections::BTreeSet;

use model::decide::access::role_bindings::{may_give_roles, parts};
use model::decide::claim::render::{Expelled, Members, Rendered, render};
use model::files::BaseFiles;
use shared::Store;
use shared::read::rules::rule_set_of;

use super::{DraftScope, EffectError};
use crate::contents::read_texts;
use crate::forge::At;

/// `rendered` is the result of all members on `base`.
pub(super) async fn refused(
    store: &Store,
    scope: &DraftScope<'_>,
    at: At<'_>,
    base: &BaseFiles,
    members: &Members,
    rendered: &Rendered,
) -> Result<Vec<Expelled>, EffectError> {
    // The round has not read a file that a member replaces or deletes.
    let is_unread = |path: &str| base.get(path).is_some_and(|file| file.text.is_none());
    let mut doubted = BTreeSet::new();
    for file in &rendered.files {
        if is_unread(&file.path) || may_give_roles(text(base, &file.path)) || file.content.as_deref().is_some_and(may_give_roles) {
            doubted.insert(file.path.as_str());
        }
    }

    let mut changes = Members::new();
    for member in members {
        let (operation, change) = member;
        let is_rendered = rendered.expelled.iter().all(|gone| gone.operation != *operation);
        if is_rendered && change.sets_values() && change.writes().paths().iter().any(|path| doubted.contains(path)) {
            changes.push(member.clone());
        }
    }
    if changes.is_empty() || rule_set_of(store, scope.partition).await?.is_some() {
        return Ok(Vec::new());
    }

    let mut base = base.clone();
    let paths = changes.iter().flat_map(|(_, change)| change.writes().paths());
    let unread: BTreeSet<String> = paths.filter(|path| is_unread(path)).map(str::to_owned).collect();
    read_texts(at, &mut base, &unread).await?;
    Ok(altering(&changes, &base))
}

/// The changes that alter a role alone. If only several together do that, these are all changes of that file.
fn altering(changes: &Members, base: &BaseFiles) -> Vec<Expelled> {
    let altered_file = |changes| {
        let mut files = render(changes, base, &[String::new()]).files.into_iter();
        let file = files.find(|file| parts(&file.path, text(base, &file.path)) != parts(&file.path, file.content.as_deref().unwrap_or("")));
        file.map(|file| file.path)
    };
    let Some(path) = altered_file(&changes[..]) else { return Vec::new() };

    let of_file: Vec<_> = changes.iter().filter(|(_, change)| change.writes().paths().contains(&path.as_str())).collect();
    let alone: Vec<_> = of_file.iter().copied().filter(|member| altered_file(std::slice::from_ref(*member)).is_some()).collect();
    let reason = format!(
        "{path}: the change alters a part that gives roles, and the partition has no rules; commit it by hand, or turn rules on, and \
         allow this file in a rule"
    );
    let guilty = if alone.is_empty() { of_file } else { alone };
    guilty
        .into_iter()
        .map(|(operation, _)| Expelled { operation: operation.clone(), code: "edit_refused", reason: reason.clone() })
        .collect()
}

/// Empty if the file is missing, or is no text.
fn text<'b>(base: &'b BaseFiles, path: &str) -> &'b str {
    base.get(path).and_then(|file| file.text.as_ref()?.as_deref().ok()).unwrap_or_default()
}
