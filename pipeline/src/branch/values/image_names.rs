//! Reads from Git whether a commit has changed the name of an image with its tag. The history usually has only the tag.

use edits::{Edit, Step};
use model::decide::values::changed::{Landed, path_at};
use model::decide::values::{Kept, found};
use model::request::Change;
use model::request::ChangedPlace;
use shared::read::partitions::Partition;
use shared::read::values::rollbacks;
use shared::transactions::values::record_commits::RecordCommitsOutcome;
use shared::transactions::values::record_found::{FoundCommit, RecordFound};

use super::first::{has_short_name, is_same_value, transaction};
use super::{Stored, outrun};
use crate::forge::{ForgeError, ForgeResult, ProjectRef};
use crate::past::Contents;
use crate::relay::{EffectError, Relay};

/// So many of the newest commits of a tag are read.
const COMMITS_MAX: usize = 20;

/// What a planned rollback does to the names of its images.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ImageNames {
    /// Each tag returns to an image that has had it.
    Fit,
    /// The plan lacks a name. The history has it now, so a new plan is complete.
    Recorded,
    /// One commit has changed this name with its tag, and Muster cannot return it: a later commit has changed it, or it is secret.
    Unclear { key: String, commit: String },
}

/// `head` is the position of the branch. It reads only two versions of a file, unless a name differs between them.
///
/// # Errors
/// If the database or the forge does not answer, or the branch moves meanwhile.
pub async fn record(relay: &Relay, partition: &Partition, head: &str, rollback: &Change) -> Result<ImageNames, EffectError> {
    let store = &relay.store;
    let project = ProjectRef::of(&partition.settings);
    let mut versions = Versions { partition, contents: Contents::new(&*relay.forge, &project) };
    let mut result = ImageNames::Fit;

    for (file, written_in) in rollback.edits().iter().zip(rollback.written_in()) {
        let mut names = edits::name_places(&file.edit);
        if names.is_empty() {
            continue;
        }

        let path = file.path.as_str();
        let Stored { read_rows, present, .. } = Stored::read(store, partition, &[path].into()).await?;
        names.retain(|name| has_short_name(name) && !present.iter().any(|known| is_same_value(known, name)));
        let history = rollbacks::history(store, &partition.key, &[(path, written_in.key.as_str())].into()).await?;
        let tag = Tag { path, history: &history, head, earlier: written_in.earlier_commit() };

        let mut commits = Vec::new();
        for name in &names {
            let mut joint = versions.joint_changes(&tag, name).await?;
            if let Some(from) = written_in.inherited_from() {
                joint = versions.of_override(joint, &tag, name, from).await?;
            }
            match joint {
                JointChanges::Known(changes) => commits.extend(changes),
                JointChanges::Unclear { commit } => return Ok(ImageNames::Unclear { key: ChangedPlace(Some(name)).key(), commit }),
            }
        }
        if commits.is_empty() {
            continue;
        }

        match store.run(&RecordFound { read_rows, commits, ..transaction(store, partition, Some(head)).await? }).await? {
            RecordCommitsOutcome::Recorded => result = ImageNames::Recorded,
            RecordCommitsOutcome::PositionMoved | RecordCommitsOutcome::Preempted => return Err(outrun(&project)),
        }
    }
    Ok(result)
}

/// A tag that returns from its value at `head` to that in the commit `earlier`.
struct Tag<'t> {
    path: &'t str,
    /// The newest change first.
    history: &'t [Landed],
    head: &'t str,
    earlier: &'t str,
}

impl Tag<'_> {
    /// The changes that the rollback undoes.
    fn undone(&self) -> &[Landed] {
        for (number, change) in self.history.iter().enumerate() {
            if change.merge_sha.as_deref() == Some(self.earlier) {
                return &self.history[..number];
            }
            if change.old_sha.as_deref() == Some(self.earlier) {
                return &self.history[..=number];
            }
        }
        self.history
    }
}

/// The commits that have changed a name together with its tag.
enum JointChanges {
    /// The oldest first. Empty if the rollback undoes none of them.
    Known(Vec<FoundCommit>),
    Unclear {
        commit: String,
    },
}

struct Versions<'v> {
    partition: &'v Partition,
    contents: Contents<'v>,
}

impl Versions<'_> {
    async fn joint_changes(&mut self, tag: &Tag<'_>, name: &Edit) -> ForgeResult<JointChanges> {
        let mut changes = Vec::new();
        if !tag.undone().iter().any(is_by_hand) {
            return Ok(JointChanges::Known(changes));
        }

        let mut later = self.value(tag.head, tag.path, name).await?;
        let earlier = self.value(tag.earlier, path_at(tag.history, tag.path, tag.earlier), name).await?;
        if earlier == later {
            return Ok(JointChanges::Known(changes));
        }

        let by_hand: Vec<(usize, &Landed)> =
            tag.history.iter().enumerate().filter(|(_, change)| is_by_hand(change)).take(COMMITS_MAX).collect();
        for (number, change) in by_hand {
            let is_undone = number < tag.undone().len();
            if !is_undone && changes.is_empty() {
                break;
            }

            let (Some(old_sha), Some(sha)) = (&change.old_sha, &change.merge_sha) else { continue };
            let old = self.value(old_sha, path_at(tag.history, tag.path, old_sha), name).await?;
            let new = self.value(sha, path_at(tag.history, tag.path, sha), name).await?;
            if old == new || old == Kept::Unknown || new == Kept::Unknown {
                continue;
            }

            // The history of a key must lead to its present value without a gap.
            if new != later || !old.is_known() || !new.is_known() {
                if is_undone {
                    return Ok(JointChanges::Unclear { commit: sha.clone() });
                }
                break;
            }

            later = old.clone();
            changes.push(FoundCommit {
                path: tag.path.to_owned(),
                first_path: change.first_path.clone(),
                sha: sha.clone(),
                old_sha: old_sha.clone(),
                author: change.by(),
                at: Some(change.merged_at),
                keys: vec![(name.clone(), old, new)],
            });
        }
        changes.reverse();
        Ok(JointChanges::Known(changes))
    }

    /// A patch that overrides `image: shop:v1` must repeat the name, and a rollback cannot remove only that part of the text.
    /// So the tag of the file `from` can return only if that file had the same name.
    async fn of_override(&mut self, joint: JointChanges, tag: &Tag<'_>, name: &Edit, from: &str) -> ForgeResult<JointChanges> {
        let is_part = matches!(name.at.last(), Some(Step::Key(key)) if key == edits::NAME);
        let commit = match &joint {
            JointChanges::Known(changes) if is_part && !changes.is_empty() => changes[changes.len() - 1].sha.clone(),
            _ => return Ok(joint),
        };

        let inherited = self.value(tag.earlier, from, &Edit { document: None, ..name.clone() }).await?;
        let is_same = inherited == self.value(tag.head, tag.path, name).await?;
        Ok(if is_same { JointChanges::Known(Vec::new()) } else { JointChanges::Unclear { commit } })
    }

    async fn value(&mut self, commit: &str, path: &str, name: &Edit) -> ForgeResult<Kept> {
        match self.contents.read_texts(commit, &[path.to_owned()]).await {
            // After a force-push, the forge can delete the commit.
            Err(ForgeError::NotFound { .. }) => return Ok(Kept::Unknown),
            read => read?,
        }
        let Some(text) = self.contents.text(commit, path) else { return Ok(Kept::Unknown) };

        let settings = &self.partition.settings;
        Ok(found(&settings.places(), path, Some(text), &[name], &settings.secrets).pop().unwrap_or_default())
    }
}

/// A request that changes a name gives it a history.
fn is_by_hand(change: &Landed) -> bool {
    change.operation_id.is_none() && !change.changes_nothing()
}
