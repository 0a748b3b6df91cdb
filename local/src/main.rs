//! `cargo run -q -p local -- COMMAND`: see [`USAGE`].

mod caller;
mod demo;
mod partition;
mod project;
mod shell;
mod standin_command;
mod watch;
mod with_server;

use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use local::mysql::{self, Brand};
use local::{environment, migrations, mutants, tools};

const USAGE: &str = "\
usage: cargo run -q -p local -- COMMAND

  run                                start everything, play the demo, stay up until Ctrl-C; FORGE=gitea: on a real Gitea
  demo                               the same, then stop
  watch                              start everything, with hot reload of the functions
  with-mysql -- PROGRAM ARGUMENTS…   run a program with DATABASE_URL set: the given one, or a fresh MySQL of our own
  with-mariadb -- PROGRAM ARGUMENTS… the same with a MariaDB: the one of MARIADB_URL, or a fresh one
  with-oldest-mysql -- PROGRAM ARGUMENTS…
                                     the same with a fresh MySQL 8.0.19 from conda-forge
  with-replicated-mysql -- PROGRAM ARGUMENTS…
                                     the same with our schema and a semi-synchronous replica, whose address is REPLICA_URL
  with-gitea -- PROGRAM ARGUMENTS…   run a program with a fresh Gitea; TEST_GITEA has its address and tokens as JSON
  tools SET…                         make sure that pinned tools are in .muster/venv: stack, lint, python, lambda, nextest, clients,
                                     fuzz, browser, deny
  mutants [ID…]                      try the mutants of tests/mutants.yaml, or those whose ids begin so, against their killers
  migrate                            bring the database of DATABASE_URL to the schema of this version; with require_ssl=true
                                     its certificate is verified, by the authorities of DATABASE_CA (a PEM file) too
  functions                          build the functions as the local cloud takes them, print their folder
  actionlint                         fetch the linter of the workflows, print its path
  helm                               fetch Helm, print its path
  kustomize                          fetch Kustomize, print its path
  glab                               fetch GitLab's own command line, print its path";

#[tokio::main]
async fn main() -> ExitCode {
    match run().await {
        Ok(code) => code,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Result<ExitCode> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    if matches!(words[..], ["run" | "watch"]) {
        shell::announce_start()?;
    }
    match words.as_slice() {
        ["run"] => demo::run(demo::Afterwards::Stay).await,
        ["demo"] => demo::run(demo::Afterwards::Exit).await,
        ["watch"] => watch::run().await,
        ["with-mysql", "--", program, arguments @ ..] => with_server::run(Brand::MySql, program, arguments).await,
        ["with-mariadb", "--", program, arguments @ ..] => with_server::run(Brand::MariaDb, program, arguments).await,
        ["with-oldest-mysql", "--", program, arguments @ ..] => {
            with_server::run_with(mysql::start_oldest().await?, program, arguments).await
        }
        ["with-replicated-mysql", "--", program, arguments @ ..] => with_server::run_replicated(program, arguments).await,
        ["with-gitea", "--", program, arguments @ ..] => with_server::run_with_gitea(program, arguments).await,
        ["tools", sets @ ..] => {
            tools::ensure(sets)?;
            Ok(ExitCode::SUCCESS)
        }
        ["mutants", wanted @ ..] => mutants::run(wanted).await,
        ["migrate"] => migrate().await,
        ["gitlab", options @ ..] => standin_command::run(options).await,
        ["functions"] => {
            println!("{}", local::functions::build().await?.display());
            Ok(ExitCode::SUCCESS)
        }
        ["actionlint"] => {
            println!("{}", local::tools::actionlint()?.display());
            Ok(ExitCode::SUCCESS)
        }
        ["helm"] => {
            println!("{}", local::tools::helm()?.display());
            Ok(ExitCode::SUCCESS)
        }
        ["kustomize"] => {
            println!("{}", local::tools::kustomize()?.display());
            Ok(ExitCode::SUCCESS)
        }
        ["glab"] => {
            println!("{}", local::glab::program()?.display());
            Ok(ExitCode::SUCCESS)
        }
        _ => bail!("unknown command\n{USAGE}\n{}", standin_command::USAGE),
    }
}

async fn migrate() -> Result<ExitCode> {
    let url = environment::variable("DATABASE_URL")
        .context("DATABASE_URL is not set: it names the database to migrate, mysql://user:password@host:port/database")?;
    // As in the functions, the value is `rds` or a file. Muster always trusts the authorities of RDS.
    let authorities = match environment::variable("DATABASE_CA").filter(|value| value != "rds") {
        Some(path) => std::fs::read(&path).with_context(|| format!("DATABASE_CA is {path}, which cannot be read"))?,
        None => Vec::new(),
    };
    let applied = migrations::apply_trusting(&url, &authorities).await?;
    match applied.as_slice() {
        [] => println!("the schema is up to date"),
        names => println!("applied {}", names.join(", ")),
    }
    Ok(ExitCode::SUCCESS)
}
