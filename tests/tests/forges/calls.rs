//! How many calls a small batch costs on Gitea.

use std::sync::Arc;
use std::time::Duration;

use local::gitea::{TARGET_BRANCH, User};
use muster_tests::journey::stop_at;
use muster_tests::request;
use serde_json::{Value, json};

use crate::day::meter::Meter;
use crate::site::{Site, adapter, until};

const CALLS_OF_A_BATCH: usize = 27;

/// The batch gets the two hints that it needs: one for the passed check, and one for the merge. Each other hint costs a look.
#[tokio::test]
async fn a_small_batch_costs_27_calls_and_one_for_each_file() {
    let files =
        [("apps/staging/shop.yaml", "tag: v1\n"), ("apps/staging/mail.yaml", "tag: v2\n"), ("apps/production/shop.yaml", "tag: v3\n")];
    let mut site = Site::with_files(&files).await;
    site.set_partition(json!({ "allowed_prefixes": ["access/", "apps/"] })).await;
    // Gitea handles pushes in a queue. A push that it handles late makes it check the open pull request again, which costs calls.
    let head = site.repository.head(TARGET_BRANCH).await.expect("a head");
    until("the handling of the first push", async || {
        let activities = site.repository.call(User::Admin, "GET", "/activities/feeds", Value::Null).await.expect("an answer");
        activities.ok().expect("the activities").to_string().contains(&head)
    })
    .await;
    let meter = Meter::before(site.repository.gitea().url()).await;
    site.relay.forge = Arc::new(adapter(site.repository.gitea(), &meter.url));
    for (number, (path, _)) in files.iter().enumerate() {
        let change = json!({ "edits": [{ "path": path, "at": ["tag"], "set": format!("new-{number}") }] });
        let body = json!({ "subject_id": format!("app-{number}"), "target_key": "deploys", "action": "change", "change": change });
        site.world.admitted(request(&body)).await;
    }
    let batch = site.opened().await;
    site.check().await;
    site.end(&batch).await;
    site.settle(&batch).await;
    site.world.age_seconds(3_600).await;
    site.relay.drive_batch(batch.id, Duration::ZERO, stop_at()).await.expect("the database answers");
    assert_eq!(site.repository.file(TARGET_BRANCH, files[2].0).await.expect("a tree").as_deref(), Some("tag: new-2\n"));

    let mut routes = meter.calls().routes.clone();
    assert_eq!((routes["POST pulls/ID/merge"], routes["DELETE branches/NAME"]), (1, 1), "{routes:#?}");
    // A process reads this once in its life.
    routes.remove("GET settings/api");
    // With real time, a process reads the repository before the commit and before the merge.
    routes.insert("GET repository".to_owned(), 2);
    println!("{routes:#?}");
    assert!(routes.values().sum::<usize>() <= CALLS_OF_A_BATCH + files.len(), "{routes:#?}");
}
