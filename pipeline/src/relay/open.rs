//! Opens the merge request of a batch: render, commit, open, record.
//!
//! Each step is a pure function of stored data, or idempotent on the forge: a retry from the start finds the results
//! of the attempt before it.

use deploys::recording;
use model::decide::claim::render::{Expelled, Members, Rendered, RenderedFile, render_with_places};
use model::decide::claim::words::words;
use model::decide::values::secrets::SecretFiles;
use model::files::BaseFiles;
use model::ids::{ClaimToken, OperationId};
use model::message::Message;
use model::state::{FILE_UNREAD, FailCause, TARGET_MOVED};
use shared::read::partitions::partition;
use shared::read::settle::batch::{self, Batch};
use shared::read::settle::requesters::{Requested, requested};
use shared::transactions::deliveries::{Delivery, LeaseToken};
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::fail::COMMIT_TOO_SLOW;
use shared::transactions::settle::record_merge_request::{RecordMergeRequest, RecordMergeRequestOutcome};
use shared::transactions::settle::record_render::{RecordRender, RecordRenderOutcome};
use shared::transactions::settle::succeed::{ALREADY_APPLIED, Missing, Succeed};

use super::description::{Values, description, words_of_accesses};
use super::{Draft, DraftScope, EffectError, Effected, Performed, Relay, begin_fail, message, old_paths, project_of, signature};
use crate::branch::{self, Followed};
use crate::contents::base;
use crate::forge::trailer::TRAILER;
use crate::forge::{CommitAnswer, CommitPlan, FileAction, ForgeError, MergeRequestPlan, ProjectRef, Symptom};
use crate::service_layouts::ServiceLayouts;
use crate::sources::paths_of;

/// A commit of at most this many files is rarely slow because of its size, so it is tried a second time.
const SMALL_COMMIT_FILES: usize = 50;
/// If the forge still does not list the branch of a commit at this attempt, the batch is made again.
const ATTEMPTS_FOR_BRANCH: u32 = 3;
/// A forge can also answer a wrong name with a server error. So the last of these attempts goes on without that label or reviewer. They
/// are counted in cycles, because an outage may have used the first ones.
const ATTEMPTS_FOR_REVIEWERS: u32 = 4;
/// After so many attempts, a long search of commits is given up, if an earlier batch of a member has failed too.
const ATTEMPTS_FOR_SEARCH: u32 = 5;

/// The trailer by which a commit on the target branch is found as that of a batch.
pub fn trailer(token: ClaimToken) -> String {
    format!("{TRAILER}: {}", token.hex())
}

/// Result of rendering.
enum Start {
    Rendered(String, Members, BaseFiles, Rendered),
    Preempted,
    /// No member was left, or the batch fails or is gone.
    Ended,
}

impl Relay {
    pub(super) async fn open(&self, mut batch: Batch, delivery: &Delivery, token: LeaseToken) -> Effected {
        if !batch.may_proceed() {
            return Ok(Performed::Done);
        }
        let project = project_of(&batch);
        let (start_sha, members, base, rendered) = match self.rendered(&mut batch, &project, delivery.attempts).await? {
            Start::Rendered(start_sha, members, base, rendered) => (start_sha, members, base, rendered),
            Start::Ended => return Ok(Performed::Done),
            // The other runner may have died since, so this effect stays until a merge request is recorded.
            Start::Preempted => return Ok(Performed::Later { delay_s: None, why: "another process made its commit first".into() }),
        };
        Box::pin(crate::apply::expect(self, &batch, &members, &base, &rendered)).await?;
        if rendered.files.is_empty() {
            if members.iter().any(|(_, change)| !change.other_names().is_empty()) {
                Box::pin(crate::settlement::implied::record(&self.store, &batch, &rendered.expelled)).await?;
            }
            let transaction = Succeed {
                batch: batch.id,
                by: signature("render"),
                merge_sha: None,
                code: Some(ALREADY_APPLIED),
                missing: Missing { members: rendered.expelled, is_accepted: false },
                has_passed: false,
            };
            let _ = self.store.run(&transaction).await?;
            return Ok(Performed::Done);
        }
        let requested = requested(&self.store, batch.id).await?;
        let access_words = words_of_accesses(&batch.layout, &requested, &members);
        let secrets = SecretFiles::of_batch(&members, &base, &rendered.files, &batch.secrets).with_access_words(access_words);
        let changes = words(&rendered.files, &secrets);
        let usual = format!("Muster: {} for {}", message::counted(&requested), batch.partition);
        let value_changes = message::value_changes(&self.store, &requested).await?;
        let message = message::text(&batch, &requested, &value_changes, &secrets, usual);
        let commit_title = message.title();
        let plan = commit_plan(&batch, start_sha, &requested, rendered.files, message);
        let head_sha = match self.forge.ensure_commit(&project, &plan).await? {
            CommitAnswer::Committed { head_sha } => head_sha,
            // The batch was unblocked. The settlement compares the head of its merge request.
            CommitAnswer::Foreign { .. } if batch.mr_iid.is_some() => {
                self.outbound.remind(batch.project_id, &batch.branch()).await;
                return Ok(Performed::Done);
            }
            CommitAnswer::Foreign { head_sha } => {
                let message = format!("the branch {} exists, but its head is not Muster's commit: {head_sha}", plan.branch);
                // A bot can push before an interrupted attempt has stored the merge request.
                if !batch.generated_paths.is_empty() {
                    return self.give_up_commit(&batch, "conflict", message).await;
                }
                return self.block_foreign_head(&batch, &head_sha, &message).await;
            }
            CommitAnswer::TooSlow => return self.make_smaller(&batch, members.len(), plan.actions.len(), delivery).await,
            CommitAnswer::Unlisted => return self.leave_unlisted_branch(&batch, delivery).await,
            CommitAnswer::TargetMoved => {
                let message = format!("the head of {} is not {} any more", project.target_branch, plan.start_sha);
                return self.give_up_commit(&batch, TARGET_MOVED, message).await;
            }
            CommitAnswer::Refused { reason } => {
                self.blame_content(&batch, "commit_refused", &format!("the forge refused the commit: {reason}")).await?;
                return Ok(Performed::Done);
            }
        };
        // A runner that was frozen since it read the batch must not open a merge request for a settled one.
        match batch::find(&self.store, batch.id).await? {
            Some(now) if now.may_proceed() => {}
            // The branch may have been gone already, and then this runner has made it again.
            Some(now) if !now.status.is_active() => return Box::pin(self.delete_branch(now)).await,
            _ => return Ok(Performed::Done),
        }
        let layouts = ServiceLayouts::read(&self.store).await?;
        let values = Values::new(&batch.layout, &base, &secrets, layouts.of(batch.partition.as_str()));
        let description = description(&batch, &requested, &members, values, &changes, self.forge.features().description_bytes_max);
        // A template also decides the title, because a project can check it.
        let title = if batch.message_template.is_some() { commit_title } else { description.title.unwrap_or(commit_title) };
        let mut reviewers = batch.reviewers.clone();
        reviewers.extend(batch.earlier_objectors.iter().filter(|name| !batch.reviewers.contains(name)).cloned());
        let request = MergeRequestPlan {
            branch: batch.branch(),
            head_sha: head_sha.clone(),
            title,
            description: description.text,
            labels: batch.labels.clone(),
            reviewers,
            repeats_faults: !delivery.attempts.is_multiple_of(ATTEMPTS_FOR_REVIEWERS),
        };
        let opened = self.forge.ensure_merge_request(&project, &request).await?;
        let record =
            RecordMergeRequest { batch: batch.id, iid: opened.iid, url: opened.url, head_sha, delivery: (delivery.key.clone(), token) };
        match self.store.run(&record).await? {
            RecordMergeRequestOutcome::Recorded | RecordMergeRequestOutcome::AlreadyRecorded => Ok(Performed::Recorded),
            RecordMergeRequestOutcome::Preempted => self.close_if_second(&batch, record.iid).await,
            RecordMergeRequestOutcome::UnknownBatch => Ok(Performed::GiveUp { why: format!("the batch {} does not exist", batch.id) }),
        }
    }

    /// A runner that was frozen directly before its call can open a second merge request, after the first has ended. Muster merges only
    /// the stored one, but a person could merge this one. If the call fails, the sweep closes it.
    async fn close_if_second(&self, batch: &Batch, iid: u64) -> Effected {
        let stored = batch::find(&self.store, batch.id).await?.and_then(|now| now.mr_iid);
        if stored != Some(iid)
            && let Err(error) = self.forge.withdraw(&project_of(batch), iid).await
        {
            tracing::warn!(event = "forge_unreachable", batch = %batch.id, %error);
        }
        Ok(Performed::Recorded)
    }

    /// Fails a batch whose commit took too long, so that smaller batches follow. No request is blamed.
    async fn make_smaller(&self, batch: &Batch, members: usize, files: usize, delivery: &Delivery) -> Effected {
        let why = format!("{} did not make the commit in time (files: {files})", self.forge.words().name);
        if members == 1 || files == 1 || (files <= SMALL_COMMIT_FILES && delivery.attempts < 2) {
            return Ok(Performed::Later { delay_s: None, why });
        }
        self.give_up_commit(batch, COMMIT_TOO_SLOW, format!("{why}; smaller batches follow")).await
    }

    async fn leave_unlisted_branch(&self, batch: &Batch, delivery: &Delivery) -> Effected {
        let why = format!("{} has not finished the commit, and does not list the branch {}", self.forge.words().name, batch.branch());
        if delivery.attempts < ATTEMPTS_FOR_BRANCH {
            return Ok(Performed::Later { delay_s: None, why });
        }
        self.give_up_commit(batch, COMMIT_TOO_SLOW, format!("{why}; a new batch follows")).await
    }

    async fn give_up_commit(&self, batch: &Batch, code: &'static str, message: String) -> Effected {
        self.fail_unopened(batch, begin_fail(batch.id, FailCause::Infrastructure, code, message)).await
    }

    /// Fails a batch, so that the next one is made without the members that wait for the reader of the branch.
    async fn postpone(&self, batch: &Batch, awaited_work: Vec<(OperationId, u64)>) -> Effected {
        let message = "a request needs a file or a commit that Muster could not read; only that request waits".to_owned();
        let failing = begin_fail(batch.id, FailCause::Infrastructure, FILE_UNREAD, message);
        self.fail_unopened(batch, BeginFail { awaited_work, ..failing }).await
    }

    async fn fail_unopened(&self, batch: &Batch, transaction: BeginFail) -> Effected {
        let _ = self.store.run(&transaction).await?;
        // The batch has no merge request, so no webhook starts its settlement.
        self.outbound.remind(batch.project_id, &batch.branch()).await;
        Ok(Performed::Done)
    }

    /// Renders the batch on its start commit, which is stored first. It also updates the secret patterns of the batch.
    async fn rendered(&self, batch: &mut Batch, project: &ProjectRef, attempts: u32) -> Result<Start, EffectError> {
        let mut members = batch::contents(&self.store, batch.id).await?;
        let places = batch.layout.places();
        let (start_sha, base) = match &batch.start_sha {
            Some(start_sha) => {
                Box::pin(crate::rollback::prepare_again(self, &batch.partition, project, &mut members)).await?;
                (start_sha.clone(), base(project.at(&*self.forge, start_sha), &places, &members).await?)
            }
            None => {
                let head = match branch::follow_members(self, project, &places, &members).await? {
                    Followed::Head(head) => head,
                    Followed::Awaited(work) => {
                        self.postpone(batch, work).await?;
                        return Ok(Start::Ended);
                    }
                };
                if let Some(now) = partition(&self.store, &batch.partition).await? {
                    batch.secrets = now.settings.secrets;
                }
                if let Some(code) = branch::stopping_code(&self.store, &batch.partition).await? {
                    self.give_up_commit(batch, code, format!("{code}: `muster doctor` lists them")).await?;
                    return Ok(Start::Ended);
                }
                if batch::has_renamed_member(&self.store, batch.id).await? {
                    self.give_up_commit(batch, TARGET_MOVED, "a commit has moved the file of a request".into()).await?;
                    return Ok(Start::Ended);
                }
                let scope = DraftScope {
                    batch: Some(batch.id),
                    partition: &batch.partition,
                    project,
                    places: &places,
                    allowed_prefixes: &batch.allowed_prefixes,
                    secrets: &batch.secrets,
                    gives_up: batch.state().infra_attempts > 0 && attempts > ATTEMPTS_FOR_SEARCH,
                };
                let claimed = members.len();
                let drafted = Box::pin(self.draft(&scope, &head, &mut members)).await;
                if let Err(EffectError::Forge(ForgeError::Unreachable { symptom: Symptom::OutOfTime, .. })) = &drafted {
                    let files = paths_of(&places, &Vec::from_iter(members.iter().map(|(_, change)| change))).len();
                    // The third attempt is the first one that has kept answers. A batch of few files goes on with them.
                    if attempts > 2 && members.len() > 1 && files > SMALL_COMMIT_FILES {
                        let why = format!("Muster could not check {files} files in time; smaller batches follow");
                        self.give_up_commit(batch, COMMIT_TOO_SLOW, why).await?;
                        return Ok(Start::Ended);
                    }
                }
                if let Err(EffectError::Forge(ForgeError::Unreachable { .. } | ForgeError::Unexpected { .. })) = &drafted {
                    let work = branch::await_failing_files(self, project, &head, &places, &members).await?;
                    if !work.is_empty() {
                        self.postpone(batch, work).await?;
                        return Ok(Start::Ended);
                    }
                }
                let Draft { base, rendered: first, skipping } = drafted?;
                if members.len() < claimed {
                    self.give_up_commit(batch, TARGET_MOVED, "a commit has moved the file of a request to another partition".into())
                        .await?;
                    return Ok(Start::Ended);
                }
                if old_paths::share_a_place(&members) {
                    self.give_up_commit(batch, TARGET_MOVED, "two requests set one key of a moved file, so they take turns".into()).await?;
                    return Ok(Start::Ended);
                }
                let values =
                    Box::pin(self.without_repeats(&batch.partition, recording::of_batch(&places, &members, &base, &first, &batch.secrets)))
                        .await?;
                let values = Box::pin(self.with_inner_keys(&batch.partition, &places, &first, values, &batch.secrets)).await?;
                let Rendered { expelled, idle, learnt, .. } = first;
                let transaction = RecordRender {
                    batch: batch.id,
                    by: signature("render"),
                    start_sha: head.clone(),
                    expelled,
                    idle,
                    learnt,
                    skipping,
                    values,
                };
                let outcome = self.store.run(&transaction).await?;
                if matches!(outcome, RecordRenderOutcome::Recorded { .. } | RecordRenderOutcome::Emptied) {
                    report_expelled_revokes(&members, &transaction.expelled);
                }
                match outcome {
                    RecordRenderOutcome::Recorded { .. } => {}
                    RecordRenderOutcome::Preempted => return Ok(Start::Preempted),
                    // Another value may wait behind these members, or return. If this start is lost, the schedule starts the next round.
                    RecordRenderOutcome::Emptied if members.iter().any(|(_, change)| change.sets_values()) => {
                        let _ = self.outbound.start_round(&batch.partition).await;
                        return Ok(Start::Ended);
                    }
                    RecordRenderOutcome::Emptied | RecordRenderOutcome::UnknownBatch => return Ok(Start::Ended),
                }
                members.retain(|(operation, _)| transaction.expelled.iter().all(|gone| gone.operation != *operation));
                (head, base)
            }
        };
        // The remaining members were rendered when the start was stored, so later changes of the prefixes do not matter.
        let rendered = render_with_places(&places, &members, &base, &[String::new()], &batch.secrets);
        Ok(Start::Rendered(start_sha, members, base, rendered))
    }
}

/// The access of such a revoke stays, so an operator must know.
fn report_expelled_revokes(members: &Members, expelled: &[Expelled]) {
    for Expelled { operation, code, .. } in expelled {
        let wish = members.iter().find(|(member, _)| member == operation).and_then(|(_, change)| change.wish());
        if wish.is_some_and(|wish| wish.attributes.is_none()) {
            tracing::error!(event = "alarm", alarm = "access_not_revoked", %operation, code);
        }
    }
}

/// The commit's message consists of the text of the partition, the requests with their requesters and approvers, and the trailers.
fn commit_plan(batch: &Batch, start_sha: String, requested: &[Requested], files: Vec<RenderedFile>, mut text: Message) -> CommitPlan {
    text.add(&message::requests(requested));
    let message = text.ended_by(&trailer(batch.token)) + "\n";
    let actions = files.into_iter().map(action).collect();
    CommitPlan { branch: batch.branch(), start_sha, message, token_hex: batch.token.hex(), actions }
}

fn action(file: RenderedFile) -> FileAction {
    match (file.content, file.exists) {
        (Some(content), false) => FileAction::Create { path: file.path, content },
        (Some(content), true) => FileAction::Update { path: file.path, content },
        (None, _) => FileAction::Delete { path: file.path },
    }
}
