//! Actions on partitions: create, change, list.

use std::time::{Duration, Instant};

use api::ops::orders;
use api::ops::partitions::{Advice, PartitionList};
use model::access_layout::Listing;
use model::freeze::FreezeWish;
use model::ids::{PartitionKey, branch_prefix};
use model::input_error::InputError;
use model::settings::apply_checks::{never_used, unreliable};
use model::settings::limits::{Limits, LimitsWish};
use model::settings::{PartitionWish, Settings};
use pipeline::forge::{Forge, ForgeError, Preflight, ProjectRef};
use pipeline::relay::Relay;
use pipeline::service_layouts::ServiceLayouts;
use serde_json::{Map, Value, json};
use shared::read::partitions::{Partition, partition, partitions, with_removed};
use shared::read::siblings;
use shared::transactions::command::CommandOutcome;
use shared::transactions::operate::set_partition::{PartitionRefusal, SetPartition, moves};

use crate::access::clashes;
use crate::answer::{Answered, OpsAnswer};
use crate::event::{Event, unknown_field, valid, wrong};
use crate::settings::split::{DOES_NOT_PAY, NOT_TESTED_TOGETHER};
use crate::settings::{renamed, rules};

/// Added to the answer that creates the partition `default`.
const NEW_TARGETS: &str = "a grant for an unknown target creates the target in this partition, even if its name is a typing error; \
                           the setting STRICT_TARGETS=true refuses such a grant";

/// Time for all calls of one preflight together: a hanging forge must not use up the time of the order itself.
const PREFLIGHT_LIMIT: Duration = Duration::from_secs(20);

pub async fn set(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::SetPartition>()?;
    let key = valid("partition", PartitionKey::parse(order.partition.as_str()))?;
    let mut wish = wish_from(order)?;
    // Omitted fields stay unchanged, so the given ones can only be checked together with the stored ones.
    let current = partition(&relay.store, &key).await?;
    wish.read_location = current.as_ref().map(|now| now.settings.location());
    let settings = wish.checked_over(current.as_ref().map(|now| &now.settings))?;
    let now = json!(current.as_ref().map(|now| now.to_json()));
    let mut warnings = Vec::new();
    let mut is_strict = false;
    if !settings.closed {
        match preflight(&*relay.forge, &key, &settings).await {
            Ok(found) => {
                wish.project_id = Some(found.project_id);
                warnings = [found.problems, found.warnings].concat();
                is_strict = found.must_be_up_to_date;
            }
            Err(Unchecked::NoAnswer(why)) => warnings.push(format!(
                "the project could not be checked: {why}. The partition is set up, but it is unknown whether {} can merge its \
                 batches; run `muster partition set {key}` again later",
                relay.forge.words().name
            )),
            Err(Unchecked::Refused(reason)) => return Ok(OpsAnswer::refused(reason, now)),
        }
    }
    let takes_new_targets = current.is_none() && key == PartitionKey::default_partition() && !settings.closed;
    let settings = Settings { project_id: wish.project_id, ..settings };
    let sets_freeze = wish.freeze.windows.as_ref().is_some_and(|windows| !windows.is_empty());
    let mut moved = Vec::new();
    if let Some(now) = &current
        && renamed::is_renamed(&*relay.forge, &now.settings, &settings).await
    {
        wish.renamed_from = Some(now.settings.target_branch.clone());
        moved = renamed::move_others(relay, &key, &wish, &command).await?;
    }
    let was_removed = current.is_none() && with_removed(&relay.store).await?.iter().any(|one| one.key == key);
    let transaction = SetPartition { partition: key.clone(), wish, command };
    let outcome = relay.store.run(&transaction).await?;
    if matches!(outcome, CommandOutcome::Done { .. }) && current.as_ref().is_some_and(|now| moves(&now.settings, &settings)) {
        let all = [&moved[..], std::slice::from_ref(&key)].concat();
        for partition in &all {
            warnings.extend(rules::read_on_new_branch(relay, partition).await?);
        }
        if transaction.wish.renamed_from.is_some() {
            renamed::unblock_refused(relay, &all, &transaction.command, stop_at).await?;
        }
    }
    let is_created = matches!(outcome, CommandOutcome::Done { .. }) && current.is_none();
    if is_created && (was_removed || rules::are_awaited(&relay.store, &key).await?) {
        warnings.extend(rules::read_on_new_branch(&relay.until(stop_at), &key).await?);
    }
    if transaction.wish.project.is_some() && matches!(outcome, CommandOutcome::Done { .. } | CommandOutcome::Already { .. }) {
        warnings.extend(renamed::share_name(relay, &settings, &transaction.command).await?);
    }
    // A backup from before the first round also needs the head from which a later check begins.
    if matches!(outcome, CommandOutcome::Done { .. }) && settings.project_id.is_some() {
        let project = pipeline::forge::ProjectRef::of(&settings);
        if let Err(error) = pipeline::branch::stored_head(&relay.until(stop_at), &project).await {
            pipeline::branch::tell_unread(&project, &error);
        }
    }
    // A dry run has stored neither these settings nor the moves.
    let mut others = partitions(&relay.store).await?;
    others.retain(|one| one.key != key);
    let (others, elsewhere): (Vec<Partition>, Vec<Partition>) =
        others.into_iter().partition(|one| moved.contains(&one.key) || siblings::have_one_branch(&one.settings, &settings));
    let mut clashes = Vec::new();
    let may_clash = settings.project_id.is_some() && current.as_ref().is_none_or(|now| has_other_targets(&now.settings, &settings));
    if may_clash && !elsewhere.is_empty() && !settings.closed && !matches!(outcome, CommandOutcome::Refused(_) | CommandOutcome::Preempted)
    {
        let found = Box::pin(clashes::of_settings(relay, &key, &settings, &elsewhere, stop_at)).await?;
        warnings.extend(found.warnings);
        clashes = found.clashes;
    }
    let has_new_folders = current.as_ref().is_none_or(|now| now.settings.allowed_prefixes != settings.allowed_prefixes);
    let has_folders_to_read = matches!(outcome, CommandOutcome::Done { .. }) && has_new_folders && !transaction.command.dry_run;
    if has_folders_to_read && ServiceLayouts::read(&relay.store).await?.of(key.as_str()).is_some() {
        // Deploys then shows the declared services of the new folders at once. Otherwise the next sweep reads them.
        let project = pipeline::forge::ProjectRef::of(&settings);
        if let Err(error) = pipeline::branch::follow(&relay.until(stop_at), &project).await {
            pipeline::branch::tell_unread(&project, &error);
        }
    }
    let is_shared = !others.is_empty();
    if sets_freeze {
        warnings.extend(not_frozen(&settings, &others));
    }
    if transaction.wish.apply_checks.is_some() {
        warnings.extend(never_used(&settings.apply_checks, &settings.allowed_prefixes));
        warnings.extend(unreliable(&settings.apply_checks));
    }
    if is_shared && is_strict {
        warnings.push(DOES_NOT_PAY.to_owned());
    }
    let answer = OpsAnswer::from_outcome(outcome, |refusal| match refusal {
        PartitionRefusal::Invalid(problems) => OpsAnswer::malformed(problems.into_iter().map(InputError::general).collect()),
        PartitionRefusal::UnfitSetting(error) => OpsAnswer::malformed(vec![error]),
        PartitionRefusal::Sibling(_) | PartitionRefusal::BatchActive { .. } | PartitionRefusal::StillInUse(_) => {
            OpsAnswer::refused(refusal, now)
        }
    });
    let follows = moved.iter().map(|other| format!("the branch was renamed, so the partition {other} moves too"));
    let usual = takes_new_targets.then_some(NEW_TARGETS).into_iter().chain((is_shared && current.is_none()).then_some(NOT_TESTED_TOGETHER));
    let notes: Vec<String> = follows.chain(usual.map(str::to_owned)).collect();
    Ok(answer.and(&Advice { warnings, notes, clashes }))
}

/// Whether the new settings can find other targets on the branch than the present ones.
fn has_other_targets(now: &Settings, new: &Settings) -> bool {
    now.closed || moves(now, new) || now.access_layout() != new.access_layout() || now.allowed_prefixes != new.allowed_prefixes
}

/// Names the open partitions among `others` that lack a freeze window of these settings.
fn not_frozen(settings: &Settings, others: &[Partition]) -> Option<String> {
    let has_windows = |other: &Settings| {
        let own = other.freeze.listed();
        other.freeze.time_zone == settings.freeze.time_zone && settings.freeze.listed().iter().all(|window| own.contains(window))
    };
    let running = others.iter().filter(|one| !one.settings.closed && !has_windows(&one.settings));
    let names = running.map(|one| one.key.as_str()).collect::<Vec<_>>().join(", ");
    (!names.is_empty()).then(|| format!("this freeze does not stop the other partitions of the branch: {names}. Give each its own freeze"))
}

fn wish_from(order: orders::SetPartition) -> Answered<PartitionWish> {
    Ok(PartitionWish {
        project: order.project,
        target_branch: order.target_branch,
        path_template: order.path_template,
        entry_template: listing("entry_template", order.entry_template, Listing::of_entry_template)?,
        places: listing("places", order.places, Listing::of_places)?,
        allowed_prefixes: order.allowed_prefixes,
        message_template: order.message_template.map(Option::unwrap_or_default),
        required_checks: order.required_checks,
        labels: order.labels,
        reviewers: order.reviewers,
        generated_paths: order.generated_paths,
        apply_checks: order.apply_checks,
        no_access: order.no_access,
        secret_values: order.secret_values,
        plain_values: order.plain_values,
        freeze: FreezeWish { windows: order.freeze_windows, time_zone: order.freeze_time_zone },
        limits: limits(&order.settings)?,
        project_id: None,
        renamed_from: None,
        read_location: None,
        moved_files: Vec::new(),
        closed: order.closed,
        require_rules: order.require_rules,
    })
}

fn limits(settings: &Map<String, Value>) -> Answered<LimitsWish> {
    let mut limits = LimitsWish::default();
    for (name, value) in settings {
        if !Limits::NAMES.contains(&name.as_str()) {
            return Err(unknown_field(name));
        }
        if !value.is_null() {
            limits.set(name, value.as_u64().ok_or_else(|| wrong(name, format!("{name} must be a whole number from 0 on")))?);
        }
    }
    Ok(limits)
}

/// `null` removes the setting.
fn listing(field: &str, value: Option<Value>, parse: fn(Value) -> Result<Listing, Vec<String>>) -> Answered<Option<Option<Listing>>> {
    match value {
        None => Ok(None),
        Some(Value::Null) => Ok(Some(None)),
        Some(value) => Ok(Some(Some(parse(value).map_err(|problems| InputError::each(field, problems))?))),
    }
}

/// Why a project has not passed its preflight.
enum Unchecked {
    /// The partition is stored without its project's number.
    NoAnswer(String),
    Refused(String),
}

async fn preflight(forge: &dyn Forge, key: &PartitionKey, settings: &Settings) -> Result<Preflight, Unchecked> {
    let template = settings.message_template.as_deref().unwrap_or_default().to_lowercase();
    if let Some(mark) = forge.features().skip_marks.iter().find(|mark| template.contains(**mark)) {
        return Err(Unchecked::Refused(format!("message_template contains {mark}, so no pipeline would check a batch")));
    }
    // The project is found by its path, so that the number belongs to the named project.
    let project = ProjectRef { id: None, ..ProjectRef::of(settings) };
    let asked = async {
        let mut found = forge.preflight(&project).await?;
        found.problems.extend(forge.branch_in_the_way(&project, &branch_prefix(key)).await.map(|cause| cause.to_string()));
        Ok::<_, ForgeError>(found)
    };
    match tokio::time::timeout(PREFLIGHT_LIMIT, asked).await {
        Ok(Ok(found)) if found.refusals.is_empty() => Ok(found),
        Ok(Ok(found)) => Err(Unchecked::Refused(found.refusals.join(" "))),
        Ok(Err(error @ ForgeError::NotFound { .. })) => {
            let asked = format!("Muster asked {} at {} (FORGE and FORGE_URL)", forge.words().name, forge.place());
            Err(Unchecked::Refused(format!("{error}, and that the user of Muster's token is a member of the project. {asked}")))
        }
        Ok(Err(error)) => Err(Unchecked::NoAnswer(error.to_string())),
        Err(_) => Err(Unchecked::NoAnswer(format!("the forge did not answer within {} s", PREFLIGHT_LIMIT.as_secs()))),
    }
}

pub async fn list(relay: &Relay, event: Event) -> Answered {
    event.read::<orders::ListPartitions>()?;
    let forge_url = relay.forge.place().trim_end_matches('/').to_owned();
    let all = with_removed(&relay.store).await?;
    let views = |is_removed: bool| all.iter().filter(|one| one.is_removed == is_removed).map(Partition::view).collect();
    Ok(OpsAnswer::done(&PartitionList { partitions: views(false), removed: views(true), forge_url }))
}
