//! Judges a head that Muster did not make by its content, and lets the forge bring an outdated branch up to date.

use std::collections::BTreeMap;

use model::batch_step::BatchStep;
use model::decide::claim::render::{Members, RenderedFile, render_with_places};
use model::decide::settle::fit::is_untouched;
use model::decide::settle::settlement::Head;
use model::message::restrictions::Restrictions;
use model::paths::is_generated;
use model::request::blob_id;
use shared::StoreError;
use shared::read::claim::changes::add_names_to_grants;
use shared::read::settle::batch::{self, Batch};
use shared::read::{marks, siblings};
use shared::store::Store;
use shared::transactions::settle::accept_head::AcceptHead;
use shared::transactions::settle::note_progress::NoteProgress;

use super::Step;
use super::look::{Observed, report};
use crate::contents::base;
use crate::difference::{self, Differing};
use crate::forge::{At, Commit, ForgeResult, Kind, MrFacts, PathQuery, Update};
use crate::relay::{CommitText, EffectError, Relay, project_of};

/// After this time in the step `UpdatingBranch`, the update has failed.
const UPDATE_S: i64 = 120;
/// Most files that a message names.
const NAMED_MAX: usize = 10;
/// For a head that differs only in files that the batch writes.
const FORMATTER_ADVICE: &str = ". Muster compares the files of a batch byte for byte, so other quotes or spaces count too. If a formatter \
                                made this commit, let it skip the branches below muster/, and then requeue the batch";

pub(super) struct Compared {
    pub head: Head,
    /// The newest commit of the target branch that the head contains.
    pub start_sha: Option<String>,
    /// What is wrong with the head, for a person.
    pub said: Option<String>,
}

/// The head must differ from the target branch by exactly the edits of the batch, made on the head's own base.
pub(super) async fn compare(relay: &Relay, batch: &Batch, head_sha: &str) -> Result<Compared, EffectError> {
    let project = project_of(batch);
    let compared_sha = batch.head_sha.as_deref().unwrap_or_default();
    // Muster's own updates can lead here. A new batch has none of these commits.
    let Some(start_sha) = relay.forge.merge_base(&project, head_sha, compared_sha).await? else {
        let said = format!("Muster cannot compare the head {head_sha}: it has too many commits or merges, or no single base");
        return Ok(Compared { head: Head::Outdated, start_sha: None, said: Some(said) });
    };
    let start = project.at(&*relay.forge, &start_sha);
    let places = batch.layout.places();
    let mut members = batch::contents(&relay.store, batch.id).await?;
    add_names_to_grants(&relay.store, &mut members).await?;
    Box::pin(crate::rollback::prepare_again(relay, &batch.partition, &project, &mut members)).await?;
    let files = base(start, &places, &members).await?;
    let rendered = render_with_places(&places, &members, &files, &[String::new()], &batch.secrets);
    let differing = difference::between(start, At { commit: head_sha, ..start }).await?;
    let mut wrong: Vec<&str> = rendered.files.iter().filter(|file| !has_file(&differing, file)).map(|file| file.path.as_str()).collect();
    let old_start = batch.start_sha.as_deref().unwrap_or(&start_sha);
    let kept = kept_pointers(At { commit: old_start, ..start }, At { commit: compared_sha, ..start }, &differing, &wrong).await?;
    wrong.retain(|path| !kept.contains(path));
    let is_rendered = |path: &str| rendered.files.iter().any(|file| file.path == path);
    let is_edited = |path: &str| is_rendered(path) || members.iter().any(|(_, change)| change.writes().paths().contains(&path));
    let held = held_files(&relay.store, batch).await?;
    let is_protected = |path: &str| is_edited(path) || held.iter().any(|one| one == path);
    wrong.extend(
        differing
            .keys()
            .map(String::as_str)
            .filter(|path| !is_rendered(path) && (is_protected(path) || !is_generated(path, &batch.generated_paths))),
    );

    let has_moved = old_start != start_sha;
    // If the target branch has changed a file of the batch, a merge by Git can give another text than the edits.
    let may_conflict = has_moved && wrong.iter().all(|path| is_edited(path));
    let head = if wrong.is_empty() && rendered.expelled.is_empty() {
        let is_touched =
            has_moved && !is_untouched(&places, &members, &base(At { commit: old_start, ..start }, &places, &members).await?, &files);
        if is_touched || has_moved && !keeps_order(relay, batch, &start_sha, &members).await? { Head::Outdated } else { Head::SameEdits }
    } else if may_conflict && all_differ(At { commit: old_start, ..start }, start, &wrong).await? {
        Head::Outdated
    } else {
        Head::OtherEdits
    };
    let advice = if wrong.iter().all(|path| is_rendered(path)) { FORMATTER_ADVICE } else { "" };
    let said = (head == Head::OtherEdits).then(|| named(head_sha, &wrong) + advice);
    Ok(Compared { head, start_sha: Some(start_sha), said })
}

/// Whether this commit adds exactly the files of the batch to the target branch, with Muster's message. The batch may have ended.
pub(crate) async fn is_as_rendered(relay: &Relay, batch: &Batch, commit: &Commit) -> Result<bool, EffectError> {
    let (Some(start_sha), [parent]) = (&batch.start_sha, &commit.parents[..]) else { return Ok(false) };
    let project = project_of(batch);
    // Gitea makes the commit on the newest head of the target branch.
    if parent != start_sha && !relay.forge.is_on_target(&project, parent).await? {
        return Ok(false);
    }

    let start = project.at(&*relay.forge, start_sha);
    let places = batch.layout.places();
    let mut members = batch::kept_contents(&relay.store, batch.id).await?;
    Box::pin(crate::rollback::prepare_again(relay, &batch.partition, &project, &mut members)).await?;
    let files = base(start, &places, &members).await?;
    let written = render_with_places(&places, &members, &files, &[String::new()], &batch.secrets).files;

    let text = CommitText::of(&relay.store, batch, &members, &files, &written).await?;
    // A hold may have been released since the commit was made.
    let [own, found] = [&text.message, &commit.message].map(|message| Restrictions::other_lines(message).flat_map(str::split_whitespace));
    if !own.eq(found) {
        return Ok(false);
    }

    let differing = difference::between(At { commit: parent, ..start }, At { commit: &commit.id, ..start }).await?;
    Ok(differing.len() == written.len() && written.iter().all(|file| has_file(&differing, file)))
}

/// The files of the branch that have a hold. A bot must not change them, also if they are below a generated path.
async fn held_files(store: &Store, batch: &Batch) -> Result<Vec<String>, StoreError> {
    let partitions = siblings::keys(store, &batch.partition).await?;
    let holds = marks::holds(store).await?.into_iter().filter(|hold| partitions.contains(&hold.partition_key));
    Ok(holds.map(|hold| hold.path).collect())
}

fn has_file(differing: &BTreeMap<String, Differing>, file: &RenderedFile) -> bool {
    let Some(Differing { before, after }) = differing.get(&file.path) else { return false };
    match (&file.content, after) {
        (None, None) => true,
        (Some(content), Some(after)) => {
            let is_executable = before.as_ref().is_some_and(|before| before.is_executable);
            after.kind == Kind::File && after.blob_id == blob_id(content) && after.is_executable == is_executable
        }
        _ => false,
    }
}

/// Git LFS stores a pointer in place of the rendered text. These paths have the same blobs before and after as in the compared head.
async fn kept_pointers<'p>(
    old_start: At<'_>,
    compared: At<'_>,
    differing: &BTreeMap<String, Differing>,
    paths: &[&'p str],
) -> ForgeResult<Vec<&'p str>> {
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let earlier = difference::between(old_start, compared).await?;
    Ok(paths.iter().copied().filter(|path| differing.get(*path).is_some_and(|now| earlier.get(*path) == Some(now))).collect())
}

async fn all_differ(one: At<'_>, other: At<'_>, paths: &[&str]) -> ForgeResult<bool> {
    if paths.is_empty() {
        return Ok(true);
    }
    let queries: Vec<PathQuery> = paths.iter().map(|path| PathQuery { path: (*path).to_owned(), hash: false }).collect();
    let before = one.forge.existing_paths(one.project, one.commit, &queries).await?;
    let after = other.forge.existing_paths(other.project, other.commit, &queries).await?;
    Ok(paths.iter().all(|path| before.get(*path) != after.get(*path)))
}

/// Whether the rules of order let all members land as they are on the new base. So a hotfix in that base stays.
async fn keeps_order(relay: &Relay, batch: &Batch, start_sha: &str, members: &Members) -> Result<bool, EffectError> {
    let mut judged = members.clone();
    let is_overdue = batch.state().overdue.is_some();
    let ordered = Box::pin(relay.check_order(Some(batch.id), &project_of(batch), start_sha, &mut judged, is_overdue)).await?;
    Ok(ordered.refused.is_empty() && judged == *members)
}

fn named(head_sha: &str, paths: &[&str]) -> String {
    let more = if paths.len() > NAMED_MAX { format!(" and {} more", paths.len() - NAMED_MAX) } else { String::new() };
    format!("the head {head_sha} has changes that Muster did not make in {}{more}", paths[..paths.len().min(NAMED_MAX)].join(", "))
}

pub(super) async fn accept(store: &Store, batch: &Batch, observed: &Observed, start_sha: Option<String>) -> Result<Step, StoreError> {
    let head_sha = observed.facts.as_ref().and_then(|facts| facts.head_sha.clone());
    let (Some(old_head_sha), Some(head_sha), Some(start_sha)) = (batch.head_sha.clone(), head_sha, start_sha) else {
        return Ok(Step::Wait(None));
    };
    let _ = store.run(&AcceptHead { batch: batch.id, old_head_sha, head_sha, start_sha }).await?;
    Ok(Step::Flipped(None))
}

/// Orders the update once, and then waits for the new head. If the forge cannot update the branch, the batch is made again.
pub(super) async fn update(relay: &Relay, batch: &Batch, observed: &Observed) -> Result<Step, StoreError> {
    let Some(MrFacts { iid, head_sha: Some(head_sha), .. }) = &observed.facts else { return Ok(Step::Wait(None)) };
    let update = match batch.step {
        BatchStep::UpdatingBranch if batch.step_age_s < UPDATE_S => return Ok(Step::Wait(Some(BatchStep::UpdatingBranch))),
        BatchStep::UpdatingBranch => Ok(Update::Refused { reason: "there is no new head after two minutes".to_owned() }),
        _ => relay.forge.update_branch(&project_of(batch), *iid, head_sha).await,
    };
    match update {
        Ok(Update::Started) => {
            let _ = relay.store.run(&NoteProgress { batch: batch.id, step: BatchStep::UpdatingBranch }).await?;
            relay.outbound.remind(batch.project_id, &batch.branch()).await;
        }
        Ok(Update::Refused { reason }) => {
            relay.make_again(batch, "needs_rebase", &format!(", the update of the branch failed: {reason}")).await?
        }
        Err(error) => {
            report(&error, batch);
            return Ok(Step::Wait(None));
        }
    }
    Ok(Step::Flipped(None))
}
