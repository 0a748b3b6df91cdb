//! Counts the rows that `forget` changes. Several of its parts can find the same row, for example by two linked names. That row counts once.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::request::canonical;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Tally {
    /// The number of changed or deleted rows, by table.
    pub rows: BTreeMap<String, u64>,
    /// The keys of these rows, by table. They are hashed, because a key can be a long path.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub key_hashes: BTreeMap<String, BTreeSet<String>>,
}

impl Tally {
    pub fn count(&mut self, table: &str, keys: impl IntoIterator<Item = impl Display>) {
        for key in keys {
            if self.remember(table, key) {
                *self.rows.entry(table.to_owned()).or_default() += 1;
            }
        }
    }

    /// A row with this key does not count from now on. Returns whether the key is new.
    pub fn remember(&mut self, table: &str, key: impl Display) -> bool {
        self.key_hashes.entry(table.to_owned()).or_default().insert(hash(key))
    }

    pub fn add(&mut self, mut later: Self) {
        for (table, count) in later.rows {
            let keys = later.key_hashes.remove(&table).unwrap_or_default();
            let known = self.key_hashes.entry(table.clone()).or_default();
            let repeated = known.intersection(&keys).count() as u64;
            known.extend(keys);
            *self.rows.entry(table).or_default() += count.saturating_sub(repeated);
        }
    }

    pub fn total(&self) -> u64 {
        self.rows.values().sum()
    }
}

fn hash(key: impl Display) -> String {
    hex::encode(&canonical::hash(&json!(key.to_string()))[..8])
}
