//! Chooses the commits of a target branch whose files Muster compares.

use std::collections::BTreeSet;

/// So many of the newest commits of others are compared one by one. Each costs a call or more.
const SINGLE_COMMITS_MAX: usize = 10;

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
