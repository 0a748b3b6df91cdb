//! A restart of the server interrupts neither its work nor a command that waits.

use std::process::Stdio;

use local::gitlab::{Fault, FaultEffect};
use muster_tests::deadline::{until, within};
use muster_tests::forge::TOKEN;
use muster_tests::journey::Journey;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::TcpSocket;

use crate::running::{Server, muster, run};

#[tokio::test]
async fn a_stopping_server_finishes_its_round_and_its_settlement() {
    let journey = Journey::new().await;
    let Journey { world, forge, .. } = &journey;
    forge.set_knobs(|knobs| knobs.project.approvals_required = 1);
    // With a slow forge, the signal comes in the middle of the work.
    forge.inject(Fault::new("GET", "/api/", FaultEffect::Delay { ms: 100 }).times(1_000));
    let rare_schedule = [("ROUND_EVERY_S", "3600"), ("SWEEP_EVERY_S", "3600")];

    let server = Server::start(&journey, &rare_schedule).await;
    assert_eq!(server.run(&["grant", "ann", "db"]).await.code, Some(0));
    until("the round", async || (world.count("merge_batch").await == 1).then_some(())).await;
    assert_eq!(server.end().await, Some(0));
    assert_eq!(world.count("merge_batch WHERE mr_iid IS NOT NULL").await, 1, "the round has opened its merge request");

    let iid = forge.merge_requests()[0].iid;
    assert!(forge.merge_as(iid, "dora").await.expect("a merge"));
    forge.clear_calls();
    let server = Server::start(&journey, &rare_schedule).await;
    // The webhook of the merge has found no server. That of the approval starts the settlement.
    forge.approve_as(iid, "dora");
    until("the settlement", async || (forge.count_calls("GET", "/merge_requests") > 0).then_some(())).await;
    assert_eq!(server.end().await, Some(0));
    assert_eq!(world.count("operation WHERE status = 3").await, 1, "the request is MERGED");
}

#[tokio::test]
async fn a_waiting_job_survives_a_restart() {
    let journey = Journey::new().await;
    // This socket does not listen. It keeps other tests away from the port while the server is stopped.
    let reserved = TcpSocket::new_v4().expect("a socket");
    reserved.set_reuseaddr(true).and_then(|()| reserved.bind(([127, 0, 0, 1], 0).into())).expect("a port");
    let address = reserved.local_addr().expect("an address").to_string();
    let start = async || {
        let mut command = muster(&["serve", "--listen", &address, "--database", journey.world.url(), "--gitlab", &journey.forge.url()]);
        command.env("GITLAB_TOKEN", TOKEN).env("ROUND_EVERY_S", "1").env("SWEEP_EVERY_S", "1");
        Server::of(command).await
    };
    let server = start().await;
    let url = server.url.clone();
    assert_eq!(server.run(&["pause", "--reason", "restart"]).await.code, Some(0));
    let impatient = server.run(&["grant", "bob", "db", "--wait", "--timeout", "1s"]).await;
    assert!(impatient.code == Some(6) && impatient.err.contains("muster watch"), "{impatient:?}");

    let mut command = muster(&["--url", &url, "grant", "ann", "db", "--wait", "--timeout", "10m"]);
    let mut job = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("muster starts");
    let mut printed = BufReader::new(job.stdout.take().expect("a pipe")).lines();
    let mut progress = BufReader::new(job.stderr.take().expect("a pipe")).lines();
    within("the admission", printed.next_line()).await.expect("text").expect("the job runs");
    server.end().await;
    while !within("the outage", progress.next_line()).await.expect("text").expect("the job runs").contains("keeps waiting") {}
    assert_eq!(run(muster(&["--url", &url, "watch", "any"])).await.code, Some(5), "a new command does not wait");

    let server = start().await;
    assert_eq!(server.run(&["resume", "--reason", "restarted"]).await.code, Some(0));
    assert!(within("the job's end", job.wait()).await.expect("it is ours").success());
    assert_eq!(journey.world.count("operation WHERE subject_id = 'ann' AND status = 3").await, 1);
}
