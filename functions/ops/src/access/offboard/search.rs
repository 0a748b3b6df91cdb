//! The last step of `offboard`: searches each target branch once, although several partitions may share it.

use std::time::Instant;

use api::ops::persons::Mention;
use model::ids::{PartitionKey, SubjectId};
use pipeline::forge::{ForgeError, ForgeResult, ProjectRef};
use pipeline::relay::Relay;
use pipeline::search::{self, AccessLayouts, Names, Search};
use serde::{Deserialize, Serialize};
use shared::StoreError;
use shared::read::partitions::Partition;
use shared::read::spellings;

use super::{Position, Report, leaves_call_to_next_order};
use crate::access::branch::TIME_FOR_PART;
use crate::answer::Shown;

/// An answer lists so many mentions that may give an access, and as many others.
const MENTIONS_MAX: usize = 1_000;

/// How far a branch was searched.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Cursor {
    /// All parts read one commit, so that they miss no file that moves meanwhile. `None`: the search has not begun.
    commit: Option<String>,
    /// The path of the last file.
    path: String,
}

#[derive(Debug, Default)]
pub(super) struct Mentions {
    pub listed: Vec<Mention>,
    /// The locations of those that may give an access.
    pub unexplained: Shown,
    /// How many were found that may give an access, and how many others.
    pub open: usize,
    harmless: usize,
}

impl Mentions {
    fn add(&mut self, partition: &PartitionKey, found: search::Mention) {
        let mention = Mention { partition: partition.to_string(), path: found.path, line: found.line, text: found.text };
        let count = if found.may_give_access { &mut self.open } else { &mut self.harmless };
        *count += 1;
        if found.may_give_access {
            self.unexplained.extend([mention.location()]);
        }
        if *count <= MENTIONS_MAX {
            self.listed.push(mention);
        }
    }
}

/// Searches for all `names` of one person. The first partition of a branch stands for it. Returns where to continue, if the time or the
/// rate limit is used up.
pub(super) async fn all_branches(
    relay: &Relay,
    open: &[Partition],
    names: &[SubjectId],
    from: Position,
    stop_at: Instant,
    report: &mut Report,
) -> Result<Option<Position>, StoreError> {
    let mut others = Vec::new();
    for name in names {
        others.extend(spellings::longer_names(&relay.store, name).await?);
    }
    let names = Names::new(names, &others);
    let first = if from.search.is_some() { from.partition } else { String::new() };
    let mut resumed = from.search;
    for partition in open.iter().filter(|partition| partition.key.as_str() >= first.as_str()) {
        let key = &partition.key;
        let branch = |one: &Partition| (one.settings.project.clone(), one.settings.target_branch.clone());
        let sharing: Vec<&Partition> = open.iter().filter(|other| branch(other) == branch(partition)).collect();
        if sharing[0].key != *key || report.unread.contains(key) {
            continue;
        }
        let layouts = AccessLayouts {
            places: sharing.iter().map(|one| one.settings.places()).collect(),
            no_access: sharing.iter().flat_map(|one| one.settings.no_access.clone()).collect(),
        };
        let cursor = if key.as_str() == first { resumed.take() } else { None };
        let mut pass = Pass { partition, layouts, cursor: cursor.unwrap_or_default(), stop_at };
        match pass.run(relay, &names, report).await {
            Ok(Progress::Finished) => continue,
            // All revokes are admitted, so the search can wait for a rate limit of any length.
            Ok(Progress::OutOfTime) | Err(ForgeError::RateLimited { .. }) => {}
            Err(error) if report.has_progressed && leaves_call_to_next_order(&error, stop_at) => {}
            Err(error) => {
                report.refuse_branch(key, &error);
                continue;
            }
        }
        return Ok(Some(Position { partition: key.to_string(), search: Some(pass.cursor), ..Position::default() }));
    }
    Ok(None)
}

/// The search of one branch in one order.
struct Pass<'p> {
    partition: &'p Partition,
    layouts: AccessLayouts,
    cursor: Cursor,
    stop_at: Instant,
}

enum Progress {
    Finished,
    OutOfTime,
}

impl Pass<'_> {
    async fn run(&mut self, relay: &Relay, names: &Names, report: &mut Report) -> ForgeResult<Progress> {
        let is_late = || Instant::now() + TIME_FOR_PART > self.stop_at;
        if report.has_progressed && is_late() {
            return Ok(Progress::OutOfTime);
        }
        let key = &self.partition.key;
        let project = ProjectRef::of(&self.partition.settings);
        let commit = match &self.cursor.commit {
            // The caller has sent the cursor, and the commit becomes a part of addresses.
            Some(commit) if !commit.is_empty() && commit.bytes().all(|digit| digit.is_ascii_hexdigit()) => commit.clone(),
            _ => relay.forge.target_head(&project).await?,
        };
        let search = Search::begin(project.at(&*relay.forge, &commit), &self.layouts, names).await?;
        loop {
            let part = search.part(&self.cursor.path).await?;
            part.mentions.into_iter().for_each(|mention| report.mentions.add(key, mention));
            report.unreadable.add(key, &part.unsearched);
            report.has_progressed = true;
            let Some(path) = part.last else { return Ok(Progress::Finished) };
            self.cursor = Cursor { commit: Some(commit.clone()), path };
            if is_late() {
                return Ok(Progress::OutOfTime);
            }
        }
    }
}
