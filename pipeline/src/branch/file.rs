//! What the steps of a read learn about a file.

/// A file that commits of others have changed, added, deleted or moved. A later commit may have undone that, so a step compares the head
/// with the database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangedFile {
    pub path: String,
    /// Git's id of its content at the head. `None`: the head has no such file.
    pub blob_id: Option<String>,
    /// The same before `commit`, if that has an author.
    pub earlier_blob_id: Option<String>,
    /// The last commit of others that has changed it. Without an author: a commit that has this change.
    pub commit: String,
    /// Known if only this commit has changed it.
    pub author: Option<String>,
}
