//! The states, with their numbers in the database and their names in the API.

use serde::{Deserialize, Serialize};

use crate::columns::Corrupt;

/// Code of a batch whose rendered tree equals its base: there was nothing left to merge.
pub const ALREADY_APPLIED: &str = "already_applied";

macro_rules! states {
    ($(#[$doc:meta])* $name:ident { $($variant:ident = $code:literal $text:literal),+ $(,)? }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum $name { $(#[serde(rename = $text)] $variant = $code),+ }

        impl $name {
            pub const ALL: &'static [Self] = &[$(Self::$variant),+];

            /// The number stored in the database.
            pub const fn code(self) -> i64 {
                self as i64
            }

            /// The name in the API.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $text),+ }
            }

            pub fn from_code(code: i64) -> Result<Self, Corrupt> {
                Self::ALL.iter().copied().find(|state| state.code() == code).ok_or_else(|| {
                    Corrupt(format!("{} {code} is not a known state", stringify!($name)))
                })
            }

            pub fn from_name(name: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|state| state.name() == name)
            }
        }

        impl From<$name> for mysql_common::Value {
            fn from(state: $name) -> Self {
                Self::Int(state.code())
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.name())
            }
        }
    };
}

states!(
    /// A request's state. FAILED waits for recovery; MERGED, REJECTED, WITHDRAWN and CLOSED are final.
    OperationStatus {
        Waiting = 1 "WAITING",
        InBatch = 2 "IN_BATCH",
        Merged = 3 "MERGED",
        Rejected = 4 "REJECTED",
        Failed = 5 "FAILED",
        Withdrawn = 6 "WITHDRAWN",
        Closed = 7 "CLOSED",
    }
);

impl OperationStatus {
    pub const fn is_terminal(self) -> bool {
        matches!(self, Self::Merged | Self::Rejected | Self::Withdrawn | Self::Closed)
    }
}

states!(
    /// An access's state. CHANGING is an ACTIVE access with an open request that changes it. `binding.status` contains ACTIVE for it.
    AccessStatus {
        Applying = 1 "APPLYING",
        Active = 2 "ACTIVE",
        Revoking = 3 "REVOKING",
        Rejected = 4 "REJECTED",
        Failed = 5 "FAILED",
        Closed = 6 "CLOSED",
        Changing = 7 "CHANGING",
    }
);

impl AccessStatus {
    /// The number in `binding.status`.
    pub const fn stored(self) -> i64 {
        match self {
            Self::Changing => Self::Active.code(),
            other => other.code(),
        }
    }

    /// Only an access in these states may be reset in place by a new grant.
    pub const fn is_reappliable(self) -> bool {
        matches!(self, Self::Rejected | Self::Closed)
    }

    /// States of an access that is in force. A FAILED access is in force only if its revoke failed.
    pub const IN_FORCE: &'static [Self] = &[Self::Active, Self::Revoking, Self::Failed];

    /// Whether a binding in this state holds a seat of its target.
    pub const fn holds_seat(self) -> bool {
        matches!(self, Self::Applying | Self::Active | Self::Changing | Self::Revoking | Self::Failed)
    }
}

states!(
    /// A proposal's state. All but OPEN are final. REFUSED: Muster ended it, and its code says why.
    ProposalStatus {
        Open = 1 "OPEN",
        Approved = 2 "APPROVED",
        Denied = 3 "DENIED",
        Withdrawn = 4 "WITHDRAWN",
        Expired = 5 "EXPIRED",
        Refused = 6 "REFUSED",
    }
);

states!(
    /// An owner's decision about a proposal.
    OwnerVerdict {
        Approve = 1 "approve",
        Deny = 2 "deny",
    }
);

states!(
    /// A reviewer's decision about an access.
    ReviewVerdict {
        Keep = 1 "keep",
        Remove = 2 "remove",
    }
);

states!(
    /// What a person did to an entry. `moved`: it is the granted one, in a file that has moved or has come back. `returned`: its access
    /// had ended, or its person is locked out. `list_removed`: no file has the list of its target any more.
    HandChange {
        Added = 1 "added",
        Changed = 2 "changed",
        Moved = 3 "moved",
        Returned = 4 "returned",
        Removed = 5 "removed",
        ListRemoved = 6 "list_removed",
    }
);

states!(
    /// A stored move. `half`: a file was only added or only deleted. `sure`: its holds, its history and its target have not followed yet.
    MoveState {
        Half = 1 "half",
        Doubtful = 2 "doubtful",
        Sure = 3 "sure",
        Carried = 4 "carried",
    }
);

states!(
    /// Why a move is sure or doubtful. `same_texts`: the service has the same name, and no text has changed except tags and versions.
    /// `several_files`: another file fits as well. `path_reused`: the old path still has a file. `name_taken`: the target of the new path
    /// exists already.
    MoveEvidence {
        SameContent = 1 "same_content",
        TwoCommits = 2 "two_commits",
        SameImages = 3 "same_images",
        SamePersons = 4 "same_persons",
        SameTags = 5 "same_tags",
        SameTexts = 6 "same_texts",
        SimilarLines = 7 "similar_lines",
        OtherImage = 8 "other_image",
        SeveralFiles = 9 "several_files",
        PathReused = 10 "path_reused",
        NameTaken = 11 "name_taken",
        NoPartner = 12 "no_partner",
    }
);

impl MoveEvidence {
    pub const fn is_sure(self) -> bool {
        matches!(self, Self::SameContent | Self::TwoCommits | Self::SameImages | Self::SamePersons | Self::SameTags | Self::SameTexts)
    }
}

states!(
    /// A batch's state. RUNNING and BLOCKED hold the slot.
    BatchStatus {
        Running = 1 "RUNNING",
        Succeeded = 2 "SUCCEEDED",
        Failed = 3 "FAILED",
        Blocked = 4 "BLOCKED",
    }
);

impl BatchStatus {
    pub const fn is_active(self) -> bool {
        matches!(self, Self::Running | Self::Blocked)
    }
}

states!(
    /// Whether a MERGED request has taken effect. APPLIED and REPLACED are final. REPLACED: the applied commit lacked its change.
    ApplyStatus {
        Pending = 1 "PENDING",
        Applied = 2 "APPLIED",
        Failed = 3 "FAILED",
        NotConfirmed = 4 "NOT_CONFIRMED",
        Replaced = 5 "REPLACED",
    }
);

impl ApplyStatus {
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Applied | Self::Replaced)
    }
}

states!(
    /// What a request asks for. A change sets values in files, and has no access.
    Action {
        Grant = 1 "grant",
        Revoke = 2 "revoke",
        Change = 3 "change",
    }
);

states!(
    /// What started a round.
    Trigger {
        Scheduled = 1 "scheduled",
        Manual = 2 "manual",
        FollowUp = 3 "follow_up",
    }
);

states!(
    /// Cause of a batch's failure, which decides about its members.
    FailCause {
        Content = 1 "content",
        Infrastructure = 2 "infrastructure",
        Rejected = 3 "rejected",
    }
);

states!(
    /// State of a forge. LIMITED: it asked us to wait. DOWN: several calls in a row failed.
    ForgeState {
        Closed = 1 "CLOSED",
        Limited = 2 "LIMITED",
        Down = 3 "DOWN",
    }
);

states!(
    /// How one claim of a request ended.
    MemberOutcome {
        Merged = 1 "merged",
        Requeued = 2 "requeued",
        Rejected = 3 "rejected",
        Failed = 4 "failed",
        Withdrawn = 5 "withdrawn",
        Expelled = 6 "expelled",
    }
);

/// Code of a batch whose target branch got a commit between the rendering and the commit.
pub const TARGET_MOVED: &str = "target_moved";

/// Code of a batch in which a request must wait for the reader of the branch.
pub const FILE_UNREAD: &str = "file_unread";
