//! Revokes follow chains of `requires`.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::sample::subsequence;
use proptest::test_runner::RngSeed;
use serde_json::json;

use crate::repository::{Repository, revoke};

/// Each file is one list. It has its target, and the lists without which an entry cannot stay.
const LISTS: [(&str, &str, &[&str]); 7] = [
    ("org.txt", "org", &[]),
    ("teams/web.txt", "web", &["org.txt"]),
    ("mentors/web.txt", "web", &["org.txt", "teams/web.txt"]),
    ("leads.txt", "web", &["org.txt", "teams/web.txt"]),
    ("teams/db.txt", "db", &["org.txt"]),
    ("apps/web/shop.txt", "app-web-shop", &["org.txt", "teams/web.txt"]),
    ("keys.txt", "keys", &["org.txt", "teams/web.txt", "apps/web/shop.txt"]),
];
const TARGETS: [&str; 5] = ["org", "web", "db", "app-web-shop", "keys"];

fn ladder(is_listed: &[bool]) -> Repository {
    let places = json!([
        { "path": "org.txt", "target": "org" },
        { "path": "teams/{target_key}.txt", "requires": "org" },
        { "path": "mentors/{team}.txt", "target": "{team}", "role": "mentor", "requires": "{team}" },
        { "path": "leads.txt", "target": "web", "role": "lead", "requires": "web" },
        { "path": "apps/{team}/{app}.txt", "target": "app-{team}-{app}", "requires": "{team}" },
        { "path": "keys.txt", "target": "keys", "requires": "app-web-shop" },
    ]);
    let files = LISTS.iter().zip(is_listed).map(|((path, ..), is_listed)| (*path, if *is_listed { "ann\nben\n" } else { "ann\n" }));
    Repository::new(places, &files.collect::<Vec<_>>())
}

fn targets_of_ben(files: &Repository) -> BTreeSet<String> {
    files.accesses().into_keys().filter(|access| access.subject == "ben").map(|access| access.target).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    /// The person may lack any link of a chain.
    #[test]
    fn revokes_in_any_order_remove_exactly_the_entries_that_need_their_targets(
        is_listed in prop::collection::vec(prop::bool::weighted(0.8), LISTS.len()),
        revoked in subsequence(TARGETS.to_vec(), 1..=4).prop_shuffle(),
    ) {
        let mut files = ladder(&is_listed);
        let before = targets_of_ben(&files);
        let outcomes = files.write(&revoked.iter().map(|target| revoke("ben", target)).collect::<Vec<_>>());
        let is_revoked = |path: &&str| LISTS.iter().any(|(own, target, _)| own == path && revoked.contains(target));
        for ((path, _, needs), was_listed) in LISTS.iter().zip(is_listed) {
            let stays = was_listed && !is_revoked(path) && !needs.iter().any(is_revoked);
            prop_assert_eq!(&files.files[*path], if stays { "ann\nben\n" } else { "ann\n" }, "{}: {:?}", path, outcomes);
        }
        let implied: Vec<_> = outcomes.into_iter().flat_map(|outcome| outcome.unwrap().implied).collect();
        prop_assert!(implied.iter().all(|wish| wish.attributes.is_none()), "{:?}", implied);
        let mut named: BTreeSet<String> = implied.into_iter().map(|wish| wish.access.target).collect();
        named.extend(revoked.iter().map(|target| (*target).to_owned()).filter(|target| before.contains(target)));
        prop_assert_eq!(named, &before - &targets_of_ben(&files));
    }
}

#[test]
fn an_entry_without_a_requirement_keeps_its_access_and_what_requires_it() {
    let places = json!([
        { "path": "org.txt", "target": "org" },
        { "path": "teams/{target_key}.txt", "requires": "org" },
        { "path": "guests.txt", "target": "web" },
        { "path": "keys.txt", "target": "keys", "requires": "web" },
    ]);
    let paths = ["org.txt", "teams/web.txt", "guests.txt", "keys.txt"];
    let mut files = Repository::new(places, &paths.map(|path| (path, "ben\n")));
    assert_eq!(files.does(revoke("ben", "org")).implied, []);
    assert_eq!(paths.map(|path| files.files[path].as_str()), ["", "", "ben\n", "ben\n"]);
}

#[test]
fn a_revoke_does_not_hold_while_an_entry_requires_its_target() {
    let why = ladder(&[false, false, true, false, false, false, false]).holds(&revoke("ben", "org")).unwrap_err();
    assert!(why.starts_with("mentors/web.txt still has an entry"), "{why}");
}
