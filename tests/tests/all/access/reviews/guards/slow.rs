//! Races of a review and a new role.

use super::*;

/// In the first race the change is merged first, and in the last one the decision is first. In all others, each may win.
#[tokio::test]
async fn two_hundred_races_of_keep_and_a_new_role_confirm_only_what_was_seen() {
    let names: Vec<String> = (0..200).map(|number| format!("person-{number}")).collect();
    let accesses: Vec<(&str, &str)> = names.iter().map(|name| (name.as_str(), "db")).collect();
    let company = Company::with(&accesses, 100).await;
    let mut kept = 0;
    for (number, name) in (0_u64..).zip(&names) {
        let keep = review(&company, name, Keep).await;
        if number == 0 {
            promote(&company, name).await;
        }
        let deciding = async {
            tokio::time::sleep(Duration::from_millis(number % 4)).await;
            company.world.run(&keep).await.remove(0)
        };
        let changing = async {
            tokio::time::sleep(Duration::from_millis(number / 4 % 12)).await;
            promote(&company, name).await;
        };
        let outcome = match number {
            0 => deciding.await,
            199 => (deciding.await, changing.await).0,
            _ => tokio::join!(deciding, changing).0,
        };
        assert!(matches!(outcome, ReviewOutcome::Kept | ReviewOutcome::Changed | ReviewOutcome::NotDue), "{name}: {outcome:?}");
        kept += u64::from(outcome == ReviewOutcome::Kept);
    }
    let after_the_change = "review JOIN binding_history changing ON changing.subject_id = review.folded_subject AND changing.to_status = 7 \
        WHERE changing.at < review.decided_at OR review.granted_by <> review.began_by";
    assert_eq!((company.world.count("review").await, company.world.count(after_the_change).await), (kept, 0));
    assert_eq!(company.due("bob", "").await.len() as u64, 200 - kept, "each new role without a decision is still due");
    assert!((1..200).contains(&kept));
    println!("Keep won {kept} of 200 races");
    company.world.assert_invariants().await;
}
