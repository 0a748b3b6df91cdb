//! Values that Muster has never set.

use pipeline::branch::follow_all;

use crate::places::order;
use crate::values::recording::*;

/// Each value of Deploys, with its key and its author.
async fn deployed(journey: &Journey) -> Vec<String> {
    let page = get(&journey.world, "/values", "").await;
    let values = page["rows"].as_array().into_iter().flatten().flat_map(|row| row["values"].as_array().into_iter().flatten());
    values.filter(|one| !one.is_null()).map(|one| format!("{} {} {}", one["key"], one["value"], one["by"]).replace('"', "")).collect()
}

#[tokio::test]
async fn adopt_finds_the_tags_and_a_new_service_appears_by_itself() {
    let journey = Journey::new().await;
    let secret = "kind: Secret\nstringData:\n  imageTag: hunter2\n";
    push(&journey, &[(SHOP, "image: shop:v1\n"), ("access/apps/s.yaml", secret), ("other/a.yaml", "imageTag: v1\n")]).await;
    for (dry_run, new, stored) in [(true, 1, 0), (false, 1, 1), (false, 0, 1)] {
        let answer = order(&journey, "adopt", json!({ "partition": "default", "only_values": true, "dry_run": dry_run })).await;
        assert_eq!((&answer["new_values"], journey.world.count("value_change").await), (&json!(new), stored), "{answer}");
    }
    push(&journey, &[("access/apps/web.yaml", "image:\n  tag: w1\n")]).await;
    follow_all(&journey.relay).await;
    assert_eq!(deployed(&journey).await, ["image.|tag v1 null", "image.tag w1 dora"]);
    by_hand(&journey, "main", "image: shop:v2\n").await;
    follow_all(&journey.relay).await;
    assert_eq!(history(&journey).await, ["image.|tag v1 v2"]);

    // The job has another name for the same value.
    let operation = sent(&journey, job(3, &[("image", "shop:v3")])).await;
    journey.armed(journey.claimed().await).await;
    assert_eq!(history(&journey).await, ["image.|tag v1 v2"]);
    assert_ends(&journey, &operation, "MERGED").await;
    by_hand(&journey, "main", "image: shop:v4\n").await;
    follow_all(&journey.relay).await;
    assert_eq!(history(&journey).await, ["image shop:v3 shop:v4", "image shop:v2 shop:v3"]);
    assert_eq!(order(&journey, "forget", json!({ "subject_id": "dora" })).await["outcome"], "done");
    assert_eq!(journey.world.count("value_change WHERE author = 'dora'").await, 0);
}

#[tokio::test]
async fn earlier_values_come_from_the_branch_itself_and_are_recorded_once() {
    let journey = Journey::new().await;
    let git = |line: &str| journey.forge.git(&Vec::from_iter(line.split(' '))).expect("git answers");
    for (branch, tag) in [("main", "v1"), ("main", "[v2"), ("main", "v2"), ("side", "draft"), ("side", "v3")] {
        by_hand(&journey, branch, &format!("imageTag: {tag}\npassword: secret-{}\n", tag.len())).await;
    }
    let merge = git("-c user.name=ben -c user.email=ben@example.com commit-tree side^{tree} -p main -p side -m Merge");
    git(&format!("update-ref refs/heads/main {merge}"));
    let place = json!({ "at": ["password"], "unset": true }).to_string();
    let event = json!({ "action": "try_rollback", "target_key": "default", "path": SHOP, "place": place });
    let pause = probes::Pause::new("record_found", probes::At::Named("record_commits.lock_read_position"));
    let mut slow = journey.runner(|_| {});
    slow.store = journey.world.store_probed(pause.clone());
    let meanwhile = async {
        pause.reached().await;
        assert_eq!(ops::handle(&journey.relay, event.clone(), stop_at()).await.expect("an answer")["outcome"], "done");
        pause.release();
    };
    let _ = tokio::join!(ops::handle(&slow, event.clone(), stop_at()), meanwhile);
    assert_eq!(history(&journey).await, ["imageTag v2 v3", "imageTag v1 v2"]);
    assert_eq!(deployed(&journey).await, ["imageTag v3 ben"]);
}
