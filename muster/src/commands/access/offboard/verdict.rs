//! Turns the server's verdict into the exit code and the last line.

use api::older;
use api::ops::obstacles::{Obstacles, Unlisted};
use api::ops::persons::Offboarded;

use crate::client::failure::{Failure, Kind};
use crate::commands::base::paged::join;
use crate::commands::base::words::{counted, form};

/// For a server of release 0.3.0, the command counts by itself.
pub fn obstacles(found: &Offboarded) -> Obstacles {
    found.obstacles.unwrap_or_else(|| older::offboard::obstacles(found))
}

/// As [`join`], for the lists that may end with the number of further items.
pub fn join_counted(earlier: &Offboarded, sum: &mut Offboarded) {
    let unlisted = |found: &Offboarded| found.unlisted.unwrap_or_else(|| older::offboard::unlisted(found));
    let before = unlisted(earlier);
    let own = unlisted(sum);
    sum.unlisted = Some(Unlisted {
        unexplained: join_list(earlier.unexplained.clone(), before.unexplained, &mut sum.unexplained, own.unexplained),
        unreadable: join_list(earlier.unreadable.clone(), before.unreadable, &mut sum.unreadable, own.unreadable),
    });
}

/// Returns the number of unlisted items.
fn join_list(mut earlier: Vec<String>, earlier_rest: usize, list: &mut Vec<String>, own_rest: usize) -> usize {
    if earlier_rest > 0 {
        earlier.pop();
    }
    if own_rest > 0 {
        list.pop();
    }
    join(earlier, list);
    let rest = earlier_rest + own_rest;
    if rest > 0 {
        list.push(format!("and {rest} more"));
    }
    rest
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
    fn parts_are_added_by_their_numbers_and_not_by_their_words() {
        let unlisted = Some(Unlisted { unexplained: 0, unreadable: 7 });
        let part = |file: &str| Offboarded { unreadable: texts([file, "seven others"]), unlisted, ..Offboarded::default() };
        let mut sum = part("b");
        join_counted(&part("a"), &mut sum);
        assert_eq!(sum.unreadable, ["a", "b", "and 14 more"]);
    }

    #[test]
    fn the_last_line_counts_unlisted_mentions_and_each_file_once() {
        let part = |location: &str| Offboarded { unexplained: texts([location, "and 5 more"]), ..Offboarded::default() };
        let mut sum = part("partition a: b.yaml:1");
        join_counted(&part("partition a: a.yaml:1"), &mut sum);
        sum.unreadable = texts(["partition a: c.yaml: leads: no list", "partition a: c.yaml: members: no list"]);
        let failure = verdict(obstacles(&sum), "left").expect_err("a failure");
        assert_eq!(failure.message(), "left: 12 mentions are left in data or configuration, 1 file is not read");
    }
}
