//! Reads a list of the API again only if its rows have changed. Otherwise the waits would take half of the processor time.
//!
//! The database only says when to look. What the judge sees always comes from the API.

use api::PartitionStatus;
use api::batches::BatchPage;
use api::requests::RequestPage;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::installation::Installation;

pub struct Polled<T> {
    route: &'static str,
    /// Selects a checksum of the columns that the team waits for.
    checksum: String,
    last: Option<(u64, T)>,
}

impl<T: DeserializeOwned> Polled<T> {
    fn new(route: &'static str, table: &str, columns: &str) -> Self {
        Self { route, checksum: format!("SELECT BIT_XOR(CRC32(SHA2(CONCAT_WS(' ', {columns}), 256))) FROM {table}"), last: None }
    }

    pub async fn read(&mut self, muster: &Installation) -> &T {
        let checksum = muster.world.scalar(&self.checksum, ()).await;
        let answer = match self.last.take() {
            Some((last, answer)) if last == checksum => answer,
            _ => muster.read(self.route).await,
        };
        &self.last.insert((checksum, answer)).1
    }
}

#[derive(Deserialize)]
pub struct Status {
    pub partitions: Vec<PartitionStatus>,
}

pub struct Lists {
    pub requests: Polled<RequestPage>,
    pub batches: Polled<BatchPage>,
    pub pauses: Polled<Status>,
}

impl Lists {
    pub fn new() -> Self {
        Self {
            requests: Polled::new("/requests?adopted=false&limit=100", "operation", "operation_id, status, version, superseded_by"),
            batches: Polled::new("/batches?limit=100", "merge_batch", "id, status, fail_code, mr_iid"),
            pauses: Polled::new("/status", "merge_partition", "partition_key, version, pause_reason"),
        }
    }
}
