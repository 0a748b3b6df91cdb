//! The stored layout of the services on each branch, and the outlines of its files.

use std::collections::{BTreeMap, BTreeSet};

use deploys::inheritance::Readers;
use deploys::layout::{Chain, MISNAMED_FILE, Part, ServiceLayout, Unusable};
use deploys::outline::Outline;
use deploys::table::{Key, Known, Table};
use model::files::{BaseFiles, Kind};
use model::ids::PartitionKey;
use model::paths::SERVICES_FILE;
use shared::StoreError;
use shared::read::sweep::unread::{self, Unread, WorkKind};
use shared::read::values::layouts::{self, LayoutRow};
use shared::read::values::{self, Asked, Present};
use shared::store::Store;

/// The paths at which a branch can have its layout file. The second one is a mistake that Muster names.
pub const PATHS: [&str; 2] = [SERVICES_FILE, MISNAMED_FILE];

/// The layout file of a commit.
pub struct LayoutFile {
    pub blob_id: String,
    pub unusable: Option<Unusable>,
}

impl LayoutFile {
    /// Takes it out of the files that a commit has at [`PATHS`] and elsewhere.
    pub fn take(files: &mut BaseFiles) -> Option<Self> {
        let [file, misnamed] = PATHS.map(|path| files.remove(path));
        match (file, misnamed) {
            // A request might change the file that a link points to.
            (Some(file), _) => Some(Self { blob_id: file.blob_id, unusable: (file.kind != Kind::File).then_some(Unusable::NoFile) }),
            (None, Some(file)) => Some(Self { blob_id: file.blob_id, unusable: Some(Unusable::Misnamed) }),
            (None, None) => None,
        }
    }
}

/// What Muster has read in `muster-services.yaml`.
#[derive(Debug, Clone)]
pub struct StoredLayout {
    pub partition_key: PartitionKey,
    pub project: String,
    pub target_branch: String,
    pub blob_id: String,
    /// The last valid content. It stays in force while the file is broken.
    pub layout: Option<ServiceLayout>,
    pub problem: Option<String>,
}

impl StoredLayout {
    /// The declared services that read one of these files. `None`: none of them has an environment with several files or a chart.
    pub async fn readers(&self, store: &Store, files: &BTreeSet<&str>) -> Result<Option<Readers>, StoreError> {
        let Some(layout) = self.layout.as_ref().filter(|layout| files.iter().any(|path| layout.needs(path))) else {
            return Ok(None);
        };
        let mut outlines = outlines(store, &self.project, &self.target_branch).await?;

        let parts = layout.parts(&outlines.keys().map(String::as_str).chain(files.iter().copied()).collect());
        let is_reader = |part: &&Part| {
            part.chains.iter().any(|chain| chain.paths().count() > 1 && chain.paths().any(|path| files.contains(path.as_str())))
        };
        let chains = parts.iter().filter(is_reader).flat_map(|part| &part.chains);
        let paths: BTreeSet<String> = chains.flat_map(Chain::paths).cloned().collect();
        if paths.is_empty() {
            return Ok(None);
        }

        outlines.retain(|path, _| paths.contains(path));
        let present = Present::in_files(store, &self.partition_key, &paths.iter().map(String::as_str).collect()).await?;
        // Deploys leaves out a key that only might be a version. A rollback can set any key.
        let keys = present.iter().map(|newest| Key { is_requested: true, ..Key::of(newest) }).collect();
        Ok(Some(Readers { known: Known { layout: Some(layout.clone()), keys, outlines, ..Known::default() }, paths }))
    }

    /// As [`Self::readers`], also with the patches that the layout lacks.
    pub async fn readers_with_patches(&self, store: &Store, files: &BTreeSet<&str>) -> Result<Option<Readers>, StoreError> {
        let mut readers = self.readers(store, files).await?;
        readers.iter_mut().for_each(Readers::add_patches);
        Ok(readers)
    }

    /// The table of all files that the layout names.
    pub async fn table(&self, store: &Store) -> Result<Table, StoreError> {
        let outlines = outlines(store, &self.project, &self.target_branch).await?;
        let present = Present::in_files(store, &self.partition_key, &outlines.keys().map(String::as_str).collect()).await?;
        Ok(Table::new(Known { layout: self.layout.clone(), keys: present.iter().map(Key::of).collect(), outlines, ..Known::default() }))
    }

    /// The slips of this layout. `table` has all stored outlines.
    ///
    /// The reader stores a new layout before the outlines of its files. Until it has finished, a correct path seems to fit no file.
    pub async fn slips(&self, store: &Store, table: &Table) -> Result<Vec<String>, StoreError> {
        let slips = table.slips();
        if slips.is_empty() {
            return Ok(slips);
        }

        let is_declared = |path: &String| self.layout.as_ref().is_some_and(|layout| layout.needs(path));
        let may_add_outline = |row: &Unread| row.work.kind != WorkKind::File || row.work.paths().any(is_declared);
        if unread::of_branch(store, &self.project, &self.target_branch).await?.iter().any(may_add_outline) {
            return Ok(Vec::new());
        }

        // The reader may have finished after the table was read.
        let has_same_outlines = outlines(store, &self.project, &self.target_branch).await? == table.known.outlines;
        let now = ServiceLayouts::read(store).await?;
        let has_same_layout = now.of_branch(&self.project, &self.target_branch).is_some_and(|now| now.blob_id == self.blob_id);
        Ok(if has_same_outlines && has_same_layout { slips } else { Vec::new() })
    }

    /// A sentence for those who rely on the layout.
    pub fn warning(&self) -> Option<String> {
        let instead = if self.layout.is_some() { "uses its last valid content" } else { "guesses the services from the paths" };
        self.problem.as_ref().map(|problem| format!("{problem}. Until that is corrected, Muster {instead}."))
    }
}

/// One for each partition whose branch has the file.
#[derive(Debug, Default)]
pub struct ServiceLayouts(Vec<StoredLayout>);

impl ServiceLayouts {
    pub async fn read(store: &Store) -> Result<Self, StoreError> {
        let mut all = Vec::new();
        for LayoutRow { partition_key, project, target_branch, blob_id, layout, problem } in layouts::all(store).await? {
            all.push(StoredLayout { partition_key, project, target_branch, blob_id, layout: serde_json::from_str(&layout)?, problem });
        }
        Ok(Self(all))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &StoredLayout> {
        self.0.iter()
    }

    pub fn stored(&self, partition: &str) -> Option<&StoredLayout> {
        self.0.iter().find(|stored| stored.partition_key.as_str() == partition)
    }

    pub fn of(&self, partition: &str) -> Option<&ServiceLayout> {
        self.stored(partition)?.layout.as_ref()
    }

    pub fn of_branch(&self, project: &str, branch: &str) -> Option<&StoredLayout> {
        self.0.iter().find(|stored| stored.project == project && stored.target_branch == branch)
    }
}

/// By path.
pub async fn outlines(store: &Store, project: &str, branch: &str) -> Result<BTreeMap<String, Outline>, StoreError> {
    let mut outlines = BTreeMap::new();
    for (path, outline) in layouts::outlines(store, project, branch).await? {
        outlines.insert(path, serde_json::from_str(&outline)?);
    }
    Ok(outlines)
}

/// As [`values::of_requests`], with the service and the environment that the team has declared for each value.
pub async fn asked_values(store: &Store, ids: &BTreeSet<&str>) -> Result<BTreeMap<String, Asked>, StoreError> {
    let mut found = values::of_requests(store, ids).await?;
    if found.is_empty() {
        return Ok(found);
    }

    let layouts = ServiceLayouts::read(store).await?;
    for asked in found.values_mut() {
        let Some(layout) = layouts.of(&asked.partition_key) else { continue };
        for value in &mut asked.values {
            value.trusted.declared = layout.locate(&value.trusted.path, &value.trusted.key);
            value.wide.declared.clone_from(&value.trusted.declared);
        }
    }
    Ok(found)
}
