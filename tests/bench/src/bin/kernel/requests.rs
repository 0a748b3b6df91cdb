//! Requests, admitted by the product's own transactions.

use anyhow::{Result, ensure};
use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use serde_json::json;
use shared::Store;
use shared::ids::{OperationId, Principal, RequestKey};
use shared::request::Request;
use shared::transactions::admit::{self, AdmitOutcome, Member, Terms};

/// The popular target of all requests.
const TARGET: &str = "database";

pub async fn create_partition(conn: &mut Conn) -> Result<()> {
    let found: Option<u8> = conn.query_first("SELECT 1 FROM operation LIMIT 1").await?;
    ensure!(found.is_none(), "the database holds requests, and this benchmark claims and resets what waits: give it a database of its own");
    let insert = "INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes, max_requests, content_attempts) \
        VALUES ('default', 'acme/access', 'main', 'access/{target_key}/{subject_id}.json', '[\"access/\"]', 1000, 11)";
    Ok(conn.query_drop(insert).await?)
}

/// A grant for a new subject.
pub fn member() -> Result<Member> {
    let operation = OperationId::new();
    let body = json!({ "subject_id": operation, "target_key": TARGET, "action": "grant" });
    let request = Request::parse(body.to_string().as_bytes()).map_err(|why| anyhow::anyhow!("{why:?}"))?;
    Ok(Member {
        principal: Principal::parse("bench")?,
        key: RequestKey::parse(operation.as_str())?,
        operation,
        request,
        is_operator: false,
        caller: None,
    })
}

pub async fn admit_one(store: &Store) -> Result<()> {
    let outcome = admit::admit_one(store, member()?, Terms::default()).await?;
    ensure!(matches!(outcome, AdmitOutcome::Admitted(_)), "not admitted: {outcome:?}");
    Ok(())
}

pub async fn admit_many(store: &Store, members: Vec<Member>) -> Result<()> {
    for answer in admit::admit_all(store, &members, Terms::default()).await {
        let outcome = answer?;
        ensure!(matches!(outcome, AdmitOutcome::Admitted(_)), "not admitted: {outcome:?}");
    }
    Ok(())
}
