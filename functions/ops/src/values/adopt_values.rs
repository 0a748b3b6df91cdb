//! `adopt` with `only_values`: records the image tags and chart versions in the folders of a partition.

use std::time::Instant;

use api::ops::branch::AdoptedValues;
use api::ops::orders;
use model::ids::PartitionKey;
use pipeline::branch::values::first::Inventory;
use pipeline::relay::{EffectError, Relay};
use shared::read::partitions::{partition, unknown_partition};

use crate::access::branch;
use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid};

pub async fn adopt(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::AdoptValues>()?;
    let key = valid("partition", PartitionKey::parse(order.partition))?;
    let after = order.after.unwrap_or_default();
    let partition = partition(&relay.store, &key).await?.ok_or_else(|| Halt::refused(unknown_partition(&key)))?;
    if partition.closed_at.is_some() {
        return Ok(OpsAnswer::done(&AdoptedValues::default()));
    }
    let mut inventory = Inventory { is_dry_run: command.dry_run, after: after.clone(), ..Inventory::default() };
    match pipeline::branch::take_inventory(relay, &partition, &mut inventory, stop_at).await {
        Err(EffectError::Store(error)) => Err(error.into()),
        Err(EffectError::Forge(error)) if inventory.after == after => Ok(branch::refusal(&error)),
        Ok(()) | Err(EffectError::Forge(_)) => {
            Ok(OpsAnswer::done(&AdoptedValues { new_values: inventory.values, next: (!inventory.is_finished).then_some(inventory.after) }))
        }
    }
}
