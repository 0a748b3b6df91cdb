//! What a commit has at some paths.

use std::collections::BTreeMap;

/// The kind of object at a path.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Kind {
    #[default]
    File,
    Folder,
    /// A symbolic link.
    Link,
    Submodule,
}

impl Kind {
    /// From the entry's mode in Git, in octal digits.
    pub fn of_mode(mode: &str) -> Self {
        match mode.trim_start_matches('0') {
            "40000" => Self::Folder,
            "120000" => Self::Link,
            "160000" => Self::Submodule,
            _ => Self::File,
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::File => "a file",
            Self::Folder => "a folder",
            Self::Link => "a symbolic link",
            Self::Submodule => "a submodule",
        }
    }
}

/// A file at the start commit, or another object at its path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BaseFile {
    pub kind: Kind,
    pub blob_id: String,
    /// Known only if a member's `base` needs it, or a refusal names it.
    pub sha256: Option<String>,
    /// Known only if a member edits the file, or names a `base` that differs. An error says why the file cannot be edited.
    pub text: Option<Result<String, String>>,
}

/// Files at one commit, by path.
pub type BaseFiles = BTreeMap<String, BaseFile>;
