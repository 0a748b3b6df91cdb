//! Rules and proposals work with the rights of each function. No function can change what an owner decides about.

use model::rules::FILE;
use model::state::OwnerVerdict;
use muster_tests::journey::stop_at;
use muster_tests::{admit, grant};
use serde_json::json;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::admit::proposals::DecideOutcome;

use super::{Divided, USERS};
use crate::operate::ops::rules::proposals::{decided, proposed};
use crate::operate::ops::rules::{push, rules};

#[tokio::test]
async fn each_function_has_its_rights_for_rules_and_proposals() {
    let all = Divided::new().await;
    let journey = &all.journey;
    let world = &all.journey.world;
    let store = &all.store("admit").await;
    push(journey, "main", FILE, Some(&rules("bob"))).await;
    all.ordered(json!({"action": "set_rules", "partition": "default", "on": true})).await;
    let approved = proposed(store, "ann", grant("ann", "db")).await;
    assert!(matches!(decided(store, &approved, "bob", OwnerVerdict::Approve, "").await, DecideOutcome::Approved(_)));
    let denied = proposed(store, "ben", grant("ben", "db")).await;
    assert_eq!(decided(store, &denied, "bob", OwnerVerdict::Deny, "").await, DecideOutcome::Denied);
    // Each function admits Muster's own requests, and such a request ends the open proposal of its access.
    for user in USERS {
        proposed(store, "ann", grant(user, "db")).await;
        let admitted = all.store(user).await.run(&admit(grant(user, "db"))).await;
        assert!(matches!(admitted, Ok(AdmitOutcome::Admitted(_))), "{user}: {admitted:?}");
        assert_eq!(world.count("proposal WHERE status = 1").await, 0, "{user}");
    }

    proposed(store, "cleo", grant("cleo", "db")).await;
    world.sql("UPDATE proposal SET deadline = '2020-01-01', ended_at = IF(status = 2, '2020-01-01', ended_at)", ()).await;
    push(journey, "main", FILE, Some(&rules("carol"))).await;
    let report = sweep::handle(&all.runner("sweep").await, json!({}), stop_at()).await.expect("a sweep answers");
    assert_eq!((report.changed_rules, report.ended_proposals, report.problems.len()), (1, 1, 0), "{report:?}");
    assert_eq!(all.ordered(json!({"action": "forget", "subject_id": "ben"})).await["rows"]["decision"], 1);
    assert_eq!(world.count("decision").await, 0);
    all.ordered(json!({"action": "set_rules", "partition": "default", "on": false})).await;
}

#[tokio::test]
async fn each_function_has_its_rights_for_reviews() {
    let all = Divided::new().await;
    for user in USERS {
        let store = all.store(user).await;
        let may = async |statement: &'static str| store.rows::<mysql_async::Row>(statement, ()).await.is_ok();
        assert_eq!(may("INSERT INTO review SELECT * FROM review").await, user == "admit", "{user}");
        assert_eq!(may("UPDATE review SET reviewer = reviewer").await, user == "ops", "{user}");
        assert_eq!(may("INSERT INTO grant_role SELECT * FROM grant_role").await, matches!(user, "sweep" | "ops"), "{user}");
        assert!(!may("UPDATE review SET verdict = 1").await && !may("DELETE FROM review").await, "{user}");
    }
}

#[tokio::test]
async fn no_function_can_change_a_proposals_content_and_admit_cannot_change_rules() {
    const ENDING_AND_RENAMING: [&str; 8] =
        ["access_key", "code", "ended_at", "message", "partition_key", "status", "target_key", "version"];
    const DECIDING: [&str; 8] = ["code", "ended_at", "given", "message", "needed", "operation_id", "status", "version"];
    let all = Divided::new().await;
    let columns = "SELECT CONCAT(table_name), CONCAT(column_name) FROM information_schema.columns \
        WHERE table_schema = DATABASE() AND table_name IN ('proposal', 'decision') AND column_name <> 'open_slot' ORDER BY column_name";
    let columns: Vec<(String, String)> = all.journey.world.rows(columns, ()).await;
    for user in USERS {
        let store = all.store(user).await;
        let may = async |statement: String| match store.rows::<mysql_async::Row>(statement.leak(), ()).await {
            Ok(_) => true,
            Err(error) if error.missing_right().is_some() => false,
            Err(error) => panic!("{user}: {error:?}"),
        };
        let mut allowed = Vec::new();
        for (table, column) in &columns {
            if may(format!("UPDATE {table} SET {column} = {column} WHERE FALSE")).await {
                allowed.push(column.as_str());
            }
        }
        assert_eq!(allowed, if user == "admit" { &DECIDING[..] } else { &ENDING_AND_RENAMING[..] }, "{user}");
        let keeps_rules = matches!(user, "sweep" | "ops");
        for (statement, is_allowed) in [
            ("INSERT INTO decision SELECT * FROM decision", user == "admit"),
            ("DELETE FROM decision", keeps_rules),
            ("DELETE FROM proposal", keeps_rules),
            ("INSERT INTO owner SELECT * FROM owner", keeps_rules || user == "settle"),
            ("DELETE FROM owner", keeps_rules || user == "settle"),
            ("INSERT INTO sign_in_account SELECT * FROM sign_in_account", matches!(user, "admit" | "ops")),
            ("UPDATE sign_in_account SET is_current = NULL", user == "ops"),
            ("INSERT INTO person_name SELECT * FROM person_name", matches!(user, "admit" | "ops")),
            ("DELETE FROM person_name", user == "ops"),
            ("DELETE FROM lockout", user == "ops"),
            ("UPDATE owner SET person = 'eve'", false),
            ("UPDATE rule_set SET content = '{}'", keeps_rules || user == "settle"),
            ("INSERT INTO rule_set SELECT * FROM rule_set", user == "ops"),
            ("DELETE FROM rule_set", user == "ops"),
        ] {
            assert_eq!(may(statement.to_owned()).await, is_allowed, "{user}: {statement}");
        }
    }
}
