//! Turns the server's verdict into the exit code and the last line.

use api::ops::obstacles::{Obstacles, split_rest};
use api::ops::persons::Offboarded;

use crate::client::failure::{Failure, Kind};
use crate::commands::operate::words::{counted, form};
use crate::commands::paged::join;

/// For a server of release 0.3.0, the command counts by itself.
pub fn obstacles(found: &Offboarded) -> Obstacles {
    found.obstacles.unwrap_or_else(|| Obstacles::of(found))
}

/// As [`join`], for lists that may end with the number of further items.
pub fn join_counted(earlier: &[String], list: &mut Vec<String>) {
    let (earlier, earlier_rest) = split_rest(earlier);
    let (own, own_rest) = split_rest(list);
    *list = own.to_vec();
    join(earlier.to_vec(), list);
    if earlier_rest + own_rest > 0 {
        list.push(format!("and {} more", earlier_rest + own_rest));
    }
}

/// Fails unless all counts are 0.
pub fn verdict(left: Obstacles, message: &str) -> Result<(), Failure> {
    let Obstacles { entries, requests, not_applied, probable, unexplained, unreadable, refused, similar } = left;
    let counts = [
        (entries, "entry", "on the branch"),
        (requests, "access", "not revoked"),
        (not_applied, "revoke", "not applied"),
        (probable, "entry", "under a login that is not linked"),
        (unexplained, "mention", "left in data or configuration"),
        (unreadable, "file", "not read"),
        (refused, "step", "not done"),
        (similar, "similar name", "in use"),
    ];
    let words = |(count, noun, state)| format!("{} {} {state}", counted(count, noun), form(count, "is", "are"));
    let found: Vec<String> = counts.into_iter().filter(|(count, ..)| *count > 0).map(words).collect();
    if found.is_empty() { Ok(()) } else { Err(Failure::new(Kind::No, format!("{message}: {}", found.join(", "))).shown()) }
}

#[cfg(test)]
mod tests {
    use api::ops::texts;

    use super::*;

    #[test]
    fn the_last_line_counts_unlisted_mentions_and_each_file_once() {
        let mut unexplained = texts(["partition a: b.yaml:1", "and 5 more"]);
        join_counted(&texts(["partition a: a.yaml:1", "and 5 more"]), &mut unexplained);
        let unreadable = texts(["partition a: c.yaml: leads: no list", "partition a: c.yaml: members: no list"]);
        let failure = verdict(obstacles(&Offboarded { unexplained, unreadable, ..Offboarded::default() }), "left").expect_err("a failure");
        assert_eq!(failure.message(), "left: 12 mentions are left in data or configuration, 1 file is not read");
    }
}
