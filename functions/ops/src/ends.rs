//! An entry that a person has renamed keeps its end, whether `link` comes before `adopt` or after it.

use api::ops::persons::KeptEnd;
use model::ids::{OperationId, RequestKey, SubjectId};
use model::request::Request;
use shared::StoreError;
use shared::read::access::accesses::unended;
use shared::read::access::renamed::{self, NamedAccess};
use shared::read::persons::{AskedNames, persons};
use shared::store::Store;
use shared::transactions::access::adopt::Present;
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_or_rehearse};
use shared::transactions::command::Command;

/// Gives each new access the end that the person has for its target under a linked name.
pub async fn inherit(store: &Store, new: &mut [Present]) -> Result<(), StoreError> {
    let names = AskedNames::of(new.iter().map(|one| one.subject.as_str()));
    let persons = persons(store, &names).await?;
    let mut wanted = Vec::new();
    for one in new.iter() {
        wanted.extend(persons.other_names(&one.subject).into_iter().map(|name| (name, one.target.clone())));
    }
    let mut ending = renamed::accesses(store, &wanted).await?;
    ending.retain(|old| old.expires_at.is_some() && !old.status.is_reappliable());
    for one in new {
        let is_same = |old: &&NamedAccess| old.target_key == one.target && persons.are_one(old.subject_id.as_str(), one.subject.as_str());
        let Some(old) = ending.iter().filter(is_same).min_by_key(|old| old.expires_at) else { continue };
        one.expires_at = one.expires_at.or(old.expires_at);
        // An earlier state with its own files or edits has the old name in them, so it cannot return.
        if let Some(granted) = old.granted()
            && granted.is_temporary
            && granted.earlier.as_ref().is_some_and(|earlier| earlier.granted.listed.is_some())
        {
            one.change.is_temporary = true;
            one.change.earlier = granted.earlier;
        }
    }
    Ok(())
}

/// Requests the ends that `adopt` has dropped while these names of one person were not linked.
pub async fn bring_back(store: &Store, names: &[SubjectId], command: &Command) -> Result<Vec<KeptEnd>, StoreError> {
    let mut wanted = Vec::new();
    for name in names {
        for access in unended(store, name).await? {
            wanted.extend(names.iter().map(|name| (name.clone(), access.target.clone())));
        }
    }
    wanted.sort();
    wanted.dedup();
    let all = renamed::accesses(store, &wanted).await?;
    let mut kept = Vec::new();
    for new in &all {
        let Some(end) = all.iter().filter(|old| new.has_replaced(old)).filter_map(|old| old.expires_at).min() else { continue };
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
