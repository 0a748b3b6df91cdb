//! Stored rules with `keys`.

use edits::Edit;
use model::rules::rights::{About, Act, Rights};
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::json;
use shared::read::rules::rule_sets;
use shared::transactions::admit::AdmitOutcome;

use super::{ANN, BOB};

const RULES: &str = "rules:
  - {name: tags, actions: change, targets: '*', subjects: '*', paths: access/apps/, keys: tag, hold: true, callers: 'person:ann@*'}
  - {name: all, actions: change, targets: '*', subjects: '*', paths: access/apps/, hold: true, callers: 'person:bob@*'}";

#[tokio::test]
async fn one_other_key_refuses_the_whole_request() {
    let world = World::new().await;
    world.set_rules(RULES).await;

    let refused = world.ask(&person(ANN), set("shop", &[("tag", "v1"), ("admin", "ann")])).await;
    let allowed = world.ask(&person(ANN), set("shop", &[("tag", "v1")])).await;

    assert!(
        matches!(&refused, AdmitOutcome::NotAllowed { reason, .. } if reason.ends_with("its keys (tag), and not admin")),
        "{refused:?}"
    );
    assert!(matches!(allowed, AdmitOutcome::Admitted(_)), "{allowed:?}");
}

#[tokio::test]
async fn a_caller_ends_only_the_holds_of_the_keys_of_its_rule() {
    let world = World::new().await;
    world.set_rules(RULES).await;
    let sets = rule_sets(&world.store()).await.expect("the rules");
    let change = set("shop", &[("tag", "v1")]);
    let partition = partition_key("default");
    let place = |key: &str| serde_json::from_value::<Edit>(json!({ "at": [key], "unset": true })).expect("an edit");
    let may_end = |name: &str, places: Option<&[Edit]>| {
        let about = About { places, subject: Some(&change.subject), ..About::file(&partition, &change.target, "access/apps/shop.yaml") };
        Rights::new(&person(name), sets.clone()).may(Act::EndHold, &about)
    };

    let both = [place("tag"), place("replicas")];
    let holds = [Some(&both[..1]), Some(&both[..]), None];
    assert_eq!(holds.map(|places| may_end(ANN, places)), [true, false, false]);
    assert_eq!(holds.map(|places| may_end(BOB, places)), [true; 3]);
}
