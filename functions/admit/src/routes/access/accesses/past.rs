//! The time for which `GET /accesses` is asked, and what Muster has not seen of it.

use adapters::problem::Problem;
use api::accesses::Gap;
use model::moment::{Moment, Span};
use shared::StoreError;
use shared::read::access::access_list::{AccessFilter, When, is_to_come, last_adoption};
use shared::read::partitions::{Partition, with_removed};
use shared::read::sweep::heads;
use shared::store::Store;

use super::home_of;
use crate::AdmitState;
use crate::web::problems;
use crate::web::query::Query;

/// The end of a period without `until`. DATETIME ends in the year 9999.
const OPEN_END: &str = "9999-12-31T00:00:00Z";

/// The parameters `at`, `since` and `until`.
pub(super) struct Times {
    at: Option<Moment>,
    since: Option<Moment>,
    until: Option<Moment>,
}

impl Times {
    pub fn of(query: &mut Query) -> Self {
        let at = query.optional("at", |text| Ok(*Moment::day_or_time(text)?.end()));
        Self { at, since: query.optional("since", start), until: query.optional("until", end) }
    }

    pub async fn checked(self, store: &Store) -> Result<When, Problem> {
        let wrong = |parameter: &str, says: &str| problems::invalid(vec![problems::of_parameter(parameter, says)]);
        let (parameter, when) = match self {
            Self { at: None, since: None, until: None } => return Ok(When::Now),
            Self { at: Some(at), since: None, until: None } => ("at", When::At(at)),
            Self { at: Some(_), .. } => return Err(wrong("at", ": send either at, or since and until")),
            Self { at: None, since, until } => {
                let open_end = || Moment::parse(OPEN_END).unwrap_or_default();
                ("since", When::During { since: since.unwrap_or(Moment::EPOCH), until: until.unwrap_or_else(open_end) })
            }
        };

        // `is_to_come` allows one more day, but a period must have begun.
        let latest = match when {
            When::Now => return Ok(when),
            When::At(at) => at,
            When::During { since, until } if since < until => since.plus(Span::DAY),
            When::During { .. } => return Err(wrong("until", ": the period must end after its start")),
        };
        if is_to_come(store, latest).await.map_err(problems::store)? {
            return Err(wrong(parameter, ": the time is in the future"));
        }
        Ok(when)
    }
}

/// A time, or the start of a day in UTC.
pub(super) fn start(text: &str) -> Result<Moment, String> {
    Ok(*Moment::day_or_time(text)?.start())
}

/// A time, or the first moment after a day in UTC.
fn end(text: &str) -> Result<Moment, String> {
    let (first, last) = Moment::day_or_time(text)?.into_inner();
    Ok(if first == last { last } else { last.plus_us(1) })
}

/// For each partition that the filter concerns.
pub(super) async fn gaps(state: &AdmitState, filter: &AccessFilter) -> Result<Vec<Gap>, StoreError> {
    let (since, until) = match filter.when {
        When::Now => return Ok(Vec::new()),
        When::At(at) => (at, at),
        When::During { since, until } => (since, until),
    };
    let only = match &filter.target {
        Some(target) => Some(home_of(state, target).await?),
        None => filter.partition.clone(),
    };

    let all = with_removed(&state.store).await?;
    let mut gaps = Vec::new();
    for partition in all.iter().filter(|partition| only.as_ref().map_or(!partition.is_removed, |only| *only == partition.key)) {
        let gap = |since: Option<Moment>, until: Moment| Gap {
            partition: partition.key.to_string(),
            since: since.map(Moment::to_rfc3339),
            until: until.to_rfc3339(),
        };
        // The time of one target would show that it has an access.
        let sees_target = filter.scope.as_ref().is_none_or(|scope| scope.partitions.contains(&partition.key));
        let target = if sees_target { filter.target.as_ref() } else { None };
        let adopted = last_adoption(&state.store, &partition.key, target).await?;
        gaps.extend(first_record(partition, &all).max(adopted).filter(|first| since < *first).map(|first| gap(None, first)));
        let unwatched = heads::unwatched(&state.store, partition, since, until).await?;
        gaps.extend(unwatched.into_iter().map(|(since, until)| gap(Some(since), until)));
    }
    Ok(gaps)
}

/// A partition that was split from another one continues its records.
fn first_record(partition: &Partition, all: &[Partition]) -> Option<Moment> {
    let origin = |part: &&Partition| all.iter().find(|other| Some(&other.key) == part.position.split_from.as_ref());
    let line = std::iter::successors(Some(partition), origin).take(all.len());
    line.filter_map(|part| Moment::parse(&part.created_at).ok()).min()
}
