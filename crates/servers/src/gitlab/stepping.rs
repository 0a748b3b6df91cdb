//! A stand-in without a clock: its answers depend only on the order of the calls, not on the speed of the machine.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use anyhow::Result;
use axum::{body::Body, extract::Request, middleware::Next};

use super::{
    app::App,
    merge_request::{Check, MrState},
    pipeline::{Pipeline, Status},
    refresh::Advance,
    standin::StandIn,
};

#[derive(Default)]
pub(crate) struct Stepping {
    is_on: AtomicBool,
    held: Mutex<Vec<(Next, axum::http::request::Parts, axum::body::Bytes)>>,
}

/// What happens to the running pipelines in a step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pipelines {
    /// Only those end that take no time.
    GoOn,
    End,
}

impl Stepping {
    pub fn is_on(&self) -> bool {
        self.is_on.load(Ordering::SeqCst)
    }

    /// Keeps a call for later. A call whose body does not arrive has no effect.
    pub async fn hold(&self, next: Next, request: Request) {
        let (head, body) = request.into_parts();
        if let Ok(body) = axum::body::to_bytes(body, usize::MAX).await {
            self.held.lock().unwrap_or_else(PoisonError::into_inner).push((next, head, body));
        }
    }
}

impl StandIn {
    /// Stops the clock; call it before the first merge request. Before each call, the stand-in then completes its checks and starts its
    /// pipelines. A pipeline that takes any time ends only in [`Self::step`]. Only the stand-in may write to the repository from now on.
    pub fn stop_clock(&self) {
        self.app.stepping.is_on.store(true, Ordering::SeqCst);
        self.app.repo.remembered.own_refs();
        self.set_knobs(|knobs| {
            knobs.check_step_ms = 0;
            knobs.pipeline_appears_ms = 0;
        });
    }

    /// Does all that time would do: ends the pipelines as planned, and performs the armed merges.
    pub async fn step(&self) -> Result<()> {
        {
            let _gate = self.app.gate.lock().await;
            self.app.refresh_all().await?;
        }
        self.app.catch_up(Pipelines::End).await
    }

    /// Lets the calls take effect that [`FaultEffect::Hold`](super::FaultEffect::Hold) has kept. `false`: there was none.
    pub async fn release_held_calls(&self) -> bool {
        let held = std::mem::take(&mut *self.app.stepping.held.lock().unwrap_or_else(PoisonError::into_inner));
        let any = !held.is_empty();
        for (next, head, body) in held {
            next.run(Request::from_parts(head, Body::from(body))).await;
        }
        any
    }
}

impl App {
    /// Completes the checks, advances the pipelines, and performs the armed merges that are ready.
    pub async fn catch_up(&self, pipelines: Pipelines) -> Result<()> {
        let gate = self.gate.lock().await;
        while let Some(iid) = self.unprepared() {
            self.refresh(iid, Advance::Now).await?;
        }
        drop(gate);
        let iids: Vec<u64> = {
            let mut world = self.world();
            while let Some((id, status)) = world.pipelines.values().find_map(|one| Some((one.id, next_status(one, pipelines)?))) {
                self.enter(&mut world, id, status);
            }
            world.merge_requests.keys().copied().collect()
        };
        for iid in iids {
            self.merge_if_armed(iid).await?;
        }
        Ok(())
    }

    /// An open merge request that waits for its check or for its pipeline.
    fn unprepared(&self) -> Option<u64> {
        let world = self.world();
        let mut open = world.merge_requests.values().filter(|found| found.state == MrState::Opened);
        open.find(|found| !matches!(found.check, Check::Done { .. }) || found.pipeline_due.is_some()).map(|found| found.iid)
    }
}

fn next_status(pipeline: &Pipeline, pipelines: Pipelines) -> Option<Status> {
    let (_, status) = pipeline.next()?;
    let takes_no_time = pipeline.verdict.is_some_and(|(_, after)| after.is_zero());
    (status == Status::Running || takes_no_time || pipelines == Pipelines::End).then_some(status)
}
