//! The members of each action's event, without actor, reason and `dry_run`.
//!
//! The command writes these types, and the function `ops` reads them. That function also checks their values.

use model::ids::{PartitionKey, Principal};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use super::{Changed, batches, branch, checks, log, partitions, persons, rounds, rules};
use crate::holds::Sequence;

pub trait Order: Serialize {
    const ACTION: &'static str;
    type Answer: Serialize + DeserializeOwned;
}

/// The members in parentheses are required. Any other member is sent only if it has a value.
macro_rules! orders {
    ($(
        $(#[$doc:meta])* $name:ident $(($($(#[$how:meta])* $required:ident: $required_kind:ty),+))? = $action:literal -> $answer:ty {
            $($(#[$about:meta])* $member:ident: $kind:ty),* $(,)?
        }
    )+) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, Default, Serialize, Deserialize)]
        #[serde(deny_unknown_fields)]
        pub struct $name {
            $($($(#[$how])* pub $required: $required_kind,)+)?
            $($(#[$about])* #[serde(default, skip_serializing_if = "is_unset")] pub $member: $kind,)*
        }

        impl Order for $name {
            const ACTION: &'static str = $action;
            type Answer = $answer;
        }
    )+};
}

fn is_unset<T: Default + PartialEq>(member: &T) -> bool {
    *member == T::default()
}

/// For a member whose `null` differs from its absence.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

/// A batch's id: a text, as Muster writes it, or a number, as people type it.
fn batch_id<'de, D: Deserializer<'de>, T: From<String>>(from: D) -> Result<T, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "it must be the number of a batch")]
    enum Written {
        Text(String),
        Number(u64),
    }

    Ok(match Written::deserialize(from)? {
        Written::Text(text) => text.into(),
        Written::Number(number) => number.to_string().into(),
    })
}

/// One text, or a list of texts. `null` is the empty list.
fn text_list<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Vec<String>>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "it must be a text or a list of texts")]
    enum Written {
        One(String),
        List(Option<Vec<String>>),
    }

    Ok(Some(match Written::deserialize(from)? {
        Written::One(text) => vec![text],
        Written::List(texts) => texts.unwrap_or_default(),
    }))
}

orders! {
    Status = "status" -> Value {}
    /// Has either a batch or a request. The action `why` has the same members.
    Show = "show" -> Value { #[serde(deserialize_with = "batch_id")] batch_id: Option<String>, operation_id: Option<String> }
    Plan(partition: String) = "plan" -> rounds::PlanAnswer {}
    Pause(partition: String) = "pause" -> Changed<partitions::PartitionView, rounds::StillRunning> {
        until: Option<String>,
        except: Option<String>,
    }
    /// `all` must be true.
    PauseAll(all: bool) = "pause" -> Changed<rounds::Pauses, rounds::PausedAll> { until: Option<String>, except: Option<String> }
    Resume(partition: String) = "resume" -> Changed<partitions::PartitionView, rounds::Resumed> {}
    /// `all` must be true.
    ResumeAll(all: bool) = "resume" -> Changed<rounds::Pauses, rounds::ResumedAll> {}

    Unblock(#[serde(deserialize_with = "batch_id")] batch_id: String) = "unblock" -> batches::BatchAnswer {}
    Accept(#[serde(deserialize_with = "batch_id")] batch_id: String) = "accept" -> batches::BatchAnswer {}
    Abort(#[serde(deserialize_with = "batch_id")] batch_id: String) = "abort" -> batches::BatchAnswer { confirm_not_merged: bool }
    Requeue(#[serde(deserialize_with = "batch_id")] batch_id: String) = "requeue" -> batches::BatchAnswer { confirm_not_merged: bool }
    Reopen(#[serde(deserialize_with = "batch_id")] batch_id: String) = "reopen" -> batches::Reopened {}
    Recover(operation_id: String, to: String) = "recover" -> Changed<batches::RequestState> {}
    Withdraw(operation_id: String) = "withdraw" -> Changed<batches::RequestState> {}
    Purge = "purge" -> Changed<Value> {}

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
    AdoptValues(partition: String, only_values: bool) = "adopt" -> branch::AdoptedValues { after: Option<String> }
    /// Has either a partition or a target.
    Drift = "drift" -> branch::DriftAnswer { partition: Option<String>, target_key: Option<String>, after: Option<String> }

    Offboard(subject_id: String) = "offboard" -> persons::OffboardAnswer { other_persons: Vec<String>, after: Option<String> }
    Unlock(subject_id: String) = "unlock" -> Changed<persons::LockoutState> {}
    Link(subject_id: String) = "link" -> Changed<persons::PersonNames, persons::Linked> { other_names: Vec<String>, is_one_person: bool }
    Unlink(subject_id: String) = "unlink" -> Changed<persons::PersonNames> {}
    Bind(subject_id: String, issuer: String, sub: String) = "bind" -> Changed<persons::Accounts> {}
    Forget(subject_id: String) = "forget" -> persons::ForgetAnswer { after: Option<String> }

    /// The server adds these facts about its own deployment.
    Doctor = "doctor" -> checks::DoctorAnswer {
        sign_in: bool,
        notifies: Option<bool>,
        accepts_anyone: bool,
        gitea_groups: Option<Vec<String>>,
        callers_mistakes: Option<String>,
        free_disk_mb: Option<u64>,
    }
    Trial(partition: String) = "trial" -> Changed<checks::TrialState, checks::TrialPart> { part: Option<String> }
    Audit = "audit" -> checks::AuditReport {
        newest: bool,
        after: Option<String>,
        #[serde(deserialize_with = "batch_id")]
        before_batch: Option<String>,
    }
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
        #[serde(deserialize_with = "batch_id")]
        batch_id: Option<String>,
        partitions: Option<Vec<String>>,
        limit: Option<usize>,
        after: Option<String>,
    }

    ListPartitions = "list_partitions" -> partitions::PartitionList {}
    SplitPartition(partition: String) = "split_partition" -> Changed<partitions::Split, partitions::Advice> {
        folders: Vec<String>,
        from: Option<String>,
    }
    RemovePartition(partition: String) = "remove_partition" -> Changed<partitions::PartitionView, partitions::Removal> {}
    ResetSequence(target_key: String, path: String) = "reset_sequence" -> Changed<Sequence> { document: Option<String>, keys: Vec<String> }
    ListTargets = "list_targets" -> partitions::TargetList { partition: Option<String>, after: Option<String>, limit: Option<usize> }
    SetTarget(target_key: String) = "set_target" -> Changed<partitions::TargetView, partitions::EndedProposals> {
        partition: Option<String>,
        /// `Some(None)`: no limit.
        #[serde(deserialize_with = "present")]
        capacity: Option<Option<u64>>,
        closed: Option<bool>,
    }

    ListRules = "list_rules" -> rules::RuleSets { partition: Option<String> }
    SetRules(partition: String, on: bool) = "set_rules" -> Changed<rules::RulesState, rules::Switched> {
        /// If the branch has no valid file yet, its partitions accept no request until it has one.
        await_file: bool,
    }
}

/// An omitted setting does not change, and `null` removes a setting.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SetPartition {
    pub partition: String,
    #[serde(default, skip_serializing_if = "is_unset")]
    pub project: Option<String>,
    #[serde(default, skip_serializing_if = "is_unset")]
    pub target_branch: Option<String>,
    #[serde(default, skip_serializing_if = "is_unset")]
    pub path_template: Option<String>,
    #[serde(default, skip_serializing_if = "is_unset")]
    pub freeze_time_zone: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "is_unset")]
    pub places: Option<Value>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "is_unset")]
    pub entry_template: Option<Value>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "is_unset")]
    pub message_template: Option<Option<String>>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "is_unset")]
    pub required_checks: Option<Option<Vec<String>>>,
    #[serde(default, skip_serializing_if = "is_unset")]
    pub allowed_prefixes: Option<Vec<String>>,
    #[serde(default, deserialize_with = "text_list", skip_serializing_if = "is_unset")]
    pub no_access: Option<Vec<String>>,
    #[serde(default, deserialize_with = "text_list", skip_serializing_if = "is_unset")]
    pub labels: Option<Vec<String>>,
    #[serde(default, deserialize_with = "text_list", skip_serializing_if = "is_unset")]
    pub reviewers: Option<Vec<String>>,
    #[serde(default, deserialize_with = "text_list", skip_serializing_if = "is_unset")]
    pub generated_paths: Option<Vec<String>>,
    #[serde(default, deserialize_with = "text_list", skip_serializing_if = "is_unset")]
    pub secret_values: Option<Vec<String>>,
    #[serde(default, deserialize_with = "text_list", skip_serializing_if = "is_unset")]
    pub plain_values: Option<Vec<String>>,
    #[serde(default, deserialize_with = "text_list", skip_serializing_if = "is_unset")]
    pub apply_checks: Option<Vec<String>>,
    #[serde(default, deserialize_with = "text_list", skip_serializing_if = "is_unset")]
    pub freeze_windows: Option<Vec<String>>,
    #[serde(default, skip_serializing_if = "is_unset")]
    pub closed: Option<bool>,
    #[serde(default, skip_serializing_if = "is_unset")]
    pub require_rules: bool,
    /// Any settings, by their names. When the order is sent, they replace the members above. When it is read, the limits are left here.
    #[serde(flatten)]
    pub settings: Map<String, Value>,
}

impl Order for SetPartition {
    const ACTION: &'static str = "set_partition";
    type Answer = partitions::SetPartitionAnswer;
}

/// Has either a path or a change.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(tag = "action", rename = "try_rollback", deny_unknown_fields)]
pub struct TryRollback {
    pub target_key: String,
    pub path: Option<String>,
    pub change: Option<String>,
    pub key: Option<String>,
    /// The JSON of an edit.
    pub place: Option<String>,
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
