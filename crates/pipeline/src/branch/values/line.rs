//! Finds the commits that have changed some files. It halves ranges of commits, and compares the ids of the contents.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::render::BaseFiles;

use crate::branch::Moved;
use crate::contents::{exist, read_texts};
use crate::forge::{Commit, Forge, ForgeResult, PathQuery, ProjectRef};

/// After so many halvings, a range counts as one commit without an author.
const HALVINGS_MAX: usize = 40;

/// A chain of commits up to the head. Its start has the number 0.
pub(super) struct Line<'m> {
    start: &'m str,
    /// The oldest first.
    commits: Vec<&'m Commit>,
    own: &'m BTreeSet<String>,
}

/// A file differs between the commits with these numbers.
pub(super) struct Step {
    pub path: String,
    pub before: usize,
    pub after: usize,
}

impl<'m> Line<'m> {
    pub fn of(moved: &'m Moved<'_>) -> Self {
        if let Some(start) = moved.from
            && let Some(commits) = chain(moved, start)
        {
            return Self { start, commits, own: &moved.own };
        }
        let commits: Vec<&Commit> = moved.line().into_iter().rev().filter(|commit| !commit.parents.is_empty()).collect();
        Self { start: commits.first().map_or(moved.head, |&oldest| oldest.parents[0].as_str()), commits, own: &moved.own }
    }

    pub fn commit(&self, number: usize) -> Option<&'m Commit> {
        self.commits.get(number.checked_sub(1)?).copied()
    }

    pub fn id(&self, number: usize) -> &'m str {
        self.commit(number).map_or(self.start, |commit| commit.id.as_str())
    }

    pub fn head(&self) -> &'m str {
        self.id(self.commits.len())
    }

    /// Whether this is the last commit of the step, or a later one.
    pub fn is_from(&self, step: &Step, id: Option<&String>) -> bool {
        self.commits[step.after - 1..].iter().any(|commit| Some(&commit.id) == id)
    }

    pub fn author(&self, step: &Step) -> Option<String> {
        if step.before + 1 == step.after { self.commit(step.after).map(|commit| commit.author.clone()) } else { None }
    }

    /// The series of commits of others. A commit that has a row in the history stands alone, because the next commit may undo it.
    pub fn ranges(&self, has_row: impl Fn(&Commit) -> bool) -> Vec<(usize, usize)> {
        let mut ranges = Vec::new();
        let mut start = 0;
        for (before, commit) in self.commits.iter().enumerate() {
            if self.own.contains(&commit.id) {
                ranges.push((start, before));
                start = before + 1;
            } else if has_row(commit) {
                ranges.extend([(start, before), (before, before + 1)]);
                start = before + 1;
            }
        }
        ranges.push((start, self.commits.len()));
        ranges.retain(|(before, after)| before < after);
        ranges
    }
}

/// The commits after `start` up to the head. It prefers first parents, but after a `git pull` only a second parent leads there.
fn chain<'m>(moved: &'m Moved<'_>, start: &str) -> Option<Vec<&'m Commit>> {
    let mut unseen: BTreeMap<&str, &Commit> = moved.commits.iter().map(|commit| (commit.id.as_str(), commit)).collect();
    let mut chain = vec![unseen.remove(moved.head)?];
    while let Some(&last) = chain.last() {
        match last.parents.iter().find(|parent| *parent == start || unseen.contains_key(parent.as_str())) {
            Some(parent) if parent == start => return Some(chain.into_iter().rev().collect()),
            Some(parent) => chain.extend(unseen.remove(parent.as_str())),
            None => chain.truncate(chain.len() - 1),
        }
    }
    None
}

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
        read_texts(at, self.read_ids(commit, paths).await?, &wanted).await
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
                let middle = before.midpoint(after);
                open.extend([(before, middle, paths.clone()), (middle, after, paths)]);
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
