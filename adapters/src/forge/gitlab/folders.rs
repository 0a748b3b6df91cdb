//! Lists the entries of a folder at a commit, a hundred per call.

use serde::Deserialize;

use super::GitLab;
use super::branches::missing;
use super::route::{of_project, with_query};
use crate::forge::{Depth, FolderEntry, ForgeError, ForgeResult, ProjectRef};

/// GitLab's largest page, and the most pages that are read of one folder.
const A_PAGE: &str = "100";
const PAGES_MAX: usize = 1_000;

/// The entries, and the query of the next page.
pub(super) type Page = (Vec<FolderEntry>, Option<String>);

pub(super) async fn list(gitlab: &GitLab, project: &ProjectRef, commit: &str, folder: &str, depth: Depth) -> ForgeResult<Vec<FolderEntry>> {
    let base = of_project(project, "repository/tree");
    let recursive = if depth == Depth::All { "true" } else { "false" };
    let query = [("ref", commit), ("path", folder), ("recursive", recursive), ("per_page", A_PAGE), ("pagination", "keyset")];
    let mut route = with_query(&base, &query);
    let mut entries = Vec::new();
    let pages_max = if let Depth::Calls(most) = depth { most } else { PAGES_MAX };
    for _ in 0..pages_max {
        let (more, next) = page(gitlab, project, &route, entries.is_empty()).await?;
        entries.extend(more);
        let Some(next) = next else { return Ok(entries) };
        route = format!("{base}?{next}");
    }
    if matches!(depth, Depth::Calls(_)) {
        return Ok(entries);
    }
    Err(ForgeError::Refused {
        detail: format!("the folder {folder:?} has more than {} entries, which are too many to read", entries.len()),
    })
}

/// The route contains the id of a commit, so its answer never changes.
async fn page(gitlab: &GitLab, project: &ProjectRef, route: &str, is_first: bool) -> ForgeResult<Page> {
    if let Some(page) = gitlab.pages.get(route) {
        return Ok(page);
    }
    let reply = gitlab.client.get("list a folder", route).await?;
    let entries: Vec<Entry> = match reply.status {
        200 => reply.parse()?,
        404 if reply.misses_project() => return Err(missing(&reply, project, "files")),
        // The commit was just read, so it exists, and the folder does not.
        404 if is_first => Vec::new(),
        _ => return Err(reply.unexpected()),
    };
    let entry = |entry: Entry| FolderEntry::new(entry.path, &entry.mode, entry.id);
    let page: Page = (entries.into_iter().map(entry).collect(), reply.next_page);
    if page.1.is_some() {
        gitlab.pages.put(route.to_owned(), page.0.iter().map(|entry| entry.path.len() + entry.blob_id.len()).sum(), page.clone());
    }
    Ok(page)
}

#[derive(Deserialize)]
struct Entry {
    id: String,
    path: String,
    mode: String,
}
