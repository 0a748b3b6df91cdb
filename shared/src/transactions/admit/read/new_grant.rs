//! The short read for the most common admission: a single grant of a known target, with a new access and a new idempotency key.
//!
//! It gives the same state as the full read. It is cheaper, because it reads by keys instead of lists, and joins no earlier request.

use std::sync::atomic::AtomicBool;

use model::state::Action;

use super::statements::{FIND_ACCESS_OR_KEY, READ_SPELLINGS, READ_TARGET, READ_TURNS};
use super::{rules, targets};
use crate::error::StoreError;
use crate::read::spellings::SUBJECT;
use crate::transactions::admit::spelled::Spellings;
use crate::transactions::admit::stored_state::{Backlog, StoredState};
use crate::transactions::admit::{MEMBERS_MAX, Member};
use crate::tx::{Trip, Tx};

/// `None`: the members need the full read.
pub(super) async fn read(tx: &mut Tx<'_>, members: &[Member], has_seen_rules: &AtomicBool) -> Result<Option<StoredState>, StoreError> {
    let [member @ Member { request, principal, .. }] = members else { return Ok(None) };
    // The files of a caller's own change may belong to other accesses.
    if request.action != Action::Grant || request.change.is_some() {
        return Ok(None);
    }
    let subject = &request.subject;
    let target = &request.target;

    let mut state = StoredState::before_read(has_seen_rules);
    let mut trip = Trip::default();
    let open_proposals = rules::read_open_proposals(&mut trip, members, &state);
    let target_rows = trip.read(READ_TARGET, (target,));
    let turns = trip.read::<(Option<u64>, Option<u64>)>(READ_TURNS, (target, principal));
    let spellings = trip.read(READ_SPELLINGS, (subject.folded(), target.folded()));
    // The key is read last, as in the full read.
    let access_or_key = trip.read(FIND_ACCESS_OR_KEY, (subject, target, principal, &member.key, principal, &member.key));
    let asked = serde_json::json!([{ "target": target }]);
    let mut answers = super::look_with_rights(tx, trip, open_proposals, members, &asked, &mut state).await?;

    targets::add(answers.take(target_rows)?, &mut state)?;
    let Some((key, partition)) = state.partitions.first_key_value() else { return Ok(None) };
    if rules::are_missing(has_seen_rules, &state) {
        return Ok(None);
    }
    if let Some((Some(first_turn), Some(last_turn))) = answers.take(turns)?.pop() {
        // Near the limit, the full read counts the requests.
        let waiting = last_turn - first_turn + 1;
        if !member.is_operator && waiting + MEMBERS_MAX as u64 >= partition.waiting_max {
            return Ok(None);
        }
        state.backlogs.insert((principal.clone(), key.clone()), Backlog { last_turn, waiting });
    }
    state.spellings = Spellings::of(answers.take(spellings)?);
    let has_other_spelling = state.spellings.of_name(SUBJECT, subject.folded()).any(|spelled| spelled != subject.as_str());
    let is_new = !answers.exists(access_or_key)?;
    Ok((is_new && !has_other_spelling).then_some(state))
}
