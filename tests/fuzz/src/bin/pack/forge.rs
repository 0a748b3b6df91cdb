//! Stand-ins for the few names that the reader takes from its crate. That crate would add the AWS SDK to the build.

#[derive(Clone, Copy, PartialEq)]
pub enum Depth {
    One,
    All,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Kind {
    File,
    Folder,
}

pub struct FolderEntry {
    pub path: String,
    pub kind: Kind,
    pub blob_id: String,
}

impl FolderEntry {
    pub fn new(path: String, mode: &str, blob_id: String) -> Self {
        Self { path, kind: if mode.starts_with('4') { Kind::Folder } else { Kind::File }, blob_id }
    }
}

pub struct FileDifference {
    pub path: String,
    pub before: Option<String>,
    pub after: Option<String>,
}

pub mod git {
    use sha1::{Digest, Sha1};

    pub fn object_id(kind: &str, content: &[u8]) -> String {
        hex::encode(Sha1::new().chain_update(format!("{kind} {}\0", content.len())).chain_update(content).finalize())
    }
}

pub mod differences {
    use std::collections::BTreeMap;

    use super::{FileDifference, FolderEntry, Kind};

    pub fn of_lists(kind: Kind, before: &[FolderEntry], after: &[FolderEntry]) -> Vec<FileDifference> {
        let mut ids = BTreeMap::<&str, [Option<String>; 2]>::new();
        for (side, list) in [before, after].into_iter().enumerate() {
            for entry in list.iter().filter(|entry| entry.kind == kind) {
                ids.entry(&entry.path).or_default()[side] = Some(entry.blob_id.clone());
            }
        }
        ids.retain(|_, [before, after]| before != after);
        ids.into_iter().map(|(path, [before, after])| FileDifference { path: path.to_owned(), before, after }).collect()
    }
}
