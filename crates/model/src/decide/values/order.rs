//! The rules of order: what happens if a change meets another change on one place. [`judge`] decides, and docs/reference/ORDER.md is its table.
//!
//! The comments here use these words:
//!
//! - A *place* is what a change sets: a key such as `image.tag`, a list entry, or a whole file.
//! - A *mark* is the stored record of one change in one file.
//! - The *number* of a change is its `--sequence`, usually the number of a CI build.
//! - A *job* is the CI job of one build. If it is retried, it sends the same number again. Each such change is a *run* of the job.
//! - A change has *landed* if its request is merged.
//!
//! Each change has a [`Mark`] for each of its files. The other modules apply [`judge`] to all places of a change: [`verdict`] says whether
//! it may land, [`replacing`] which changes it replaces, and [`retention`] which marks no rule needs any more.

mod holds;
mod index;
mod mark;
mod places;
pub mod replacing;
pub mod retention;
pub mod verdict;

pub use index::{Indexed, MarkIndex, Others};
pub use mark::{Mark, Meeting};
pub use places::Terms;

/// Code of a change whose place is held, and of a batch that is withdrawn for a hold.
pub const HELD: &str = "held";
/// Code of a change that comes too late: each of its places already has the same value or a later one.
pub const LATE_SEQUENCE: &str = "late_sequence";
/// As [`LATE_SEQUENCE`], if build 5 is retried after its first change has landed.
pub const LANDED_BEFORE: &str = "landed_before";
/// Code of a change if a part of it has a later value, and the rest cannot land alone.
pub const PARTLY_LATE: &str = "partly_late";
/// Code of a change whose place got a commit that Muster did not make.
pub const CHANGED_BY_OTHERS: &str = "changed_by_others";
/// Code of a request or a proposal that a newer change has replaced.
pub const SUPERSEDED: &str = "superseded";

/// The change that is judged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Change,
    Hold,
    /// A change or a hold that waits for approval.
    Proposal,
}

/// How far the other change has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    Proposed,
    Waiting,
    InBatch,
    /// A newer change has replaced it. Muster sends its value again if that change does not land.
    Replaced,
    Failed,
    Landed,
    /// It has ended in any other way.
    Ended,
}

/// The position of the other change, seen from the change that is judged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    /// It has a lower number. If numbers do not decide, it was first sent earlier.
    Earlier,
    /// It has the same number, and was sent earlier: the judged change is a retry of its job.
    SameJob,
    /// It has a higher number. If numbers do not decide, it was first sent later.
    Later,
    /// It was first sent later, but the judged job had landed here. Build 5 landed, a person changed the key, and build 5 is retried.
    AfterLanding,
}

/// Two changes on one place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Facts {
    pub kind: Kind,
    pub stage: Stage,
    pub order: Order,
    /// The other change holds the place, and the judged one asks for no hold.
    pub is_held: bool,
    /// Both changes were sent as holds, with the same places and values.
    pub repeats_hold: bool,
}

/// What the other change means for the judged one, on one place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ruling {
    NoEffect,
    Held,
    /// The place keeps the other value.
    Late,
    /// The place keeps the other value if that lands.
    Behind,
    /// The owners decide about the other proposal first.
    BehindProposal,
    /// The other change lands first.
    Follows,
    /// The hold lands first.
    Overtakes,
    /// The other request is closed, and its value returns if the judged change does not land.
    Replaces,
    /// The other request is closed for good.
    Closes,
    ReplacesProposal,
    EndsProposal,
    /// Build 5 has landed, and is retried. If the value has changed since the landing, the retry leaves it.
    RunsAgain,
}

/// The only function that knows the rules of order.
pub fn judge(facts: Facts) -> Ruling {
    use Kind::{Change, Hold, Proposal};
    use Order::{AfterLanding, Earlier, Later, SameJob};
    use Stage::{Ended, Failed, InBatch, Landed, Proposed, Replaced, Waiting};
    if facts.is_held {
        return Ruling::Held;
    }
    match (facts.kind, facts.stage, facts.order) {
        (_, Ended, _) => Ruling::NoEffect,

        (_, Landed, Later) => Ruling::Late,
        (_, Landed, SameJob) => Ruling::RunsAgain,
        (_, Landed, Earlier | AfterLanding) => Ruling::NoEffect,

        (_, Waiting | InBatch | Replaced, Later) => Ruling::Behind,
        (_, Replaced, Earlier | SameJob | AfterLanding) => Ruling::NoEffect,
        (Proposal, Waiting | InBatch, Earlier | SameJob | AfterLanding) => Ruling::NoEffect,
        (Change, Waiting, Earlier | SameJob) | (Hold, Waiting, SameJob) => Ruling::Replaces,
        (Change, Waiting, AfterLanding) | (Change, InBatch, Earlier | SameJob | AfterLanding) => Ruling::Follows,
        // A hold does not replace a waiting build. That build would take the hold for its successor, and report success.
        (Hold, Waiting, Earlier | AfterLanding) | (Hold, InBatch, Earlier | SameJob | AfterLanding) => Ruling::Overtakes,

        // Any other FAILED hold stays in force until the new one has landed, because the new one may still be rejected.
        (Hold, Failed, Earlier) if facts.repeats_hold => Ruling::Closes,
        (Change, Failed, Earlier | SameJob) | (Hold, Failed, SameJob) => Ruling::Closes,
        (Change, Failed, Later | AfterLanding) | (Hold, Failed, Earlier | Later | AfterLanding) | (Proposal, Failed, _) => Ruling::NoEffect,

        (Hold, Proposed, _) => Ruling::EndsProposal,
        (Change | Proposal, Proposed, Earlier | SameJob) => Ruling::ReplacesProposal,
        (Proposal, Proposed, Later | AfterLanding) => Ruling::BehindProposal,
        (Change, Proposed, Later | AfterLanding) => Ruling::NoEffect,
    }
}
