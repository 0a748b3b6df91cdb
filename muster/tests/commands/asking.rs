//! Commands of requesters and operators, and their output.

mod quick;

use std::process::Stdio;
use std::time::Duration;

use local::gitlab::{Fault, PipelinePlan};
use muster_tests::deadline::within;
use muster_tests::journey::Journey;
use muster_tests::port::ClosedPort;
use serde_json::json;
use tokio::io::{AsyncBufReadExt, BufReader};

use crate::running::{Server, muster, run};

#[tokio::test]
async fn a_change_from_a_file_is_requested() {
    const FILE: &str = "access/own/ann.txt";
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("change.json");
    let path = path.to_str().expect("a path of plain letters");
    // As an editor on Windows writes it.
    let granted = format!("\u{feff}{{\r\n\"files\": [{{\"path\": \"{FILE}\", \"content\": \"reader\\n\"}}]}}\r\n");
    std::fs::write(path, granted).expect("it can be written");
    let grant = server.run(&["--json", "grant", "ann", "own", "--change", path, "--wait"]).await;
    assert_eq!((grant.code, &grant.json()["status"]), (Some(0), &json!("MERGED")), "{grant:?}");
    assert_eq!(journey.file_on_main(FILE).as_deref(), Some("reader"));
    let sha256 = "cd546fe85ba55d958a7fd1b2733f6f8f1ba5e4e099ddf0aad80b6d770b2eed9e";
    let revoked = json!({ "files": [{ "path": FILE, "delete": true, "base": sha256 }] });
    std::fs::write(path, revoked.to_string()).expect("it can be written");
    let revoke = server.run(&["--json", "revoke", "ann", "own", "--change", path, "--wait"]).await;
    assert_eq!((revoke.code, &revoke.json()["status"]), (Some(0), &json!("MERGED")), "{revoke:?}");
    assert_eq!(journey.file_on_main(FILE), None);
    std::fs::write(path, "files: []").expect("it can be written");
    let wrong = server.run(&["grant", "ann", "own", "--change", path]).await;
    assert!(wrong.code == Some(2) && wrong.err.contains("not JSON") && wrong.err.contains(path), "{wrong:?}");
    assert_eq!(server.end().await, Some(0));
}

#[tokio::test]
async fn a_repeated_grant_does_not_call_its_target_new() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    assert_eq!(server.run(&["grant", "ann@example.com", "billing-db"]).await.code, Some(0));

    let similar = ["grant", "ann@example.com", "billing-dw", "--key", "k-1"];
    let first = server.run(&similar).await;
    assert!(first.out.contains("billing-dw is a new target, which no earlier request names. If you meant billing-db, "), "{first:?}");
    let again = server.run(&similar).await;
    assert!(again.out.contains("billing-dw resembles the target of another request. If you meant billing-db, "), "{again:?}");

    let other_person = server.run(&["grant", "ben@example.com", "billing-dw"]).await;
    assert!(other_person.code == Some(0) && !other_person.out.contains("If you meant"), "{other_person:?}");
    server.end().await;
}

#[tokio::test]
async fn an_operator_must_confirm_an_abort() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let paused = server.run(&["pause", "--reason", "a change freeze"]).await;
    assert_eq!(paused.code, Some(0), "{paused:?}");
    assert_eq!(server.run(&["revoke", "ann@example.com", "billing-db"]).await.code, Some(1), "it was never granted");
    assert_eq!(server.run(&["grant", "ann@example.com", "billing-db"]).await.code, Some(0));
    let round = server.run(&["--json", "round"]).await;
    assert_eq!(round.json()["rounds"][0]["outcome"], "paused", "{round:?}");
    let plan = server.run(&["--json", "plan"]).await;
    assert_eq!(plan.json()["plan"]["changes"]["created"], json!(["access/billing-db/ann%40example.com.json"]), "{plan:?}");
    assert!(server.run(&["status"]).await.out.contains("paused: a change freeze"));
    let unsure = server.run(&["abort", "1", "--reason", "wrong"]).await;
    assert!(unsure.code == Some(2) && unsure.err.contains("--yes"), "{unsure:?}");
    let none = server.run(&["abort", "1", "--reason", "wrong", "--yes"]).await;
    assert!(none.code == Some(1) && none.err.contains("no batch 1"), "{none:?}");
}

#[tokio::test]
async fn answers_have_plain_times_and_no_word_of_the_api() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    assert_eq!(server.run(&["pause", "--until", "2097-01-31", "-m", "a freeze"]).await.code, Some(0));
    let until = server.run(&["grant", "ann", "db", "--until", "2097-01-31T18:00:00.5+01:00", "-m", "an audit"]).await.out;
    assert!(until.contains("is WAITING: grant ann db until 2097-01-31 17:00 UTC\n"), "{until}");
    let id = until.split(' ').nth(1).expect("an id");
    let why = server.run(&["why", &id[28..]]).await.out;
    assert!(why.contains("a freeze (number 1 in the queue)") && why.contains("it ends at 2097-02-01 00:00 UTC"), "{why}");
    let mut said = vec![server.run(&["grant", "ben", "db", "--for", "8h"]).await.out, server.run(&["show", id]).await.out];
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::ZERO));
    assert_eq!(server.run(&["resume", "-m", "over"]).await.code, Some(0));
    said.push(server.run(&["watch", id]).await.err);
    let failed = server.run(&["show", id]).await.out;
    assert!(failed.contains(&format!("To give it up: muster withdraw {id}\n")), "{failed}");
    let batch = failed.lines().find_map(|line| line.strip_prefix("batch\t")).expect("its batch");
    said.extend([server.run(&["why", batch]).await.out, server.run(&["show", batch]).await.out]);
    for text in said.iter().chain([&until, &why, &failed]) {
        let words = ["expires_at", "temporary", "DELETE", "Idempotency", "due_at", "delete_branch", "{\""];
        let has_raw_time = text.as_bytes().windows(2).any(|pair| pair[0].is_ascii_digit() && pair[1] == b'Z');
        assert!(!text.is_empty() && !has_raw_time && !words.iter().any(|word| text.contains(word)), "{text}");
    }
}

#[tokio::test]
async fn ctrl_c_says_how_to_follow_again() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    assert_eq!(server.run(&["pause", "-m", "the request must wait"]).await.code, Some(0));
    let mut command = muster(&["--url", &server.url, "grant", "ann", "db", "--wait"]);
    let mut job = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("muster starts");
    let mut printed = BufReader::new(job.stdout.take().expect("a pipe")).lines();
    while !within("the wait", printed.next_line()).await.expect("text").expect("the job runs").starts_with("WAITING") {}
    let sent = tokio::process::Command::new("kill").args(["-INT", &job.id().expect("it runs").to_string()]).status().await;
    assert!(sent.expect("kill starts").success());
    let ended = within("the job's end", job.wait_with_output()).await.expect("it is ours");
    let id: String = journey.world.scalar("SELECT operation_id FROM operation", ()).await;
    assert!(
        ended.status.code() == Some(130) && String::from_utf8_lossy(&ended.stderr).contains(&format!("muster watch {id}")),
        "{ended:?}"
    );
}

#[tokio::test]
async fn ctrl_c_says_that_an_offboarding_is_not_complete() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    journey.forge.inject(Fault::rate_limited("GET", "/api/", Some(600)).times(1_000));
    let mut command = muster(&["--url", &server.url, "offboard", "ann", "-m", "has left"]);
    let mut job = command.stderr(Stdio::piped()).spawn().expect("muster starts");
    let mut printed = BufReader::new(job.stderr.take().expect("a pipe")).lines();
    while !within("the wait", printed.next_line()).await.expect("text").expect("the job runs").starts_with("Waiting") {}

    let sent = tokio::process::Command::new("kill").args(["-INT", &job.id().expect("it runs").to_string()]).status().await;
    assert!(sent.expect("kill starts").success());

    let said = within("the message", printed.next_line()).await.expect("text").expect("a line");
    assert!(said.contains("search is not complete"), "{said}");
    assert_eq!(within("the job's end", job.wait()).await.expect("it is ours").code(), Some(130));
}

#[tokio::test]
async fn two_servers_with_one_database_land_every_request_once() {
    let journey = Journey::new().await;
    let servers = [Server::start(&journey, &[]).await, Server::start(&journey, &[]).await];
    let mut asked = Vec::new();
    for n in 0..8 {
        let admitted = servers[n % 2].run(&["--json", "grant", &format!("subject-{n}"), "billing-db"]).await;
        asked.push(admitted.json()["operation_id"].as_str().expect("an id").to_owned());
    }
    for id in &asked {
        let done = servers[0].run(&["--json", "watch", id]).await;
        assert_eq!((done.code, &done.json()["status"]), (Some(0), &json!("MERGED")), "{done:?}");
    }
    let [one, other] = servers;
    assert_eq!((one.end().await, other.end().await), (Some(0), Some(0)));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_unavailable_server_and_a_wrong_profile_are_explained() {
    let closed = ClosedPort::reserve();
    let url = format!("http://{}", closed.address());
    let down = run(muster(&["--url", &url, "--json", "status"])).await;
    assert!(down.code == Some(5) && down.err.contains("--url") && down.json()["detail"].is_string(), "{down:?}");
    let folder = tempfile::tempdir().expect("a folder");
    let profiles = folder.path().join("profiles.toml");
    let with = async |text: &str, words: &[&str]| {
        std::fs::write(&profiles, text).expect("it can be written");
        let mut command = muster(words);
        command.env("MUSTER_PROFILES", &profiles);
        run(command).await
    };
    let typo = with("[profile.production]\nurl = 'http://127.0.0.1:1'", &["--profile", "prodution", "status"]).await;
    assert!(typo.code == Some(2) && typo.err.contains("did you mean production?"), "{typo:?}");
    let leaky = with("[profile.a]\nurl = 'http://127.0.0.1:1'\ntoken = 'x'", &["--profile", "a", "status"]).await;
    assert!(leaky.code == Some(2) && leaky.err.contains("token_command"), "{leaky:?}");
    let failing = with("[profile.a]\nurl = 'http://127.0.0.1:1'\ntoken_command = 'exit 7'", &["--profile", "a", "status"]).await;
    assert!(failing.code == Some(3) && failing.err.contains("exit 7"), "{failing:?}");
}

#[tokio::test]
async fn a_request_in_an_idle_partition_lands_without_the_schedule() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[("ROUND_EVERY_S", "86400"), ("SWEEP_EVERY_S", "86400")]).await;
    // The one scheduled round of the day runs at a random time. It could land one request, but not both.
    for subject in ["ann@example.com", "ben@example.com"] {
        let merged = server.run(&["--json", "grant", subject, "billing-db", "--wait"]).await;
        assert_eq!((merged.code, &merged.json()["status"]), (Some(0), &json!("MERGED")), "{merged:?}");
    }
    assert_eq!(server.end().await, Some(0));
}

#[tokio::test]
async fn a_revoke_ends_only_the_temporary_role_or_says_what_else_it_removes() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let said = async |line: &str, code: i32, words: &str| {
        let done = server.run(&line.split(' ').collect::<Vec<_>>()).await;
        assert!(done.code == Some(code) && format!("{}{}", done.out, done.err).contains(words), "{line}: {done:?}");
    };

    said("grant ann db --role writer --wait", 0, "MERGED").await;
    said("revoke ann db --only-temporary", 4, "no earlier role returns").await;
    said("grant ann db --role admin --for 1h --wait", 0, "MERGED").await;
    said("revoke ann db --only-temporary --wait", 0, "end the temporary role of ann in db, then writer").await;
    said("accesses --target db", 0, "role: writer").await;

    said("grant ann db --role admin --for 1h --wait", 0, "MERGED").await;
    said("revoke ann db --wait", 0, "This also removes what would have returned: writer.").await;
}
