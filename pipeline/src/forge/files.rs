//! Files and folders on a forge.

use model::files::Kind;

/// A path to look up at a commit. `hash` also asks for the SHA-256 of its content, which must be read for that.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PathQuery {
    pub path: String,
    pub hash: bool,
}

/// A file at a commit, or another entry at its path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExistingFile {
    pub kind: Kind,
    /// Git's object id of the blob: SHA-1 over `blob <length>\0<content>`, lower-case hex.
    pub blob_id: String,
    /// Lower-case hex SHA-256 of the content, if the query asked for it.
    pub sha256: Option<String>,
}

/// How deep a folder is listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    /// Its own entries.
    One,
    /// Its own entries, as many as this number of calls returns.
    Calls(usize),
    /// Its entries and those of its subfolders.
    All,
}

/// A file or folder in a folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FolderEntry {
    pub path: String,
    pub kind: Kind,
    /// Git's object id.
    pub blob_id: String,
    pub is_executable: bool,
}

impl FolderEntry {
    /// `mode`: the entry's mode in Git, in octal digits.
    pub fn new(path: String, mode: &str, blob_id: String) -> Self {
        Self { path, kind: Kind::of_mode(mode), blob_id, is_executable: mode == "100755" }
    }
}

/// A file that differs between two commits, with the ids of its contents. `None`: that commit has no file there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileDifference {
    pub path: String,
    pub before: Option<String>,
    pub after: Option<String>,
}

/// Largest file that is read for an edit, in bytes.
pub const EDITED_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Content of a file for an edit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FileContent {
    Text(String),
    /// Its bytes are not UTF-8.
    NotText(edits::NotText),
    /// It exceeds [`EDITED_BYTES_MAX`].
    TooLarge,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FileAction {
    Create { path: String, content: String },
    Update { path: String, content: String },
    Delete { path: String },
}

impl FileAction {
    pub fn path(&self) -> &str {
        match self {
            Self::Create { path, .. } | Self::Update { path, .. } | Self::Delete { path } => path,
        }
    }
}
