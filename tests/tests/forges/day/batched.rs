//! Sends the changes to `muster serve`, and plays the CI for its pull requests.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use local::gitea::{Gitea, TARGET_BRANCH};
use serde_json::json;
use sha2::{Digest, Sha256};
use tokio::task::JoinSet;

use super::ci::Ci;
use super::clock::Clock;
use super::load::{Change, Load, bad_merged_in, builds_in};
use super::meter::Meter;
use super::results::{Merges, Run, Way};
use super::waits::{self, Pipeline};
use super::{PIPELINE_S, ideal};
use crate::large::peak_mb;
use crate::serve::serve_with;
use crate::site::{LIMIT, Site};

pub const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Time for Muster to begin the calls that an admission causes.
pub const REACTION: Duration = Duration::from_millis(50);
/// After a merge, Gitea checks the other open pull requests for conflicts. That is work, so the clock does not skip this time.
pub const RECHECK_S: f64 = 3.0;
/// The default period of rounds and sweeps.
pub const SCHEDULE_S: &str = "60";

/// Returns Muster's run, and that of the ideal batcher with the forge's times from Muster's run.
pub async fn run(gitea: &Gitea, load: &Load, way: Way) -> [Run; 2] {
    let site = load.with_first_files(async |files| Site::on(gitea, files).await).await;
    set_partitions(&site, load, way).await;
    let meter = Meter::before(gitea.url()).await;
    let (server, url) = serve_with(&site, SCHEDULE_S, &[("FORGE_URL", &meter.url), ("RUST_LOG", "warn")]).await;
    let (merges, ended, refused) = replay(&site, &meter, &url, load, way).await;
    println!("{}", waits::slowest(&site.repository, load, way, &merges, &ended).await);
    site.world.assert_invariants().await;
    let left = builds_in(&site.repository).await;
    let failed: Vec<usize> = site.world.rows("SELECT sequence FROM operation WHERE status = 5", ()).await;
    let bad_merged = bad_merged_in(&site.repository).await;
    let calls = meter.calls();
    let muster = Run {
        refused,
        good_failed: load.good().filter(|change| failed.contains(&change.build)).count(),
        lost_values: load.missing_in(&left).iter().filter(|build| !failed.contains(build)).count(),
        bad_merged,
        committed_files: calls.files,
        routes: calls.routes.clone(),
        peak_mb: Some(peak_mb(server.id().expect("the server runs"))),
        ..Run::new(load, way, calls.heads.len(), calls.count(), &merges, &left)
    };
    let opening_s = calls.opening.as_secs_f64() / calls.heads.len() as f64;
    let merging_s = calls.merging.as_secs_f64() / calls.merges as f64;
    [muster, ideal::run(load, opening_s, merging_s)]
}

/// Changes of one group share a partition. A hash of the application's name halves an environment, which needs no knowledge of the day.
pub fn group_of(change: &Change, way: Way) -> String {
    match way {
        Way::ThreePartitions => change.environment.clone(),
        Way::SixPartitions => format!("{}-{}", change.environment, Sha256::digest(&change.application)[0] % 2),
        _ => "default".to_owned(),
    }
}

/// With several partitions, each group is a target. The first partition is `default`.
async fn set_partitions(site: &Site, load: &Load, way: Way) {
    if way == Way::Muster {
        return site.set_partition(json!({ "allowed_prefixes": ["access/", "apps/"] })).await;
    }
    let mut groups: BTreeMap<String, Vec<&Change>> = BTreeMap::new();
    for change in &load.changes {
        groups.entry(group_of(change, way)).or_default().push(change);
    }
    for (number, (group, changes)) in groups.iter().enumerate() {
        let partition = if number == 0 { "default" } else { group.as_str() };
        let folder = format!("apps/{group}/");
        let mut prefixes = BTreeSet::from([folder.clone()]);
        prefixes.extend(changes.iter().map(|change| change.path()).filter(|path| !path.starts_with(&folder)));
        let settings = json!({
            "partition": partition, "project": site.repository.project(), "target_branch": TARGET_BRANCH,
            "path_template": format!("{folder}access/{{target_key}}/{{subject_id}}.json"), "allowed_prefixes": prefixes,
        });
        site.order("set_partition", settings).await;
        site.order("set_target", json!({ "target_key": group, "partition": partition })).await;
    }
}

/// Whether each partition with open requests waits for one of these pipelines.
async fn only_waits(site: &Site, pipelines: &VecDeque<(f64, String)>) -> bool {
    let heads = "SELECT DISTINCT COALESCE(b.head_sha, '') FROM operation o \
                 LEFT JOIN merge_batch b ON b.partition_key = o.partition_key AND b.status = 1 WHERE o.status IN (1, 2)";
    site.world.rows::<String>(heads, ()).await.iter().all(|head| pipelines.iter().any(|(_, tested)| tested == head))
}

/// Returns the merges, the pipelines, and the number of requests that were refused, or ended neither merged, nor FAILED, nor replaced.
async fn replay(site: &Site, meter: &Meter, url: &str, load: &Load, way: Way) -> (Merges, Vec<Pipeline>, usize) {
    let client = reqwest::Client::builder().no_proxy().build().expect("a client");
    let mut clock = Clock::start();
    let mut last_skip = Instant::now();
    let mut ci = Ci::new(load);
    let mut coming = load.changes.as_slice();
    let mut pipelines = VecDeque::new();
    let mut ended = Vec::new();
    let mut merges = Merges::default();
    let mut refused = 0;
    let mut heads_seen = 0;
    let mut merges_seen = 0;
    let mut rechecked_at = 0.0;
    loop {
        let (due, later) = coming.split_at(coming.partition_point(|change| change.second <= clock.now()));
        refused += send(&client, url, due, way).await;
        coming = later;
        if !due.is_empty() {
            tokio::time::sleep(REACTION).await;
        }
        let only_waits = only_waits(site, &pipelines).await;
        let (heads, merged, is_quiet) = {
            let calls = meter.calls();
            (calls.heads[heads_seen..].to_vec(), calls.merges, calls.is_quiet())
        };
        let now = clock.now();
        heads_seen += heads.len();
        pipelines.extend(heads.into_iter().map(|head| (now + PIPELINE_S, head)));
        if std::mem::replace(&mut merges_seen, merged) < merged {
            builds_in(&site.repository).await.into_iter().for_each(|(path, build)| merges.add(path, build, now));
            if !pipelines.is_empty() {
                rechecked_at = now + RECHECK_S;
            }
        }
        if let Some((end, head)) = pipelines.pop_front_if(|(end, _)| *end <= now) {
            let is_green = ci.check(&site.repository, &head).await;
            ended.push(Pipeline { head, time: end - PIPELINE_S..end, is_green });
        } else if is_quiet && only_waits && now >= rechecked_at {
            let events = [coming.first().map(|change| change.second), pipelines.front().map(|(end, _)| *end)];
            let Some(next) = events.into_iter().flatten().reduce(f64::min) else { break };
            clock.skip_to(next);
            last_skip = Instant::now();
        } else {
            assert!(last_skip.elapsed() < LIMIT, "Muster makes no progress: {:?}", site.codes().await);
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
    (merges, ended, refused + lost(site).await)
}

pub async fn lost(site: &Site) -> usize {
    site.world.count("operation WHERE status NOT IN (3, 5) AND COALESCE(code, '') NOT IN ('superseded', 'outdated')").await as usize
}

/// Sends the changes of different files at the same time, and those of one file in their order. Returns the number of refusals.
pub async fn send(client: &reqwest::Client, url: &str, changes: &[Change], way: Way) -> usize {
    let mut by_file: BTreeMap<String, Vec<reqwest::RequestBuilder>> = BTreeMap::new();
    for change in changes {
        let target = if way == Way::Muster { change.environment.clone() } else { group_of(change, way) };
        let body = json!({
            "subject_id": change.application, "target_key": target, "action": "change", "sequence": change.build,
            "change": { "edits": [{ "path": change.path(), "at": ["image", "tag"], "set": change.tag() }] },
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
