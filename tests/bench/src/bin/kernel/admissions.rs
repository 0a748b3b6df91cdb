//! Cost of an admission: during an open claim, and in a group compared with the minimum that a database needs.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use muster_bench::numbers::percentile;
use muster_bench::server::by_network;
use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use shared::hot_row::Limits;
use shared::transactions::admit::{Admissions, AdmitOutcome, Terms};
use shared::{Store, StoreOptions};
use tokio::task::JoinSet;

use crate::requests;

const SINGLE_CLIENTS: usize = 4;
pub const GROUP_CLIENTS: usize = 128;
/// Longer than any group should take.
const PATIENCE: Duration = Duration::from_secs(30);

pub fn store(url: &str, connections: usize) -> Result<Store> {
    let options = StoreOptions { connections, transaction_limit: Duration::from_secs(60), ..StoreOptions::new(url) };
    Store::new(options).map_err(|why| anyhow!(why))
}

/// 99th percentile, in ms, of single admissions by a few clients.
pub async fn single_p99_ms(store: &Store, time: Duration) -> Result<f64> {
    let until = Instant::now() + time;
    let mut clients = JoinSet::new();
    for _ in 0..SINGLE_CLIENTS {
        let store = store.clone();
        clients.spawn(async move {
            let mut latencies = Vec::new();
            while Instant::now() < until {
                let begun = Instant::now();
                requests::admit_one(&store).await?;
                latencies.push(u32::try_from(begun.elapsed().as_micros())?);
            }
            anyhow::Ok(latencies)
        });
    }
    let mut latencies = Vec::new();
    while let Some(some) = clients.join_next().await {
        latencies.extend(some??);
    }
    latencies.sort_unstable();
    Ok(f64::from(percentile(&latencies, 99.0)) / 1_000.0)
}

/// Requests per second of clients in one process, which admits them in groups as `POST /requests` does.
pub async fn grouped_tps(store: &Store, time: Duration) -> Result<f64> {
    let admissions = Admissions::new(store.clone(), Terms::default(), Some(Limits::default()));
    let until = Instant::now() + time;
    let mut clients = JoinSet::new();
    for _ in 0..GROUP_CLIENTS {
        let admissions = admissions.clone();
        clients.spawn(async move {
            let mut admitted = 0_u64;
            while Instant::now() < until {
                let outcome = admissions.admit(requests::member()?, until + PATIENCE).await?;
                ensure!(matches!(outcome, AdmitOutcome::Admitted(_)), "not admitted: {outcome:?}");
                if Instant::now() <= until {
                    admitted += 1;
                }
            }
            anyhow::Ok(admitted)
        });
    }
    per_second(clients, time).await
}

/// Rows per second of clients that each insert and commit one row at a time.
pub async fn insert_tps(url: &str, time: Duration) -> Result<f64> {
    let mut connections = Vec::new();
    for _ in 0..GROUP_CLIENTS {
        let mut conn = Conn::new(by_network(url)?).await.context("a client cannot connect")?;
        let insert = conn.prep("INSERT INTO bench_row (operation_id) VALUES (?)").await?;
        connections.push((conn, insert));
    }
    let until = Instant::now() + time;
    let mut clients = JoinSet::new();
    for (mut conn, insert) in connections {
        clients.spawn(async move {
            let mut inserted = 0_u64;
            while Instant::now() < until {
                conn.exec_drop(&insert, (shared::ids::OperationId::new(),)).await?;
                if Instant::now() <= until {
                    inserted += 1;
                }
            }
            anyhow::Ok(inserted)
        });
    }
    per_second(clients, time).await
}

async fn per_second(mut clients: JoinSet<Result<u64>>, time: Duration) -> Result<f64> {
    let mut total = 0;
    while let Some(done) = clients.join_next().await {
        total += done??;
    }
    ensure!(total > 0, "nothing was done within {time:?}");
    Ok(total as f64 / time.as_secs_f64())
}
