//! `muster`: one binary for requesters, operators and the server.

// Nested futures have deeper types than the compiler allows by default.
#![recursion_limit = "256"]

mod client;
mod commands;
mod environment;
mod home;
mod input;
mod installation;
mod interrupt;
mod logs;
mod moment;
mod near;
mod remote;
mod screen;
pub mod serve;
mod typed;

use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;

use adapters::address;
use client::failure::Kind;
use commands::{Command, help};
use screen::{Output, Screen};

/// Runs one command line, and returns the exit code.
pub fn run(words: Vec<OsString>) -> ExitCode {
    let code = run_command(words);
    let Some(error) = screen::lost_output() else { return code };

    // The errors may go to the same disk.
    let _ = writeln!(std::io::stderr(), "muster: cannot write the output: {error}");
    if code == ExitCode::SUCCESS { ExitCode::FAILURE } else { code }
}

#[tokio::main]
async fn run_command(words: Vec<OsString>) -> ExitCode {
    let cli = match commands::parse(words) {
        Ok(cli) => cli,
        Err(error) => {
            screen::note_write(error.print());
            return ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(2));
        }
    };
    let output = if cli.json { Output::Json } else { Output::Text };
    let screen = Screen::new(output);
    let done = match cli.command {
        Command::Serve(options) => return exit_code(serve::run(options).await),
        Command::Migrate(options) => return exit_code(commands::migrate(options, &screen).await),
        Command::Backup(options) => return exit_code(commands::backup(&options, &screen).await.map(|()| ExitCode::SUCCESS)),
        Command::Token(options) => return exit_code(commands::token(&options, &screen)),
        Command::Completions { shell } => return exit_code(commands::completions(help::command(), shell)),
        Command::Man { folder } => return exit_code(commands::manual(help::command(), &folder)),
        Command::Setup(options) => Box::pin(commands::setup(&cli.connection, &options, &screen)).await,
        Command::Init(options) => commands::init(&options, &screen),
        Command::Login(options) => Box::pin(commands::login(&cli.connection, options, &screen)).await,
        Command::Logout => Box::pin(commands::logout(&cli.connection, &screen)).await,
        Command::Set(options) => Box::pin(commands::set(&cli.connection, options, &screen)).await,
        Command::Get(options) => Box::pin(commands::get(&cli.connection, options, &screen)).await,
        Command::Submit(options) => Box::pin(commands::submit(&cli.connection, options, &screen)).await,
        Command::Rules(command) => Box::pin(commands::rules(&cli.connection, command, &screen)).await,
        Command::Client(command) => Box::pin(commands::call(&cli.connection, command, &screen)).await,
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            screen.fail(&failure);
            ExitCode::from(failure.code())
        }
    }
}

fn exit_code(done: anyhow::Result<ExitCode>) -> ExitCode {
    done.unwrap_or_else(|error| {
        eprintln!("muster: {error:#}");
        if error.is::<serve::WrongSettings>() { ExitCode::from(Kind::Usage as u8) } else { ExitCode::FAILURE }
    })
}
