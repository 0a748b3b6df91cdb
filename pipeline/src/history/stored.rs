//! Saves the list of commits if the reader of the branch has found only the commits of Muster.

use std::collections::BTreeMap;

use shared::StoreError;
use shared::read::sweep::branches;

use super::History;

impl History<'_> {
    /// Finds the former heads from `oldest` on that only batches have followed. It finds none if a commit after `oldest` is in doubt.
    pub async fn read_stored_commits(&mut self, oldest: &str) -> Result<(), StoreError> {
        let stored = branches::commits_after(self.store, &self.project.path, &self.project.target_branch, oldest).await?;
        // A person can merge the commits of others into the head of a batch.
        let is_ours = |id: &String, parents: &[String]| self.ours.contains(id) && (parents.len() == 1 || !self.heads.contains_key(id));
        if !stored.iter().all(|(id, parents)| is_ours(id, parents)) {
            return Ok(());
        }

        let mut parents: BTreeMap<String, Vec<String>> = stored.into_iter().collect();
        let mut tip = self.head.to_owned();
        while let Some(parent) = parents.remove(&tip).and_then(|all| all.into_iter().next()) {
            self.before_own_commits.insert(parent.clone());
            tip = parent;
        }
        Ok(())
    }
}
