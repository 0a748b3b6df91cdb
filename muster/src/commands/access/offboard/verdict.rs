//! Turns the server's verdict into the exit code and the last line.

use api::ops::obstacles::{Obstacles, Unlisted};
use api::ops::persons::Offboarded;

use crate::client::failure::{Failure, Kind};
use crate::commands::base::paged::join;
use crate::commands::base::phrases::{counted, form};

/// The command has already refused an answer without them.
pub fn obstacles(found: &Offboarded) -> Obstacles {
    found.obstacles.unwrap_or_default()
}

/// As [`join`], for the lists that may end with the number of further items.
pub fn join_counted(earlier: &Offboarded, sum: &mut Offboarded) {
    let before = earlier.unlisted.unwrap_or_default();
    let own = sum.unlisted.unwrap_or_default();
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
    fn the_last_line_counts_each_kind_of_obstacle() {
        let failure = verdict(Obstacles { unexplained: 12, unreadable: 1, ..Obstacles::default() }, "left").expect_err("a failure");
        assert_eq!(failure.message(), "left: 12 mentions are left in data or configuration, 1 file is not read");
    }
}
