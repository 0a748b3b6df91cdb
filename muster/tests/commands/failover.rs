//! `make failover`: two servers on a cluster whose primary first leaves the group and then is killed, under load. The seconds without
//! service are printed, and no time fails the test.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use local::gitlab::MrState;
use local::mysql::Cluster;
use muster_tests::World;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::running::Server;

const CALLERS: usize = 8;
/// Acknowledged requests before each fault, and after the last one.
const BETWEEN_FAULTS: usize = 300;
/// A caller waits this long before it repeats a request.
const PAUSE: Duration = Duration::from_millis(100);

/// What the callers have seen.
#[derive(Default)]
struct Load {
    /// Time, subject and id of each acknowledged request.
    acknowledged: Mutex<Vec<(Instant, String, String)>>,
    /// The number of answers with each HTTP status.
    statuses: Mutex<BTreeMap<u16, usize>>,
    is_over: AtomicBool,
}

impl Load {
    fn acknowledged(&self) -> MutexGuard<'_, Vec<(Instant, String, String)>> {
        self.acknowledged.lock().expect("no caller panics while it holds this")
    }

    /// Sends one grant after the other to the two servers in turn. It repeats each with the same key until it is acknowledged.
    async fn call(self: Arc<Self>, caller: usize, urls: [String; 2]) {
        let http = reqwest::Client::builder().no_proxy().build().expect("a client");
        let mut number = 0;
        for url in urls.iter().cycle().skip(caller) {
            let subject = format!("person-{caller}-{number}");
            let body = json!({ "subject_id": subject, "target_key": "db", "action": "grant" });
            let request = http.post(format!("{url}/requests")).header("idempotency-key", &subject).json(&body);
            let answer = request.send().await.expect("the server answers, also without a database");
            *self.statuses.lock().expect("no caller panics while it holds this").entry(answer.status().as_u16()).or_default() += 1;
            if !answer.status().is_success() {
                sleep(PAUSE).await;
                continue;
            }
            let answer: Value = answer.json().await.expect("JSON");
            self.acknowledged().push((Instant::now(), subject, answer["operation_id"].as_str().expect("an id").to_owned()));
            number += 1;
            if self.is_over.load(Ordering::SeqCst) {
                return;
            }
        }
    }

    /// Waits for more acknowledged requests, and for a merge after them.
    async fn served(&self, journey: &Journey) {
        let wanted = self.acknowledged().len() + BETWEEN_FAULTS;
        until("more acknowledged requests", async || (self.acknowledged().len() >= wanted).then_some(())).await;
        let before = merge_requests(journey, MrState::Merged);
        until("another merge", async || (merge_requests(journey, MrState::Merged) > before).then_some(())).await;
    }

    /// The longest time without an acknowledgement that ended after `fault`.
    fn longest_gap_s(&self, fault: Instant) -> f64 {
        let times: Vec<Instant> = self.acknowledged().iter().map(|(at, ..)| *at).collect();
        times.windows(2).filter(|pair| pair[1] > fault).map(|pair| pair[1] - pair[0]).max().unwrap_or_default().as_secs_f64()
    }
}

fn merge_requests(journey: &Journey, state: MrState) -> usize {
    journey.forge.merge_requests().iter().filter(|one| one.state == state).count()
}

/// Applies both faults under load, and returns when no request waits any more.
async fn disturb(cluster: &mut Cluster, journey: &Journey, load: &Arc<Load>, urls: [String; 2]) -> World {
    let callers: Vec<_> = (0..CALLERS).map(|caller| tokio::spawn(load.clone().call(caller, urls.clone()))).collect();
    load.served(journey).await;
    let left = Instant::now();
    cluster.demote_primary().await.expect("the primary leaves and joins again");
    load.served(journey).await;
    println!("the primary left the group: {:.1} s without service", load.longest_gap_s(left));
    let killed = Instant::now();
    cluster.kill_primary().await.expect("the primary is killed");
    load.served(journey).await;
    println!("the primary was killed: {:.1} s without service", load.longest_gap_s(killed));
    load.is_over.store(true, Ordering::SeqCst);
    for caller in callers {
        caller.await.expect("the caller ends");
    }
    // The sessions of the journey's own world ended with the first primary.
    let world = World::at(&cluster.url).await;
    let open = async || {
        sleep(PAUSE).await;
        world.count("operation WHERE status IN (1, 2)").await
    };
    let mut left = open().await;
    while left > 0 {
        left = until("the end of another batch", async || Some(open().await).filter(|now| *now < left)).await;
    }
    world
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "starts three databases and takes minutes: make failover"]
async fn no_request_is_lost_or_doubled_when_the_primary_fails() {
    let mut cluster = Cluster::start().await.expect("the cluster starts");
    local::migrations::apply(&cluster.url).await.expect("the migrations apply to a group");
    let journey = Journey::with_world(World::at(&cluster.url).await.with_partition("default").await).await;
    let mut one = Server::start(&journey, &[]).await;
    let mut other = Server::start(&journey, &[]).await;
    let load = Arc::new(Load::default());
    let urls = [one.url.clone(), other.url.clone()];
    let mut most_open = 0;
    let mut errors = Vec::new();
    // Each step of a batch writes to a log, so the forge is looked at after each step.
    let watching = async {
        loop {
            let line = tokio::select! { line = one.next_line() => line, line = other.next_line() => line };
            most_open = most_open.max(merge_requests(&journey, MrState::Opened));
            errors.extend(line.contains(r#""level":"ERROR""#).then_some(line));
        }
    };
    let world = tokio::select! { world = disturb(&mut cluster, &journey, &load, urls) => world, world = watching => world };

    let acknowledged: BTreeSet<(String, String)> =
        load.acknowledged().iter().map(|(_, subject, id)| (subject.clone(), id.clone())).collect();
    let merged: BTreeSet<(String, String)> =
        world.rows("SELECT subject_id, operation_id FROM operation WHERE status = 3", ()).await.into_iter().collect();
    let statuses = load.statuses.lock().expect("the callers have ended").clone();
    println!("MySQL {}: {} requests in {} batches", cluster.version, acknowledged.len(), world.count("merge_batch").await);
    println!("answers by status: {statuses:?}; most open merge requests: {most_open}; errors in the logs: {}", errors.len());
    assert_eq!(acknowledged.difference(&merged).collect::<Vec<_>>(), Vec::<&(String, String)>::new(), "lost");
    assert_eq!(world.count("operation").await, acknowledged.len() as u64, "doubled in the database");
    let changed = journey.forge.git(&["log", "--format=", "--name-only", "--no-merges", "main", "--", "access/db"]).expect("a history");
    let mut changed: Vec<&str> = changed.lines().filter(|line| !line.is_empty()).collect();
    changed.sort_unstable();
    let wanted: BTreeSet<String> = acknowledged.iter().map(|(subject, _)| format!("access/db/{subject}.json")).collect();
    assert!(changed.iter().eq(&wanted), "Git has {} changes for {} requests", changed.len(), wanted.len());
    assert_eq!(most_open, 1, "one active batch");
    assert!(statuses.keys().all(|status| [200, 201, 503].contains(status)), "{statuses:?}");
    errors.retain(|line| line.contains(r#""event":"corruption""#));
    assert_eq!(errors, Vec::<String>::new(), "a failover is no corruption");
    assert_eq!((one.end().await, other.end().await), (Some(0), Some(0)));
    world.assert_invariants().await;
    cluster.stop().await.expect("the cluster stops");
    println!("failover: {} accepted requests, each merged once", acknowledged.len());
}
