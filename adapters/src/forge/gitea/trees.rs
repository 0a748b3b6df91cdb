//! Reads files and folders from Git's trees.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures_util::future::{BoxFuture, try_join_all};
use model::paths::folders_above;
use serde::Deserialize;

use super::repository::Repository;
use crate::forge::git::file_content;
use crate::forge::http::encoding::encoded_path;
use crate::forge::{Depth, EDITED_BYTES_MAX, ExistingFile, FileContent, FolderEntry, ForgeResult, Kind, PathQuery};

const CALLS_AT_ONCE: usize = 4;
/// If the paths are in more subfolders of one folder, a list of all its levels may need fewer calls than a list of each subfolder.
const FEW_SUBFOLDERS: usize = 3;
/// Up to this size of a repository, in kilobytes, Gitea lists all its files quickly.
const SMALL_KB: u64 = 50_000;
const READ_FILE: &str = "read a file";

#[derive(Clone, Default, Deserialize)]
pub(super) struct Page {
    tree: Option<Vec<Entry>>,
    /// Older servers also call the last page `truncated`, so only this number shows the end.
    total_count: usize,
    #[serde(default)]
    truncated: bool,
}

/// What a page says about its list.
struct Listed {
    entries: Vec<FolderEntry>,
    /// How many pages of this size the list has.
    pages: usize,
    is_truncated: bool,
}

#[derive(Clone, Deserialize)]
struct Entry {
    path: String,
    mode: String,
    sha: String,
}

#[derive(Deserialize)]
struct Blob {
    /// Base64. The server leaves it out for a blob above its own limit.
    content: Option<String>,
}

/// A folder at one commit.
struct Tree {
    /// Empty, or the folder's path and a slash.
    prefix: String,
    id: String,
}

impl Tree {
    fn root(commit: &str) -> Self {
        Self { prefix: String::new(), id: commit.to_owned() }
    }

    fn of(entry: &FolderEntry) -> Option<Self> {
        (entry.kind == Kind::Folder).then(|| Self { prefix: format!("{}/", entry.path), id: entry.blob_id.clone() })
    }

    /// The paths that are inside this folder, relative to it.
    fn inner<'p>(&'p self, paths: &'p BTreeSet<&'p str>) -> impl Iterator<Item = &'p str> {
        paths.range(self.prefix.as_str()..).map_while(|path| path.strip_prefix(&self.prefix))
    }
}

impl Repository<'_> {
    /// The entries at these paths. In a large repository it lists only folders on the way to them. A path is absent only if its folder's list lacks it.
    pub async fn entries(&self, commit: &str, paths: &BTreeSet<&str>) -> ForgeResult<BTreeMap<String, FolderEntry>> {
        let mut found = BTreeMap::new();
        let mut unread = if paths.is_empty() { Vec::new() } else { vec![Tree::root(commit)] };
        while !unread.is_empty() {
            let trees = unread.split_off(unread.len().saturating_sub(CALLS_AT_ONCE));
            let lists: Vec<_> = trees.iter().map(|tree| self.list_towards(tree, paths)).collect();
            for (entries, depth) in try_join_all(lists).await? {
                if depth != Depth::All {
                    unread.extend(entries.iter().filter_map(Tree::of).filter(|tree| tree.inner(paths).next().is_some()));
                }
                found.extend(
                    entries.into_iter().filter(|entry| paths.contains(entry.path.as_str())).map(|entry| (entry.path.clone(), entry)),
                );
            }
        }
        Ok(found)
    }

    /// Lists one level of the folder, or all levels if that needs fewer calls to find the paths.
    async fn list_towards(&self, tree: &Tree, paths: &BTreeSet<&str>) -> ForgeResult<(Vec<FolderEntry>, Depth)> {
        let subfolders = tree.inner(paths).filter_map(|path| Some(path.split_once('/')?.0)).collect::<BTreeSet<_>>().len();
        let is_root = tree.prefix.is_empty();
        let name = &self.settings.full_name;
        let may_be_small = is_root && self.settings.size < SMALL_KB && self.gitea.large.get(name).is_none();
        if subfolders > if may_be_small { 0 } else { FEW_SUBFOLDERS } {
            let first = self.page(tree, Depth::All, 1).await?;
            let pages = first.pages;
            // Without the whole list, each folder on the way to many paths costs a call.
            let folders = || tree.inner(paths).flat_map(folders_above).collect::<BTreeSet<_>>().len();
            if pages <= subfolders || subfolders > FEW_SUBFOLDERS && pages <= folders() {
                return Ok((self.with_later_pages(tree, Depth::All, first).await?, Depth::All));
            }
            if is_root {
                self.gitea.large.put(name.clone(), 0, ());
            }
        }
        Ok((self.list_tree(tree, Depth::One).await?, Depth::One))
    }

    async fn list_tree(&self, tree: &Tree, depth: Depth) -> ForgeResult<Vec<FolderEntry>> {
        let mut first = self.page(tree, depth, 1).await?;
        if let Depth::Calls(most) = depth {
            first.pages = first.pages.min(most);
        }
        self.with_later_pages(tree, depth, first).await
    }

    /// Each page costs Gitea the time of the whole list, so the pages are read only if the trees cannot be fetched.
    async fn with_later_pages(&self, tree: &Tree, depth: Depth, first: Listed) -> ForgeResult<Vec<FolderEntry>> {
        let Listed { mut entries, pages, mut is_truncated } = first;
        if pages > 1
            && !matches!(depth, Depth::Calls(_))
            && let Ok(trees) = self.fetch_trees(&tree.id).await
            && let Some(all) = trees.list(&tree.id, &tree.prefix, depth)
        {
            return Ok(all);
        }
        for page in 2..=pages {
            let later = self.page(tree, depth, page).await?;
            entries.extend(later.entries);
            is_truncated = later.is_truncated;
        }

        // Gitea 29 cuts a list of all levels at 100,000 entries or 7 MB. Only the last page shows that.
        if is_truncated && depth == Depth::All {
            return self.list_in_parts(tree).await;
        }
        Ok(entries)
    }

    /// All levels of a folder, with one list for each of its subfolders.
    fn list_in_parts<'a>(&'a self, tree: &'a Tree) -> BoxFuture<'a, ForgeResult<Vec<FolderEntry>>> {
        Box::pin(async move {
            let mut entries = self.list_tree(tree, Depth::One).await?;
            let subfolders: Vec<Tree> = entries.iter().filter_map(Tree::of).collect();
            for subfolder in &subfolders {
                entries.extend(self.list_tree(subfolder, Depth::All).await?);
            }
            Ok(entries)
        })
    }

    async fn page(&self, tree: &Tree, depth: Depth, page: usize) -> ForgeResult<Listed> {
        let route = format!("git/trees/{}?recursive={}&per_page=1000&page={page}", tree.id, depth == Depth::All);
        let page = match self.gitea.trees.get(&self.route(&route)) {
            Some(page) => page,
            None => {
                let reply = self.get("list a folder", &route).await?;
                let page: Page = match reply.status {
                    200 => reply.parse()?,
                    400 | 404 => return Err(self.lacks(&format!("commit or tree {}", tree.id))),
                    _ => return Err(reply.unexpected()),
                };
                let bytes = page.tree.iter().flatten().map(|one| one.path.len() + one.mode.len() + one.sha.len()).sum();
                self.gitea.trees.put(self.route(&route), bytes, page.clone());
                page
            }
        };
        let entry = |one: Entry| FolderEntry::new(format!("{}{}", tree.prefix, one.path), &one.mode, one.sha);
        // Older servers fill the last page with empty entries.
        let entries: Vec<FolderEntry> = page.tree.into_iter().flatten().filter(|one| !one.path.is_empty()).map(entry).collect();
        let pages = page.total_count.div_ceil(entries.len().max(1));
        Ok(Listed { entries, pages, is_truncated: page.truncated })
    }

    pub async fn list_folder(&self, commit: &str, folder: &str, depth: Depth) -> ForgeResult<Vec<FolderEntry>> {
        let tree = match folder.trim_end_matches('/') {
            "" => Some(Tree::root(commit)),
            folder => self.entries(commit, &BTreeSet::from([folder])).await?.get(folder).and_then(Tree::of),
        };
        let Some(tree) = tree else { return Ok(Vec::new()) };
        self.list_tree(&tree, depth).await
    }

    pub async fn files(&self, commit: &str, queries: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        let paths = queries.iter().map(|query| query.path.as_str()).collect();
        let hashed: BTreeSet<&str> = queries.iter().filter(|query| query.hash).map(|query| query.path.as_str()).collect();
        let entries: Vec<FolderEntry> = self.entries(commit, &paths).await?.into_values().collect();
        let mut found = BTreeMap::new();
        for some in entries.chunks(CALLS_AT_ONCE) {
            let files: Vec<_> = some.iter().map(|entry| self.file(commit, entry, hashed.contains(entry.path.as_str()))).collect();
            found.extend(try_join_all(files).await?);
        }
        Ok(found)
    }

    async fn file(&self, commit: &str, entry: &FolderEntry, hash: bool) -> ForgeResult<(String, ExistingFile)> {
        let sha256 = match entry.kind {
            Kind::File if hash => Some(self.gitea.client.sha256_of(READ_FILE, &self.file_route("media", commit, &entry.path)).await?),
            _ => None,
        };
        Ok((entry.path.clone(), ExistingFile { kind: entry.kind, blob_id: entry.blob_id.clone(), sha256 }))
    }

    /// Reads the blob by its id. To find a file by its path, Gitea reads the whole folder each time.
    pub async fn read_file(&self, commit: &str, path: &str, blob_id: &str) -> ForgeResult<FileContent> {
        if let Some(text) = self.gitea.written.get(blob_id) {
            return Ok(FileContent::Text(text));
        }
        let body = self.gitea.client.bytes_of(READ_FILE, &self.route(&format!("git/blobs/{blob_id}")), 2 * EDITED_BYTES_MAX).await?;
        let content = body.and_then(|body| STANDARD.decode(serde_json::from_slice::<Blob>(&body).ok()?.content?).ok());
        match content.filter(|content| !content.is_empty() && content.len() <= EDITED_BYTES_MAX) {
            Some(content) => file_content(Some(content), blob_id),
            None => file_content(self.bytes("raw", commit, path).await?, blob_id),
        }
    }

    /// `None`: the file is larger than any file of ours.
    pub async fn bytes(&self, form: &str, commit: &str, path: &str) -> ForgeResult<Option<Vec<u8>>> {
        self.gitea.client.bytes_of(READ_FILE, &self.file_route(form, commit, path), EDITED_BYTES_MAX).await
    }

    /// The form `raw` gives the blob. The form `media` gives the content of a file in Git LFS instead of its pointer.
    fn file_route(&self, form: &str, commit: &str, path: &str) -> String {
        // The commit stands before the path. With the parameter `ref`, Gitea could take the path's first folder for a branch.
        self.route(&format!("{form}/{commit}/{}", encoded_path(path)))
    }
}
