//! A batch has the result of its wishes one by one.

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use crate::repository::{Repository, grant, revoke};

fn layouts() -> Vec<Repository> {
    let teams = json!([
        { "path": "org.yaml", "at": ["{role:admin|member}"], "target": "org", "leavers": { "at": ["gone"] },
          "record": { "path": "people/{subject_id}.toml", "value": { "active": true } } },
        { "path": "teams/*.yaml", "at": ["{target_key}", "members"], "requires": "org", "except": "org" },
        { "path": "teams/*.yaml", "at": ["{target_key}", "chairs"], "requires": "{target_key}", "role": "admin", "except": "org" },
    ]);
    let persons = json!([{ "path": "u.yaml", "at": ["users", { "login": "{subject_id}" }, "teams"], "empty": "remove",
        "entry": ["{target_key}", { "name": "{target_key}", "role": "{role}" }], "leavers": { "at": ["gone"], "when": "last" } }]);
    let vanishing = json!([{ "path": "t.json", "at": ["{target_key}", "{subject_id}"], "value": "{role}", "empty": "remove" }]);
    let lines = json!([{ "path": "{target_key}.csv", "entry": ["{subject_id}", "{subject_id},{role}"] }]);
    vec![
        Repository::new(
            teams,
            &[("org.yaml", "member: [ann]\n"), ("teams/x.yaml", "a:\n  members: [Ann]\n  chairs: [ann, ben]\nb:\n  title: B\n")],
        ),
        Repository::new(persons, &[("u.yaml", "users:\n- login: Ann\n  teams: [a, b]\n")]),
        Repository::new(vanishing, &[("t.json", r#"{"a": {"ann": "admin", "Ann": "member"}, "b": {"ben": "admin", "eve": "admin"}}"#)]),
        Repository::new(lines, &[("a.csv", "ann\nAnn, admin\n"), ("b.csv", "")]),
    ]
}

/// The values in all files, without their order and letter case.
fn content(repository: &Repository) -> String {
    fn sorted(value: &Value) -> String {
        let mut parts: Vec<String> = match value {
            Value::Array(items) => items.iter().map(sorted).collect(),
            Value::Object(pairs) => pairs.iter().map(|(key, value)| format!("{}: {}", key.to_lowercase(), sorted(value))).collect(),
            single => return single.to_string().to_lowercase().replace(' ', ""),
        };
        parts.sort();
        format!("[{}]", parts.join(", "))
    }
    sorted(&repository.files.iter().map(|(path, text)| (path.clone(), edits::documents(path, text, None).unwrap())).collect())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_batch_equals_its_wishes_one_by_one(layout in 0..4_usize, wishes in prop::collection::vec((
        select(vec!["ann", "ben", "eve"]),
        select(vec!["a", "b", "org"]),
        select(vec![None, None, None, Some(json!({})), Some(json!({"role": "admin"})), Some(json!({"role": "member"})), Some(json!({"role": null}))]),
    ), 1..12)) {
        let wishes: Vec<_> = wishes.into_iter().map(|(who, what, with)| with.map_or(revoke(who, what), |with| grant(who, what, with))).collect();
        let mut together = layouts().swap_remove(layout);
        let mut single = together.clone();
        for (wish, outcome) in wishes.iter().zip(together.write(&wishes)) {
            let alone = single.write(std::slice::from_ref(wish)).remove(0);
            prop_assert_eq!(single.holds(wish).is_ok(), alone.is_ok(), "{:?}: {:?}", wish, alone);
            prop_assert!(!alone.as_ref().is_err_and(|why| why.contains("wanted result")), "{:?}: {:?}", wish, alone);
            prop_assert_eq!(outcome.map(|outcome| outcome.implied).ok(), alone.map(|outcome| outcome.implied).ok(), "{:?}", wish);
        }
        prop_assert_eq!(content(&together), content(&single));
    }
}

/// Prints times, to show that nothing is quadratic.
#[test]
#[ignore = "a benchmark"]
fn many_wishes_and_files() {
    let list = |team: usize| (0..50).map(|person| format!("  - person-{person}-{}@example.com\n", team / 200)).collect::<String>();
    let text: String = (0..700).map(|team| format!("team-{team}:\n  members:\n{}", list(team))).collect();
    let large = Repository::new(json!([{ "path": "t.yaml", "at": ["{target_key}", "members"] }]), &[("t.yaml", &text)]);
    let grants: Vec<_> = (0..1000).map(|n| grant(&format!("new-{n}"), &format!("team-{}", n % 700), json!({}))).collect();
    let revokes: Vec<_> = (0..200).map(|team| revoke("person-1-0@example.com", &format!("team-{team}"))).collect();
    for wishes in [&grants[..1], &grants, &revokes] {
        let files = large.sources(&[None]);
        let start = std::time::Instant::now();
        assert!(large.places.write(&files, wishes).outcomes.iter().all(|outcome| !outcome.as_ref().unwrap().edits.is_empty()));
        println!("{} wishes, {} bytes: {:?}", wishes.len(), text.len(), start.elapsed());
    }
    for count in [2_500, 25_000] {
        let mut small = Repository::new(json!([{ "path": "t/{target_key}.yaml", "at": ["m"] }]), &[]);
        small.files.extend((0..count).map(|team| (format!("t/{team}.yaml"), "m: [ann, ben, eve]\n".to_owned())));
        let start = std::time::Instant::now();
        assert_eq!(small.accesses().len(), 3 * count);
        println!("{count} files: {:?}", start.elapsed());
    }
}
