//! An operator's commands say in words what they did, and what to do next.

use local::gitlab::PipelinePlan;
use muster_tests::journey::Journey;

use crate::running::{Done, Server};

async fn command(server: &Server, line: &str) -> Done {
    server.run(&line.split(' ').collect::<Vec<_>>()).await
}

async fn says(server: &Server, line: &str, sentences: &str) {
    let done = command(server, line).await;
    assert!(done.code == Some(0) && done.out.starts_with(sentences), "{line}: {done:?}");
}

#[tokio::test]
async fn a_change_of_settings_names_only_what_has_changed() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let created = "Created the partition `eu`:\n  project: acme/access\n  branch: main\n  may change: eu/\n  max_wait_s: 9\nNote: ";
    says(&server, "partition set eu --project acme/access --branch main --allow eu/ --set max_wait_s=9 -m new", created).await;
    for (line, all) in [
        (
            "partition set --partition eu --label bot --set max_requests=9 -m less",
            "Changed the partition `eu`:\n  labels: none → bot\n  max_requests: 100 → 9\n",
        ),
        ("partition set eu --label bot -m again", "The partition `eu` already has these settings.\n"),
        (
            "partition set eu --closed true --dry-run -m end",
            "Nothing was changed. The command would change the partition `eu`:\n  new requests: accepted → refused\n",
        ),
        (
            "target set db --capacity 1 -m few",
            "Created the target `db`: it is in the partition `default`, and takes at most 1 access (it has 0).\n",
        ),
        (
            "target set db --capacity none -m all",
            "Changed the target `db`: it is in the partition `default`, and takes any number of accesses.\n",
        ),
        ("bind ann --issuer https://id.example --sub 1 -m first", "ann now signs in with the account 1 of https://id.example.\n"),
        (
            "bind ann --issuer https://id.example --sub 2 -m new",
            "ann now signs in with the account 2 of https://id.example.\nThe account 1 of https://id.example no longer belongs to ann.\n",
        ),
        ("unlock ann -m back", "ann is not locked out.\n"),
    ] {
        assert_eq!(command(&server, line).await.out, all, "{line}");
    }
    assert_eq!(command(&server, "log --subject ann --action bind").await.out.matches("\tann\t").count(), 2);
    let unknown = command(&server, "pause us -m none").await;
    assert!(unknown.code == Some(1) && unknown.err.contains("`muster partition list`"), "{unknown:?}");

    let more = "INSERT INTO target (target_key, partition_key) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 150) \
                SELECT CONCAT('t', i), 'default' FROM n";
    journey.world.sql(more, ()).await;
    assert_eq!(command(&server, "target list").await.out.lines().count(), 151);
}

#[tokio::test]
async fn resume_all_leaves_a_pause_that_reports_a_fault() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    for name in ["eu", "us", "asia"] {
        says(&server, &format!("partition set {name} --project acme/access --branch main --allow {name}/ -m own"), "Created").await;
    }
    says(&server, "pause --partition eu -m incident", "Paused `eu`.").await;
    says(&server, "resume eu -m over", "Resumed `eu`.").await;
    says(&server, "resume --partition eu -m over", "`eu` is not paused.").await;
    for twice in ["resume eu --partition eu -m over", "resume eu --all -m over", "drift eu --target db"] {
        assert_eq!(command(&server, twice).await.code, Some(2), "{twice}");
    }

    says(&server, "pause --all -m incident", "Paused `asia`, `default`, `eu`, `us`. `muster resume --all -m REASON` ends the pause.").await;
    journey.world.sql("UPDATE merge_partition SET pause_cause = 'fault' WHERE partition_key IN ('us', 'asia')", ()).await;
    says(&server, "resume --all --dry-run -m over", "Nothing was changed. The command would resume `default`, `eu`.").await;
    let resumed = command(&server, "resume --all -m over").await.out;
    assert!(resumed.starts_with("Resumed `default`, `eu`.") && resumed.matches("stays paused").count() == 2, "{resumed}");
    let paused = "SELECT partition_key FROM merge_partition WHERE pause_reason IS NOT NULL ORDER BY 1";
    assert_eq!(journey.world.rows::<String>(paused, ()).await, ["asia", "us"]);
    says(&server, "resume --all -m over", "No partition is paused by an operator.").await;
    let repaired = command(&server, "resume us -m repaired").await.out;
    assert!(repaired.ends_with("\n`asia` is still paused. `muster resume --partition asia -m REASON` ends that pause.\n"), "{repaired}");
}

#[tokio::test]
async fn the_commands_on_a_batch_say_what_becomes_of_its_requests() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let server = Server::start(&journey, &[]).await;
    says(&server, "plan", "No request waits in `default`.\n").await;
    says(&server, "pause -m look", "Paused `default`. `muster resume -m REASON` ends the pause.\n").await;
    assert_eq!(command(&server, "grant ann db").await.code, Some(0));
    let plan = "1 request waits in `default`. The partition is paused. After `muster resume -m REASON`, a round would take it.\n";
    says(&server, "plan --partition default", plan).await;
    says(&server, "round --partition default", "default\tpaused\t\t0\tlook\n").await;
    says(&server, "resume -m go", "Resumed").await;

    let batch = async || journey.world.rows::<u64>("SELECT id FROM merge_batch WHERE mr_iid IS NOT NULL", ()).await.pop();
    let id = muster_tests::deadline::until("a merge request", batch).await;
    says(&server, "pause -m look", "Paused").await;
    says(&server, &format!("unblock {id} -m go"), &format!("Batch {id} is not blocked.")).await;
    let would = format!("Nothing was changed. The command would end batch {id}, and let its requests wait again.\n");
    says(&server, &format!("requeue {id} --dry-run -m look"), &would).await;
    let aborted = command(&server, &format!("abort {id} --yes -m wrong")).await.out;
    assert!(aborted.contains("and rejected its requests") || aborted.contains("has begun to end"), "{aborted}");
    let is_rejected = async || (journey.world.count("operation WHERE status = 4").await == 1).then_some(());
    muster_tests::deadline::until("the rejection", is_rejected).await;
    let reopened = command(&server, &format!("reopen {id} -m mistake")).await;
    assert_eq!(reopened.err, format!("1 request of batch {id} waits for the next round.\n"));
    let request = reopened.out.split('\t').next().expect("an id");
    says(&server, &format!("recover {request} --to waiting -m again"), &format!("Nothing to do: request {request} waits")).await;
}
