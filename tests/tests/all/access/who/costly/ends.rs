//! Muster announces an end, and says if a request moves it forward.

use serde_json::{Value, json};
use shared::transactions::sweep::announce_ends::AnnounceEnds;

use crate::access::who::{Company, DAY, HOUR, who};

async fn announced_in(company: &Company, seconds: u64) -> usize {
    let store = company.journey.world.store_in(seconds.try_into().expect("a small number")).await;
    store.run(&AnnounceEnds).await.expect("an outcome")
}

fn events(company: &Company, kind: &str) -> Vec<Value> {
    company.journey.published.bodies().into_iter().filter(|event| event["type"] == kind).collect()
}

#[tokio::test]
async fn each_end_is_announced_once_three_days_ahead() {
    let company = Company::new().await;
    company.granted("reader", json!({ "duration_s": 8 * HOUR }), None).await;
    assert_eq!(announced_in(&company, 0).await, 0, "an access for some hours");
    let access = company.granted("reader", json!({ "duration_s": 2 * DAY }), Some("bob")).await;
    assert_eq!(company.journey.sweep().await["announced_ends"], 1);
    company.granted("admin", json!({}), Some("bob")).await;
    assert_eq!(company.journey.sweep().await["announced_ends"], 0, "another role with the same end");
    let [event] = &events(&company, "access.ending")[..] else { panic!("{:?}", company.journey.published.types()) };
    for name in ["subject_id", "target_key", "expires_at", "operation_id", "requester", "status"] {
        assert_eq!(event[name], access[name], "{name}");
    }

    company.granted("admin", json!({ "duration_s": 30 * DAY }), Some("bob")).await;
    assert_eq!(announced_in(&company, 27 * DAY - HOUR).await, 0);
    let soon = || announced_in(&company, 27 * DAY + HOUR);
    let (one, other) = tokio::join!(soon(), soon());
    assert_eq!(one + other, 1);
}

#[tokio::test]
async fn a_proposal_and_its_event_say_if_it_shortens_the_access() {
    let company = Company::new().await;
    let access = company.granted("reader", json!({ "duration_s": 80 * DAY }), Some("bob")).await;
    let cases = [(30, false, true), (90, false, false), (30, true, false)];
    for (days, temporary, shortens) in cases {
        let asked = company.ask("prod-db", "reader", json!({ "duration_s": days * DAY, "temporary": temporary })).await;
        let path = format!("/proposals/{}", asked.text("proposal_id"));
        let shown = company.get("bob", &path).await.body;
        assert_eq!(
            (&shown["shortens"], &shown["changes"]),
            (&json!(shortens), &json!(["entries of prod-db: new role or end for ann@x.org"]))
        );
        company.journey.sweep().await;
        let opened = events(&company, "proposal.opened").into_iter().find(|event| event["proposal_id"] == shown["proposal_id"]);
        assert_eq!(opened.expect("its event")["shortens"] == true, shortens, "{days} days");
        assert_eq!(company.api.call(&who("ann"), "DELETE", &path, None).await.status, 200);
    }
    // The table of accesses has the end in whole seconds. Its import changes nothing.
    let same = format!("{}Z", &access["expires_at"].as_str().expect("an end")[..19]);
    assert_eq!(company.ask("prod-db", "reader", json!({ "expires_at": same })).await.problem(), (409, "binding-held".to_owned()));
}
