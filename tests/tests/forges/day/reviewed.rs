//! The day on a branch that requires one approval, and merges only what is up to date.

use std::collections::{BTreeSet, VecDeque};
use std::time::Instant;

use local::gitea::{Gitea, TARGET_BRANCH, User};
use model::state::BatchStatus;
use serde_json::json;
use shared::read::settle::batch::Batch;

use super::PIPELINE_S;
use super::batched::{LOOK_EVERY, REACTION, RECHECK_S, SCHEDULE_S, lost, send};
use super::ci::Ci;
use super::clock::Clock;
use super::load::{Load, builds_in};
use super::meter::Meter;
use super::results::{Merges, Reviews, Run, Way};
use crate::serve::serve_with;
use crate::site::{LIMIT, Site, route};

pub const REVIEW_EVERY_S: f64 = 1_800.0;
const PUSH_EVERY_S: f64 = 3_600.0;
pub const FIRST_PUSH_S: f64 = 1_200.0;

/// The reviewer, the person who pushes, and the operator.
struct People {
    next_review: f64,
    next_push: f64,
    /// The numbers of the approved pull requests.
    approved: BTreeSet<u64>,
    operator_actions: usize,
}

impl People {
    /// Returns whether a person has done something.
    async fn act(&mut self, site: &Site, active: Option<&Batch>, now: f64) -> bool {
        if let Some(blocked) = active.filter(|batch| batch.status == BatchStatus::Blocked && !batch.is_failing()) {
            self.operator_actions += 1;
            site.order("requeue", json!({ "batch_id": blocked.id })).await;
        } else if self.next_push <= now {
            self.next_push += PUSH_EVERY_S;
            site.repository.push(TARGET_BRANCH, "Write notes", &[("NOTES.md", Some(&format!("{now}\n")))]).await.expect("a push");
        } else if self.next_review <= now {
            self.next_review += REVIEW_EVERY_S;
            if let Some(batch) = active.filter(|batch| batch.may_proceed())
                && batch.mr_iid.is_some_and(|number| self.approved.insert(number))
            {
                site.call(User::Person, "POST", &format!("{}/reviews", route(batch)), json!({ "event": "APPROVED" })).await;
            }
        } else {
            return false;
        }
        true
    }
}

pub async fn run(gitea: &Gitea, load: &Load) -> Run {
    let site = load.with_first_files(async |files| Site::on(gitea, files).await).await;
    site.set_partition(json!({ "allowed_prefixes": ["access/", "apps/"] })).await;
    site.protect(json!({ "required_approvals": 1, "block_on_outdated_branch": true, "dismiss_stale_approvals": true })).await;
    let meter = Meter::before(gitea.url()).await;
    let (_server, url) = serve_with(&site, SCHEDULE_S, &[("FORGE_URL", &meter.url), ("RUST_LOG", "warn")]).await;
    let client = reqwest::Client::builder().no_proxy().build().expect("a client");
    let mut clock = Clock::start();
    let mut last_skip = Instant::now();
    let mut ci = Ci::new(load);
    let mut people = People { next_review: REVIEW_EVERY_S, next_push: FIRST_PUSH_S, approved: BTreeSet::new(), operator_actions: 0 };
    let mut coming = load.changes.as_slice();
    let mut pipelines = VecDeque::new();
    let mut heads = BTreeSet::new();
    let mut merges = Merges::default();
    let mut merges_seen = 0;
    let mut refused = 0;
    let mut rechecked_at = 0.0;
    loop {
        let (due, later) = coming.split_at(coming.partition_point(|change| change.second <= clock.now()));
        refused += send(&client, &url, due, Way::Muster).await;
        coming = later;
        if !due.is_empty() {
            tokio::time::sleep(REACTION).await;
        }
        let active = site.active().await;
        let is_idle = site.world.count("operation WHERE status IN (1, 2)").await == 0;
        let (merged, is_quiet) = {
            let calls = meter.calls();
            (calls.merges, calls.is_quiet())
        };
        let now = clock.now();
        let open = active.as_ref().filter(|batch| batch.may_proceed()).and_then(|batch| batch.mr_iid.zip(batch.head_sha.clone()));
        if let Some((_, head)) = &open
            && heads.insert(head.clone())
        {
            pipelines.push_back((now + PIPELINE_S, head.clone()));
        }
        if std::mem::replace(&mut merges_seen, merged) < merged {
            builds_in(&site.repository).await.into_iter().for_each(|(path, build)| merges.add(path, build, now));
        }
        let only_waits =
            open.is_some_and(|(number, head)| !people.approved.contains(&number) || pipelines.iter().any(|(_, one)| *one == head));
        if let Some((_, head)) = pipelines.pop_front_if(|(end, _)| *end <= now) {
            ci.check(&site.repository, &head).await;
        } else if people.act(&site, active.as_ref(), now).await {
            rechecked_at = if is_idle { now } else { clock.now() + RECHECK_S };
        } else if is_quiet && is_idle && coming.is_empty() {
            break;
        } else if is_quiet && (is_idle || only_waits) && now >= rechecked_at {
            let events = [coming.first().map(|change| change.second), pipelines.front().map(|(end, _)| *end), Some(people.next_push)];
            let next = events.into_iter().flatten().fold(people.next_review, f64::min);
            let aging = "UPDATE merge_batch SET settled_at = settled_at - INTERVAL ? SECOND WHERE code = 'value_replaced'";
            site.world.sql(aging, ((next - now).max(0.0).round() as u64,)).await;
            clock.skip_to(next);
            last_skip = Instant::now();
        } else {
            assert!(last_skip.elapsed() < 2 * LIMIT, "Muster makes no progress: {active:?}");
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
    let landed: Vec<u64> = site.world.rows("SELECT mr_iid FROM merge_batch WHERE status = 2 AND mr_iid IS NOT NULL", ()).await;
    let without_merge = people.approved.iter().filter(|number| !landed.contains(number)).count();
    let reviews = Some(Reviews { approvals: people.approved.len(), without_merge, operator_actions: people.operator_actions });
    let left = builds_in(&site.repository).await;
    let refused = refused + lost(&site).await;
    let calls = meter.calls();
    Run { refused, reviews, routes: calls.routes.clone(), ..Run::new(load, Way::Muster, heads.len(), calls.count(), &merges, &left) }
}
