//! The action `try_change`: names the doubts that a round would have about a change of keys. It sends nothing.

use api::doubts::{TriedChange, TryChange};
use api::values::NoValue;
use edits::Action;
use model::decide::claim::render::{Members, render_with_places};
use model::ids::{OperationId, TargetKey};
use model::request::{Change, keep_types};
use model::rules::Identity;
use model::secrets::Audience;
use pipeline::contents::base;
use pipeline::forge::ProjectRef;
use pipeline::relay::{DraftScope, EffectError, Relay};
use shared::read::partitions::Partition;

use super::get::{readable_partition, refused, selects_by_value};
use super::plan_promotion::unread;
use super::try_rollback::change_in;
use crate::answer::{Answered, OpsAnswer};
use crate::event::{Event, valid};

/// `caller` is `None` for an operator.
pub async fn run(relay: &Relay, event: Event, caller: Option<&Identity>) -> Answered {
    let asked: TryChange = event.read()?;
    let target = valid("target_key", TargetKey::parse(asked.target_key))?;
    let change = valid("change", change_of_keys(&asked.change))?;

    let places = Vec::from_iter(change.edits().iter().map(|file| (file.path.as_str(), Some(&file.edit))));
    let readable = match readable_partition(&relay.store, caller, &target, &places).await? {
        Ok(readable) => readable,
        Err(refusal) => return Ok(refusal),
    };
    // The answer would tell whether the selector has guessed a value.
    let mut selecting = change.edits().iter().filter(|file| file.edit.at.iter().any(selects_by_value));
    if let Some(file) = selecting.find(|file| readable.audience(&file.path) == Audience::Wide) {
        return Ok(refused(NoValue::Forbidden, format!("you may select the items of {} only by their names", file.path)));
    }

    let may_read = |path: &str| readable.may_read(&target, path);
    Box::pin(trial(relay, &readable.partition, change, &may_read)).await.map_err(unread)
}

fn change_of_keys(text: &str) -> Result<Change, String> {
    let has_only_edits = |change: &Change| change.files().is_empty() && change.expects().is_empty() && !change.is_rollback();
    change_in(text)?.filter(has_only_edits).ok_or_else(|| "send a change that has only edits".to_owned())
}

/// A refusal with the code `unreadable` says why a round would reject the change.
async fn trial(
    relay: &Relay,
    partition: &Partition,
    change: Change,
    may_read: &(dyn Fn(&str) -> bool + Sync),
) -> Result<OpsAnswer, EffectError> {
    let settings = &partition.settings;
    let project = ProjectRef::of(settings);
    let places = settings.places();
    let paths = change.edits().iter().map(|file| file.path.as_str()).collect();
    let head = pipeline::branch::follow_surroundings(relay, &project, &paths).await?;

    let mut members: Members = vec![(OperationId::new(), change)];
    let files = base(project.at(&*relay.forge, &head), &places, &members).await?;
    if let Some((_, unclear)) = keep_types([&mut members[0].1], &files).pop_first() {
        return Ok(refused(NoValue::Unreadable, unclear));
    }

    // A condition, or an item of a list, would let the caller try guesses about a secret.
    let edits = &mut members[0].1.writes_mut().edits;
    let has_items = edits.extract_if(.., |file| !matches!(file.edit.action, Action::Set(_) | Action::Unset)).count() > 0;
    for file in edits {
        file.edit.was = None;
    }
    let rendered = render_with_places(&places, &members, &files, &settings.allowed_prefixes, &settings.secrets);
    match rendered.expelled.first() {
        Some(_) if has_items => {
            return Ok(refused(NoValue::Forbidden, "a trial leaves out the items of lists, and the other edits need them"));
        }
        Some(rejected) => return Ok(refused(NoValue::Unreadable, &rejected.reason)),
        None => {}
    }

    let scope = DraftScope {
        batch: None,
        partition: &partition.key,
        project: &project,
        places: &places,
        allowed_prefixes: &settings.allowed_prefixes,
        secrets: &settings.secrets,
        gives_up: false,
    };
    let found = Box::pin(relay.doubts(&scope, &head, &members, (&files, &rendered), Some(may_read))).await?;
    Ok(OpsAnswer::done(&TriedChange { doubts: found.into_iter().flat_map(|(_, doubts)| doubts).collect() }))
}
