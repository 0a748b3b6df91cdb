//! The arguments that several commands of operators have.

use clap::Args;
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
    // The manual and `doctor` show this form: `muster resume PARTITION`.
    #[arg(hide = true, value_name = "PARTITION", conflicts_with = "partition")]
    positional: Option<String>,
}

impl WhichPartition {
    pub fn given(&self) -> Option<&str> {
        self.partition.as_deref().or(self.positional.as_deref())
    }
}

#[derive(Debug, Args)]
pub struct OnBatch {
    /// Number of the batch
    #[arg(value_name = "BATCH")]
    pub batch_id: String,
    #[command(flatten)]
    pub signed: Signed,
}
