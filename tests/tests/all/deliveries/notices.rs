//! The events that tell people to act: each comes once, and mentions the groups of its rules.

use api::{AUDIT_REASON, PauseCause};
use model::batch_step::BatchStep;
use model::ids::Principal;
use model::rules::{FILE, Rules};
use muster_tests::journey::{Journey, stop_at};
use muster_tests::rules::person;
use muster_tests::*;
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::transactions::command::Command;
use shared::transactions::operate::pause::{Pause, Rounds};
use shared::transactions::settle::note_progress::NoteProgress;

use crate::places::{finish, push};

const RULES: &str = r#"
rules:
  - {name: db, actions: grant, targets: db, callers: everyone, approvers: bob, review_every: 90d, mention: "@dba"}
  - {name: wiki, actions: grant, targets: wiki, callers: everyone, review_every: 90d, mention: [writers]}
  - {name: lab, actions: grant, targets: lab, callers: everyone, approvers: cy, review_every: 92d, mention: [lab]}
  - {name: deploy, actions: change, targets: "*", callers: everyone, paths: apps/, mention: [on-call]}
"#;

/// These members of each published event of this type.
async fn told(journey: &Journey, kind: &str, members: &[&str]) -> Value {
    journey.relay.publish_events(stop_at()).await.expect("a report");
    let events = journey.published.bodies().into_iter().filter(|event| event["type"] == kind);
    events.map(|event| members.iter().map(|name| event[*name].clone()).collect::<Value>()).collect()
}

#[tokio::test]
async fn a_batch_asks_for_its_review_once() {
    let journey = Journey::new().await;
    let world = &journey.world;
    world.set_rules(RULES).await;
    let _ = world.ask(&person("ann"), grant("ann", "wiki")).await;
    let batch = world.claimed("first").await;
    let once = json!([["acme/access", ["writers"]]]);
    for (step, wanted) in [
        (BatchStep::WaitsForTarget, &json!([])),
        (BatchStep::WaitsForPeople, &once),
        (BatchStep::Armed, &once),
        (BatchStep::WaitsForApproval, &once),
    ] {
        let note = NoteProgress { batch, step: step.clone() };
        let _ = tokio::join!(world.run(&note), world.run(&note));
        assert_eq!(&told(&journey, "batch.review_needed", &["repository", "mention"]).await, wanted, "{step}");
    }
}

#[tokio::test]
async fn a_refused_merge_is_told_once_with_its_cause_and_not_as_a_review() {
    let journey = Journey::new().await;
    let world = &journey.world;
    world.admitted(grant("ann", "db")).await;
    let batch = world.claimed("first").await;
    world.sql("UPDATE merge_batch SET wait_note = 'No merge style'", ()).await;

    for step in [BatchStep::MergeRefused, BatchStep::PipelinePassed, BatchStep::MergeRefused] {
        let _ = world.run(&NoteProgress { batch, step }).await;
    }

    assert_eq!(told(&journey, "batch.blocked", &["status", "reason"]).await, json!([["RUNNING", "No merge style"]]));
    assert_eq!(told(&journey, "batch.review_needed", &["status"]).await, json!([]));
}

#[tokio::test]
async fn due_reviews_share_one_event_which_names_a_target_once_a_week() {
    let journey = Journey::new().await;
    push(&journey, &[(FILE, RULES)]).await;
    for (subject, target) in [("ann", "db"), ("ben", "db"), ("ann", "wiki"), ("ann", "lab")] {
        journey.world.admitted(grant(subject, target)).await;
    }
    finish(&journey).await;
    journey.world.set_rules(RULES).await;
    let first = json!([3, ["db", "wiki"], ["bob"], ["dba", "writers"]]);
    let lab = json!([1, ["lab"], ["cy"], ["lab"]]);
    for (day, wanted) in [(89, json!([])), (91, json!([first])), (93, json!([first, lab])), (99, json!([first, lab, first]))] {
        let relay = Relay { store: journey.world.store_in(day * 86_400).await, ..journey.relay.clone() };
        let sweep = || sweep::handle(&relay, json!({}), stop_at());
        let (one, other) = tokio::join!(sweep(), sweep());
        assert_eq!([one.expect("a report").problems, other.expect("a report").problems].concat(), [""; 0]);
        assert_eq!(told(&journey, "review.due", &["count", "targets", "owners", "mention"]).await, wanted, "day {day}");
    }
}

#[tokio::test]
async fn each_pause_for_a_fault_has_one_event_and_no_other_pause_has_one() {
    let journey = Journey::new().await;
    let paused = Rounds::Paused { until: None, spares_revokes: false };
    let fault = || Command::new("pause", Principal::muster(), "lost");
    let by_olga = |reason: &str| Command::new("pause", principal("olga"), reason);
    for (rounds, command, count) in [
        (paused, by_olga(AUDIT_REASON), 0),
        (paused, Command { dry_run: true, ..fault() }, 0),
        (paused, fault(), 1),
        (paused, fault(), 1),
        (Rounds::Resumed, by_olga("repaired"), 1),
        (paused, fault(), 2),
        (Rounds::PausedFor(PauseCause::Fault), by_olga(AUDIT_REASON), 3),
    ] {
        let _ = journey.world.run(&Pause { partition: partition_key("default"), rounds, command }).await;
        let reasons = [["lost"], ["lost"], [AUDIT_REASON]];
        assert_eq!(told(&journey, "partition.paused", &["reason"]).await, json!(reasons[..count]));
    }
}

#[tokio::test]
async fn a_proposal_mentions_its_rules_group_and_names_one_of_two_repositories() {
    let journey = Journey::with_world(World::new().await.with_partition("infra").await).await;
    journey.world.set_rules(RULES).await;
    journey.world.proposed(&person("ann"), grant("ann", "db")).await;
    let opened = async || told(&journey, "proposal.opened", &["repository", "mention"]).await;
    assert_eq!(opened().await, json!([[null, ["dba"]]]));
    journey.world.sql("UPDATE merge_partition SET project = 'acme/infra' WHERE partition_key = 'infra'", ()).await;
    let proposal = journey.world.proposed(&person("ann"), grant("ann", "lab")).await;
    assert_eq!(opened().await[1], json!(["acme/access", ["lab"]]));
    let _ = journey.world.approve(&proposal, "cy").await;
    assert_eq!(told(&journey, "proposal.approved", &["mention"]).await, json!([[null]]));
}

#[test]
fn a_mention_is_no_markup_and_no_group_of_the_sign_in() {
    for wrong in ["<!channel>", "a:b>", "two words", "leads:", "group:leads", "@acme/leads", "@"] {
        let problems = Rules::parse(&RULES.replace("@dba", wrong)).expect_err(wrong);
        assert!(problems[0].contains("such as leads:S0614TZR7"), "{problems:?}");
    }
}
