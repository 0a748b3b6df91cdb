//! Reads the lists of the API, page by page.

use api::accesses::{Access, AccessPage};
use api::batches::{BatchAnswer, BatchPage};
use api::lists::Listed;
use api::offers::{Offer, OfferPage};
use api::proposals::{ProposalAnswer, ProposalPage};
use api::requests::{RequestAnswer, RequestPage};
use serde::de::DeserializeOwned;

use crate::client::failure::Failure;
use crate::client::{Answer, Call, Client};

/// The API's largest page.
pub const PAGE: usize = 100;

/// Parameters of a query. One without a value is not sent.
type Filters<'f> = &'f [(&'static str, Option<String>)];

pub async fn requests(client: &Client, filters: Filters<'_>, limit: usize) -> Result<Vec<Answer<RequestAnswer>>, Failure> {
    entries::<RequestPage<Answer<RequestAnswer>>, _>(client, "/requests", filters, limit).await
}

pub async fn proposals(client: &Client, filters: Filters<'_>, limit: usize) -> Result<Vec<Answer<ProposalAnswer>>, Failure> {
    entries::<ProposalPage<Answer<ProposalAnswer>>, _>(client, "/proposals", filters, limit).await
}

pub async fn batches(client: &Client, filters: Filters<'_>, limit: usize) -> Result<Vec<Answer<BatchAnswer>>, Failure> {
    entries::<BatchPage<Answer<BatchAnswer>>, _>(client, "/batches", filters, limit).await
}

pub async fn accesses(client: &Client, filters: Filters<'_>, limit: usize) -> Result<Vec<Access>, Failure> {
    entries::<AccessPage, _>(client, "/accesses", filters, limit).await
}

/// What the caller may ask for.
pub async fn offers(client: &Client, filters: Filters<'_>, limit: usize) -> Result<Vec<Offer>, Failure> {
    entries::<OfferPage, _>(client, "/offers", filters, limit).await
}

/// Entries from as many pages as `limit` needs.
async fn entries<Page: DeserializeOwned + Into<Listed<T>>, T>(
    client: &Client,
    path: &str,
    filters: Filters<'_>,
    limit: usize,
) -> Result<Vec<T>, Failure> {
    let mut found = Vec::new();
    let mut cursor: Option<String> = None;
    while found.len() < limit {
        let mut query: Vec<(&str, String)> = filters.iter().filter_map(|(name, value)| Some((*name, value.clone()?))).collect();
        query.push(("limit", (limit - found.len()).min(PAGE).to_string()));
        query.extend(cursor.map(|cursor| ("cursor", cursor)));
        let page: Listed<T> = client.read::<Page>(Call { query, ..Call::get(path) }).await?.typed.into();
        found.extend(page.items);
        cursor = page.next_cursor;
        if cursor.is_none() {
            break;
        }
    }
    Ok(found)
}
