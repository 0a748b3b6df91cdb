//! The new version leaves commits unread or a move unfinished. Then only the release runs, and finishes that work.

use local::gitlab::Fault as ForgeFault;
use model::state::MoveState;
use muster_tests::deadline::until;
use muster_tests::probes::{At, Fault};
use pipeline::branch::follow_all;
use shared::StoreError;

use super::Version::{New, Old};
use super::{Both, SHOP};

const STORE: &str = "access/production/store.yaml";
const CART: &str = "access/production/cart.yaml";
const CORE: &str = "access/teams/core.yaml";
const BASE: &str = "access/teams/base.yaml";
const OPS: &str = "access/teams/ops.yaml";

/// The shop has a hold, and Ann has an access with an expiry to the team `core`. All commits are read, and no server runs.
async fn with_hold_and_access() -> Both {
    let mut both = Both::new().await;
    both.run_servers(&[New]).await;
    let files = [(CORE, Some("members:\n- dora@x.org\n")), (OPS, Some("members:\n- emil@x.org\n")), (CART, Some("tag: v1\n"))];
    both.journey.forge.push_as("dora", "main", &files, "Add the teams and the cart").await.expect("a push");
    let template = r#"entry_template={"path":"access/teams/{target_key}.yaml","at":["members"],"value":"{subject_id}"}"#;
    both.expect(New, "olga", &format!("partition set default --set {template} -m teams"), 0, "").await;
    both.expect(New, "ann", "set SHOP tag=v39 --hold --reason outage --wait", 0, "MERGED").await;
    both.expect(New, "ann", "grant ann@x.org core --until 2097-01-31T17:00:00Z --wait", 0, "MERGED").await;
    both.run_servers(&[]).await;

    let world = &both.journey.world;
    // The server may have stopped during a row, whose lease would last for a minute.
    world.sql("UPDATE unread_work SET taken_at = NULL, due_at = CURRENT_TIMESTAMP(6)", ()).await;
    until("a branch that is read completely", async || {
        follow_all(&both.journey.relay).await;
        (world.count("unread_work").await == 0 && world.count("due_comparison").await == 0).then_some(())
    })
    .await;
    both
}

async fn edit_and_move_files(both: &Both) {
    let files = [(SHOP, Some("tag: hotfix\nworker: registry/worker:v1\n"))];
    both.journey.forge.push_as("dora", "main", &files, "Repair the shop").await.expect("a push");
    both.move_file(SHOP, STORE).await;
    both.move_file(CORE, BASE).await;
}

async fn finish_with_the_release(both: &mut Both) {
    let unread = both.journey.world.count("unread_work").await;
    assert!(unread > 0, "the new version has left work");

    both.run_servers(&[Old]).await;
    until("the end of the unread work", async || (both.journey.world.count("unread_work").await == 0).then_some(())).await;
    both.expect(Old, "ann", &format!("set {CART} tag=v2 --wait"), 0, "MERGED").await;
    both.expect(Old, "bob", "grant bob@x.org ops --wait", 0, "MERGED").await;
}

async fn check_with_the_new_version(mut both: Both) {
    both.run_servers(&[New]).await;
    let holds = both.call(New, New, "olga", "holds").await.out;
    assert!(holds.contains(STORE) && !holds.contains(SHOP), "{holds}");
    both.expect(New, "ann", &format!("set {STORE} tag=v41 --wait"), 8, "outage").await;

    for (path, change) in [(STORE, "v40\tv39"), (STORE, "v39\thotfix"), (CART, "v1\tv2")] {
        let history = both.call(New, New, "ann", &format!("history {path} tag")).await.out;
        assert_eq!(history.matches(change).count(), 1, "{change}: {history}");
    }

    // An access that had ended and was found again would have no expiry.
    let accesses = both.call(New, New, "olga", "accesses").await.out;
    let has_expiry = accesses.lines().any(|line| line.contains("ann@x.org\tbase") && line.contains("2097-01-31"));
    assert!(has_expiry && !accesses.contains("ann@x.org\tcore") && accesses.contains("bob@x.org\tops"), "{accesses}");
    both.expect(New, "ann", "revoke ann@x.org base --wait", 0, "MERGED").await;
    assert_eq!(both.journey.file_on_main(BASE).as_deref(), Some("members:\n- dora@x.org"));
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_release_reads_the_commits_that_are_left() {
    let mut both = with_hold_and_access().await;
    edit_and_move_files(&both).await;
    for route in ["/repository/compare", "/repository/tree"] {
        both.journey.forge.inject(ForgeFault::broken("GET", route).times(u32::MAX));
    }
    follow_all(&both.journey.relay).await;
    both.journey.forge.clear_faults();
    assert_eq!(both.journey.world.count("unread_work WHERE kind = 'commits' AND last_error IS NOT NULL").await, 1);

    finish_with_the_release(&mut both).await;
    check_with_the_new_version(both).await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_release_carries_a_sure_move_that_is_left() {
    let mut both = with_hold_and_access().await;
    edit_and_move_files(&both).await;
    // The reader stores the move, and fails before it has carried anything.
    let error = || StoreError::corrupt("the test stops the reader".to_owned());
    let mut reader = both.journey.runner(|_| {});
    reader.store = both.journey.world.store_probed(Fault::new("move_files", At::Named("record_moves.lock_position"), 1, error));
    follow_all(&reader).await;
    let sure = format!("file_move WHERE old_path = '{SHOP}' AND state = {}", MoveState::Sure.code());
    assert_eq!(both.journey.world.count(&sure).await, 1);

    finish_with_the_release(&mut both).await;
    check_with_the_new_version(both).await;
}
