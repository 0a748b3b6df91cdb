//! A job can print anything.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::*;

const PARTS: [&str; 30] = [
    "apps/kiosk/values.yaml",
    "values.yaml",
    "apps/ledger/",
    "other/x.yaml",
    "error",
    " not ",
    "0",
    "ok",
    ":",
    " ",
    "\n",
    "\n ",
    "\r",
    "\x1b[31m",
    "\x1b]",
    "\x07",
    "12:00:00Z 01O",
    "::error",
    "##[group]Run ",
    "$",
    "token=",
    "--password ",
    "\"",
    "Bearer ",
    "https://",
    "@",
    "é",
    "İ",
    "\u{202e}",
    "PRIVATE KEY-----",
];

fn output() -> impl Strategy<Value = String> {
    let known = select(&PARTS[..]).prop_map(|part| part.as_bytes().to_vec());
    let part = prop_oneof![5 => known, 1 => vec(any::<u8>(), 0..6)];
    vec(part, 0..120).prop_map(|parts| String::from_utf8_lossy(&parts.concat()).into_owned())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_output_gives_few_short_and_printable_lines(name in output(), messages in output(), log in output()) {
        let jobs = [JobOutput { url: Some(name.clone()), name, messages, log }];
        let members = ["apps/kiosk/values.yaml", "apps/ledger/values.yaml"].map(|path| (OperationId::new(), vec![path]));
        prop_assert!(findings(&jobs, &members, 5).named.len() < members.len());
        let job = findings(&jobs, &members[..1], 5).job.expect("the only job");
        prop_assert!(job.lines.len() <= 5);
        for line in job.lines.iter().chain([&job.name]) {
            prop_assert!(line.chars().count() <= 401 && !line.contains(char::is_control), "{line:?}");
        }
    }
}

#[test]
fn many_errors_below_a_long_heading_cannot_fill_the_memory() {
    let log = format!("/{}/apps/values.yaml\n{}", "a".repeat(100_000), " not ok\n".repeat(20_000));
    let found = errors(&Files::new([["apps/values.yaml"].as_slice()].into_iter()), &log, Source::Log);
    assert_eq!(found.len(), ERRORS_MAX);
    assert!(found.iter().map(|error| error.text.len()).sum::<usize>() < log.len());
}
