//! Admits a few new grants of one caller for one target in one round trip, if the process remembers the target's settings.
//!
//! The decision then assumes these settings, new accesses and new idempotency keys. The database checks each assumption in the packet that
//! writes the rows, and sets the time and the turns itself. If an assumption is wrong, the transaction rolls back, and reads first.
//!
//! Guards: those of every admission; the settings are recent, no `expires_at` has passed, the caller is far from its limit, no subject has
//! another spelling, and the partition needs no round.

use std::borrow::Cow;

use super::decide::{Decided, decide};
use super::ground::Ground;
use super::read::statements::{is_idle, join_rounds};
use super::{Admission, Admit, AdmitOutcome, Member, Remembered, Terms, pairs, read, spelled, write};
use crate::error::StoreError;
use crate::moment::{Moment, Span};
use crate::sql::{require, sql};
use crate::tx::{Decision, Ended, Guarded, Tx, commit, typed};

/// Each member has its own guard. For a larger group these guards cost as much as the read.
const AT_ONCE_MAX: usize = 8;

/// Settings are read again after this time. After a restore, the database may give the version of a partition to other settings.
const REMEMBERED_FOR: Span = Span(60);

/// Stores the time and the caller's last turn in the session, for the rows of the requests. Fails if the decision is not valid any
/// more, or if the caller's waiting requests must be counted.
const TAKE_TIME_AND_TURN: &str = sql!(
    "/* admit.take_time_and_turn */ SELECT CURRENT_TIMESTAMP(6), COALESCE(MAX(turn), 0), ",
    require!("CAST(? AS DATETIME(6)) > CURRENT_TIMESTAMP(6)"),
    ", ",
    require!("COALESCE(MAX(turn) - MIN(turn) + 1 < ?, TRUE)"),
    " INTO @now, @last_turn, @is_valid, @is_far_from_limit \
    FROM merge_batch_request FORCE INDEX (idx_caller_turn) WHERE partition_key = ? AND batch_id IS NULL AND requested_by = ?"
);

/// Fails unless the partition has the remembered version, and the requests need no round. Returns the time of the requests. The
/// transaction that closes a partition locks its targets first. The target is locked here, so a plain read is enough.
const EXPECT_REMEMBERED_PARTITION: &str = sql!(
    "/* admit.expect_remembered_partition */ SELECT ",
    require!("COUNT(*) > 0"),
    ", DATE_FORMAT(@now, '%Y-%m-%dT%H:%i:%s.%fZ') AS created_at FROM merge_partition settings",
    join_rounds!(),
    " WHERE settings.partition_key = ? AND settings.version = ? AND NOT (? AND ",
    is_idle!(),
    ")"
);

/// As [`Admit`], with the settings that earlier admissions of the process have left.
#[derive(Debug, Clone)]
pub struct AdmitAtOnce {
    pub members: Vec<Member>,
    pub terms: Terms,
    pub remembered: Remembered,
}

impl Guarded for AdmitAtOnce {
    const NAME: &'static str = Admit::NAME;
    type Outcome = Vec<AdmitOutcome>;

    fn begins_with_first(&self) -> bool {
        true
    }

    async fn apply(&self, tx: &mut Tx<'_>) -> Result<Decision<Vec<AdmitOutcome>>, StoreError> {
        let admit = Admit { members: &self.members, terms: self.terms };
        let Some(first) = self.members.first().filter(|first| self.are_alike(first)) else { return admit.apply(tx).await };
        let target = &first.request.target;
        // A process that has met rules reads the proposals for each request.
        if let Some(mut assumed) = self.remembered.take(target).filter(|_| !tx.has_seen_rules()) {
            if let Some(outcomes) = self.write(tx, first, &mut assumed).await? {
                self.remembered.keep_from(assumed, target);
                return commit(outcomes);
            }
            let mut ground = read::full(tx, &self.members).await?;
            return admit.decide_and_write(tx, &mut ground).await;
        }
        let mut ground = read::ground(tx, &self.members).await?;
        let was_read_needless = self.is_as_assumed(first, &ground);
        let decision = admit.decide_and_write(tx, &mut ground).await?;
        let needs_no_round = |outcome: &AdmitOutcome| matches!(outcome, AdmitOutcome::Admitted(Admission { asks_round: None, .. }));
        // The next requests are probably similar to these.
        if was_read_needless && matches!(&decision, Decision::Commit(outcomes) if outcomes.iter().all(needs_no_round)) {
            self.remembered.keep_from(ground, target);
        }
        Ok(decision)
    }

    fn outcome_name(outcomes: &Vec<AdmitOutcome>) -> &'static str {
        Admit::outcome_name(outcomes)
    }
}

impl AdmitAtOnce {
    /// Whether the members are a few plain grants, with the caller and the target of the first. A duration needs the real time.
    fn are_alike(&self, first: &Member) -> bool {
        let is_alike = |Member { request, principal, is_operator, .. }: &Member| {
            let has_same_caller = (principal, is_operator) == (&first.principal, &first.is_operator);
            has_same_caller && request.target == first.request.target && read::is_plain_grant(request) && request.duration_s.is_none()
        };
        self.members.len() <= AT_ONCE_MAX && self.members.iter().all(is_alike)
    }

    /// Whether the stored state has no earlier access and no other spelling, and the caller is far from its limit.
    fn is_as_assumed(&self, first: &Member, ground: &Ground) -> bool {
        let waiting = ground.backlogs.values().map(|backlog| backlog.waiting).max();
        let is_far = |partition| waiting.is_none_or(|waiting| waiting < read::uncounted_max(first, partition));
        let has_same_spellings = matches!(spelled::as_stored(&self.members, ground), Ok(Cow::Borrowed(_)));
        ground.accesses.is_empty() && has_same_spellings && ground.partitions.values().all(is_far)
    }

    /// `None`: nothing is committed, and a read must follow. Only the stored state can justify a refusal.
    async fn write(&self, tx: &mut Tx<'_>, first: &Member, assumed: &mut Ground) -> Result<Option<Vec<AdmitOutcome>>, StoreError> {
        let Decided { mut answers, admitted } = decide(&self.members, assumed, self.terms)?;
        let Some((key, partition)) = assumed.partitions.first_key_value().filter(|_| admitted.len() == self.members.len()) else {
            return Ok(None);
        };
        let ends = self.members.iter().filter_map(|member| member.request.expires_at);
        let valid_until = ends.fold(pairs::moment(&assumed.now)?.plus(REMEMBERED_FOR), Moment::min).to_sql();
        let mut writes = vec![(TAKE_TIME_AND_TURN, (valid_until, read::uncounted_max(first, partition), key, &first.principal).into())];
        writes.extend(write::rows(&admitted, assumed)?);
        writes.push((EXPECT_REMEMBERED_PARTITION, (key, partition.version, self.terms.asks_rounds).into()));
        let (Ended::Committed, results) = tx.end_with_answers(writes).await? else {
            tx.abandon();
            return Ok(None);
        };
        let last_rows = results.into_iter().map(|result| result.rows).rfind(|rows| !rows.is_empty()).unwrap_or_default();
        let time = typed::<(f64, String)>(EXPECT_REMEMBERED_PARTITION, last_rows)?.pop();
        let (_, created_at) = time.ok_or_else(|| StoreError::corrupt("an admission without its time"))?;
        for answer in &mut answers {
            if let AdmitOutcome::Admitted(admission) = answer {
                admission.created_at.clone_from(&created_at);
            }
        }
        Ok(Some(answers))
    }
}
