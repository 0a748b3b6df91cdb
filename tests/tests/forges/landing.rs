//! `make bench-landing`: the time of `muster set --wait` without CI and webhook, beside the same steps made directly on Gitea.

use std::time::{Duration, Instant};

use local::gitea::{TARGET_BRANCH, User};
use serde_json::{Value, json};

use crate::serve::{muster, serve_with};
use crate::site::Site;

const RUNS: usize = 7;
const FILE: &str = "apps/shop.yaml";

/// A commit on a new branch, its pull request, and the merge as soon as Gitea allows it.
async fn land_directly(site: &Site, run: usize) {
    let branch = format!("direct-{run}");
    let file = json!({ "branch": TARGET_BRANCH, "new_branch": branch, "content": "dGFnOiB2MQo=" });
    site.call(User::Muster, "POST", &format!("/contents/apps/direct-{run}.yaml"), file).await;
    let pull = site.call(User::Muster, "POST", "/pulls", json!({ "head": branch, "base": TARGET_BRANCH, "title": branch })).await;
    let route = format!("/pulls/{}/merge", pull["number"]);
    while site.repository.call(User::Muster, "POST", &route, json!({ "Do": "merge" })).await.expect("Gitea answers").status != 200 {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn median_s(mut times: Vec<Duration>) -> f64 {
    times.sort_unstable();
    times[times.len() / 2].as_secs_f64()
}

#[tokio::test]
#[ignore = "a benchmark: make bench-landing"]
async fn seconds_of_a_set_without_ci_and_webhook() {
    let site = Site::with_files(&[(FILE, "tag: v0\n")]).await;
    site.protect(json!({ "enable_status_check": false })).await;
    site.set_partition(json!({ "allowed_prefixes": ["access/", "apps/"], "required_checks": [] })).await;
    let (_server, url) = serve_with(&site, "60", &[("WEBHOOK_TOKEN", ""), ("SWEEP_EVERY_S", "10")]).await;
    for hook in site.call(User::Admin, "GET", "/hooks", Value::Null).await.as_array().expect("a list") {
        site.call(User::Admin, "DELETE", &format!("/hooks/{}", hook["id"]), Value::Null).await;
    }
    let mut direct = Vec::new();
    let mut through_muster = Vec::new();
    for run in 1..=RUNS {
        let start = Instant::now();
        land_directly(&site, run).await;
        direct.push(start.elapsed());
        let start = Instant::now();
        // Outside a checkout, the path starts at the root of the repository.
        let done =
            muster(&["--url", &url, "set", FILE, &format!("tag=v{run}"), "--wait"]).current_dir("/").output().await.expect("it starts");
        assert!(done.status.success(), "{done:?}");
        through_muster.push(start.elapsed());
    }
    println!("each run, directly: {direct:.2?}\neach run, through Muster: {through_muster:.2?}");
    let direct_s = median_s(direct);
    let muster_s = median_s(through_muster);
    println!(
        "median in s on Gitea, without CI and webhook: directly {direct_s:.2}, Muster {muster_s:.2} (goal: {:.2})",
        3.0 * direct_s + 1.0
    );
}
