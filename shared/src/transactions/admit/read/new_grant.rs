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
use crate::tx::{Tx, typed};

/// `None`: the members need the full read.
pub(super) async fn read(tx: &mut Tx<'_>, members: &[Member], has_seen_rules: &AtomicBool) -> Result<Option<StoredState>, StoreError> {
    let [member @ Member { request, principal, .. }] = members else { return Ok(None) };
    // The files of a caller's own change may belong to other accesses.
    if request.action != Action::Grant || request.change.is_some() {
        return Ok(None);
    }
    let subject = &request.subject;
    let target = &request.target;
    let reads = vec![
        (READ_TARGET, (target,).into()),
        (READ_TURNS, (target, principal).into()),
        (READ_SPELLINGS, (subject.folded(), target.folded()).into()),
        // The key is read last, as in the full read.
        (FIND_ACCESS_OR_KEY, (subject, target, principal, &member.key, principal, &member.key).into()),
    ];
    let mut state = StoredState::before_read(has_seen_rules);
    let mut answers = super::look_around(tx, members, &serde_json::json!([{ "target": target }]), reads, &mut state).await?.into_iter();
    let mut next = || answers.next().unwrap_or_default();

    targets::add(typed(READ_TARGET, next())?, &mut state)?;
    let Some((key, partition)) = state.partitions.first_key_value() else { return Ok(None) };
    if rules::are_missing(has_seen_rules, &state) {
        return Ok(None);
    }
    if let Some((Some(first_turn), Some(last_turn))) = typed::<(Option<u64>, Option<u64>)>(READ_TURNS, next())?.pop() {
        // Near the limit, the full read counts the requests.
        let waiting = last_turn - first_turn + 1;
        if !member.is_operator && waiting + MEMBERS_MAX as u64 >= partition.waiting_max {
            return Ok(None);
        }
        state.backlogs.insert((principal.clone(), key.clone()), Backlog { last_turn, waiting });
    }
    state.spellings = Spellings::of(typed(READ_SPELLINGS, next())?);
    let has_other_spelling = state.spellings.of_name(SUBJECT, subject.folded()).any(|spelled| spelled != subject.as_str());
    let is_new = next().is_empty();
    Ok((is_new && !has_other_spelling).then_some(state))
}
