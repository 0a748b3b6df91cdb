//! `make watch`: the same stack, but each function is compiled again when its code changes.
//!
//! HTTP calls, queue messages and schedules arrive at the local cloud as usual. It forwards them to `cargo lambda
//! watch`, which compiles and runs the functions.

mod emulator;
mod samples;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use local::cloud::Roles;
use local::functions::{self, FUNCTIONS};
use local::interrupt::Interrupts;
use local::places::{self, free_port};
use local::progress::{heading, say};
use local::stack::Stack;
use local::tools;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::process::{Child, Command};

use crate::caller::Caller;
use crate::{partition, project, shell};
use emulator::{COMPILE_LIMIT, Emulator};

/// Default port of cargo lambda, which the commands in docs/guides/ROUNDS.md use.
const USUAL_PORT: u16 = 9000;
/// Processes for each function: with two, a call that calls the same function does not wait for itself.
const PROCESSES: &str = "2";

pub async fn run() -> Result<ExitCode> {
    let mut interrupts = Interrupts::catch()?;
    heading("starting: database, local cloud, forge, and cargo lambda watch");
    let mut stack = tokio::select! {
        stack = Stack::start(unused_code(), Roles::Ignored) => stack?,
        interrupt = interrupts.next() => return Ok(interrupt.exit_code().into()),
    };
    stack.start_apply_job();
    let watched = tokio::select! {
        watched = watch(&stack) => watched,
        _ = interrupts.next() => Ok(()),
    };
    println!();
    say("stopping");
    stack.stop().await.context("something did not stop")?;
    say("everything has stopped");
    watched.map(|()| ExitCode::SUCCESS)
}

/// Builds what cargo lambda will run. The deployed functions only say that their calls belong to it.
async fn unused_code() -> Result<PathBuf> {
    functions::build_with_command().await?;
    let folder = places::muster()?.join("forwarded");
    for name in FUNCTIONS {
        functions::write_script(
            &folder.join(name).join("bootstrap"),
            "#!/bin/sh\necho 'calls of this function belong to cargo lambda watch' >&2\nexit 1\n",
        )?;
    }
    Ok(folder)
}

/// Runs until cargo lambda ends, which should not happen.
async fn watch(stack: &Stack) -> Result<()> {
    let programs =
        tokio::task::spawn_blocking(|| tools::ensure(&["lambda"])).await.context("installing cargo lambda was interrupted")??;
    let port = match TcpListener::bind(("127.0.0.1", USUAL_PORT)).await {
        Ok(_) => USUAL_PORT,
        Err(_) => free_port().await?,
    };
    let environment = places::muster()?.join("watch.env");
    fs::write(&environment, variables(stack).await?).with_context(|| format!("cannot write {}", environment.display()))?;
    let mut server = start(&programs, port, &environment)?;
    tokio::select! {
        ended = server.wait() => bail!("cargo lambda watch ended: {}", ended?),
        prepared = prepare(stack, port) => prepared?,
    }
    show_addresses(stack, port);
    shell::offer(stack)?;
    let ended = server.wait().await?;
    bail!("cargo lambda watch ended: {ended}")
}

/// The template's environment does not reach cargo lambda, so one file gives it all variables.
async fn variables(stack: &Stack) -> Result<String> {
    let names = FUNCTIONS.map(|name| stack.function(name));
    let answer = stack.cloud.ask("variables", &json!({ "functions": names })).await?;
    let answer: BTreeMap<String, BTreeMap<String, String>> =
        serde_json::from_value(answer).context("the functions' environment has an unknown form")?;
    let mut all: BTreeMap<String, String> = answer.into_values().flatten().filter(|(_, value)| !value.is_empty()).collect();
    all.extend(stack.cloud.environment());
    Ok(all.into_iter().map(|(name, value)| format!("{name}={value}\n")).collect())
}

fn start(programs: &std::path::Path, port: u16, environment: &std::path::Path) -> Result<Child> {
    Command::new(tools::program(programs, "cargo-lambda"))
        .args(["lambda", "watch", "-A", "127.0.0.1", "-P", &port.to_string(), "--concurrency", PROCESSES, "--env-file"])
        .arg(environment)
        .current_dir(places::checkout())
        .kill_on_drop(true)
        .spawn()
        .context("cargo lambda cannot be started: `make clean` removes it, the next start fetches it")
}

/// Calls each function once, so that no later call waits for its compilation. Then forwards all calls, and adds what the samples need.
async fn prepare(stack: &Stack, port: u16) -> Result<()> {
    let emulator = Emulator::on(port).await?;
    for name in FUNCTIONS {
        say(format!("starting {name}"));
        emulator.invoke(name, &first_event(name)).await?;
    }
    // A forge or a database of the user gets no sample data.
    let has_samples = stack.own_forge().is_ok() && stack.has_own_database();
    let stand_in = if has_samples { stack.stand_in().ok() } else { None };
    if let Some(stand_in) = stand_in {
        samples::open_batches(stack, stand_in, &emulator).await?;
    }
    let mut urls: BTreeMap<_, _> = FUNCTIONS.iter().map(|name| (stack.function(name), emulator.url(name))).collect();
    urls.insert(stack.function(functions::READS), emulator.url("orders"));
    stack.cloud.ask("forward", &json!({ "functions": urls, "timeout_s": COMPILE_LIMIT.as_secs() })).await?;
    let caller = Caller::of(&stack.api)?;
    if let Some(stand_in) = stand_in {
        samples::disturb_batches(stand_in, &caller).await?;
    }
    if stack.own_forge().is_ok() {
        partition::set(&caller, partition::NO_PROGRESS_S).await?;
    }
    if has_samples {
        project::prepare(stack, &caller).await?;
        samples::add_requests(stack, &caller).await?;
    }
    Ok(())
}

/// An event that a function answers without doing anything.
fn first_event(function: &str) -> Value {
    match function {
        "settle" => json!({ "Records": [] }),
        "claim-round" => json!({ "dry_run": true }),
        "ops" => json!({ "action": "status", "actor": "make watch", "reason": "first call" }),
        "sweep" | "migrate" => json!({}),
        // The other functions accept events of the HTTP API.
        _ => json!({
            "version": "2.0",
            "routeKey": "GET /status",
            "rawPath": "/status",
            "rawQueryString": "",
            "headers": {},
            "requestContext": {
                "accountId": "000000000000",
                "apiId": "watch",
                "domainName": "localhost",
                "http": { "method": "GET", "path": "/status", "protocol": "HTTP/1.1", "sourceIp": "127.0.0.1", "userAgent": "make watch" },
                "requestId": "watch",
                "routeKey": "GET /status",
                "stage": "$default",
                "time": "01/Jan/2026:00:00:00 +0000",
                "timeEpoch": 0
            },
            "isBase64Encoded": false
        }),
    }
}

fn show_addresses(stack: &Stack, port: u16) {
    heading("ready: change any function's code and call it again (Ctrl-C ends everything)");
    println!(
        "
  the API, through the local cloud:      curl -sS '{api}/status'
  the API, straight to the functions:    curl -sS http://127.0.0.1:{port}/status
  one function with a sample event:      . .muster/env; cargo lambda invoke -A 127.0.0.1 -P {port} claim-round --data-file events/claim-round-dry-run.json
  the forge:                             {forge}
  the database:                          {database}
",
        api = stack.api,
        forge = stack.forge.url,
        database = stack.database_url,
    );
}
