//! The history of values as one caller may read it. A caller who may only propose a change reads only harmless values.

use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::secrets::{Audience, stored};
use shared::StoreError;
use shared::read::secrets::AllPatterns;
use shared::read::values::KnownKey;
use shared::store::Store;

use crate::caller::sight::Sight;

pub(super) struct View<'v> {
    pub sight: &'v Sight<'v>,
    patterns: AllPatterns,
}

impl<'v> View<'v> {
    pub async fn read(store: &Store, sight: &'v Sight<'v>) -> Result<Self, StoreError> {
        let patterns = if sight.operates() { AllPatterns::default() } else { AllPatterns::read(store).await? };
        Ok(Self { sight, patterns })
    }

    pub fn change(&self, change: &Landed) -> Landed {
        let mut shown = change.clone();
        if self.sight.audience(change.partition_key.as_str(), &change.path) == Audience::Wide {
            shown.keep_only_harmless(self.patterns.of(change.partition_key.as_str()));
        }
        shown
    }

    pub fn changes(&self, changes: &[Landed]) -> Vec<Landed> {
        changes.iter().map(|change| self.change(change)).collect()
    }

    /// Another value for the key of this change.
    pub fn value_for(&self, change: &Landed, value: &Kept) -> Kept {
        self.change(&Landed { new: value.clone(), ..change.clone() }).new
    }

    /// The name of an item has its value.
    pub fn shows_name(&self, key: &KnownKey) -> bool {
        let partition = key.partition_key.as_str();
        stored::key(&key.key_name, &key.path, self.patterns.of(partition)) == key.key_name
            || self.sight.audience(partition, &key.path) == Audience::Trusted
    }
}
