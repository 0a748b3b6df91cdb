//! Generated repositories with many files. `make bench-adopt` times `muster adopt`, `drift`, `offboard` and one grant on two sizes.

use std::time::Instant;

use adapters::forge::{Depth, ProjectRef};
use local::gitea::{Ci, TARGET_BRANCH, User};
use muster_tests::journey::{order, stop_at};
use serde_json::json;

use crate::gateway::{self, Call};
use crate::serve::{muster, serve};
use crate::site::Site;

/// Five files have fourteen accesses, so 2,500 files have 7,000.
const MEMBERS: [usize; 5] = [1, 2, 3, 3, 5];
const PERSONS: usize = 2_000;

/// The goals of `adopt` and `offboard`: the time for the largest size, and the server's memory.
const GOAL_FILES: usize = 25_000;
const GOAL_S: f64 = 60.0;
const GOAL_MB: u64 = 300;
/// Ten times the files may take eleven times as long.
const GOAL_GROWTH: f64 = 1.1;

fn team(number: usize) -> (String, String) {
    let member = |at: usize| format!("  - \"person-{}@example.com\"\n", (number * 7 + at * 13) % PERSONS);
    let members: String = (0..MEMBERS[number % MEMBERS.len()]).map(member).collect();
    (format!("teams/team-{number}.yml"), format!("---\nname: \"team-{number}\"\nmembers:\n{members}"))
}

/// Uses Git, because Gitea's API starts several processes for each file.
fn push_teams(site: &Site, count: usize) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let header = format!("http.extraHeader=Authorization: token {}", site.repository.gitea().token(User::Person));
    let git = |words: &[&str]| {
        let settings = ["-c", &header, "-c", "user.name=Person", "-c", "user.email=person@example.com", "-c", "http.proxy="];
        let done = std::process::Command::new("git").current_dir(&folder).args(settings).args(words).output().expect("Git runs");
        assert!(done.status.success(), "{done:?}");
    };
    git(&["clone", &site.repository.url(), "."]);
    std::fs::create_dir(folder.path().join("teams")).expect("a new folder");
    (0..count).map(team).for_each(|(path, text)| std::fs::write(folder.path().join(path), text).expect("a new file"));
    git(&["add", "."]);
    git(&["commit", "--quiet", "--message", "Add the teams"]);
    git(&["push", "origin", TARGET_BRANCH]);
}

/// Seconds that a command takes.
async fn timed(url: &str, words: &[&str]) -> f64 {
    let started = Instant::now();
    let done = muster(&[&["--url", url], words].concat()).output().await.expect("it starts");
    assert!(done.status.success(), "{done:?}");
    started.elapsed().as_secs_f64()
}

/// The largest resident memory that the process has had, in megabytes. Only Linux shows it.
pub fn peak_mb(process: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).expect("Linux shows the process");
    let kilobytes = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    kilobytes.expect("a peak") * 1_024 / 1_000_000
}

async fn with_teams(count: usize) -> Site {
    let site = Site::new().await;
    push_teams(&site, count);
    site.set_partition(json!({ "places": [{ "path": "teams/{target_key}.yml", "at": ["members"] }] })).await;
    site
}

fn accesses(files: usize) -> usize {
    (0..files).map(|number| MEMBERS[number % MEMBERS.len()]).sum()
}

#[tokio::test]
async fn a_long_folder_is_read_in_few_calls_and_also_without_git_over_http() {
    const FILES: usize = 2_050;
    let mut site = with_teams(FILES).await;
    let before = site.relay.forge.calls();
    let found = ops::handle(&site.relay, order("drift", json!({ "partition": "default" })), stop_at()).await.expect("an answer");
    assert_eq!(found["drift"]["without_access"]["count"], accesses(FILES), "{}", found["reason"]);
    assert!(site.relay.forge.calls() - before < 20, "{} calls", site.relay.forge.calls() - before);

    let project = ProjectRef::new(site.repository.project(), None, TARGET_BRANCH);
    let commit = site.relay.forge.target_head(&project).await.expect("a head");
    let mut answers = Vec::new();
    for (call, is_few) in [(Call::Answered, true), (Call::Lost, false)] {
        gateway::install(&mut site, move |_, _| call).await;
        let forge = &*site.relay.forge;
        let mut entries = forge.list_folder(&project, &commit, "", Depth::All).await.expect("a list");
        assert_eq!(forge.calls() <= 3, is_few, "the repository, the first page and the trees, or more pages: {}", forge.calls());
        entries.sort_by(|one, other| one.path.cmp(&other.path));
        let files: Vec<(String, String)> = entries.iter().rev().take(6).map(|file| (file.path.clone(), file.blob_id.clone())).collect();
        answers.push((entries, pipeline::contents::texts(project.at(forge, &commit), &files).await.expect("the texts")));
    }
    assert!(answers[0].0.len() > FILES && answers[0] == answers[1]);
}

#[tokio::test]
#[ignore = "a benchmark: make bench-adopt"]
async fn adopt_by_size() {
    let sizes = local::environment::variable("FILES").unwrap_or_else(|| format!("{} {GOAL_FILES}", GOAL_FILES / 10));
    let mut table =
        "| files | accesses | `adopt` | `drift` | `offboard --dry-run` | `offboard` to MERGED | grant to MERGED | peak memory of `muster serve` |\n".to_owned();
    table += "|---|---|---|---|---|---|---|---|\n";
    let mut goals = Vec::new();
    let mut smaller = None;
    for count in sizes.split_whitespace().map(|size| size.parse::<usize>().expect("FILES has numbers")) {
        let site = with_teams(count).await;
        let (server, url) = serve(&site, "60").await;
        let adopt_s = timed(&url, &["adopt", "--reason", "benchmark"]).await;
        let accesses = accesses(count);
        assert_eq!(site.world.count("binding WHERE status = 2").await as usize, accesses);
        let drift_s = timed(&url, &["drift"]).await;
        let dry_run_s = timed(&url, &["offboard", "person-7@example.com", "--reason", "benchmark", "--dry-run"]).await;
        let _ci = Ci::new(&site.repository).in_background();
        let grant_s = timed(&url, &["grant", "ann@example.com", "team-7", "--wait"]).await;
        let offboard_s = timed(&url, &["offboard", "person-7@example.com", "--reason", "benchmark"]).await;
        assert_eq!(site.world.count("binding WHERE subject_id = 'person-7@example.com' AND status <> 6").await, 0);
        let peak = peak_mb(server.id().expect("the server runs"));
        table += &format!(
            "| {count} | {accesses} | {adopt_s:.1} s | {drift_s:.1} s | {dry_run_s:.1} s | {offboard_s:.1} s | {grant_s:.1} s | {peak} MB |\n"
        );
        let limit_s = GOAL_S * count.max(GOAL_FILES) as f64 / GOAL_FILES as f64;
        goals.push((adopt_s <= limit_s, format!("adopt of {count} files in {limit_s:.0} s: {adopt_s:.1} s")));
        goals.push((offboard_s <= limit_s, format!("offboard in {count} files in {limit_s:.0} s: {offboard_s:.1} s")));
        goals.push((peak < GOAL_MB, format!("{count} files below {GOAL_MB} MB: {peak} MB")));
        if let Some((files, seconds)) = smaller.replace((count, adopt_s)) {
            let limit = GOAL_GROWTH * count as f64 / files as f64;
            let growth = adopt_s / seconds;
            goals.push((growth <= limit, format!("from {files} to {count} files at most {limit:.1} times as long: {growth:.1} times")));
        }
    }
    println!("{table}");
    for (is_met, goal) in &goals {
        println!("{}: {goal}", if *is_met { "met" } else { "MISSED" });
    }
    assert!(goals.iter().all(|(is_met, _)| *is_met), "a goal was missed");
}
