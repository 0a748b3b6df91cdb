//! Answers of `offboard`, `unlock`, `bind`, `link`, `unlink` and `forget`.

use model::decide::operate::tally::Tally;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Changed;
use super::obstacles::{Obstacles, Unlisted};
use crate::apply::UnappliedRevoke;

pub type OffboardAnswer = Changed<OffboardState, Offboarded>;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct OffboardState {
    pub subject_id: String,
    pub revokes: usize,
    /// The probable logins that, as the operator says, belong to other persons.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_persons: Vec<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Offboarded {
    /// The verdict: this is the last part, and no part has found an obstacle.
    pub complete: bool,
    /// Those of this part and of all earlier ones.
    pub obstacles: Option<Obstacles>,
    /// Only for an unknown name: the similar names that have access.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub similar: Vec<String>,
    pub requests: Vec<Revoke>,
    /// The person's entries on the target branches.
    pub entries: Vec<Entry>,
    /// The entries under names that are not linked, and are probably logins of the person. They stay.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub probable: Vec<ProbableEntry>,
    /// The other lines and paths with the name.
    pub mentions: Vec<Mention>,
    /// The [locations](Mention::location) of the mentions that may give an access.
    pub unexplained: Vec<String>,
    /// The files that may give an access, and that Muster cannot read or search.
    pub unreadable: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unlisted: Option<Unlisted>,
    /// Muster has no request, access or account of the person.
    pub is_unknown: bool,
    pub refused: Vec<String>,
    /// The refusals that the same order may not meet later.
    pub transient: Vec<String>,
    /// One of these refusals is a rate limit of the forge, which lasts for this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_after_s: Option<u64>,
    pub lockout: Option<Lockout>,
    /// The person's merged revokes that no check has confirmed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub not_applied: Vec<UnappliedRevoke>,
    pub ended_proposals: Vec<String>,
    /// The names that are linked to the person. The order covers them, too.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_names: Vec<String>,
    /// The partitions whose rules name the person.
    pub named_in_rules: Vec<String>,
    /// The `after` of the next order.
    pub next: Option<String>,
    /// The revokes at their end. The command adds them after it has waited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<Vec<Value>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Revoke {
    /// `None`: a dry run would send this revoke.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation_id: Option<String>,
    pub target_key: String,
    pub partition: String,
    /// The name under which the person has the access.
    pub subject_id: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct ProbableEntry {
    pub name: String,
    #[serde(flatten)]
    pub entry: Entry,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Entry {
    pub partition: String,
    pub target_key: String,
    pub path: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Mention {
    pub partition: String,
    pub path: String,
    /// Counted from 1. 0: the name is in the path.
    pub line: usize,
    pub text: String,
}

impl Mention {
    pub fn location(&self) -> String {
        format!("partition {}: {}:{}", self.partition, self.path, self.line)
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Lockout {
    pub is_new: bool,
    /// The person's account. `None`: only the name is locked out.
    pub sub: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LockoutState {
    pub subject_id: String,
    pub locked_out: bool,
}

/// The state before `bind` lists the accounts that it replaces. The state after it is the new account.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Accounts {
    Replaced { replaced: Vec<BoundAccount> },
    Bound(BoundAccount),
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct BoundAccount {
    pub person: String,
    pub issuer: String,
    pub sub: String,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PersonNames {
    pub subject_id: String,
    pub other_names: Vec<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Linked {
    /// The names of the order of which Muster had no request, access, account or link, and which no rule names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unknown_names: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kept_ends: Vec<KeptEnd>,
    /// The person was offboarded, so the new names are locked out, too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_locked_out: bool,
}

/// The end that an entry had before it was renamed.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct KeptEnd {
    pub subject_id: String,
    pub target_key: String,
    pub expires_at: String,
    /// `false`: the request for this end was refused.
    pub is_requested: bool,
}

pub type ForgetAnswer = Changed<Pseudonym, ForgottenRows>;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Pseudonym {
    pub pseudonym: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ForgottenRows {
    #[serde(flatten)]
    pub tally: Tally,
    /// Requests of other persons whose contents keep the name.
    pub kept: Vec<String>,
    /// The `after` of the next order.
    pub next: Option<String>,
    /// The partitions whose rules name the person.
    pub named_in_rules: Vec<String>,
}

impl ForgottenRows {
    /// Adds the result of a later part or call.
    pub fn add(&mut self, tally: Tally, kept: Vec<String>) {
        self.tally.add(tally);
        self.kept.extend(kept);
        self.kept.sort();
        self.kept.dedup();
    }
}
