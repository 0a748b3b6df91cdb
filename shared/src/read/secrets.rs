//! The patterns that say what is secret. A stored value can be older than its pattern, so each reader applies the present ones.
//! Its file can have moved since, so the patterns of the later paths apply too.

use std::collections::BTreeMap;

use model::secrets::{Audience, Patterns, stored};

use crate::error::StoreError;
use crate::read::moves;
use crate::store::Store;

const READ_PATTERNS: &str = "/* secrets.read_patterns */ SELECT partition_key, secret_patterns, project, target_branch FROM merge_partition WHERE secret_patterns IS NOT NULL";

/// By the key of the partition.
#[derive(Debug, Default)]
pub struct AllPatterns(BTreeMap<String, Patterns>);

impl AllPatterns {
    pub async fn read(store: &Store) -> Result<Self, StoreError> {
        let mut all = BTreeMap::new();
        for (partition, patterns, project, branch) in store.rows::<(String, String, String, String)>(READ_PATTERNS, ()).await? {
            let mut patterns: Patterns = serde_json::from_str(&patterns)?;
            if patterns.names_files() {
                patterns = patterns.before_moves(&moves::all_paths(store, &project, &branch).await?);
            }
            all.insert(partition, patterns);
        }
        Ok(Self(all))
    }

    /// Reads nothing if there are no rows.
    pub async fn for_rows<Row: Sync>(store: &Store, rows: &[Row]) -> Result<Self, StoreError> {
        if rows.is_empty() { Ok(Self::default()) } else { Self::read(store).await }
    }

    pub fn of(&self, partition: &str) -> &Patterns {
        self.0.get(partition).unwrap_or(Patterns::NONE)
    }
}

/// Takes the secrets out of the messages of requests. Each comes with its partition.
pub(crate) async fn hide_in_messages(store: &Store, mut messages: Vec<(&str, &mut String)>, audience: Audience) -> Result<(), StoreError> {
    messages.retain(|(_, message)| stored::quotes_value(message));
    let patterns = AllPatterns::for_rows(store, &messages).await?;
    for (partition, message) in messages {
        *message = stored::rejection_for(message, patterns.of(partition), |_| audience);
    }
    Ok(())
}
