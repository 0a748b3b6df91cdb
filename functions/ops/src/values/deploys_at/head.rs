//! Finds the commit that was the head of a branch at an earlier time.
//!
//! The date of a commit says when it was written, and can be false. So dates choose only among the commits between two reads of Muster.

use std::collections::BTreeMap;

use api::past_deploys::{PastHead, UnseenMove};
use api::values::NoValue;
use model::moment::Moment;
use pipeline::branch;
use pipeline::forge::{Commit, ProjectRef};
use pipeline::past::Pages;
use pipeline::relay::Relay;
use serde_json::Value;
use shared::read::partitions::Partition;
use shared::read::sweep::heads::{self, Around};

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{valid, wrong};
use crate::values::get::refused;
use crate::values::plan_promotion::unread;

/// A day means its end in UTC, and today means now.
fn past_time(text: &str, now: Moment) -> Answered<Moment> {
    let (first, last) = valid("time", Moment::day_or_time(text))?.into_inner();
    if first > now {
        return Err(wrong("time", format!("{text} is in the future")));
    }
    Ok(last.min(now))
}

pub(super) async fn at(relay: &Relay, partition: &Partition, time: &str) -> Answered<PastHead> {
    let store = &relay.store;
    let project = ProjectRef::of(&partition.settings);
    let now = branch::position(store, &project).await?.now;
    let time = past_time(time, now)?;
    let head = PastHead { time: time.to_rfc3339(), ..PastHead::default() };

    let mut around = heads::around(store, partition, time).await?;
    if around.after.is_none() {
        branch::head(relay, &project).await.map_err(unread)?;
        around = heads::around(store, partition, time).await?;
    }

    let (commit, unseen_move) = match around {
        Around { before: None, after } => {
            return Ok(PastHead { records_since: Some(after.map_or(now, |first| first.at).to_rfc3339()), ..head });
        }
        Around { before: Some(before), after: Some(after) } if before.commit != after.commit => {
            let listed = Pages::default().after(project.at(&*relay.forge, &after.commit), &before.commit, false).await;
            let between = listed.map_err(|error| unread(error.into()))?.unwrap_or_default();
            let commit = by_dates(&between, &after.commit, time).unwrap_or(&before.commit).to_owned();
            // A head that Muster knows only from a batch may lie on an earlier target branch.
            if !relay.forge.is_on_target(&project, &commit).await.map_err(|error| unread(error.into()))? {
                let why =
                    format!("Muster is not sure of the head at that time, and the branch does not contain the probable commit {commit}");
                return Err(Halt::Refused(OpsAnswer::refused(why, Value::Null)));
            }
            let (since, until) = (before.at.to_rfc3339(), after.at.to_rfc3339());
            (commit, Some(UnseenMove { from_commit: before.commit, since, to_commit: after.commit, until }))
        }
        Around { before: Some(before), .. } => (before.commit, None),
    };

    // After a force-push, the forge may delete a commit. Its files must not count as missing.
    let known = relay.forge.ancestors(&project, &commit).await.map_err(|error| unread(error.into()))?;
    if known.iter().all(|known| known.id != commit) {
        return Err(Halt::Refused(refused(
            NoValue::Unavailable,
            format!("the head was the commit {commit}, which the forge no longer has"),
        )));
    }
    Ok(PastHead { commit: Some(commit), unseen_move, ..head })
}

/// The newest of these commits that is not later than `time`, among `tip` and its first parents. Other parents were never the head.
fn by_dates<'c>(commits: &'c [Commit], tip: &str, time: Moment) -> Option<&'c str> {
    let by_id: BTreeMap<&str, &Commit> = commits.iter().map(|commit| (commit.id.as_str(), commit)).collect();
    let line = std::iter::successors(by_id.get(tip).copied(), |commit| by_id.get(commit.parents.first()?.as_str()).copied());
    line.take(commits.len()).find(|commit| commit.committed_at.is_some_and(|date| date <= time)).map(|commit| commit.id.as_str())
}
