//! A variable of a job can contain anything.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::*;

const PARTS: [&str; 20] = [
    "image",
    ".",
    "[",
    "]",
    "[name=shop]",
    "=",
    ":=",
    ",",
    "^",
    "\"",
    "\\",
    " ",
    "{",
    "}",
    "\"a\":",
    "1.10",
    "1e999",
    "null",
    "é",
    "\\ud800",
];

fn operand() -> impl Strategy<Value = String> {
    let known = select(&PARTS[..]).prop_map(|part| part.as_bytes().to_vec());
    let part = prop_oneof![8 => known, 1 => vec(any::<u8>(), 0..4)];
    vec(part, 0..12).prop_map(|parts| String::from_utf8_lossy(&parts.concat()).into_owned())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_operand_is_read_or_refused_with_a_reason(text in operand()) {
        for read in [Assignment::parse(&text).map(|assignment| assignment.at), place(&text)] {
            match read {
                Ok(steps) => prop_assert!(steps.len() <= text.len()),
                Err(why) => prop_assert!(!why.is_empty() && why.len() <= text.len() + 200),
            }
        }
    }

    #[test]
    fn a_quoted_key_and_a_json_text_keep_every_character(key in operand(), value in operand()) {
        let text = format!("{}:={}", Value::from(key.as_str()), Value::from(value.as_str()));
        prop_assert_eq!(Assignment::parse(&text), Ok(Assignment { at: vec![Step::Key(key)], value: value.into() }));
    }
}

#[test]
fn deeply_nested_json_is_refused() {
    let nested = format!("a:={}{}", "[".repeat(50_000), "]".repeat(50_000));
    assert!(Assignment::parse(&nested).is_err_and(|why| why.contains("is not JSON")));
}
