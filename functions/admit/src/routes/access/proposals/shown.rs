//! A proposal as one caller sees it, by the present rules.

use std::collections::BTreeSet;

use api::deploys::ChangedValue;
use api::proposals::{CurrentAccess, Decision, OwnChange, ProposalAnswer, WholeFile};
use model::codes;
use model::decide::claim::words::asked_from;
use model::decide::values::secrets::origin_by_values;
use model::ids::SubjectId;
use model::moment::Moment;
use model::proposal::Content;
use model::request::{Base, Change, FileChange, FileEdit};
use model::secrets::{Audience, Patterns, shown_edit, shown_file, stored};
use model::state::{OwnerVerdict, ProposalStatus};
use serde_json::json;
use shared::read::admit::proposal_view::{DecisionView, ProposalView};

use crate::caller::redact;
use crate::caller::sight::{Act, Sight};

pub(crate) fn may_decide(sight: &Sight<'_>, ProposalView { row, decisions, .. }: &ProposalView) -> bool {
    row.status == ProposalStatus::Open
        && !row.is_late
        && sight.may(Act::DecideProposal, &row.about())
        && !decisions.iter().any(|decision| sight.identity.is(&decision.person))
}

pub(super) fn shown(sight: &Sight<'_>, proposal: ProposalView, values: Vec<ChangedValue>, patterns: &Patterns) -> ProposalAnswer {
    let may_decide = may_decide(sight, &proposal);
    let ProposalView { mut row, mut content, clearance, decisions } = proposal;
    let is_open = row.status == ProposalStatus::Open;
    let rule = sight.rule_set(&row.partition).and_then(|set| set.rules.named(&row.rule));
    let requester = row.requester.as_ref().unwrap_or(&row.requested_by);
    let approvers: Vec<SubjectId> =
        rule.iter().flat_map(|rule| rule.approvers_of(requester, &row.subject_id, &sight.persons)).cloned().collect();
    // A link after the last approval changes nothing.
    let is_admitted = clearance.is_some();
    // The first approval of each of these persons counts.
    let mut counted: BTreeSet<String> = match clearance {
        Some(clearance) => clearance.approvers.iter().map(|name| sight.persons.main_name(name)).collect(),
        None => {
            let named = rule.iter().flat_map(|rule| rule.named_approvers_of(requester, &row.subject_id, &sight.persons));
            let members = decisions.iter().filter(|one| rule.is_some_and(|rule| rule.has_group_of(one.member_of.as_deref())));
            named.map(|name| sight.persons.main_name(name.as_str())).chain(members.map(|one| one.main_name.clone())).collect()
        }
    };
    let count = |decision: DecisionView| Decision {
        counts: match decision.verdict {
            OwnerVerdict::Deny => true,
            OwnerVerdict::Approve if is_admitted => counted.remove(&sight.persons.main_name(&decision.person)),
            OwnerVerdict::Approve => !decision.is_by_party && counted.remove(&decision.main_name),
        },
        person: decision.person,
        verdict: decision.verdict.into(),
        comment: decision.comment,
        decided_at: decision.decided_at,
    };
    let decisions: Vec<Decision> = decisions.into_iter().map(count).collect();
    if is_open {
        row.needed = rule.map_or(row.needed, |rule| rule.needed().max(row.needed));
        row.given = decisions.iter().map(|decision| u8::from(decision.counts)).fold(0, u8::saturating_add);
    }
    if content.request.change.as_ref().is_some_and(|change| redact::hides_change(sight, row.about(), change)) {
        content.request.change = None;
        content.request.asked = None;
        content.asked.clear();
    }
    let sees_access = sight.may(Act::ReadAccess, &row.about());
    let shortens = is_open && sees_access && Moment::parse(&row.now).is_ok_and(|now| content.shortens(now));
    let Content { request, asked, current, .. } = if sees_access { content } else { as_sent(content) };
    ProposalAnswer {
        may_decide,
        may_approve: may_decide && sight.rule_set(&row.partition).is_some_and(|set| !set.is_stale),
        may_withdraw: is_open && sight.may(Act::WithdrawProposal, &row.about()),
        proposal_id: row.proposal_id.to_string(),
        status: row.status.into(),
        action: row.action.into(),
        subject_id: row.subject_id.to_string(),
        target_key: row.target_key.to_string(),
        partition: row.partition,
        rule: row.rule,
        requested_by: row.requested_by,
        requester: row.requester,
        promotion: None,
        hash: row.hash,
        needed: row.needed,
        given: row.given,
        explanation: codes::sentence(row.code.as_deref()).map(str::to_owned),
        why: None,
        code: row.code,
        message: row.message,
        operation_id: row.operation_id.map(|id| id.to_string()),
        deadline: row.deadline,
        created_at: row.created_at,
        ended_at: row.ended_at,
        reason: request.reason,
        attributes: request.attributes,
        expires_at: request.expires_at.map(Moment::to_rfc3339),
        duration_s: request.duration_s,
        temporary: request.is_temporary,
        afterwards: Vec::new(),
        default_role: None,
        changes: lines(request.change.as_ref(), &asked, &values, patterns),
        sequence: request.sequence,
        change: request.change.as_ref().map(|change| in_form_of_request(change, &values, patterns)),
        values,
        summary: Vec::new(),
        is_rollback: request.change.as_ref().is_some_and(Change::is_rollback),
        current: current.map(|access| CurrentAccess {
            attributes: access.attributes,
            expires_at: access.expires_at.map(Moment::to_rfc3339),
            afterwards: Vec::new(),
        }),
        shortens,
        approvers: approvers.iter().map(SubjectId::to_string).collect(),
        decisions,
        waits: None,
    }
}

/// Without all that the request takes from the existing access.
fn as_sent(mut content: Content) -> Content {
    let request = content.request.asked.take().map_or(content.request, |sent| *sent);
    let asked = if content.current.is_some() { Vec::new() } else { content.asked };
    Content { request, asked, current: None, ..content }
}

/// The stored lines were written before the file was read, so they lack the data of a ConfigMap.
fn lines(change: Option<&Change>, asked: &[String], values: &[ChangedValue], patterns: &Patterns) -> Vec<String> {
    let origin = |change: &Change, file: &FileEdit| origin_by_values(change, file, values, patterns);
    let mut lines = asked_from(change.filter(|change| change.sets_values()), origin, patterns, Audience::Trusted);
    lines.extend(asked.iter().skip(lines.len()).map(|line| stored::changes(line, patterns, Audience::Trusted)));
    lines
}

/// The change without its secrets. The stored form of a change differs from the form in `POST /requests`.
fn in_form_of_request(change: &Change, values: &[ChangedValue], patterns: &Patterns) -> OwnChange {
    let edit = |file: &FileEdit| {
        let in_file = patterns.in_file(&file.path, origin_by_values(change, file, values, patterns));
        FileEdit { path: file.path.clone(), edit: shown_edit(&file.edit, in_file) }
    };
    let file = |FileChange { path, content, base }: &FileChange| WholeFile {
        path: path.clone(),
        content: content.as_deref().map(|content| shown_file(path, content, patterns)),
        delete: content.is_none(),
        base: base.as_ref().map(|base| match base {
            Base::Absent => "absent".to_owned(),
            Base::Sha256(hash) | Base::Written(hash) => hash.clone(),
        }),
    };
    OwnChange { files: change.files().iter().map(file).collect(), edits: change.edits().iter().map(|file| json!(edit(file))).collect() }
}
