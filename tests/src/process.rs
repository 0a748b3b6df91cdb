//! Another process that runs one command and stops at one point of it, to be killed or frozen there.
//!
//! The process is this test binary, started again with one ignored test that reads its [`Part`] from the environment. So commands, store
//! and probes are the same, and nothing else must be built.

use std::process::Stdio;

use shared::{Store, StoreOptions};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command as Program};

use crate::catalog::{Cast, Command};
use crate::deadline::within;
use crate::probes::{At, Pause};
use crate::world::patient;

/// The variable with the child's [`Part`], as one line.
const PART: &str = "MUSTER_TEST_PART";
const STANDING: &str = "the child stands";
const ENDED: &str = "the child ended: ";

/// One command, with its start and its stopping point.
#[derive(Debug, Clone)]
pub struct Part {
    pub url: String,
    pub command: Command,
    pub cast: Cast,
    pub at: At,
    /// Seconds that the server waits for a session without statements.
    pub wait_timeout_s: u32,
}

impl Part {
    fn to_line(&self) -> String {
        let at = match self.at {
            At::Statement(n) => n.to_string(),
            At::BeforeCommit => "commit".to_owned(),
            At::AfterCommit => "answer".to_owned(),
            At::Named(name) => panic!("a child cannot stop at {name}"),
        };
        format!("{}|{:?}|{}|{at}|{}", self.url, self.command, self.cast.to_line(), self.wait_timeout_s)
    }

    fn of_line(line: &str) -> Self {
        let words: Vec<&str> = line.split('|').collect();
        let [url, command, cast, at, wait] = words[..] else { panic!("no part: {line}") };
        let at = match at {
            "commit" => At::BeforeCommit,
            "answer" => At::AfterCommit,
            n => At::Statement(n.parse().expect("a number")),
        };
        Self {
            url: url.to_owned(),
            command: Command::named(command),
            cast: Cast::of_line(cast),
            at,
            wait_timeout_s: wait.parse().expect("a number"),
        }
    }

    /// In the child: runs the part in the environment, if there is one.
    pub async fn play() {
        let Some(line) = line_from_parent() else { return };
        let part = Self::of_line(&line);
        let pause = Pause::new(part.command.transaction_name(), part.at);
        let mut options = StoreOptions { probe: Some(pause.clone()), ..patient(&part.url) };
        options.session.push(format!("wait_timeout = {}", part.wait_timeout_s));
        let store = Store::new(options).expect("a well-formed address");
        let running = part.command.run(store, &part.cast, "runner");
        play(&pause, async { running.await.map_or_else(|error| error.to_string(), |()| "well".to_owned()) }).await;
    }
}

/// In the child: the line from its parent.
pub fn line_from_parent() -> Option<String> {
    local::environment::variable(PART)
}

/// In the child: runs the command, and reports when it has reached its point, and its result.
pub async fn play(pause: &Pause, running: impl Future<Output = String>) {
    let standing = async {
        pause.reached().await;
        println!("{STANDING}");
        // Waits until it is killed, or until its parent sends a line.
        tokio::task::spawn_blocking(|| std::io::stdin().read_line(&mut String::new())).await.expect("no panic").expect("a pipe");
        pause.release();
    };
    let (outcome, ()) = tokio::join!(running, standing);
    println!("{ENDED}{outcome}");
}

/// A running child.
pub struct Playing {
    child: Child,
    orders: ChildStdin,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Playing {
    /// Starts the child; `test` is the full name of the ignored test that calls [`Part::play`].
    pub async fn start(test: &str, part: &Part) -> Self {
        Self::start_with(test, &part.to_line()).await
    }

    /// As [`Self::start`], for a test that reads this line by [`line_from_parent`].
    pub async fn start_with(test: &str, line: &str) -> Self {
        let own = std::env::current_exe().expect("a test knows its own file");
        let mut child = Program::new(own)
            .args(["--exact", test, "--ignored", "--nocapture"])
            .env(PART, line)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .expect("a test binary can be started");
        let lines = BufReader::new(child.stdout.take().expect("a pipe")).lines();
        let orders = child.stdin.take().expect("a pipe");
        Self { child, orders, lines }
    }

    /// Returns when the child has reached its point.
    pub async fn stands(&mut self) {
        self.line(STANDING).await;
    }

    /// Lets a stopped child continue.
    pub async fn go_on(&mut self) {
        self.orders.write_all(b"\n").await.expect("a child that stands reads its orders");
    }

    /// The child's last message: `well`, or the reason why not.
    pub async fn ends(&mut self) -> String {
        self.line(ENDED).await
    }

    async fn line(&mut self, wanted: &str) -> String {
        within(&format!("a child that says {wanted:?}"), async {
            while let Some(line) = self.lines.next_line().await.expect("a pipe can be read") {
                if let Some((_, rest)) = line.split_once(wanted) {
                    return rest.to_owned();
                }
            }
            panic!("the child ended without saying {wanted:?}");
        })
        .await
    }

    /// SIGKILL: no destructor runs and nothing is rolled back by the process; the kernel closes its connections.
    pub async fn kill(mut self) {
        self.child.kill().await.expect("a child can be killed");
    }

    /// SIGSTOP or SIGCONT; the standard library can only kill.
    pub async fn signal(&self, signal: &str) {
        let pid = self.child.id().expect("a child that runs has a number").to_string();
        let line_from_parent = Program::new("sh").args(["-c", "kill -\"$1\" \"$2\"", "sh", signal, &pid]).status().await;
        assert!(line_from_parent.expect("a shell can be started").success(), "{signal} did not reach the child");
    }
}
