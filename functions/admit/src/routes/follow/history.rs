//! `GET /history`.

use adapters::Request;
use model::ids::PartitionKey;
use shared::read::operate::history::{self as read, DAYS_MAX};

use crate::AdmitState;
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

/// Days that are shown by default.
const DAYS_DEFAULT: u32 = 14;

pub(crate) async fn show(state: &AdmitState, request: &Request) -> Answered {
    let mut query = Query::of(request, &["partition", "days"]);
    let partition = query.optional("partition", |text| PartitionKey::parse(text).map_err(|why| why.to_string()));
    let days = query.number("days", DAYS_MAX);
    query.end()?;
    let history = read::history(&state.store, partition.as_ref(), days.unwrap_or(DAYS_DEFAULT)).await;
    answer::ok(&history.map_err(problems::store)?)
}
