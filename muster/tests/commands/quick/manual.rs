//! Holds every command to what docs/reference/CLI.md says about all commands.

use muster_tests::port::ClosedPort;

use crate::examples::listed;
use crate::running::{muster, run};

/// Commands that call no server.
const LOCAL: [&str; 11] = ["logout", "setup", "backup", "serve", "init", "rules check", "migrate", "token", "completions", "man", "page"];
/// Operators' commands that need no reason.
const WITHOUT_REASON: [&str; 10] =
    ["rules show", "round", "plan", "why", "drift", "doctor", "audit", "log", "partition list", "target list"];
/// Options of `cargo install`, which the manual also shows.
const OF_CARGO: [&str; 2] = ["--path", "--locked"];

/// The long options that a text names.
fn options(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|one: char| !one.is_ascii_alphanumeric() && one != '-');
    words.filter(|word| word.strip_prefix("--").is_some_and(|name| name.starts_with(|one: char| one.is_ascii_lowercase())))
}

#[tokio::test]
async fn every_command_keeps_the_promises_of_the_manual() {
    let manual = std::fs::read_to_string(local::places::checkout().join("docs/reference/CLI.md")).expect("the manual");
    let closed = ClosedPort::reserve();
    let url = format!("http://{}", closed.address());
    let help = run(muster(&["--help"])).await.out;
    let mut open: Vec<(String, bool)> = listed(&help).iter().map(|name| ((*name).to_owned(), false)).collect();
    assert!(open.len() > 20, "{help}");
    let folder = tempfile::tempdir().expect("a folder");
    let sheet = folder.path().join("changes.csv");
    std::fs::write(&sheet, "person,target,action\nann,db,grant\n").expect("it can be written");
    let mut all_help = help.clone();
    while let Some((name, is_for_operators)) = open.pop() {
        let mut words: Vec<&str> = name.split(' ').collect();
        let help = run(muster(&[&words[..], &["--help"]].concat())).await.out;
        let is_for_operators = is_for_operators || help.starts_with("Operators:");
        open.extend(listed(&help).iter().map(|below| (format!("{name} {below}"), is_for_operators)));
        all_help += &help;
        // A row of the manual that describes only this command names only options of this command.
        let row = manual.lines().find(|line| [format!("| `{name} "), format!("| `{name}`")].iter().any(|start| line.starts_with(start)));
        for option in row.filter(|row| !row.split(" | ").next().unwrap_or_default().contains("`, `")).into_iter().flat_map(options) {
            assert!(options(&help).any(|known| known == option), "docs/reference/CLI.md gives {name} the option {option}");
        }
        let wrong = run(muster(&[&words[..], &["--json", "--no-such-option"]].concat())).await;
        assert!(wrong.code == Some(2) && wrong.out.is_empty() && wrong.err.contains("--no-such-option"), "{name}: {wrong:?}");
        if LOCAL.contains(&name.as_str()) || !listed(&help).is_empty() || name == "submit" {
            continue;
        }
        let usage = help.lines().find(|line| line.starts_with("Usage:")).expect("a line of usage");
        let is_signed = is_for_operators && !WITHOUT_REASON.contains(&name.as_str());
        assert_eq!(usage.contains("--reason"), is_signed, "{usage}");
        words.extend(usage.split(' ').filter(|word| word.starts_with(['-', '<'])).map(|word| match word {
            "<TO>" => "waiting",
            "<KEY=VALUE>..." => "tag=1",
            "<FILE>" if name == "import" => sheet.to_str().expect("a path of plain letters"),
            value if value.starts_with('<') => "1",
            option => option,
        }));
        if name == "promote" {
            // It needs two different environments, and a service or --all.
            words = vec!["promote", "--all", "--from", "staging", "--to", "prod"];
        }
        words.extend(is_signed.then_some("--dry-run"));
        let done = run(muster(&[&words[..], &["--json", "--url", &url]].concat())).await;
        // `import` prints the result of each row, also if it is interrupted.
        let cause = if name == "import" { "error" } else { "detail" };
        assert!(done.code == Some(5) && done.json()[cause].is_string() && done.err.starts_with("muster: "), "{words:?}: {done:?}");
    }
    for option in options(&manual).filter(|option| !OF_CARGO.contains(option)) {
        assert!(options(&all_help).any(|known| known == option), "no command has the option {option} of docs/reference/CLI.md");
    }
    let empty = folder.path().to_str().expect("a path of plain letters");
    for (words, code, is_json) in [
        (&["token", "hr-portal"][..], 0, true),
        (&["token", "HR portal"], 2, false),
        (&["init", &format!("{empty}/missing")], 2, true),
        (&["migrate", "--database", "not an address"], 2, false),
        (&["migrate", "--database", "not an address", "--authorities", empty], 2, false),
        (&["serve", "--config", empty], 2, false),
        (&["serve"], 2, false),
    ] {
        let done = run(muster(&[words, &["--json"]].concat())).await;
        let is_as_promised = if is_json { done.json().is_object() } else { done.out.is_empty() };
        assert!(done.code == Some(code) && is_as_promised && (code == 0 || !done.err.is_empty()), "{words:?}: {done:?}");
    }
}

#[tokio::test]
async fn a_man_page_keeps_the_lines_of_the_help() {
    let folder = tempfile::tempdir().expect("a folder");
    let done = run(muster(&["man", folder.path().to_str().expect("a text")])).await;
    assert_eq!(done.code, Some(0), "{done:?}");

    for (page, line) in [
        ("muster.1", "\n130  Ctrl-C"),
        ("muster-promote.1", "\nmuster promote [OPTIONS] --from <ENV> --to <ENV>"),
        ("muster-set.1", "\n  muster set apps/shop.yaml image.tag=v42 --sequence 42 --wait\n"),
        ("muster-partition-list.1", "\nmuster partition list"),
    ] {
        let text = std::fs::read_to_string(folder.path().join(page)).expect("a page").replace("\\-", "-");
        let mut kept = text.split("\n.nf").skip(1).filter_map(|rest| rest.split_once("\n.fi"));
        assert!(kept.any(|(lines, _)| lines.contains(line)), "{text}");
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_full_disk_fails_a_command_and_a_closed_pipe_keeps_its_exit_code() {
    use std::process::Stdio;

    let wrong = ["set", "--json", "--dry-run", "a.yaml", "image.tag=2 replicas=3"];
    for (words, own_code) in [(&["completions", "bash"][..], 0), (&["--help"], 0), (&wrong, 2)] {
        let full = std::fs::File::create("/dev/full").expect("the device");
        let (_, closed) = std::io::pipe().expect("a pipe");
        for (output, code, is_lost) in [(Stdio::from(full), own_code.max(1), true), (Stdio::from(closed), own_code, false)] {
            let process = muster(words).stdout(output).stderr(Stdio::piped()).spawn().expect("it starts");
            let done = process.wait_with_output().await.expect("it ends");
            assert_eq!(done.status.code(), Some(code), "{words:?}: {done:?}");
            assert_eq!(String::from_utf8_lossy(&done.stderr).contains("No space left"), is_lost, "{words:?}: {done:?}");
        }
    }
}
