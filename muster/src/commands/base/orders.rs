//! The arguments of the operators' commands.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

/// Reason for the audit, which also stores the caller's name
#[derive(Debug, Args, Serialize)]
pub struct Signed {
    /// Reason, which the audit stores with your name
    #[arg(long, short = 'm', value_name = "TEXT")]
    pub reason: String,
    /// Change nothing, only show what the command would do
    #[arg(long)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

#[derive(Debug, Args)]
pub struct WhichPartition {
    /// Name of the partition [default: that of the checkout, else default; for round and drift: all]
    #[arg(long, value_name = "NAME")]
    partition: Option<String>,
    #[arg(hide = true, value_name = "PARTITION", conflicts_with = "partition")]
    positional: Option<String>,
}

impl WhichPartition {
    pub fn given(&self) -> Option<&str> {
        self.partition.as_deref().or(self.positional.as_deref())
    }
}

// The partition that a command creates or changes. It has no default.
#[derive(Debug, Args)]
pub struct NamedPartition {
    /// Name of the partition
    #[arg(value_name = "PARTITION", required_unless_present = "partition")]
    positional: Option<String>,
    /// The same as PARTITION
    #[arg(long, value_name = "NAME", conflicts_with = "positional")]
    partition: Option<String>,
}

impl NamedPartition {
    pub fn name(&self) -> String {
        self.positional.clone().or_else(|| self.partition.clone()).unwrap_or_default()
    }
}

#[derive(Debug, Args)]
pub struct Unlock {
    /// The person who is locked out, in any spelling of the name
    #[arg(value_name = "PERSON")]
    pub subject: String,
    #[command(flatten)]
    pub signed: Signed,
}

#[derive(Debug, Args)]
pub struct Bind {
    /// The person, as the account's tokens name them
    #[arg(value_name = "PERSON")]
    pub subject: String,
    /// The claim iss of the account's tokens
    #[arg(long, value_name = "URL")]
    pub issuer: String,
    /// The claim sub of the account's tokens
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub sub: String,
    #[command(flatten)]
    pub signed: Signed,
}

#[derive(Debug, Args)]
pub struct Ending {
    /// Number of the batch
    #[arg(value_name = "BATCH")]
    pub batch_id: String,
    #[command(flatten)]
    pub signed: Signed,
    /// Confirm that the batch's change is not on the target branch; also ends a batch on which forge and Git disagree
    #[arg(long)]
    pub confirm_not_merged: bool,
    /// Do not ask for confirmation
    #[arg(long, short)]
    pub yes: bool,
}

#[derive(Debug, Args)]
pub struct OnBatch {
    /// Number of the batch
    #[arg(value_name = "BATCH")]
    pub batch_id: String,
    #[command(flatten)]
    pub signed: Signed,
}

#[derive(Debug, Args)]
pub struct Accept {
    #[command(flatten)]
    pub on: OnBatch,
    /// Do not ask for confirmation
    #[arg(long, short)]
    pub yes: bool,
}

#[derive(Debug, Args)]
#[command(mut_arg("partition", |option| option.help("Only this partition [default: all]")))]
pub struct Round {
    #[command(flatten)]
    pub which: WhichPartition,
    /// Take at most this number of requests
    #[arg(long, value_name = "NUMBER")]
    pub max_requests: Option<u32>,
    /// Only show the requests that the round would take
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Debug, Args)]
pub struct Plan {
    #[command(flatten)]
    pub which: WhichPartition,
}

#[derive(Debug, Args)]
pub struct Pause {
    #[command(flatten)]
    pub which: WhichPartition,
    /// Pause all partitions, of all repositories and branches
    #[arg(long, conflicts_with_all = ["partition", "positional"])]
    pub all: bool,
    #[command(flatten)]
    pub signed: Signed,
    /// End of the pause: 8h, 2027-01-31 or a time with its zone [default: `muster resume` ends it]
    #[arg(long, value_name = "WHEN")]
    pub until: Option<String>,
    /// Rounds still take these requests during the pause
    #[arg(long, value_parser = ["revokes"])]
    pub except: Option<String>,
}

#[derive(Debug, Args)]
pub struct Resume {
    #[command(flatten)]
    pub which: WhichPartition,
    /// Resume all partitions, except those that Muster has paused because of a fault
    #[arg(long, conflicts_with_all = ["partition", "positional"])]
    pub all: bool,
    #[command(flatten)]
    pub signed: Signed,
}

#[derive(Debug, Args)]
pub struct Recover {
    /// Id of the FAILED request; a REJECTED request can only wait again
    #[arg(value_name = "ID")]
    pub operation_id: String,
    /// New state of the request; before `closed` and `merged`, Muster checks Git
    #[arg(long)]
    pub to: To,
    #[command(flatten)]
    pub signed: Signed,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum To {
    Waiting,
    Closed,
    Merged,
}

#[derive(Debug, Args)]
pub struct Audit {
    /// Check the newest ended requests, as the schedule does each hour
    #[arg(long)]
    pub newest: bool,
    /// Continue where the previous audit has stopped; it prints this value
    #[arg(long, value_name = "REQUEST")]
    pub after: Option<String>,
    /// Compare the batches before this one with Git
    #[arg(long, value_name = "BATCH")]
    pub before_batch: Option<String>,
    /// Pause no partition, even if an invariant is broken
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Debug, Subcommand)]
pub enum Partition {
    /// Show all partitions and their settings
    List,
    /// Create or change a partition; omitted settings do not change
    Set(Box<SetPartition>),
    /// Move folders, with their waiting changes, into a new partition on the same branch
    Split(SplitPartition),
    /// Stop managing a partition; its files and the audit records stay
    Remove(RemovePartition),
}

#[derive(Debug, Args)]
#[command(override_usage = "muster partition remove [OPTIONS] --reason <TEXT> <PARTITION>")]
pub struct RemovePartition {
    #[command(flatten)]
    pub named: NamedPartition,
    #[command(flatten)]
    pub signed: Signed,
    /// Do not ask for confirmation
    #[arg(long, short)]
    pub yes: bool,
}

#[derive(Debug, Args)]
#[command(override_usage = "muster partition split [OPTIONS] --folder <PATH> --reason <TEXT> <PARTITION>")]
pub struct SplitPartition {
    #[command(flatten)]
    pub named: NamedPartition,
    /// A folder or a file, such as apps/production/, but no pattern; repeat the option for several
    #[arg(long = "folder", value_name = "PATH", required = true)]
    pub folders: Vec<String>,
    /// The partition that has the folders now [default: that of the checkout, else default]
    #[arg(long, value_name = "PARTITION")]
    pub from: Option<String>,
    #[command(flatten)]
    pub signed: Signed,
}

#[derive(Debug, Args)]
#[command(override_usage = "muster partition set [OPTIONS] --reason <TEXT> <PARTITION>")]
pub struct SetPartition {
    #[command(flatten)]
    pub named: NamedPartition,
    /// Path of the project on the forge, such as acme/access
    #[arg(long)]
    pub project: Option<String>,
    /// Target branch, into which Muster merges the requests
    #[arg(long, value_name = "BRANCH")]
    pub branch: Option<String>,
    /// Path of each access's file, such as access/{target_key}/{subject_id}.json
    #[arg(long, value_name = "PATH")]
    pub path_template: Option<String>,
    /// A YAML or JSON file with the places of the accesses, as `muster init` writes it; - for the standard input
    #[arg(long, value_name = "FILE")]
    pub places: Option<PathBuf>,
    /// Path prefix in which requests may change files of their own; repeat the option for several prefixes
    #[arg(long = "allow", value_name = "PREFIX")]
    pub allowed_prefixes: Vec<String>,
    /// Weekly time in which only revokes, returns to an earlier role and the holds of an incident are merged: "Fri 16:00-Mon 08:00",
    /// "Sat-Sun" or "Mon-Fri 18:00-08:00"; repeat the option for several windows, which replace the present ones
    #[arg(long, value_name = "WINDOW")]
    pub freeze: Vec<String>,
    /// Time zone of the freeze windows, such as Europe/Berlin or UTC
    #[arg(long, alias = "timezone", value_name = "ZONE")]
    pub time_zone: Option<String>,
    /// Remove all freeze windows
    #[arg(long, conflicts_with = "freeze")]
    pub no_freeze: bool,
    /// A check that must pass besides those that the forge requires; repeat the option for several checks, which replace the present ones
    #[arg(long = "check", value_name = "NAME")]
    pub checks: Vec<String>,
    /// The repository has no CI: merge without a check, unless the forge requires one
    #[arg(long, conflicts_with = "checks")]
    pub no_checks: bool,
    /// Label of each merge request; repeat the option for several labels, which replace the present ones
    #[arg(long = "label", value_name = "NAME")]
    pub labels: Vec<String>,
    /// Account or ORGANIZATION/TEAM that is asked to review each merge request; repeat the option as --label
    #[arg(long = "reviewer", value_name = "NAME")]
    pub reviewers: Vec<String>,
    /// Folder (with / at its end) or file that others, such as a bot, may change in a merge request; repeat the option as --label
    #[arg(long = "generated", value_name = "PREFIX")]
    pub generated_paths: Vec<String>,
    /// Values that Muster must not show, such as "*_PIN" or "apps/vault/:*"; repeat the option for each, because it replaces the list
    #[arg(long = "secret", value_name = "[FILE:]KEY")]
    pub secret_values: Vec<String>,
    /// Values that only look like secrets, such as "features.*"; repeat the option as --secret
    #[arg(long = "plain", value_name = "[FILE:]KEY")]
    pub plain_values: Vec<String>,
    /// The check on the target branch that applies these files, such as "apps/{app}/**=argocd/{app}"; repeat the option as --label
    #[arg(long = "applied-by", value_name = "PATHS=CHECK")]
    pub apply_checks: Vec<String>,
    /// Another setting, such as max_requests=200; repeat the option for several settings
    #[arg(long = "set", value_name = "NAME=VALUE")]
    pub settings: Vec<String>,
    /// Accept no new requests (true), or accept them again (false)
    #[arg(long)]
    pub closed: Option<bool>,
    #[command(flatten)]
    pub signed: Signed,
}

#[derive(Debug, Subcommand)]
pub enum Target {
    /// Show targets and their settings
    List {
        /// Only targets of this partition
        #[arg(long, value_name = "NAME")]
        partition: Option<String>,
    },
    /// Create or change a target; omitted settings do not change
    Set(SetTarget),
}

#[derive(Debug, Args)]
pub struct SetTarget {
    /// Name of the target
    pub target: String,
    /// Partition of the target
    #[arg(long, value_name = "NAME")]
    pub partition: Option<String>,
    /// Largest number of accesses, or `none` for no limit
    #[arg(long, value_name = "NUMBER")]
    pub capacity: Option<String>,
    /// Accept no new grants (true), or accept them again (false)
    #[arg(long)]
    pub closed: Option<bool>,
    #[command(flatten)]
    pub signed: Signed,
}
