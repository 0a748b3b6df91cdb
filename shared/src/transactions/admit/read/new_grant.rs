//! The short read for the most common admission: a single grant of a known target, with a new access and a new idempotency key.
//!
//! It gives the same state as the full read. It is cheaper, because it reads by keys instead of lists, and joins no earlier request.

use super::statements::{FIND_ACCESS_OR_KEY, READ_SPELLINGS, READ_TARGET, READ_TURNS};
use super::{rules, targets};
use crate::error::StoreError;
use crate::read::spellings::SUBJECT;
use crate::request::Request;
use crate::state::Action;
use crate::transactions::admit::ground::{Backlog, Ground, Partition};
use crate::transactions::admit::spelled::Spellings;
use crate::transactions::admit::{MEMBERS_MAX, Member};
use crate::tx::{Tx, typed};

/// A grant without its own change. The files of such a change may belong to other accesses.
pub(in crate::transactions::admit) fn is_plain_grant(request: &Request) -> bool {
    request.action == Action::Grant && request.change.is_none()
}

/// The turns give an estimate of a caller's waiting requests. From this estimate on, the full read must count them.
pub(in crate::transactions::admit) fn uncounted_max(member: &Member, partition: &Partition) -> u64 {
    if member.is_operator { u64::MAX } else { partition.waiting_max.saturating_sub(MEMBERS_MAX as u64) }
}

/// `None`: the members need the full read.
pub(super) async fn read(tx: &mut Tx<'_>, members: &[Member]) -> Result<Option<Ground>, StoreError> {
    let [member @ Member { request, principal, .. }] = members else { return Ok(None) };
    if !is_plain_grant(request) {
        return Ok(None);
    }
    let (subject, target) = (&request.subject, &request.target);
    let reads = vec![
        (READ_TARGET, (target,).into()),
        (READ_TURNS, (target, principal).into()),
        (READ_SPELLINGS, (subject.folded(), target.folded()).into()),
        // The key is read last, as in the full read.
        (FIND_ACCESS_OR_KEY, (subject, target, principal, &member.key).into()),
    ];
    let mut ground = Ground::default();
    let mut answers = rules::look_around(tx, members, &[target].into(), reads, &mut ground).await?.into_iter();
    let mut next = || answers.next().unwrap_or_default();

    targets::add(typed(READ_TARGET, next())?, &mut ground)?;
    let Some((key, partition)) = ground.partitions.first_key_value() else { return Ok(None) };
    if rules::are_missing(tx, &ground) {
        return Ok(None);
    }
    if let Some((Some(first_turn), Some(last_turn))) = typed::<(Option<u64>, Option<u64>)>(READ_TURNS, next())?.pop() {
        let waiting = last_turn - first_turn + 1;
        if waiting >= uncounted_max(member, partition) {
            return Ok(None);
        }
        ground.backlogs.insert((principal.clone(), key.clone()), Backlog { last_turn, waiting });
    }
    ground.spellings = Spellings::of(typed(READ_SPELLINGS, next())?);
    let has_other_spelling = ground.spellings.of_name(SUBJECT, subject.folded()).any(|spelled| spelled != subject.as_str());
    let is_new = next().is_empty();
    Ok((is_new && !has_other_spelling).then_some(ground))
}
