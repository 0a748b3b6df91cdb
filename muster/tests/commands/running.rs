//! Runs a server in its own process, and commands that call it.

use std::process::{Output, Stdio};
use std::time::Duration;

use local::gitlab::Webhook;
use muster_tests::forge::TOKEN;
use muster_tests::journey::Journey;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::timeout;

/// Far more than any step takes on a loaded machine. There, a `setup` with Muster's own MySQL can take more than a minute.
const LIMIT: Duration = Duration::from_secs(300);
const SERVE: [&str; 3] = ["serve", "--listen", "127.0.0.1:0"];
const SECRET: &str = "secret-of-the-webhook";
/// To read the root certificates of the machine would take most of a command's time. Nobody has the key of this one.
const ROOT_CERTIFICATE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/root.pem");

pub struct Server {
    pub url: String,
    process: Child,
    lines: UnboundedReceiver<String>,
}

/// A command without the settings of the user who runs the tests.
pub fn muster(words: &[&str]) -> Command {
    command_of(env!("CARGO_BIN_EXE_muster"), words)
}

/// The binary that `PROGRAM` names, or that of this checkout.
pub fn program() -> String {
    local::environment::variable("PROGRAM").unwrap_or_else(|| env!("CARGO_BIN_EXE_muster").to_owned())
}

/// As [`muster`], for another binary.
pub fn command_of(binary: &str, words: &[&str]) -> Command {
    let mut command = Command::new(binary);
    command.args(words).env_clear().stdin(Stdio::null()).kill_on_drop(true);
    command.env("PATH", local::environment::variable("PATH").unwrap_or_default()).env("MUSTER_PROFILES", "/nowhere/profiles.toml");
    // Without other credentials, the AWS SDK would call the metadata service of EC2.
    command.env("AWS_EC2_METADATA_DISABLED", "true");
    command.env("SSL_CERT_FILE", ROOT_CERTIFICATE);
    // Most tests are not about the sign-in. A server with tokens or an issuer ignores this.
    command.env("ALLOW_NO_SIGN_IN", "true");
    command
}

impl Server {
    /// Starts a server on the journey's database and forge, with these additional settings.
    pub async fn start(journey: &Journey, settings: &[(&str, &str)]) -> Self {
        Self::start_binary(env!("CARGO_BIN_EXE_muster"), journey, settings).await
    }

    /// As [`Self::start`], for another binary.
    pub async fn start_binary(binary: &str, journey: &Journey, settings: &[(&str, &str)]) -> Self {
        Self::start_command(command_of(binary, &SERVE), journey, settings).await
    }

    /// As [`Self::start`]. The process ends if it needs more memory than this.
    pub async fn start_capped(mebibytes: u32, journey: &Journey) -> Self {
        let script = format!("ulimit -d {} && exec \"$0\" \"$@\"", mebibytes * 1024);
        let command = command_of("sh", &[&["-c", &script, env!("CARGO_BIN_EXE_muster")][..], &SERVE].concat());
        // The stack of each thread counts too.
        Self::start_command(command, journey, &[("TOKIO_WORKER_THREADS", "2")]).await
    }

    async fn start_command(mut command: Command, journey: &Journey, settings: &[(&str, &str)]) -> Self {
        command.env("DATABASE_URL", journey.world.url()).env("GITLAB_URL", journey.forge.url()).env("GITLAB_TOKEN", TOKEN);
        command.env("WEBHOOK_TOKEN", SECRET).env("ROUND_EVERY_S", "1").env("SWEEP_EVERY_S", "1").envs(settings.iter().copied());
        let server = Self::of(command).await;
        journey.forge.set_webhook(Some(Webhook { url: format!("{}/webhooks/gitlab", server.url), secret: SECRET.into() }));
        server
    }

    /// Starts this command, and waits until it serves.
    pub async fn of(mut command: Command) -> Self {
        let mut process = command.stdout(Stdio::piped()).spawn().expect("the binary starts");
        let mut lines = BufReader::new(process.stdout.take().expect("a pipe")).lines();
        let url = timeout(LIMIT, async {
            while let Some(line) = lines.next_line().await.expect("text") {
                if let Some(url) = line.strip_prefix("Muster serves ") {
                    return url.to_owned();
                }
            }
            panic!("the server ended instead of serving");
        });
        let url = url.await.expect("the server starts in time");
        // If its output were not read, a full pipe would block the server.
        let (read, kept) = unbounded_channel();
        tokio::spawn(async move {
            while let Ok(Some(line)) = lines.next_line().await {
                let _ = read.send(line);
            }
        });
        Self { url, process, lines: kept }
    }

    /// The processor time that the server has used, in hundredths of a second.
    pub fn processor_ticks(&self) -> u64 {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.process.id().expect("it runs"))).expect("Linux shows the process");
        let (_, fields) = stat.rsplit_once(") ").expect("the fields after its name");
        fields.split(' ').skip(11).take(2).map(|ticks| ticks.parse::<u64>().expect("a number")).sum()
    }

    /// Runs a command against this server.
    pub async fn run(&self, words: &[&str]) -> Done {
        let mut command = command_of(&program(), &[&["--url", &self.url], words].concat());
        // The remotes of Muster's own checkout must not change a result.
        command.current_dir("/");
        run(command).await
    }

    /// The next line of its log.
    pub async fn next_line(&mut self) -> String {
        self.lines.recv().await.expect("the server still runs")
    }

    /// The lines of its log that nobody has taken yet.
    pub fn new_lines(&mut self) -> Vec<String> {
        std::iter::from_fn(|| self.lines.try_recv().ok()).collect()
    }

    /// As `kill -9`.
    pub async fn kill(&mut self) {
        self.process.kill().await.expect("it is ours");
    }

    /// Asks the server to end, and returns its exit code.
    pub async fn end(mut self) -> Option<i32> {
        let id = self.process.id().expect("it runs").to_string();
        let sent = Command::new("kill").args(["-TERM", &id]).status().await.expect("kill starts");
        assert!(sent.success());
        timeout(LIMIT, self.process.wait()).await.expect("the server ends in time").expect("it is ours").code()
    }
}

/// Result of a command.
#[derive(Debug)]
pub struct Done {
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

impl Done {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.out).unwrap_or_else(|why| panic!("{why}: {self:?}"))
    }
}

pub async fn run(mut command: Command) -> Done {
    let words = format!("{:?}", command.as_std().get_args());
    let ended = timeout(LIMIT, command.output()).await.unwrap_or_else(|_| panic!("the command did not end in time: {words}"));
    let Output { status, stdout, stderr } = ended.expect("it starts");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("text");
    Done { code: status.code(), out: text(stdout), err: text(stderr) }
}
