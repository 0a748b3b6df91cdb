//! An entry that a person has renamed keeps its end, also if `link` comes after Muster has recorded the new name.

use api::ops::persons::KeptEnd;
use model::ids::{OperationId, RequestKey, SubjectId};
use model::request::Request;
use shared::StoreError;
use shared::read::access::accesses::unended;
use shared::read::access::recorded::{self, Recorded};
use shared::store::Store;
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_or_rehearse};
use shared::transactions::command::Command;

/// Requests the ends that were dropped while these names of one person were not linked.
/// `ended`: only the end of this access, and only for an entry that is newer than it.
pub async fn bring_back(
    store: &Store,
    names: &[SubjectId],
    ended: Option<&Recorded>,
    command: &Command,
) -> Result<Vec<KeptEnd>, StoreError> {
    if names.len() < 2 {
        return Ok(Vec::new());
    }
    let mut wanted = Vec::new();
    for name in names {
        for access in unended(store, name).await? {
            wanted.extend(names.iter().map(|name| (name.clone(), access.target.clone())));
        }
    }
    wanted.sort();
    wanted.dedup();
    let all = recorded::of_names(store, &wanted).await?;
    let mut kept = Vec::new();
    for new in &all {
        // A role that a person has set instead of a temporary one outlasts its end.
        let outlasted = new.granted.cut_short().and_then(|state| state.expires_at);
        let dropped = all.iter().filter(|old| new.has_replaced(old) && old.row.expires_at != outlasted);
        let Some(end) = dropped.filter_map(|old| old.row.expires_at).min() else { continue };
        let new = &new.row;
        if ended.is_some_and(|old| old.row.target_key != new.target_key || new.created_at < old.row.updated_at) {
            continue;
        }
        let request = if end > new.now {
            Request { expires_at: Some(end), ..Request::found(new.subject_id.clone(), new.target_key.clone()) }
        } else {
            Request::expiry_revoke(new.subject_id.clone(), new.target_key.clone())
        };
        let reason = Some("a renamed entry keeps its end".to_owned());
        let request = Request { ordered_by: command.person.clone(), reason, ..request };
        let operation = OperationId::new();
        let key = RequestKey::parse(format!("link:{operation}"))?;
        let member = Member {
            principal: command.actor.clone(),
            key,
            operation,
            request,
            is_operator: true,
            caller: None,
            read_version: Some(new.version),
            forbidden_file: None,
        };
        let answer = admit_or_rehearse(store, &[member], Terms::STRICT_TARGETS, command.dry_run).await.pop();
        kept.push(KeptEnd {
            subject_id: new.subject_id.to_string(),
            target_key: new.target_key.to_string(),
            expires_at: end.to_rfc3339(),
            is_requested: matches!(answer, Some(Ok(AdmitOutcome::Admitted(_)))),
        });
    }
    Ok(kept)
}
