//! Requests with the action `change`: the newest value of a place wins.

mod admitting;
mod apply;
mod failed_holds;
mod holding;
mod landing;
mod order;
mod order_table;
pub mod planning;
mod proposing;
mod recording;
mod releasing;
mod restoring;
mod texts;

pub mod costly {
    pub mod incidents;
    mod long_searches;
    mod parts;
    mod returning;
    mod reverts;
    mod urgent;
}

mod slow {
    mod histories;
}

use model::ids::{BatchId, ClaimToken, OperationId};
use model::request::{OrderOptions, Request};
use model::state::FailCause;
use muster_tests::*;
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::settle::recover::{Recover, RecoverTo};

pub const SHOP: &str = "access/apps/shop.yaml";

/// What `muster set --sequence` sends for the file of the shop.
pub fn job(number: u64, values: &[(&str, &str)]) -> Request {
    let keys: Vec<&str> = values.iter().map(|(key, _)| *key).collect();
    let order = OrderOptions { sequence_of_place: true, ..OrderOptions::default() };
    Request { subject: subject(&format!("shop:{}", keys.join(","))), sequence: Some(number), order, ..set("shop", values) }
}

pub fn by_person(values: &[(&str, &str)]) -> Request {
    Request { sequence: None, ..job(0, values) }
}

pub fn hold(values: &[(&str, &str)]) -> Request {
    let unnumbered = by_person(values);
    Request { order: OrderOptions { hold: true, ..unnumbered.order }, ..unnumbered }
}

fn tag(value: &str) -> Request {
    set("shop", &[("tag", value)])
}

/// The batch and its members. `None`: nothing was claimed.
async fn round(world: &World) -> Option<(BatchId, Vec<OperationId>)> {
    match world.run(&Claim { token: ClaimToken::random(), ..claim("") }).await {
        ClaimOutcome::Claimed { batch, members } => Some((batch, members)),
        _ => None,
    }
}

/// Claims and merges one batch, and returns its members.
async fn merged(world: &World) -> Vec<OperationId> {
    let Some((batch, members)) = round(world).await else { return Vec::new() };
    let _ = world.run(&succeed(batch, "settler")).await;
    members
}

async fn end_by(world: &World, batch: BatchId, cause: FailCause) {
    let _ = world.run(&begin_fail(batch, cause)).await;
    let _ = world.run(&fail(batch, "settler")).await;
}

/// Admits the request, and lets its batch fail.
async fn failed(world: &World, request: Request, cause: FailCause) -> OperationId {
    let operation = world.admitted(request).await;
    end_by(world, round(world).await.expect("a batch").0, cause).await;
    operation
}

async fn recovery(world: &World, operation: &OperationId, to: RecoverTo) -> Recover {
    let version = world.scalar("SELECT version FROM operation WHERE operation_id = ?", (operation,)).await;
    Recover { operation: operation.clone(), version, to, actor: principal(OPERATOR) }
}

/// The status, the code, and the successor, as the requester sees them.
async fn state(world: &World, operation: &OperationId) -> (&'static str, Option<String>, Option<OperationId>) {
    let view = shared::read::admit::requests::request(&world.store(), operation).await.expect("an answer").expect("a request");
    (view.status.name(), view.code, view.superseded_by)
}

fn outdated() -> (&'static str, Option<String>, Option<OperationId>) {
    ("CLOSED", Some("outdated".to_owned()), None)
}

fn superseded_by(successor: &OperationId) -> (&'static str, Option<String>, Option<OperationId>) {
    ("CLOSED", Some("superseded".to_owned()), Some(successor.clone()))
}
