//! What stays of a review, and what Muster says about one that is overdue.

use model::rules::FILE;
use muster_tests::journey::Journey;
use muster_tests::rules::storing;
use muster_tests::*;
use serde_json::{Value, json};
use shared::transactions::operate::store_rules::StoreRules;

use super::{Company, RULES};
use crate::http::Api;
use crate::places::{finish, order, push};

async fn on_a_forge(accesses: &[(&str, &str)]) -> Journey {
    let journey = Journey::new().await;
    push(&journey, &[(FILE, RULES)]).await;
    for (subject, target) in accesses {
        journey.world.admitted(with_role(subject, target, "reader")).await;
    }
    finish(&journey).await;
    journey.world.set_rules(RULES).await;
    journey
}

#[tokio::test]
async fn an_overdue_review_sends_one_event_a_week_and_revokes_nothing() {
    let journey = on_a_forge(&[("ann", "db"), ("ben", "db"), ("cleo", "db"), ("ann", "vault")]).await;
    let company = Company { api: Api::of(&journey.world), world: &journey.world };
    company.wait(96).await;
    assert_eq!(journey.sweep().await["overdue_targets"], 0, "due, but within its seven days");
    assert_eq!(company.decide("bob", "keep", &[("cleo", "db")]).await, ["kept"]);
    company.wait(2).await;
    // The clock of this runner stands still, so no new week begins between its sweeps.
    let in_a_week = journey.runner_in(7 * 86_400).await;
    let announced =
        async |relay| sweep::handle(relay, json!({}), muster_tests::journey::stop_at()).await.expect("a report").overdue_targets;
    assert_eq!([announced(&journey.relay).await, announced(&in_a_week).await, announced(&in_a_week).await], [1, 1, 0]);
    let events: Vec<Value> = journey.published.bodies().into_iter().filter(|event| event["type"] == "review.overdue").collect();
    assert_eq!((&events[0]["target_key"], &events[0]["count"], &events[0]["owners"]), (&json!("db"), &json!(2), &json!(["bob", "cy"])));
    assert_eq!(journey.world.count("operation WHERE action = 2").await, 0);
}

#[tokio::test]
async fn no_review_is_due_or_overdue_while_its_partition_is_closed() {
    let journey = on_a_forge(&[("ann", "db")]).await;
    let company = Company { api: Api::of(&journey.world), world: &journey.world };
    company.wait(100).await;
    journey.world.sql("UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
    for query in ["", "&view=all&target=db"] {
        assert_eq!(company.due("bob", query).await, [""; 0], "{query}");
    }
    assert_eq!(journey.sweep().await["overdue_targets"], 0);
    journey.world.sql("UPDATE merge_partition SET closed_at = NULL", ()).await;
    assert_eq!(company.due("bob", "").await, ["ann db"]);
    assert_eq!(journey.sweep().await["overdue_targets"], 1);
}

#[tokio::test]
async fn the_decisions_follow_their_target_into_another_partition() {
    let Company { world, api } = Company::with(&[("ann", "db")], 100).await;
    let company = Company { world: Box::new(world.with_partition("other").await), api };
    assert_eq!(company.decide("bob", "keep", &[("ann", "db")]).await, ["kept"]);
    let version: u64 = company.world.scalar("SELECT version FROM merge_partition WHERE partition_key = 'other'", ()).await;
    let rules = RULES.replace("rita", "rosa").replace("[bob, cy]", "[dora]");
    let _ = company.world.run(&StoreRules { partition: partition_key("other"), ..storing(&rules, version, None) }).await;
    company.world.sql("UPDATE target SET partition_key = 'other' WHERE target_key = 'db'", ()).await;
    for (name, count) in [("dora", 1), ("rosa", 1), ("bob", 0), ("rita", 0)] {
        assert_eq!(company.decisions(name, "").await.len(), count, "{name}");
    }
    assert_eq!(company.decisions("dora", "target=db").await[0]["partition"], "other");
}

#[tokio::test]
async fn a_decision_keeps_its_role_and_merge_commit_through_purge_and_forget() {
    let journey = on_a_forge(&[("ann", "db")]).await;
    let company = Company { api: Api::of(&journey.world), world: &journey.world };
    company.wait(100).await;
    let body = json!({ "verdict": "remove", "accesses": [company.seen("ann", "db").await], "comment": "ann has left, says bob" });
    assert_eq!(company.send("bob", body).await.each("results", "result"), ["removed"]);
    finish(&journey).await;
    let mut git = std::process::Command::new("git");
    let head = git.arg("--git-dir").arg(journey.forge.repository()).args(["rev-parse", "main"]).output().expect("Git runs").stdout;
    company.wait(1).await;
    journey.sweep().await;
    order(&journey, "purge", json!({})).await;
    assert_eq!(journey.world.count("operation_content JOIN operation USING (operation_id) WHERE action = 1").await, 0);
    let line = ::admit::csv::cells(&::admit::csv::DECISIONS, &company.decisions("rita", "target=db").await[0]);
    assert!(line.starts_with(r#""ann","db","role: reader","remove","bob","owner","20"#), "{line}");
    assert!(line.contains(r#""MERGED""#) && line.contains(String::from_utf8_lossy(&head).trim()), "{line}");

    for name in ["ann", "bob"] {
        let answer = order(&journey, "forget", json!({ "subject_id": name })).await;
        assert_eq!(answer["rows"]["review"], 1, "{answer}");
    }
    let decision = company.decisions("rita", "").await.remove(0);
    assert!(!decision.to_string().contains("ann") && !decision.to_string().contains("bob"), "{decision}");
    assert_eq!((&decision["attributes"]["role"], journey.world.count("review WHERE folded_subject = 'ann'").await), (&json!("reader"), 0));
}
