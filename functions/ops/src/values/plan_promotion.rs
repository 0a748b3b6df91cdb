//! The action `plan_promotion`: makes the changes that copy versions from one environment to another. It sends nothing.

mod reach;

use std::collections::{BTreeMap, BTreeSet};

use api::promotions::{PlannedRequest, PromotedService, Promotion};
use api::values::NoValue;
use model::decide::order::{ChangedPlace, Mark, Stage};
use model::decide::values::changed::Landed;
use model::decide::values::promotion::{self, Copied, Direction, File, Files, Pair, Plan, Selection, State};
use model::decide::values::services::UnclearName;
use model::ids::TargetKey;
use model::input_error::InputError;
use model::request::{FileEdit, subject};
use model::rules::Identity;
use model::settings::apply_checks::checks_of;
use pipeline::contents::{Text, file_ids, texts};
use pipeline::forge::{At, ForgeResult, ProjectRef};
use pipeline::relay::{EffectError, Relay};
use serde_json::{Value, json};
use shared::StoreError;
use shared::read::marks;
use shared::store::Store;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::fields::Fields;
use crate::values::get::refused;
use reach::Reach;

const NO_SERVICE: &str = "Muster knows no service that you may read; `muster adopt` records those of the branch";

/// What the caller asks for.
struct Order {
    target: TargetKey,
    from: String,
    to: String,
    /// Empty: all.
    services: Vec<String>,
    allows_unapplied: bool,
    allows_rolled_back: bool,
}

impl Order {
    fn of(mut fields: Fields) -> Answered<Self> {
        let target = fields.needed_id("target_key", TargetKey::parse);
        let from = fields.needed_id("from", Ok);
        let to = fields.needed_id("to", Ok);
        if from.is_some() && from == to {
            fields.wrong("to", "from and to name the same environment");
        }

        let services = fields.texts("services").unwrap_or_default();
        if fields.flag("all").unwrap_or(false) != services.is_empty() {
            fields.all_wrong([InputError::general("send either services or all")]);
        }

        let allows_unapplied = fields.flag("unapplied").unwrap_or(false);
        let allows_rolled_back = fields.flag("rolled_back").unwrap_or(false);
        let (target, (from, to)) = fields.checked(target.zip(from.zip(to)))?;
        Ok(Self { target, from, to, services, allows_unapplied, allows_rolled_back })
    }

    fn direction(&self) -> Direction<'_> {
        Direction { from: &self.from, to: &self.to }
    }

    fn selection(&self) -> Selection<'_> {
        if self.services.is_empty() { Selection::All } else { Selection::Named(&self.services) }
    }
}

/// `caller` is `None` for an operator. An order that names only the target records the new services of the branch, and plans nothing.
pub async fn run(relay: &Relay, mut fields: Fields, caller: Option<&Identity>) -> Answered {
    if !["from", "to", "services", "all"].iter().any(|name| fields.has(name)) {
        let target = fields.needed_id("target_key", TargetKey::parse);
        let target = fields.checked(target)?;
        let reach = read_reach(&relay.store, caller, &target).await?;
        let head = pipeline::branch::follow(relay, &ProjectRef::of(&reach.home.settings)).await.map_err(unread)?;
        return Ok(OpsAnswer::done(&json!({ "commit": head })));
    }

    let order = Order::of(fields)?;
    let store = &relay.store;
    let mut reach = read_reach(store, caller, &order.target).await?;
    let project = ProjectRef::of(&reach.home.settings);
    let mut present = reach.present(store).await?;
    if order.services.is_empty() || promotion::select(&present, order.selection(), order.direction()).is_err() {
        // Any unread file may have a new service.
        pipeline::branch::follow(relay, &project).await.map_err(unread)?;
        reach.read_keys(store).await?;
        present = reach.present(store).await?;
    }
    if reach.is_empty() {
        return Ok(refused(NoValue::NotFound, NO_SERVICE));
    }
    let services = promotion::select(&present, order.selection(), order.direction()).map_err(unclear)?;

    let paths: BTreeSet<&str> = services.values().flatten().flat_map(|Pair { from, to }| [from.path.as_str(), to.path.as_str()]).collect();
    let readable: Vec<&str> = paths.iter().copied().filter(|path| reach.partition_of(path).is_some()).collect();
    // Before the head, because a rollback can merge between both reads.
    let marks = marks::of_paths(store, &readable.iter().copied().collect()).await?;
    // An unread commit may have rolled a version back.
    let own: BTreeSet<String> = readable.iter().map(|path| (*path).to_owned()).collect();
    let head = pipeline::branch::follow_history(relay, &project, &own).await.map_err(unread)?;
    reach.read_files_again(store, &paths).await?;
    let read = match read_files(project.at(&*relay.forge, &head), &readable).await {
        Ok(read) => read,
        Err(error) => return Ok(refused(NoValue::Unavailable, error)),
    };

    let mut answers = Vec::new();
    for (service, mut plan) in plans(&order, &reach, &services, &paths, &read) {
        let is_only_elsewhere = plan.state == State::Missing && !plan.has_source;
        if is_only_elsewhere && order.services.is_empty() {
            continue;
        }
        refuse_during_rollback(&reach, &marks, &mut plan);
        raise_doubts(store, &order, &reach, &present, &mut plan).await?;
        answers.push(answer(service, plan, &order.target));
    }
    Ok(OpsAnswer::done(&Promotion { from: order.from, to: order.to, commit: head, services: answers }))
}

/// A caller who may read nothing causes no call of the forge.
async fn read_reach<'c>(store: &Store, caller: Option<&'c Identity>, target: &TargetKey) -> Answered<Reach<'c>> {
    let why = match Reach::of(store, caller, target).await? {
        Some(reach) if reach.may_read_something() => return Ok(reach),
        Some(_) => NO_SERVICE.to_owned(),
        None => format!("there is no target {target}"),
    };
    Err(Halt::Refused(refused(NoValue::NotFound, why)))
}

fn unread(error: EffectError) -> Halt {
    match error {
        EffectError::Forge(error) => Halt::Refused(refused(NoValue::Unavailable, error)),
        EffectError::Store(error) => error.into(),
    }
}

fn unclear(name: UnclearName) -> Halt {
    let code = if name.is_ambiguous { json!("ambiguous") } else { json!(NoValue::NotFound) };
    Halt::Refused(OpsAnswer::refused(name.in_words(), Value::Null).with("code", code).with("candidates", json!(name.candidates)))
}

/// The texts of those paths that are files.
async fn read_files(at: At<'_>, paths: &[&str]) -> ForgeResult<BTreeMap<String, Text>> {
    let ids = Vec::from_iter(file_ids(at, paths).await?);
    let texts = texts(at, &ids).await?;
    Ok(ids.into_iter().map(|(path, _)| path).zip(texts).collect())
}

fn plans(
    order: &Order,
    reach: &Reach<'_>,
    services: &BTreeMap<String, Vec<Pair>>,
    paths: &BTreeSet<&str>,
    read: &BTreeMap<String, Text>,
) -> Vec<(String, Plan)> {
    let layouts: BTreeMap<_, _> = reach.partitions.iter().map(|partition| (&partition.key, partition.settings.layout())).collect();
    let places: BTreeMap<_, _> = layouts.iter().map(|(key, layout)| (*key, layout.places())).collect();

    let mut files = Files::new();
    for &path in paths {
        let file = match (reach.partition_of(path), read.get(path)) {
            (None, _) => Err(format!("you may not read {path}, or it lies outside the folders of Muster")),
            (Some(_), None) => continue,
            (Some(_), Some(Err(why))) => Err(format!("{path}: {why}")),
            (Some(partition), Some(Ok(text))) => Ok(File { text, layout: &places[&partition.key], patterns: &partition.settings.secrets }),
        };
        files.insert(path, file);
    }
    services.iter().map(|(service, pairs)| (service.clone(), promotion::plan(pairs, &files, order.direction()))).collect()
}

/// Until a rollback of the source has merged, its file still has the bad version.
fn refuse_during_rollback(reach: &Reach<'_>, marks: &[Mark], plan: &mut Plan) {
    if plan.state != State::Ready {
        return;
    }

    let replaces = |mark: &Mark, source: &FileEdit| {
        let is_in_file = mark.path == source.path && reach.partition_of(&source.path).is_some_and(|owner| owner.key == mark.partition_key);
        is_in_file && mark.each_place().any(|place| place.touches(ChangedPlace(Some(&source.edit))))
    };
    let mut open = marks.iter().filter(|mark| mark.holds && matches!(mark.stage(), Stage::Proposed | Stage::Waiting | Stage::InBatch));
    let Some(hold) = open.find(|mark| plan.values.iter().any(|copied| replaces(mark, &copied.pair.from))) else { return };

    let state = if hold.stage() == Stage::Proposed { "waits for an approval" } else { "has not merged yet" };
    plan.reason = Some(format!("a rollback or a hold of {} {state}; wait for its result, and promote again", hold.path));
    plan.state = State::Refused;
}

/// A doubt stops the service. If the caller has allowed it, it becomes a note.
async fn raise_doubts(store: &Store, order: &Order, reach: &Reach<'_>, present: &[Landed], plan: &mut Plan) -> Result<(), StoreError> {
    let mut rolled_back = None;
    let mut unapplied = None;
    for copied in &plan.values {
        if copied.stays() {
            continue;
        }
        let Pair { from, to } = &copied.pair;
        if rolled_back.is_none() {
            rolled_back = promotion::rolled_back(copied, &reach.history(store, &to.path, present).await?, order.direction());
        }
        let has_check = reach.partition_of(&from.path).is_some_and(|own| !checks_of(&own.settings.apply_checks, &from.path).is_empty());
        if has_check && unapplied.is_none() {
            unapplied = promotion::unapplied(copied, &reach.history(store, &from.path, present).await?, order.direction());
        }
    }

    let doubts = [(rolled_back, State::RolledBack, order.allows_rolled_back), (unapplied, State::Unapplied, order.allows_unapplied)];
    for (doubt, state, is_allowed) in doubts {
        let Some(doubt) = doubt else { continue };
        if is_allowed || plan.state != State::Ready {
            plan.notes.insert(format!("{doubt}."));
        } else {
            plan.state = state;
            plan.reason = Some(doubt);
        }
    }
    Ok(())
}

fn answer(service: String, plan: Plan, target: &TargetKey) -> PromotedService {
    let edits: Vec<FileEdit> = plan.values.iter().map(Copied::edit).collect();
    let request = (plan.state == State::Ready).then(|| PlannedRequest {
        subject_id: subject::shortened(&subject::of_edits(&edits)),
        target_key: target.to_string(),
        change: serde_json::to_string(&edits::AsWritten(&json!({ "edits": edits }))).unwrap_or_default(),
    });
    let values = plan.values.iter().map(Copied::shown).collect();
    PromotedService { service, state: plan.state.into(), reason: plan.reason, notes: Vec::from_iter(plan.notes), values, request }
}
