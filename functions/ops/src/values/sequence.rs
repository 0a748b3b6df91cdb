//! `reset_sequence`: forgets the numbers of a file's keys.

use api::ops::orders;
use model::decide::admit::route::route;
use model::ids::TargetKey;
use model::paths::check_path;
use pipeline::relay::Relay;
use serde_json::Value;
use shared::read::settle::batch;
use shared::read::{moves, siblings, spellings, targets};
use shared::transactions::values::reset_sequence::ResetSequence;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid};

pub async fn reset(relay: &Relay, event: Event) -> Answered {
    let (command, orders::ResetSequence { target_key, path, document, keys }) = event.signed()?;
    let target = valid("target_key", TargetKey::parse(target_key))?;
    valid("path", check_path(&path))?;
    let store = &relay.store;
    let target = spellings::target(store, &target).await?;
    let Some(home) = targets::home(store, &target).await? else { return Err(Halt::refused(format!("there is no target {target}"))) };
    let partition = route(&target, &home, &siblings::of_target(store, &target).await?, &[path.as_str()]).map_err(Halt::refused)?;
    let Some((project, _, branch)) = batch::project(store, &partition).await? else {
        return Err(Halt::refused(format!("there is no partition {partition}")));
    };
    let moves = moves::backwards(store, &project, &branch, &[path.as_str()].into()).await?.remove(&path).unwrap_or_default();
    let outcome = store.run(&ResetSequence { partition, path, moves, document, keys, command }).await?;
    Ok(OpsAnswer::from_outcome(outcome, |open| {
        OpsAnswer::refused(format!("the change {open} has a sequence, and has not ended; wait for it or withdraw it first"), Value::Null)
    }))
}
