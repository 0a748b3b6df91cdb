//! Sends the changes to `muster serve`, and plays the CI for its pull requests.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use local::gitea::{Gitea, Status};
use serde_json::json;
use tokio::task::JoinSet;

use super::clock::Clock;
use super::load::{Change, Load, builds_in};
use super::meter::Meter;
use super::results::{Merges, Run, Way};
use super::{PIPELINE_S, ideal};
use crate::large::peak_mb;
use crate::serve::serve_with;
use crate::site::{LIMIT, Site};

const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The default period of rounds and sweeps.
const SCHEDULE_S: &str = "60";

/// Returns Muster's run, and that of the ideal batcher with the forge's times from Muster's run.
pub async fn run(gitea: &Gitea, load: &Load) -> [Run; 2] {
    let site = load.with_first_files(async |files| Site::on(gitea, files).await).await;
    site.set_partition(json!({ "allowed_prefixes": ["access/", "apps/"] })).await;
    let meter = Meter::before(gitea.url()).await;
    let (server, url) = serve_with(&site, SCHEDULE_S, &[("FORGE_URL", &meter.url), ("RUST_LOG", "warn")]).await;
    let (merges, refused) = replay(&site, &meter, &url, load).await;
    site.world.assert_invariants().await;
    let left = builds_in(&site.repository).await;
    let calls = meter.calls();
    let muster = Run {
        refused,
        peak_mb: Some(peak_mb(server.id().expect("the server runs"))),
        ..Run::new(load, Way::Muster, calls.heads.len(), calls.count(), &merges, &left)
    };
    let (opening_s, merging_s) =
        (calls.opening.as_secs_f64() / calls.heads.len() as f64, calls.merging.as_secs_f64() / calls.merges as f64);
    [muster, ideal::run(load, opening_s, merging_s)]
}

/// Returns the merges, and the number of requests that were refused or ended without their value.
async fn replay(site: &Site, meter: &Meter, url: &str, load: &Load) -> (Merges, usize) {
    let client = reqwest::Client::builder().no_proxy().build().expect("a client");
    let (mut clock, mut last_skip) = (Clock::start(), Instant::now());
    let (mut coming, mut pipelines) = (load.changes.as_slice(), VecDeque::new());
    let (mut merges, mut refused, mut heads_seen, mut merges_seen) = (Merges::default(), 0, 0, 0);
    loop {
        let (due, later) = coming.split_at(coming.partition_point(|change| change.second <= clock.now()));
        refused += send(&client, url, due).await;
        coming = later;
        let is_idle = pipelines.is_empty() && site.world.count("operation WHERE status IN (1, 2)").await == 0;
        let (heads, merged, is_quiet) = {
            let calls = meter.calls();
            (calls.heads[heads_seen..].to_vec(), calls.merges, calls.is_quiet())
        };
        let now = clock.now();
        heads_seen += heads.len();
        pipelines.extend(heads.into_iter().map(|head| (now + PIPELINE_S, head)));
        if std::mem::replace(&mut merges_seen, merged) < merged {
            builds_in(&site.repository).await.into_iter().for_each(|(path, build)| merges.add(path, build, now));
        }
        if let Some((_, head)) = pipelines.pop_front_if(|(end, _)| *end <= now) {
            site.repository.post_status(&head, Status::Success).await.expect("a status");
        } else if is_quiet && (is_idle || !pipelines.is_empty()) {
            let events = [coming.first().map(|change| change.second), pipelines.front().map(|(end, _)| *end)];
            let Some(next) = events.into_iter().flatten().reduce(f64::min) else { break };
            clock.skip_to(next);
            last_skip = Instant::now();
        } else {
            assert!(last_skip.elapsed() < LIMIT, "Muster makes no progress: {:?}", site.codes().await);
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
    let lost = site.world.count("operation WHERE status <> 3 AND NOT code <=> 'superseded'").await;
    (merges, refused + lost as usize)
}

/// Sends the changes of different files at the same time, and those of one file in their order. Returns the number of refusals.
async fn send(client: &reqwest::Client, url: &str, changes: &[Change]) -> usize {
    let mut by_file: BTreeMap<String, Vec<reqwest::RequestBuilder>> = BTreeMap::new();
    for change in changes {
        let body = json!({
            "subject_id": change.application, "target_key": change.environment, "action": "change", "sequence": change.build,
            "change": { "edits": [{ "path": change.path(), "at": ["image", "tag"], "set": format!("v{}", change.build) }] },
        });
        let request = client.post(format!("{url}/requests")).header("idempotency-key", format!("build-{}", change.build)).json(&body);
        by_file.entry(change.path()).or_default().push(request);
    }
    let jobs = by_file.into_values().map(|requests| async move {
        let mut refused = 0;
        for request in requests {
            let answer = request.send().await.expect("Muster answers");
            if answer.status() != 201 {
                eprintln!("Muster refused a request: {}", answer.text().await.expect("a body"));
                refused += 1;
            }
        }
        refused
    });
    jobs.collect::<JoinSet<usize>>().join_all().await.into_iter().sum()
}
