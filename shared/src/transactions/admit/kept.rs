//! Completes a grant. If it changes an access in force, the attributes and the end that it leaves out stay as they are. A duration starts now.

use std::borrow::Cow;

use model::moment::Moment;
use model::request::{Change, Request, is_same};
use places::Attributes;
use serde_json::Value;

use super::Member;
use super::stored_state::{Access, Partition, StoredState};

/// The members, completed with the attributes and ends that their accesses keep or get.
pub(super) fn with_kept<'m>(mut members: Cow<'m, [Member]>, state: &StoredState) -> Cow<'m, [Member]> {
    for at in 0..members.len() {
        let request = &members[at].request;
        let in_force = state.in_force(request);
        // A spreadsheet has the present end without the fraction of its second.
        let is_kept = |end: &Moment| request.keeps_end() || request.expires_at.is_some_and(|asked| asked.unix_s() == end.unix_s());
        let kept_end = in_force.and_then(|(access, _)| access.expires_at).filter(is_kept);
        let expires_at = request.duration_s.and_then(|_| request.end(state.now)).or(kept_end);
        let attributes = in_force.and_then(|(access, partition)| kept_attributes(request, access, partition));
        let has_return = in_force.is_some_and(|(access, partition)| keeps_return(request, access, partition, state.now));
        if has_return || expires_at.is_some() || attributes.as_ref().is_some_and(|kept| !kept.is_empty()) {
            let is_temporary = request.is_temporary || has_return;
            members.to_mut()[at].request = Request { is_temporary, ..request.keeping(attributes, expires_at) };
        }
    }
    members
}

/// A grant that keeps the end of a temporary role, or extends that role, also keeps what returns afterwards. The request says so, because
/// approvers decide on it.
fn keeps_return(request: &Request, access: &Access, partition: &Partition, now: Moment) -> bool {
    let Some(present_end) = access.expires_at else { return false };
    if request.keeps_end() {
        return access.granted.after(present_end).is_some();
    }

    let Some(end) = request.end(now) else { return false };
    let is_extension = end.unix_s() >= present_end.unix_s() && has_same_role(request, access, partition);
    is_extension && access.granted.after(end).is_some()
}

/// If the access has no role, each of its attributes may be the right that it gives.
pub(super) fn has_same_role(request: &Request, access: &Access, partition: &Partition) -> bool {
    if let Some(Change::Grant(own)) = &request.change {
        return is_same(&access.granted, own);
    }

    let present = partition.layout.attributes_of(&access.granted, request);
    let has_role = present.contains_key("role");
    let mut compared = request.attributes.iter().filter(|(name, _)| !has_role || *name == "role");
    compared.all(|(name, value)| present.get(name).unwrap_or(&Value::Null) == value)
}

/// An entry in the places of a layout also keeps the attributes that a grant leaves out beside those that it names. With rules, the request
/// gets them too: the rules judge it with them, and the next request finds them in its change.
fn kept_attributes(request: &Request, access: &Access, partition: &Partition) -> Option<Attributes> {
    let is_merged = partition.has_rules && partition.layout.listing.is_some() && request.change.is_none();
    if !is_merged && !request.keeps_attributes() {
        return None;
    }
    let mut kept = partition.layout.attributes_of(&access.granted, request);
    kept.extend(request.attributes.clone());
    Some(kept)
}
