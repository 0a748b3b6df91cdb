//! A typing error in the target of a rule must not leave that target to a later rule.

use muster_tests::rules::person;
use muster_tests::*;
use shared::read::rules::rule_sets;
use shared::transactions::admit::AdmitOutcome;

use super::{ANN, BOB};

#[tokio::test]
async fn a_misspelt_target_of_a_rule_with_approvals_closes_the_similar_one() {
    for (strict, open, is_closed) in [
        ("payrol", "'*'", true),
        ("payrall", "'pay*', wiki", true),
        ("payrol", "payroll, wiki", false),
        // A file has the first target, and no file has one that is similar to the second.
        ("payrolls", "'*'", false),
        ("payroll.eu", "'*'", false),
        ("payroll2", "'*'", false),
    ] {
        let world = World::new().await;
        let rules = format!(
            "rules: [{{name: strict, actions: grant, targets: {strict}, callers: everyone, approvers: {BOB}}},
                     {{name: open, actions: grant, targets: [{open}], callers: everyone}}]"
        );
        world.set_rules(&rules).await;
        world.sql("UPDATE rule_set SET targets = ?", ("\npayroll\npayrolls\nwiki\n",)).await;

        let outcome = world.ask(&person(ANN), grant(ANN, "payroll")).await;

        let is_refused =
            matches!(&outcome, AdmitOutcome::NotAllowed { reason, .. } if reason.contains(&format!("target {strict} of the rule")));
        assert!(if is_closed { is_refused } else { matches!(outcome, AdmitOutcome::Admitted(_)) }, "{strict}, {open}: {outcome:?}");
        let named = rule_sets(&world.store()).await.expect("the rules")[0].missed_targets();
        assert_eq!(named.iter().any(|sentence| sentence.contains("similar payroll with")), is_closed, "{named:?}");
        assert!(matches!(world.ask(&person(ANN), grant(ANN, "wiki")).await, AdmitOutcome::Admitted(_)));
    }
}
