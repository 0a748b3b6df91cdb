//! Runs a command on a store.

use std::future::Future;
use std::pin::Pin;

use model::batch_step::BatchStep;
use model::decide::operate::forgotten::Forgotten;
use model::decide::settle::settlement::MERGED_OTHER_CONTENT;
use model::decide::values::Kept;
use model::decide::values::changed::ValueChange;
use model::decide::values::moves::Pair;
use model::ids::Principal;
use model::moment::{Moment, Span};
use model::proposal::Ending;
use model::request::{self, FileChange, Rename, Request, TargetFile};
use model::settings::PartitionWish;
use model::state::{FailCause, ForgeState, MoveEvidence, MoveState, OwnerVerdict, ReviewVerdict};
use serde_json::{Value, json};
use shared::read::access::reviews::Reviewed;
use shared::read::access::reviews::persons::Reviewer;
use shared::read::moves::FileMove;
use shared::read::standing::Account;
use shared::transactions::access::adopt::{Adopt, Present};
use shared::transactions::access::bind::Bind;
use shared::transactions::access::by_hand::Committed;
use shared::transactions::access::by_hand::ComparedHead;
use shared::transactions::access::drop_accesses::DropAccesses;
use shared::transactions::access::end_absent::{Absent, EndAbsent};
use shared::transactions::access::forget::rows::{ForgetRows, TablePosition};
use shared::transactions::access::forget::{EndForgetting, Forget};
use shared::transactions::access::names::{LinkNames, LinkSource, UnlinkName};
use shared::transactions::access::note_comparison::NoteComparison;
use shared::transactions::access::rename_target::{RenameTarget, Share};
use shared::transactions::access::review::{Review, Seen};
use shared::transactions::access::set_lockout::SetLockout;
use shared::transactions::admit::due_return::EndDueReturn;
use shared::transactions::admit::proposals::Decide;
use shared::transactions::admit::{Member, ReplaceWaiting, SendAgain};
use shared::transactions::command::{Change, Command as Order, Concerns};
use shared::transactions::deliveries::{DeliveryOutcome, LeaseDeliveries, LeaseToken, RecordDeliveries, Scope};
use shared::transactions::operate::commanded::{Commanded, Subject};
use shared::transactions::operate::note_outage::{NoteOutage, PipelineResult};
use shared::transactions::operate::pause::{Pause, Rounds};
use shared::transactions::operate::record_command::RecordCommand;
use shared::transactions::operate::set_partition::{RemovalStep, RemovePartition, SetPartition, SplitPartition};
use shared::transactions::operate::set_target::SetTarget;
use shared::transactions::operate::store_rules::{NoteRules, StoreRules};
use shared::transactions::settle::accept_head::AcceptHead;
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::block::Block;
use shared::transactions::settle::close_failed::CloseFailed;
use shared::transactions::settle::fail_as_ordered::FailAsOrdered;
use shared::transactions::settle::note_look::{Found, NoteLook};
use shared::transactions::settle::note_merge_attempt::{Attempt, NoteMergeAttempt};
use shared::transactions::settle::note_progress::NoteProgress;
use shared::transactions::settle::rearm::{Rearm, RepeatedEffect};
use shared::transactions::settle::reconcile_late_merge::ReconcileLateMerge;
use shared::transactions::settle::record_render::{Expelled, RecordRender};
use shared::transactions::settle::recover::{Recover, RecoverTo};
use shared::transactions::settle::unblock::Unblock;
use shared::transactions::sweep::advance_branch::AdvanceBranch;
use shared::transactions::sweep::announce_due::AnnounceDue;
use shared::transactions::sweep::announce_ends::AnnounceEnds;
use shared::transactions::sweep::announce_overdue::AnnounceOverdue;
use shared::transactions::sweep::note_branch::{BranchNote, NoteBranch};
use shared::transactions::sweep::note_forge::{ForgeCondition, NoteForge};
use shared::transactions::sweep::note_targets::NoteTargets;
use shared::transactions::sweep::note_work::{NoteWork, WorkNote};
use shared::transactions::sweep::purge::{Purge, PurgeContents, PurgeDated};
use shared::transactions::values::move_files::{Carrying, MoveFiles};
use shared::transactions::values::note_head::NoteHead;
use shared::transactions::values::record_commits::{ChangedKey, FileCommit, RecordCommits};
use shared::transactions::values::record_found::{FoundCommit, RecordFound};
use shared::transactions::values::record_layout::{FoundLayout, RecordLayout};
use shared::transactions::values::record_moves::{NewMove, RecordMoves};
use shared::transactions::values::redirect_change::RedirectChange;
use shared::transactions::values::release_hold::ReleaseHold;
use shared::transactions::values::reset_sequence::ResetSequence;
use shared::{Guarded, Store, StoreError};

use super::cast::{Cast, operation_of};
use super::{Command, IDLE, rules};
use crate::commands::{
    Admit, AdmitGroup, OPERATOR, admit, begin_fail, block, claim, fail, fail_as_ordered, grant, key, partition_key, principal,
    record_merge_request, record_render, revoke, set, subject, succeed, target, token, with_role, withdraw,
};
use crate::deadline::within;
use crate::prepared::RUNNER;
use crate::rules::{asking, deciding, ending, person, storing};

/// A running command.
pub type Running = Pin<Box<dyn Future<Output = Result<(), StoreError>> + Send>>;

impl Command {
    /// Runs the command on this state. `by` names the runner, in six letters at most. If the same runner runs the command again, it repeats
    /// the same command.
    pub fn run(self, store: Store, cast: &Cast, by: &str) -> Running {
        let batch = cast.batch;
        let own = format!("{by}{}", cast.fresh);
        let admission = |subject: &str, on: &str| admission(&own, grant(&cast.subject(subject), on));
        let ordered = |action: &'static str| Order { token: token(&own).0, ..Order::new(action, principal(OPERATOR), "a test") };
        match self {
            Self::Admit | Self::AdmitAgain => spawned(store, admission("dave", "db")),
            Self::AdmitUncounted => spawned(store, admission("dave", "uncounted")),
            Self::AdmitUnknown => spawned(store, admission("dave", &cast.subject("unknown"))),
            Self::AdmitRevoke | Self::AdmitOvertaking => spawned(store, self::admission(&own, revoke(&cast.subject("alice"), "db"))),
            Self::AdmitChange => spawned(store, self::admission(&own, with_role(&cast.subject("alice"), "db", "owner"))),
            Self::AdmitSuperseding => {
                // The change of any other runner arrives late.
                let sequence = Some(u64::from(by == RUNNER));
                let change = Request { target: target("db"), sequence, ..set(&cast.subject("carol"), &[("tag", "v2")]) };
                spawned(store, self::admission(&own, change))
            }
            Self::SendAgain => spawned(store, SendAgain { replaced: vec![cast.waiting.clone()], operation: operation_of(&own) }),
            Self::AdmitGroup => {
                let member =
                    |number: u32, subject: &str| self::admission(&format!("{own}-{number}"), grant(&cast.subject(subject), "db")).member();
                spawned(store, AdmitGroup { members: vec![member(1, "erin"), member(2, "frank")], strict_targets: false })
            }
            Self::AdmitProposing => {
                let dave = cast.subject("dave");
                let member = Member { operation: operation_of(&own), key: key(&own), ..asking(&person(&dave), grant(&dave, "db")) };
                spawned(store, AdmitGroup { members: vec![member], strict_targets: false })
            }
            Self::Approve | Self::Deny => {
                let (owner, verdict) = if self == Self::Approve { ("olga", OwnerVerdict::Approve) } else { ("otto", OwnerVerdict::Deny) };
                spawned(store, Decide { operation: operation_of(&own), ..deciding(&cast.proposal(), &cast.hash, owner, verdict) })
            }
            Self::EndProposal => spawned(store, ending(&cast.proposal(), Ending::Withdrawn)),
            Self::StoreRules => spawned(store, StoreRules { command: ordered("set_rules"), ..storing(&rules("oscar"), 2, Some(1)) }),
            Self::NoteRules => spawned(
                store,
                NoteRules {
                    partition: partition_key("default"),
                    read_version: 1,
                    stored_sha: "c".repeat(40),
                    checked_sha: None,
                    problem: None,
                },
            ),
            Self::LockOut => {
                spawned(store, SetLockout { person: subject(&cast.subject("dave")), is_locked: true, command: ordered("lock_out") })
            }
            Self::Bind => {
                let person = subject(&cast.subject("dave"));
                let account = Account::new("i", principal(&cast.subject("new")));
                spawned(store, Bind { person, account, replaces: true, command: ordered("bind") })
            }
            Self::Link => {
                let person = subject(&cast.subject("dave"));
                let names = vec![subject(&cast.subject("dave-gh"))];
                spawned(store, LinkNames { person, names, source: LinkSource::Operator, command: ordered("link") })
            }
            Self::Unlink => spawned(store, UnlinkName { name: subject(&cast.subject("erin")), command: ordered("unlink") }),
            Self::Adopt => spawned(store, adoption(&own, &cast.subject("dave"), "db")),
            Self::NoteComparison => {
                let head = ComparedHead { project: "acme/access".into(), branch: "main".into(), head: "c".repeat(40) };
                spawned(store, NoteComparison::Begun(head))
            }
            Self::EndAbsent => spawned(store, end_absent(&own, cast)),
            Self::RenameTarget => spawned(store, rename_target(cast)),
            Self::Claim => spawned(store, claim(&own)),
            Self::RecordRender | Self::RenderEmptying => {
                let expelled = Expelled { operation: cast.member.clone(), code: "base_mismatch", reason: "changed".to_owned() };
                let values = vec![ValueChange {
                    operation: cast.member.clone(),
                    path: "access/shop.yaml".to_owned(),
                    key: "tag".to_owned(),
                    place: None,
                    old: Kept::Missing,
                    new: Kept::Value("v1".into()),
                }];
                spawned(store, RecordRender { by: by.to_owned(), expelled: vec![expelled], values, ..record_render(batch) })
            }
            Self::RecordMergeRequest => spawned(store, record_merge_request(batch, cast.iid())),
            Self::Succeed | Self::SucceedChange => spawned(store, succeed(batch, by)),
            Self::BeginFail => spawned(store, BeginFail { by: by.to_owned(), ..begin_fail(batch, FailCause::Infrastructure) }),
            Self::FailRequeueing | Self::FailRejecting | Self::FailHalving => spawned(store, fail(batch, by)),
            Self::FailAsOrdered => {
                let transaction = fail_as_ordered(batch, cast.batch_version, FailCause::Rejected);
                spawned(store, FailAsOrdered { by: by.to_owned(), ..transaction })
            }
            Self::Block => spawned(store, block(batch)),
            Self::BlockFailing => spawned(store, Block { code: MERGED_OTHER_CONTENT.into(), ..block(batch) }),
            Self::Unblock => spawned(store, Unblock { batch }),
            Self::WithdrawMember => spawned(store, withdraw(&cast.member)),
            Self::WithdrawWaiting => spawned(store, withdraw(&cast.waiting)),
            Self::LateMerge => {
                spawned(store, ReconcileLateMerge { batch, by: by.to_owned(), merge_sha: "b".repeat(40), missing: Vec::new() })
            }
            Self::Recover | Self::RecoverValue | Self::RecoverRejected => spawned(store, recover(cast, RecoverTo::Waiting)),
            // Ordered by an operator, because a merge without a batch needs an operator's signature.
            Self::RecoverClosing | Self::RecoverMerging => {
                let to = if self == Self::RecoverClosing { RecoverTo::Closed } else { RecoverTo::Merged { commit: "c".repeat(40) } };
                let subject = Subject::Operation(cast.member.clone());
                spawned(store, Commanded { transaction: recover(cast, to), subject, command: ordered("recover") })
            }
            Self::CloseFailed => spawned(store, CloseFailed { operation: cast.member.clone(), actor: Principal::muster() }),
            // Leases only one effect: a lease skips rows that another transaction holds, so the result for several would vary.
            Self::LeaseDeliveries => {
                spawned(store, LeaseDeliveries { scope: Scope::Batch(batch), most: 1, token: LeaseToken(token(&own).0) })
            }
            Self::RecordDeliveries => spawned(store, RecordDeliveries { token: cast.lease(), outcomes: outcomes(cast) }),
            Self::Rearm => spawned(store, Rearm { batch, effect: RepeatedEffect::Arm }),
            Self::NoteLook => spawned(store, NoteLook { batch, found: Found::Note(Some("a review is missing".into())) }),
            Self::NoteProgress => spawned(store, NoteProgress { batch, step: BatchStep::WaitsForApproval }),
            Self::ReplaceWaiting => spawned(store, ReplaceWaiting { operations: vec![cast.member.clone()] }),
            Self::AcceptHead => {
                spawned(store, AcceptHead { batch, old_head_sha: "b".repeat(40), head_sha: "c".repeat(40), start_sha: "d".repeat(40) })
            }
            Self::BeginMerge => spawned(store, NoteMergeAttempt { batch, token: LeaseToken(token(&own).0), attempt: Attempt::Begins }),
            Self::MergeRefused => spawned(store, NoteMergeAttempt { batch, token: cast.lease(), attempt: Attempt::Refused }),
            Self::NoteHead => {
                spawned(store, NoteHead { operations: [cast.waiting.clone()].into(), head_sha: "d".repeat(40), proposed: Vec::new() })
            }
            Self::LeaseBranch => {
                spawned(store, NoteBranch { project: "acme/access".into(), branch: "main".into(), note: BranchNote::Leased })
            }
            Self::AdvanceBranch => {
                let head_sha = "d".repeat(40);
                let commits = vec![(head_sha.clone(), Vec::new())];
                spawned(
                    store,
                    AdvanceBranch { project: "acme/access".into(), branch: "main".into(), head_sha, commits, ..AdvanceBranch::default() },
                )
            }
            Self::FinishWork => {
                let note = WorkNote::Done { next: Vec::new() };
                spawned(store, NoteWork { project: "acme/access".into(), branch: "main".into(), rows: vec![(1, 1)], note })
            }
            Self::ReleaseHold => spawned(store, ReleaseHold { operation: cast.waiting.clone(), actor: principal(OPERATOR), reason: None }),
            Self::NoteForge => {
                let detail = Some("asked to wait".to_owned());
                let condition = ForgeCondition { state: ForgeState::Limited, hold_s: 60, detail, budget: None };
                spawned(store, NoteForge { forge: format!("https://{}.example/", cast.fresh), condition })
            }
            Self::RecordCommits => {
                let earlier = (batch, cast.member.to_string(), 0);
                let keys =
                    vec![ChangedKey { earlier: earlier.clone(), old_sha: None, old: Kept::Unknown, new: Kept::Unknown, is_hold: false }];
                let commits = vec![FileCommit { path: "a.yaml".into(), sha: "d".repeat(40), author: None, after: batch, keys }];
                let read_rows = [earlier].into();
                spawned(
                    store,
                    RecordCommits {
                        project: "acme/access".into(),
                        branch: "main".into(),
                        read_head: None,
                        read_rows,
                        commits,
                        seen_at: None,
                    },
                )
            }
            Self::RecordLost => spawned(store, crate::lost::lost_build(operation_of(&cast.subject("lost")), "default", "uncounted")),
            Self::RecordFound => {
                let place = serde_json::from_str(r#"{"at": ["tag"], "unset": true}"#).expect("a place");
                let keys = vec![(place, Kept::Missing, Kept::Missing)];
                let transaction = RecordFound {
                    project: "acme/access".into(),
                    branch: "main".into(),
                    read_head: None,
                    read_rows: [].into(),
                    partition: partition_key("default"),
                    target: target("default"),
                    replaced: [].into(),
                    commits: vec![FoundCommit { path: "found.yaml".into(), sha: "d".repeat(40), keys, ..FoundCommit::default() }],
                };
                spawned(store, transaction)
            }
            Self::RecordLayout => {
                let found = FoundLayout::File { blob_id: Some("f".repeat(40)), layout: None, problem: Some("it is empty".into()) };
                spawned(
                    store,
                    RecordLayout { project: "acme/access".into(), branch: "main".into(), read_head: None, read_blob_id: None, found },
                )
            }
            Self::RecordMoves => {
                let pair = Pair { from: "c.yaml".into(), to: "d.yaml".into(), evidence: MoveEvidence::TwoCommits };
                let transaction = RecordMoves {
                    project: "acme/access".into(),
                    branch: "main".into(),
                    comparison: "second".into(),
                    commit_sha: "e".repeat(40),
                    author: None,
                    moves: vec![NewMove { pair, before_sha: "c".repeat(40), blob_id: "f".into() }],
                    ended_halves: vec![2],
                };
                spawned(store, transaction)
            }
            Self::MoveFiles => {
                let moved = FileMove {
                    id: 1,
                    comparison: "first".into(),
                    from: "a.yaml".into(),
                    to: "b.yaml".into(),
                    before_sha: "c".into(),
                    commit_sha: "d".into(),
                    author: None,
                    blob_id: "e".into(),
                    evidence: MoveEvidence::SameContent,
                    state: MoveState::Sure,
                    found_at: Moment::default(),
                };
                let transaction = MoveFiles {
                    project: "acme/access".into(),
                    branch: "main".into(),
                    partition: partition_key("default"),
                    target: target("default"),
                    moves: vec![moved],
                    carrying: Carrying::All { merged: [].into(), name_taken: Vec::new() },
                };
                spawned(store, transaction)
            }
            Self::RedirectChange => {
                let alice = cast.subject("alice");
                let paths = [(format!("access/apps/{alice}.yaml"), format!("access/moved/{alice}.yaml"))].into();
                let mut change = set(&alice, &[("tag", "v1")]).change.expect("a change");
                change.move_files(&paths);
                spawned(
                    store,
                    RedirectChange { batch, operation: cast.member.clone(), paths, change, head_sha: "d".repeat(40), next_partition: None },
                )
            }
            Self::ResetSequence => {
                let path = format!("access/apps/{}.yaml", cast.subject("carol"));
                let command = ordered("reset_sequence");
                spawned(
                    store,
                    ResetSequence {
                        partition: partition_key("default"),
                        path,
                        moves: Vec::new(),
                        document: None,
                        keys: Vec::new(),
                        command,
                    },
                )
            }
            Self::BeginOutage | Self::EndOutage => {
                let pipeline =
                    if self == Self::EndOutage { PipelineResult::Passed } else { PipelineResult::Failed { url: None, since: None } };
                let token = model::ids::ClaimToken(u128::from(batch.0).to_be_bytes());
                spawned(store, NoteOutage { partition: partition_key("default"), batch, token, pipeline })
            }
            Self::EndDueReturn => spawned(store, EndDueReturn { revoke: cast.member.clone() }),
            Self::Pause => {
                let rounds = Rounds::Paused { until: None, spares_revokes: false };
                spawned(store, Pause { partition: partition_key("default"), rounds, command: ordered("pause") })
            }
            Self::SetPartition => {
                let wish = PartitionWish { closed: Some(true), ..PartitionWish::default() };
                spawned(store, SetPartition { partition: partition_key(IDLE), wish, command: ordered("set_partition") })
            }
            Self::BeginRemoval | Self::FinishRemoval => {
                let step = if self == Self::BeginRemoval { RemovalStep::Begin } else { RemovalStep::Finish };
                spawned(store, RemovePartition { partition: partition_key(IDLE), step, command: ordered("remove_partition") })
            }
            Self::DropAccesses => {
                let operations = vec![operation_of(&own), operation_of(&format!("{own}-2"))];
                spawned(store, DropAccesses { partition: partition_key("default"), operations, command: ordered("remove_partition") })
            }
            Self::SplitPartition => {
                let partition = partition_key("apps");
                let from = partition_key("default");
                let folders = vec!["access/apps/".to_owned()];
                spawned(store, SplitPartition { partition, from, folders, command: ordered("split_partition") })
            }
            Self::SetTarget => {
                let target = target("db");
                let command = ordered("set_target");
                spawned(
                    store,
                    SetTarget { target, partition: None, capacity: Some(Some(20)), closed: None, only_if_absent: false, command },
                )
            }
            Self::RecordCommand => {
                let concerns = Concerns { batch: Some(batch), ..Concerns::default() };
                let change = Change { before: Value::Null, after: json!({ "done": true }) };
                spawned(store, RecordCommand { command: ordered("purge"), concerns, change })
            }
            Self::NoteTargets => {
                let source = Some("c 1".to_owned());
                let targets = Some("\ndb\n".to_owned());
                spawned(store, NoteTargets { partition: partition_key("default"), read_version: 1, source, targets })
            }
            Self::ExpectApply => spawned(store, crate::commands::expect_apply(batch, &cast.member)),
            Self::RecordApply => spawned(store, crate::commands::record_apply(&cast.member, model::state::ApplyStatus::Applied)),
            Self::AnnounceDue => {
                let targets = overdue().targets.into_iter().map(|of| (of, 1)).collect();
                spawned(store, AnnounceDue { partition: partition_key("default"), day: 1, targets })
            }
            Self::AnnounceEnds => spawned(store, AnnounceEnds),
            Self::AnnounceOverdue => spawned(store, overdue()),
            Self::TallyMerges => spawned(store, shared::transactions::sweep::tally_merges::TallyMerges),
            Self::ReviewKeeping => spawned(store, review(cast, &own, ReviewVerdict::Keep)),
            Self::ReviewRemoving => spawned(store, review(cast, &own, ReviewVerdict::Remove)),
            Self::Purge => spawned(store, Purge),
            Self::PurgeDated => spawned(store, PurgeDated { dry_run: false }),
            Self::PurgeContents => spawned(store, PurgeContents { after: None, dry_run: false }),
            Self::Forget => spawned(store, forget(cast)),
            Self::ForgetAccesses => spawned(store, forget_rows(cast, "binding")),
            Self::ForgetRecords => spawned(store, forget_rows(cast, "outbox")),
            Self::EndForgetting => {
                let unit = forget(cast);
                spawned(store, EndForgetting { pseudonym: unit.pseudonym(), subject: unit.subject })
            }
        }
    }
}

fn admission(own: &str, request: Request) -> Admit {
    Admit { operation: operation_of(own), key: key(own), ..admit(request) }
}

/// Olga's decision about the access of alice, which one request has admitted and one batch has merged.
fn review(cast: &Cast, own: &str, verdict: ReviewVerdict) -> Review {
    let Request { subject: alice, target, .. } = grant(&cast.subject("alice"), "db");
    Review {
        accesses: vec![Seen { subject: alice, target, version: 2, id: operation_of(own) }],
        verdict,
        reviewer: Reviewer { person: subject("olga"), groups: Vec::new(), is_operator: false },
        actor: crate::rules::person("olga").principal,
        comment: None,
        terms: shared::transactions::admit::Terms::default(),
    }
}

fn overdue() -> AnnounceOverdue {
    let target = crate::commands::target("db");
    let db =
        Reviewed { target, partition: partition_key("default"), every: Span(1), within: Span(1), owners: Vec::new(), groups: Vec::new() };
    AnnounceOverdue { targets: vec![db] }
}

fn adoption(own: &str, subject: &str, on: &str) -> Adopt {
    let Request { subject, target, .. } = grant(subject, on);
    let file = FileChange { path: format!("access/{on}/{subject}.json"), content: Some("{}\n".into()), base: None };
    let change = request::GrantChange::of(request::Writes::of_files(vec![file]));
    let present = Present { subject, target, operation: operation_of(own), change, expires_at: None, from: None, by_hand: None };
    Adopt {
        partition: partition_key("default"),
        partition_version: None,
        accesses: vec![present],
        actor: principal(OPERATOR),
        person: None,
        reason: "it was there".into(),
        compared: None,
        landed_at: None,
    }
}

/// Renames `db`, with the requests of its batch and the waiting one.
fn rename_target(cast: &Cast) -> RenameTarget {
    let file = |name: &str| TargetFile { target: target(name), path: format!("access/{name}/{}.json", cast.subject("alice")) };
    RenameTarget {
        rename: Rename { from: file("db"), to: file("database") },
        partition: partition_key("default"),
        share: Share::Whole,
        by: Committed { commit: "5".repeat(40), author: None },
        token: cast.token().0,
    }
}

/// Ends the access of alice.
fn end_absent(own: &str, cast: &Cast) -> EndAbsent {
    let Request { subject, target, .. } = grant(&cast.subject("alice"), "db");
    let accesses =
        vec![Absent { subject, target, granted_by: cast.member.clone(), operation: operation_of(own), by_hand: None, is_revoked: false }];
    EndAbsent {
        partition: partition_key("default"),
        accesses,
        actor: principal(OPERATOR),
        person: None,
        reason: "it is gone".into(),
        compared: None,
        landed_at: None,
    }
}

/// The order to forget alice, always under the same pseudonym.
pub(super) fn forget(cast: &Cast) -> Forget {
    let command = Order { token: cast.token().0, ..Order::new("forget", principal(OPERATOR), "a test") };
    Forget { subject: subject(&cast.subject("alice")), goes_on: false, command }
}

pub(super) fn forget_rows(cast: &Cast, table: &str) -> ForgetRows {
    let unit = forget(cast);
    let person = Forgotten::new(&unit.subject, &unit.pseudonym(), &[], &[]);
    ForgetRows { person: person.into(), place: TablePosition::parse(table).expect("a table"), dry_run: false }
}

fn recover(cast: &Cast, to: RecoverTo) -> Recover {
    Recover { operation: cast.member.clone(), version: cast.version, to, actor: principal(OPERATOR) }
}

/// One result of each kind. The fifth leased effect is not recorded.
fn outcomes(cast: &Cast) -> Vec<(String, DeliveryOutcome)> {
    let token = cast.token().hex();
    vec![
        (format!("request.admitted:{}:1", cast.member), DeliveryOutcome::Delivered),
        (format!("request.admitted:{}:1", cast.waiting), DeliveryOutcome::Postponed { delay_s: 60, error: "busy".to_owned(), taken_by: 0 }),
        (format!("batch.claimed:{token}:1"), DeliveryOutcome::Returned),
        (format!("open_merge_request:{token}:1"), DeliveryOutcome::GivenUp { error: "no".to_owned() }),
    ]
}

fn spawned<G: Guarded + Send + 'static>(store: Store, transaction: G) -> Running
where
    G::Outcome: 'static,
{
    let running = tokio::spawn(async move { store.run(&transaction).await.map(drop) });
    Box::pin(async move { within(G::NAME, running).await.expect("no panic") })
}
