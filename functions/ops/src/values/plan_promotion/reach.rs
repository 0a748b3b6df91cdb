//! The files and keys of one branch that the caller of a promotion may read.

use std::collections::{BTreeMap, BTreeSet};

use deploys::file_names::is_kustomization;
use deploys::table::{Key, Known};
use deploys::versions::is_version;
use model::decide::admit::route::{Sibling, route};
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::ids::TargetKey;
use model::paths::is_allowed;
use model::rules::Identity;
use model::rules::rights::{About, Act, Rights};
use model::secrets::Audience;
use model::state::Action;
use pipeline::service_layouts::{self, ServiceLayouts};
use shared::StoreError;
use shared::read::partitions::{Partition, partition};
use shared::read::rules::rule_sets;
use shared::read::values::{self, Branches, KnownKey, Present};
use shared::read::{siblings, spellings, targets};
use shared::store::Store;

/// A promotion looks at this many changes of a file.
const CHANGES_MAX: u32 = 200;

/// What the database has about the readable files of the branch.
pub(in crate::values) struct Recorded {
    pub known: Known,
    /// The newest change of each key, in the order of their paths.
    pub present: Vec<Landed>,
    pub layout_blob_id: Option<String>,
    pub layout_problem: Option<String>,
}

pub(in crate::values) struct Reach<'c> {
    /// The partition of the target.
    pub home: Partition,
    /// The open partitions of the branch.
    pub partitions: Vec<Partition>,
    target: TargetKey,
    siblings: Vec<Sibling>,
    /// `None`: an operator.
    rights: Option<Rights<'c>>,
    /// By path.
    keys: BTreeMap<String, Vec<KnownKey>>,
    /// The keys of the other files.
    hidden: Vec<KnownKey>,
}

impl<'c> Reach<'c> {
    /// `None`: there is no such target.
    pub async fn of(store: &Store, caller: Option<&'c Identity>, target: &TargetKey) -> Result<Option<Self>, StoreError> {
        let target = spellings::target(store, target).await?;
        let Some(home) = targets::home(store, &target).await? else { return Ok(None) };
        let Some(home) = partition(store, &home).await? else { return Ok(None) };

        let mut partitions = siblings::others(store, &home.key).await?;
        partitions.push(home.clone());
        partitions.retain(|partition| !partition.settings.closed);

        let rights = match caller {
            Some(caller) => Some(Rights::new(caller, rule_sets(store).await?)),
            None => None,
        };
        let siblings = siblings::of_target(store, &target).await?;
        let mut reach = Self { home, partitions, target, siblings, rights, keys: BTreeMap::new(), hidden: Vec::new() };
        reach.read_keys(store).await?;
        Ok(Some(reach))
    }

    pub async fn read_keys(&mut self, store: &Store) -> Result<(), StoreError> {
        let branches = Branches::read(store).await?;
        self.keys.clear();
        for key in values::keys(store).await? {
            if branches.of(&key.partition_key) == branches.of(&self.home.key) {
                self.keys.entry(key.path.clone()).or_default().push(key);
            }
        }

        let forbidden: Vec<String> = self.keys.keys().filter(|path| self.partition_of(path).is_none()).cloned().collect();
        self.hidden = forbidden.iter().filter_map(|path| self.keys.remove(path)).flatten().collect();
        Ok(())
    }

    /// New commits can add keys and files. A move can also change the secret patterns of their partitions.
    pub async fn read_again(&mut self, store: &Store) -> Result<(), StoreError> {
        for known in &mut self.partitions {
            if let Some(now) = partition(store, &known.key).await? {
                known.settings.secrets = now.settings.secrets;
            }
        }
        self.read_keys(store).await
    }

    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Whether the caller may read a known file, or one that a commit can add.
    pub fn may_read_something(&self) -> bool {
        let Some(rights) = &self.rights else { return true };
        let may_read_in = |partition: &Partition| {
            rights.may(Act::ReadValue, &About { action: Some(Action::Change), ..About::target(partition.key.as_str(), &self.target) })
        };
        !self.is_empty() || self.partitions.iter().any(may_read_in)
    }

    /// The partition that has the file, also if the caller may not read it.
    pub fn owner_of(&self, path: &str) -> Option<&Partition> {
        self.partitions.iter().find(|partition| is_allowed(path, &partition.settings.allowed_prefixes))
    }

    /// `None`: no partition has the file, or the caller may not read it. As in `GET /values`, the target of a change of the file counts too.
    pub fn partition_of(&self, path: &str) -> Option<&Partition> {
        let owner = self.owner_of(path)?;
        let Some(rights) = &self.rights else { return Some(owner) };

        let reaches_file = route(&self.target, &self.home.key, &self.siblings, &[path]).is_ok();
        let by_target = reaches_file && rights.reads_values(&owner.key, &self.target, path);
        let by_change = self.keys.get(path).into_iter().flatten().any(|key| rights.reads_values(&owner.key, &key.target_key, path));
        (by_target || by_change).then_some(owner)
    }

    pub fn audience(&self, owner: &Partition, path: &str) -> Audience {
        self.rights.as_ref().map_or(Audience::Trusted, |rights| rights.audience(owner.key.as_str(), path))
    }

    pub async fn recorded(&self, store: &Store) -> Result<Recorded, StoreError> {
        let branches = Branches::read(store).await?;
        let keys: Vec<&KnownKey> = self.keys.values().flatten().collect();
        let present = Present::read(store, &branches, &keys).await?.on_branch(branches.of(&self.home.key));
        let mut known = Known { keys: present.iter().map(Key::of).collect(), ..Known::default() };

        let all = ServiceLayouts::read(store).await?;
        let Some(stored) = all.stored(self.home.key.as_str()) else {
            return Ok(Recorded { known, present, layout_blob_id: None, layout_problem: None });
        };
        known.layout.clone_from(&stored.layout);
        known.outlines = service_layouts::outlines(store, &stored.project, &stored.target_branch).await?;
        // A deleted file still has its keys.
        let mut versions = Present::read(store, &branches, &Vec::from_iter(&self.hidden)).await?.on_branch(branches.of(&self.home.key));
        versions.retain(|newest| matches!(newest.new, Kept::Value(_)) && is_version(&newest.path, &newest.key));
        let declared = known.outlines.extract_if(.., |path, _| self.partition_of(path).is_none()).map(|(path, _)| path);
        // Most kustomizations that the layout lacks have no version.
        let declared =
            declared.filter(|path| !is_kustomization(path) || stored.layout.as_ref().is_some_and(|layout| layout.declared(path).is_some()));
        known.hidden =
            declared.chain(versions.into_iter().map(|newest| newest.path)).filter(|path| self.owner_of(path).is_some()).collect();
        Ok(Recorded { known, present, layout_blob_id: Some(stored.blob_id.clone()), layout_problem: stored.warning() })
    }

    /// The newest changes of a file, the newest first. A key that rarely changes has at least its change of `present`.
    pub async fn history(&self, store: &Store, path: &str, present: &[Landed]) -> Result<Vec<Landed>, StoreError> {
        let Some(keys) = self.keys.get(path) else { return Ok(Vec::new()) };
        let mut history = values::history(store, keys, CHANGES_MAX).await?;
        let listed: BTreeSet<_> = history.iter().map(|change| (change.position(), change.number)).collect();
        let in_file =
            present[present.partition_point(|change| change.path.as_str() < path)..].iter().take_while(|change| change.path == path);
        let older: Vec<Landed> = in_file.filter(|change| !listed.contains(&(change.position(), change.number))).cloned().collect();
        history.extend(older);
        history.sort_by(|a, b| b.position().cmp(&a.position()));
        Ok(history)
    }
}
