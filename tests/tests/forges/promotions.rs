//! `muster promote` with the real command and `muster serve` on Gitea.

use std::collections::BTreeSet;

use local::gitea::{Status, TARGET_BRANCH};
use serde_json::json;

use crate::serve::{muster, serve};
use crate::site::{LIMIT, Site, until};

const SERVICES: [&str; 12] = ["ads", "auth", "cart", "chat", "feed", "mail", "maps", "news", "pay", "search", "shop", "stock"];
const BAD: &str = "mail";

fn path(environment: &str, service: &str) -> String {
    format!("envs/{environment}/{service}/values.yaml")
}

fn values(tag: &str, replicas: u8) -> String {
    format!("image:\n  tag: {tag}\nreplicas: {replicas}\n")
}

/// Plays the CI: a pull request fails if production has the new version of the bad service. It never returns.
async fn check_pull_requests(site: &Site) {
    let repository = &site.repository;
    let mut checked = BTreeSet::new();
    until("the end of the promotion", async || {
        let pulls = repository.pull_requests().await.expect("a list");
        for pull in pulls.iter().filter(|pull| pull["state"] == "open") {
            let head = pull["head"]["sha"].as_str().expect("a commit");
            if checked.insert(head.to_owned()) {
                let text = repository.file(head, &path("prod", BAD)).await.expect("Git answers");
                let status = if text == Some(values("v1", 3)) { Status::Success } else { Status::Failure };
                repository.post_status(head, status).await.expect("a status");
            }
        }
        false
    })
    .await;
}

#[tokio::test]
async fn eleven_services_are_promoted_and_the_command_names_the_twelfth() {
    let mut files = Vec::new();
    for service in SERVICES {
        files.push((path("staging", service), values("v2", 1)));
        files.push((path("prod", service), values("v1", 3)));
    }
    let site = Site::with_files(&Vec::from_iter(files.iter().map(|(path, text)| (path.as_str(), text.as_str())))).await;
    site.set_partition(json!({ "allowed_prefixes": ["access/", "envs/"], "job_retries": 0 })).await;
    let (_server, url) = serve(&site, "5").await;
    let run = async |line: &str| {
        let mut command = muster(&line.split(' ').chain(["--url", &url]).collect::<Vec<_>>());
        let done = tokio::time::timeout(LIMIT, command.current_dir("/").output()).await.expect("the command ends").expect("it starts");
        (done.status.code(), String::from_utf8_lossy(&done.stdout).into_owned(), String::from_utf8_lossy(&done.stderr).into_owned())
    };
    let adopted = run("adopt -m setup").await;
    assert_eq!(adopted.0, Some(0), "{adopted:?}");

    let (code, out, err) = tokio::select! {
        done = run("promote --all --from staging --to prod --yes --wait") => done,
        () = check_pull_requests(&site) => unreachable!("the CI runs until the command has ended"),
    };

    assert!(code == Some(1) && out.contains("Promoted 11 services from staging to prod."), "{code:?} {out} {err}");
    assert!(err.contains("the promotion of 1 service has not succeeded\n- mail: the request is FAILED"), "{err}");
    for service in SERVICES {
        let text = site.repository.file(TARGET_BRANCH, &path("prod", service)).await.expect("Git answers");
        assert_eq!(text, Some(values(if service == BAD { "v1" } else { "v2" }, 3)), "{service}");
    }
    let (_, differing, _) = run("deploys --differing").await;
    assert!(differing.lines().all(|line| line.starts_with("mail\t")) && differing.contains("v2 failed"), "{differing}");
    site.world.assert_invariants().await;
}
