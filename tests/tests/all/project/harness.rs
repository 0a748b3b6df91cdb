//! The parts of the test harness that have logic of their own.

use muster_tests::statements::reader::{Macros, texts};
use muster_tests::waits::waited_for;

#[test]
fn the_reader_joins_sql_texts_like_the_compiler() {
    let source = r#"
macro_rules! select_target {
    ($name:literal, $rest:literal) => {
        concat!("/* ", $name, " */ SELECT 1 \
             FROM target ", $rest)
    };
}
const A: &str = select_target!("targets.read", "WHERE x = '\\%'");
const B: &str = "/* claim.take */ \
    INSERT 1";
const C: &str = sql!("/* c.c */ ", time!("x"), " {Action::Grant}");
macro_rules! time {
    ($e:literal) => {
        concat!("DATE(", $e, ")")
    };
}
"#;
    let mut macros = Macros::default();
    macros.learn("a.rs", source);
    let mut found = texts("a.rs", source, &macros);
    found.sort();
    assert_eq!(found, ["/* c.c */ DATE(x) 1", "/* claim.take */ INSERT 1", "/* targets.read */ SELECT 1 FROM target WHERE x = '\\%'"]);
}

#[test]
fn the_report_gives_the_tables_with_lock_waits() {
    let report = "---TRANSACTION 75, ACTIVE 0 sec starting index read\n\
            ------- TRX HAS BEEN WAITING 299510 us FOR THIS LOCK TO BE GRANTED:\n\
            RECORD LOCKS space id 18 page no 3 n bits 320 index PRIMARY of table `t`.`z` trx id 75 lock_mode X waiting\n\
            ---TRANSACTION 76, ACTIVE 0 sec\n\
            ------- TRX HAS BEEN WAITING 5 us FOR THIS LOCK TO BE GRANTED:\n\
            RECORD LOCKS space id 19 page no 3 n bits 320 index PRIMARY of table `u`.`y` trx id 76 lock_mode X waiting\n";
    assert_eq!(waited_for(report, "t"), ["z"]);
    assert_eq!(waited_for(report, "u"), ["y"]);
    assert!(waited_for(report, "v").is_empty());
}

/// `test = false` saves a second build of a crate, and would hide a test that is added to it later.
#[test]
fn no_test_is_in_a_target_that_builds_no_tests() {
    let mut cargo = std::process::Command::new(env!("CARGO"));
    let metadata = cargo.args(["metadata", "--no-deps", "--offline", "--format-version=1"]).output().expect("cargo starts");
    let metadata: serde_json::Value = serde_json::from_slice(&metadata.stdout).expect("JSON");
    let targets = metadata["packages"].as_array().expect("packages").iter().flat_map(|one| one["targets"].as_array().expect("targets"));
    // A mark that is indented further is in a macro, which writes the test into the crate that calls it.
    let mark = r"^ *#\[cfg\(test\)]|^ {0,12}#\[(tokio::)?test[](]";
    for target in targets.filter(|target| target["test"] == false && target["kind"][0] != "custom-build") {
        let root = std::path::Path::new(target["src_path"].as_str().expect("a path"));
        // A program shares its folder with the library of its crate.
        let sources = if target["kind"][0] == "lib" { root.parent().expect("a folder") } else { root };
        let found = std::process::Command::new("grep").args(["-rlE", mark]).arg(sources).output().expect("grep starts");
        assert_eq!(String::from_utf8_lossy(&found.stdout), "", "move these tests to tests/: {} has `test = false`", target["name"]);
        assert_eq!(found.status.code(), Some(1), "grep has failed: {}", String::from_utf8_lossy(&found.stderr));
    }
}
