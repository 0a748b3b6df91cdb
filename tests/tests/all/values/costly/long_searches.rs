//! A search for a revert that outlasts its invocation goes on in the next one. No change lands before it has ended.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::{Duration, Instant};

use local::gitlab::{Fault, FaultEffect, PipelinePlan};
use model::ids::{BatchId, OperationId};
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::set;
use pipeline::forge::timely::Timely;
use pipeline::forge::*;
use pipeline::relay::Relay;
use pipeline::settlement::{Progress, settle};
use shared::BoxFuture;

use super::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::places::{finish, push};
use crate::values::{SHOP, job};

const UNSEARCHED: &str = "Muster could not search all commits";

/// The time of the invocation ends after a number of calls. So the speed of the machine decides nothing.
struct Slow {
    forge: Arc<dyn Forge>,
    last_call: u64,
}

impl Slow {
    fn interrupted(&self) {
        self.forge.note_interruption();
    }

    async fn call<T>(&self, call: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        if self.forge.calls() >= self.last_call {
            Timely::new(Arc::clone(&self.forge), Instant::now()).token_term().await?;
        }
        call.await
    }

    async fn read_commits<T>(&self, _: &str, _: &[&str], _: &(dyn Debug + Sync), call: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        self.call(call).await
    }
}

pipeline::wrap_forge!(Slow);

/// One invocation with time for so many calls. Returns whether the batch is still neither rendered nor given up.
async fn is_open_after(journey: &Journey, batch: BatchId, calls: u64) -> bool {
    is_open_with(Arc::clone(&journey.relay.forge), journey, batch, calls).await
}

/// A new process has no kept answers.
async fn is_open_in_new_process_after(journey: &Journey, batch: BatchId, calls: u64) -> bool {
    is_open_with(journey.forge.client(), journey, batch, calls).await
}

async fn is_open_with(forge: Arc<dyn Forge>, journey: &Journey, batch: BatchId, calls: u64) -> bool {
    let relay = Relay { forge: Arc::new(Slow { last_call: forge.calls() + calls, forge }), ..journey.relay.clone() };
    journey.world.sql("UPDATE outbox SET due_at = CURRENT_TIMESTAMP(6) WHERE batch_id = ?", (batch,)).await;
    relay.drive_batch(batch, Duration::ZERO, stop_at()).await.expect("the database answers");

    let now = shared::read::settle::batch::find(&relay.store, batch).await.expect("an answer").expect("a batch");
    now.may_proceed() && now.start_sha.is_none()
}

#[tokio::test]
async fn a_search_of_many_commits_goes_on_in_the_next_invocation() {
    for (away, end) in [(text("hotfix", "one"), "REJECTED changed_by_others"), (text("v40", "two"), "MERGED")] {
        let journey = shop().await;
        let build = sent(&journey, job(41, &[("tag", "v41")])).await;
        by_hand(&journey, "main", &away).await;
        by_hand(&journey, "main", &text("v40", "one")).await;
        for number in 0..32 {
            by_hand(&journey, "main", &text("v40", &format!("r{number}"))).await;
        }
        pipeline::branch::follow_all(&journey.relay).await;

        let batch = journey.world.claimed("slow").await;
        let mut invocations = 1;
        while is_open_after(&journey, batch, 25).await {
            invocations += 1;
            assert!(invocations < 10, "each invocation begins the search again");
        }
        assert!(invocations > 2, "{invocations}");
        assert_ends(&journey, &build, end).await;
    }
}

#[tokio::test]
async fn a_batch_with_too_many_files_for_one_invocation_is_halved_and_blames_nobody() {
    let journey = shop().await;
    let paths: Vec<String> = (0..52).map(|number| format!("access/apps/{number}.yaml")).collect();
    push(&journey, &Vec::from_iter(paths.iter().map(|path| (path.as_str(), "tag: v1\n")))).await;
    pipeline::branch::follow_all(&journey.relay).await;
    let mut builds = Vec::new();
    for number in 0..52 {
        builds.push(journey.world.admitted(set(&number.to_string(), &[("tag", "v2")])).await);
    }
    super::incidents::prepare(&journey).await;
    for tag in ["hotfix", "v1"] {
        push(&journey, &[(&paths[51], &format!("tag: {tag}\n"))]).await;
    }
    for number in 0..40 {
        push(&journey, &[("notes.txt", &number.to_string())]).await;
    }
    pipeline::branch::follow_all(&journey.relay).await;

    let batch = journey.world.claimed("slow").await;
    for _ in 0..2 {
        assert!(is_open_after(&journey, batch, 10).await);
    }
    assert!(!is_open_after(&journey, batch, 10).await);

    finish(&journey).await;
    let failed: Vec<String> = journey.world.rows("SELECT code FROM merge_batch WHERE id = ?", (batch,)).await;
    assert_eq!(failed, ["commit_too_slow"]);
    assert_eq!(journey.world.scalar::<u64>("SELECT reduced_max_requests FROM merge_partition", ()).await, 26);
    assert_ends(&journey, &builds.pop().expect("a build"), "REJECTED changed_by_others").await;
    for build in &builds {
        assert_eq!(journey.status_of(build).await, "MERGED");
    }
}

/// The first batch ends at its time limit. The second one rejects the build, so that the other request lands.
async fn assert_is_given_up(journey: &Journey, build: &OperationId, other: &OperationId, calls: u64, reason: &str) {
    let first = journey.world.claimed("first").await;
    for _ in 0..7 {
        assert!(is_open_in_new_process_after(journey, first, calls).await);
    }
    journey.world.age_seconds(1_000).await;
    journey.settle_until(first, Progress::Failed).await;

    let second = journey.world.claimed("second").await;
    for _ in 0..5 {
        assert!(is_open_in_new_process_after(journey, second, calls).await);
    }
    assert!(!is_open_in_new_process_after(journey, second, calls).await);
    assert_ends(journey, build, &format!("REJECTED changed_by_others: {reason}")).await;
    assert_eq!(journey.status_of(other).await, "MERGED");
}

#[tokio::test]
async fn a_search_that_never_ends_stops_only_its_own_change() {
    let journey = shop().await;
    push(&journey, &[("access/apps/cart.yaml", "tag: v1\n")]).await;
    let build = sent(&journey, job(41, &[("tag", "v41")])).await;
    let other = sent(&journey, set("cart", &[("tag", "v2")])).await;
    for number in 0..100 {
        by_hand(&journey, "main", &text("v40", &format!("r{}", number % 2))).await;
    }
    pipeline::branch::follow_all(&journey.relay).await;
    assert_is_given_up(&journey, &build, &other, 40, UNSEARCHED).await;
}

#[tokio::test]
async fn a_list_that_never_ends_stops_only_the_change_that_needs_it() {
    let journey = shop().await;
    push(&journey, &[("access/apps/cart.yaml", "tag: v1\n")]).await;
    let build = sent(&journey, job(41, &[("tag", "v41")])).await;
    let start = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    muster_tests::forge::add_empty_commits(journey.forge.repository(), "main^0", 4_000);
    pipeline::branch::follow_all(&journey.relay).await;
    push(&journey, &[("notes.txt", "Later.")]).await;
    let other = sent(&journey, set("cart", &[("tag", "v2")])).await;

    journey.forge.inject(Fault::broken("GET", &format!("ref_name={start}..")).times(1_000));
    assert_is_given_up(&journey, &build, &other, 35, UNSEARCHED).await;
}

#[tokio::test]
async fn a_page_that_always_fails_stops_only_the_change_that_needs_it() {
    for status in [500, 422] {
        let journey = shop().await;
        push(&journey, &[("access/apps/cart.yaml", "tag: v1\n")]).await;
        let build = sent(&journey, job(41, &[("tag", "v41")])).await;
        let start = journey.forge.git(&["rev-parse", "main"]).expect("a head");
        muster_tests::forge::add_empty_commits(journey.forge.repository(), "main^0", 150);
        pipeline::branch::follow_all(&journey.relay).await;
        let other = sent(&journey, set("cart", &[("tag", "v2")])).await;
        push(&journey, &[("notes.txt", "Later.")]).await;
        pipeline::branch::follow_all(&journey.relay).await;

        // The range from the start fails, and so does the page of its ancestors.
        journey.forge.inject(Fault::new("GET", &format!("ref_name={start}"), FaultEffect::json(status, "{}")).times(1_000));
        assert_is_given_up(&journey, &build, &other, 1_000, UNSEARCHED).await;
    }
}

#[tokio::test]
async fn a_page_that_always_fails_lets_no_build_land_in_another_file() {
    let journey = shop().await;
    let (fax, chat) = ("tag: v40\nimage: fax\nport: 80\n", "tag: v40\nimage: chat\nport: 81\n");
    push(&journey, &[("access/apps/cart.yaml", "tag: v1\n"), (SHOP, fax), ("access/apps/store.yaml", chat)]).await;
    pipeline::branch::follow_all(&journey.relay).await;
    let build = sent(&journey, job(41, &[("tag", "v41")])).await;
    let start = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    muster_tests::forge::add_empty_commits(journey.forge.repository(), "main^0", 150);
    pipeline::branch::follow_all(&journey.relay).await;
    push(&journey, &[(SHOP, chat), ("access/apps/store.yaml", fax)]).await;
    pipeline::branch::follow_all(&journey.relay).await;
    let other = sent(&journey, set("cart", &[("tag", "v2")])).await;

    journey.forge.inject(Fault::broken("GET", &format!("ref_name={start}")).times(1_000));
    assert_is_given_up(&journey, &build, &other, 1_000, &format!("{SHOP} has moved")).await;
}

/// Without the commits, Muster cannot tell for which of the two files the build was sent.
#[tokio::test]
async fn a_page_that_always_fails_lets_no_build_land_after_a_second_swap() {
    let journey = shop().await;
    let (fax, chat) = ("tag: v40\nimage: fax\nport: 80\n", "tag: v40\nimage: chat\nport: 81\n");
    let swap = async |shop, store| {
        push(&journey, &[(SHOP, shop), ("access/apps/store.yaml", store)]).await;
        pipeline::branch::follow_all(&journey.relay).await;
    };
    push(&journey, &[("access/apps/cart.yaml", "tag: v1\n")]).await;
    swap(fax, chat).await;
    swap(chat, fax).await;

    let build = sent(&journey, job(41, &[("tag", "v41")])).await;
    let start = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    muster_tests::forge::add_empty_commits(journey.forge.repository(), "main^0", 150);
    pipeline::branch::follow_all(&journey.relay).await;
    swap(fax, chat).await;
    let other = sent(&journey, set("cart", &[("tag", "v2")])).await;

    journey.forge.inject(Fault::broken("GET", &format!("ref_name={start}")).times(1_000));
    assert_is_given_up(&journey, &build, &other, 1_000, &format!("{SHOP} has moved")).await;
}

#[tokio::test]
async fn a_comparison_that_outlasts_its_settlement_cancels_the_auto_merge() {
    let journey = shop().await;
    sent(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    by_hand(&journey, "main", &text("v40", "one")).await;
    journey.forge.inject(Fault::new("GET", "/repository/commits?", FaultEffect::Delay { ms: 3_600_000 }).times(1_000));

    // On a slow machine, the time can end before the comparison begins.
    until("a cancelled auto-merge", async || {
        let stop_at = Instant::now() + Duration::from_secs(2);
        let _ = settle(&journey.relay.until(stop_at), batch, Duration::ZERO, stop_at).await.expect("the database answers");
        (!journey.forge.merge_requests()[0].auto_merge).then_some(())
    })
    .await;
}
