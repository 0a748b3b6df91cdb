//! The arguments of `muster partition`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::commands::base::orders::Signed;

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
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<String>,
    /// Remove all freeze windows
    #[arg(long, conflicts_with = "freeze")]
    pub no_freeze: bool,
    /// A check that must pass besides those that the forge requires; repeat the option for several checks, which replace the present ones
    #[arg(long = "check", value_name = "NAME")]
    pub checks: Vec<String>,
    /// Wait for no check, and merge also over a red one, unless the forge requires it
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

impl NamedPartition {
    pub fn name(&self) -> String {
        self.positional.clone().or_else(|| self.partition.clone()).unwrap_or_default()
    }
}
