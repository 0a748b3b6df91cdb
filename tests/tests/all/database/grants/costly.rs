//! These tests take too long for `make test`.

use super::*;
use crate::operate::costly::restores::{backup, land, with_database};
use crate::values::costly::incidents::shop;
use crate::values::{hold, job};

#[tokio::test]
async fn the_database_user_of_ops_can_run_every_action() {
    let all = Divided::new().await;
    let failed = [all.failed("mallory").await, all.failed("mallet").await];
    let waiting = all.admitted(grant("alice", "db")).await;
    let mut done = BTreeSet::new();
    let mut order = async |order: Value| {
        done.insert(order["action"].as_str().expect("an action").to_owned());
        all.ordered(order).await
    };
    for read in ["status", "doctor", "list_partitions", "list_targets", "list_rules", "log", "audit"] {
        order(json!({"action": read})).await;
    }
    order(json!({"action": "plan", "partition": "default"})).await;
    order(json!({"action": "withdraw", "operation_id": waiting})).await;
    order(json!({"action": "recover", "operation_id": failed[0], "to": "closed"})).await;
    order(json!({"action": "recover", "operation_id": failed[1], "to": "waiting"})).await;
    let batch = all.claimed().await;
    for look in ["show", "why"] {
        order(json!({"action": look, "batch_id": batch})).await;
        order(json!({"action": look, "operation_id": failed[1]})).await;
    }
    let _ = all.journey.world.run(&block(batch)).await;
    order(json!({"action": "unblock", "batch_id": batch})).await;
    order(json!({"action": "requeue", "batch_id": batch})).await;
    let batch = all.claimed().await;
    order(json!({"action": "abort", "batch_id": batch})).await;
    order(json!({"action": "reopen", "batch_id": batch})).await;
    all.journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(20)));
    order(json!({"action": "trial", "partition": "default"})).await;
    all.journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
    all.admitted(grant("bob", "db")).await;
    let batch = all.claimed().await;
    all.settled(batch, Progress::Blocked).await;
    order(json!({"action": "accept", "batch_id": batch})).await;
    order(json!({"action": "resume", "partition": "default"})).await;
    order(json!({"action": "pause", "partition": "default"})).await;
    order(json!({"action": "resume", "partition": "default"})).await;
    order(json!({"action": "set_target", "target_key": "new", "partition": "default", "capacity": 3})).await;
    order(json!({"action": "set_target", "target_key": "new", "capacity": 4})).await;
    order(json!({"action": "set_partition", "partition": "default", "max_requests": 7})).await;
    order(json!({"action": "set_rules", "partition": "default", "on": false})).await;
    let numbered = all.journey.world.admitted(crate::values::job(7, &[("tag", "v1")])).await;
    let _ = all.journey.world.run(&muster_tests::withdraw(&numbered)).await;
    order(json!({"action": "reset_sequence", "target_key": "new", "path": crate::values::SHOP})).await;
    all.journey.world.admitted(muster_tests::set("shop", &[("tag", "v1")])).await;
    order(json!({"action": "split_partition", "partition": "apps", "folders": ["access/apps/"]})).await;
    let by_hand = [("access/new/eve.json", Some("{}\n"))];
    all.journey.forge.push_as("dora", "main", &by_hand, "By hand").await.expect("a push");
    order(json!({"action": "drift", "partition": "default"})).await;
    all.journey.forge.push_as("dora", "main", &[("access/a.yaml", Some("tag: v1\n"))], "By hand").await.expect("a push");
    assert_eq!(order(json!({"action": "try_rollback", "target_key": "new", "path": "access/a.yaml"})).await["outcome"], "done");
    assert_eq!(order(json!({"action": "get", "target_key": "new", "path": "access/a.yaml", "at": ["tag"]})).await["value"], "v1");
    let change = json!({"edits": [{"path": "access/a.yaml", "at": ["tag"], "set": "v2"}]}).to_string();
    assert_eq!(order(json!({"action": "try_change", "target_key": "new", "change": change})).await["doubts"], json!([]));
    let versions = [("access/staging/cart.yaml", Some("imageTag: v2\n")), ("access/prod/cart.yaml", Some("imageTag: v1\n"))];
    all.journey.forge.push_as("dora", "main", &versions, "By hand").await.expect("a push");
    assert_eq!(order(json!({"action": "plan_promotion", "target_key": "new"})).await["outcome"], "done");
    let promotion = order(json!({"action": "plan_promotion", "target_key": "new", "from": "staging", "to": "prod", "all": true})).await;
    assert_eq!(promotion["services"][0]["state"], "ready");
    let deploy = json!({"action": "plan_deploy", "target_key": "new", "service": "cart", "environment": "prod", "version": "v3"});
    assert_eq!(order(deploy).await["edits"][0]["path"], "access/prod/cart.yaml");
    let past = json!({"action": "deploys_at", "target_key": "new", "time": "2001-01-01T00:00:00Z"});
    assert!(order(past).await["records_since"].is_string());
    assert_eq!(order(json!({"action": "adopt", "target_key": "new"})).await["after"]["adopted"], 1);
    all.journey.forge.git(&["branch", "next", "main"]).expect("a second branch");
    order(json!({"action": "set_partition", "partition": "next", "project": "acme/access", "target_branch": "next",
        "path_template": "access/{target_key}/{subject_id}.json", "allowed_prefixes": ["access/"]}))
    .await;
    all.journey.world.sql("UPDATE outbox SET delivered_at = '2000-01-01' WHERE delivered_at IS NOT NULL", ()).await;
    all.journey.world.sql("UPDATE idempotency_record SET expires_at = '2000-01-01'", ()).await;
    order(json!({"action": "offboard", "subject_id": "nobody"})).await;
    order(json!({"action": "unlock", "subject_id": "nobody"})).await;
    for sub in ["7", "8"] {
        order(json!({"action": "bind", "subject_id": "mallory", "issuer": "https://login.example.com", "sub": sub})).await;
    }
    order(json!({"action": "link", "subject_id": "mal", "other_names": ["mallory", "mal-gh"]})).await;
    order(json!({"action": "unlink", "subject_id": "mal"})).await;
    order(json!({"action": "purge"})).await;
    all.journey.world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
    assert_eq!(order(json!({"action": "forget", "subject_id": "mallory"})).await["outcome"], "done");
    // A broken invariant pauses its partition.
    all.journey.world.sql("UPDATE target SET used = used + 1 WHERE target_key = 'new'", ()).await;
    let found = order(json!({"action": "audit"})).await;
    assert!(found.to_string().contains("seats"), "{found}");
    assert_eq!(order(json!({"action": "remove_partition", "partition": "default"})).await["is_unfinished"], false);

    let missing: Vec<&str> = ops::ACTIONS.iter().map(|(name, _)| *name).filter(|name| !done.contains(*name)).collect();
    assert!(missing.is_empty(), "this test in {} does not order these actions of ops: {missing:?}", file!());
}

#[tokio::test]
async fn each_reader_of_the_branch_can_record_the_commits_after_a_backup() {
    let mut journey = shop().await;
    land(&journey, grant("dana", "db")).await;
    let waiting = journey.world.admitted(job(60, &[("tag", "v60")])).await;
    let copy = backup(&journey.world).await;
    crate::places::finish(&journey).await;
    land(&journey, hold(&[("tag", "v41")])).await;
    land(&journey, revoke("dana", "db")).await;
    land(&journey, crate::places::grant_with("kim", "db", json!({ "expires_at": "2098-01-01T00:00:00Z" }))).await;

    for user in ["claim_round", "settle", "sweep", "ops"] {
        let all = Divided::of(with_database(journey, backup(&copy).await).0).await;
        pipeline::branch::follow_all(&all.runner(user).await).await;
        let world = &all.journey.world;
        let restrictions = (world.count("place_mark WHERE holds = 1").await, world.count("binding WHERE expires_at IS NOT NULL").await);
        assert_eq!(restrictions, (1, 1), "{user}");
        assert_eq!([all.journey.status_of(&waiting).await, all.journey.binding_of("dana", "db").await], ["WITHDRAWN", "CLOSED"], "{user}");
        assert_eq!(all.ordered(json!({ "action": "resume", "partition": "default" })).await["outcome"], "done");
        journey = all.journey;
    }
}
