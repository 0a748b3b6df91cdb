//! The members of each action's event, without actor, reason and `dry_run`.
//!
//! Their values are not checked here. The function `ops` reads an event member by member, so that one answer names all mistakes.

use model::ids::{PartitionKey, Principal};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{Changed, batches, branch, checks, log, partitions, persons, rounds, rules};
use crate::holds::Sequence;

pub trait Order: Serialize {
    const ACTION: &'static str;
    type Answer: Serialize + DeserializeOwned;
}

/// A member without a value is not sent, because an older server refuses a member that it does not know.
macro_rules! orders {
    ($($(#[$doc:meta])* $name:ident = $action:literal -> $answer:ty { $($(#[$about:meta])* $member:ident: $kind:ty),* $(,)? })+) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, Default, Serialize)]
        pub struct $name { $($(#[$about])* #[serde(skip_serializing_if = "is_unset")] pub $member: $kind),* }

        impl Order for $name {
            const ACTION: &'static str = $action;
            type Answer = $answer;
        }
    )+};
}

fn is_unset<T: Default + PartialEq>(member: &T) -> bool {
    *member == T::default()
}

orders! {
    Plan = "plan" -> rounds::PlanAnswer { partition: String }
    Pause = "pause" -> Changed<partitions::PartitionView, rounds::StillRunning> {
        partition: String,
        until: Option<String>,
        except: Option<String>,
    }
    /// `all` must be true.
    PauseAll = "pause" -> Changed<rounds::Pauses, rounds::PausedAll> { all: bool, until: Option<String>, except: Option<String> }
    Resume = "resume" -> Changed<partitions::PartitionView, rounds::Resumed> { partition: String }
    /// `all` must be true.
    ResumeAll = "resume" -> Changed<rounds::Pauses, rounds::ResumedAll> { all: bool }

    Unblock = "unblock" -> batches::BatchAnswer { batch_id: String }
    Accept = "accept" -> batches::BatchAnswer { batch_id: String }
    Abort = "abort" -> batches::BatchAnswer { batch_id: String, confirm_not_merged: bool }
    Requeue = "requeue" -> batches::BatchAnswer { batch_id: String, confirm_not_merged: bool }
    Reopen = "reopen" -> batches::Reopened { batch_id: String }
    Recover = "recover" -> Changed<batches::RequestState> { operation_id: String, to: String }

    /// Has either a partition or a target.
    Adopt = "adopt" -> branch::AdoptAnswer {
        partition: Option<String>,
        target_key: Option<String>,
        /// How many of the accesses that the branch does not have may end.
        end_at_most: usize,
        /// The persons whose returned entries stay.
        take_back: Vec<String>,
        after: Option<String>,
    }
    /// `only_values` must be true.
    AdoptValues = "adopt" -> branch::AdoptedValues { partition: String, only_values: bool, after: Option<String> }
    /// Has either a partition or a target.
    Drift = "drift" -> branch::DriftAnswer { partition: Option<String>, target_key: Option<String>, after: Option<String> }

    Offboard = "offboard" -> persons::OffboardAnswer { subject_id: String, other_persons: Vec<String>, after: Option<String> }
    Unlock = "unlock" -> Changed<persons::LockoutState> { subject_id: String }
    Link = "link" -> Changed<persons::PersonNames, persons::Linked> { subject_id: String, other_names: Vec<String>, is_one_person: bool }
    Unlink = "unlink" -> Changed<persons::PersonNames> { subject_id: String }
    Bind = "bind" -> Changed<persons::Accounts> { subject_id: String, issuer: String, sub: String }
    Forget = "forget" -> persons::ForgetAnswer { subject_id: String, after: Option<String> }

    Doctor = "doctor" -> checks::DoctorAnswer {}
    Trial = "trial" -> Changed<checks::TrialState, checks::TrialPart> { partition: String, part: Option<String> }
    Audit = "audit" -> checks::AuditReport { newest: bool, after: Option<String>, before_batch: Option<String> }
    Log = "log" -> log::LogPage {
        since: Option<String>,
        until: Option<String>,
        by_actor: Option<String>,
        subject_id: Option<String>,
        target_key: Option<String>,
        of_action: Option<String>,
        /// `grant`, `revoke` or `change`.
        of_request: Option<String>,
        partition: Option<String>,
        operation_id: Option<String>,
        batch_id: Option<u64>,
        limit: Option<usize>,
        after: Option<String>,
    }

    ListPartitions = "list_partitions" -> partitions::PartitionList {}
    /// An omitted setting does not change.
    SetPartition = "set_partition" -> partitions::SetPartitionAnswer {
        partition: String,
        project: Option<String>,
        target_branch: Option<String>,
        path_template: Option<String>,
        places: Option<Vec<Value>>,
        no_access: Option<Vec<String>>,
        allowed_prefixes: Vec<String>,
        labels: Vec<String>,
        reviewers: Vec<String>,
        generated_paths: Vec<String>,
        secret_values: Vec<String>,
        plain_values: Vec<String>,
        apply_checks: Vec<String>,
        required_checks: Option<Vec<String>>,
        freeze_windows: Option<Vec<String>>,
        freeze_time_zone: Option<String>,
        closed: Option<bool>,
        require_rules: bool,
        /// Any settings, by their names. They replace the members above, and `null` removes a setting.
        #[serde(flatten)]
        settings: Map<String, Value>,
    }
    SplitPartition = "split_partition" -> Changed<partitions::Split, partitions::Advice> {
        partition: String,
        folders: Vec<String>,
        from: Option<String>,
    }
    RemovePartition = "remove_partition" -> Changed<partitions::PartitionView, partitions::Removal> { partition: String }
    ResetSequence = "reset_sequence" -> Changed<Sequence> { target_key: String, path: String, document: Option<String>, keys: Vec<String> }
    ListTargets = "list_targets" -> partitions::TargetList { partition: Option<String>, after: Option<String> }
    SetTarget = "set_target" -> Changed<partitions::TargetView, partitions::EndedProposals> {
        target_key: String,
        partition: Option<String>,
        /// `Some(None)`: no limit.
        capacity: Option<Option<u64>>,
        closed: Option<bool>,
    }

    ListRules = "list_rules" -> rules::RuleSets { partition: Option<String> }
    SetRules = "set_rules" -> Changed<rules::RulesState, rules::Switched> {
        partition: String,
        on: Option<bool>,
        /// If the branch has no valid file yet, its partitions accept no request until it has one.
        await_file: bool,
    }
}

/// The payload of the function `claim-round`. Without a partition, each partition has a round.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Round {
    #[serde(skip_serializing_if = "is_unset")]
    pub partition: Option<PartitionKey>,
    #[serde(skip_serializing_if = "is_unset")]
    pub max_requests: Option<u32>,
    #[serde(skip_serializing_if = "is_unset")]
    pub requested_by: Option<Principal>,
    #[serde(default)]
    pub dry_run: bool,
}

impl Order for Round {
    const ACTION: &'static str = "round";
    type Answer = rounds::RoundsAnswer;
}
