//! The command line and its subcommands.

mod accesses;
mod apply;
mod ask;
mod backup;
mod branch;
mod call;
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
mod manual;
mod migrate;
mod offboard;
mod operate;
mod options;
mod orders;
mod outage;
mod pace;
mod paged;
mod places_file;
mod proposals;
mod repository;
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

use std::path::PathBuf;

use clap::{Parser, Subcommand};

use crate::client::Connection;
use crate::page::PageOptions;
use crate::serve::ServeOptions;
pub use accesses::access_table;
pub use backup::backup;
pub use call::call;
pub use change::{get, set, submit};
pub use init::init;
pub use login::{login, logout};
pub use manual::{completions, manual};
pub use migrate::migrate;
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
  9  with --applied: the request is merged, but not applied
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
    Migrate(migrate::MigrateOptions),
    /// Make an API token for a job or a program, or list them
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
