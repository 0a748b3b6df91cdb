//! Asks whether an access is due for a review.

use api::reviews::ReviewPage;

use crate::client::{Call, Client};

/// Whether an access waits for the caller's review.
pub async fn is_any_due(client: &Client) -> bool {
    let first = client.read::<ReviewPage>(Call { query: vec![("limit", "1".to_owned())], ..Call::get("/reviews") }).await;
    first.is_ok_and(|page| !page.reviews.is_empty())
}
