//! Starts a server that ends with this process.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command as Plain, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use tokio::process::{Child, ChildStdin, Command};
use tokio::time::timeout;

/// A shell runs between this process and the server, and reads a pipe that only this process holds. When this process closes the pipe or
/// dies, the shell reads the end of the pipe, stops the server and removes its folders. The shell has its own process group: Ctrl-C in the
/// terminal does not reach it, so the server ends after its clients. If the server ends by itself, its folder stays, because its log
/// contains the reason.
const GUARD: &str = r#"
folder=$1 scratch=$2; shift 2
exec 3<&0
"$@" 3<&- </dev/null & server=$!
{
    read -r _ <&3
    echo >"$folder/stopping" # Not `:`, with which a shell ends when the folder is gone already.
    kill -TERM "$server"
    left=100
    while [ $left -gt 0 ] && kill -0 "$server"; do sleep 0.1; left=$((left - 1)); done
    kill -KILL "$server"
} 2>/dev/null & guard=$!
wait "$server"; status=$?
kill "$guard" 2>/dev/null
rm -rf "$scratch"
[ ! -e "$folder/stopping" ] || rm -rf "$folder"
exit "$status"
"#;

/// The file with the server's output, in its folder.
pub const LOG: &str = "server.log";
/// Longer than the time-out of the guard, so that the guard gives up first.
const STOP_LIMIT: Duration = Duration::from_secs(20);

#[derive(Debug)]
pub struct Supervised {
    shell: Child,
    hold: Option<ChildStdin>,
    log: PathBuf,
}

impl Supervised {
    /// Starts `command`, which keeps its files in `folder`, and in `scratch` those that cannot be there. Its output
    /// goes to `server.log` in the folder.
    pub fn start(command: &Plain, folder: &Path, scratch: &Path) -> Result<Self> {
        Self::start_in(Plain::new("sh"), command, folder, scratch)
    }

    /// As [`Self::start`]. `shell` is an `sh` without arguments. The server gets its user, its variables and its working folder.
    pub fn start_in(shell: Plain, command: &Plain, folder: &Path, scratch: &Path) -> Result<Self> {
        let path = folder.join(LOG);
        let log = File::options().create(true).append(true).open(&path).with_context(|| format!("cannot write {}", path.display()))?;
        let mut shell = Command::from(shell);
        shell
            .args(["-c", GUARD, "muster-guard"])
            .args([folder, scratch])
            .arg(command.get_program())
            .args(command.get_args())
            .stdin(Stdio::piped())
            .stdout(log.try_clone().context("the log of the server cannot be shared")?)
            .stderr(log)
            .process_group(0);
        let mut shell = shell.spawn().context("`sh`, which guards the server, cannot be started")?;
        let hold = shell.stdin.take();
        Ok(Self { shell, hold, log: path })
    }

    /// The server's output so far.
    pub fn log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// The server's exit status, if it has ended.
    pub fn exited(&mut self) -> Result<Option<ExitStatus>> {
        self.shell.try_wait().context("the server cannot be waited for")
    }

    pub async fn stop(mut self) -> Result<()> {
        drop(self.hold.take());
        match timeout(STOP_LIMIT, self.shell.wait()).await {
            Ok(ended) => {
                ended.context("the server cannot be waited for")?;
                Ok(())
            }
            Err(_) => bail!("the server did not end within {STOP_LIMIT:?}"),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use tokio::time::{Instant, sleep};

    use super::*;
    use crate::places::RunFolder;

    const PATIENCE: Duration = Duration::from_secs(10);

    fn script(text: &str) -> Plain {
        let mut command = Plain::new("sh");
        command.args(["-c", text]);
        command
    }

    async fn until(mut reached: impl FnMut() -> bool) {
        let started = Instant::now();
        while !reached() {
            assert!(started.elapsed() < PATIENCE, "not reached within {PATIENCE:?}");
            sleep(Duration::from_millis(20)).await;
        }
    }

    /// Starts a server that writes its process id into its log.
    async fn sleeper(folder: &RunFolder) -> (Supervised, std::path::PathBuf) {
        let scratch = folder.path().join("scratch");
        std::fs::create_dir(&scratch).unwrap();
        let server = Supervised::start(&script("echo $$; exec sleep 60"), folder.path(), &scratch).unwrap();
        until(|| server.log().ends_with('\n')).await;
        let alive = Path::new("/proc").join(server.log().trim());
        (server, alive)
    }

    #[tokio::test]
    async fn a_server_ends_when_its_owner_is_dropped() {
        let folder = RunFolder::create("test").unwrap();
        let (server, alive) = sleeper(&folder).await;
        assert!(alive.exists());
        // The kernel does the same with the pipe of a killed process.
        drop(server);
        until(|| !alive.exists()).await;
        until(|| !folder.path().exists()).await;
    }

    #[tokio::test]
    async fn a_server_ends_even_if_its_folder_was_deleted_before() {
        let folder = RunFolder::create("test").unwrap();
        let (server, alive) = sleeper(&folder).await;
        drop(folder);
        drop(server);
        until(|| !alive.exists()).await;
    }

    #[tokio::test]
    async fn stop_returns_after_the_server_has_ended() {
        let folder = RunFolder::create("test").unwrap();
        let (server, alive) = sleeper(&folder).await;
        server.stop().await.unwrap();
        assert!(!alive.exists() && !folder.path().exists());
    }

    #[tokio::test]
    async fn the_log_of_a_failed_server_can_be_read() {
        let folder = RunFolder::create("test").unwrap();
        let scratch = folder.path().join("scratch");
        std::fs::create_dir(&scratch).unwrap();
        let mut server = Supervised::start(&script("echo no such disk >&2; exit 3"), folder.path(), &scratch).unwrap();
        until(|| server.exited().unwrap().is_some()).await;
        assert_eq!(server.exited().unwrap().and_then(|status| status.code()), Some(3));
        assert_eq!(server.log(), "no such disk\n");
        assert!(!scratch.exists());
    }
}
