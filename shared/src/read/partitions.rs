//! Partitions as operators see them.

use api::ops::partitions::{PartitionView, PauseView};
use api::ops::texts;
use api::{PauseCause, Paused, SmallerBatches};
use model::access_layout::{AccessLayout, Form, NO_ACCESSES};
use model::decide::claim::outage::Trials;
use model::freeze::{Freeze, Frozen};
use model::ids::{PartitionKey, Principal};
use model::moment::Moment;
use model::rows::FromRow;
use model::secrets::Patterns;
use model::settings::Settings;
use model::settings::limits::Limits;
use model::state::Trigger;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// One partition. Times are RFC 3339, in UTC.
#[derive(Debug, Clone)]
pub struct Partition {
    pub key: PartitionKey,
    pub settings: Settings,
    pub pause: Option<Pause>,
    pub outage: Option<Outage>,
    /// `None` also if that limit has ended by itself.
    pub smaller_batches: Option<SmallerBatches>,
    pub closed_at: Option<String>,
    pub created_at: String,
    pub updated_at: String,
    pub version: u64,
    pub position: Position,
    /// A removed partition is also closed.
    pub is_removed: bool,
    /// The paths that its project had before it was renamed.
    pub former_projects: Vec<String>,
    /// The time of the read, in seconds since 1970 by the database's clock.
    pub read_at_s: i64,
}

/// Its place among the partitions of its branch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Position {
    pub number: u32,
    /// The partition that had its folders before.
    pub split_from: Option<PartitionKey>,
}

impl Position {
    /// For a partition that joins these.
    pub fn after(siblings: &[Partition], split_from: Option<PartitionKey>) -> Self {
        Self { number: siblings.iter().map(|one| one.position.number + 1).max().unwrap_or(0), split_from }
    }
}

/// The only exception to a pause.
pub const EXCEPT_REVOKES: &str = "revokes";

/// Why no round may claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pause {
    pub cause: PauseCause,
    pub reason: String,
    pub by: String,
    /// `None`: until it is resumed.
    pub until: Option<String>,
    /// Whether the pause has not ended yet.
    pub holds: bool,
    /// Revokes are still claimed.
    pub spares_revokes: bool,
}

/// The pipeline fails for everybody, so only trial batches run. A [`Pause`] stops those, too.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outage {
    /// The claim of the first batch that failed.
    pub since: Moment,
    pub reason: String,
    /// The batch that has begun the outage, and the failed repetitions.
    pub failures: u64,
    /// Until this time, a request that has failed alone waits.
    pub trial_at: Moment,
    pub is_trial_due: bool,
}

impl Outage {
    pub fn trials(&self, trigger: Trigger) -> Trials {
        Trials { may_repeat: self.is_trial_due || trigger == Trigger::Manual, repetitions: self.failures.saturating_sub(1) }
    }
}

macro_rules! select_partition {
    ($name:literal, $rest:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT partition_key, project, target_branch, project_id, path_template, entry_template, allowed_prefixes, message_template, \
             required_checks, freeze_windows, freeze_time_zone, COALESCE(labels, '[]') AS labels, COALESCE(reviewers, '[]') AS reviewers, \
             COALESCE(generated_paths, '[]') AS generated_paths, COALESCE(apply_checks, '[]') AS apply_checks, \
             COALESCE(no_access, '[]') AS no_access, COALESCE(secret_patterns, '{}') AS secrets, \
             JSON_OBJECT({Limits::JSON_PAIRS}) AS limits, \
             pause_reason, pause_by, pause_until, pause_spares_revokes, pause_cause, \
             pause_reason IS NOT NULL AND (pause_until IS NULL OR pause_until > CURRENT_TIMESTAMP(6)) AS pause_holds, \
             outage_since, outage_reason, outage_failures, outage_trial_at, \
             (outage_trial_at > CURRENT_TIMESTAMP(6)) IS NOT TRUE AS is_trial_due, UNIX_TIMESTAMP() AS read_at_s, \
             IF(reduced_until > CURRENT_TIMESTAMP(6), reduced_max_requests, NULL) AS reduced_max_requests, reduced_until, \
             closed_at, created_at, updated_at, version, branch_position, split_from, is_removed, \
             COALESCE(former_projects, '[]') AS former_projects \
             FROM merge_partition ",
            $rest
        )
    };
}
pub(crate) use select_partition;

const READ_PARTITION: &str = select_partition!("partitions.read", "WHERE partition_key = ?");

const LIST_PARTITIONS: &str = select_partition!("partitions.list", "ORDER BY partition_key");

/// Row of `select_partition!`.
#[derive(FromRow)]
pub(crate) struct Row {
    partition_key: PartitionKey,
    project: String,
    target_branch: String,
    project_id: Option<u64>,
    path_template: String,
    entry_template: Option<String>,
    #[mysql(json)]
    allowed_prefixes: Vec<String>,
    message_template: Option<String>,
    required_checks: Option<String>,
    #[mysql(json)]
    labels: Vec<String>,
    #[mysql(json)]
    reviewers: Vec<String>,
    #[mysql(json)]
    generated_paths: Vec<String>,
    #[mysql(json)]
    apply_checks: Vec<String>,
    #[mysql(json)]
    no_access: Vec<String>,
    #[mysql(json)]
    secrets: Patterns,
    freeze_windows: Option<String>,
    freeze_time_zone: Option<String>,
    #[mysql(json)]
    limits: Limits,
    pause_reason: Option<String>,
    pause_by: Option<String>,
    pause_until: Option<Moment>,
    pause_spares_revokes: bool,
    pause_cause: Option<String>,
    pause_holds: bool,
    outage_since: Option<Moment>,
    outage_reason: Option<String>,
    outage_failures: u64,
    outage_trial_at: Option<Moment>,
    is_trial_due: bool,
    reduced_max_requests: Option<u64>,
    reduced_until: Option<Moment>,
    read_at_s: i64,
    closed_at: Option<Moment>,
    created_at: Moment,
    updated_at: Moment,
    version: u64,
    is_removed: bool,
    #[mysql(json)]
    former_projects: Vec<String>,
    branch_position: u32,
    split_from: Option<PartitionKey>,
}

/// Answers an operator who names an unknown partition.
pub fn unknown_partition(key: &PartitionKey) -> String {
    format!("there is no partition {key}; `muster partition list` shows all partitions")
}

pub async fn partition(store: &Store, key: &PartitionKey) -> Result<Option<Partition>, StoreError> {
    Ok(also_if_removed(store, key.as_str()).await?.filter(|partition| !partition.is_removed))
}

pub(crate) async fn also_if_removed(store: &Store, key: &str) -> Result<Option<Partition>, StoreError> {
    store.first::<Row>(READ_PARTITION, (key,)).await?.map(partition_from).transpose()
}

/// All partitions that are not removed, by key.
pub async fn partitions(store: &Store) -> Result<Vec<Partition>, StoreError> {
    Ok(with_removed(store).await?.into_iter().filter(|one| !one.is_removed).collect())
}

/// A removed partition has the present path of its project, if another partition knows it.
pub async fn with_removed(store: &Store) -> Result<Vec<Partition>, StoreError> {
    let mut all = store.rows::<Row>(LIST_PARTITIONS, ()).await?.into_iter().map(partition_from).collect::<Result<Vec<_>, _>>()?;
    let (removed, others): (Vec<&mut Partition>, Vec<&mut Partition>) = all.iter_mut().partition(|one| one.is_removed);
    for one in removed {
        let id = one.settings.project_id;
        if let Some(other) = others.iter().find(|other| id.is_some() && other.settings.project_id == id) {
            one.settings.project.clone_from(&other.settings.project);
        }
    }
    Ok(all)
}

pub(crate) fn partition_from(row: Row) -> Result<Partition, StoreError> {
    let corrupt =
        |what: &str, why: &dyn std::fmt::Display| StoreError::corrupt(format!("{what} of the partition {}: {why}", row.partition_key));
    let layout = AccessLayout::stored(&row.path_template, row.entry_template.as_deref()).map_err(|why| corrupt("entry template", &why))?;
    let required_checks =
        row.required_checks.as_deref().map(serde_json::from_str).transpose().map_err(|why| corrupt("required checks", &why))?;
    Ok(Partition {
        pause: row.pause_reason.zip(row.pause_by).map(|(reason, by)| Pause {
            cause: row.pause_cause.map_or(PauseCause::Operator, PauseCause::from),
            reason,
            by,
            until: row.pause_until.map(Moment::to_rfc3339),
            holds: row.pause_holds,
            spares_revokes: row.pause_spares_revokes,
        }),
        outage: row.outage_since.zip(row.outage_reason).map(|(since, reason)| Outage {
            since,
            reason,
            failures: row.outage_failures,
            trial_at: row.outage_trial_at.unwrap_or(since),
            is_trial_due: row.is_trial_due,
        }),
        smaller_batches: row
            .reduced_max_requests
            .zip(row.reduced_until)
            .map(|(max_requests, until)| SmallerBatches { max_requests, until: until.to_rfc3339() }),
        settings: Settings {
            project: row.project,
            target_branch: row.target_branch,
            project_id: row.project_id,
            path_template: layout.path_template,
            listing: layout.listing,
            allowed_prefixes: row.allowed_prefixes,
            message_template: row.message_template,
            required_checks,
            labels: row.labels,
            reviewers: row.reviewers,
            generated_paths: row.generated_paths,
            apply_checks: row.apply_checks,
            no_access: row.no_access,
            secrets: row.secrets,
            freeze: Freeze { windows: row.freeze_windows, time_zone: row.freeze_time_zone },
            limits: row.limits,
            closed: row.closed_at.is_some(),
        },
        key: row.partition_key,
        closed_at: row.closed_at.map(Moment::to_rfc3339),
        created_at: row.created_at.to_rfc3339(),
        updated_at: row.updated_at.to_rfc3339(),
        version: row.version,
        is_removed: row.is_removed,
        former_projects: row.former_projects,
        read_at_s: row.read_at_s,
        position: Position { number: row.branch_position, split_from: row.split_from },
    })
}

impl Partition {
    pub fn view(&self) -> PartitionView {
        let settings = self.settings.clone();
        let listing = |form: Form| settings.listing.as_ref().filter(|listing| listing.form == form).map(|listing| listing.written.clone());
        let limits = Limits::NAMES.iter().zip(settings.limits.values()).filter(|(name, _)| **name != "max_requests");
        PartitionView {
            partition: self.key.to_string(),
            entry_template: listing(Form::EntryTemplate),
            places: listing(Form::Places),
            project: settings.project,
            former_projects: self.former_projects.clone(),
            target_branch: settings.target_branch,
            project_id: settings.project_id.map(|id| id.to_string()),
            path_template: (settings.path_template != NO_ACCESSES).then_some(settings.path_template),
            allowed_prefixes: settings.allowed_prefixes,
            message_template: settings.message_template,
            required_checks: settings.required_checks,
            labels: settings.labels,
            reviewers: settings.reviewers,
            generated_paths: settings.generated_paths,
            apply_checks: settings.apply_checks,
            no_access: settings.no_access,
            secret_values: settings.secrets.secret,
            plain_values: settings.secrets.plain,
            freeze_windows: texts(settings.freeze.listed()),
            freeze_time_zone: settings.freeze.time_zone,
            paused: self.shown_pause(),
            split_from: self.position.split_from.as_ref().map(PartitionKey::to_string),
            closed_at: self.closed_at.clone(),
            created_at: self.created_at.clone(),
            updated_at: self.updated_at.clone(),
            version: self.version,
            max_requests: settings.limits.max_requests,
            others: limits.map(|(name, value)| ((*name).to_owned(), value.into())).collect(),
        }
    }

    /// The stored pause, unless it has ended by itself.
    pub fn pause_in_force(&self) -> Option<&Pause> {
        self.pause.as_ref().filter(|pause| pause.holds)
    }

    /// The pause that users see. An outage is shown as a pause, unless another pause holds.
    pub fn paused(&self) -> Option<Paused> {
        if let Some(pause) = self.pause_in_force() {
            let PauseView { reason, by, until, except, cause, .. } = pause.view();
            return Some(Paused { reason, by, until, except, cause, next_trial_at: None });
        }

        let outage = self.outage.as_ref()?;
        Some(Paused {
            reason: outage.reason.clone(),
            by: Principal::muster().to_string(),
            until: None,
            except: None,
            cause: Some(PauseCause::PipelineFails),
            next_trial_at: Some(outage.trial_at.to_rfc3339()),
        })
    }

    /// # Errors
    /// Corruption if the freeze settings cannot be read.
    pub fn frozen(&self) -> Result<Option<Frozen>, StoreError> {
        Ok(self.settings.freeze.at(self.read_at_s)?)
    }

    /// As [`Self::paused`], but it also shows a pause that has ended by itself.
    fn shown_pause(&self) -> Option<PauseView> {
        match self.paused() {
            Some(Paused { reason, by, until, except, cause, .. }) => Some(PauseView { reason, by, until, holds: true, except, cause }),
            None => self.pause.as_ref().map(Pause::view),
        }
    }

    /// Its state in an audit record.
    pub fn to_json(&self) -> Value {
        json!(self.view())
    }
}

impl Pause {
    pub fn view(&self) -> PauseView {
        let Self { cause, reason, by, until, holds, spares_revokes } = self.clone();
        PauseView { reason, by, until, holds, except: spares_revokes.then(|| EXCEPT_REVOKES.to_owned()), cause: Some(cause) }
    }
}
