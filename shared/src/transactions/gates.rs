//! Locks the gates of all partitions of one branch.

use model::ids::PartitionKey;

use crate::error::StoreError;
use crate::read::partitions::{Partition, Row, partition_from, select_partition};
use crate::read::siblings::READ_KEYS;
use crate::sql::sql;
use crate::tx::Tx;

pub(crate) const LOCK_PARTITION: &str =
    select_partition!("set_partition.lock_gate", "FORCE INDEX (PRIMARY) WHERE partition_key = ? FOR UPDATE");

/// Locks the gates of this partition and its siblings, in the order of their positions. No partition can join the branch after that.
pub(crate) async fn lock_branch(tx: &mut Tx<'_>, key: &PartitionKey) -> Result<Vec<Partition>, StoreError> {
    let mut locked: Vec<Partition> = Vec::new();
    loop {
        let keys = tx.rows::<(PartitionKey,)>(READ_KEYS, (key,)).await?;
        if keys.iter().map(|(key,)| key).eq(locked.iter().map(|one| &one.key)) {
            return Ok(locked);
        }
        locked.clear();
        for key in keys {
            locked.extend(tx.first::<Row>(LOCK_PARTITION, key).await?.map(partition_from).transpose()?);
        }
    }
}
