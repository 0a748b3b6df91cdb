//! Errors of a forge.

/// Every message says what happened, what it means and what to do.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ForgeError {
    /// The effect of the call is unknown; ask again.
    #[error("{} ({detail}); a later attempt may work", symptom.in_words())]
    Unreachable { symptom: Symptom, detail: String },
    #[error("the forge limits the rate of calls; Muster tries again in {retry_after_s} s")]
    RateLimited { retry_after_s: u64 },
    /// Resource lock, mergeability still checked, source branch not yet visible…
    #[error("the forge is busy with this object ({detail}); Muster tries again later")]
    Busy { detail: String },
    /// Muster's own reader of the branch is behind.
    #[error("Muster has not read the commits up to {commit:.8} yet, and {why}")]
    Unread { commit: String, why: String },
    /// `needs`: the rights that a token needs on this forge. An error of GraphQL has no `status`.
    #[error("the forge refuses Muster's token ({detail}); {needs}")]
    Unauthorized { status: Option<u16>, detail: String, needs: &'static str },
    #[error("the forge does not know {what}; check the partition's project and target branch")]
    NotFound { what: String },
    /// The refusal is about us, our account, a quota or a rule for all commits: other content would not help.
    #[error("the forge refuses the call for a reason that does not depend on the requests: {detail}")]
    Refused { detail: String },
    #[error("the repository has a branch `{branch}`, so Git cannot make Muster's branches below `{branch}/`; rename or delete it")]
    BranchInTheWay { branch: String },
    /// An answer that no rule covers: it raises an alarm and is never retried in a loop.
    #[error("the forge gave the unexpected answer {status} to {call}: {detail}")]
    Unexpected { call: &'static str, status: u16, detail: String },
}

/// How a call to an unreachable forge has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Symptom {
    /// The forge or a proxy has answered with this HTTP status.
    Status(u16),
    /// The HTTP client's time limit for one call has passed.
    Timeout,
    /// The time of the invocation has ended.
    OutOfTime,
    Other,
}

impl ForgeError {
    pub fn unreachable(detail: String) -> Self {
        Self::Unreachable { symptom: Symptom::Other, detail }
    }

    /// Whether the forge may have done, or may still do, what the call asked for.
    pub fn may_have_had_effect(&self) -> bool {
        matches!(self, Self::Unreachable { .. } | Self::Unexpected { .. })
    }

    /// Whether the same call may succeed if it is made again.
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Unreachable { .. } | Self::RateLimited { .. } | Self::Busy { .. } | Self::Unread { .. } | Self::BranchInTheWay { .. }
        )
    }
}

impl Symptom {
    fn in_words(self) -> &'static str {
        if self == Self::OutOfTime { "Muster has run out of time for its calls of the forge" } else { "the forge could not be reached" }
    }
}
