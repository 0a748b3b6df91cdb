//! Runs the commands of the guides in docs/guides as they are written.

mod on_demo;
mod reader;

use std::time::Duration;

use local::gitlab::PipelinePlan;
use muster_tests::World;
use muster_tests::deadline::until;

use reader::Reader;

const PIPELINE: Duration = Duration::from_millis(50);
/// Gives the server the places and the accesses that `muster setup` would find.
const AS_AFTER_SETUP: &str = "muster init --yes --output found.yaml
    muster partition set default --project acme/access --branch main --places found.yaml --allow teams/ -m setup
    muster adopt -m setup
    git clean --force";

impl Reader {
    /// Waits until the request of this person has the status.
    async fn until_request_of(&self, subject: &str, status: &str) {
        let found = async || self.server.run(&["--json", "list", "--subject", subject]).await.json()[0]["status"] == status;
        until(status, async || found().await.then_some(())).await;
    }

    /// Sends a grant whose pipeline does not end, and returns the number and the branch of its merge request.
    async fn stuck_grant(&self, subject: &str) -> (u64, String) {
        let forge = &self.journey.forge;
        let before = forge.merge_requests().iter().map(|one| one.iid).max().unwrap_or_default();
        forge.set_pipeline(PipelinePlan::Hang);
        assert_eq!(self.server.run(&["grant", subject, "billing-db"]).await.code, Some(0));
        let armed = async || forge.merge_requests().into_iter().find(|one| one.iid > before && one.auto_merge);
        let opened = until("the merge request", armed).await;
        (opened.iid, opened.source_branch)
    }
}

#[tokio::test]
async fn the_guide_to_access_works() {
    let mut reader = Reader::of(&["ACCESS.md"], World::empty().await).await;
    let prepared = reader.shell(AS_AFTER_SETUP).await;
    assert_eq!(prepared.code, Some(0), "{prepared:?}");
    reader.follow_up_to("Forget a person").await;
    assert_eq!(reader.journey.file_on_main("teams/billing-db.yaml").as_deref(), Some("members:\n  ben@example.com: reader"));
    // The six minutes after the merge pass.
    let world = &reader.journey.world;
    until("the last effect", async || {
        world.sql("UPDATE outbox SET due_at = created_at WHERE delivered_at IS NULL", ()).await;
        (world.count("outbox WHERE delivered_at IS NULL").await == 0).then_some(())
    })
    .await;
    reader.follow_to_the_end().await;
    assert_eq!(reader.journey.world.count("operation WHERE subject_id = 'dana@example.com'").await, 0);
}

#[tokio::test]
async fn the_guide_to_deploy_jobs_works_and_a_late_job_changes_nothing() {
    let world = World::new().await;
    world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["apps/"]'"#, ()).await;
    let mut reader = Reader::of(&["DEPLOY_JOBS.md", "ROLLBACK.md"], world).await;
    assert_eq!(reader.shell("muster adopt --reason setup").await.code, Some(0));
    let build = |number| vec![("COMMIT", "abc"), ("BUILD_NUMBER", number)];
    reader.variables = build("8");
    let ran = reader.follow_up_to("Roll back").await;
    let file = |reader: &Reader| reader.journey.file_on_main("apps/shop.yaml").expect("the file").replace('"', "");
    let (job, _) = ran.iter().find(|(job, _)| job.contains("image.tag=$COMMIT")).expect("the job");
    // The workflow was renamed.
    reader.variables = build("1");
    assert_eq!(reader.shell(job).await.code, Some(7));
    assert!(file(&reader).contains("tag: abc "));
    reader.follow_up_to("After the incident").await;
    reader.variables = build("9");
    assert_eq!(reader.shell(job).await.code, Some(8));
    reader.follow_up_to("A wrong number").await;
    reader.variables = build("8");
    assert_eq!(reader.shell(job).await.code, Some(7));
    assert!(file(&reader).contains("tag: v41 "));
    reader.variables = build("9");
    assert_eq!(reader.shell(job).await.code, Some(0));
    reader.follow_to_the_end().await;
    reader.variables = vec![("COMMIT", "def"), ("BUILD_NUMBER", "2")];
    assert_eq!(reader.shell(job).await.code, Some(0));
    assert!(file(&reader).contains("tag: def "));
}

#[tokio::test]
async fn the_guide_for_operators_works() {
    let world = World::new().await;
    let mut reader = Reader::of(&["OPERATE.md", "../reference/PARTITIONS.md"], world).await;
    let apps = reader.shell("muster partition set apps --project acme/access --branch main --allow apps/ -m deploys").await;
    assert_eq!(apps.code, Some(0), "{apps:?}");
    reader.follow_up_to("A request that fails").await;
    reader.until_request_of("ann@example.com", "MERGED").await;

    reader.journey.forge.set_pipeline(PipelinePlan::fail(PIPELINE));
    assert_eq!(reader.server.run(&["grant", "ben", "billing-db", "--wait"]).await.code, Some(1));
    reader.journey.forge.set_pipeline(PipelinePlan::pass(PIPELINE));
    reader.follow_up_to("A merge request that was closed by mistake").await;
    reader.until_request_of("ben", "MERGED").await;

    let (number, _) = reader.stuck_grant("cy").await;
    reader.journey.forge.close_as(number, "dora").await.expect("it is open");
    reader.until_request_of("cy", "REJECTED").await;
    reader.journey.forge.set_pipeline(PipelinePlan::pass(PIPELINE));
    reader.follow_up_to("A blocked batch").await;
    reader.until_request_of("cy", "MERGED").await;

    let (_, branch) = reader.stuck_grant("eve").await;
    reader.journey.forge.push_as("dora", &branch, &[("notes.txt", Some("mine\n"))], "Add notes").await.expect("a commit");
    until("the block", async || reader.shell("muster show BATCH").await.out.contains("BLOCKED").then_some(())).await;
    reader.journey.forge.set_pipeline(PipelinePlan::pass(PIPELINE));
    reader.follow_to_the_end().await;
    reader.until_request_of("eve", "MERGED").await;
}
