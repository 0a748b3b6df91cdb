//! Finds the targets on a branch whose names belong to other partitions. A name means one target in the whole installation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use api::ops::partitions::Advice;
use api::ops::texts;
use model::ids::{PartitionKey, TargetKey};
use model::paths::is_excluded;
use model::settings::Settings;
use pipeline::relay::{EffectError, Relay};
use shared::StoreError;
use shared::read::partitions::{Partition, Position, partitions};
use shared::read::siblings::have_one_branch;
use shared::read::targets::partitions_of;
use shared::store::Store;

use crate::access::branch::{Branch, Cursor, Scope};

/// Clashes that an answer about settings names.
const SHOWN_MAX: usize = 5;
/// Time to read the branch for such an answer.
const READ_LIMIT: Duration = Duration::from_secs(15);

/// The partitions of targets, by their folded names.
pub type Owners = BTreeMap<String, PartitionKey>;

#[derive(Debug)]
pub struct Elsewhere {
    pub partition: PartitionKey,
    /// That partition does not read all of these entries, so no revoke removes them.
    pub is_clash: bool,
}

impl Elsewhere {
    pub fn in_words(&self, target: &TargetKey, own: &PartitionKey) -> String {
        let start = format!("target {target} belongs to partition {}", self.partition);
        if !self.is_clash {
            return format!("{start}, and its accesses are read by that partition's layout");
        }
        format!(
            "{start}, so no revoke removes its entries in partition {own}; give the targets of {own} their own names, with a prefix \
             such as {own}- in the \"target\" of its places"
        )
    }
}

/// `planned`: the targets that the earlier steps of a dry run would have stored.
pub async fn of_part(
    store: &Store,
    own: &Partition,
    branch: &Branch,
    planned: &Owners,
) -> Result<BTreeMap<TargetKey, Elsewhere>, StoreError> {
    let targets: BTreeSet<&TargetKey> = branch.found.accesses.keys().map(|(_, target)| target).collect();
    let stored = partitions_of(store, &Vec::from_iter(targets)).await?;
    let mut owners = planned.clone();
    owners.extend(stored.into_iter().map(|(target, partition)| (target.folded(), partition)));
    owners.retain(|_, partition| *partition != own.key);
    let mut found = BTreeMap::new();
    if owners.is_empty() {
        return Ok(found);
    }
    let all = partitions(store).await?;
    for ((_, target), access) in &branch.found.accesses {
        let Some(key) = owners.get(&target.folded()) else { continue };
        let is_read = all.iter().any(|owner| owner.key == *key && access.paths().iter().all(|path| reads(owner, own, path)));
        found.entry(target.clone()).or_insert_with(|| Elsewhere { partition: key.clone(), is_clash: false }).is_clash |= !is_read;
    }
    Ok(found)
}

/// The clashes that a partition with these settings has, also if they are not stored. `elsewhere`: the partitions on other branches.
pub async fn of_settings(
    relay: &Relay,
    key: &PartitionKey,
    settings: &Settings,
    elsewhere: &[Partition],
    stop_at: Instant,
) -> Result<Advice, StoreError> {
    let scope = Scope::of(Partition {
        key: key.clone(),
        settings: settings.clone(),
        pause: None,
        outage: None,
        smaller_batches: None,
        closed_at: None,
        created_at: String::new(),
        updated_at: String::new(),
        version: 0,
        is_removed: false,
        former_projects: Vec::new(),
        read_at_s: 0,
        position: Position::after(&[], None),
    });
    let mut found = BTreeMap::new();
    let until = stop_at.min(Instant::now() + READ_LIMIT);
    let unread = match tokio::time::timeout_at(until.into(), of_branch(relay, &scope, elsewhere, &mut found)).await {
        Ok(Err(EffectError::Store(error))) => return Err(error),
        Ok(read) => read.err().map(|error| error.to_string()),
        Err(_) => Some("there was no time to read the whole branch".to_owned()),
    };
    let mut warnings: Vec<String> = found.iter().take(SHOWN_MAX).map(|(target, other)| other.in_words(target, key)).collect();
    if found.len() > SHOWN_MAX {
        warnings.push(format!("{} targets in all belong to other partitions", found.len()));
    }
    if let Some(why) = unread {
        warnings.push(format!("other partitions may have the same targets ({why}); `muster drift --partition {key}` checks that"));
    }
    Ok(Advice { warnings, notes: Vec::new(), clashes: texts(found.keys().take(SHOWN_MAX)) })
}

async fn of_branch(
    relay: &Relay,
    scope: &Scope,
    elsewhere: &[Partition],
    found: &mut BTreeMap<TargetKey, Elsewhere>,
) -> Result<(), EffectError> {
    let mut reader = scope.reader(Cursor::default(), None);
    while let Some(branch) = reader.read(relay).await? {
        let with_entries = of_part(&relay.store, &scope.partition, &branch, &Owners::new()).await?;
        found.extend(with_entries.into_iter().filter(|(_, other)| other.is_clash));
        // An empty list hides no access yet, but a grant for it would go to the other branch.
        let with_list = Vec::from_iter(&branch.found.targets);
        for (target, partition) in partitions_of(&relay.store, &with_list).await? {
            if elsewhere.iter().any(|one| one.key == partition) {
                found.insert(target, Elsewhere { partition, is_clash: true });
            }
        }
        reader.pass(&branch);
    }
    Ok(())
}

/// Whether the owner's places have this file of the other partition.
fn reads(owner: &Partition, other: &Partition, path: &str) -> bool {
    let settings = &owner.settings;
    let is_same_branch = have_one_branch(settings, &other.settings);
    is_same_branch && !is_excluded(path, &settings.allowed_prefixes) && settings.places().is_source(path, None)
}
