//! Runs a program with a database or a Gitea: the given one, or a server that ends with the program.

use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command as Plain, ExitCode, ExitStatus};

use anyhow::{Context, Result};
use local::interrupt::{Interrupt, Interrupts};
use local::mysql::{self, Brand};
use local::{environment, gitea, migrations};
use tokio::process::{Child, Command};

/// Runs the program with the server's address as DATABASE_URL, for either brand.
///
/// Exits with the program's code, or with 128 + the signal that ended it, as a shell would.
pub async fn run(brand: Brand, program: &str, arguments: &[&str]) -> Result<ExitCode> {
    let given = match brand {
        Brand::MySql => "DATABASE_URL",
        Brand::MariaDb => "MARIADB_URL",
    };
    if let Some(url) = environment::variable(given) {
        let error = Plain::new(program).args(arguments).env("DATABASE_URL", url).exec();
        return Err(error).with_context(|| format!("`{program}` cannot be started"));
    }
    run_with(mysql::start(brand).await?, program, arguments).await
}

/// Runs the program with this server's address as DATABASE_URL, and then stops the server.
pub async fn run_with(server: mysql::Server, program: &str, arguments: &[&str]) -> Result<ExitCode> {
    let outcome = until_it_ends(program, arguments, &[("DATABASE_URL", &server.url)]).await;
    server.stop().await?;
    Ok(exit_code(outcome?))
}

/// Runs the program with a source's address as DATABASE_URL and its semi-synchronous replica's as REPLICA_URL. The
/// source has the schema of this version. If both variables are given, those servers are used unchanged.
pub async fn run_replicated(program: &str, arguments: &[&str]) -> Result<ExitCode> {
    if let (Some(source), Some(replica)) = (environment::variable("DATABASE_URL"), environment::variable("REPLICA_URL")) {
        migrations::apply(&source).await?;
        let outcome = until_it_ends(program, arguments, &[("DATABASE_URL", &source), ("REPLICA_URL", &replica)]).await;
        return Ok(exit_code(outcome?));
    }
    let servers = mysql::start_replicated().await?;
    migrations::apply(&servers.source.url).await?;
    let addresses = [("DATABASE_URL", servers.source.url.as_str()), ("REPLICA_URL", servers.replica.url.as_str())];
    let outcome = until_it_ends(program, arguments, &addresses).await;
    servers.stop().await?;
    Ok(exit_code(outcome?))
}

/// Runs the program with a Gitea, which all its processes reach through `Gitea::from_environment`.
pub async fn run_with_gitea(program: &str, arguments: &[&str]) -> Result<ExitCode> {
    if environment::variable(gitea::VARIABLE).is_some() {
        return Ok(exit_code(until_it_ends(program, arguments, &[]).await?));
    }
    let server = gitea::Server::start().await?;
    let outcome = until_it_ends(program, arguments, &[(gitea::VARIABLE, &server.gitea.to_variable()?)]).await;
    server.stop().await?;
    Ok(exit_code(outcome?))
}

async fn until_it_ends(program: &str, arguments: &[&str], variables: &[(&str, &str)]) -> Result<ExitStatus> {
    let mut interrupts = Interrupts::catch()?;
    let mut child = Command::new(program)
        .args(arguments)
        .envs(variables.iter().copied())
        .kill_on_drop(true)
        .spawn()
        .with_context(|| format!("`{program}` cannot be started"))?;
    loop {
        tokio::select! {
            ended = child.wait() => return ended.with_context(|| format!("`{program}` cannot be waited for")),
            interrupt = interrupts.next() => match interrupt {
                // The terminal has sent it to the program, too: wait for the program's own end.
                Interrupt::FromTerminal => {}
                Interrupt::Termination => terminate(&child).await,
            },
        }
    }
}

/// Asks the program to end, because the standard library can only kill.
async fn terminate(child: &Child) {
    if let Some(pid) = child.id() {
        // The program may have ended meanwhile.
        let _ = Command::new("sh").args(["-c", "kill -TERM \"$1\"", "sh", &pid.to_string()]).status().await;
    }
}

fn exit_code(status: ExitStatus) -> ExitCode {
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal)).and_then(|code| u8::try_from(code).ok()).unwrap_or(1);
    ExitCode::from(code)
}
