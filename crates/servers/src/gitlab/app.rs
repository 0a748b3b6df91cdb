//! The parts that every route uses, and the clock that advances merge requests and pipelines.

use std::{
    sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use tokio::sync::{Notify, mpsc};

use super::{
    knobs::take,
    merge_request::{Check, MrState},
    repo::Repo,
    stepping::Stepping,
    webhook::Outgoing,
    world::World,
};

pub(crate) struct Project {
    pub id: u64,
    /// `group/name`
    pub path: String,
    pub target_branch: String,
}

pub(crate) struct App {
    pub project: Project,
    pub token: String,
    pub repo: Repo,
    /// Held while refs are read and moved in one step, but never while waiting for a caller or a timer.
    pub gate: tokio::sync::Mutex<()>,
    pub world: Mutex<World>,
    pub wake: Notify,
    pub outgoing: mpsc::UnboundedSender<Outgoing>,
    /// For webhooks, and for the steps of people in a scenario. Created by its first use, because it reads the root certificates.
    pub client: LazyLock<reqwest::Client>,
    pub stepping: Stepping,
    /// `http://127.0.0.1:PORT`
    pub url: String,
}

impl App {
    /// The state in memory. The lock is held for a few lines at a time and never across an await.
    pub fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    pub fn web_url(&self) -> String {
        format!("{}/{}", self.url(), self.project.path)
    }

    /// The project's current path.
    pub fn path<'w>(&'w self, world: &'w World) -> &'w str {
        world.knobs.moved_to.as_deref().unwrap_or(&self.project.path)
    }

    /// Advances everything that is due; runs until the stand-in stops, or until a test steps it.
    pub async fn run_clock(self: Arc<Self>) {
        loop {
            let pause = self.next_step().saturating_duration_since(Instant::now());
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                () = self.wake.notified() => {}
            }
            if self.stepping.is_on() {
                return;
            }
            if let Err(error) = self.tick().await {
                tracing::error!(error = format!("{error:#}"), "the GitLab stand-in could not move on; trying again");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    }

    /// The earliest time at which something changes by itself.
    fn next_step(&self) -> Instant {
        let world = self.world();
        let step = Duration::from_millis(world.knobs.check_step_ms);
        let open = || world.merge_requests.values().filter(|found| found.state == MrState::Opened);
        let checks = open().filter(|found| !matches!(found.check, Check::Done { .. })).map(|found| found.check_at + step);
        let pipelines = open().filter_map(|found| found.pipeline_due);
        let steps = world.pipelines.values().filter_map(|pipeline| pipeline.next().map(|(at, _)| at));
        checks.chain(pipelines).chain(steps).min().unwrap_or_else(|| Instant::now() + Duration::from_secs(3_600))
    }

    async fn tick(self: &Arc<Self>) -> anyhow::Result<()> {
        {
            let _gate = self.gate.lock().await;
            self.refresh_all().await?;
        }
        self.step_pipelines();
        let armed: Vec<u64> = {
            let world = self.world();
            world.merge_requests.values().filter(|found| found.auto_merge.is_some()).map(|found| found.iid).collect()
        };
        for iid in armed {
            // A slow merge must not stop the clock for other merge requests.
            let app = Arc::clone(self);
            tokio::spawn(async move {
                if let Err(error) = app.merge_if_armed(iid).await {
                    tracing::error!(iid, error = format!("{error:#}"), "an armed merge failed");
                }
            });
        }
        Ok(())
    }

    /// Performs an armed merge whose pipeline has passed.
    pub async fn merge_if_armed(&self, iid: u64) -> anyhow::Result<()> {
        let ready = {
            let world = self.world();
            world.merge_requests.get(&iid).and_then(|found| {
                let ready = found.state == MrState::Opened && world.detailed_status(found) == "mergeable";
                if ready { found.auto_merge.clone() } else { None }
            })
        };
        if ready.is_some() && self.waits_on_train(iid) {
            return Ok(());
        }
        let is_dropped = ready.is_some() && take(&mut self.world().knobs.train_drops);
        if is_dropped {
            self.drop_from_train(iid);
        } else if let Some(params) = ready {
            self.merge_armed(iid, params).await?;
        }
        Ok(())
    }
}
