//! What `setup` does with partitions that exist.

use std::collections::BTreeSet;

use adapters::forge::ProjectRef;
use api::ops::partitions::PartitionView;

use super::forge::ChosenForge;
use super::partition::refuse_if_hopeless;
use crate::client::failure::Failure;
use crate::screen::Screen;

pub fn say_that_it_stays(known: &PartitionView, screen: &Screen) {
    screen.say(&format!("The partition {} exists, and stays as it is. `muster partition set` changes it.", known.partition));
    screen.say(&format!("  It merges into {} of {}.", known.target_branch, known.project));
}

/// Checks that the token can merge into each branch of these partitions.
pub async fn check(all: Vec<PartitionView>, forge: &ChosenForge) -> Result<(), Failure> {
    let open = all.into_iter().filter(|one| one.closed_at.is_none());
    let branches: BTreeSet<_> = open.map(|one| (one.project, one.target_branch, one.required_checks)).collect();
    for (path, branch, required_checks) in branches {
        let project = ProjectRef { required_checks, ..ProjectRef::new(path, None, branch) };
        refuse_if_hopeless(&project, &forge.preflight(&project).await?)?;
    }
    Ok(())
}
