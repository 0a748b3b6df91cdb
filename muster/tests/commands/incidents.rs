//! What deploy jobs report during an incident: their exit codes and messages.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;

use crate::running::{Done, Server, muster, run};

const SHOP: &str = "access/shop.yaml";

struct Shop {
    journey: Journey,
    server: Server,
    folder: tempfile::TempDir,
}

impl Shop {
    async fn new(settings: &[(&str, &str)]) -> Self {
        let journey = Journey::new().await;
        journey.world.sql("UPDATE merge_partition SET gather_ms = 0", ()).await;
        journey.forge.push_as("ann", "main", &[(SHOP, Some("tag: v40\n"))], "Add the shop").await.expect("a commit");
        Self { server: Server::start(&journey, settings).await, journey, folder: tempfile::tempdir().expect("a folder") }
    }

    /// FILE stands for the file of the shop.
    async fn expect(&self, line: &str, code: i32, said: &str) -> Done {
        let words = line.split(' ').map(|word| if word == "FILE" { SHOP } else { word });
        let mut command = muster(&["--url", &self.server.url].into_iter().chain(words).collect::<Vec<_>>());
        command.current_dir(&self.folder);
        let done = run(command).await;
        assert!(done.code == Some(code) && (done.out.contains(said) || done.err.contains(said)), "{line}: {done:?}");
        done
    }

    async fn admitted(&self, line: &str) -> String {
        self.expect(&format!("--json {line}"), 0, "").await.json()["operation_id"].as_str().expect("an id").to_owned()
    }
}

#[tokio::test]
async fn a_hotfix_and_a_hold_stop_the_jobs_that_wait_in_a_pause() {
    // No schedule notes the head here.
    let shop = Shop::new(&[("ROUND_EVERY_S", "3600")]).await;
    shop.expect("pause --reason incident", 0, "").await;
    let before_hotfix = shop.admitted("set FILE tag=v41 --sequence 41").await;
    until("the noted head", async || (shop.journey.world.count("place_mark WHERE head_sha IS NOT NULL").await == 1).then_some(())).await;
    let hotfix = shop.journey.forge.push_as("dora", "main", &[(SHOP, Some("tag: hotfix\n"))], "Repair").await.expect("a commit");
    shop.expect("resume --reason over", 0, "").await;
    shop.expect("round", 0, "").await;
    shop.expect(&format!("watch {before_hotfix}"), 1, &format!("commit {hotfix} by dora")).await;

    shop.expect("pause --reason incident", 0, "").await;
    let before_hold = shop.admitted("set FILE tag=v42 --sequence 42").await;
    let hold = shop.admitted("set FILE tag=v39 --hold --reason outage").await;
    shop.expect("set FILE tag=v43 --sequence 43 --subject own", 8, "(outage)").await;
    shop.expect("resume --reason over", 0, "").await;
    shop.expect("round", 0, "").await;
    shop.expect(&format!("watch {before_hold}"), 8, "is held by").await;
    shop.expect(&format!("watch {hold}"), 0, "MERGED").await;
    shop.expect("holds", 0, &format!("{SHOP}\ttag\t")).await;
    shop.expect("release FILE --dry-run", 2, "--reset-sequence").await;
    shop.expect("release FILE replicas", 4, "there is no hold").await;
    shop.expect(&format!("release {} replicas", &hold[28..]), 4, "there is no hold").await;
    shop.expect(&format!("release {} tag -m over", &hold[28..]), 0, "Released").await;
    shop.expect("set FILE tag=v42 --sequence 42", 7, "a later change was sent after its first run").await;
    shop.admitted("set FILE tag=v43 --sequence 43").await;
}

#[tokio::test]
async fn a_late_job_waits_for_the_newer_one_and_lands_if_that_fails() {
    let shop = Shop::new(&[]).await;
    shop.expect("pause --reason both-wait", 0, "").await;
    let newer = shop.admitted("set FILE tag=v42 schema=s2 --sequence 42").await;
    shop.expect("set FILE tag=v41 --sequence 41", 7, "already has 42").await;
    shop.expect("set FILE tag=v41 --sequence 41 --wait --timeout 1s", 6, "has not landed yet").await;
    shop.journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    let giving_up = async {
        shop.expect(&format!("withdraw {newer}"), 0, "").await;
        shop.expect("resume --reason go", 0, "").await;
    };
    tokio::join!(shop.expect("set FILE tag=v41 --sequence 41 --wait", 0, "MERGED"), giving_up);
    shop.expect("set FILE tag=v40 --sequence 40 --wait --document 0 --target prodution", 7, "already has 41").await;
    shop.journey.forge.push_as("dora", "main", &[(SHOP, Some("tag: v40\n"))], "Roll back").await.expect("a commit");
    shop.expect("set FILE tag=v41 --sequence 41 --wait", 7, "--overwrite").await;
    shop.expect("set FILE tag=v41 --sequence 41 --wait --overwrite", 0, "MERGED").await;
}

#[tokio::test]
async fn withdraw_takes_a_request_out_of_its_batch_or_says_that_it_has_merged() {
    let shop = Shop::new(&[]).await;
    shop.journey.forge.set_pipeline(PipelinePlan::Hang);
    let armed = async || shop.journey.forge.merge_requests().into_iter().find(|one| one.auto_merge);
    let unwanted = shop.admitted("set FILE tag=v41").await;
    until("a merge request", armed).await;
    shop.expect(&format!("withdraw {unwanted}"), 0, "is WITHDRAWN").await;
    let shown = shop.expect(&format!("show {unwanted}"), 0, "WITHDRAWN").await.out;
    assert!(!shown.contains("why\t"), "the reason of its batch is not its own: {shown}");

    let merged = shop.admitted("set FILE tag=v42").await;
    let pipeline = until("a pipeline", async || armed().await?.pipeline).await;
    shop.journey.forge.end_pipeline(pipeline.id, local::gitlab::PipelineStatus::Success);
    until("the merge", async || shop.journey.file_on_main(SHOP).filter(|text| text.contains("v42"))).await;
    shop.expect(&format!("withdraw {merged}"), 1, "MERGED").await;
}

#[tokio::test]
async fn a_pause_and_a_freeze_name_what_still_runs_and_one_command_stops_all() {
    let shop = Shop::new(&[]).await;
    for name in ["eu", "us"] {
        let line = format!("partition set {name} --project acme/access --branch main --allow {name}/ -m own");
        shop.expect(&line, 0, "Created the partition").await;
    }
    let freeze = |name: &str| format!("partition set {name} --freeze Sat-Sun --time-zone UTC -m weekend");
    shop.expect(&freeze("default"), 0, "Warning: this freeze does not stop the other partitions of the branch: eu, us.").await;
    shop.expect(&freeze("eu"), 0, "of the branch: us.").await;
    assert!(!shop.expect(&freeze("us"), 0, "").await.out.contains("Warning"));

    shop.expect("pause us -m audit", 0, "Paused `us`. `default`, `eu` still run; `muster pause --all` stops all.").await;
    shop.expect("pause eu --all -m incident", 2, "--all").await;
    shop.expect("pause --all --dry-run -m incident", 0, "The command would pause `default`, `eu`.").await;
    shop.expect("pause --all --until 8h -m incident", 0, "Paused `default`, `eu` until ").await;
    shop.expect("pause --all --until 1h -m incident", 0, "All partitions are already paused.").await;
    shop.expect("pause --all --until 1h --except revokes -m incident", 0, "The earlier pause of `default`, `eu`, `us` stays").await;
    let sql = "SELECT CONCAT_WS(' ', partition_key, pause_reason, pause_until IS NULL) FROM merge_partition ORDER BY partition_key";
    assert_eq!(shop.journey.world.rows::<String>(sql, ()).await, ["default incident 0", "eu incident 0", "us audit 1"]);
    assert_eq!(shop.journey.world.count("audit_record WHERE action = 'pause'").await, 3);
}

#[tokio::test]
async fn a_pause_by_name_leaves_the_pause_for_a_fault_and_says_so() {
    let shop = Shop::new(&[]).await;
    shop.journey
        .world
        .sql("UPDATE merge_partition SET pause_by = 'muster', pause_reason = 'the pipeline failed', pause_cause = 'fault'", ())
        .await;
    shop.expect("pause default --until 1h -m maintenance", 0, "stays as it is, because Muster has found a fault: the pipeline failed")
        .await;
    shop.expect("resume --all -m over", 0, "`default` stays paused, because Muster has found a fault: the pipeline failed").await;
    shop.expect("resume default -m repaired", 0, "Resumed `default`.").await;
}

#[tokio::test]
async fn an_operator_resets_a_wrong_number() {
    let shop = Shop::new(&[]).await;
    shop.expect("set FILE tag=v41 --sequence 20261229183000 --wait", 0, "MERGED").await;
    shop.expect("set FILE schema=s2 --sequence 9 --wait", 0, "MERGED").await;
    shop.expect("set FILE tag=v42 --sequence 42", 7, "--reset-sequence").await;
    shop.expect("pause --reason wait", 0, "").await;
    let waiting = shop.admitted("set FILE tag=v41 --sequence 20261229183001").await;
    shop.expect("release FILE tag --reset-sequence -m typo", 1, &waiting).await;
    shop.expect(&format!("withdraw {waiting}"), 0, "").await;
    shop.expect("resume --reason over", 0, "").await;
    shop.expect("release FILE tag --reset-sequence -m typo", 0, "Reset the sequence 20261229183000 of").await;
    shop.expect("release FILE tag --reset-sequence -m typo", 4, "has no sequence").await;
    shop.expect("log --action reset_sequence", 0, "typo").await;
    shop.expect("set FILE tag=v42 --sequence 42 --wait", 0, "MERGED").await;
    shop.expect("set FILE tag=v40 --sequence 40", 7, "already has 42").await;
    shop.expect("set FILE schema=s1 --sequence 8", 7, "already has 9").await;

    let text = shop.journey.file_on_main(SHOP).expect("the file");
    let moved = [(SHOP, None), ("access/store.yaml", Some(text.as_str()))];
    shop.journey.forge.push_as("ann", "main", &moved, "Move").await.expect("a commit");
    shop.expect("get FILE tag", 4, "has moved").await;
    shop.expect("release FILE tag --reset-sequence -m typo", 4, "The file has moved to access/store.yaml").await;
    shop.expect("release access/store.yaml tag --reset-sequence -m typo", 0, "Reset the sequence 42 of").await;
}

#[tokio::test]
async fn a_cleanup_needs_no_checkout_and_refuses_late_builds() {
    let shop = Shop::new(&[]).await;
    shop.expect("set FILE tag=v23 --sequence 23 --wait", 0, "MERGED").await;
    shop.expect("submit --delete FILE --sequence 22 --wait", 1, "nothing was done").await;
    for file in [SHOP, "access/apps/never-built.yaml"] {
        shop.expect(&format!("submit --delete {file} --sequence 25 --wait"), 0, "MERGED").await;
        shop.expect(&format!("set {file} tag=v24 --create --sequence 24 --wait"), 7, "already has 25").await;
        assert_eq!(shop.journey.file_on_main(file), None);
    }
    shop.expect("history FILE tag", 0, "v23\t(none)").await;
    shop.expect("set access/apps/never-built.yaml tag=v26 --create --sequence 26 --wait", 0, "MERGED").await;
    shop.expect("submit --delete access/apps --wait", 1, "folder").await;
}
