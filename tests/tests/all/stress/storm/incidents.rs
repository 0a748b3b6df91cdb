//! An incident on a repository: jobs, a hotfix with a hold, a split of the branch, an offboarding and rounds, all at the same time.

use std::time::Duration;

use futures_util::future::join_all;
use model::request::Request;
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::points::tell_verdict;
use muster_tests::rules::{asking, operator};
use muster_tests::{AdmitGroup, grant, request};
use serde_json::{Value, json};
use shared::transactions::admit::AdmitOutcome;

use super::tally::Tally;
use crate::places::{end_of, file, finish, order, push};

const JOBS: u64 = 6;
const ROUNDS: u64 = 4;
const FOLDER: &str = "access/apps/";
const SHOP: &str = "access/apps/shop.yaml";
/// A file in the same folder, whose place nobody holds.
const CART: &str = "access/apps/cart.yaml";
const REFUSALS: [&str; 3] = ["place_held", "stale_sequence", "not_allowed"];
const LEAVER: &str = "dana";

fn change(path: &str, tag: &str, mut body: Value) -> Request {
    let edit = json!({ "path": path, "at": ["tag"], "set": tag });
    body["subject_id"] = json!(path);
    body["action"] = json!("change");
    body["change"] = json!({ "edits": [edit] });
    request(&body)
}

fn job(path: &str, number: u64) -> Request {
    change(path, &format!("v{number}"), json!({ "sequence": number, "sequence_of_place": true }))
}

fn admit(request: Request) -> AdmitGroup {
    AdmitGroup { members: vec![asking(&operator("bob@example.com"), request)], strict_targets: false }
}

/// Starts the work after a delay that differs between actors and between incidents. The delay only varies the order.
async fn staggered<T>(incident: u64, actor: u64, work: impl Future<Output = T>) -> T {
    tokio::time::sleep(Duration::from_millis((incident * 37 + 11) * (actor * actor + 1) % 331)).await;
    work.await
}

async fn incident(number: u64, tally: &mut Tally) {
    let journey = Journey::new().await;
    let world = &journey.world;
    push(&journey, &[(SHOP, "tag: v0\n"), (CART, "tag: v0\n")]).await;
    let store = world.store_patient(8);
    let relay = journey.runner(|options| options.connections = 8);
    let mut requests =
        vec![change(SHOP, "hotfix", json!({ "hold": true })), grant("ann", "db"), grant(LEAVER, "db"), grant(LEAVER, "wiki")];
    requests.extend((1..=JOBS).flat_map(|build| [job(SHOP, build), job(CART, build)]));
    let sent = requests.len() as u64;
    let admissions = requests.into_iter().zip(0..).map(|(request, actor)| {
        staggered(number, actor, async {
            let transaction = admit(request);
            // After `preempted`, a caller sends its request again.
            let is_last = |outcome: &Result<Vec<AdmitOutcome>, _>| !matches!(outcome.as_deref(), Ok([AdmitOutcome::Preempted]));
            let outcome = until("an answer to an admission", async || Some(store.run(&transaction).await).filter(is_last)).await;
            (transaction, outcome)
        })
    });
    let rounds = (0..ROUNDS).map(|actor| staggered(number, 20 + actor, claim_round::handle(&relay, json!({}), stop_at())));
    let split = || order(&journey, "split_partition", json!({ "partition": "apps", "folders": [FOLDER] }));
    let (admissions, rounds, split_answer, offboarded) = tokio::join!(
        join_all(admissions),
        join_all(rounds),
        staggered(number, 30, split()),
        staggered(number, 31, order(&journey, "offboard", json!({ "subject_id": LEAVER }))),
    );
    assert!(rounds.iter().all(Result::is_ok), "incident {number}: {rounds:?}");
    assert_eq!((&offboarded["outcome"], &offboarded["refused"]), (&json!("done"), &json!([])), "incident {number}: {offboarded}");
    world.assert_invariants().await;
    finish(&journey).await;

    for (transaction, outcome) in admissions {
        let outcomes = tally.judged(transaction, outcome).map(|(_, outcomes)| outcomes);
        if let Some([AdmitOutcome::Admitted(admission)]) = outcomes.as_deref() {
            let end = end_of(&journey, &admission.operation).await;
            assert!(
                ["MERGED", "CLOSED", "REJECTED held", "REJECTED offboarded", "WITHDRAWN"].iter().any(|allowed| end.starts_with(allowed)),
                "incident {number}: {end}"
            );
        }
    }
    let answered: u64 = REFUSALS.iter().chain(&["admitted"]).map(|outcome| tally.of(outcome)).sum();
    assert_eq!(answered, (number + 1) * sent, "incident {number}: {tally} {:?}", tally.errors);
    assert_eq!([file(&journey, SHOP), file(&journey, CART)], ["tag: hotfix\n".to_owned(), format!("tag: v{JOBS}\n")], "incident {number}");
    let files = journey.forge.git(&["ls-tree", "-r", "--name-only", "main"]).expect("a tree");
    assert!(files.contains("access/db/ann.json") && !files.contains(LEAVER), "incident {number}: {files}");

    // A split is refused while its folder has a request in a batch.
    if split_answer["outcome"] != "done" {
        assert!(split_answer["outcome"] == "refused" && split_answer.to_string().contains("batch"), "incident {number}: {split_answer}");
        assert_eq!(split().await["outcome"], "done", "incident {number}");
    }
    for (late, refusal) in [job(SHOP, JOBS + 1), job(CART, 1), grant(LEAVER, "vault")].into_iter().zip(REFUSALS) {
        let outcome = world.ask_as(admit(late).members.remove(0)).await;
        assert_eq!(outcome.name(), refusal, "incident {number}");
    }
    world.assert_invariants().await;
}

async fn incidents(count: u64) -> Tally {
    let mut tally = Tally::default();
    for number in 0..count {
        Box::pin(incident(number, &mut tally)).await;
    }
    tally
}

#[tokio::test]
async fn a_hotfix_stays_and_a_leaver_has_no_access_while_the_branch_is_split() {
    incidents(1).await;
}

#[tokio::test]
#[ignore = "some minutes: `make storm`"]
async fn at_full_size() {
    const COUNT: u64 = 60;
    let tally = incidents(COUNT).await;
    println!("{tally}");
    for refusal in REFUSALS {
        assert!(tally.of(refusal) > 0, "no admission had the outcome {refusal}: {tally}");
    }
    tell_verdict("incidents", &format!("{COUNT} runs with a hold, a split and a lock-out; no file had a wrong value"));
}
