//! GitHub can show a write late. Here the delay is a number of calls, so no test depends on time.

use std::collections::BTreeMap;

use anyhow::Result;

use super::server::{Call, StatusAndBody, not_found, refused};
use super::world::World;

/// The writes that calls do not see yet.
#[derive(Default)]
pub(super) struct Unseen {
    /// So many more calls miss the newest pull request.
    pub pull_misses: usize,
    /// The answers to the next reads of each deleted branch.
    branches: BTreeMap<String, Vec<StatusAndBody>>,
}

impl World {
    /// `None`: the call with this name sees the present state.
    pub(super) async fn outdated_answer(&mut self, call: &Call, name: &str) -> Result<Option<StatusAndBody>> {
        if self.lag_calls == 0 {
            return Ok(None);
        }

        if let Some(branch) = name.strip_prefix("DELETE git/refs/heads/") {
            let before = self.reference(200, branch).await?;
            self.unseen.branches.entry(branch.to_owned()).or_insert(vec![before; self.lag_calls]);
        }
        if let Some(branch) = name.strip_prefix("GET git/ref/heads/") {
            return Ok(self.unseen.branches.get_mut(branch).and_then(Vec::pop));
        }

        if self.unseen.pull_misses == 0 {
            return Ok(None);
        }
        let answer = if name.ends_with("/labels") {
            not_found()
        } else if name.ends_with("/requested_reviewers") {
            refused(422, "Could not resolve to a node with the global id of 'PR_1'.")
        } else if matches!(name, "query Pull" | "query Pulls") {
            let newest = self.pulls.pop();
            let without = self.graphql(call).await;
            self.pulls.extend(newest);
            (200, without?)
        } else {
            return Ok(None);
        };
        self.unseen.pull_misses -= 1;
        Ok(Some(answer))
    }
}
