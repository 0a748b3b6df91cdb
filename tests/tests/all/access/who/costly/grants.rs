//! The list of accesses keeps the first start, the approvers and the reasons through all changes.

use serde_json::{Value, json};

use crate::access::who::{Company, DAY, HOUR, who};
use crate::places::{order, push};

/// The members of an access that say who allowed it, without those that it lacks.
fn allowed(access: &Value) -> Value {
    let names = ["requester", "rule", "approvers", "reason", "break_glass", "earlier_approvers", "earlier_reasons", "earlier_break_glass"];
    Value::Object(names.iter().filter_map(|name| Some(((*name).to_owned(), access.get(name)?.clone()))).collect())
}

/// Lets the present grant end, and returns the access after that.
async fn returned(company: &Company) -> Value {
    company.journey.world.sql("UPDATE binding SET expires_at = created_at", ()).await;
    company.journey.sweep().await;
    company.settled().await
}

#[tokio::test]
async fn an_access_keeps_its_start_and_approvers_through_changes_and_purge() {
    let company = Company::new().await;
    let first = company.granted("reader", json!({ "duration_s": 30 * DAY, "reason": "audit" }), Some("bob")).await;
    let extended = company.granted("reader", json!({ "duration_s": 900 * DAY }), Some("cy")).await;
    let expected = json!({
        "requester": "ann@x.org", "rule": "prod", "approvers": ["cy@x.org"], "earlier_approvers": ["bob@x.org"], "earlier_reasons": ["audit"],
    });
    assert_eq!((allowed(&extended), &extended["first_since"]), (expected.clone(), &first["since"]));
    assert_ne!(extended["since"], first["since"]);

    let fire = json!({ "duration_s": HOUR, "temporary": true, "break_glass": true, "reason": "outage" });
    let during = company.granted("admin", fire, None).await;
    let in_emergency = json!({
        "requester": "ann@x.org", "rule": "fire", "reason": "outage", "break_glass": true, "earlier_approvers": ["bob@x.org", "cy@x.org"],
        "earlier_reasons": ["audit"],
    });
    assert_eq!(allowed(&during), in_emergency);
    // This grant outlasts the emergency, so the access returns to the state before both.
    company.granted("admin", json!({ "duration_s": 2 * HOUR, "temporary": true, "reason": "repair" }), Some("bob")).await;
    let has_ended = "UPDATE operation_content SET content = REPLACE(content, ?, '2020-01-01T00:00:00.000000Z')";
    company.journey.world.sql(has_ended, (during["expires_at"].as_str(),)).await;
    let after = returned(&company).await;
    assert_eq!(
        (allowed(&after), &after["attributes"]["role"], &after["first_since"]),
        (expected.clone(), &json!("reader"), &first["since"])
    );
    assert_eq!(after["requested_by"], first["requested_by"]);

    let promotion = company.admitted("admin", json!({ "reason": "by mistake" }), Some("bob")).await;
    company.journey.claimed().await;
    assert_eq!(company.api.call(&who("ann"), "DELETE", &promotion, None).await.status, 202);
    company.settled().await;
    company.journey.sweep().await;
    assert_eq!(allowed(&company.settled().await), expected);

    company.journey.world.age(500).await;
    order(&company.journey, "purge", json!({})).await;
    assert_eq!((company.journey.world.count("proposal").await, allowed(&company.settled().await)), (0, expected));
}

#[tokio::test]
async fn the_mark_of_break_glass_survives_an_extension_and_a_new_access_begins_anew() {
    let company = Company::new().await;
    let fire = company.granted("admin", json!({ "duration_s": HOUR, "break_glass": true, "reason": "outage" }), None).await;
    for (name, count) in [("bob", 1), ("olga", 1), ("otto", 0)] {
        let listed = company.get(name, "/requests?break_glass=true").await;
        assert_eq!(listed.each("requests", "reason"), vec!["outage"; count], "{name}");
    }
    let extended = company.granted("admin", json!({ "duration_s": DAY }), Some("bob")).await;
    assert_eq!((&extended["earlier_break_glass"], &extended["first_since"]), (&json!(true), &fire["since"]));
    assert_eq!(company.get("bob", "/requests?break_glass=true").await.each("requests", "reason"), ["outage"]);
    company.granted("admin", json!({ "duration_s": HOUR, "break_glass": true, "reason": "again" }), None).await;
    for (name, has_more) in [("bob", true), ("otto", false), ("eve", false)] {
        let listed = company.get(name, "/requests?break_glass=true&target=prod-db&limit=1").await;
        assert_eq!(listed.body["next_cursor"].is_string(), has_more, "{name}: {listed:?}");
    }
    let table = ::admit::csv::Form::Moment.row(&extended);
    assert!(table.contains("\"bob@x.org\"") && table.ends_with(",\"outage\",\"true\",\"\",\"\",\"\",\"ann@x.org\"\r\n"), "{table}");

    assert!(returned(&company).await.is_null());
    let again = company.granted("reader", json!({ "duration_s": HOUR }), None).await;
    assert_eq!((allowed(&again), &again["first_since"]), (json!({ "requester": "ann@x.org", "rule": "quick" }), &again["since"]));
}

#[tokio::test]
async fn an_adopted_access_is_marked_and_is_no_request() {
    let company = Company::new().await;
    push(&company.journey, &[("teams/prod-db.yaml", "admin: []\nreader: [ann@x.org]\n")]).await;
    order(&company.journey, "adopt", json!({ "partition": "default", "actor_person": "olga@x.org" })).await;
    let access = company.settled().await;
    assert_eq!((&access["adopted"], &access["by_hand"]["author"]), (&json!(true), &json!("dora")));
    for (query, count) in [("", 1), ("?adopted=false", 0)] {
        assert_eq!(company.get("ann", &format!("/requests{query}")).await.each("requests", "status").len(), count, "{query}");
    }
    let today = &company.get("olga", "/history?days=1").await.body["days"][0];
    assert_eq!((&today["merged"], &today["median_merge_s"]), (&json!(0), &Value::Null));
}

#[tokio::test]
async fn a_rule_that_needs_a_reason_passes_no_request_to_a_later_rule() {
    let company = Company::new().await;
    for body in [json!({}), json!({ "reason": " \n" })] {
        let refused = company.ask("vault", "reader", body).await;
        assert!(refused.status == 403 && refused.text("detail").contains("the rule vault needs a reason"), "{refused:?}");
    }
    assert_eq!(company.ask("vault", "reader", json!({ "reason": "new keys" })).await.status, 202);
    assert_eq!(company.get("ann", "/offers?target=vault").await.body["offers"][0]["rules"][0]["needs_reason"], true);
}
