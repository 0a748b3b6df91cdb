//! Completes a grant. If it changes an access in force, the attributes and the end that it leaves out stay as they are. A duration starts now.

use std::borrow::Cow;

use model::moment::Moment;
use model::request::Request;
use places::Attributes;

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
        if expires_at.is_some() || attributes.as_ref().is_some_and(|kept| !kept.is_empty()) {
            let is_temporary = request.is_temporary || in_force.is_some_and(|(access, _)| keeps_return(request, access));
            members.to_mut()[at].request = Request { is_temporary, ..request.keeping(attributes, expires_at) };
        }
    }
    members
}

/// A grant that keeps the end of a temporary role also keeps what returns then. The request says so, because approvers decide on it.
fn keeps_return(request: &Request, access: &Access) -> bool {
    request.keeps_end() && access.expires_at.is_some_and(|end| access.granted.after(end).is_some())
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
