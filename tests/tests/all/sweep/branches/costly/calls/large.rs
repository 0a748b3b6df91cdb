//! Commits by hand in a repository with 25,000 files. It runs on the stand-ins, and on Gitea if the test has one.

use std::sync::Arc;
use std::time::{Duration, Instant};

use adapters::forge::ForgeKind;
use local::gitea::{Gitea, User};
use muster_tests::forge::TestForge;
use muster_tests::journey::{Published, order, stop_at};
use muster_tests::{World, goals};
use pipeline::branch::{catch_up, follow};
use pipeline::relay::Relay;
use serde_json::json;

const TEAMS: usize = 23_000;
const SERVICES: usize = 2_000;
/// What a function has for its calls to the forge.
const READ_LIMIT: Duration = Duration::from_secs(40);

type Files = Vec<(String, Option<String>)>;

/// On Gitea it uses Git, because the API starts several processes for each file.
async fn push(tested: &TestForge, kind: ForgeKind, files: Files) {
    if kind != ForgeKind::Gitea {
        tested.push("main", &files.iter().map(|(path, text)| (path.as_str(), text.as_deref())).collect::<Vec<_>>()).await;
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let mut input = "commit refs/heads/new\ncommitter dora <dora@example.com> now\ndata 0\nfrom refs/heads/main\n".to_owned();
    for (path, text) in files {
        input += &text.map_or(format!("D {path}\n"), |text| format!("M 644 inline {path}\ndata {}\n{text}", text.len()));
    }
    let input_file = folder.path().join("input");
    std::fs::write(&input_file, input).expect("a file");
    let header = format!("http.extraHeader=Authorization: token {}", tested.gitea().gitea().token(User::Person));
    let clone = format!("clone --bare {} r", tested.gitea().url());
    for line in [clone.as_str(), "-C r fast-import --date-format=now", "-C r push origin new:main"] {
        let mut git = std::process::Command::new("git");
        git.current_dir(&folder).args(["-c", &header, "-c", "http.proxy="]).args(line.split(' '));
        let done = git.stdin(std::fs::File::open(&input_file).expect("the file")).output().expect("Git runs");
        assert!(done.status.success(), "{done:?}");
    }
}

fn service(folder: &str, number: usize, tag: &str) -> (String, Option<String>) {
    (format!("envs/{folder}/app-{number}/values.yaml"), Some(format!("image:\n  repository: app-{number}\n  tag: {tag}\n")))
}

#[tokio::test]
#[ignore = "takes minutes: make bench-growth"]
async fn a_commit_in_a_large_repository_reaches_its_goal() {
    for kind in Gitea::from_environment().map(|_| ForgeKind::Gitea).into_iter().chain([ForgeKind::GitHub, ForgeKind::GitLab]) {
        Box::pin(measure(kind)).await;
    }
}

async fn measure(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let world = World::empty().await;
    let relay = Relay { store: world.store(), forge: tested.forge.clone(), outbound: Arc::new(Published::default()) };
    let teams = (0..TEAMS).map(|number| (format!("teams/team-{number}.yaml"), Some("members:\n  - ann\n".to_owned())));
    push(&tested, kind, teams.collect()).await;
    let settings = json!({
        "partition": "default", "project": tested.project.path, "target_branch": "main", "allowed_prefixes": ["envs/", "teams/"],
        "places": [{ "path": "teams/{target_key}.yaml", "at": ["members"] }],
    });
    let answer = ops::handle(&relay, order("set_partition", settings), stop_at()).await.expect("an answer");
    assert_eq!(answer["outcome"], "done", "{answer}");
    follow(&relay, &tested.project).await.expect("a head");
    let calls_for = async |what: &str, files: Files| {
        push(&tested, kind, files).await;
        let before = relay.forge.calls();
        let begun = Instant::now();
        let mut reads = 1;
        while let Err(error) = catch_up(&relay.until(Instant::now() + READ_LIMIT), &tested.project).await {
            reads += 1;
            assert!(reads < 10, "{error}");
        }
        let calls = relay.forge.calls() - before;
        println!("{kind:?}, {what}: {calls} calls, {reads} reads, {:.1} s", begun.elapsed().as_secs_f64());
        calls
    };
    calls_for("new services", (0..SERVICES).map(|number| service("prod", number, "v1")).collect()).await;
    let entry = ("teams/team-7.yaml".to_owned(), Some("members:\n  - ann\n  - ben\n".to_owned()));
    for (what, file) in [("one tag", service("prod", 7, "v2")), ("one entry", entry)] {
        goals::at_most(&format!("forge calls for {what} in 25,000 files, {kind:?}"), calls_for(what, vec![file]).await, 10);
    }
    let moved = (0..SERVICES).flat_map(|number| [(service("prod", number, "").0, None), service("production", number, "v1")]);
    calls_for("a moved folder", moved.collect()).await;
    assert_eq!(world.count("value_change WHERE path LIKE 'envs/production/%' AND first_path IS NOT NULL").await, SERVICES as u64 + 1);
    assert_eq!(world.count("audit_record WHERE action = 'commits_skipped'").await, 0);
    let status = std::fs::read_to_string("/proc/self/status").expect("Linux shows the process");
    let peak_kb = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    goals::at_most(&format!("megabytes of the test after a move of 2,000 files, {kind:?}"), peak_kb.expect("a peak") / 1_000, 300);
}
