//! Collects the expiries, holds and build numbers of a batch, for the trailers of its commit.

use std::collections::BTreeSet;

use edits::{Action, Edit};
use model::decide::claim::render::Members;
use model::decide::values::order::Mark;
use model::decide::values::secrets::SecretFiles;
use model::ids::{OperationId, SubjectId, TargetKey};
use model::message::restrictions::{Expiry, MarkedFile, Restrictions};
use model::request::subject::shortened;
use model::secrets::{NOT_SHOWN, shown_edit};
use model::state;
use serde_json::json;
use shared::StoreError;
use shared::read::marks;
use shared::read::settle::requesters::Requested;
use shared::store::Store;

pub(super) async fn of_batch(
    store: &Store,
    requested: &[Requested],
    members: &Members,
    secrets: &SecretFiles,
) -> Result<Restrictions, StoreError> {
    let mut all = Restrictions::default();
    for grant in requested.iter().filter(|one| one.action == state::Action::Grant) {
        let Some(until) = grant.expires_at else { continue };
        let change = members.iter().find(|(id, _)| *id == grant.operation_id).and_then(|(_, change)| change.as_grant());
        let is_temporary = change.is_some_and(|change| change.is_temporary);
        all.expiries.push(Expiry {
            subject: SubjectId::parse(&grant.subject_id)?,
            target: TargetKey::parse(&grant.target_key)?,
            until,
            is_temporary,
        });
    }

    let changes: Vec<&str> =
        requested.iter().filter(|one| one.action == state::Action::Change).map(|one| one.operation_id.as_str()).collect();
    let mut marks = if changes.is_empty() { Vec::new() } else { marks::of_ids(store, &changes).await? };
    marks.retain(|mark| mark.holds || mark.sequence.is_some());
    marks.sort_by(|a, b| (&a.operation_id, &a.path).cmp(&(&b.operation_id, &b.path)));

    let has_secret = |mark: &&Mark| mark.places.iter().flatten().any(|place| is_secret(place, &mark.path, secrets));
    let with_secret: BTreeSet<&OperationId> = marks.iter().filter(has_secret).map(|mark| &mark.operation_id).collect();
    let files: Vec<MarkedFile> = marks.iter().filter_map(marked_file).collect();
    all.count = Some(all.expiries.len() + files.len());
    for file in files {
        if !with_secret.contains(&file.request) {
            all.files.push(file);
        } else if file.holds {
            all.files.push(without_entries(file)?);
        }
    }
    Ok(all)
}

/// `None`: the change has skipped all its places in this file.
fn marked_file(mark: &Mark) -> Option<MarkedFile> {
    let is_skipped = |number: usize| mark.terms.places.get(number).is_some_and(|terms| terms.is_skipped);
    let set: Vec<_> = mark.each_place().enumerate().filter(|(number, _)| !is_skipped(*number)).map(|(_, place)| place.0.cloned()).collect();
    if set.is_empty() {
        return None;
    }
    Some(MarkedFile {
        request: mark.operation_id.clone(),
        subject: mark.subject_id.clone(),
        target: mark.target_key.clone(),
        requester: SubjectId::parse(&mark.asked_by).ok(),
        path: mark.path.clone(),
        places: set.into_iter().collect(),
        sequence: mark.sequence,
        is_inherited: mark.is_inherited,
        is_of_place: mark.is_of_place,
        holds: mark.holds,
    })
}

/// Only the place of a list entry has a value.
fn is_secret(place: &Edit, path: &str, secrets: &SecretFiles) -> bool {
    shown_edit(place, secrets.in_file(path, place)) != *place || json!(place).to_string().contains(NOT_SHOWN)
}

/// A hold of the whole lists. The subject can name the entries, too.
fn without_entries(hold: MarkedFile) -> Result<MarkedFile, StoreError> {
    let places = hold.places.map(|places| places.into_iter().map(|place| Edit { action: Action::Unset, ..place }).collect());
    Ok(MarkedFile { subject: SubjectId::parse(shortened(&hold.path))?, places, sequence: None, is_inherited: false, ..hold })
}
