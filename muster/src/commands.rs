//! The command line and its subcommands.

mod access;
mod base;
mod call;
mod deploy;
mod follow;
pub mod help;
mod operate;
mod parse;
mod start;

use std::path::PathBuf;

use clap::{Parser, Subcommand};

use crate::client::Connection;
use crate::serve::ServeOptions;
pub use call::call;
pub use deploy::get::get;
pub use deploy::set::set;
pub use deploy::submit::submit;
pub use operate::backup::backup;
pub use operate::completions::completions;
pub use operate::man::manual;
pub use operate::migrate::migrate;
pub use operate::rules::rules;
pub use operate::token::token;
pub use parse::parse;
pub use start::init::init;
pub use start::login::login;
pub use start::logout::logout;
use start::page::PageOptions;
pub use start::setup::setup;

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
    Setup(start::setup::Setup),
    /// Run the server, or a demo
    Serve(ServeOptions),
    /// Find the lists of people and the services in this checkout
    Init(start::init::Init),
    /// Copy the data of `muster setup`, also while the server runs
    Backup(operate::backup::Backup),
    /// Update a database to the schema of this version
    Migrate(operate::migrate::MigrateOptions),
    /// Make an API token for a job or a program, or list them
    Token(operate::token::TokenOptions),
    /// Print the completion script for a shell
    Completions { shell: clap_complete::Shell },
    /// Write the manual, with one page for each command
    Man {
        /// Folder for the pages
        folder: PathBuf,
    },
    /// Sign in with your browser
    Login(start::login::Login),
    /// Delete the stored session
    Logout,
    /// Ask for new values in files, such as the tag of an image
    Set(deploy::set::Set),
    /// Print the value that a key has on the target branch
    Get(deploy::get::Get),
    /// Ask for the changes of the files in your Git working tree
    Submit(deploy::submit::Submit),
    /// Check, show and switch the rules for requests and approvals
    #[command(subcommand)]
    Rules(operate::rules::Rules),
    #[command(flatten)]
    Client(ClientCommand),
}

#[derive(Debug, Subcommand)]
pub enum ClientCommand {
    /// Ask for an access, or for another role or end
    Grant(access::grant::Grant),
    /// Ask for the removal of an access
    Revoke(access::revoke::Revoke),
    /// Ask for the grants and revokes of a spreadsheet
    Import(access::import::Import),
    /// List the accesses at present, or at an earlier time
    Accesses(access::accesses::Accesses),
    /// List requests, newest first
    List(follow::list::List),
    /// Show a request, a proposal or a batch
    Show(follow::show::Show),
    /// Show the progress of a request or a proposal until it ends
    Watch(follow::watch::Watch),
    /// Withdraw a request or a proposal
    Withdraw(follow::withdraw::Withdraw),
    /// Show the version of each service in each environment
    Deploys(deploy::deploys::Deploys),
    /// Copy the versions of services to another environment
    Promote(deploy::promote::Promote),
    /// Show how the values of a file have changed
    History(deploy::history::History),
    /// Return to the earlier value, and hold it against jobs
    Rollback(deploy::rollback::Rollback),
    /// List the keys that `set --hold` holds against jobs
    Holds,
    /// End a hold, so that jobs can change its keys again
    Release(deploy::release::Release),
    /// List the proposals that wait for your decision
    Inbox(access::inbox::Inbox),
    /// Read a proposal, and approve it
    Approve(access::decide::Decide),
    /// Read a proposal, and deny it
    Deny(access::decide::Decide),
    /// Keep or remove the accesses that are due for your review
    Review(access::review::Review),
    /// Show waiting requests, active batches and delays
    Status,
    /// List batches, newest first
    Batches(follow::batches::Batches),
    /// Show who you are for the server
    Whoami,
    /// Open the web page, with your credentials
    Page(PageOptions),
    /// Operators: start a round now
    Round(operate::round::Round),
    /// Operators: show what the next round would change
    Plan(operate::plan::Plan),
    /// Explain why a request waits, and what happens next
    Why(follow::why::Why),
    /// Operators: open no new merge requests; a running one can still merge
    Pause(operate::pause::Pause),
    /// Operators: end a pause
    Resume(operate::resume::Resume),
    /// Operators: continue a BLOCKED batch
    Unblock(base::orders::OnBatch),
    /// Operators: accept the target branch as it is, for a BLOCKED batch
    Accept(operate::accept::Accept),
    /// Operators: end a batch and reject its requests
    Abort(operate::ending::Ending),
    /// Operators: end a batch and let its requests wait again
    Requeue(operate::ending::Ending),
    /// Operators: let the requests of a batch wait again after a rejection
    Reopen(base::orders::OnBatch),
    /// Operators: give a FAILED request a new state
    Recover(operate::recover::Recover),
    /// Operators: record the accesses that people gave or removed by hand
    Adopt(access::adopt::Adopt),
    /// Operators: compare the accesses with the target branch
    Drift(access::which::WhichAccesses),
    /// Operators: lock a person out, and remove all their accesses
    Offboard(access::offboard::Offboard),
    /// Operators: let a person use Muster again after offboard
    Unlock(access::unlock::Unlock),
    /// Operators: change the sign-in account of a person
    Bind(access::bind::Bind),
    /// Operators: give a person more names, such as a login
    Link(access::link::Link),
    /// Operators: take a linked name from its person
    Unlink(access::unlink::Unlink),
    /// Operators: replace the name of a person who has left by a pseudonym
    Forget(access::forget::Forget),
    /// Operators: check the installation, and find stalled work
    Doctor(operate::doctor::Trial),
    /// Operators: check the invariants in the database, on the forge and in Git
    Audit(operate::audit::Audit),
    /// Operators: list or export the audit records, newest first
    Log(follow::log::Log),
    /// Operators: show and change partitions and their settings
    #[command(subcommand)]
    Partition(operate::partition::arguments::Partition),
    /// Operators: show and change targets and their settings
    #[command(subcommand)]
    Target(operate::target::Target),
}
