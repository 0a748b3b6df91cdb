//! The names under which the rows of a request may be stored.

use model::ids::{PartitionKey, SubjectId, TargetKey};
use model::no_target::partition_in;
use model::request::Request;

use crate::error::StoreError;
use crate::read::spellings::{SUBJECT, TARGET};
use crate::transactions::admit::stored_state::StoredState;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Names {
    pub target: TargetKey,
    /// The request's spelling, then the other stored ones, oldest first.
    pub subjects: Vec<SubjectId>,
    /// The partition of a change, if it is not that of its target, or if the name of the target contains it.
    pub sibling: Option<PartitionKey>,
}

impl Names {
    pub fn given(request: &Request) -> Self {
        Self { target: request.target.clone(), subjects: vec![request.subject.clone()], sibling: partition_in(request.target.as_str()) }
    }

    /// The target has the request's spelling if such a target exists, and otherwise the spelling that was stored first.
    pub fn stored(request: &Request, state: &StoredState) -> Result<Self, StoreError> {
        let mut names = Self::given(request);
        let is_exact = state.targets.get(&request.target).is_some_and(|target| !target.is_new);
        if !is_exact && let Some(first) = state.spellings.of_name(TARGET, request.target.folded()).next() {
            names.target = TargetKey::parse(first)?;
        }
        for other in state.spellings.of_name(SUBJECT, request.subject.folded()).filter(|other| *other != request.subject.as_str()) {
            names.subjects.push(SubjectId::parse(other)?);
        }
        let home = state.targets.get(&names.target).map(|target| &target.partition);
        let routed = state.route(request, &names.target).ok().filter(|key| home.is_some_and(|home| home != key));
        names.sibling = routed.or_else(|| partition_in(names.target.as_str()));
        Ok(names)
    }
}
