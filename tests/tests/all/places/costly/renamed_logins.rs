//! The reader of the branch gives an access to a linked name while a request for that access arrives. No order changes the result.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use adapters::rounds::Rounds;
use muster_tests::probes::{At, Pause};
use pipeline::branch::follow_all;
use pipeline::relay::Relay;
use shared::tx::{Point, Probe};
use shared::{BoxFuture, Store, StoreError};

use super::renamed_files::waiting_api;
use crate::http::OLGA;
use crate::places::*;

/// Runs the reader before one of the statements by which admissions read accesses.
struct ReadBefore {
    reader: Relay,
    /// Counted from 0.
    number: u32,
    met: AtomicU32,
}

impl Probe for ReadBefore {
    fn reached<'a>(&'a self, point: Point<'a>) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let Point::Statement { transaction: "admit", sql, .. } = point else { return Ok(()) };
            let reads_access = sql.contains("*/ SELECT") && sql.contains(" binding ");
            if reads_access && self.met.fetch_add(1, Ordering::SeqCst) == self.number {
                follow_all(&self.reader).await;
            }
            Ok(())
        })
    }
}

/// Each request, with the file and the statuses of both names that it must leave.
fn stories() -> Vec<(Value, &'static str, [&'static str; 2])> {
    let mut stories = Vec::new();
    for name in ["kim-old", "kim-new"] {
        let grant = json!({ "action": "grant", "subject_id": name, "target_key": "core", "attributes": { "role": "admin" } });
        stories.push((grant, "reader: [ann]\nadmin: [ben, kim-new]\n", ["CLOSED", "ACTIVE"]));
        let revoke = json!({ "action": "revoke", "subject_id": name, "target_key": "core" });
        stories.push((revoke, "reader: [ann]\nadmin: [ben]\n", ["CLOSED", "CLOSED"]));
    }
    stories
}

async fn with_unread_rename() -> Journey {
    let journey = with_places(teams(), &[(CORE, "reader: [ann, kim-old]\nadmin: [ben]\n")]).await;
    adopt(&journey).await;
    order(&journey, "link", json!({ "subject_id": "kim-old", "other_names": ["kim-new"], "is_one_person": true })).await;
    push(&journey, &[(CORE, "reader: [ann, kim-new]\nadmin: [ben]\n")]).await;
    journey
}

/// Sends the request as the command does, which repeats it after a 503. `read` runs while the admission waits for a read of the branch.
async fn send(journey: &Journey, store: Store, request: &Value, read: impl AsyncFn()) {
    let (runner, _asked) = tokio::sync::mpsc::channel(8);
    let api = waiting_api(store, Rounds::within(runner));
    let is_answered = Cell::new(false);

    let caller = async {
        let mut answer = api.post(OLGA, "kim", request).await;
        if answer.status == 503 {
            answer = api.post(OLGA, "kim", request).await;
        }
        is_answered.set(true);
        answer
    };
    let reader = until("the answer", async || {
        if journey.world.count("due_comparison").await > 0 {
            read().await;
        }
        is_answered.get().then_some(())
    });

    let (answer, ()) = tokio::join!(caller, reader);
    assert_eq!(answer.status, 201, "{answer:?}");
}

async fn assert_result(journey: &Journey, text: &str, statuses: [&str; 2]) {
    finish(journey).await;
    follow_all(&journey.relay).await;
    assert_eq!(file(journey, CORE), text);
    assert_eq!([journey.binding_of("kim-old", "core").await, journey.binding_of("kim-new", "core").await], statuses);

    // `drift` lists the old name until an operator has confirmed its removal.
    order(journey, "adopt", json!({ "partition": "default", "end_at_most": 1 })).await;
    assert_agree(journey).await;
}

#[tokio::test]
async fn a_rename_that_is_read_at_any_point_of_an_admission_changes_no_result() {
    for (request, text, statuses) in stories() {
        for number in 0.. {
            println!("{number} {request}");
            let journey = with_unread_rename().await;
            let probe = Arc::new(ReadBefore { reader: journey.relay.clone(), number, met: AtomicU32::new(0) });
            let read = async || {
                follow_all(&journey.relay).await;
            };
            send(&journey, journey.world.store_probed(probe.clone()), &request, read).await;
            assert_result(&journey, text, statuses).await;

            if probe.met.load(Ordering::SeqCst) <= number {
                assert!(number > 2, "an admission reads each name and its access");
                break;
            }
        }
    }
}

/// The reader first records the new name, and then ends the old one.
#[tokio::test]
async fn a_request_while_both_names_have_the_access_changes_no_result() {
    for (request, text, statuses) in stories() {
        println!("{request}");
        let journey = with_unread_rename().await;
        let pause = Pause::new("end_absent", At::Statement(1));
        let reader = Relay { store: journey.world.store_probed(pause.clone()), ..journey.relay.clone() };

        let read = async || {
            pause.release();
            follow_all(&journey.relay).await;
        };
        let meanwhile = async {
            pause.reached().await;
            send(&journey, journey.world.store(), &request, read).await;
            pause.release();
        };
        tokio::join!(meanwhile, follow_all(&reader));
        assert_result(&journey, text, statuses).await;
    }
}
