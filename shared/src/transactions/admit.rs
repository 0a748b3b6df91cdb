//! The command and the outcomes of an admission. Read `steps.rs` first: it is the transaction.

mod admissions;
mod adopt;
mod again;
mod approved;
mod bindings;
mod checks;
mod clearing;
mod decide;
pub mod due_return;
mod kept;
mod linked;
mod lockouts;
mod marks;
mod numbers;
pub mod proposals;
mod proposing;
mod read;
mod refusals;
mod replace;
mod reviewed;
mod revoke_keys;
pub(crate) mod spelled;
mod steps;
mod stored_state;
pub mod withdraw;
mod write;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use api::accesses::ReturningAccess;
use model::ids::{OperationId, PartitionKey, Principal, ProposalId, RequestKey};
use model::input_error::MistakeCode;
use model::request::Request;
use model::rules::Identity;
use model::state::{AccessStatus, OperationStatus, ProposalStatus};
use serde::{Deserialize, Serialize};

use crate::tx::outcomes;
pub use admissions::{Admissions, MemberAnswer, admit_all, admit_one, admit_or_rehearse};
pub use again::{SendAgain, SendAgainOutcome};
pub(crate) use approved::{AdmittedTogether, Approved, NotAdmitted, admit_approved};
pub use refusals::{Topic, topics_of, with_earlier_refusals};
pub use replace::{ReplaceWaiting, ReplaceWaitingOutcome};
pub(crate) use reviewed::{Revokes, reviewed_revokes};
pub(crate) use steps::EXPECT_READ_PARTITION;

/// Members of one transaction, at most.
pub const MEMBERS_MAX: usize = 1_000;

/// A request, and the caller who made it.
#[derive(Debug, Clone)]
pub struct Member {
    pub principal: Principal,
    pub key: RequestKey,
    /// Chosen before BEGIN, so that the transaction recognises its own rows after an unanswered COMMIT.
    pub operation: OperationId,
    pub request: Request,
    /// The caller is an operator: the request may change files of other accesses, and the limits for callers do not apply.
    pub is_operator: bool,
    /// The caller whom the rules of the partition judge. `None`: Muster itself asks.
    pub caller: Option<Arc<Identity>>,
    /// The version of the access from which the sender has decided on this request. With another version, the outcome is `AccessChanged`.
    /// `None`: the request is meant for any state of the access.
    pub read_version: Option<u64>,
    /// A file that the change depends on, and that its caller may not read. The transaction refuses the member, so that its key follows
    /// the same rule as that of each other refusal.
    pub forbidden_file: Option<Arc<str>>,
}

#[derive(Debug, Clone)]
pub struct Admit<'m> {
    /// At most [`MEMBERS_MAX`], in the order in which they are admitted.
    pub members: &'m [Member],
    pub terms: Terms,
    /// Whether the process has met a partition with rules. Only then does the first trip read rules and proposals.
    pub has_seen_rules: &'m AtomicBool,
}

/// How requests of all callers are admitted.
#[allow(clippy::struct_excessive_bools)]
#[derive(Debug, Clone, Copy, Default)]
pub struct Terms {
    /// An unknown target is refused instead of created.
    pub strict_targets: bool,
    /// A request for a partition with a free slot asks for a round. Set it only if the caller of the transaction then starts the round.
    pub asks_rounds: bool,
    /// A caller's grant is refused as `UnknownTarget` if an unread commit may have renamed its target or its entry. A revoke of an entry
    /// that a person has removed is refused as `BindingHeld`, because the entry may be back. "Already so" does not keep its key.
    /// Set it only if the caller of the transaction then has the branch read, and admits the request again without it.
    pub doubts_stored_names: bool,
    /// The members are the items of one batch call, so a later one can overtake a refused one.
    pub is_one_call: bool,
}

impl Terms {
    /// For Muster's own revokes: they create no target, and ask for no round.
    pub const STRICT_TARGETS: Self = Self { strict_targets: true, asks_rounds: false, doubts_stored_names: false, is_one_call: false };
}

/// The stored facts of an admitted request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Admission {
    pub operation: OperationId,
    pub status: OperationStatus,
    /// RFC 3339, UTC, microseconds.
    pub created_at: String,
    /// This admission created the target: no operator has set it up, and no request has named it before.
    #[serde(default)]
    pub target_is_new: bool,
    /// The request of a repeated key has been withdrawn, although its status may not show that yet.
    #[serde(default)]
    pub withdraw_requested: bool,
    /// The partition for which this admission asked for a round, or in which a round must note the head for a change. The caller of the transaction starts the round.
    #[serde(skip)]
    pub asks_round: Option<PartitionKey>,
    /// What would return after a temporary grant. Only the first answer has it, and its sender may lack the right to read it.
    #[serde(skip)]
    pub afterwards: Box<[ReturningAccess]>,
}

impl Admission {
    /// An admission that has created no target, and asks for no round.
    pub fn new(operation: OperationId, status: OperationStatus, created_at: String) -> Self {
        Self {
            operation,
            status,
            created_at,
            target_is_new: false,
            withdraw_requested: false,
            asks_round: None,
            afterwards: Box::default(),
        }
    }
}

/// An open proposal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposed {
    pub proposal: ProposalId,
    /// An earlier request with the same key has opened it.
    pub is_duplicate: bool,
    pub rule: Box<str>,
    /// The persons who may decide.
    pub approvers: Box<[String]>,
    pub needed: u8,
    /// RFC 3339, UTC, microseconds.
    pub deadline: Box<str>,
    /// The partition in which a round must note the head for a change. The caller of the transaction starts the round.
    #[serde(skip)]
    pub asks_round: Option<PartitionKey>,
    /// As [`Admission::afterwards`].
    #[serde(skip)]
    pub afterwards: Box<[ReturningAccess]>,
}

outcomes! {
    #[derive(Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum AdmitOutcome {
        Admitted(Admission) = "admitted",
        /// The key was used before, with the same command. Or a caller's revoke has met this revoke.
        Replayed(Admission) = "replayed",
        /// The key was used before, with another command.
        KeyReused { operation: OperationId } = "key_reused",
        /// The request needs approval, and is not admitted yet.
        Proposed(Proposed) = "proposed",
        /// The key was used before, with the same command. Its proposal has ended without an approval.
        ProposalEnded { proposal: ProposalId, status: ProposalStatus } = "proposal_ended",
        /// The key was used before, with another command that needed approval or has only ended this proposal.
        KeyOfProposal { proposal: ProposalId } = "key_of_proposal",
        /// The access has an open proposal, or a later change has one. For an access, only its requester and its subject get the id.
        ProposalOpen { proposal: Option<ProposalId> } = "proposal_open",
        /// A revoke found no access, and ended the open proposal for it.
        RevokedProposal { proposal: ProposalId } = "revoked_proposal",
        /// The key keeps this refusal. If the refusal invites a retry, a later item of its call has overtaken the request.
        Kept { refusal: Box<AdmitOutcome>, is_duplicate: bool } = "kept",
        /// The key was used before, with another command that was refused.
        KeyOfRefusal = "key_of_refusal",
        TooManyProposals { open_max: u64 } = "too_many_proposals",
        NotAllowed {
            reason: String,
            #[serde(skip_serializing_if = "Option::is_none")]
            code: Option<model::codes::RefusalCode>,
        } = "not_allowed",
        /// The rules were not confirmed for too long.
        RulesStale = "rules_stale",
        /// The status of the access does not allow this action; `None`: there is no access.
        BindingHeld { status: Option<AccessStatus>, operation: Option<OperationId> } = "binding_held",
        /// The access does not have the member's `read_version`. The sender must read it and decide again.
        AccessChanged = "access_changed",
        SeatsExhausted { capacity: u64, used: u64 } = "seats_exhausted",
        /// Each place of the change has a later value, or gets one from a request that was admitted before.
        StaleSequence {
            sequence: u64,
            operation: OperationId,
            /// `false`: that change can still fail, and give its number back.
            is_merged: bool,
        } = "stale_sequence",
        /// A later change has set a part of the places, or has the same subject and target. The rest cannot land alone.
        PartlyLate {
            sequence: u64,
            operation: OperationId,
            is_merged: bool,
            /// The places that have no later value, in words.
            without_value: Vec<String>,
            /// Two selectors that may mean different places, in words.
            doubt: Option<String>,
        } = "partly_late",
        /// This request holds a place of the change.
        PlaceHeld {
            operation: OperationId,
            /// The place, its holder and the reason, in words.
            hold: String,
        } = "place_held",
        /// The caller has reached the limit of waiting grants in the partition.
        TooManyWaiting { waiting_max: u64 } = "too_many_waiting",
        TargetClosed = "target_closed",
        UnknownTarget = "unknown_target",
        /// The request needs approval, but no file of the partition has its target.
        TargetInNoFile = "target_in_no_file",
        PartitionNotConfigured = "partition_not_configured",
        PartitionClosed { partition: PartitionKey } = "partition_closed",
        /// `expires_at` has passed, by the database's clock.
        ExpiresInThePast = "expires_in_the_past",
        PathRefused { problems: Vec<String> } = "path_refused",
        /// The partition does not accept a member of the request. Logs and metrics count it together with `PathRefused`.
        FieldRefused { code: MistakeCode, field: String, sentence: String } = "path_refused",
        /// Other transactions changed the state at each attempt.
        Preempted = "preempted",
        /// An earlier COMMIT has no answer and may still take effect: send the same key again later to find out.
        Unknown = "unknown",
    }
}

impl AdmitOutcome {
    /// A refusal of the caller, about which no client must know more than its reason.
    fn not_allowed(reason: String) -> Self {
        Self::NotAllowed { reason, code: None }
    }

    /// Whether the database contains this idempotency key, or this transaction writes it.
    pub fn is_recorded(&self) -> bool {
        let is_of_proposal =
            matches!(self, Self::Proposed(_) | Self::ProposalEnded { .. } | Self::KeyOfProposal { .. } | Self::RevokedProposal { .. });
        is_of_proposal
            || matches!(self, Self::Admitted(_) | Self::Replayed(_) | Self::KeyReused { .. } | Self::Kept { .. } | Self::KeyOfRefusal)
    }
}
