//! Muster has its own readers for `.env` and Dockerfile. They read or refuse any text.

mod costly;

use edits::{Edit, MAX_FILE_BYTES, apply, holds};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use serde_json::json;

const PARTS: [&str; 22] = [
    "\nTAG=v1\n",
    "\nARG TAG=v1\n",
    "TAG",
    "ARG ",
    "arg\t",
    "export ",
    "FROM shop",
    "=",
    "A=b",
    " ",
    "\t",
    "\n",
    "\r\n",
    "\r",
    "\\",
    "\\\n",
    "\"",
    "'",
    " #",
    "é",
    "\u{a0}",
    "\u{feff}",
];

fn text() -> impl Strategy<Value = String> {
    let known = select(&PARTS[..]).prop_map(|part| part.as_bytes().to_vec());
    let part = prop_oneof![12 => known, 1 => vec(any::<u8>(), 0..4)];
    vec(part, 0..12).prop_map(|parts| String::from_utf8_lossy(&parts.concat()).into_owned())
}

fn set_tag(format: &str, value: &str) -> Edit {
    serde_json::from_value(json!({ "at": ["TAG"], "set": value, "format": format })).expect("an edit")
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_text_gets_the_value_or_stays_as_it_is(format in select(&["env", "dockerfile"][..]), before in text(), value in "[a-z \"'$#é]{1,4}") {
        let edits = vec![set_tag(format, &value)];
        let applied = apply("file", Some(&before), std::slice::from_ref(&edits));
        let after = applied.text.expect("the file");
        if applied.outcomes[0].is_ok() {
            prop_assert_eq!(holds("file", Some(&after), &edits), Ok(true));
            prop_assert!(after.len() <= before.len() + 30);
        } else {
            prop_assert_eq!(after, before);
        }
    }
}
