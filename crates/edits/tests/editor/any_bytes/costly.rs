//! These tests take too long for `make test`.

use super::*;

#[test]
fn an_instruction_of_megabytes_is_refused() {
    let text = format!("ARG TAG=v1{}\n", " a".repeat(MAX_FILE_BYTES / 4));
    let applied = apply("Dockerfile", Some(&text), &[vec![set_tag("dockerfile", "v2")]]);
    let refusal = applied.outcomes[0].as_ref().expect_err("a refusal").to_string();
    assert!(refusal.contains("an instruction has more than 200 parts"), "{refusal}");
}
