//! Counts the round trips of the transactions that land a batch, and compares them with docs/internals/TRANSACTIONS.md.

use model::state::FailCause;
use muster_tests::World;
use muster_tests::commands::{admit_group, begin_fail, claim, fail, grant, record_merge_request, record_render, succeed};
use muster_tests::proxy::{Harm, Moment, Proxy};
use muster_tests::reviewed::{assert_reviewed, with_section};
use shared::transactions::claim::ClaimOutcome;
use shared::transactions::deliveries::{DeliveryOutcome, LeaseDeliveries, LeaseToken, RecordDeliveries, Scope};
use shared::{Guarded, Store};

/// Runs transactions behind a proxy, and notes the trips of each by its name and outcome.
struct Counting {
    store: Store,
    network: Proxy,
    trips: Vec<(String, u32)>,
}

impl Counting {
    async fn run<G: Guarded>(&mut self, transaction: &G) -> G::Outcome {
        let before = self.network.trips();
        let outcome = self.store.run(transaction).await.expect("an outcome");
        self.trips.push((format!("`{}` | `{}`", G::NAME, G::outcome_name(&outcome)), self.network.trips() - before));
        outcome
    }
}

/// The first batch of the requests fails, and the second one succeeds.
async fn trips_with(requests: u32) -> Vec<(String, u32)> {
    let world = World::new().await.with_target("db", "default", Some(1_000)).await;
    world.sql("UPDATE merge_partition SET max_requests = 1000, content_attempts = 11", ()).await;
    let (store, network) = world.store_harmed(Moment::Commit, Harm::Reset, 0, |_| {}).await;
    let mut counting = Counting { store, network, trips: Vec::new() };
    let lease = LeaseDeliveries { scope: Scope::Events, most: requests, token: LeaseToken::random() };
    counting.run(&lease).await;
    counting.run(&admit_group((0..requests).map(|number| grant(&format!("person-{number}"), "db")))).await;
    let events = counting.run(&lease).await;
    assert_eq!(events.len(), requests as usize);
    let outcomes = events.into_iter().map(|event| (event.key, DeliveryOutcome::Delivered)).collect();
    let _ = counting.run(&RecordDeliveries { token: lease.token, outcomes }).await;
    let ClaimOutcome::Claimed { batch, members } = counting.run(&claim("first")).await else { panic!("nothing was claimed") };
    assert_eq!(members.len(), requests as usize);
    let _ = counting.run(&record_render(batch)).await;
    let _ = counting.run(&record_merge_request(batch, 1)).await;
    let _ = counting.run(&begin_fail(batch, FailCause::Infrastructure)).await;
    let _ = counting.run(&fail(batch, "settler")).await;
    let _ = counting.run(&succeed(world.claimed("second").await, "settler")).await;
    counting.trips
}

#[tokio::test]
async fn the_document_shows_the_trips_of_each_transaction() {
    let one = trips_with(1).await;
    let hundred = trips_with(100).await;
    let thousand = trips_with(1_000).await;
    let mut table = "| transaction | outcome | 1 request | 100 | 1,000 |\n|---|---|---|---|---|\n".to_owned();
    for (((name, one), hundred), thousand) in one.into_iter().zip(hundred).zip(thousand) {
        assert_eq!([&hundred.0, &thousand.0], [&name; 2]);
        table += &format!("| {name} | {one} | {} | {} |\n", hundred.1, thousand.1);
    }
    assert_reviewed("docs/internals/TRANSACTIONS.md", |text| with_section(text, "<!-- trips -->\n", "<!-- end of trips -->", &table));
}
