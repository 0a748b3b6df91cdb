//! Finds the commits that have changed some files. It halves ranges of commits, and compares the ids of the contents.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::render::{BaseFile, BaseFiles, Kind};

use crate::branch::line::{Line, Step, parts};
use crate::contents::{exist, read_texts};
use crate::forge::{Forge, ForgeResult, PathQuery, ProjectRef};

/// After so many halvings for one file, each of its older ranges counts as one commit without an author.
const HALVINGS_MAX: usize = 40;
/// The same holds if the texts in memory could grow beyond this size.
const TEXT_BYTES_MAX: usize = 32 * 1024 * 1024;

/// The numbers of two commits, and the paths that differ between them.
type ChangedRange = (usize, usize, Vec<String>);

/// Files by commit. Each is asked for once.
pub(super) struct Contents<'c> {
    forge: &'c dyn Forge,
    project: &'c ProjectRef,
    asked: BTreeSet<(String, String)>,
    files: BTreeMap<String, BaseFiles>,
}

impl<'c> Contents<'c> {
    pub fn new(forge: &'c dyn Forge, project: &'c ProjectRef) -> Self {
        Self { forge, project, asked: BTreeSet::new(), files: BTreeMap::new() }
    }

    /// Takes the id of a file from a list of the forge. `None`: the commit has no such file.
    pub fn know(&mut self, commit: &str, path: &str, blob_id: Option<&String>) {
        if self.asked.insert((commit.to_owned(), path.to_owned())) {
            let file = blob_id.map(|id| (path.to_owned(), BaseFile { kind: Kind::File, blob_id: id.clone(), sha256: None, text: None }));
            self.files.entry(commit.to_owned()).or_default().extend(file);
        }
    }

    /// Whether a commit is known to lack the file.
    pub fn was_absent(&self, path: &str) -> bool {
        self.asked.iter().any(|(commit, asked)| asked == path && self.blob(commit, path).is_none())
    }

    pub fn text(&self, commit: &str, path: &str) -> Option<&str> {
        self.files.get(commit)?.get(path)?.text.as_ref()?.as_deref().ok()
    }

    /// The commit must have been read.
    pub fn at(&self, commit: &str) -> &BaseFiles {
        &self.files[commit]
    }

    async fn read_ids(&mut self, commit: &str, paths: &[String]) -> ForgeResult<&mut BaseFiles> {
        let mut queries: Vec<PathQuery> = paths.iter().map(|path| PathQuery { path: path.clone(), hash: false }).collect();
        queries.retain(|query| !self.asked.contains(&(commit.to_owned(), query.path.clone())));
        let found = exist(self.project.at(self.forge, commit), &queries).await?;
        self.asked.extend(queries.into_iter().map(|query| (commit.to_owned(), query.path)));

        let files = self.files.entry(commit.to_owned()).or_default();
        files.extend(found);
        Ok(files)
    }

    pub async fn read_texts(&mut self, commit: &str, paths: &[String]) -> ForgeResult<()> {
        let at = self.project.at(self.forge, commit);
        let wanted: BTreeSet<String> = paths.iter().cloned().collect();
        let mut files = std::mem::take(self.read_ids(commit, paths).await?);
        for (path, file) in files.iter_mut().filter(|(path, file)| file.text.is_none() && wanted.contains(*path)) {
            let equal = self.files.values().filter_map(|others| others.get(path)).filter(|other| other.blob_id == file.blob_id);
            file.text = equal.filter_map(|other| other.text.as_ref()).next().cloned();
        }
        let read = read_texts(at, &mut files, &wanted).await;
        self.files.insert(commit.to_owned(), files);
        read
    }

    fn blob(&self, commit: &str, path: &str) -> Option<&String> {
        self.at(commit).get(path).map(|file| &file.blob_id)
    }

    /// The steps within the ranges, the oldest first. It reads the texts before and after each.
    ///
    /// The newest range comes first. If the texts get too large, a range stays whole, or there are no steps, and the caller only compares
    /// the head.
    pub async fn steps(&mut self, line: &Line<'_>, ranges: Vec<(usize, usize)>, paths: Vec<String>) -> ForgeResult<Vec<Step>> {
        let mut open = Vec::new();
        for (number, (before, after)) in ranges.into_iter().rev().enumerate() {
            if number > 0 && !self.has_room_for(0) {
                return Ok(Vec::new());
            }
            let changed = self.read_ends(line.id(before), line.id(after), &paths).await?;
            open.push((before, after, changed));
        }
        open.reverse();

        let mut halvings = BTreeMap::<String, usize>::new();
        let mut steps = Vec::new();
        while let Some((before, after, changed)) = open.pop() {
            let may_halve = before + 1 < after && self.has_room_for(self.bytes_of(line.id(after), &changed));
            let mut searched = Vec::new();
            for path in changed {
                let count = halvings.entry(path.clone()).or_default();
                if may_halve && *count < HALVINGS_MAX {
                    *count += 1;
                    searched.push(path);
                } else {
                    steps.push(Step { path, before, after });
                }
            }
            if !searched.is_empty() {
                open.extend(self.halve(line, before, after, &searched).await?);
            }
        }
        steps.reverse();
        Ok(steps)
    }

    async fn halve(&mut self, line: &Line<'_>, before: usize, after: usize, paths: &[String]) -> ForgeResult<Vec<ChangedRange>> {
        let mut halves = Vec::new();
        for (start, end) in parts(before, after, 1) {
            halves.push((start, end, self.read_ends(line.id(start), line.id(end), paths).await?));
        }
        Ok(halves)
    }

    /// Returns the paths that differ between the two commits, and reads their texts.
    async fn read_ends(&mut self, before: &str, after: &str, paths: &[String]) -> ForgeResult<Vec<String>> {
        self.read_ids(before, paths).await?;
        self.read_ids(after, paths).await?;
        let changed: Vec<String> = paths.iter().filter(|path| self.blob(before, path) != self.blob(after, path)).cloned().collect();

        self.read_texts(before, &changed).await?;
        self.read_texts(after, &changed).await?;
        Ok(changed)
    }

    fn has_room_for(&self, more_bytes: usize) -> bool {
        let texts = self.files.values().flat_map(BaseFiles::values).filter_map(|file| file.text.as_ref()?.as_ref().ok());
        let bytes: usize = texts.map(String::len).sum();
        bytes + more_bytes <= TEXT_BYTES_MAX
    }

    fn bytes_of(&self, commit: &str, paths: &[String]) -> usize {
        paths.iter().filter_map(|path| self.text(commit, path)).map(str::len).sum()
    }
}
