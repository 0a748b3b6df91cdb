//! Reads files and folders.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::repository::Repository;
use crate::forge::git::blob_id_of;
use crate::forge::{Depth, EDITED_BYTES_MAX, ExistingFile, FolderEntry, ForgeResult, Kind, PathQuery};

/// Most files and bytes in one call. GitHub ends a call after 10 s, and new trees are reported to fail from about twice this size.
pub(super) const CHUNK_FILES: usize = 100;
const CHUNK_BYTES: usize = 1024 * 1024;
const ENTRY_FIELDS: &str = "oid mode size";

#[derive(Clone, Deserialize)]
pub(super) struct Entry {
    oid: String,
    mode: u32,
    size: usize,
}

#[derive(Deserialize)]
struct Tree {
    tree: Vec<Listed>,
    truncated: bool,
}

#[derive(Deserialize)]
struct Listed {
    path: String,
    mode: String,
    sha: String,
}

#[derive(Deserialize)]
struct Blob {
    /// Base64, in lines.
    content: String,
}

impl Entry {
    /// In octal digits, as Git writes it.
    pub fn mode(&self) -> String {
        format!("{:06o}", self.mode)
    }

    fn kind(&self) -> Kind {
        Kind::of_mode(&self.mode())
    }
}

/// Splits files into the groups of one call each.
pub(super) fn chunks<T>(files: Vec<T>, bytes_of: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let mut all = Vec::<Vec<T>>::new();
    let mut bytes = 0;
    for file in files {
        let size = bytes_of(&file);
        bytes += size;
        match all.last_mut().filter(|chunk| chunk.len() < CHUNK_FILES && bytes <= CHUNK_BYTES) {
            Some(chunk) => chunk.push(file),
            None => {
                bytes = size;
                all.push(vec![file]);
            }
        }
    }
    all
}

impl Repository<'_> {
    /// Reads these fields of each path that exists, in one call.
    async fn at_paths<T: DeserializeOwned>(&self, commit: &str, paths: &[&str], fields: &str) -> ForgeResult<BTreeMap<String, T>> {
        let mut variables = json!({ "commit": commit });
        let mut declared = String::new();
        let mut selected = String::new();
        for (at, path) in paths.iter().enumerate() {
            variables[format!("p{at}")] = json!(path);
            declared += &format!(", $p{at}: String!");
            selected += &format!("p{at}: file(path: $p{at}) {{ {fields} }} ");
        }
        let query = format!(
            "query Files($owner: String!, $name: String!, $commit: GitObjectID!{declared}) {{ repository(owner: $owner, name: $name) {{ \
             object(oid: $commit) {{ ... on Commit {{ {selected}}} }} }} }}"
        );
        let found: Option<BTreeMap<String, Option<T>>> =
            self.query("look up files", &query, variables).await?.absent_at(3).take("/repository/object")?;
        let mut found = found.filter(|found| found.len() == paths.len()).ok_or_else(|| self.lacks(&format!("commit {commit}")))?;
        Ok(paths.iter().enumerate().filter_map(|(at, path)| Some(((*path).to_owned(), found.remove(&format!("p{at}"))??))).collect())
    }

    pub async fn entries(&self, commit: &str, paths: &[&str]) -> ForgeResult<BTreeMap<String, Entry>> {
        if paths.len() <= CHUNK_FILES {
            return self.few_entries(commit, paths).await;
        }

        let mut found = BTreeMap::new();
        for some in paths.chunks(CHUNK_FILES) {
            found.extend(self.at_paths::<Entry>(commit, some, ENTRY_FIELDS).await?);
        }
        Ok(found)
    }

    /// Asks only for the paths that this process does not know at this commit.
    async fn few_entries(&self, commit: &str, paths: &[&str]) -> ForgeResult<BTreeMap<String, Entry>> {
        let key_of = |path: &str| format!("{} {commit} {path}", self.settings.database_id);
        let mut found = BTreeMap::new();
        let mut unknown = Vec::new();
        for &path in paths {
            match self.github.entries.get(&key_of(path)) {
                Some(entry) => found.extend(entry.map(|entry| (path.to_owned(), entry))),
                None => unknown.push(path),
            }
        }
        if unknown.is_empty() {
            return Ok(found);
        }

        let read = self.at_paths::<Entry>(commit, &unknown, ENTRY_FIELDS).await?;
        for path in unknown {
            self.github.entries.put(key_of(path), path.len(), read.get(path).cloned());
        }
        found.extend(read);
        Ok(found)
    }

    /// By path, in one call. GraphQL cuts a long text, converts its encoding, and gives none for a binary file.
    pub async fn texts(&self, commit: &str, paths: &[&str]) -> ForgeResult<BTreeMap<String, String>> {
        let found = self.at_paths::<Value>(commit, paths, "object { ... on Blob { text } }").await?;
        Ok(found.into_iter().filter_map(|(path, file)| Some((path, file["object"]["text"].as_str()?.to_owned()))).collect())
    }

    /// A file that is larger than any file of ours gets no hash.
    pub async fn files(&self, commit: &str, queries: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        let paths: Vec<&str> = queries.iter().map(|query| query.path.as_str()).collect();
        let entries = self.entries(commit, &paths).await?;
        let hashed: BTreeSet<&str> = queries.iter().filter(|query| query.hash).map(|query| query.path.as_str()).collect();
        let is_read = |path: &&str| entries.get(*path).is_some_and(|entry| entry.kind() == Kind::File && entry.size <= EDITED_BYTES_MAX);
        let groups = chunks(hashed.into_iter().filter(is_read).collect(), |path: &&str| entries[*path].size);
        let mut hashes = BTreeMap::new();
        for some in groups {
            let mut texts = self.texts(commit, &some).await?;
            for path in some {
                let id = &entries[path].oid;
                let content = match texts.remove(path).filter(|text| blob_id_of(text.as_bytes()) == *id) {
                    Some(text) => Some(text.into_bytes()),
                    None => self.blob(id).await?,
                };
                hashes.extend(content.map(|content| (path.to_owned(), hex::encode(Sha256::digest(content)))));
            }
        }
        let file = |(path, entry): (String, Entry)| {
            let file = ExistingFile { kind: entry.kind(), blob_id: entry.oid, sha256: hashes.remove(&path) };
            (path, file)
        };
        Ok(entries.into_iter().map(file).collect())
    }

    /// `None`: it is larger than any file of ours.
    pub async fn blob(&self, id: &str) -> ForgeResult<Option<Vec<u8>>> {
        let route = format!("git/blobs/{id}");
        let Some(reply) = self.try_call("read a file", Method::GET, &route, None).await? else { return Ok(None) };
        let text = self.parsed::<Blob>(&reply, &route)?.content.replace('\n', "");
        let content = STANDARD.decode(text).map_err(|_| self.lacks(&format!("the content of blob {id}")))?;
        Ok(Some(content).filter(|content| content.len() <= EDITED_BYTES_MAX))
    }

    pub async fn list_folder(&self, commit: &str, folder: &str, depth: Depth) -> ForgeResult<Vec<FolderEntry>> {
        let mut unread = match folder.trim_end_matches('/') {
            "" => vec![(String::new(), commit.to_owned())],
            folder => {
                let entry = self.entries(commit, &[folder]).await?.remove(folder).filter(|entry| entry.kind() == Kind::Folder);
                entry.map(|entry| (format!("{folder}/"), entry.oid)).into_iter().collect()
            }
        };
        let mut found = Vec::new();
        while let Some((prefix, id)) = unread.pop() {
            if depth == Depth::All
                && let Some(all) = self.tree(&prefix, &format!("git/trees/{id}?recursive=1")).await?
            {
                found.extend(all);
                continue;
            }
            let own = self.tree(&prefix, &format!("git/trees/{id}")).await?;
            let own = own.ok_or_else(|| self.lacks(&format!("all entries of the large folder {prefix}")))?;
            let subfolders = own.iter().filter(|entry| depth == Depth::All && entry.kind == Kind::Folder);
            unread.extend(subfolders.map(|entry| (format!("{}/", entry.path), entry.blob_id.clone())));
            found.extend(own);
        }
        Ok(found)
    }

    /// `None`: the list is too long for one answer. It has no pages.
    async fn tree(&self, prefix: &str, route: &str) -> ForgeResult<Option<Vec<FolderEntry>>> {
        let Some(reply) = self.try_call("list a folder", Method::GET, route, None).await? else { return Ok(None) };
        let Tree { tree, truncated } = self.parsed(&reply, route)?;
        let entry = |one: Listed| FolderEntry::new(format!("{prefix}{}", one.path), &one.mode, one.sha);
        Ok((!truncated).then(|| tree.into_iter().map(entry).collect()))
    }
}
