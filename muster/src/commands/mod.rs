//! The command line and its subcommands.

mod accesses;
mod apply;
mod ask;
mod backup;
mod branch;
mod change;
mod forget;
pub mod help;
mod ids;
mod import;
mod init;
mod link;
mod lists;
mod log;
mod login;
mod look;
mod offboard;
mod operate;
mod options;
mod orders;
mod outage;
mod paged;
mod places_file;
mod proposals;
mod review;
mod rules;
mod setup;
mod spelling;
mod status;
mod token;
mod trial;
mod unapplied;
mod watch;
mod whoami;
mod why;
mod withdraw;
mod wording;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::{Args, Parser, Subcommand};
use migrations::{Fence, MigrationError};
use serde_json::json;

use crate::client::failure::Failure;
use crate::client::{Client, Connection};
use crate::page::PageOptions;
use crate::screen::{Screen, put};
use crate::serve::{ServeOptions, wrong};
pub use accesses::access_table;
pub use backup::backup;
pub use change::{get, set, submit};
pub use init::init;
pub use login::{login, logout};
pub use rules::rules;
pub use setup::setup;
pub use token::token;

const EXIT_CODES: &str = "\
Exit codes:
  0  done
  1  a refusal, a request that ended without a merge, or a check with findings
  2  the command or the configuration is wrong
  3  not signed in, or not allowed
  4  not found
  5  Muster cannot be reached, or cannot answer now
  6  --timeout has passed
  7  the job is late: a higher --sequence, or a later change, has set its key
  8  the key is held
130  Ctrl-C has ended a wait; the request goes on";

/// Request accesses and changes, operate Muster, and run its server
#[derive(Debug, Parser)]
#[command(name = "muster", version = env!("BUILT_VERSION"), after_long_help = EXIT_CODES, max_term_width = 80)]
pub struct Cli {
    #[command(flatten)]
    pub connection: Connection,
    /// Print the server's answer as one JSON document
    #[arg(long, global = true)]
    pub json: bool,
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Prepare Muster for the repository of this checkout
    Setup(setup::Setup),
    /// Run the server, or a demo
    Serve(ServeOptions),
    /// Find the lists of people in this checkout
    Init(init::Init),
    /// Copy the data of `muster setup`, also while the server runs
    Backup(backup::Backup),
    /// Update a database to the schema of this version
    Migrate(MigrateOptions),
    /// Make an API token for a job or a program
    Token(token::TokenOptions),
    /// Print the completion script for a shell
    Completions { shell: clap_complete::Shell },
    /// Write the manual, with one page for each command
    Man {
        /// Folder for the pages
        folder: PathBuf,
    },
    /// Sign in with your browser
    Login(login::Login),
    /// Delete the stored session
    Logout,
    /// Ask for new values in files, such as the tag of an image
    Set(change::Set),
    /// Print the value that a key has on the target branch
    Get(change::Get),
    /// Ask for the changes of the files in your Git working tree
    Submit(change::Submit),
    /// Check, show and switch the rules for requests and approvals
    #[command(subcommand)]
    Rules(rules::Rules),
    #[command(flatten)]
    Client(ClientCommand),
}

#[derive(Debug, Subcommand)]
pub enum ClientCommand {
    /// Ask for an access, or for another role or end
    Grant(ask::Grant),
    /// Ask for the removal of an access
    Revoke(ask::Revoke),
    /// Ask for the grants and revokes of a spreadsheet
    Import(import::Import),
    /// List the accesses at present, or at an earlier time
    Accesses(accesses::Accesses),
    /// List requests, newest first
    List(look::List),
    /// Show a request, a proposal or a batch
    Show(look::Show),
    /// Show the progress of a request or a proposal until it ends
    Watch(watch::Watch),
    /// Withdraw a request or a proposal
    Withdraw(withdraw::Withdraw),
    /// Show how the values of a file have changed
    History(change::History),
    /// Return to the earlier value, and hold it against jobs
    Rollback(change::Rollback),
    /// List the keys that `set --hold` holds against jobs
    Holds,
    /// End a hold, so that jobs can change its keys again
    Release(change::Release),
    /// List the proposals that wait for your decision
    Inbox(proposals::Inbox),
    /// Read a proposal, and approve it
    Approve(proposals::Decide),
    /// Read a proposal, and deny it
    Deny(proposals::Decide),
    /// Keep or remove the accesses that are due for your review
    Review(review::Review),
    /// Show waiting requests, active batches and delays
    Status,
    /// List batches, newest first
    Batches(look::Batches),
    /// Show who you are for the server
    Whoami,
    /// Open the web page, with your credentials
    Page(PageOptions),
    /// Operators: start a round now
    Round(orders::Round),
    /// Operators: show what the next round would change
    Plan(orders::Plan),
    /// Explain why a request waits, and what happens next
    Why(why::Why),
    /// Operators: open no new merge requests; a running one can still merge
    Pause(orders::Pause),
    /// Operators: end a pause
    Resume(orders::Resume),
    /// Operators: continue a BLOCKED batch
    Unblock(orders::OnBatch),
    /// Operators: accept the target branch as it is, for a BLOCKED batch
    Accept(orders::Accept),
    /// Operators: end a batch and reject its requests
    Abort(orders::Ending),
    /// Operators: end a batch and let its requests wait again
    Requeue(orders::Ending),
    /// Operators: let the requests of a batch wait again after a rejection
    Reopen(orders::OnBatch),
    /// Operators: give a FAILED request a new state
    Recover(orders::Recover),
    /// Operators: record the accesses that people gave or removed by hand
    Adopt(branch::Adopt),
    /// Operators: compare the accesses with the target branch
    Drift(branch::WhichAccesses),
    /// Operators: lock a person out, and remove all their accesses
    Offboard(offboard::Offboard),
    /// Operators: let a person use Muster again after offboard
    Unlock(orders::Unlock),
    /// Operators: change the sign-in account of a person
    Bind(orders::Bind),
    /// Operators: give a person more names, such as a login
    Link(link::Link),
    /// Operators: take a linked name from its person
    Unlink(link::Unlink),
    /// Operators: replace the name of a person who has left by a pseudonym
    Forget(forget::Forget),
    /// Operators: check the installation, and find stalled work
    Doctor(trial::Trial),
    /// Operators: check the invariants in the database, on the forge and in Git
    Audit(orders::Audit),
    /// Operators: list or export the audit records, newest first
    Log(log::Log),
    /// Operators: show and change partitions and their settings
    #[command(subcommand)]
    Partition(orders::Partition),
    /// Operators: show and change targets and their settings
    #[command(subcommand)]
    Target(orders::Target),
}

#[derive(Debug, Args)]
pub struct MigrateOptions {
    /// mysql://user:password@host:port/database; with require_ssl=true the certificate is verified
    #[arg(long, env = "DATABASE_URL", hide_env_values = true, value_name = "URL")]
    database: String,
    /// A PEM file of certificate authorities to trust in addition to the public ones
    #[arg(long, env = "DATABASE_CA", value_name = "FILE")]
    authorities: Option<PathBuf>,
    /// Give this database user the rights that `muster serve` needs, and end its right to write to all tables
    #[arg(long, value_name = "USER[@HOST]")]
    serve_user: Option<String>,
    /// Add the fence that rules need: the database then refuses the requests, approvals and rounds of releases before 2a794981
    #[arg(long)]
    fence: bool,
    /// The same as --fence
    #[arg(long, hide = true)]
    fence_all: bool,
    /// Lift the fence
    #[arg(long, conflicts_with_all = ["fence", "fence_all"])]
    no_fence: bool,
}

/// Runs a command that calls Muster.
pub async fn call(connection: &Connection, command: ClientCommand, screen: &Screen) -> Result<(), Failure> {
    let client = Client::connect(connection).await?;
    match command {
        ClientCommand::Grant(grant) => ask::grant(&client, grant, screen).await,
        ClientCommand::Revoke(revoke) => ask::revoke(&client, revoke, screen).await,
        ClientCommand::Import(import) => import::import(&client, import, screen).await,
        ClientCommand::Accesses(accesses) => accesses::accesses(&client, accesses, screen).await,
        ClientCommand::List(list) => look::list(&client, list, screen).await,
        ClientCommand::Show(show) => look::show(&client, &show, screen).await,
        ClientCommand::Watch(watch) => watch::watch(&client, &watch, screen).await,
        ClientCommand::Withdraw(withdraw) => withdraw::withdraw(&client, &withdraw, screen).await,
        ClientCommand::History(history) => change::history(&client, history, screen).await,
        ClientCommand::Rollback(rollback) => change::rollback(&client, rollback, screen).await,
        ClientCommand::Holds => change::holds(&client, screen).await,
        ClientCommand::Release(release) => change::release(&client, release, screen).await,
        ClientCommand::Inbox(inbox) => proposals::inbox(&client, &inbox, screen).await,
        ClientCommand::Approve(decide) => proposals::approve(&client, decide, screen).await,
        ClientCommand::Deny(decide) => proposals::deny(&client, decide, screen).await,
        ClientCommand::Review(review) => review::review(&client, &review, screen).await,
        ClientCommand::Status => status::status(&client, screen).await,
        ClientCommand::Batches(batches) => look::batches(&client, batches, screen).await,
        ClientCommand::Whoami => whoami::whoami(&client, screen).await,
        ClientCommand::Page(options) => crate::page::serve(connection, client, &options).await,
        ClientCommand::Round(round) => operate::round(&client, round, screen).await,
        ClientCommand::Plan(plan) => operate::plan(&client, plan, screen).await,
        ClientCommand::Why(why) => why::why(&client, why, screen).await,
        ClientCommand::Pause(pause) => operate::pause(&client, pause, screen).await,
        ClientCommand::Resume(resume) => operate::resume(&client, resume, screen).await,
        ClientCommand::Unblock(on) => operate::unblock(&client, on, screen).await,
        ClientCommand::Accept(accept) => operate::accept(&client, accept, screen).await,
        ClientCommand::Abort(ending) => operate::end(&client, "abort", ending, screen).await,
        ClientCommand::Requeue(ending) => operate::end(&client, "requeue", ending, screen).await,
        ClientCommand::Reopen(on) => operate::reopen(&client, on, screen).await,
        ClientCommand::Recover(recover) => operate::recover(&client, recover, screen).await,
        ClientCommand::Adopt(adopt) => branch::adopt(&client, adopt, screen).await,
        ClientCommand::Drift(which) => branch::drift(&client, which, screen).await,
        ClientCommand::Offboard(offboard) => offboard::offboard(&client, offboard, screen).await,
        ClientCommand::Unlock(unlock) => operate::unlock(&client, unlock, screen).await,
        ClientCommand::Bind(bind) => operate::bind(&client, bind, screen).await,
        ClientCommand::Link(names) => link::link(&client, names, screen).await,
        ClientCommand::Unlink(name) => link::unlink(&client, name, screen).await,
        ClientCommand::Forget(forget) => forget::forget(&client, forget, screen).await,
        ClientCommand::Doctor(options) => trial::doctor(&client, options, screen).await,
        ClientCommand::Audit(audit) => operate::audit(&client, audit, screen).await,
        ClientCommand::Log(wanted) => log::log(&client, wanted, screen).await,
        ClientCommand::Partition(partition) => operate::partition(&client, partition, screen).await,
        ClientCommand::Target(target) => operate::target(&client, target, screen).await,
    }
}

pub fn completions(shell: clap_complete::Shell) -> Result<ExitCode> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut help::command(), "muster", &mut script);
    put(&String::from_utf8_lossy(&script));
    Ok(ExitCode::SUCCESS)
}

pub fn manual(folder: &Path) -> Result<ExitCode> {
    std::fs::create_dir_all(folder).with_context(|| format!("cannot create the folder {}", folder.display()))?;
    clap_mangen::generate_to(help::command(), folder).with_context(|| format!("cannot write into {}", folder.display()))?;
    Ok(ExitCode::SUCCESS)
}

pub async fn migrate(options: MigrateOptions, screen: &Screen) -> Result<ExitCode> {
    // `rds` names authorities that are always trusted, as in the functions.
    let authorities = match options.authorities.filter(|path| path.as_os_str() != "rds") {
        Some(path) => {
            std::fs::read(&path).map_err(|why| wrong(format!("cannot read the certificate authorities in {}: {why}", path.display())))?
        }
        None => Vec::new(),
    };
    let explained = |error| match error {
        MigrationError::Malformed | MigrationError::NoDatabase => wrong(error),
        other => other.into(),
    };
    if let Some(warning) = migrations::server_warning(&options.database, &authorities).await.map_err(explained)? {
        screen.progress(&format!("warning: {warning}"));
    }
    let applied = migrations::apply_trusting(&options.database, &authorities).await.map_err(explained)?;
    match applied.as_slice() {
        [] => screen.say("the schema is up to date"),
        names => screen.say(&format!("applied {}", names.join(", "))),
    }
    if let Some(user) = &options.serve_user {
        migrations::grant_to_server(&options.database, &authorities, user).await?;
        screen.say(&format!("{user} has the rights that `muster serve` needs"));
    }
    let mut fence = None;
    if options.fence || options.fence_all || options.no_fence {
        let wanted = if options.no_fence { Fence::Off } else { Fence::On };
        migrations::set_fence(&options.database, &authorities, wanted).await?;
        screen.say(match wanted {
            Fence::On => "the database has the fence: it refuses the requests, approvals and rounds of releases before 2a794981",
            Fence::Off => "the database has no fence: an older Muster can admit requests, and it ignores all rules",
        });
        fence = Some(wanted == Fence::On);
    }
    let answer = match fence {
        Some(fence) => json!({ "applied": applied, "fence": fence }),
        None => json!({ "applied": applied }),
    };
    screen.answer(&answer, |_| {});
    Ok(ExitCode::SUCCESS)
}
