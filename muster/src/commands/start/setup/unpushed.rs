//! Finds the files that a plan relies on, and that the forge lacks. `setup` reads the checkout, but the server reads the forge.

use std::collections::BTreeSet;

use model::access_layout::Listing;

use crate::commands::base::folders::tracked;
use crate::remote::{Remote, git};

const NAMED_MAX: usize = 3;

/// Each member is a sentence that asks for a push.
pub struct Unpushed {
    pub of_all: Option<String>,
    /// Only for the files that the places read.
    pub of_places: Option<String>,
}

/// The checkout may not have fetched the branch for a long time, so the result must not stop a setup.
pub fn find(remote: &Remote, branch: &str, listing: Option<&Listing>, deploy_files: &BTreeSet<String>) -> Unpushed {
    let has_accesses = |path: &str| listing.is_some_and(|listing| listing.places.is_source(path, None));
    let mut paths = own_changes(remote, branch);

    paths.retain(|path| has_accesses(path) || deploy_files.contains(path));
    let of_all = in_words(&paths, branch);

    paths.retain(|path| has_accesses(path));
    Unpushed { of_all, of_places: in_words(&paths, branch) }
}

/// The files that this checkout has added or changed. Empty if it does not know the branch.
fn own_changes(remote: &Remote, branch: &str) -> BTreeSet<String> {
    let on_forge = remote.tracking_ref(branch);
    let Ok(shared) = git(&remote.root, &["merge-base", "HEAD", &on_forge]) else { return BTreeSet::new() };
    let since = |commit: &str| tracked(&remote.root, &["diff", "-z", "--name-only", "--no-renames", "--diff-filter=AM", commit], ".");

    // After a squash, the forge has the content of commits that it lacks.
    let mut paths = &since(&shared) & &since(&on_forge);
    paths.extend(tracked(&remote.root, &["ls-files", "-z", "--others", "--exclude-standard"], "."));
    paths
}

fn in_words(paths: &BTreeSet<String>, branch: &str) -> Option<String> {
    if paths.is_empty() {
        return None;
    }

    let mut named = paths.iter().take(NAMED_MAX).map(String::as_str).collect::<Vec<_>>().join(", ");
    if paths.len() > NAMED_MAX {
        named = format!("{named} and {} more", paths.len() - NAMED_MAX);
    }
    Some(format!("These files are not on the forge's branch {branch}, or differ there: {named}. Commit and push them."))
}
