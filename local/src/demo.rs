//! `make run` and `make demo`: all of Muster on one machine, with a demonstration.

mod closing;
mod gitea;
mod scenes;
mod team;
mod watching;

use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use local::cloud::Roles;
use local::functions;
use local::interrupt::Interrupts;
use local::progress::{heading, say};
use local::stack::Stack;
use servers::sample::SampleForge;
use time::OffsetDateTime;

use crate::caller::Caller;
use crate::project;
use watching::Watching;

/// Lines of the functions' logs that are shown after an error.
const LOG_LINES: usize = 60;

/// What happens after the last scene.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Afterwards {
    /// Everything runs until Ctrl-C.
    Stay,
    Exit,
}

/// Starts everything and plays the scenes. Leaves no process behind.
pub async fn run(afterwards: Afterwards) -> Result<ExitCode> {
    let stay = afterwards == Afterwards::Stay;
    let mut interrupts = Interrupts::catch()?;
    heading("starting: database, local cloud, forge, and the functions");
    // Only this program calls the functions of a demo, so it also tests the template's roles.
    let roles = if stay { Roles::Ignored } else { Roles::Enforced };
    let mut stack = tokio::select! {
        stack = Stack::start(build(stay), roles) => stack?,
        interrupt = interrupts.next() => return Ok(interrupt.exit_code().into()),
    };
    if stay {
        stack.start_apply_job();
    }
    let since = now_ms();
    let code = tokio::select! {
        played = play(&stack, stay) => match played {
            Ok(()) if stay => {
                interrupts.next().await;
                Ok(ExitCode::SUCCESS)
            }
            Ok(()) => Ok(ExitCode::SUCCESS),
            Err(error) => {
                show_logs(&stack, since).await;
                Err(error)
            }
        },
        interrupt = interrupts.next() => Ok(interrupt.exit_code().into()),
    };
    println!();
    say("stopping");
    stack.stop().await.context("something did not stop")?;
    say("everything has stopped");
    code
}

async fn build(with_command: bool) -> Result<std::path::PathBuf> {
    let folder = if with_command { functions::build_with_command().await? } else { functions::build().await? };
    say("functions built");
    Ok(folder)
}

async fn play(stack: &Stack, stay: bool) -> Result<()> {
    closing::tell_addresses(stack);
    let caller = Caller::of(&stack.api)?;
    let before = caller.get("/requests?limit=1").await?;
    ensure!(
        before["requests"].as_array().is_some_and(Vec::is_empty),
        "the demo tells its story in an empty database, and the one that DATABASE_URL names holds requests already: \
         name an empty one, or unset DATABASE_URL"
    );
    let mut watching = Watching::new(stack, &caller);
    match stack.own_forge()? {
        SampleForge::StandIn { .. } => scenes::play(stack, &caller, &mut watching).await?,
        SampleForge::Gitea { repository, .. } => gitea::play(stack, repository, &caller, &mut watching).await?,
    }
    if stay {
        // Rules would stay in a database of the user.
        if stack.has_own_database() {
            project::prepare(stack, &caller).await?;
        }
        closing::show_addresses(stack)?;
    }
    Ok(())
}

/// These logs usually contain the cause of a failed scene.
async fn show_logs(stack: &Stack, since_ms: u64) {
    heading("the last lines of the functions' logs");
    match stack.logs(since_ms).await {
        Ok(lines) => {
            let relevant = lines.iter().filter(|line| !is_bookkeeping(line)).collect::<Vec<_>>();
            for line in relevant.iter().skip(relevant.len().saturating_sub(LOG_LINES)) {
                println!("{}", line.trim_end());
            }
        }
        Err(error) => println!("they cannot be read: {error:#}"),
    }
    let cloud = stack.cloud.log();
    if !cloud.trim().is_empty() {
        heading("what the local cloud itself says");
        println!("{}", cloud.trim_end());
    }
}

/// Lines that Lambda adds around each call.
fn is_bookkeeping(line: &str) -> bool {
    ["START RequestId", "END RequestId", "REPORT RequestId"].iter().any(|word| line.contains(word))
}

fn now_ms() -> u64 {
    u64::try_from(OffsetDateTime::now_utc().unix_timestamp()).unwrap_or_default() * 1000
}
