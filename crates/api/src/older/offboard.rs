//! Servers of 0.1.0, 0.2.0 and 0.3.0 answer `offboard` with sentences, and without numbers.

use std::collections::BTreeSet;

use crate::ops::obstacles::{Obstacles, Unlisted};
use crate::ops::persons::Offboarded;

pub fn obstacles(found: &Offboarded) -> Obstacles {
    let (mentions, more_mentions) = split_rest(&found.unexplained);
    let (problems, more_files) = split_rest(&found.unreadable);
    // A file can have several problems. Each begins with the partition and the path.
    let files: BTreeSet<Vec<&str>> = problems.iter().map(|problem| problem.split(": ").take(2).collect()).collect();
    Obstacles { unexplained: mentions.len() + more_mentions, unreadable: files.len() + more_files, ..Obstacles::of_whole_lists(found) }
}

pub fn unlisted(found: &Offboarded) -> Unlisted {
    Unlisted { unexplained: split_rest(&found.unexplained).1, unreadable: split_rest(&found.unreadable).1 }
}

/// A long list ends with `and 7 more`. Returns the other items, and that number.
fn split_rest(list: &[String]) -> (&[String], usize) {
    let Some((last, items)) = list.split_last() else { return (list, 0) };
    last.strip_prefix("and ").and_then(|rest| rest.strip_suffix(" more")?.parse().ok()).map_or((list, 0), |rest| (items, rest))
}
