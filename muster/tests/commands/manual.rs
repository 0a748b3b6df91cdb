//! Holds every command to what docs/CLI.md says about all commands.

use crate::running::{muster, run};

/// Commands that call no server.
const LOCAL: [&str; 7] = ["serve", "init", "migrate", "token", "completions", "man", "page"];
/// Operators' commands that need no reason.
const WITHOUT_REASON: [&str; 9] = ["round", "plan", "why", "drift", "doctor", "audit", "log", "partition list", "target list"];

/// The names and descriptions of the commands in a help text.
fn listed(help: &str) -> Vec<(&str, &str)> {
    let list = help.split("Commands:\n").nth(1).and_then(|rest| rest.split("\n\n").next()).unwrap_or_default();
    // The second line of a long description is indented deeper.
    let lines = list.lines().filter_map(|line| line.strip_prefix("  ")).filter(|line| !line.starts_with(' '));
    lines.filter_map(|line| line.split_once(' ')).filter(|(name, _)| *name != "help").collect()
}

#[tokio::test]
async fn every_command_keeps_the_promises_of_the_manual() {
    let manual = std::fs::read_to_string(local::places::checkout().join("docs/CLI.md")).expect("the manual");
    // The port is reserved without a listener, so that no other program answers there.
    let held = tokio::net::TcpSocket::new_v4().expect("a socket");
    held.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    let url = format!("http://{}", held.local_addr().expect("its address"));
    let help = run(muster(&["--help"])).await.out;
    let mut open: Vec<(String, bool)> =
        listed(&help).iter().map(|(name, about)| ((*name).to_owned(), about.contains("Operators:"))).collect();
    assert!(open.len() > 20, "{help}");
    while let Some((name, is_for_operators)) = open.pop() {
        assert!([format!("`{name}`"), format!("`{name} ")].iter().any(|words| manual.contains(words)), "docs/CLI.md lacks {name}");
        let mut words: Vec<&str> = name.split(' ').collect();
        let help = run(muster(&[&words[..], &["--help"]].concat())).await.out;
        open.extend(listed(&help).iter().map(|(below, _)| (format!("{name} {below}"), is_for_operators)));
        if LOCAL.contains(&name.as_str()) || !listed(&help).is_empty() || name == "import" {
            continue;
        }
        let usage = help.lines().find(|line| line.starts_with("Usage:")).expect("a line of usage");
        let is_signed = is_for_operators && !WITHOUT_REASON.contains(&name.as_str());
        assert_eq!(usage.contains("--reason"), is_signed, "{usage}");
        words.extend(usage.split(' ').filter(|word| word.starts_with(['-', '<'])).map(|word| match word {
            "<TO>" => "waiting",
            value if value.starts_with('<') => "1",
            option => option,
        }));
        words.extend(is_signed.then_some("--dry-run"));
        let done = run(muster(&[&words[..], &["--json", "--url", &url]].concat())).await;
        assert!(done.code == Some(5) && done.json()["detail"].is_string() && done.err.starts_with("muster: "), "{words:?}: {done:?}");
    }
}
