//! The action `try_rollback`: reads the newest commits into the history, and renders a planned rollback as a round would. It sends nothing.

use std::collections::BTreeSet;

use api::deploys::TriedRollback;
use api::doubts::{self, Doubts};
use api::ops::orders;
use api::values::NoValue;
use deploys::charts::is_of_dependencies;
use deploys::file_names::lock_of;
use model::ids::{OperationId, TargetKey};
use model::input_error::InputError;
use model::paths::{check_path, is_allowed, is_generated};
use model::request::{Change, FileEdit, Request, exact_json, place_of};
use model::rules::Identity;
use model::secrets::{Origin, shown_edit, stored};
use pipeline::branch::values::earlier::{self, Wanted};
use pipeline::branch::values::image_names::{self, ImageNames};
use pipeline::contents::first_rendering;
use pipeline::forge::{ForgeError, ProjectRef};
use pipeline::relay::{DraftScope, EffectError, Relay};
use pipeline::service_layouts::ServiceLayouts;
use serde_json::json;
use shared::read::partitions::{self, Partition};
use shared::read::values::{Present, read_files};

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid};
use crate::values::get::{Readable, readable_partition, refused};

/// `caller` is `None` for an operator.
pub async fn run(relay: &Relay, event: Event, caller: Option<&Identity>) -> Answered {
    let order: orders::TryRollback = event.read()?;
    if order.path.is_some() == order.change.is_some() {
        return Err(InputError::general("send either path or change").into());
    }
    let target = valid("target_key", TargetKey::parse(order.target_key))?;
    let path = order.path;
    valid("path", path.as_deref().map(check_path).transpose())?;
    let change = valid("change", order.change.as_deref().map(planned_change).transpose())?;
    let has_key = order.key.is_some();
    let place = valid("place", order.place.as_deref().map(serde_json::from_str::<edits::Edit>).transpose())?;
    let place = place.map(|edit| place_of(edits::Edit { action: edits::Action::Unset, ..edit }));
    let mut places = Vec::from_iter(path.as_deref().map(|path| (path, place.as_ref())));
    places.extend(change.iter().flat_map(Change::edits).map(|file| (file.path.as_str(), Some(&file.edit))));
    let readable = match readable_partition(&relay.store, caller, &target, &places).await? {
        Ok(readable) => readable,
        Err(refusal) => return Ok(refusal),
    };
    let partition = &readable.partition;
    if let Some(file) = change.iter().flat_map(Change::edits).find(|file| has_hidden_value(&readable, file)) {
        let why = format!("the change has a value of {} that you may not read; send it as GET /values/rollback gives it", file.path);
        return Ok(refused(NoValue::Forbidden, why));
    }

    // The result tells whether the change has the value that such a file had.
    if let (Some(rights), Some(change)) = (&readable.rights, change.as_ref().filter(|change| !change.read_paths().is_empty()))
        && let Some(path) = read_files::first_forbidden(&relay.store, rights, &[(&target, change)]).await?.pop().flatten()
    {
        let name = rights.identity.name();
        return Ok(refused(NoValue::Forbidden, format!("{name} may not read {path}, from which the value is inherited")));
    }

    let wanted = if has_key || place.is_some() { Wanted::EachKey(place.as_ref()) } else { Wanted::AnyKey };
    let may_read = |path: &str| readable.may_read(&target, path);
    match Box::pin(trial(relay, partition, path.as_deref().map(|path| (path, wanted)), change, &may_read)).await {
        Ok(mut tried) => {
            let shown = |why: String| stored::rejection_for(&why, &partition.settings.secrets, |path| readable.audience(path));
            tried.rejection = tried.rejection.map(shown);
            Ok(OpsAnswer::done(&tried))
        }
        Err(EffectError::Forge(error @ ForgeError::Unread { .. })) => Ok(refused(NoValue::Unavailable, error)),
        Err(EffectError::Forge(error)) => Err(Halt::refused(error)),
        Err(EffectError::Store(error)) => Err(error.into()),
    }
}

/// The result of a trial would tell whether the file has had this value.
fn has_hidden_value(readable: &Readable<'_>, FileEdit { path, edit }: &FileEdit) -> bool {
    let file = readable.partition.settings.secrets.in_file(path, Origin::OutsideSecret);
    // A map that only names its item has no value.
    let names_item = |item: &serde_json::Value| item.as_object().is_some_and(|pairs| pairs.keys().eq(["name"]));
    if matches!(&edit.action, edits::Action::Add { value, .. } | edits::Action::Remove { value, .. } if names_item(value)) {
        return false;
    }
    shown_edit(edit, file.read_by(readable.audience(path))) != shown_edit(edit, file)
}

/// `text` is the JSON of the member `change` of a request.
pub(super) fn change_in(text: &str) -> Result<Option<Change>, String> {
    let body = json!({ "action": "change", "subject_id": "trial", "change": exact_json(text)? });
    let body = serde_json::to_vec(&edits::AsWritten(&body)).unwrap_or_default();
    Ok(Request::parse(&body).map_err(|problems| problems.join("; "))?.change)
}

fn planned_change(text: &str) -> Result<Change, String> {
    change_in(text)?.filter(Change::is_rollback).ok_or_else(|| "send the change as GET /values/rollback gives it".to_owned())
}

async fn trial(
    relay: &Relay,
    partition: &Partition,
    file: Option<(&str, Wanted<'_>)>,
    change: Option<Change>,
    may_read: &(dyn Fn(&str) -> bool + Sync),
) -> Result<TriedRollback, EffectError> {
    let project = ProjectRef::of(&partition.settings);
    let mut paths: BTreeSet<String> = file.iter().map(|(path, _)| (*path).to_owned()).collect();
    if let Some(change) = &change {
        paths.extend(change.all_edits().chain(change.undo()).map(|file| file.path.clone()));
    }
    let locks = change.as_ref().map(|change| locks_of(change, partition)).unwrap_or_default();
    paths.extend(locks.iter().cloned());
    // The plan of a rollback takes an inherited value from the history of its file.
    if let Some(layout) = ServiceLayouts::read(&relay.store).await?.stored(partition.key.as_str()) {
        let readers = layout.readers(&relay.store, &paths.iter().map(String::as_str).collect()).await?;
        let others = readers.map(|readers| readers.paths).unwrap_or_default();
        paths.extend(others);
    }
    let head = pipeline::branch::follow_history(relay, &project, &paths).await?;

    // A secret may just have moved to one of the files.
    let now = partitions::partition(&relay.store, &partition.key).await?;
    let partition = now.as_ref().unwrap_or(partition);
    if let Some((path, wanted)) = file {
        Box::pin(earlier::record(relay, partition, &head, path, wanted)).await?;
    }
    let Some(change) = change else { return Ok(TriedRollback::default()) };
    match Box::pin(image_names::record(relay, partition, &head, &change)).await? {
        ImageNames::Fit => {}
        ImageNames::Recorded => {
            let why = "a commit has changed the image's name with its tag; roll back again, and Muster returns both";
            return Ok(TriedRollback { rejection: Some(why.to_owned()), plan_again: true, ..TriedRollback::default() });
        }
        ImageNames::Unclear { key, commit } => {
            let why = format!(
                "commit {commit:.8} has changed {key} with the tag, and Muster cannot tell which name the earlier tag needs now; \
                 set the name and the tag yourself"
            );
            return Ok(TriedRollback { rejection: Some(why), ..TriedRollback::default() });
        }
    }
    let knows_more_of_locks = Box::pin(record_locks(relay, partition, &head, &locks)).await?;
    let later_keys = Box::pin(pipeline::rollback::later_keys(relay, partition, &head, &change)).await?;
    let mut members = vec![(OperationId::new(), change)];
    let mut refused = pipeline::rollback::prepare(relay, &partition.key, &project, &mut members).await?;
    let mut doubts = Doubts::new();
    if refused.is_empty() {
        let at = project.at(&*relay.forge, &head);
        let settings = &partition.settings;
        let places = settings.places();
        let (files, rendered) = first_rendering(at, &places, &members, &settings.allowed_prefixes, &settings.secrets).await?;
        refused.clone_from(&rendered.expelled);
        if refused.is_empty() {
            let scope = DraftScope {
                batch: None,
                partition: &partition.key,
                project: &project,
                places: &places,
                allowed_prefixes: &settings.allowed_prefixes,
                secrets: &settings.secrets,
                gives_up: false,
            };
            refused = Box::pin(relay.check_inherited(&scope, &head, &members)).await?;
            if refused.is_empty() {
                let found = Box::pin(relay.doubts(&scope, &head, &members, (&files, &rendered), Some(may_read))).await?;
                doubts.extend(found.into_iter().flat_map(|(_, own)| own));
            }
        }
    }

    let mut tried = TriedRollback { rejection: refused.pop().map(|one| one.reason), later_keys, ..TriedRollback::default() };
    if members.iter().any(|(_, change)| change.accepts_doubts()) {
        tried.warnings = doubts.iter().map(|doubt| format!("{}.", doubt.message)).collect();
    } else if !doubts.is_empty() {
        tried.rejection = Some(doubts::rejection(&doubts));
    }
    Ok(TriedRollback { plan_again: tried.rejection.is_some() && knows_more_of_locks, doubts, ..tried })
}

/// The locks of the charts whose dependencies the rollback changes, unless a bot writes them.
fn locks_of(change: &Change, partition: &Partition) -> BTreeSet<String> {
    let settings = &partition.settings;
    let locks = change.edits().iter().filter(|file| is_of_dependencies(file)).filter_map(|file| lock_of(&file.path));
    locks.filter(|lock| is_allowed(lock, &settings.allowed_prefixes) && !is_generated(lock, &settings.generated_paths)).collect()
}

/// The history has the keys of a lock only after a promotion or a rollback has needed them. Returns whether it has got more.
async fn record_locks(relay: &Relay, partition: &Partition, head: &str, locks: &BTreeSet<String>) -> Result<bool, EffectError> {
    let paths = locks.iter().map(String::as_str).collect();
    let before = Present::in_files(&relay.store, &partition.key, &paths).await?;
    for lock in locks {
        earlier::record(relay, partition, head, lock, Wanted::EachKey(None)).await?;
    }
    Ok(Present::in_files(&relay.store, &partition.key, &paths).await? != before)
}
