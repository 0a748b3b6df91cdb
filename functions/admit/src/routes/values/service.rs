//! The service and the environment that a query names, and their history.

use adapters::problem::Problem;
use deploys::services::UnclearName;
use model::decide::values::changed::Landed;
use model::ids::TargetKey;
use model::input_error::InputError;
use pipeline::service_layouts::ServiceLayouts;
use shared::StoreError;
use shared::read::values::{self as read, Branches, KnownKey};
use shared::read::{spellings, targets};
use shared::store::Store;

use super::tables::{self, OwnKeys};
use crate::caller::sight::Sight;
use crate::web::problems;

pub(super) struct NamedService {
    pub service: String,
    pub environment: String,
    /// It selects the repository and the branch.
    pub target: TargetKey,
}

impl NamedService {
    /// `shop in prod`
    pub fn in_words(&self) -> String {
        format!("{} in {}", self.service, self.environment)
    }

    /// The history of each file in which the environment has a key of the service, and these keys.
    pub async fn history(&self, store: &Store, sight: &Sight<'_>, branches: &Branches) -> Result<(Vec<Vec<Landed>>, OwnKeys), Problem> {
        let known = self.keys_of_branch(store, branches).await.map_err(problems::store)?;
        let layouts = ServiceLayouts::read(store).await.map_err(problems::store)?;
        let table = tables::read(store, sight, branches, &layouts, &known).await.map_err(problems::store)?.pop();

        let unknown = || UnclearName::unknown("service", &self.service, &[].into());
        let own = table.ok_or_else(unknown).and_then(|found| OwnKeys::of(&found.table, &self.service, &self.environment));
        let own = own.map_err(|name| {
            if name.is_ambiguous {
                problems::invalid(vec![InputError::general(name.in_words())])
            } else {
                problems::NOT_FOUND.because(name.in_words())
            }
        })?;
        if own.names.is_empty() {
            let files = Vec::from_iter(own.inherited).join(", ");
            let why = format!(
                "{} has no value of its own; it inherits from {files}, whose rollback also changes other environments",
                self.in_words()
            );
            return Err(problems::NOT_FOUND.because(why));
        }

        let mut files = Vec::new();
        for path in own.names.keys() {
            let keys: Vec<KnownKey> = known.iter().filter(|key| key.path == *path).cloned().collect();
            files.push(read::history(store, &keys, read::HISTORY_MAX).await.map_err(problems::store)?);
        }
        Ok((files, own))
    }

    async fn keys_of_branch(&self, store: &Store, branches: &Branches) -> Result<Vec<KnownKey>, StoreError> {
        let target = spellings::target(store, &self.target).await?;
        let Some(home) = targets::home(store, &target).await? else { return Ok(Vec::new()) };
        let mut known = read::keys(store).await?;
        known.retain(|key| branches.of(&key.partition_key) == branches.of(&home));
        Ok(known)
    }
}
