//! Names the file that a rejected change probably meant. With `create`, a misspelled path would give a merge that deploys nothing.

use edits::{Advice, Cause};
use model::decide::misspelled::MissingName;
use model::decide::render::{BaseFiles, Expelled, Members};
use model::paths::is_allowed;

use crate::contents::file_ids;
use crate::forge::{At, Depth, ForgeResult};

/// Most rejections of a round that get a search. Each search costs a listing and a look-up on the forge.
const SEARCHES_MAX: usize = 4;

/// Calls the forge only for the changes that are rejected because their file does not exist.
pub(super) async fn add_meant_files(head: At<'_>, allowed: &[String], base: &BaseFiles, members: &Members, expelled: &mut [Expelled]) {
    let no_file = Cause::NoFile.to_string();
    let mut searches = 0;
    for rejected in expelled {
        let Some(place) = rejected.reason.strip_suffix(no_file.as_str()) else { continue };
        let Some(path) = refused_path(members, rejected) else { continue };
        if searches == SEARCHES_MAX {
            return;
        }
        searches += 1;

        // The rejection is right without the hint, so a failed call must not stop the round.
        let Ok(Some(meant)) = meant_file(head, allowed, base, path).await else { continue };
        rejected.reason =
            format!("{place}the file does not exist. Did you mean {meant}? Correct the path; {} only for a new file", Advice::Create);
    }
}

/// The file with which the reason begins. `None` for an access, because its caller may not have chosen the path.
fn refused_path<'m>(members: &'m Members, rejected: &Expelled) -> Option<&'m str> {
    let (_, change) = members.iter().find(|(operation, change)| *operation == rejected.operation && change.sets_values())?;
    change.edits().iter().map(|file| file.path.as_str()).find(|path| rejected.reason.starts_with(&format!("{path}: ")))
}

async fn meant_file(head: At<'_>, allowed: &[String], base: &BaseFiles, path: &str) -> ForgeResult<Option<String>> {
    let Some(missing) = MissingName::of(path, |start| base.contains_key(start)) else { return Ok(None) };
    let entries = head.forge.list_folder(head.project, head.commit, missing.folder(), Depth::Calls(1)).await?;
    let names: Vec<String> = entries.iter().filter_map(|entry| entry.path.rsplit('/').next()).map(str::to_owned).collect();

    let Some(meant) = missing.corrected(&names) else { return Ok(None) };
    if !is_allowed(&meant, allowed) {
        return Ok(None);
    }
    let paths = [meant];
    Ok(file_ids(head, &paths).await?.into_keys().next())
}
