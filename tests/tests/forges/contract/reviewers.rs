//! A merge request on which reviewers and bots work.

use std::time::Duration;

use adapters::forge::{ForgeKind, Update};
use model::batch_step::BatchStep;
use model::ids::OperationId;
use model::state::BatchStatus;
use muster_tests::deadline::until;
use muster_tests::forge::TestForge;
use muster_tests::journey::stop_at;
use muster_tests::probes::{At, Meddle};
use muster_tests::set;
use pipeline::settlement::newer_values::REVIEW_S;
use pipeline::settlement::settle;
use serde_json::json;
use shared::read::settle::batch::Batch;

use crate::handlers::Handlers;

pub const SHOP: &str = "access/apps/shop.yaml";
const CART: &str = "access/apps/cart.yaml";

pub struct Team {
    pub tested: TestForge,
    pub muster: Handlers,
}

impl Team {
    pub async fn new(kind: ForgeKind) -> Self {
        let tested = TestForge::new(kind).await;
        tested.push("main", &[(SHOP, Some("tag: v1\n")), (CART, Some("tag: v1\n"))]).await;
        Self { muster: Handlers::new(&tested).await, tested }
    }

    pub async fn deploy(&self, application: &str, tag: &str) -> OperationId {
        self.muster.world.admitted(set(application, &[("tag", tag)])).await
    }

    /// Runs rounds and settlements until the newest batch is as wanted.
    pub async fn batch_when(&self, what: &str, is_wanted: impl Fn(&Batch) -> bool) -> Batch {
        until(what, async || {
            self.muster.round().await;
            let id = self.muster.world.scalar("SELECT MAX(id) FROM merge_batch", ()).await;
            let _ = settle(&self.muster.relay, id, Duration::ZERO, stop_at()).await.expect("the database answers");
            Some(self.muster.batch(id).await).filter(&is_wanted)
        })
        .await
    }

    pub async fn opened_after(&self, earlier: Option<&Batch>) -> Batch {
        self.batch_when("a new merge request", |now| now.mr_iid.is_some() && earlier.is_none_or(|earlier| earlier.id != now.id)).await
    }

    async fn let_next_look_merge(&self, batch: &Batch) {
        let TestForge { forge, project, .. } = &self.tested;
        self.tested.let_pipeline_pass(batch.head_sha.as_deref().expect("a head")).await;
        until("a mergeable pull request", async || {
            forge.observe(project, &batch.branch(), batch.mr_iid).await.expect("an answer").filter(|facts| facts.is_due_to_merge())
        })
        .await;
    }

    pub async fn land(&self, batch: &Batch) {
        self.tested.let_pipeline_pass(batch.head_sha.as_deref().expect("a head")).await;
        self.batch_when("the merge", |now| now.id != batch.id || now.status == BatchStatus::Succeeded).await;
        assert_eq!(self.muster.batch(batch.id).await.status, BatchStatus::Succeeded);
        self.muster.world.assert_invariants().await;
    }

    /// Pushes to the branch of the batch, and waits until its merge request has the new head.
    pub async fn push_to(&self, batch: &Batch, files: &[(&str, Option<&str>)]) -> String {
        let TestForge { forge, project, .. } = &self.tested;
        let pushed = self.tested.push(&batch.branch(), files).await;
        until("the new head", async || {
            forge.observe(project, &batch.branch(), batch.mr_iid).await.expect("an answer")?.head_sha.filter(|head| *head == pushed)
        })
        .await
    }

    /// A person presses the button "Update branch".
    async fn update_by_hand(&self, batch: &Batch) {
        let TestForge { forge, project, .. } = &self.tested;
        let update = forge.update_branch(project, iid(batch), batch.head_sha.as_deref().expect("a head")).await;
        assert_eq!(update, Ok(Update::Started));
    }

    pub async fn file(&self, path: &str) -> String {
        self.tested.git(&["show", &format!("main:{path}")]).await.trim().to_owned()
    }

    async fn comment(&self, batch: &Batch) -> String {
        let mut comments = self.tested.comments(iid(batch)).await;
        assert_eq!(comments.len(), 1, "{comments:?}");
        comments.remove(0)
    }
}

pub fn iid(batch: &Batch) -> u64 {
    batch.mr_iid.expect("a merge request")
}

pub async fn a_bot_may_add_generated_paths_and_no_other_file(kind: ForgeKind) {
    let team = Team::new(kind).await;
    team.muster.set_partition(json!({ "generated_paths": ["rendered/"] })).await;
    team.deploy("shop", "v2").await;
    let batch = team.opened_after(None).await;
    let more = [(SHOP, Some("tag: v666\n")), ("rendered/.gitlab-ci.yml", Some("x")), ("notes/@all.txt", Some("x")), (CART, None)];
    team.tested.push(&batch.branch(), &[("rendered/shop.yaml", Some("v2\n"))]).await;
    let foreign = team.push_to(&batch, &more).await;
    team.tested.let_pipeline_pass(&foreign).await;
    team.batch_when("a block", |now| now.status == BatchStatus::Blocked).await;
    let comment = team.comment(&batch).await;
    let named = format!("{SHOP}, {CART}, notes/@\u{2060}all.txt, rendered/.gitlab-ci.yml\n");
    assert!(comment.contains(&named) && comment.contains("muster unblock"), "{comment}");

    let undone = [(SHOP, Some("tag: v2\n")), ("rendered/.gitlab-ci.yml", None), ("notes/@all.txt", None), (CART, Some("tag: v1\n"))];
    let repaired = team.push_to(&batch, &undone).await;
    team.muster.order("unblock", json!({ "batch_id": batch.id })).await;
    let accepted = team.batch_when("the bot's head", |now| now.head_sha.as_ref() == Some(&repaired)).await;
    assert_eq!(team.file(SHOP).await, "tag: v1", "the new head has no pipeline yet");
    team.tested.push("main", &[("later.txt", Some("x"))]).await;
    team.update_by_hand(&accepted).await;
    team.land(&team.batch_when("the updated head", |now| now.head_sha != accepted.head_sha).await).await;
    assert_eq!([team.file(SHOP).await, team.file("rendered/shop.yaml").await, team.file("later.txt").await], ["tag: v2", "v2", "x"]);
    assert_eq!(team.muster.codes().await, [""; 0]);
}

/// A person updates the branch, and resolves the conflict in favour of the batch.
#[tokio::test]
async fn muster_does_not_merge_into_a_file_that_has_moved() {
    let team = Team::new(ForgeKind::GitHub).await;
    let change = team.deploy("shop", "v2").await;
    let batch = team.opened_after(None).await;
    team.tested.push("main", &[(SHOP, None), ("access/apps/store.yaml", Some("tag: v1\n"))]).await;
    team.let_next_look_merge(&batch).await;
    let again = team.opened_after(Some(&batch)).await;
    assert_eq!(
        (team.muster.batch(batch.id).await.status, team.file("access/apps/store.yaml").await.as_str()),
        (BatchStatus::Failed, "tag: v1")
    );

    // The change follows its file in a batch of its own, with a new pipeline.
    team.land(&again).await;
    assert_eq!((team.muster.status_of(&change).await, team.file("access/apps/store.yaml").await.as_str()), ("MERGED", "tag: v2"));
}

#[tokio::test]
async fn a_withdrawal_during_the_last_comparison_stops_the_merge() {
    let mut team = Team::new(ForgeKind::GitHub).await;
    let change = team.deploy("shop", "v2").await;
    let batch = team.opened_after(None).await;
    team.tested.push("main", &[(CART, Some("tag: v9\n"))]).await;
    team.let_next_look_merge(&batch).await;
    let withdrawal = "UPDATE operation SET withdraw_requested_at = CURRENT_TIMESTAMP(6)";
    let meddle = Meddle::new("note_look", At::Named("note_look.set_fit_of_compared_batch"), team.muster.world.session().await, withdrawal);
    team.muster.relay.store = team.muster.world.store_probed(meddle);
    team.batch_when("the end of the batch", |now| !now.status.is_active()).await;
    assert_eq!((team.muster.status_of(&change).await, team.file(SHOP).await.as_str()), ("WITHDRAWN", "tag: v1"));
}

#[tokio::test]
async fn an_update_of_the_branch_hides_no_commit_to_the_key() {
    for (tags, end) in [(&["v2"][..], "MERGED"), (&["hotfix", "v1"], "REJECTED")] {
        let team = Team::new(ForgeKind::GitHub).await;
        let change = team.deploy("shop", "v2").await;
        let batch = team.opened_after(None).await;
        for tag in tags {
            team.tested.push("main", &[(SHOP, Some(&format!("tag: {tag}\n")))]).await;
        }
        team.update_by_hand(&batch).await;
        let next =
            team.batch_when("a decision", |now| now.head_sha != batch.head_sha && (now.id == batch.id || !now.status.is_active())).await;
        assert_eq!((team.muster.status_of(&change).await, next.mr_iid), (end, None));
    }
}

#[tokio::test]
async fn a_commit_to_another_key_keeps_the_pull_request_and_its_approval() {
    let team = Team::new(ForgeKind::Gitea).await;
    team.tested.push("main", &[(SHOP, Some("tag: v1\nname: shop\nreplicas: 1\n"))]).await;
    team.deploy("shop", "v2").await;
    let batch = team.opened_after(None).await;
    team.tested.approve(iid(&batch)).await;
    team.tested.push("main", &[(SHOP, Some("tag: v1\nname: shop\nreplicas: 5\n"))]).await;
    team.land(&batch).await;
    assert_eq!(team.file(SHOP).await, "tag: v2\nname: shop\nreplicas: 5");
}

pub async fn a_hotfix_in_the_new_base_stays(kind: ForgeKind) {
    let team = Team::new(kind).await;
    let change = team.deploy("shop", "v2").await;
    let mut batch = team.opened_after(None).await;
    team.tested.push("main", &[(SHOP, Some("tag: hotfix\n"))]).await;
    batch.head_sha = Some(team.push_to(&batch, &[(SHOP, Some("tag: hotfix\n"))]).await);
    team.update_by_hand(&batch).await;
    team.push_to(&batch, &[(SHOP, Some("tag: v2\n"))]).await;
    team.batch_when("the next batch", |now| now.id != batch.id && !now.status.is_active()).await;
    assert_eq!((team.muster.status_of(&change).await, team.file(SHOP).await.as_str()), ("REJECTED", "tag: hotfix"));
}

pub async fn an_approved_batch_keeps_its_merge_request_when_it_is_outdated(kind: ForgeKind) {
    let team = Team::new(kind).await;
    team.tested.require_review().await;
    team.deploy("shop", "v2").await;
    let batch = team.batch_when("the wait for a review", |now| now.step == BatchStep::WaitsForApproval).await;
    team.tested.let_pipeline_pass(batch.head_sha.as_deref().expect("a head")).await;
    let pushed = team.tested.push("main", &[(CART, Some("tag: v9\n"))]).await;
    team.tested.approve(iid(&batch)).await;
    if kind == ForgeKind::Gitea {
        // Gitea notices the push in the background, and would merge until then. With a wrong head, this call never merges.
        let route = format!("/pulls/{}/merge", iid(&batch));
        let merge = json!({ "Do": "merge", "head_commit_id": pushed });
        until("an outdated pull request", async || {
            let answer = team.tested.gitea().call(local::gitea::User::Person, "POST", &route, merge.clone()).await.expect("an answer");
            answer.body.to_string().contains("behind the base branch").then_some(())
        })
        .await;
    }
    let updated = team.batch_when("the updated head", |now| now.head_sha != batch.head_sha).await;
    assert_eq!((updated.id, updated.start_sha.as_ref()), (batch.id, Some(&pushed)));
    team.land(&updated).await;
    assert_eq!([team.file(SHOP).await, team.file(CART).await], ["tag: v2", "tag: v9"]);
}

pub async fn a_withdrawn_request_leaves_the_merge_request_and_one_comment_says_so(kind: ForgeKind) {
    let team = Team::new(kind).await;
    team.tested.require_review().await;
    team.muster.set_partition(json!({ "infra_attempts": 1 })).await;
    team.deploy("shop", "v2").await;
    let unwanted = team.deploy("cart", "v2").await;
    let first = team.batch_when("the wait for a review", |now| now.step == BatchStep::WaitsForApproval).await;
    team.muster.order("withdraw", json!({ "operation_id": unwanted })).await;
    let second = team.opened_after(Some(&first)).await;
    let comment = team.comment(&first).await;
    assert!(comment.contains("was withdrawn") && comment.contains(second.mr_url.as_deref().expect("an address")), "{comment}");
    assert_eq!(team.muster.world.count("merge_batch_request WHERE infra_attempts > 0").await, 0);
    team.tested.approve(iid(&second)).await;
    team.land(&second).await;
    assert_eq!([team.file(SHOP).await, team.file(CART).await], ["tag: v2", "tag: v1"]);
    assert_eq!(team.muster.status_of(&unwanted).await, "WITHDRAWN");
}

pub async fn a_newer_value_replaces_an_older_one_before_the_review(kind: ForgeKind) {
    let team = Team::new(kind).await;
    team.tested.require_review().await;
    let waits = async || team.batch_when("the wait for a review", |now| now.step == BatchStep::WaitsForApproval).await;
    let older = team.deploy("shop", "v2").await;
    team.deploy("cart", "v2").await;
    let first = waits().await;
    team.deploy("shop", "v3").await;
    let second = team.opened_after(Some(&first)).await;
    assert_eq!((team.muster.status_of(&older).await, second.members), ("CLOSED", 2));
    assert!(team.comment(&first).await.contains(second.mr_url.as_deref().expect("an address")));

    team.deploy("shop", "v4").await;
    assert_eq!([waits().await.id, waits().await.id], [second.id; 2], "the reviewer gets time");
    team.muster.world.age_seconds(REVIEW_S).await;
    let third = team.opened_after(Some(&second)).await;

    team.tested.approve(iid(&third)).await;
    team.deploy("shop", "v5").await;
    team.muster.world.age_seconds(REVIEW_S).await;
    team.land(&third).await;
    assert_eq!([team.file(SHOP).await, team.file(CART).await], ["tag: v4", "tag: v2"]);
}

#[tokio::test]
async fn a_file_of_git_lfs_is_no_foreign_change() {
    let team = Team::new(ForgeKind::GitLab).await;
    team.tested.gitlab().set_knobs(|knobs| knobs.project.lfs_path = Some("access/db/".to_owned()));
    team.muster.grant("ann").await;
    let batch = team.opened_after(None).await;
    team.tested.push("main", &[("later.txt", Some("x"))]).await;
    team.update_by_hand(&batch).await;
    let updated = team.batch_when("a decision", |now| now.head_sha != batch.head_sha || !now.may_proceed()).await;
    assert_eq!((updated.id, updated.status), (batch.id, BatchStatus::Running));
    team.land(&updated).await;
    assert!(team.file("access/db/ann.json").await.starts_with("version https://git-lfs"));
}

#[tokio::test]
async fn a_bot_cannot_change_a_held_file() {
    let team = Team::new(ForgeKind::GitLab).await;
    team.muster.set_partition(json!({ "allowed_prefixes": ["access/", "apps/"], "generated_paths": ["apps/"] })).await;
    let edits = json!([{ "path": "apps/web.yaml", "at": ["tag"], "set": "v0" }]);
    team.tested.push("main", &[("apps/web.yaml", Some("tag: v1\n"))]).await;
    let hold = json!({ "subject_id": "web", "target_key": "default", "action": "change", "change": { "edits": edits }, "hold": true });
    team.muster.world.admitted(muster_tests::request(&hold)).await;
    let held = team.opened_after(None).await;
    team.land(&held).await;

    team.deploy("shop", "v2").await;
    let batch = team.opened_after(Some(&held)).await;
    team.push_to(&batch, &[("apps/web.yaml", Some("tag: v99\n"))]).await;
    let decided = team.batch_when("a decision", |now| now.head_sha != batch.head_sha || !now.may_proceed()).await;
    assert!(decided.status == BatchStatus::Blocked && decided.message.is_some_and(|message| message.contains("apps/web.yaml")));
}
