//! The action `try_change`: names the doubts that a round would have about a change of keys. It sends nothing.

use api::doubts::{TriedChange, TryChange};
use api::values::NoValue;
use edits::Action;
use model::decide::claim::render::{Members, render};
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

    Ok(match Box::pin(trial(relay, &readable.partition, change)).await.map_err(unread)? {
        Some(tried) => OpsAnswer::done(&tried),
        None => refused(NoValue::Unreadable, "the edits do not fit the files of the target branch"),
    })
}

fn change_of_keys(text: &str) -> Result<Change, String> {
    let has_only_edits = |change: &Change| change.files().is_empty() && change.expects().is_empty() && !change.is_rollback();
    change_in(text)?.filter(has_only_edits).ok_or_else(|| "send a change that has only edits".to_owned())
}

/// `None`: a round would reject the change for another cause.
async fn trial(relay: &Relay, partition: &Partition, change: Change) -> Result<Option<TriedChange>, EffectError> {
    let settings = &partition.settings;
    let project = ProjectRef::of(settings);
    let places = settings.places();
    let paths = change.edits().iter().map(|file| file.path.clone()).collect();
    let head = pipeline::branch::follow_files(relay, &project, &paths).await?;

    let mut members: Members = vec![(OperationId::new(), change)];
    let files = base(project.at(&*relay.forge, &head), &places, &members).await?;
    let has_unclear_type = !keep_types([&mut members[0].1], &files).is_empty();

    // A condition, or an item of a list, would let the caller try guesses about a secret.
    let edits = &mut members[0].1.writes_mut().edits;
    edits.retain(|file| matches!(file.edit.action, Action::Set(_) | Action::Unset));
    for file in edits {
        file.edit.was.take_if(|was| was.is_some());
    }
    let rendered = render(&members, &files, &settings.allowed_prefixes);
    if has_unclear_type || !rendered.expelled.is_empty() {
        return Ok(None);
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
    let found = Box::pin(relay.doubts(&scope, &head, &members, (&files, &rendered))).await?;
    Ok(Some(TriedChange { doubts: found.into_iter().flat_map(|(_, doubts)| doubts).collect() }))
}
