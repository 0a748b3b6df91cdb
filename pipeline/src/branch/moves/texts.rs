//! Reads the texts of files that may have moved, and keeps only their outlines.

use std::collections::BTreeSet;

use model::decide::values::moves::{Member, Outline, Outlines, Pair, is_same_service, lines_beside_entries, members_of};
use model::state::MoveEvidence;
use places::Places;
use shared::read::moves::FileMove;
use shared::read::partitions::Partition;
use shared::transactions::values::record_moves::NewMove;

use super::replaced::temporary_suffix;
use crate::contents::{each_text, file_ids, texts};
use crate::forge::{At, ForgeResult, ProjectRef};
use crate::relay::Relay;

/// A path, and the id of its content.
pub(super) type File = (String, String);

pub(super) struct Texts<'t> {
    relay: &'t Relay,
    project: &'t ProjectRef,
    places: Vec<Places>,
    /// Those who have an access by the texts that were read so far.
    members: BTreeSet<Member>,
    pub outlines: Outlines,
}

impl<'t> Texts<'t> {
    pub fn new(relay: &'t Relay, project: &'t ProjectRef, partitions: &[Partition]) -> Self {
        let places = partitions.iter().map(|partition| partition.settings.places()).collect();
        Self { relay, project, places, members: BTreeSet::new(), outlines: Outlines::new() }
    }

    /// Reads each content once. A file that is no text gets no outline.
    pub async fn read(&mut self, commit: &str, mut files: Vec<File>) -> ForgeResult<()> {
        let Self { relay, project, places, members: known, outlines } = self;
        let mut seen = BTreeSet::new();
        files.retain(|(_, id)| !outlines.contains_key(id) && seen.insert(id.clone()));

        each_text(project.at(&*relay.forge, commit), &files, |number, text| {
            let (path, id) = &files[number];
            if let Ok(text) = text {
                let members = members_of(places, path, &text, known);
                known.extend(members.iter().cloned());
                outlines.insert(id.clone(), Outline::of(path, &text, members));
            }
        })
        .await
    }

    /// Whether two contents that were read are those of different files. `None`: one of them is no text.
    pub fn are_other_files(&self, old_id: &str, new_id: &str) -> Option<bool> {
        Some(self.outlines.get(old_id)?.is_other_than(self.outlines.get(new_id)?))
    }

    /// These moves have kept the content, which `commit` has at the new paths. Returns those that only this content speaks for,
    /// if it has no entry and no version.
    pub async fn unproven<'m>(&self, commit: &str, moves: &'m mut [NewMove]) -> ForgeResult<Vec<&'m mut NewMove>> {
        let proves_move = |pair: &Pair, text: &str| {
            [&pair.from, &pair.to].into_iter().any(|path| outline(&self.places, path, text).has_entries_or_versions())
        };
        // The path of an own file is its entry.
        let needs_text = |row: &&mut NewMove| !is_same_service(&row.pair.from, &row.pair.to) && !proves_move(&row.pair, "");
        let mut open: Vec<&mut NewMove> = moves.iter_mut().filter(needs_text).collect();

        let files: Vec<File> = open.iter().map(|row| (row.pair.to.clone(), row.blob_id.clone())).collect();
        let mut proven = BTreeSet::new();
        each_text(self.project.at(&*self.relay.forge, commit), &files, |number, text| {
            if text.is_ok_and(|text| proves_move(&open[number].pair, &text)) {
                proven.insert(files[number].0.clone());
            }
        })
        .await?;

        open.retain(|row| !proven.contains(&row.pair.to));
        Ok(open)
    }
}

fn outline(places: &[Places], path: &str, text: &str) -> Outline {
    Outline::of(path, text, members_of(places, path, text, &BTreeSet::new()))
}

/// Whether the new text of a path is for another image, another chart or mostly other persons. So another file may have arrived there.
pub(crate) fn is_other_file(places: &[Places], path: &str, old: &str, new: &str) -> bool {
    outline(places, path, old).is_other_than(&outline(places, path, new))
}

/// Whether the file at the old path of a move is the moved one again. It may also be another file, or there may be none.
///
/// # Errors
/// The forge did not answer.
pub async fn has_returned(head: At<'_>, places: &[Places], moved: &FileMove) -> ForgeResult<bool> {
    let ids = file_ids(head, &[&moved.from]).await?;
    let Some(id) = ids.get(&moved.from) else { return Ok(false) };
    if *id == moved.blob_id {
        return Ok(true);
    }

    let before = outline(places, &moved.from, &moved_text(head, moved).await?);
    let now = outline(places, &moved.from, &text(head, (moved.from.clone(), id.clone())).await?);
    Ok(before.evidence(&now, &moved.from, &moved.from).is_some() && !before.is_other_than(&now))
}

/// Whether the move has changed more of its file than the entries.
pub(crate) async fn has_changed_more_than_entries(at: At<'_>, places: &[Places], moved: &FileMove) -> ForgeResult<bool> {
    if moved.evidence == MoveEvidence::SameContent {
        return Ok(false);
    }
    let before = At { commit: &moved.before_sha, ..at };
    let old_file = file_ids(before, &[&moved.from]).await?.pop_first();
    let Some(old_file) = old_file.filter(|(_, id)| *id != moved.blob_id) else { return Ok(false) };

    let old = lines_beside_entries(places, &moved.from, &text(before, old_file).await?);
    let new = lines_beside_entries(places, &moved.to, &moved_text(at, moved).await?);
    Ok(old != new)
}

/// The text of a file just after its move. No commit has a file at a temporary path.
pub(super) async fn moved_text(at: At<'_>, moved: &FileMove) -> ForgeResult<String> {
    let is_temporary = moved.to.contains(&temporary_suffix(&moved.commit_sha));
    let (commit, path) = if is_temporary { (&moved.before_sha, &moved.from) } else { (&moved.commit_sha, &moved.to) };
    text(At { commit, ..at }, (path.clone(), moved.blob_id.clone())).await
}

/// Empty if the file is no text.
pub(super) async fn text(at: At<'_>, file: File) -> ForgeResult<String> {
    Ok(texts(at, &[file]).await?.pop().and_then(Result::ok).unwrap_or_default())
}
