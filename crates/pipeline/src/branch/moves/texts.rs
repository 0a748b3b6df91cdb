//! Reads the texts of files that may have moved, and keeps only their outlines.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::moves::{Outline, Outlines};
use places::Places;
use shared::read::moves::FileMove;
use shared::read::partitions::Partition;

use super::replaced::temporary_suffix;
use crate::contents::{each_text, file_ids, texts};
use crate::forge::{At, ForgeResult, PathQuery, ProjectRef};
use crate::relay::Relay;

/// A path, and the id of its content.
pub(super) type File = (String, String);

pub(super) struct Texts<'t> {
    relay: &'t Relay,
    project: &'t ProjectRef,
    places: Vec<Places>,
    /// Those who have an access by the texts that were read so far.
    persons: BTreeSet<String>,
    pub outlines: Outlines,
    /// By the id of a content: those to whom it gives access.
    pub members: BTreeMap<String, BTreeSet<String>>,
}

impl<'t> Texts<'t> {
    pub fn new(relay: &'t Relay, project: &'t ProjectRef, partitions: &[Partition]) -> Self {
        let places = partitions.iter().map(|partition| partition.settings.layout().places().into_owned()).collect();
        Self { relay, project, places, persons: BTreeSet::new(), outlines: Outlines::new(), members: BTreeMap::new() }
    }

    /// Reads each content once. A file that is no text gets no outline.
    pub async fn read(&mut self, commit: &str, mut files: Vec<File>) -> ForgeResult<()> {
        let Self { relay, project, places, persons: known, outlines, members } = self;
        let mut seen = BTreeSet::new();
        files.retain(|(_, id)| !outlines.contains_key(id) && seen.insert(id.clone()));

        each_text(project.at(&*relay.forge, commit), &files, |number, text| {
            let (path, id) = &files[number];
            if let Ok(text) = text {
                let persons = persons_of(places, path, &text, known);
                known.extend(persons.iter().cloned());
                members.insert(id.clone(), persons.clone());
                outlines.insert(id.clone(), Outline::of(path, &text, persons));
            }
        })
        .await
    }
}

/// A typing error can make a renamed team file unreadable. It then has those of the `known` persons whom its text names.
fn persons_of(places: &[Places], path: &str, text: &str, known: &BTreeSet<String>) -> BTreeSet<String> {
    let mut persons = BTreeSet::new();
    let mut is_unreadable = false;
    for reading in places.iter().map(|places| places.read(path, text)) {
        persons.extend(reading.entries.iter().map(|entry| entry.access.subject.to_lowercase()));
        is_unreadable |= !reading.unreadable.is_empty();
    }

    if is_unreadable && persons.is_empty() {
        let words = text.split(|letter: char| !letter.is_alphanumeric() && !"@._+-".contains(letter));
        persons.extend(words.map(str::to_lowercase).filter(|word| known.contains(word)));
    }
    persons
}

fn outline(places: &[Places], path: &str, text: &str) -> Outline {
    Outline::of(path, text, persons_of(places, path, text, &BTreeSet::new()))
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
    let ids = file_ids(head, &[PathQuery { path: moved.from.clone(), hash: false }]).await?;
    let Some(id) = ids.get(&moved.from) else { return Ok(false) };
    if *id == moved.blob_id {
        return Ok(true);
    }

    let before = outline(places, &moved.from, &moved_text(head, moved).await?);
    let now = outline(places, &moved.from, &text(head, (moved.from.clone(), id.clone())).await?);
    Ok(before.evidence(&now, true).is_some() && !before.is_other_than(&now))
}

/// The text of a file just after its move. No commit has a file at a temporary path.
pub(crate) async fn moved_text(at: At<'_>, moved: &FileMove) -> ForgeResult<String> {
    let is_temporary = moved.to.contains(&temporary_suffix(&moved.commit_sha));
    let (commit, path) = if is_temporary { (&moved.before_sha, &moved.from) } else { (&moved.commit_sha, &moved.to) };
    text(At { commit, ..at }, (path.clone(), moved.blob_id.clone())).await
}

/// Empty if the file is no text.
pub(super) async fn text(at: At<'_>, file: File) -> ForgeResult<String> {
    Ok(texts(at, &[file]).await?.pop().and_then(Result::ok).unwrap_or_default())
}
