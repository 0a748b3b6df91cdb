//! The admission of the revokes that a review decides. The caller's transaction writes the rows.

use std::sync::atomic::AtomicBool;

use super::approved::because;
use super::steps::{self, Decided, completed, decide};
use super::{Admission, AdmitOutcome, Member, Terms, read, write};
use crate::error::StoreError;
use crate::packet::Statement;
use crate::tx::Tx;

pub(crate) struct Revokes {
    /// For each member: its admission, or why there is none.
    pub answers: Vec<Result<Admission, String>>,
    pub rows: Vec<Statement>,
}

/// Each member has the version of the access that the reviewer saw. `None`: an access has another one now.
pub(crate) async fn reviewed_revokes(tx: &mut Tx<'_>, members: &[Member], terms: Terms) -> Result<Option<Revokes>, StoreError> {
    let mut state = read::stored_state(tx, members, &AtomicBool::new(true)).await?;
    let members = completed(members, &state)?;
    if !state.changed_while_read.is_empty() || members.iter().any(|member| state.has_changed_for(member)) {
        return Ok(None);
    }
    let Decided { answers, admitted } = decide(&members, &mut state, terms)?;
    let answer = |outcome| match outcome {
        AdmitOutcome::Admitted(admission) => Ok(admission),
        refusal => Err(because(refusal)),
    };
    let rows = steps::rows(&admitted, &state, write::Beside::default())?;
    Ok(Some(Revokes { answers: answers.into_iter().map(answer).collect(), rows }))
}
