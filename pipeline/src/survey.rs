//! Finds the accesses on the target branch, by the layout of a partition. It reads the branch in parts, ordered by target, so that its
//! memory and the time of one step do not grow with the repository.

mod part;
mod selection;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use model::decide::access::likeness::Likeness;
use model::ids::TargetKey;
use model::paths::is_excluded;
use model::request::{FileChange, GrantChange, Writes};
use places::{Places, Sources};

use crate::contents::{each_text, texts};
use crate::forge::{At, FolderEntry, Forge, ForgeResult, Kind, PathQuery, ProjectRef};
use crate::sources::{is_possible, list, refuse_too_many};
use part::Findings;
pub use part::{Accesses, BranchAccess, Part, Unreadable};
pub use selection::{Known, Selected, Selection};

/// A part ends with the target at which it has this many files.
const PART_FILES: usize = 500;

/// The accesses to look for.
#[derive(Debug, Clone, Copy, Default)]
pub struct Only<'o> {
    pub target: Option<&'o TargetKey>,
    /// Only the names and the probable logins of this person.
    pub person: Option<&'o Likeness>,
    /// The allowed prefixes of the partition. The parts that they exclude belong to other partitions.
    pub prefixes: &'o [String],
}

/// The files of a layout at one commit.
#[derive(Debug)]
pub struct Survey<'s> {
    pub commit: String,
    places: &'s Places,
    only: Only<'s>,
    /// The files whose path shows their target, by its folded name.
    by_target: BTreeMap<String, Vec<FolderEntry>>,
    /// What all other files contain.
    shared: Findings,
}

impl<'s> Survey<'s> {
    /// Lists the files, and reads those whose path does not show their target.
    ///
    /// # Errors
    /// The forge could not be asked, or the layout has too many such files.
    pub async fn begin(at: At<'_>, places: &'s Places, only: Only<'s>) -> ForgeResult<Self> {
        let files = files_of(at, places.sources(None)).await?;
        let mut by_target = BTreeMap::<String, Vec<FolderEntry>>::new();
        let mut others = Vec::new();
        let wanted = only.target.map(TargetKey::folded);
        for file in files.into_values().filter(|file| places.is_source(&file.path, None) && !is_excluded(&file.path, only.prefixes)) {
            match places.target_of_path(&file.path).map(|target| edits::folded(&target)) {
                Some(target) if wanted.as_ref().is_some_and(|wanted| *wanted != target) => {}
                Some(target) => by_target.entry(target).or_default().push(file),
                None => others.push(file),
            }
        }
        if places.needs_texts() {
            refuse_too_many(others.len())?;
        }
        let shared = read(at, places, only, others.iter().collect()).await?;
        Ok(Self { commit: at.commit.to_owned(), places, only, by_target, shared })
    }

    /// The folded names of all targets that a file may have. `None`: an unreadable file may have any target.
    pub fn possible_targets(&self) -> Option<impl Iterator<Item = &String>> {
        self.shared.unreadable.is_empty().then(|| self.by_target.keys().chain(&self.shared.possible_targets))
    }

    /// The next targets after the one with this folded name. `None`: from the first target.
    pub async fn part(&self, forge: &dyn Forge, project: &ProjectRef, after: Option<&str>) -> ForgeResult<Part> {
        let mut files = Vec::new();
        let mut last = None;
        let mut rest = self.by_target.range::<str, _>((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        for (target, some) in rest.by_ref() {
            files.extend(some);
            if files.len() >= PART_FILES {
                last = Some(target.clone());
                break;
            }
        }
        let files_left: usize = rest.map(|(_, some)| some.len()).sum();
        let own = read(project.at(forge, &self.commit), self.places, self.only, files).await?;
        let until = if files_left > 0 { last } else { None };
        let range = (after.map(str::to_owned), until);
        Ok(Part::of(self.places, own, &self.shared, range, files_left))
    }

    /// The targets that have a file, or a list in a shared file.
    pub(crate) fn targets(&self) -> BTreeSet<TargetKey> {
        let own = self.by_target.values().flatten().filter_map(|file| self.places.target_of_path(&file.path));
        own.chain(self.shared.targets.values().cloned()).filter_map(|name| TargetKey::parse(name).ok()).collect()
    }
}

/// The files at these paths and in these folders.
async fn files_of(at: At<'_>, sources: Sources) -> ForgeResult<BTreeMap<String, FolderEntry>> {
    let mut files: BTreeMap<String, FolderEntry> =
        list(at, &sources.folders).await?.into_iter().map(|file| (file.path.clone(), file)).collect();
    let named = sources.paths.into_iter().filter(|path| is_possible(path) && !files.contains_key(path));
    let named: Vec<PathQuery> = named.map(|path| PathQuery { path, hash: false }).collect();
    if !named.is_empty() {
        let found = at.forge.existing_paths(at.project, at.commit, &named).await?.into_iter().filter(|(_, file)| file.kind != Kind::Folder);
        files.extend(
            found.map(|(path, file)| (path.clone(), FolderEntry { path, kind: file.kind, blob_id: file.blob_id, is_executable: false })),
        );
    }
    Ok(files)
}

async fn read(at: At<'_>, places: &Places, only: Only<'_>, files: Vec<&FolderEntry>) -> ForgeResult<Findings> {
    let mut findings = Findings::default();
    let (files, links): (Vec<&FolderEntry>, Vec<&FolderEntry>) = files.into_iter().partition(|file| file.kind == Kind::File);
    for link in links {
        findings.add(places, only, link, Err(format!("it is {}, and Muster does not follow it", link.kind.name())));
    }
    if places.needs_texts() {
        let blobs: Vec<(String, String)> = files.iter().map(|file| (file.path.clone(), file.blob_id.clone())).collect();
        each_text(at, &blobs, |number, text| findings.add(places, only, files[number], text)).await?;
    } else {
        for file in files {
            findings.add(places, only, file, Ok(String::new()));
        }
    }
    Ok(findings)
}

/// The grant that describes each access, in their order; own files are read now.
pub async fn changes(at: At<'_>, accesses: &[&BranchAccess]) -> ForgeResult<Vec<Result<GrantChange, String>>> {
    let own = |found: &&BranchAccess| match found {
        BranchAccess::File { path, blob_id } => Some((path.clone(), blob_id.clone())),
        BranchAccess::Entries(_) => None,
    };
    let files: Vec<(String, String)> = accesses.iter().filter_map(own).collect();
    let mut texts = texts(at, &files).await?.into_iter();
    let change = |found: &&BranchAccess| match found {
        BranchAccess::Entries(granted) => Ok((**granted).clone()),
        BranchAccess::File { path, .. } => {
            let content = texts.next().unwrap_or_else(|| Err("the file was not read".to_owned()))?;
            Ok(GrantChange::of(Writes::of_files(vec![FileChange { path: path.clone(), content: Some(content), base: None }])))
        }
    };
    Ok(accesses.iter().map(change).collect())
}
