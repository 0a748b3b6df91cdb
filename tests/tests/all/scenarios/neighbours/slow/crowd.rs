//! One caller sends arbitrary requests. Forty other callers send ordinary requests, and get the same results as without the first caller.

use std::collections::BTreeMap;

use local::gitlab::PipelinePlan;
use model::ids::OperationId;
use muster_tests::journey::Journey;
use pipeline::settlement::Progress;
use serde_json::{Value, json};

use crate::http::{Api, event, with_header};

const EVE: &str = "eve@example.com";
const OTHERS: usize = 40;
const TARGETS: usize = 8;
/// A pipeline fails if a request in it contains this text.
const BAD: &str = "POISON";
/// 15 pipelines find one bad request among up to 128, and fresh requests take turns with the suspects.
const ROUNDS_MAX: usize = 30;

/// An ordinary request of another caller: caller, target.
fn ordinary(number: usize) -> (String, String) {
    (format!("p{number}@example.com"), format!("t{}", number % TARGETS))
}

fn file_of(number: usize) -> String {
    let (who, target) = ordinary(number);
    format!("access/{target}/{}.json", who.replace('@', "%40"))
}

/// A random generator with the same numbers for the same seed.
struct Dice(u64);

impl Dice {
    fn below(&mut self, sides: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % sides
    }
}

/// A malformed body, or one for files of other callers.
fn nonsense(dice: &mut Dice, turn: usize) -> Value {
    let victim = dice.below(OTHERS);
    let (_, target) = ordinary(victim);
    let file = |path: &str| json!({ "files": [{ "path": path, "content": "{\"role\":\"admin\"}" }] });
    let change = match dice.below(14) {
        0 => file(&file_of(victim)),
        1 => json!({ "files": [{ "path": file_of(victim), "delete": true }] }),
        2 => file(&format!("access/{target}")),
        3 => file(&format!("{}/below", file_of(victim))),
        4 => json!({ "edits": [{ "path": file_of(victim), "at": ["attributes"], "set": "admin" }] }),
        5 => file(&format!("access/{}", "x".repeat(300))),
        6 => file(["access/.woodpecker.yml", "access/a/.gitlab-ci.yml", "../x", "access/eve\u{202e}"][turn % 4]),
        7 => file(&format!("access/link/eve-{turn}")),
        8 => file("access/link"),
        9 => {
            json!({ "files": (0..60).map(|number| json!({ "path": format!("/{number}"), "delete": "x".repeat(2_000) })).collect::<Vec<_>>() })
        }
        10 => json!({ "files": [{ "path": "access/same.txt", "content": format!("{turn}"), "base": "absent" }] }),
        11 => {
            let nested = (0..1 + dice.below(60)).fold(json!(vec![1; 500]), |inner, _| json!([inner]));
            return json!({ "subject_id": format!("eve-{turn}"), "target_key": "t0", "action": "grant", "attributes": { "role": nested } });
        }
        12 => return json!({ "subject_id": "@".repeat(84 + turn % 10), "target_key": "t1", "action": "grant" }),
        _ => return json!({ "subject_id": format!("eve-{turn}"), "target_key": target, "action": "grant", "priority": 9 }),
    };
    let action = if turn.is_multiple_of(2) { "grant" } else { "revoke" };
    json!({ "subject_id": format!("eve-{turn}"), "target_key": "own", "action": action, "change": change, "priority": 9 })
}

/// Sends all requests, and runs rounds until nothing waits. Returns for each ordinary request its state, its file,
/// and the round in which it was merged.
async fn outcome(seed: Option<u64>) -> BTreeMap<usize, (String, Option<String>, usize)> {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::FailIfContent { substring: BAD.into(), after: std::time::Duration::from_millis(10) });
    let git = |args: &[&str]| journey.forge.git(args).expect("git does this").trim().to_owned();
    git(&["read-tree", "main"]);
    git(&["update-index", "--add", "--cacheinfo", &format!("120000,{},access/link", git(&["rev-parse", "main:README.md"]))]);
    let name = ["-c", "user.name=Dora", "-c", "user.email=dora@example.com"];
    let commit = git(&[&name[..], &["commit-tree", &git(&["write-tree"]), "-p", "main", "-m", "By hand"]].concat());
    git(&["update-ref", "refs/heads/main", &commit]);
    for target in 0..TARGETS {
        journey.world.sql("INSERT INTO target (target_key, partition_key) VALUES (?, 'default')", (format!("t{target}"),)).await;
    }
    let api = Api::of(&journey.world).with_plain_callers(&journey.world).await;
    let mut dice = Dice(seed.unwrap_or_default());
    let bad_at = dice.below(OTHERS);
    let mut asked = Vec::new();
    for number in 0..OTHERS {
        if seed.is_some() {
            for turn in [2 * number, 2 * number + 1] {
                let body = nonsense(&mut dice, turn);
                let answer = api.post(EVE, &format!("e{turn}"), &body).await;
                assert!(answer.status < 500 && answer.body.to_string().len() < 50_000, "{body} is answered {answer:?}");
            }
            if number == bad_at {
                let body = json!({ "subject_id": "eve-bad", "target_key": "t3", "action": "grant", "attributes": { "role": BAD } });
                assert_eq!(api.post(EVE, "bad", &body).await.status, 201);
            }
        }
        let (who, target) = ordinary(number);
        let body = json!({ "subject_id": who, "target_key": target, "action": "grant", "attributes": { "role": "reader" } });
        let answer = api.send(&with_header(event(&who, "POST", "/requests", "", Some(&body.to_string())), "idempotency-key", "k")).await;
        assert_eq!(answer.status, 201, "{answer:?}");
        asked.push(answer.text("operation_id"));
    }
    let mut merged = BTreeMap::new();
    for round in 1.. {
        let claimed = journey.round().await;
        if claimed["outcome"] != "claimed" {
            break;
        }
        let Some(batch) = claimed["batch_id"].as_str() else { break };
        let batch = model::ids::BatchId(batch.parse().expect("a number"));
        muster_tests::deadline::until("the end of the batch", async || {
            let progress = journey.settle(batch).await;
            assert_ne!(progress, Progress::Blocked, "{claimed}");
            (progress != Progress::Waiting).then_some(())
        })
        .await;
        for (number, operation) in asked.iter().enumerate() {
            let status: i64 = journey.world.scalar("SELECT status FROM operation WHERE operation_id = ?", (operation,)).await;
            if status == 3 {
                merged.entry(number).or_insert(round);
            }
        }
    }
    journey.world.assert_invariants().await;
    let mut all = BTreeMap::new();
    for number in 0..OTHERS {
        let (who, target) = ordinary(number);
        let round = merged.get(&number).copied().unwrap_or(usize::MAX);
        all.insert(number, (journey.binding_of(&who, &target).await, journey.file_on_main(&file_of(number)), round));
    }
    all
}

/// Compares the results with and without the arbitrary requests. One seed always gives the same requests.
async fn they_get_what_they_would_have_got(seeds: impl IntoIterator<Item = u64>) {
    let without = outcome(None).await;
    assert!(without.values().all(|(state, file, round)| state == "ACTIVE" && file.is_some() && *round == 1), "{without:?}");
    for seed in seeds {
        for (number, (state, file, round)) in &outcome(Some(seed)).await {
            let (expected, content, _) = &without[number];
            assert_eq!((state, file), (expected, content), "seed {seed}: {:?}", ordinary(*number));
            assert!(*round <= ROUNDS_MAX, "seed {seed}: {:?} landed with round {round}", ordinary(*number));
        }
    }
}

#[tokio::test]
async fn an_attacker_does_not_change_the_results_of_40_other_callers() {
    they_get_what_they_would_have_got([65]).await;
}

#[tokio::test]
#[ignore = "takes minutes: make crowd"]
async fn an_attacker_does_not_change_the_results_for_any_of_20_seeds() {
    they_get_what_they_would_have_got((0..20).map(|_| OperationId::new().bytes().map_or(1, |bytes| u64::from(bytes[15])))).await;
}
