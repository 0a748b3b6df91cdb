//! `make bench-adopt`: `muster adopt`, `muster drift` and one grant on generated repositories of two sizes.

use std::time::Instant;

use local::gitea::{Ci, TARGET_BRANCH, User};
use serde_json::json;

use crate::serve::{muster, serve};
use crate::site::Site;

/// Five files have fourteen accesses, so 2,500 files have 7,000.
const MEMBERS: [usize; 5] = [1, 2, 3, 3, 5];
const PERSONS: usize = 2_000;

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

#[tokio::test]
#[ignore = "a benchmark: make bench-adopt"]
async fn adopt_by_size() {
    let sizes = local::environment::variable("FILES").unwrap_or_else(|| "2500 25000".to_owned());
    let mut table =
        "| files | accesses | adopt, s | ms for each file | drift, s | grant to MERGED, s | peak of the server, MB |\n|-|-|-|-|-|-|-|\n"
            .to_owned();
    for count in sizes.split_whitespace().map(|size| size.parse::<usize>().expect("FILES has numbers")) {
        let site = Site::new().await;
        push_teams(&site, count);
        site.set_partition(json!({ "places": [{ "path": "teams/{target_key}.yml", "at": ["members"] }] })).await;
        let (server, url) = serve(&site, "60").await;
        let adopt_s = timed(&url, &["adopt", "--reason", "benchmark"]).await;
        let accesses = site.world.count("binding WHERE status = 2").await;
        assert_eq!(accesses as usize, (0..count).map(|number| MEMBERS[number % MEMBERS.len()]).sum::<usize>());
        let drift_s = timed(&url, &["drift"]).await;
        let _ci = Ci::new(&site.repository).in_background();
        let grant_s = timed(&url, &["grant", "ann@example.com", "team-7", "--wait"]).await;
        let (each_ms, peak) = (adopt_s * 1_000.0 / count as f64, peak_mb(server.id().expect("the server runs")));
        table += &format!("| {count} | {accesses} | {adopt_s:.0} | {each_ms:.1} | {drift_s:.0} | {grant_s:.0} | {peak} |\n");
    }
    println!("{table}");
}
