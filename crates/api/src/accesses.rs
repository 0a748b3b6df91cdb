//! The answer of `GET /accesses`.

use model::access_layout::attributes::attributes;
use model::moment::Moment;
use model::request::{Earlier, GrantChange};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::requests::Origin;
use crate::lists::Listed;
use crate::{Behind, MergeRequestView};

/// One page. `Entry` is [`Value`] for a reader that also keeps the members that it does not know.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AccessPage<Entry = Access> {
    pub accesses: Vec<Entry>,
    pub next_cursor: Option<String>,
    /// The partitions in which unread commits may have changed accesses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub behind: Vec<Behind>,
    /// The new name of the wanted target, if a commit has renamed its file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renamed_to: Option<String>,
    /// The caller may not read each access that could fit the query.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
    /// Muster has no record of the wanted target. Only a caller who would see all its accesses learns that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unknown_target: bool,
    /// The parts of the wanted time that Muster has not seen. Only the first page has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<Gap>,
}

/// A time for which the list of a partition may differ from what Git had.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    pub partition: String,
    /// `None`: the records are complete only from `until`. Otherwise the branch has moved between both times, while Muster did not watch it.
    pub since: Option<String>,
    pub until: String,
}

impl std::fmt::Display for Gap {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { partition, since, until } = self;
        match since {
            None => write!(f, "The records of the partition {partition} are complete only from {until}. An earlier access may be missing."),
            Some(since) => write!(
                f,
                "Muster did not watch the branch of the partition {partition} from {since} to {until}. \
                 An access that began or ended then may be missing, or have another time."
            ),
        }
    }
}

impl<Entry> From<AccessPage<Entry>> for Listed<Entry> {
    fn from(page: AccessPage<Entry>) -> Self {
        Self { items: page.accesses, next_cursor: page.next_cursor }
    }
}

/// An access that is, or was, in force.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Access {
    pub subject_id: String,
    pub target_key: String,
    pub partition: String,
    /// `ACTIVE`, `REVOKING`, or `FAILED` if its revoke failed.
    pub status: String,
    pub attributes: Option<Map<String, Value>>,
    pub requested_by: String,
    #[serde(flatten)]
    pub origin: Origin,
    pub approval_ref: Option<String>,
    /// When its present grant was merged.
    pub since: String,
    /// When the access began.
    pub first_since: String,
    /// The access was on the target branch before `first_since`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub adopted: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub earlier_approvers: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub earlier_reasons: Vec<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub earlier_break_glass: bool,
    pub expires_at: Option<String>,
    /// Only in the list of a period: when this role or the whole access really ended. `None`: it is still in force.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended_at: Option<String>,
    /// What returns at its end.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub afterwards: Vec<ReturningAccess>,
    /// The caller may let the first of `afterwards` return now.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_end_role: bool,
    /// The request that granted it.
    pub operation_id: String,
    pub merge_request: Option<MergeRequestView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by_hand: Option<ByHand>,
}

/// An earlier state of an access, which returns after a temporary role.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReturningAccess {
    pub attributes: Map<String, Value>,
    pub expires_at: Option<String>,
}

impl ReturningAccess {
    /// The states that follow a grant with this end, in their order.
    pub fn all_after(grant: &GrantChange, end: Option<&str>, subject: &str, target: &str) -> Vec<Self> {
        let Some(end) = end.and_then(|end| Moment::parse(end).ok()) else { return Vec::new() };
        let shown = |state: &Earlier| Self {
            attributes: attributes(&state.granted, subject, target).unwrap_or_default(),
            expires_at: state.expires_at.map(Moment::to_rfc3339),
        };
        grant.all_after(end).map(shown).collect()
    }

    pub fn lasts_beyond(&self, moment: Moment) -> bool {
        self.expires_at.as_deref().is_none_or(|end| Moment::parse(end).is_ok_and(|end| end > moment))
    }
}

/// The commit of a person that has given an access its present state.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct ByHand {
    pub commit: String,
    /// `None`: the commit has the edit, but an earlier one may have made it.
    pub author: Option<String>,
    /// An operator has run `adopt` since.
    pub confirmed: bool,
}

impl std::fmt::Display for ByHand {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.author {
            Some(author) => write!(f, "by hand: commit {:.8} of {author}", self.commit),
            None => write!(f, "by hand: an unknown commit up to {:.8}", self.commit),
        }
    }
}
