//! How `ops` confirms a breach, and how it reads the fields of an event.

use model::ids::{BatchId, PartitionKey};
use model::input_error::InputError;
use ops::{Breaches, Fields, seen_twice};
use serde_json::{Value, json};

fn breaches(of: &[(usize, &[&str])]) -> Breaches {
    of.iter().map(|(at, ids)| (*at, ids.iter().map(|id| (*id).to_owned()).collect())).collect()
}

#[test]
fn a_breach_counts_only_if_two_reads_find_the_same_row() {
    let first = breaches(&[(0, &["a", "b"]), (1, &["c"]), (2, &["d"])]);
    let second = breaches(&[(0, &["b", "x"]), (2, &["e"]), (3, &["f"])]);
    assert_eq!(seen_twice(&first, &second), breaches(&[(0, &["b"])]));
}

fn fields(event: Value) -> Fields {
    Fields::new(event.as_object().expect("an object").clone())
}

#[test]
fn every_wrong_field_is_named() {
    let mut event = fields(json!({
        "actor": "a b", "reason": "  ", "dry_run": "yes", "partition": 7, "max_bytes": -1, "allowed_prefixes": ["a/", 1], "capactiy": 3,
    }));
    assert!(event.command("x").is_none());
    assert_eq!(event.needed_id("partition", PartitionKey::parse), None);
    assert_eq!((event.number("max_bytes"), event.texts("allowed_prefixes")), (None, None));
    assert_eq!(event.needed_batch(), None);
    let problems = event.end(vec![InputError::general("one more")]);
    assert_eq!(problems.len(), 9, "{problems:#?}");
}

#[test]
fn null_counts_as_missing_except_in_capacity() {
    let mut event = fields(json!({ "actor": "ann", "reason": " why ", "dry_run": null, "capacity": null, "batch_id": "12" }));
    let command = event.command("x").expect("a command");
    assert_eq!((command.dry_run, command.reason.as_str()), (false, "why"));
    assert_eq!(event.number_or_null("capacity"), Some(None));
    assert_eq!(event.number_or_null("capacity"), None);
    assert_eq!(event.batch(), Some(BatchId(12)));
    assert_eq!(event.end(Vec::new()), []);
}
