//! What `doctor` says about rules and places that are in force, but have a slip.

use model::request::blob_id;
use model::rules::{FILE, Identity, Kind};
use muster_tests::{grant, principal};
use serde_json::{Value, json};

use super::{SignIn, check, listed, order, push, rules, with_rules};

fn with_exception(exception: &str) -> String {
    format!("rules:\n  - name: deploy\n    callers: everyone\n    paths: [access/]\n    except:\n      - {exception}\n")
}

#[tokio::test]
async fn doctor_fails_for_an_exception_that_fits_no_file() {
    let journey = with_rules("bob").await;
    push(&journey, "main", "access/apps/rbac.yaml", Some("kind: RoleBinding\n")).await;

    push(&journey, "main", FILE, Some(&with_exception("access/apps/deleted.yaml"))).await;
    journey.sweep().await;
    let found = check(&journey, "patterns.default", SignIn::Without).await;
    assert!(found["ok"] == false && found["problem"].to_string().contains("fits no file"), "{found}");
    assert_eq!(listed(&journey).await["rules"][0]["name"], "deploy");

    for right in ["access/apps/rbac.yaml", "access/apps"] {
        push(&journey, "main", FILE, Some(&with_exception(right))).await;
        journey.sweep().await;
        assert_eq!(check(&journey, "patterns.default", SignIn::Without).await, Value::Null, "{right}");
    }
}

#[tokio::test]
async fn a_file_whose_exception_misses_a_similar_file_does_not_replace_the_rules() {
    let journey = with_rules("bob").await;
    push(&journey, "main", "access/apps/rbac.yaml", Some("kind: RoleBinding\n")).await;
    push(&journey, "main", FILE, Some(&with_exception("access/apps/rbac.yml"))).await;

    journey.sweep().await;

    assert_eq!(listed(&journey).await["rules"][0]["name"], "all");
    let found = check(&journey, "rules.default", SignIn::Without).await;
    assert!(found["ok"] == false && found["problem"].to_string().contains("did you mean access/apps/rbac.yaml?"), "{found}");
}

#[tokio::test]
async fn stored_rules_with_a_slip_stay_in_force_and_doctor_names_it() {
    let journey = with_rules("bob").await;
    let file = with_exception("access/a.yaml\n        - access/b.yaml");
    push(&journey, "main", FILE, Some(&file)).await;
    let rule = json!({
        "name": "deploy", "actions": ["change"], "targets": ["default"], "callers": ["everyone"], "subjects": ["*"],
        "paths": ["access/**"], "except": ["access/a.yaml - access/b.yaml"],
    });
    let store = "UPDATE rule_set SET content = ?, blob_id = ?, confirmed_at = confirmed_at - INTERVAL 2 HOUR";
    journey.world.sql(store, (json!({ "rules": [rule] }).to_string(), blob_id(&file))).await;

    journey.sweep().await;

    let kept = listed(&journey).await;
    assert_eq!([&kept["rules"][0], &kept["stale"], &kept["problem"]], [&rule, &json!(false), &Value::Null]);
    let found = check(&journey, "patterns.default", SignIn::Without).await;
    assert!(found["ok"] == false && found["problem"].to_string().contains("is two joined lines"), "{found}");
}

#[tokio::test]
async fn a_slip_in_new_places_is_refused_and_doctor_names_a_stored_one() {
    let journey = with_rules("bob").await;
    let with_value = |value: &str| {
        let places = json!([{ "path": "access/{target_key}.yaml", "at": ["members", "{subject_id}"], "value": value }]);
        json!({ "partition": "default", "places": places })
    };
    let answer = order(&journey, "set_partition", with_value("“{role}”")).await;
    assert!(answer["outcome"] != "done" && answer.to_string().contains("typographic quotes"), "{answer}");
    assert_eq!(order(&journey, "set_partition", with_value("{role}")).await["outcome"], "done");

    journey.world.sql("UPDATE merge_partition SET entry_template = REPLACE(entry_template, '{role}', '“{role}”')", ()).await;

    let found = check(&journey, "patterns.default", SignIn::Without).await;
    assert!(found["ok"] == false && found["problem"].to_string().contains("typographic quotes"), "{found}");
    assert_eq!(order(&journey, "set_partition", json!({ "partition": "default", "gather_ms": 5 })).await["outcome"], "done");
}

#[tokio::test]
async fn doctor_names_a_program_that_its_rule_does_not_name() {
    let journey = with_rules("bob").await;
    let portal = Identity { kind: Kind::Token, is_operator: true, ..Identity::named(principal("portal")) };
    journey.world.set_rules(&rules("bob").replace("everyone", "'token:portal'")).await;
    journey.world.proposed(&portal, grant("ann", "db")).await;
    assert_eq!(check(&journey, "proposals", SignIn::Without).await, Value::Null);

    journey.world.set_rules(&rules("bob").replace("everyone", "operators")).await;

    let found = check(&journey, "proposals", SignIn::Without).await;
    assert!(found["problem"].to_string().contains("(by portal)"), "{found}");
}
