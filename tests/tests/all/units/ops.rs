//! How `ops` confirms a breach.

use ops::{Breaches, seen_twice};

fn breaches(of: &[(usize, &[&str])]) -> Breaches {
    of.iter().map(|(at, ids)| (*at, ids.iter().map(|id| (*id).to_owned()).collect())).collect()
}

#[test]
fn a_breach_counts_only_if_two_reads_find_the_same_row() {
    let first = breaches(&[(0, &["a", "b"]), (1, &["c"]), (2, &["d"])]);
    let second = breaches(&[(0, &["b", "x"]), (2, &["e"]), (3, &["f"])]);
    assert_eq!(seen_twice(&first, &second), breaches(&[(0, &["b"])]));
}
