//! Removes at once what the sweep would remove over time.

use std::time::Instant;

use api::ops::orders;
use pipeline::relay::Relay;
use serde_json::json;
use shared::StoreError;
use shared::transactions::command::{Change, Concerns};
use shared::transactions::operate::record_command::RecordCommand;
use shared::transactions::sweep::purge::{PurgeContents, PurgeDated, Purged};

use crate::answer::{Answered, OpsAnswer};
use crate::event::Event;

pub async fn purge(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, _) = event.signed::<orders::Purge>()?;
    let (purged, finished) = all(relay, command.dry_run, stop_at).await?;
    let after = json!({
        "removed": {
            "idempotency_records": purged.idempotency, "outbox_rows": purged.outbox, "contents": purged.contents,
            "paths": purged.paths, "waiting_rows": purged.waiting_rows, "proposals": purged.proposals, "values": purged.values,
        },
        "finished": finished,
    });
    if purged.total() == 0 {
        return Ok(OpsAnswer::already(after));
    }
    let change = Change { before: json!(null), after };
    // Each transaction is committed separately, and so is the record of all of them.
    let outcome = relay.store.run(&RecordCommand { command, concerns: Concerns::default(), change }).await?;
    Ok(OpsAnswer::of_record(outcome))
}

/// `true` if nothing is left to remove. A dry run counts at most one transaction of rows that are removed by their date.
async fn all(relay: &Relay, dry_run: bool, stop_at: Instant) -> Result<(Purged, bool), StoreError> {
    let mut all = Purged::default();
    loop {
        let dated = relay.store.run(&PurgeDated { dry_run }).await?;
        all.add(&dated);
        if dry_run || !dated.has_written() {
            break;
        }
        if Instant::now() >= stop_at {
            return Ok((all, false));
        }
    }
    let mut after = None;
    loop {
        let contents = relay.store.run(&PurgeContents { after, dry_run }).await?;
        all.add(&contents);
        match contents.next {
            None => return Ok((all, true)),
            Some(_) if Instant::now() >= stop_at => return Ok((all, false)),
            Some(next) => after = Some(next),
        }
    }
}
