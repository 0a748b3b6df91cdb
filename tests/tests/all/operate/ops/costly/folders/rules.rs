//! A branch has one rules file, so all of its partitions have rules, or none.

use model::rules::FILE;
use model::state::OwnerVerdict;
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::json;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::admit::proposals::{Decide, DecideOutcome};

use super::{PROD, done, journey, partition_of, prod, refused, sibling, tag};
use crate::operate::ops::rules::push;

fn rules(owner: &str) -> String {
    format!(
        "rules: [{{name: deploy, actions: [change], targets: [default], callers: [everyone], subjects: ['*'], paths: ['apps/prod/*'], \
         approvers: [{owner}]}}]"
    )
}

async fn owners(world: &World) -> Vec<String> {
    world.rows("SELECT CONCAT(partition_key, ' ', person) FROM owner JOIN rule_set USING (partition_key) ORDER BY partition_key", ()).await
}

#[tokio::test]
async fn rules_are_on_for_all_partitions_of_a_branch_or_for_none() {
    let journey = journey().await;
    let world = &journey.world;
    push(&journey, "main", FILE, Some(&rules("olga"))).await;
    done(&journey, "set_partition", sibling("first", &["first/"])).await;
    done(&journey, "set_rules", json!({ "partition": "first", "on": true })).await;
    done(&journey, "set_partition", sibling("later", &["later/"])).await;
    done(&journey, "split_partition", prod()).await;
    assert_eq!(owners(world).await, ["default olga", "first olga", "later olga", "prod olga"]);
    let asked = world.ask(&person("ann"), tag(&["later/x.yaml"], "v1")).await;
    assert!(matches!(asked, AdmitOutcome::NotAllowed { .. }), "{asked:?}");

    push(&journey, "main", FILE, Some(&rules("otto"))).await;
    journey.sweep().await;
    assert_eq!(owners(world).await, ["default otto", "first otto", "later otto", "prod otto"]);

    journey.forge.git(&["branch", "next", "main"]).expect("a branch");
    let mut next = sibling("next", &["next/"]);
    next["target_branch"] = json!("next");
    done(&journey, "set_partition", next).await;
    done(&journey, "set_rules", json!({ "partition": "next", "on": false })).await;
    refused(&journey, "set_partition", json!({ "partition": "later", "target_branch": "next" }), "have no rules").await;
    done(&journey, "set_rules", json!({ "partition": "prod", "on": false })).await;
    assert_eq!(world.count("rule_set").await + world.count("owner").await, 0);
}

#[tokio::test]
async fn an_approved_change_lands_in_the_partition_that_has_its_folder_by_then() {
    let journey = journey().await;
    let world = &journey.world;
    world.set_rules(&rules("'group:acme:leads'")).await;
    let before = world.proposed(&person("ann"), tag(&[PROD], "v1")).await;
    done(&journey, "split_partition", prod()).await;
    let after = world.proposed(&person("ann"), tag(&["apps/prod/bank.yaml"], "v1")).await;
    for proposal in [before, after] {
        let approval = world.decision(&proposal, "olga", OwnerVerdict::Approve).await;
        let decided = world.run(&Decide { groups: vec!["acme:leads".to_owned()], ..approval }).await;
        let DecideOutcome::Approved(admission) = decided else { panic!("{decided:?}") };
        assert_eq!(partition_of(world, &admission.operation).await, "prod");
    }
    world.assert_invariants().await;
}
