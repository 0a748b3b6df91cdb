//! An admission does not wait for the reader of the branch while Muster calls no forge.

use std::sync::Arc;
use std::time::Duration;

use adapters::rounds::Rounds;
use model::ids::PartitionKey;
use muster_tests::World;
use muster_tests::deadline::within;
use muster_tests::journey::Journey;
use serde_json::json;
use shared::transactions::admit::{Admissions, Terms};
use tokio::sync::mpsc::{Receiver, channel};

use super::{Api, OLGA, event, grant_body};
use crate::places::with_places;

const LIMITED: u8 = 2;
const DOWN: u8 = 3;

/// Nobody reads the branch, and a call may take a day. So an admission that waits for the reader does not end.
async fn without_reader() -> (Journey, Api, Receiver<PartitionKey>) {
    let journey =
        with_places(json!([{ "path": "teams/{target_key}.yaml", "at": ["members"] }]), &[("teams/db.yaml", "members: []\n")]).await;
    let (runner, asked) = channel(8);
    let mut api = Api::of(&journey.world);
    api.state.call_limit = Duration::from_secs(86_400);
    api.state.rounds = Some(Arc::new(Rounds::within(runner)));
    api.state.admissions = Admissions::new(api.state.store.clone(), Terms { doubts_stored_names: true, ..Terms::default() }, None);
    (journey, api, asked)
}

async fn hold_calls(world: &World, state: u8) {
    let hold = "REPLACE INTO forge_circuit (forge_key, state, until_at) VALUES ('forge', ?, CURRENT_TIMESTAMP(6) + INTERVAL 1 HOUR)";
    world.sql(hold, (state,)).await;
}

#[tokio::test]
async fn a_forge_that_is_down_or_limited_delays_no_answer() {
    let (journey, api, mut asked) = without_reader().await;
    let world = &journey.world;

    for (state, target) in [(LIMITED, "db"), (DOWN, "wiki")] {
        hold_calls(world, state).await;
        let revoke = json!({ "action": "revoke", "subject_id": "ben", "target_key": target });
        let refused = within("the answer", api.post(OLGA, "revoke", &revoke)).await;
        assert_eq!(refused.problem(), (503, "try-again".to_owned()));
        assert!(asked.try_recv().is_err(), "a round could not read the branch");
    }

    let admitted = within("the answer", api.post(OLGA, "grant", &grant_body("ann"))).await;
    assert_eq!((admitted.status, world.count("due_comparison").await), (201, 0), "{admitted:?}");
}

#[tokio::test]
async fn a_grant_stays_behind_a_revoke_of_its_call_that_needs_the_branch() {
    let (journey, api, _asked) = without_reader().await;
    hold_calls(&journey.world, DOWN).await;
    let item = |key: &str, action: &str, person: &str| json!({ "idempotency_key": key, "action": action, "subject_id": person, "target_key": "db" });
    let call = json!({ "requests": [item("a", "revoke", "ann"), item("b", "grant", "ann"), item("c", "grant", "ben")] }).to_string();

    let answer = within("the answer", api.send(&event(OLGA, "POST", "/requests/batch", "", Some(&call)))).await;

    let statuses = [0, 1, 2].map(|at| &answer.body["results"][at]["http_status"]);
    assert_eq!(statuses, [503, 503, 201], "{answer:?}");
}

#[tokio::test]
async fn the_wait_ends_when_the_reader_finds_the_forge_down() {
    let (journey, api, mut asked) = without_reader().await;
    let world = &journey.world;
    let reader = async {
        asked.recv().await;
        hold_calls(world, DOWN).await;
    };

    let body = grant_body("ann");
    let both = async { tokio::join!(api.post(OLGA, "grant", &body), reader) };
    let (admitted, ()) = within("the answer", Box::pin(both)).await;
    assert_eq!(admitted.status, 201, "{admitted:?}");
}
