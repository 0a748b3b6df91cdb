//! For any set of bad members: each is convicted, every other one lands, and no limit is exceeded.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::claim::claim_set::{Candidate, ClaimLimits, Suspect, Turn, choose};
use model::decide::claim::outage::is_in_doubt;
use model::decide::settle::bisect::{is_cleared, limit_of_rest, peer_limit};
use model::decide::settle::job_output::Findings;
use model::ids::{ClaimToken, OperationId};
use model::state::FailCause;
use muster_tests::reviewed::reviewed;
use muster_tests::*;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::settle::begin_fail::BeginFail;

/// Members of one round, at most: the default batch size of a partition.
const MAX_REQUESTS: usize = 64;
/// ceil(log2(64)) + 1: the lowest limit that a partition with such rounds accepts.
const ATTEMPTS_MAX: u64 = 7;

/// Result for a waiting set, by the two pure functions with which claim and fail decide.
#[derive(Debug, Default)]
struct Course {
    pipelines: usize,
    convicted: BTreeSet<u64>,
    landed: BTreeSet<u64>,
    /// Number of the pipeline with which the last innocent request landed.
    last_landed: usize,
    /// The failures of each request that no other request has explained.
    attempts: BTreeMap<u64, u64>,
}

/// Runs rounds over `requests` new requests until none waits. A pipeline fails if and only if its batch has a bad one.
fn land_all(requests: u64, bad: &BTreeSet<u64>) -> Course {
    land_with_errors(requests, bad, |_, _| false)
}

/// `names`: whether the errors of the batch with this number name a request.
fn land_with_errors(requests: u64, bad: &BTreeSet<u64>, names: impl Fn(u64, u64) -> bool) -> Course {
    let operation = OperationId::new();
    let fresh = |row| Candidate {
        row,
        operation: operation.clone(),
        bytes: 1,
        waited_s: 0,
        admitted_us: 0,
        suspect: None,
        is_urgent: false,
        waits_for_target: false,
        waits_for_reader: false,
        caller: String::new(),
    };
    let mut waiting: Vec<Candidate> = (1..=requests).map(fresh).collect();
    let nothing_touched = BTreeMap::new();
    let mut course = Course::default();
    let mut last_was_suspects = false;
    // For each failed batch: the batches of its search whose errors named nobody.
    let mut searches: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
    // Both count since the last batch that passed.
    let mut begun_searches = 0;
    let mut convictions = 0;
    for batch in 1.. {
        let max_requests = if is_in_doubt(begun_searches, convictions) { 1 } else { MAX_REQUESTS };
        let limits = ClaimLimits { max_requests, max_bytes: u64::MAX };
        let turn = if last_was_suspects { Turn::Fresh } else { Turn::Suspects };
        let chosen = choose(&waiting, &nothing_touched, limits, turn);
        if chosen.members.is_empty() {
            assert!(waiting.is_empty(), "they wait, and none is claimed: {waiting:?}");
            return course;
        }
        assert!(batch < 10_000, "the rounds do not end");
        last_was_suspects = chosen.suspect_of.is_some();
        for member in &chosen.members {
            assert_eq!(member.suspect.map(|suspect| suspect.of), chosen.suspect_of, "suspects of one batch, or fresh ones");
            let limit = member.suspect.map_or(MAX_REQUESTS as u64, |suspect| suspect.peer_limit);
            assert!(chosen.members.len() as u64 <= limit, "{} are claimed where one allows {limit}", chosen.members.len());
        }
        course.pipelines += 1;
        let members: BTreeSet<u64> = chosen.members.iter().map(|one| one.row).collect();
        if members.is_disjoint(bad) {
            waiting.retain(|one| !members.contains(&one.row));
            course.landed.extend(members);
            course.last_landed = course.pipelines;
            begun_searches = 0;
            convictions = 0;
            let is_left = |one: &Candidate| chosen.suspect_of.is_some() && one.suspect.map(|suspect| suspect.of) == chosen.suspect_of;
            let rest = limit_of_rest(waiting.iter().filter(|one| is_left(one)).count());
            for suspect in waiting.iter_mut().filter(|one| is_left(one)).filter_map(|one| one.suspect.as_mut()) {
                suspect.peer_limit = rest;
            }
            continue;
        }
        begun_searches += usize::from(chosen.suspect_of.is_none());
        convictions += usize::from(members.len() == 1);
        for &row in &members {
            *course.attempts.entry(row).or_default() += 1;
        }
        let mut search = chosen.suspect_of.map(|of| searches[&of].clone()).unwrap_or_default();
        if members.len() == 1 {
            waiting.retain(|one| !members.contains(&one.row));
            course.convicted.extend(members);
            for one in &mut waiting {
                if one.suspect.take_if(|suspect| search.contains(&suspect.of)).is_some() {
                    course.attempts.remove(&one.row);
                }
            }
            continue;
        }
        let has_names = members.iter().any(|row| names(batch, *row)) && !members.iter().all(|row| names(batch, *row));
        last_was_suspects |= has_names;
        if !has_names {
            search.push(batch);
        }
        searches.insert(batch, search);
        for one in waiting.iter_mut().filter(|one| members.contains(&one.row)) {
            let attempts = course.attempts[&one.row];
            let limit = if has_names && names(batch, one.row) {
                Some(1)
            } else {
                (!has_names || !is_cleared(attempts, ATTEMPTS_MAX)).then(|| peer_limit(members.len(), attempts, ATTEMPTS_MAX))
            };
            one.suspect = limit.map(|peer_limit| Suspect { of: batch, peer_limit });
        }
    }
    course
}

fn requests_and_bad() -> impl Strategy<Value = (u64, BTreeSet<u64>)> {
    (1_u64..=64).prop_flat_map(|requests| (Just(requests), prop::collection::btree_set(1..=requests, 0..=requests as usize)))
}

#[test]
fn all_bad_requests_are_convicted_and_all_others_land() {
    let mut runner = TestRunner::new(Config { cases: 700, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() });
    let holds = runner.run(&requests_and_bad(), |(requests, bad)| {
        let course = land_all(requests, &bad);
        let innocent: BTreeSet<u64> = (1..=requests).filter(|row| !bad.contains(row)).collect();
        prop_assert_eq!(&course.convicted, &bad);
        prop_assert_eq!(&course.landed, &innocent);
        let most = course.attempts.values().max().copied().unwrap_or(0);
        // One more than the limit, because a request that reaches the limit is tried alone once.
        prop_assert!(most <= ATTEMPTS_MAX, "a member was tried {} times", most);
        // Each bad one alone costs at most two pipelines on each level of halving.
        let levels = u64::BITS - (requests.max(1) - 1).leading_zeros();
        let bound = 1 + bad.len() * 2 * levels as usize;
        prop_assert!(course.pipelines <= bound.max(requests as usize * 2), "{} pipelines, {} bad", course.pipelines, bad.len());
        Ok(())
    });
    holds.unwrap_or_else(|why| panic!("{why}"));
}

#[test]
fn whatever_the_errors_name_only_the_bad_requests_are_convicted() {
    let mut runner = TestRunner::new(Config { cases: 300, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() });
    let named = prop::collection::vec(prop_oneof![any::<u64>(), (0..64).prop_map(|bit| 1_u64 << bit)], 1..8);
    let holds = runner.run(&(requests_and_bad(), named), |((requests, bad), named)| {
        let course = land_with_errors(requests, &bad, |batch, row| named[batch as usize % named.len()] >> (row - 1) & 1 == 1);
        prop_assert_eq!(&course.convicted, &bad);
        prop_assert_eq!(course.landed.len() + bad.len(), requests as usize);
        // If nearly all requests are bad, each one needs a search of its own.
        prop_assert!(course.pipelines as u64 <= ATTEMPTS_MAX * requests, "{} pipelines", course.pipelines);
        Ok(())
    });
    holds.unwrap_or_else(|why| panic!("{why}"));
}

#[test]
fn true_errors_land_the_others_with_the_second_pipeline_and_false_errors_cost_few() {
    for bad in 1..=64 {
        let set = BTreeSet::from([bad]);
        let course = land_with_errors(64, &set, |_, row| row == bad);
        assert_eq!((course.last_landed, course.pipelines), (2, 3));
        // Each log names another good request.
        let misled = land_with_errors(64, &set, |batch, row| row == (bad + batch - 1) % 64 + 1);
        assert!(misled.pipelines <= 26, "{} pipelines with the bad one at {bad}", misled.pipelines);
    }
}

#[test]
fn one_bad_request_at_any_position_needs_at_most_8_pipelines() {
    for bad in 1..=32 {
        let course = land_all(32, &BTreeSet::from([bad]));
        assert!(course.pipelines <= 8, "{} pipelines with the bad one at {bad}", course.pipelines);
    }
}

/// Most sets of bad requests for one cell of the table. If there are fewer, the cell uses all of them.
const SETS_MAX: usize = 400;

/// All sets of this size, or some of them: the same ones each time.
fn sets(requests: u64, bad: usize) -> BTreeSet<BTreeSet<u64>> {
    let count = (0..bad as u64).fold(1, |count, at| count * (requests - at) / (at + 1)) as usize;
    let mut seed = 1_u64;
    let mut random = || {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 33) % requests + 1
    };
    let mut sets = BTreeSet::new();
    while sets.len() < count.min(SETS_MAX) {
        let mut set = BTreeSet::new();
        while set.len() < bad {
            set.insert(random());
        }
        sets.insert(set);
    }
    sets
}

/// If each request had its own pipeline, the last one would land with pipeline number `requests`.
#[test]
fn the_page_on_scaling_shows_when_the_last_innocent_request_lands() {
    let mut table = String::new();
    for requests in [8, 12, 18, 32, 64] {
        table += &format!("| {requests} |");
        for bad in 1..=4 {
            let last = sets(requests, bad).iter().map(|set| land_all(requests, set).last_landed).max().expect("some sets");
            table += &format!(" {last} |");
            let is_few = bad == 1 || bad == 2 && requests >= 18 || requests >= 32;
            assert!(!is_few || last <= requests as usize, "{bad} bad of {requests}: the last innocent one lands with pipeline {last}");
        }
        table += "\n";
    }
    assert!(reviewed("docs/reference/SCALING.md").contains(&table), "docs/reference/SCALING.md lacks\n{table}");
}

/// The limit for the suspects of each batch: the smallest limit of those that wait.
async fn limits_of_suspects(world: &World) -> BTreeMap<u64, u64> {
    let sql = "SELECT suspect_of, CAST(MIN(peer_limit) AS UNSIGNED) FROM merge_batch_request \
               WHERE batch_id IS NULL AND suspect_of IS NOT NULL GROUP BY suspect_of";
    world.rows::<(u64, u64)>(sql, ()).await.into_iter().collect()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Errors {
    NameNobody,
    /// The errors of each batch name one of its good members.
    Mislead,
}

/// Lands these requests in the database, where the transactions call the two functions with stored data.
async fn lands_in_the_database(requests: usize, bad: &BTreeSet<u64>, errors: Errors) {
    let world = World::with_waiting(requests).await;
    world.sql("UPDATE merge_partition SET max_requests = 16, content_attempts = 5", ()).await;
    let is_bad: BTreeSet<&OperationId> = bad.iter().map(|&row| &world.waiting[row as usize - 1]).collect();
    loop {
        let limits = limits_of_suspects(&world).await;
        let (batch, members) = match world.run(&Claim { token: ClaimToken::random(), ..claim("") }).await {
            ClaimOutcome::Claimed { batch, members } => (batch, members),
            ClaimOutcome::NothingToClaim => break,
            other => panic!("{other:?}"),
        };
        let suspect_of: Option<u64> = world.scalar("SELECT suspect_of FROM merge_batch WHERE id = ?", (batch,)).await;
        let limit = suspect_of.map_or(16, |of| limits[&of]);
        assert!(members.len() as u64 <= limit, "{} members where {limit} are allowed, of the suspects of {suspect_of:?}", members.len());
        if members.iter().any(|member| is_bad.contains(member)) {
            let named = members.iter().filter(|member| errors == Errors::Mislead && !is_bad.contains(member)).take(1).cloned().collect();
            let failure = BeginFail { findings: Findings { named, job: None }, ..begin_fail(batch, FailCause::Content) };
            assert_eq!(world.run(&failure).await, SettleOutcome::Settled);
            assert_eq!(world.run(&fail(batch, "settler")).await, SettleOutcome::Settled);
        } else {
            assert_eq!(world.run(&succeed(batch, "settler")).await, SettleOutcome::Settled);
        }
    }
    let failed: Vec<String> = world.rows("SELECT operation_id FROM operation WHERE status = 5", ()).await;
    assert_eq!(failed.iter().map(String::as_str).collect::<BTreeSet<_>>(), is_bad.iter().map(|id| id.as_str()).collect());
    assert_eq!(world.count("operation WHERE status = 3").await, (requests - bad.len()) as u64);
    assert_eq!(world.count("merge_batch_request WHERE content_attempts > 5").await, 0);
    world.assert_invariants().await;
}

#[tokio::test]
async fn sets_of_bad_requests_are_convicted_in_the_database() {
    lands_in_the_database(9, &(1..=9).collect(), Errors::NameNobody).await;
    lands_in_the_database(12, &BTreeSet::from([12]), Errors::Mislead).await;
    let sets = (2_u64..=16).prop_flat_map(|requests| (Just(requests), prop::collection::btree_set(1..=requests, 1..=4)));
    // Each run tries other sets, and prints them, so that a failure can be repeated.
    let mut runner = TestRunner::default();
    for _ in 0..4 {
        let (requests, bad) = sets.new_tree(&mut runner).expect("a set").current();
        println!("{requests} requests, bad: {bad:?}");
        lands_in_the_database(requests as usize, &bad, Errors::NameNobody).await;
    }
}
