//! Puts the findings of a comparison into the words of `drift`, `adopt` and the audit.

use api::accesses::ByHand;
use api::ops::branch::{AccessName, DifferingAccess};
use model::moment::Moment;
use model::state::HandChange;
use pipeline::accesses::{Difference, Finding};
use pipeline::relay::Relay;
use pipeline::survey::BranchAccess;
use serde_json::{Value, json};
use shared::StoreError;
use shared::transactions::command::{self, Command, Concerns};
use shared::transactions::operate::record_command::RecordCommand;

const MISSING: &str = "its change is missing on the target branch";

/// The recorded edit by hand that the branch still has, and that `adopt` has not confirmed.
pub(crate) fn unconfirmed(finding: &Finding) -> Option<HandChange> {
    if finding.difference == Difference::Same { finding.recorded.as_ref()?.unconfirmed() } else { None }
}

/// The edit by hand that `adopt` can confirm only when the request for the access has ended.
pub(crate) fn pending(finding: &Finding) -> Option<HandChange> {
    if finding.difference == Difference::Underway { finding.recorded.as_ref()?.row.pending } else { None }
}

fn by_hand(finding: &Finding) -> Option<ByHand> {
    if pending(finding).is_some() {
        return finding.recorded.as_ref()?.pending_mark();
    }
    unconfirmed(finding)?;
    let row = &finding.recorded.as_ref()?.row;
    Some(ByHand { commit: row.commit_sha.clone()?, author: row.author.clone(), confirmed: false })
}

/// The end that will not happen if the branch stays as it is.
pub(crate) fn lost_end(finding: &Finding) -> Option<Moment> {
    let recorded = finding.recorded.as_ref()?;
    match finding.difference {
        Difference::Same => recorded.lost_end(),
        Difference::Absent if finding.lacks_list && !recorded.row.is_carried => recorded.row.expires_at,
        _ => None,
    }
}

pub(crate) fn name(finding: &Finding) -> AccessName {
    AccessName { by_hand: by_hand(finding), ..AccessName::new(&finding.key.0, &finding.key.1) }
}

/// Whether neither a request nor an operator has given this entry.
pub(crate) fn is_without_access(finding: &Finding) -> bool {
    finding.difference == Difference::Unrecorded
        || pending(finding) == Some(HandChange::Added)
        || matches!(unconfirmed(finding), Some(HandChange::Added | HandChange::Moved | HandChange::Returned))
}

pub(crate) fn is_removed(finding: &Finding) -> bool {
    finding.difference == Difference::Absent || matches!(unconfirmed(finding), Some(HandChange::Removed | HandChange::ListRemoved))
}

/// `None`: the branch has the access as it was granted, or it was never granted.
pub(crate) fn described(finding: &Finding) -> Option<DifferingAccess> {
    let gone = is_removed(finding) || finding.difference == Difference::Incomplete || pending(finding) == Some(HandChange::Removed);
    let mut reason = match (&finding.difference, unconfirmed(finding).or(pending(finding))) {
        _ if gone => MISSING.to_owned(),
        (Difference::Misfit { reason }, _) => reason.clone(),
        (Difference::Hidden, _) => "Muster cannot read a file that may have its entry".to_owned(),
        (Difference::Changed, _) | (_, Some(HandChange::Changed)) => match finding.entry.as_ref()? {
            BranchAccess::File { path, .. } => format!("its file {path:?} has another content"),
            BranchAccess::Entries(found) => format!("its entry has the attributes {}", json!(found.listed)),
        },
        _ => return None,
    };
    if let Some(end) = lost_end(finding) {
        reason += &format!(", so its end at {} will not happen", end.to_rfc3339());
    } else if gone && let Some(end) = finding.recorded.as_ref()?.row.expires_at {
        reason += &format!("; if the person only has a new name there, `muster link` keeps the end at {}", end.to_rfc3339());
    }
    let AccessName { subject_id, target_key, by_hand } = name(finding);
    let operation_id = finding.recorded.as_ref()?.row.granted_by.as_ref()?.to_string();
    Some(DifferingAccess { subject_id, target_key, operation_id, gone, reason, by_hand })
}

/// If an access stays in force although its change is missing, records that, so that a new grant may write it again. There is one record for
/// each grant, and admission finds it by its key. Returns whether the record is new.
pub(crate) async fn record_gone(relay: &Relay, finding: &Finding, order: &Command) -> Result<bool, StoreError> {
    if !matches!(finding.difference, Difference::Absent | Difference::Incomplete) {
        return Ok(false);
    }
    let operation = finding.recorded.as_ref().and_then(|recorded| recorded.row.granted_by.clone());
    let Some(token) = operation.as_ref().and_then(|grant| grant.bytes()) else { return Ok(false) };
    let command = Command { token, ..order.causing("vanished", MISSING) };
    if command.is_recorded(&relay.store).await? {
        return Ok(false);
    }
    let concerns = Concerns { operation, ..Concerns::default() };
    let change = command::Change { before: Value::Null, after: json!({ "gone": true }) };
    let _ = relay.store.run(&RecordCommand { command, concerns, change }).await?;
    Ok(true)
}
