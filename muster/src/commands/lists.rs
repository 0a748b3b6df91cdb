//! Reads the lists of the API, page by page.

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use shared::answers::batches::{BatchAnswer, BatchPage};
use shared::answers::named::Named;
use shared::answers::proposals::{ProposalAnswer, ProposalPage};
use shared::answers::requests::{RequestAnswer, RequestPage};
use shared::read::view::Listed;
use shared::state::AccessStatus;

use crate::client::failure::Failure;
use crate::client::{Answer, Call, Client};

/// The API's largest page.
pub const PAGE: usize = 100;

/// Parameters of a query. One without a value is not sent.
type Filters<'f> = &'f [(&'static str, Option<String>)];

/// The members of an access that a requester's commands compare.
#[derive(Debug, Deserialize)]
pub struct Access {
    pub subject_id: String,
    pub target_key: String,
    pub status: Named<AccessStatus>,
    pub attributes: Option<Map<String, Value>>,
    pub expires_at: Option<String>,
}

#[derive(Deserialize)]
struct Offer {
    target_key: String,
}

#[derive(Deserialize)]
struct OtherPage<T> {
    #[serde(rename = "accesses", alias = "offers")]
    items: Vec<T>,
    next_cursor: Option<String>,
}

impl<T> From<OtherPage<T>> for Listed<T> {
    fn from(page: OtherPage<T>) -> Self {
        Self { items: page.items, next_cursor: page.next_cursor }
    }
}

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
    entries::<OtherPage<Access>, _>(client, "/accesses", filters, limit).await
}

/// The targets that the caller may ask for.
pub async fn offered_targets(client: &Client, limit: usize) -> Result<Vec<String>, Failure> {
    let offers = entries::<OtherPage<Offer>, Offer>(client, "/offers", &[], limit).await?;
    Ok(offers.into_iter().map(|offer| offer.target_key).collect())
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
