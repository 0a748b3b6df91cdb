//! The real binary: `muster serve` with Gitea's signed webhooks, and `muster grant`.

use std::process::Stdio;

use local::gitea::{Ci, Status, User};
use muster_tests::deadline::within;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

use crate::site::{LIMIT, Site, until};

const SECRET: &str = "secret-of-the-webhook";

/// The binary that `make test-gitea` has built, or that `BENCH_MUSTER` names, without the settings of the user who runs the tests.
pub fn muster(words: &[&str]) -> Command {
    let own = std::env::current_exe().expect("a test knows its own file");
    let built = own.ancestors().nth(2).expect("the folder of the build").join("muster");
    let mut command = Command::new(local::environment::variable("BENCH_MUSTER").map_or(built, Into::into));
    command.args(words).env_clear().env("MUSTER_PROFILES", "/nowhere/profiles.toml").stdin(Stdio::null()).kill_on_drop(true);
    command
}

/// Starts a server that gets the repository's webhooks, and returns it with its address.
pub async fn serve(site: &Site, schedule_s: &str) -> (Child, String) {
    serve_with(site, schedule_s, &[]).await
}

/// As [`serve`], with settings that add to the usual ones or replace them.
pub async fn serve_with(site: &Site, schedule_s: &str, more: &[(&str, &str)]) -> (Child, String) {
    let gitea = site.repository.gitea();
    let settings = [
        ("DATABASE_URL", site.world.url()),
        ("ALLOW_NO_SIGN_IN", "true"),
        ("FORGE", "gitea"),
        ("FORGE_URL", gitea.url()),
        ("FORGE_TOKEN", gitea.token(User::Muster)),
        ("WEBHOOK_TOKEN", SECRET),
        ("ROUND_EVERY_S", schedule_s),
        ("SWEEP_EVERY_S", schedule_s),
    ];
    let mut server = muster(&["serve", "--listen", "127.0.0.1:0"])
        .envs(settings)
        .envs(more.iter().copied())
        .stdout(Stdio::piped())
        .spawn()
        .expect("muster starts");
    let mut lines = BufReader::new(server.stdout.take().expect("a pipe")).lines();
    let url = loop {
        let line = within("the server's address", lines.next_line()).await.expect("text").expect("the server runs");
        if let Some(url) = line.strip_prefix("Muster serves ") {
            break url.to_owned();
        }
    };
    tokio::spawn(async move {
        while let Ok(Some(line)) = lines.next_line().await {
            println!("{line}");
        }
    });
    site.repository.add_webhook(&format!("{url}/webhooks/gitea"), SECRET).await.expect("a webhook");
    (server, url)
}

#[tokio::test]
async fn a_grant_of_the_command_lands_through_the_server() {
    let site = Site::new().await;
    let _ci = Ci::new(&site.repository).in_background();
    let (_server, url) = serve(&site, "5").await;
    let granting = muster(&["--url", &url, "grant", "ann", "db", "--role", "reader", "--wait"]).output();
    let done = tokio::time::timeout(LIMIT, granting).await.expect("the command ends").expect("it starts");
    let printed = String::from_utf8_lossy(&done.stdout);
    assert!(done.status.success() && printed.contains(&format!("{}/pulls/", site.repository.url())), "{done:?}");
    site.assert_landed(&["ann"]).await;
}

/// The server has not opened the batch and sweeps once a day, so only a webhook makes it look.
#[tokio::test]
async fn the_signed_webhook_of_a_passed_check_makes_the_server_merge() {
    let site = Site::new().await;
    site.grant("ann").await;
    let batch = site.opened().await;
    let _server = serve(&site, "86400").await;
    // Gitea does not repeat a delivery that times out, so the test repeats the status.
    until("a merge after a webhook", async || {
        site.repository.post_status(batch.head_sha.as_deref().expect("a commit"), Status::Success).await.expect("a status");
        let ended = until("the end of the batch", async || site.active().await.is_none());
        tokio::time::timeout(LIMIT / 20, ended).await.is_ok()
    })
    .await;
    site.assert_landed(&["ann"]).await;
}
