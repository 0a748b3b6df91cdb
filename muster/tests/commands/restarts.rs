//! A command that waits survives a restart of the server.

use std::process::Stdio;

use muster_tests::deadline::within;
use muster_tests::forge::TOKEN;
use muster_tests::journey::Journey;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::TcpSocket;

use crate::running::{Server, muster, run};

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
