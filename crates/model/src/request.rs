//! A request as a caller sends it, checked and made canonical.

mod body;
pub mod canonical;
mod change;
mod earlier;
mod entries;
mod json;
mod kept_forms;
mod kept_types;
mod limits;
mod parse;
mod place;
mod promotion;
mod purpose;
mod renamed;
mod replace;
pub mod short_form;
mod stored;
pub mod subject;
mod text;
mod undo;
mod unused;
mod value_checks;
mod writes;
mod written_in;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::ids::{SubjectId, TargetKey};
use crate::moment::{Moment, Span};
use crate::state::Action;
pub use body::{EDITS_MAX, FILES_MAX, check_reason};
pub use change::{Change, GrantChange, RevokeChange, ValueChange};
pub use earlier::Earlier;
pub use entries::{Implied, is_same_attribute};
pub use json::exact_json;
pub use kept_forms::{check_form, check_forms};
pub use kept_types::keep_types;
pub use limits::{NESTING_MAX, WRITTEN_BYTES_MAX};
pub use place::ChangedPlace;
pub(crate) use place::{HASH_DIGITS, distinct_words};
pub use promotion::{PromotedVersion, PromotionPart};
pub use purpose::{Purpose, Undoing};
pub use renamed::{Rename, TargetFile};
pub use replace::{is_same, replace};
pub use stored::{LAYOUT_FILES, PathRow, place_of};
pub use text::{other_than_json, text_of, unicode_of};
pub use undo::{can_expire, tells_its_opposite, undo};
pub use value_checks::text_mistake;
pub use writes::{Base, FileChange, FileEdit, Touched, Writes, blob_id};
pub use written_in::{EarlierFile, WrittenIn};

/// Largest body of one request, in bytes.
pub const BODY_BYTES_MAX: usize = 256 * 1024;
/// Largest body of a batch of requests, in bytes, and its largest number of items.
pub const BATCH_BYTES_MAX: usize = 4 * 1024 * 1024;
pub const BATCH_ITEMS_MAX: usize = 1_000;
/// A larger promotion is sent and decided in steps, because each transaction and each call has a time limit. By default, a round takes
/// as many requests.
pub const PROMOTION_STEP: usize = 100;
/// Highest priority; each step moves a request five minutes ahead, so overtaking is bounded at 45 minutes.
pub const PRIORITY_MAX: u8 = 9;
/// The start of the `reason` of each revoke of an offboard. Release 0.7.0 knows such a revoke by it.
const OFFBOARD_REASON: &str = "muster offboard";
/// Value of `expires_at` for an access without an end. It also removes an existing end.
const NEVER: &str = "never";
/// Longest `reason` of a request, and longest comment of a decision, in characters.
pub const REASON_MAX: usize = 1_000;

/// A request with a valid form. `admit` checks the rules that depend on the database.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
// `remote` derives functions of the type. The traits are in `stored.rs`.
#[serde(remote = "Self")]
pub struct Request {
    pub subject: SubjectId,
    pub target: TargetKey,
    pub action: Action,
    pub expires_at: Option<Moment>,
    pub attributes: Map<String, Value>,
    pub approval_ref: Option<String>,
    /// Its kind is that of `action`. `None`: a grant gets its change from the partition's layout, and a revoke undoes its grant.
    #[serde(skip_deserializing)]
    pub change: Option<Change>,
    pub priority: u8,
    /// Bytes of the body, or of the file that is written for it, if that is larger.
    pub bytes: usize,
    /// Whether `expires_at` is `never`: the grant then also removes the end of an existing access.
    #[serde(default)]
    pub is_endless: bool,
    /// At `expires_at` the earlier state of the access returns. Otherwise all access ends then.
    #[serde(default)]
    pub is_temporary: bool,
    /// Only for a change: the caller's build number. A lower number than an earlier one of the same subject and target is refused.
    #[serde(default)]
    pub sequence: Option<u64>,
    #[serde(default)]
    pub order: OrderOptions,
    /// Only for a change. It is no part of the payload hash, because a repeated command has a new plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promotion: Option<Box<PromotionPart>>,
    /// The access ends this many seconds after its admission, which sets `expires_at`.
    #[serde(default)]
    pub duration_s: Option<u64>,
    /// Why the caller asks.
    #[serde(default)]
    pub reason: Option<String>,
    /// An emergency: only a rule with `break_glass` can allow the request.
    #[serde(default)]
    pub is_break_glass: bool,
    /// A change that names neither a target nor a partition.
    #[serde(skip)]
    pub names_no_repository: bool,
    /// The operator whose order made Muster send this request.
    #[serde(skip)]
    pub ordered_by: Option<SubjectId>,
    /// Only for Muster's revoke at the end of a temporary role: after its merge, the earlier role is granted again.
    #[serde(skip)]
    pub owes_return: bool,
    /// A revoke of an offboard. It also passes the files that Muster cannot read, because `offboard` reports them.
    #[serde(skip)]
    pub is_offboard: bool,
    /// The request as its caller sent it. Set if this request has other spellings of names, or has values that the existing access keeps.
    #[serde(default)]
    pub asked: Option<Box<Request>>,
    /// Sentences about doubtful values, for the answer to its caller.
    #[serde(skip)]
    pub warnings: Vec<String>,
}

/// Only for a change: how it is ordered among the other changes of its places.
#[allow(clippy::struct_excessive_bools)]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderOptions {
    /// Its `sequence` is also compared with those of other subjects and targets that have this option.
    pub sequence_of_place: bool,
    /// Until it is released, only other holds can change its places.
    pub hold: bool,
    /// It also lands over a commit that Muster did not make, and over a change that followed an earlier run of the same job.
    pub overwrite: bool,
    /// It is admitted although a later change of its places has not landed yet. It lands only if that change does not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub wait_in_turn: bool,
}

impl Request {
    /// The revoke that Muster itself admits when a grant has expired.
    pub fn expiry_revoke(subject: SubjectId, target: TargetKey) -> Self {
        Self { action: Action::Revoke, ..Self::found(subject, target) }
    }

    /// The revoke of an offboard, which undoes the stored grant.
    pub fn offboarding(subject: SubjectId, target: TargetKey) -> Self {
        Self { is_offboard: true, reason: Some(OFFBOARD_REASON.to_owned()), ..Self::expiry_revoke(subject, target) }
    }

    /// The revoke of an offboard that needs no stored grant, and removes only what the places find.
    pub fn offboarding_by_places(subject: SubjectId, target: TargetKey) -> Self {
        let change = Change::Revoke(RevokeChange { removes_entries: true, ..RevokeChange::default() });
        Self { change: Some(change), ..Self::offboarding(subject, target) }
    }

    /// A caller's text as a `reason`. It must not look like that of an offboard, and must still fit with its quotes. The hashes of stored
    /// keys have these quotes.
    pub fn callers_reason(reason: String) -> String {
        if reason.starts_with(OFFBOARD_REASON) { format!("{reason:?}").chars().take(REASON_MAX).collect() } else { reason }
    }

    /// The `reason` of an offboard's revoke, with as much of the operator's reason as fits.
    pub fn offboard_reason(of_operator: &str) -> String {
        format!("{OFFBOARD_REASON}: {of_operator}").chars().take(REASON_MAX).collect()
    }

    /// The grant that Muster itself admits to restore the earlier state of an access.
    pub fn restoring(subject: SubjectId, target: TargetKey, earlier: Earlier) -> Self {
        let Earlier { granted, expires_at } = earlier;
        let change = Change::Grant(granted);
        Self { expires_at, is_endless: expires_at.is_none(), bytes: change.bytes(), change: Some(change), ..Self::found(subject, target) }
    }

    /// The subject and the target, as the places of a layout name them.
    pub fn access(&self) -> places::Access {
        places::Access { subject: self.subject.to_string(), target: self.target.to_string() }
    }

    /// The grant that describes an access which was found in the repository.
    pub fn found(subject: SubjectId, target: TargetKey) -> Self {
        Self {
            subject,
            target,
            action: Action::Grant,
            expires_at: None,
            attributes: Map::new(),
            approval_ref: None,
            change: None,
            priority: 0,
            bytes: 0,
            is_endless: false,
            is_temporary: false,
            sequence: None,
            order: OrderOptions::default(),
            promotion: None,
            duration_s: None,
            reason: None,
            is_break_glass: false,
            names_no_repository: false,
            ordered_by: None,
            owes_return: false,
            is_offboard: false,
            asked: None,
            warnings: Vec::new(),
        }
    }

    /// The reference of the approval. An empty reference counts as missing. Only the payload hash distinguishes the two, because stored
    /// idempotency keys depend on it.
    pub fn approval(&self) -> Option<&str> {
        self.approval_ref.as_deref().filter(|reference| !reference.is_empty())
    }

    /// The same request, with its subject and target as they are stored.
    pub fn spelled(&self, subject: SubjectId, target: TargetKey) -> Self {
        Self { subject, target, asked: Some(self.as_asked()), ..self.clone() }
    }

    fn as_asked(&self) -> Box<Self> {
        self.asked.clone().unwrap_or_else(|| Box::new(self.clone()))
    }

    /// Whether an access that this grant changes keeps its attributes.
    pub fn keeps_attributes(&self) -> bool {
        self.change.is_none() && self.attributes.is_empty()
    }

    /// Whether an access that this grant changes keeps its end.
    pub fn keeps_end(&self) -> bool {
        self.expires_at.is_none() && self.duration_s.is_none() && !self.is_endless
    }

    /// Whether its caller sent no end, even if the admission has added that of the access.
    pub fn was_sent_without_end(&self) -> bool {
        self.asked.as_deref().unwrap_or(self).keeps_end()
    }

    /// The end of the access, if the request is admitted at this time.
    pub fn end(&self, now: Moment) -> Option<Moment> {
        self.duration_s.map(|seconds| now.plus(Span(seconds))).or(self.expires_at)
    }

    /// The same request, with the attributes and the end that the access keeps.
    pub fn keeping(&self, attributes: Option<Map<String, Value>>, expires_at: Option<Moment>) -> Self {
        let attributes = attributes.unwrap_or_else(|| self.attributes.clone());
        Self { attributes, expires_at: expires_at.or(self.expires_at), asked: Some(self.as_asked()), ..self.clone() }
    }

    /// SHA-256 of the canonical command with its defaults filled: the same for bodies that differ only in spelling, order of members or
    /// omitted defaults. Numbers are rounded before, because stored idempotency keys depend on hashes of rounded numbers.
    pub fn payload_hash(&self) -> [u8; 32] {
        if let Some(asked) = &self.asked {
            return asked.payload_hash();
        }
        let expires_at = if self.is_endless { NEVER.into() } else { serde_json::json!(self.expires_at) };
        // Without `keep_type` and `keep_form`, a job with a fixed key can run again with a newer command.
        let mut change = self.change.clone();
        if let Some(Change::Value(change)) = &mut change {
            change.keep_type.clear();
            change.keep_form.clear();
        }
        let mut command = serde_json::json!({
            "subject_id": self.subject, "target_key": self.target, "action": self.action.name(), "expires_at": expires_at,
            "attributes": self.attributes, "approval_ref": self.approval_ref, "change": change, "priority": self.priority,
        });
        // Stored hashes do not have these members.
        let newer = [
            ("sequence", self.sequence.map(Value::from)),
            // `sequence_of_place` and `wait_in_turn` are left out, so that a job with a fixed key can run again with a newer command.
            ("hold", self.order.hold.then_some(true.into())),
            ("overwrite", self.order.overwrite.then_some(true.into())),
            ("temporary", self.is_temporary.then_some(true.into())),
            ("duration_s", self.duration_s.map(Value::from)),
            ("reason", self.reason.clone().map(Value::from)),
            ("break_glass", self.is_break_glass.then_some(true.into())),
        ];
        for (name, value) in newer.into_iter().filter_map(|(name, value)| Some((name, value?))) {
            command[name] = value;
        }
        canonical::hash(&edits::rounded(&command))
    }

    /// The file of a grant without `change`: pretty JSON that ends with a line break.
    pub fn template_file(&self) -> String {
        serde_json::to_string_pretty(&edits::AsWritten(&self.template_value())).unwrap_or_default() + "\n"
    }

    fn template_value(&self) -> Value {
        let mut file = serde_json::json!({ "subject_id": self.subject, "target_key": self.target, "attributes": self.attributes });
        if let Some(expires_at) = self.expires_at {
            file["expires_at"] = expires_at.to_rfc3339().into();
        }
        file
    }
}

#[cfg(test)]
mod tests;
