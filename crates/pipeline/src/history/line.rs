//! Chooses the commits of a target branch whose files Muster compares.

use std::collections::{BTreeMap, BTreeSet};

use crate::forge::Commit;

/// So many of the newest commits of others are compared one by one. Each costs a call or more.
const SINGLE_COMMITS_MAX: usize = 10;

type Commits = BTreeMap<String, Commit>;

/// The commit and its first parents, up to the first commit that was not listed.
pub(super) fn first_parents<'c>(commits: &'c Commits, tip: &'c str) -> impl Iterator<Item = &'c str> {
    std::iter::successors(Some(tip), |id| commits.get(*id)?.parents.first().map(String::as_str))
}

/// The commits from `head` back to `since`, without side branches. `None`: the listed commits do not lead there.
///
/// A merge by `git pull` has the target branch as its second parent. So the line is the way with the most commits that are `known` to have
/// been on the branch. Among equal ways, it takes first parents.
pub(super) fn former_heads(commits: &Commits, known: &BTreeSet<String>, head: &str, since: &str) -> Option<Vec<String>> {
    let parents = |id: &str| commits.get(id).into_iter().flat_map(|commit| &commit.parents).map(String::as_str);
    // For each commit: the known commits on its best way to `since`. `None`: there is no way.
    let mut scores = BTreeMap::from([(since, Some(0))]);
    let mut open = vec![head];
    while let Some(id) = open.pop() {
        if scores.contains_key(id) {
            continue;
        }
        if let Some(unscored) = parents(id).find(|parent| !scores.contains_key(parent)) {
            open.extend([id, unscored]);
            continue;
        }
        let best = parents(id).filter_map(|parent| scores[parent]).max();
        scores.insert(id, best.map(|score| score + usize::from(known.contains(id))));
    }
    let mut line = vec![head.to_owned()];
    let mut tip = head;
    while tip != since {
        tip = parents(tip).rev().max_by_key(|parent| scores[parent])?;
        line.push(tip.to_owned());
    }
    Some(line)
}

/// The positions in the line that are compared, after the head: its end, and both sides of each new or known commit of others.
pub(super) fn compared(line: &[String], ours: &BTreeSet<String>, known: &BTreeSet<String>) -> BTreeSet<usize> {
    let end = line.len() - 1;
    let mut positions = BTreeSet::from([end]);
    for (number, position) in (0..end).filter(|position| !ours.contains(&line[*position])).enumerate() {
        if number < SINGLE_COMMITS_MAX || known.contains(&line[position]) {
            positions.extend([position, position + 1]);
        }
    }
    positions.remove(&0);
    positions
}
