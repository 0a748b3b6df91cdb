//! Lists the entries of a folder at a commit, a hundred per call.

use serde::Deserialize;

use super::branches::missing;
use super::client::Client;
use super::route::{of_project, with_query};
use crate::forge::{Depth, FolderEntry, ForgeError, Kind, ProjectRef};

/// GitLab's largest page, and the most pages that are read of one folder.
const A_PAGE: &str = "100";
const PAGES_MAX: usize = 1_000;

pub(super) async fn list(
    client: &Client,
    project: &ProjectRef,
    commit: &str,
    folder: &str,
    depth: Depth,
) -> Result<Vec<FolderEntry>, ForgeError> {
    let base = of_project(project, "repository/tree");
    let recursive = if depth == Depth::All { "true" } else { "false" };
    let query = [("ref", commit), ("path", folder), ("recursive", recursive), ("per_page", A_PAGE), ("pagination", "keyset")];
    let mut route = with_query(&base, &query);
    let mut entries = Vec::new();
    let pages_max = if let Depth::Calls(most) = depth { most } else { PAGES_MAX };
    for _ in 0..pages_max {
        let reply = client.get("list a folder", &route).await?;
        let page: Vec<Entry> = match reply.status {
            200 => reply.parse()?,
            404 if reply.misses_project() => return Err(missing(&reply, project, "files")),
            // The commit was just read, so it exists, and the folder does not.
            404 => return Ok(Vec::new()),
            _ => return Err(reply.unexpected()),
        };
        entries.extend(page.into_iter().map(|entry| FolderEntry { kind: Kind::of_mode(&entry.mode), path: entry.path, blob_id: entry.id }));
        let Some(next) = reply.next_page else { return Ok(entries) };
        route = format!("{base}?{next}");
    }
    if matches!(depth, Depth::Calls(_)) {
        return Ok(entries);
    }
    Err(ForgeError::Refused {
        detail: format!("the folder {folder:?} has more than {} entries, which are too many to read", entries.len()),
    })
}

#[derive(Deserialize)]
struct Entry {
    id: String,
    path: String,
    mode: String,
}
