//! Compares groups with single admissions.

use super::*;

#[tokio::test]
async fn a_group_gives_the_same_results_as_single_admissions() {
    // Each run uses the same lists, because mutants must fail with them.
    let mut runner = TestRunner::deterministic();
    let changes =
        ["", "", "", "UPDATE target SET closed_at = CURRENT_TIMESTAMP(6)", "UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6)"];
    for turn in 0..LISTS {
        let wishes = wishes().new_tree(&mut runner).expect("a list").current();
        let capacity = [Some(4), None, Some(50)][turn % 3];
        let change = changes[turn % changes.len()];
        let members: Vec<Member> = wishes.iter().map(Wish::member).collect();
        let alone = begun(capacity, change).await;
        let mut one_by_one = Vec::new();
        for Member { principal, key, operation, request, .. } in members.clone() {
            one_by_one.push(undated(alone.run(&Admit { principal, key, operation, request, strict_targets: false }).await));
        }
        let together = begun(capacity, change).await;
        let before = together.snapshot().await;
        let answers = shared::transactions::admit::admit_all(&together.store(), &members, Terms::default()).await;
        let at_once: Vec<AdmitOutcome> = answers.into_iter().map(|answer| undated(answer.expect("an outcome"))).collect();
        let here = format!("{wishes:?} with {capacity:?} seats, {change}");
        assert_eq!(at_once, one_by_one, "{here}");
        assert_eq!(shape(&together).await, shape(&alone).await, "{here}");
        if !at_once.iter().any(|one| matches!(one, AdmitOutcome::Admitted(_))) {
            assert_eq!(together.snapshot().await, before, "{here}: no member is admitted");
        }
        together.assert_invariants().await;
    }
}
