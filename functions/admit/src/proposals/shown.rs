//! A proposal as one caller sees it, by the present rules.

use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use shared::codes;
use shared::ids::SubjectId;
use shared::moment::Moment;
use shared::read::proposal_view::{DecisionView, ProposalRow, ProposalView};
use shared::request::{Base, Change, FileChange};
use shared::state::{OwnerVerdict, ProposalStatus};
use shared::transactions::proposals::Content;

use crate::sight::{About, Sight};

#[derive(Serialize)]
pub(super) struct Shown {
    #[serde(flatten)]
    row: ProposalRow,
    #[serde(skip_serializing_if = "Option::is_none")]
    explanation: Option<&'static str>,
    #[serde(flatten)]
    asked: Asked,
    /// An approval now would end the access earlier.
    shortens: bool,
    approvers: Vec<SubjectId>,
    decisions: Vec<Counted>,
    #[serde(flatten)]
    rights: Rights,
}

#[derive(Serialize)]
struct Asked {
    reason: Option<String>,
    #[serde(serialize_with = "as_written")]
    attributes: Value,
    expires_at: Option<Moment>,
    duration_s: Option<u64>,
    temporary: bool,
    changes: Vec<String>,
    #[serde(serialize_with = "as_written")]
    change: Value,
    #[serde(serialize_with = "as_written")]
    current: Value,
}

#[derive(Serialize)]
struct Counted {
    #[serde(flatten)]
    decision: DecisionView,
    counts: bool,
}

#[derive(Serialize)]
struct Rights {
    may_decide: bool,
    /// While the rules are unconfirmed, an owner can only deny.
    may_approve: bool,
    may_withdraw: bool,
}

impl Shown {
    pub fn to(sight: &Sight<'_>, ProposalView { mut row, content, clearance, decisions }: ProposalView) -> Self {
        let (caller, is_open) = (sight.identity, row.status == ProposalStatus::Open);
        let rule = sight.rule(&row.partition, &row.rule);
        let requester = row.requester.as_ref().unwrap_or(&row.requested_by);
        let approvers: Vec<SubjectId> = rule.iter().flat_map(|rule| rule.approvers_of(requester, &row.subject_id)).cloned().collect();
        let counted: Vec<String> = match clearance {
            Some(clearance) => clearance.approvers.into_iter().flat_map(SubjectId::parse).map(|person| person.folded()).collect(),
            None => approvers.iter().map(SubjectId::folded).collect(),
        };
        let may_decide = is_open
            && !row.is_late
            && caller.principal.as_str() != row.requested_by
            && approvers.iter().any(|approver| caller.is(approver.as_str()))
            && !decisions.iter().any(|decision| caller.is(&decision.person));
        let count = |decision: DecisionView| Counted {
            counts: decision.verdict == OwnerVerdict::Deny || counted.contains(&decision.person),
            decision,
        };
        let decisions: Vec<Counted> = decisions.into_iter().map(count).collect();
        if is_open {
            row.needed = rule.map_or(row.needed, |rule| rule.needed().max(row.needed));
            row.given = decisions.iter().map(|decision| u8::from(decision.counts)).fold(0, u8::saturating_add);
        }
        let rights = Rights {
            may_decide,
            may_approve: may_decide && sight.rule_set(&row.partition).is_some_and(|set| !set.is_stale),
            may_withdraw: is_open && sight.may_withdraw_proposal(&row),
        };
        let sees_access = sight.sees_access(&About::proposal(&row));
        let shortens = is_open && sees_access && Moment::parse(&row.now).is_ok_and(|now| content.shortens(now));
        let asked = if sees_access { Asked::completed(content) } else { Asked::as_sent(content) };
        Self { explanation: codes::sentence(row.code.as_deref()), row, asked, shortens, approvers, decisions, rights }
    }
}

impl Asked {
    fn completed(Content { request, asked, current, .. }: Content) -> Self {
        let attributes = request.attributes;
        Self {
            reason: request.reason,
            attributes: attributes.into(),
            expires_at: request.expires_at,
            duration_s: request.duration_s,
            temporary: request.is_temporary,
            changes: asked,
            change: request.change.as_ref().map(in_form_of_request).into(),
            current: json!(current),
        }
    }

    /// Without all that the request takes from the existing access.
    fn as_sent(mut content: Content) -> Self {
        let request = content.request.asked.take().map_or(content.request, |sent| *sent);
        let asked = if content.current.is_some() { Vec::new() } else { content.asked };
        Self::completed(Content { request, asked, current: None, ..content })
    }
}

/// The stored form of a change differs from the form in `POST /requests`.
fn in_form_of_request(change: &Change) -> Value {
    let file = |FileChange { path, content, base }: &FileChange| {
        let mut file =
            content.as_ref().map_or_else(|| json!({ "path": path, "delete": true }), |text| json!({ "path": path, "content": text }));
        if let Some(base) = base {
            file["base"] = match base {
                Base::Absent => json!("absent"),
                Base::Sha256(hash) | Base::Written(hash) => json!(hash),
            };
        }
        file
    };
    json!({ "files": change.files().iter().map(file).collect::<Vec<_>>(), "edits": change.edits() })
}

/// An approver must read `1.10` as it will be written.
fn as_written<S: Serializer>(value: &Value, serializer: S) -> Result<S::Ok, S::Error> {
    edits::AsWritten(value).serialize(serializer)
}
