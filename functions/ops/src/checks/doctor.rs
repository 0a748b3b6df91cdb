//! doctor: checks on the live database, queue and forge everything that Muster depends on, and finds stalled work. Writes nothing.

mod accesses;
mod ci;
mod deploy_files;
mod files;
mod holds;
mod layouts;
mod lost;
mod moves;
mod persons;
mod rules;
mod slips;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use adapters::config::{OpsConfig, Provider};
use api::FailedPipelines;
use api::ops::checks::{Check, DoctorAnswer, Findings};
use api::ops::orders;
use model::ids::branch_prefix;
use model::settings::apply_checks::unreliable;
use pipeline::forge::{Forge, ForgeError, ProjectRef};
use pipeline::relay::Relay;
use serde_json::Value;
use shared::read::claim::failures::failed_pipelines;
use shared::read::claim::turns;
use shared::read::operate::doctor;
use shared::read::partitions::{Partition, partitions};
use shared::read::rules::rule_sets;
use shared::read::siblings;
use shared::read::spellings::being_forgotten;

use crate::answer::{Answered, OpsAnswer};
use crate::checks::stalls;
use crate::event::Event;
use crate::settings::split::DOES_NOT_PAY;

/// Time for one partition's preflight: a hanging forge must not hide the other answers.
const PREFLIGHT_LIMIT: Duration = Duration::from_secs(15);
const QUEUE_LIMIT: Duration = Duration::from_secs(10);
/// Persons that an answer names.
const FORGOTTEN_MAX: u32 = 10;
const ASK_AGAIN: &str = "run `muster doctor` again; if this happens again, check FORGE_URL";
const REPLACE_TOKEN: &str = "make a new token on the forge, and run `FORGE_TOKEN=NEW_TOKEN muster setup` in the checkout of Muster's first \
    repository, for AWS with `--stack NAME`; if you have not used `muster setup`, change FORGE_TOKEN in the server's settings";

/// What `doctor` must know, and finds neither in the database nor on the forge.
#[derive(Debug, Clone, Default)]
pub struct Deployment {
    /// `None`: people do not sign in.
    pub provider: Option<Provider>,
    /// People are told of events.
    pub notifies: bool,
    /// Where the MySQL of `muster setup` has its data.
    pub data_folder: Option<PathBuf>,
}

impl Deployment {
    pub fn of_stack(config: &OpsConfig) -> Self {
        let notifies = config.runner.notices_queue_url.is_some() || config.runner.program_queue_url.is_some();
        Self { provider: config.provider.clone(), notifies, data_folder: None }
    }

    /// Adds these facts to an event of the action `doctor`.
    pub fn describe_in(&self, event: &mut Value) {
        if event["action"] != "doctor" {
            return;
        }
        event["notifies"] = self.notifies.into();
        #[cfg(unix)]
        if let Some(Ok(disk)) = self.data_folder.as_ref().map(rustix::fs::statvfs) {
            event["free_disk_mb"] = (disk.f_bavail.saturating_mul(disk.f_frsize) / 1_000_000).into();
        }
        if let Some(provider) = &self.provider {
            event["sign_in"] = true.into();
            event["accepts_anyone"] = provider.accepts_anyone.into();
            event["gitea_groups"] = provider.is_gitea.then(|| provider.operator_group.as_slice().to_vec()).into();
        }
    }
}

pub async fn examine(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let orders::Doctor { sign_in: has_sign_in, notifies, accepts_anyone, gitea_groups, callers_mistakes, free_disk_mb } = event.read()?;
    let notifies = notifies.unwrap_or(true);
    let mut checks = doctor::examine(&relay.store).await?;
    checks.extend(doctor::disk::examine(&relay.store, free_disk_mb));
    checks.extend(queues(relay).await);
    if accepts_anyone {
        checks.push(Check::failed(
            "sign_in.members",
            "anyone can get an account at the issuer of tokens, so strangers can sign in, and `everyone` in a rule includes them",
            "set MEMBER_CLAIMS, or MemberClaims of a stack, to a claim that only your members have, such as hd=example.com",
        ));
    }
    if let Some(mistakes) = callers_mistakes {
        checks.push(Check::failed(
            "sign_in.callers",
            format!("API tokens and CI jobs cannot sign in, because their file is not valid: {mistakes}"),
            "correct the file, and store it with `muster setup --stack NAME --callers FILE`",
        ));
    }
    // If the table itself is missing or wrong, the answer reports only that.
    if checks.iter().any(|check| check.name == "schema.columns" && !check.is_wrong()) {
        checks.push(forgetting(&being_forgotten(&relay.store, FORGOTTEN_MAX + 1).await?));
        for partition in partitions(&relay.store).await?.iter().filter(|one| one.closed_at.is_none()) {
            // Muster may not read this setting on every forge, so it also looks at the batches.
            let mut is_strict = turns::was_outdated(&relay.store, &partition.key).await?;
            let has_time = Instant::now() < stop_at;
            checks.extend(if has_time { preflight(&*relay.forge, partition, &mut is_strict).await } else { vec![unasked(partition)] });
            if has_time {
                checks.extend(ci::check(relay, partition).await?);
            }
            for risk in unreliable(&partition.settings.apply_checks) {
                let todo = "let the workflow post a status on the commit that it deploys, and name that status with --applied-by";
                checks.push(Check::warning(format!("forge.{}", partition.key), risk, todo));
            }
            if is_strict && !siblings::others(&relay.store, &partition.key).await?.is_empty() {
                let todo = "allow merges of outdated branches, use a merge queue, or give all folders to one partition";
                checks.push(Check::warning(format!("forge.{}", partition.key), DOES_NOT_PAY, todo));
            }
        }
    }
    for check in checks.iter().filter(|check| check.is_wrong()) {
        tracing::error!(event = "alarm", alarm = "precondition_broken", check = check.name, problem = check.problem);
    }
    // These come after the log lines: stalled work and rules have their own alarms, and their texts may contain a name.
    if !checks.iter().any(|check| check.name.starts_with("schema.") && check.is_wrong()) {
        if !notifies && rule_sets(&relay.store).await?.iter().flat_map(|set| &set.rules.rules).any(model::rules::Rule::has_approvers) {
            checks.push(Check::warning(
                "notify",
                "Muster tells no owner of a proposal or of a break-glass grant",
                "set NOTIFY_URL, or NotifyForm of a stack",
            ));
        }
        checks.extend(stalls::examine(&relay.store).await?);
        checks.extend(accesses::examine(relay, stop_at.min(Instant::now() + PREFLIGHT_LIMIT)).await?);
        checks.extend(persons::examine(&relay.store).await?);
        checks.extend(rules::examine(&relay.store, has_sign_in).await?);
        let failed = failed_pipelines(&relay.store).await?;
        for partition in partitions(&relay.store).await?.iter().filter(|one| one.closed_at.is_none()) {
            checks.extend(failing_pipeline(partition, failed.get(&partition.key)));
            checks.extend(holds::examine(relay, partition, stop_at.min(Instant::now() + PREFLIGHT_LIMIT)).await?);
            checks.extend(moves::of_numbers(&relay.store, partition).await?);
            checks.extend(lost::examine(relay, partition, stop_at.min(Instant::now() + PREFLIGHT_LIMIT)).await?);
            checks.extend(lost::examine_merges(relay, partition, stop_at.min(Instant::now() + PREFLIGHT_LIMIT)).await?);
        }
        checks.extend(slips::examine(relay, stop_at.min(Instant::now() + PREFLIGHT_LIMIT)).await?);
        checks.extend(layouts::examine(&relay.store).await?);
        checks.extend(accesses::examine_places(relay, stop_at.min(Instant::now() + PREFLIGHT_LIMIT)).await?);
        // These checks make the most calls, so they come last. All partitions share their time.
        let until = stop_at.min(Instant::now() + PREFLIGHT_LIMIT);
        for partition in partitions(&relay.store).await?.iter().filter(|one| one.closed_at.is_none()) {
            checks.extend(files::examine(&*relay.forge, partition, until).await);
            checks.extend(deploy_files::examine(relay, partition, until).await?);
        }
        if let Some(groups) = gitea_groups {
            checks.extend(rules::open_groups(&relay.store, &groups).await?);
        }
    }
    // Failed checks first, then those that could not be made, then warnings.
    checks.sort_by_key(|check| (!check.is_wrong(), check.ok, check.problem.is_none()));
    Ok(OpsAnswer::done(&DoctorAnswer { doctor: Findings::of(checks) }))
}

/// An outage is a fault. A row of failures before it is only a warning, because bad requests can be its cause.
fn failing_pipeline(partition: &Partition, failed: Option<&FailedPipelines>) -> Option<Check> {
    let key = &partition.key;
    let name = format!("pipeline.{key}");
    let series = failed.filter(|failed| failed.is_series());
    let series = series.map(|failed| format!("{} pipelines have failed since {}, and none has passed", failed.count, failed.since));

    let Some(outage) = &partition.outage else {
        return Some(Check::warning(name, series?, "read the last failed pipeline; if no request is its cause, repair the pipeline"));
    };
    let problem = match series {
        Some(series) => format!("{series}; {}", outage.reason),
        None => format!("since {}, {}", outage.since.to_rfc3339(), outage.reason),
    };
    let todo = format!(
        "repair the pipeline; when no batch runs, Muster tries a request within 15 minutes, or after `muster round --partition {key}`"
    );
    Some(Check::failed(name, problem, todo))
}

/// A log may contain `problem`, but not `todo`. So the name is in `todo`.
fn forgetting(names: &[String]) -> Check {
    if names.is_empty() {
        return Check::passed("forget.ended");
    }
    let shown = FORGOTTEN_MAX as usize;
    let more = if names.len() > shown { " and more" } else { "" };
    Check::unseen(
        "forget.ended",
        "`muster forget` is running or was interrupted, and grants for its person get 503 until it ends",
        format!("if it is not running, run `muster forget` again for {}{more}", names[..names.len().min(shown)].join(", ")),
    )
}

async fn queues(relay: &Relay) -> Vec<Check> {
    let todo = "check the queue's attributes, the variable with its address, and the function's permission sqs:GetQueueAttributes";
    let Ok(queues) = tokio::time::timeout(QUEUE_LIMIT, relay.outbound.queues()).await else {
        return vec![Check::failed("queue.events", format!("SQS did not answer within {} s", QUEUE_LIMIT.as_secs()), todo)];
    };
    let mut checks = Vec::new();
    for (name, queue) in queues {
        let check = format!("queue.{name}");
        match queue.dead_letters {
            Some(count @ 1..) if queue.problems.is_empty() => checks.push(Check::warning(
                check,
                format!("a reader could not process some messages; the dead-letter queue has {count}"),
                format!("see docs/RUNBOOK.md#{name}-dead-letters"),
            )),
            _ => checks.extend(Check::all(&check, queue.problems, todo)),
        }
    }
    checks
}

fn unasked(partition: &Partition) -> Check {
    Check::unseen(
        format!("forge.{}", partition.key),
        "the time limit passed before the forge was asked",
        "run `muster doctor` again when the forge answers faster",
    )
}

async fn preflight(forge: &dyn Forge, partition: &Partition, is_strict: &mut bool) -> Vec<Check> {
    let name = format!("forge.{}", partition.key);
    let settings = &partition.settings;
    // The project is found by its path, so that a renamed or replaced project is noticed.
    let project = ProjectRef { id: None, ..ProjectRef::of(settings) };
    let todo = "correct the setting on the forge, or correct the project and the branch with `muster partition set`";
    let prefix = branch_prefix(&partition.key);
    let asked = async { Ok::<_, ForgeError>((forge.preflight(&project).await?, forge.branch_in_the_way(&project, &prefix).await)) };
    match tokio::time::timeout(PREFLIGHT_LIMIT, asked).await {
        Err(_) => vec![Check::failed(name, format!("the forge did not answer within {} s", PREFLIGHT_LIMIT.as_secs()), ASK_AGAIN)],
        Ok(Err(error @ ForgeError::Unauthorized { .. })) => vec![Check::failed(name, error.to_string(), REPLACE_TOKEN)],
        Ok(Err(error)) if error.is_transient() => vec![Check::failed(name, error.to_string(), ASK_AGAIN)],
        Ok(Err(error)) => vec![Check::failed(name, error.to_string(), todo)],
        Ok(Ok((found, in_the_way))) => {
            *is_strict |= found.must_be_up_to_date;
            let mut problems = [found.refusals, found.problems].concat();
            if let Some(id) = settings.project_id.filter(|id| *id != found.project_id) {
                problems.push(format!(
                    "the project {} has the id {} on the forge, but the partition was set up for the id {id}",
                    settings.project, found.project_id
                ));
            }
            let warnings = found.warnings.into_iter().map(|risk| Check::warning(&name, risk, "look at this setting on the forge"));
            let mut checks = Check::all(&name, problems, todo);
            if let Some(cause) = in_the_way {
                checks.retain(Check::is_wrong);
                checks.push(Check::failed(&name, cause.to_string(), "rename that branch on the forge; Muster then goes on by itself"));
            }
            checks.into_iter().chain(warnings).collect()
        }
    }
}
