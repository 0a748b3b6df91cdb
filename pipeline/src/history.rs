//! Finds out whether the places of a change have got other values on the target branch, and by whose commit.

mod away;
mod batches;
mod line;
mod lists;
mod moved;
mod rewritten;
mod stored;
mod unread;

use std::collections::{BTreeMap, BTreeSet};

use edits::{Action, Edit, Refusal};
use model::decide::claim::render::Members;
use model::ids::BatchId;
use model::moment::Moment;
use model::request::{Change, blob_id};
use serde_json::{Value, json};
use shared::StoreError;
use shared::read::marks::OwnCommits;
use shared::read::moves::FileMove;
use shared::read::sweep::unread::Work;
use shared::read::values::current;
use shared::store::Store;

use self::batches::MergedBatch;
use self::line::Page;
use crate::forge::{Commit, FileDifference, Forge, ForgeError, ForgeResult, ProjectRef};
use crate::past::{Commits, Contents, Pages};
use crate::relay::Relay;

pub enum Changer {
    Commit {
        id: String,
        author: String,
        committed_at: Option<Moment>,
    },
    /// The branch was rewritten.
    Unknown,
    /// Muster cannot search all commits that may have changed the places.
    Unsearched,
}

/// The value at the place of each edit of a file.
type Entries = Vec<Result<Option<Value>, Refusal>>;

/// The target branch up to `head`. Each commit, and each content of a file, is read once.
pub struct History<'h> {
    forge: &'h dyn Forge,
    store: &'h Store,
    project: &'h ProjectRef,
    pub head: &'h str,
    /// Many attempts have not ended. So no long search begins, and the other changes can land.
    pub gives_up: bool,
    paths: Vec<String>,
    /// The edits of all changes, by file.
    edits: BTreeMap<String, Vec<Edit>>,
    /// The merges of batches, and the commits of others in which the reader of the branch has found the present values.
    known: BTreeSet<String>,
    /// The commits that Muster made.
    ours: BTreeSet<String>,
    /// The heads of batches that are not listed yet, each with the token of its batch.
    heads: BTreeMap<String, String>,
    /// The batches that have merged into this branch.
    merged: BTreeMap<BatchId, MergedBatch>,
    /// For each noted head: the first admission that has noted it. The head contains the batches that had ended by then.
    pub noted_at: BTreeMap<String, Moment>,
    /// The former heads that only the commits of Muster have followed.
    before_own_commits: BTreeSet<String>,
    /// What the reader of the branch has not done yet, the oldest first.
    unread: Vec<Work>,
    /// The commits that follow the starts in `forks`.
    commits: BTreeMap<String, Commit>,
    /// For each listed start: the commit at which the first parents of the head leave its list. `None`: the list was given up.
    forks: BTreeMap<String, Option<String>>,
    pages: Pages,
    contents: Contents<'h>,
    /// By path and blob id. So a text is parsed once for all changes.
    entries: BTreeMap<(String, String), Entries>,
    /// The result of [`Commits::former_heads`] for each start.
    lines: BTreeMap<String, Option<Vec<String>>>,
    /// By a path: the ids and dates of its newest commits.
    newest_of_path: BTreeMap<String, Page>,
    /// The forge has failed to list a path. That can take long in a large repository, so no other path is tried.
    has_failed_path: bool,
    /// By the present path of a file: its moves, the oldest first.
    moves: BTreeMap<String, Vec<FileMove>>,
    /// By a commit and the present path of a file, if the stored moves do not lead to it: the commit and the path that have it.
    located: BTreeMap<(String, String), (String, String)>,
    /// By two commits.
    differences: BTreeMap<(String, String), Vec<FileDifference>>,
}

impl<'h> History<'h> {
    pub fn new(relay: &'h Relay, project: &'h ProjectRef, head: &'h str, members: &Members, batches: Vec<OwnCommits>) -> Self {
        let heads = batches.iter().filter_map(|batch| Some((batch.head_sha.clone()?, batch.token.hex()))).collect();
        let known = batches.iter().filter_map(|batch| batch.merge_sha.clone()).collect();
        let merged = batches.iter().filter_map(|batch| Some((batch.id, MergedBatch::of(batch, project)?))).collect();
        let ours = batches.into_iter().flat_map(|batch| batch.merge_sha.into_iter().chain(batch.head_sha)).collect();
        let mut edits = BTreeMap::<String, Vec<Edit>>::new();
        for (_, change) in members.iter().filter(|(_, change)| change.sets_values()) {
            for file in change.files() {
                edits.entry(file.path.clone()).or_default();
            }
            for file in change.edits() {
                edits.entry(file.path.clone()).or_default().push(file.edit.clone());
            }
        }
        let paths = edits.keys().cloned().collect();
        Self {
            forge: &*relay.forge,
            store: &relay.store,
            project,
            head,
            gives_up: false,
            paths,
            edits,
            known,
            ours,
            heads,
            merged,
            noted_at: BTreeMap::new(),
            before_own_commits: BTreeSet::new(),
            unread: Vec::new(),
            commits: BTreeMap::new(),
            forks: BTreeMap::new(),
            pages: Pages::default(),
            contents: Contents::new(&*relay.forge, project),
            entries: BTreeMap::new(),
            lines: BTreeMap::new(),
            newest_of_path: BTreeMap::new(),
            has_failed_path: false,
            moves: BTreeMap::new(),
            located: BTreeMap::new(),
            differences: BTreeMap::new(),
        }
    }

    /// Lets [`Self::changer`] see which parent of a merge was the branch.
    pub async fn read_recorded(&mut self) -> Result<(), StoreError> {
        let rows = current::of_files(self.store, &self.edits.keys().map(String::as_str).collect()).await?;
        self.known.extend(rows.into_iter().filter_map(|row| row.commit_sha));
        Ok(())
    }

    pub async fn blob(&mut self, commit: &str, path: &str) -> ForgeResult<Option<String>> {
        let (commit, path) = self.locate(commit, path).await?;
        self.contents.read_ids(&commit, &self.paths).await?;
        Ok(self.contents.id(&commit, &path).cloned())
    }

    async fn read_text(&mut self, commit: &str, path: &str) -> ForgeResult<()> {
        let (commit, path) = self.locate(commit, path).await?;
        self.contents.read_texts(&commit, &[path]).await
    }

    /// The values that the places of the change have in this file at a commit. `None`: they cannot be read.
    async fn values(&mut self, commit: &str, path: &str, change: &Change) -> ForgeResult<Option<Vec<Option<Value>>>> {
        let Some(blob) = self.blob(commit, path).await? else { return Ok(Some(Vec::new())) };
        if change.files().iter().any(|file| file.path == path) {
            return Ok(Some(vec![Some(json!(blob))]));
        }
        self.read_text(commit, path).await?;
        let (Some(text), Some(all)) = (self.contents.text_of(&blob), self.edits.get(path)) else { return Ok(None) };
        let entries = self.entries.entry((path.to_owned(), blob)).or_insert_with(|| edits::entries_at(path, text, &Vec::from_iter(all)));
        let own = all.iter().zip(entries).filter(|(edit, _)| change.edits().iter().any(|file| file.edit == **edit && file.path == path));
        Ok(own.map(|(_, value)| value.clone().ok()).collect())
    }

    /// What the change would replace in this file at a commit. `None`: the file already has its values.
    async fn replaced(&mut self, commit: &str, path: &str, change: &Change) -> ForgeResult<Option<Value>> {
        let blob = self.blob(commit, path).await?;
        if let Some(file) = change.files().iter().find(|file| file.path == path) {
            return Ok((file.content.as_deref().map(blob_id) != blob).then(|| json!(blob)));
        }
        self.read_text(commit, path).await?;
        let text = blob.and_then(|blob| self.contents.text_of(&blob));
        let edits = change.edits().iter().filter(|file| file.path == path).map(|file| Edit { was: None, ..file.edit.clone() }).collect();
        // The edits that would undo the change contain the old values. A missing key and a missing file have no value.
        let mut undo = match edits::apply(path, text, &[edits]).outcomes.pop() {
            Some(Ok(result)) if !result.changed => return Ok(None),
            Some(Ok(result)) => result.inverse,
            _ => Vec::new(),
        };
        undo.retain(|edit| !matches!(edit.action, Action::Unset | Action::Remove { .. }));
        Ok(Some(json!(undo)))
    }

    /// Whether this file already has the values of the change at the head.
    pub async fn has_values(&mut self, path: &str, change: &Change) -> ForgeResult<bool> {
        Ok(self.replaced(self.head, path, change).await?.is_none())
    }

    /// Whether the change would replace other values at the head than at `since`. A commit that the forge has lost counts as different.
    pub async fn has_changed(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<bool> {
        let before = match self.blob(since, path).await {
            Err(ForgeError::NotFound { .. }) => return Ok(self.replaced(self.head, path, change).await?.is_some()),
            blob => blob?,
        };
        if before == self.blob(self.head, path).await? {
            return Ok(false);
        }
        let now = self.replaced(self.head, path, change).await?;
        Ok(now.is_some() && now != self.replaced(since, path, change).await?)
    }

    /// Who besides Muster has changed the places of the change in this file after `since`, also if their old values have come back.
    /// `None` also if the head has the values of the change. No file is read if all commits are Muster's.
    pub async fn changer(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<Option<Changer>> {
        // Only the list shows where a moved file is in each commit.
        if self.before_own_commits.contains(since) && self.moves.is_empty() {
            return Ok(None);
        }
        let changer = if self.list(since).await?.is_none() {
            Some(Changer::Unsearched)
        } else if let Some(line) = self.line_to(since) {
            self.changer_in_line(&line, path, change).await?
        } else {
            self.changer_after_force_push(since, path, change).await?
        };
        Ok(if changer.is_some() && self.has_values(path, change).await? { None } else { changer })
    }

    async fn changer_in_line(&mut self, line: &[String], path: &str, change: &Change) -> ForgeResult<Option<Changer>> {
        let Some(compared) = self.compared(line, path).await? else { return Ok(Some(Changer::Unsearched)) };

        let mut newer = 0;
        for older in compared {
            let is_all_ours = line[newer..older].iter().all(|id| self.ours.contains(id));
            if !is_all_ours && self.blob(&line[older], path).await? != self.blob(&line[newer], path).await? {
                let before = self.values(&line[older], path, change).await?;
                // A syntax error and its repair change no value. Nor does a move away and back.
                if older + 1 < line.len() && (before.is_none() || self.is_away(&line[older], &line[newer], path).await?) {
                    continue;
                }
                let may_differ = before.is_none() || before != self.values(&line[newer], path, change).await?;
                if may_differ && let Some(changer) = self.changer_between(&line[older], &line[newer], path, change).await? {
                    return Ok(Some(changer));
                }
            }
            newer = older;
        }
        Ok(None)
    }

    /// If the places have different values in two commits: who besides Muster has made that difference.
    async fn changer_between(&mut self, since: &str, until: &str, path: &str, change: &Change) -> ForgeResult<Option<Changer>> {
        let before = match self.replaced(since, path, change).await {
            Err(ForgeError::NotFound { .. }) => return Ok(Some(Changer::Unknown)),
            before => before?,
        };
        let mut tip = until.to_owned();
        loop {
            let now = self.replaced(&tip, path, change).await?;
            if now == before {
                return Ok(None);
            }
            // Bisects the line for a commit that has the values of the tip, while its first parent does not.
            let line: Vec<String> = Commits::of(self.commits.values()).first_parents(&tip).into_iter().map(str::to_owned).collect();
            let mut has = 0;
            let mut lacks = line.iter().position(|id| id == since).unwrap_or(line.len() - 1);
            if self.replaced(&line[lacks], path, change).await? == now {
                return Ok(Some(Changer::Unknown));
            }
            while lacks - has > 1 {
                let middle = usize::midpoint(has, lacks);
                if self.replaced(&line[middle], path, change).await? == now { has = middle } else { lacks = middle }
            }
            let Some(Commit { id, author, parents, committed_at, .. }) = self.commits.get(&line[has]).cloned() else {
                return Ok(Some(Changer::Unknown));
            };
            let is_ours = self.ours.contains(&id) || self.is_copy_of_batch([&line[lacks], &id], path, change).await?;
            tip = match parents.get(1) {
                _ if is_ours => line[lacks].clone(),
                // A merge only brought the values in.
                Some(merged) if self.commits.contains_key(merged) && self.replaced(merged, path, change).await? == now => merged.clone(),
                _ => return Ok(Some(Changer::Commit { id, author, committed_at })),
            };
        }
    }
}
