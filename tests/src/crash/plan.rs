//! Instructions for a process: the function, its input, and the boundary at which it stops.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The variable that holds the plan.
pub const VARIABLE: &str = "MUSTER_CRASH_PLAN";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Function {
    Admit,
    Webhook,
    ClaimRound,
    Settle,
    Sweep,
    Ops,
}

/// How the process stops at a boundary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Halt {
    /// SIGKILL, as the kernel or an operator sends it.
    Kill,
    /// SIGSTOP, as Lambda freezes a sandbox.
    Freeze,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Plan {
    pub function: Function,
    /// Payload of the invocation.
    pub event: Value,
    pub database_url: String,
    /// Assignments for its sessions, such as another clock.
    pub session: Vec<String>,
    /// `gitlab` or `gitea`.
    pub forge: String,
    pub forge_url: String,
    pub forge_token: String,
    /// File for every boundary that it reaches, one per line.
    pub log: PathBuf,
    /// File for the published events, one JSON object per line.
    pub spool: PathBuf,
    /// The boundary, counted from 1.
    pub halt: Option<(u32, Halt)>,
    /// Only boundaries with this label are counted; `None`: all.
    pub only: Option<String>,
    /// Number of a call that fails, counted from 1. The process then pauses until its next try is due.
    pub failing_call: Option<u32>,
}
