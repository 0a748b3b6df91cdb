//! A mistyped target reaches no owner, and is not offered.

use muster_tests::journey::Journey;
use muster_tests::set;
use serde_json::{Value, json};
use shared::transactions::sweep::note_targets::NoteTargets;

use crate::access::who::{Company, HOUR, NOBODY};
use crate::places::{finish, push, with_places};

async fn offered(company: &Company, name: &str) -> Vec<String> {
    company.get(name, "/offers").await.each("offers", "target_key")
}

#[tokio::test]
async fn a_target_that_no_file_has_is_refused_until_a_file_has_it() {
    let company = Company::new().await;
    company.journey.sweep().await;
    let refused = company.ask("prod-bd", "admin", json!({})).await;
    assert_eq!(refused.problem(), (422, "unknown-target".to_owned()), "{refused:?}");
    assert_eq!((company.journey.world.count("proposal").await, company.journey.world.count("target").await), (0, 0));
    assert_eq!(company.get("ann", "/offers?target=prod-bd").await.body["offers"], json!([]));
    assert_eq!(company.ask("PROD-db", "admin", json!({})).await.status, 202);
    push(&company.journey, &[("teams/prod-bd.yaml", NOBODY)]).await;
    company.journey.sweep().await;
    assert_eq!(company.ask("prod-bd", "admin", json!({})).await.status, 202);

    let old = NoteTargets { partition: muster_tests::partition_key("default"), read_version: 1, source: None, targets: None };
    assert!(!company.journey.world.run(&old).await, "an old read replaces nothing");
}

#[tokio::test]
async fn a_proposal_is_refused_only_if_its_grant_could_not_be_written() {
    let shared = json!([{ "path": "teams.yaml", "at": ["{target_key}", "{role:reader|admin}"] }]);
    let in_entry = json!([{ "path": "teams.yaml", "at": ["{role:reader|admin}"], "entry": "{subject_id} {target_key}" }]);
    let of_person = json!([{ "path": "people/{subject_id}.yaml", "at": ["{role:reader|admin}"], "entry": "{target_key}" }]);
    let cases: [(&Value, &str, &str, u16); 5] = [
        (&shared, "prod-db: {about: it has no list yet}\n", "prod-db", 202),
        (&shared, "prod-db: {about: it has no list yet}\n", "prod-bd", 422),
        (&shared, "prod-db: [this cannot be read\n", "prod-bd", 202),
        (&in_entry, NOBODY, "prod-new", 202),
        (&of_person, NOBODY, "prod-new", 202),
    ];
    for (places, text, target, status) in cases {
        let company = Company::of(with_places(places.clone(), &[("teams.yaml", text)]).await).await;
        company.journey.sweep().await;
        let answer = company.ask(target, "admin", json!({})).await;
        assert_eq!(answer.status, status, "{places} {text} {target}: {answer:?}");
    }
}

#[tokio::test]
async fn a_target_that_only_a_rejected_request_or_a_change_has_made_is_not_offered() {
    let company = Company::new().await;
    company.granted("reader", json!({ "duration_s": HOUR }), None).await;
    assert_eq!(company.ask("lab-typo", "reader", json!({ "duration_s": HOUR })).await.status, 201);
    finish(&company.journey).await;
    for name in ["ann", "olga"] {
        assert_eq!(offered(&company, name).await, ["prod-db", "vault"], "{name}");
    }

    let journey = Journey::new().await;
    journey.world.admitted(set("shop", &[("tag", "v1")])).await;
    let company = Company::of(journey).await;
    assert_eq!((company.journey.world.count("target").await, offered(&company, "olga").await), (1, vec!["vault".to_owned()]));
}
