//! Files at commits. The forge is asked once for each id, and once for each text.

use std::collections::BTreeMap;

use model::files::{BaseFile, BaseFiles, Kind};

use crate::contents::{Text, at_paths, texts};
use crate::forge::{Forge, ForgeResult, ProjectRef};

pub struct Contents<'c> {
    forge: &'c dyn Forge,
    project: &'c ProjectRef,
    /// By commit and path, without their texts. `None`: the commit has nothing there.
    files: BTreeMap<String, BTreeMap<String, Option<BaseFile>>>,
    /// By blob id.
    texts: BTreeMap<String, Text>,
}

impl<'c> Contents<'c> {
    pub fn new(forge: &'c dyn Forge, project: &'c ProjectRef) -> Self {
        Self { forge, project, files: BTreeMap::new(), texts: BTreeMap::new() }
    }

    /// Takes the id of a file from a list of the forge. `None`: the commit has no such file.
    pub fn know(&mut self, commit: &str, path: &str, blob_id: Option<&String>) {
        let file = blob_id.map(|id| BaseFile { kind: Kind::File, blob_id: id.clone(), sha256: None, text: None });
        self.files.entry(commit.to_owned()).or_default().entry(path.to_owned()).or_insert(file);
    }

    pub async fn read_ids(&mut self, commit: &str, paths: &[String]) -> ForgeResult<()> {
        let known = self.files.entry(commit.to_owned()).or_default();
        let unknown: Vec<&String> = paths.iter().filter(|path| !known.contains_key(*path)).collect();
        let found = at_paths(self.project.at(self.forge, commit), &unknown).await?;
        known.extend(unknown.into_iter().map(|path| (path.clone(), found.get(path).cloned())));
        Ok(())
    }

    pub async fn read_texts(&mut self, commit: &str, paths: &[String]) -> ForgeResult<()> {
        self.read_ids(commit, paths).await?;

        let mut unread = Vec::new();
        for path in paths {
            let file = self.file(commit, path).filter(|file| file.kind == Kind::File && !self.texts.contains_key(&file.blob_id));
            unread.extend(file.map(|file| (path.clone(), file.blob_id.clone())));
        }
        let texts = texts(self.project.at(self.forge, commit), &unread).await?;
        self.texts.extend(unread.into_iter().map(|(_, blob_id)| blob_id).zip(texts));
        Ok(())
    }

    fn file(&self, commit: &str, path: &str) -> Option<&BaseFile> {
        self.files.get(commit)?.get(path)?.as_ref()
    }

    /// `None` also if it was not read.
    pub fn id(&self, commit: &str, path: &str) -> Option<&String> {
        self.file(commit, path).map(|file| &file.blob_id)
    }

    pub fn has(&self, commit: &str, path: &str) -> bool {
        self.file(commit, path).is_some()
    }

    pub fn text(&self, commit: &str, path: &str) -> Option<&str> {
        self.text_of(self.id(commit, path)?)
    }

    pub fn text_of(&self, blob_id: &str) -> Option<&str> {
        self.texts.get(blob_id)?.as_deref().ok()
    }

    /// One file with its text, as rendering has it.
    pub fn as_base(&self, commit: &str, path: &str) -> BaseFiles {
        let with_text = |file: &BaseFile| (path.to_owned(), BaseFile { text: self.texts.get(&file.blob_id).cloned(), ..file.clone() });
        self.file(commit, path).map(with_text).into_iter().collect()
    }

    /// The size of all texts in memory.
    pub fn bytes(&self) -> usize {
        self.texts.values().flatten().map(String::len).sum()
    }
}
