//! Finds the commits that have changed some files. It halves ranges of commits, and compares the ids of the contents.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::render::{BaseFile, BaseFiles, Kind};

use crate::branch::line::{Line, Step, parts};
use crate::contents::{exist, read_texts};
use crate::forge::{Forge, ForgeResult, PathQuery, ProjectRef};

/// After so many halvings, a range counts as one commit without an author.
const HALVINGS_MAX: usize = 40;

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
        queries.retain(|query| self.asked.insert((commit.to_owned(), query.path.clone())));
        let found = exist(self.project.at(self.forge, commit), &queries).await?;
        let files = self.files.entry(commit.to_owned()).or_default();
        files.extend(found);
        Ok(files)
    }

    pub async fn read_texts(&mut self, commit: &str, paths: &[String]) -> ForgeResult<()> {
        let at = self.project.at(self.forge, commit);
        let wanted = paths.iter().cloned().collect();
        let mut files = std::mem::take(self.read_ids(commit, paths).await?);
        for (path, file) in files.iter_mut().filter(|(_, file)| file.text.is_none()) {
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
    pub async fn steps(&mut self, line: &Line<'_>, ranges: Vec<(usize, usize)>, paths: Vec<String>) -> ForgeResult<Vec<Step>> {
        let mut open: Vec<_> = ranges.into_iter().map(|(before, after)| (before, after, paths.clone())).collect();
        let mut halvings = 0;
        let mut steps = Vec::new();
        // The newest range comes first, so the present values get their authors.
        while let Some((before, after, mut paths)) = open.pop() {
            self.read_ids(line.id(before), &paths).await?;
            self.read_ids(line.id(after), &paths).await?;
            paths.retain(|path| self.blob(line.id(before), path) != self.blob(line.id(after), path));
            if !paths.is_empty() && before + 1 < after && halvings < HALVINGS_MAX {
                halvings += 1;
                open.extend(parts(before, after, 1).into_iter().map(|(start, end)| (start, end, paths.clone())));
                continue;
            }
            self.read_texts(line.id(before), &paths).await?;
            self.read_texts(line.id(after), &paths).await?;
            steps.extend(paths.into_iter().map(|path| Step { path, before, after }));
        }
        steps.reverse();
        Ok(steps)
    }
}
