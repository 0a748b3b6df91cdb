//! The action `plan_promotion`: makes the changes that copy versions from one environment to another. It sends nothing.

mod charts;
mod doubts;
pub(super) mod reach;

use std::collections::{BTreeMap, BTreeSet};

use api::promotions::State;
use api::promotions::{PlanPromotion, PlannedRequest, PromotedService, Promotion};
use api::values::NoValue;
use deploys::doubts::Layers;
use deploys::file::{File, Files};
use deploys::promotion::{self, Copied, Direction, Plan, Planner, Selection, Service};
use deploys::services::UnclearName;
use deploys::table::{Known, Table};
use edits::TextMistake;
use edits::images::KeyKind;
use model::decide::values::order::{Mark, Stage};
use model::files::Kind;
use model::ids::{OperationId, TargetKey};
use model::input_error::InputError;
use model::moment::Moment;
use model::paths::{SERVICES_FILE, is_generated};
use model::request::{PromotionPart, subject, text_mistake};
use model::rules::Identity;
use pipeline::contents::{Text, at_paths, texts};
use pipeline::forge::{At, ForgeResult, ProjectRef};
use pipeline::relay::{EffectError, Relay};
use pipeline::service_layouts::{self, LayoutFile};
use serde_json::{Value, json};
use shared::read::marks;
use shared::store::Store;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid, wrong};
use crate::values::get::refused;
use doubts::{Allowed, Doubts};
use reach::{Reach, Recorded};

/// Reads of the head for one plan.
pub(super) const ATTEMPTS: usize = 3;
const NO_SERVICE: &str = "Muster knows no service that you may read; `muster adopt` records those of the branch";

/// What the caller asks for.
struct Order {
    target: TargetKey,
    from: String,
    to: String,
    /// Empty: all.
    services: Vec<String>,
    allowed: Allowed,
    anchors: bool,
    anyway: bool,
}

impl Order {
    fn of(target: TargetKey, asked: PlanPromotion) -> Answered<Self> {
        let PlanPromotion { from, to, services, all, unapplied, rolled_back, other_image, anchors, anyway, .. } = asked;
        for (field, environment) in [("from", &from), ("to", &to)] {
            if environment.is_empty() {
                return Err(InputError::missing(field, format!("{field} is missing")).into());
            }
        }
        if from == to {
            return Err(wrong("to", "from and to name the same environment"));
        }
        if all != services.is_empty() {
            return Err(InputError::general("send either services or all").into());
        }
        Ok(Self { target, from, to, services, allowed: Allowed { unapplied, rolled_back, other_image }, anchors, anyway })
    }

    fn direction(&self) -> Direction<'_> {
        Direction { from: &self.from, to: &self.to }
    }

    fn selection(&self) -> Selection<'_> {
        if self.services.is_empty() { Selection::All } else { Selection::Named(&self.services) }
    }
}

/// `caller` is `None` for an operator. An order that names only the target records the new services of the branch, and plans nothing.
pub async fn run(relay: &Relay, event: Event, caller: Option<&Identity>) -> Answered {
    let asked: PlanPromotion = event.read()?;
    let target = valid("target_key", TargetKey::parse(asked.target_key.as_str()))?;
    if asked.from.is_empty() && asked.to.is_empty() && asked.services.is_empty() && !asked.all {
        let reach = read_reach(&relay.store, caller, &target).await?;
        let head = pipeline::branch::follow(relay, &ProjectRef::of(&reach.home.settings)).await.map_err(unread)?;
        return Ok(OpsAnswer::done(&json!({ "commit": head })));
    }

    let order = Order::of(target, asked)?;
    let mut reach = read_reach(&relay.store, caller, &order.target).await?;
    let mut wanted = find_files(relay, &order, &mut reach).await?;
    // The newest commits can change the layout, and with it the files of a service.
    for _ in 0..ATTEMPTS {
        match Box::pin(plan_at_head(relay, &order, &mut reach, &wanted)).await? {
            Attempt::Planned(promotion) => return Ok(OpsAnswer::done(&promotion)),
            Attempt::NeedsFiles(more) => wanted.paths.extend(more),
            Attempt::HasOtherLayout => {}
        }
    }
    Ok(other_layout())
}

pub(super) fn other_layout() -> OpsAnswer {
    refused(NoValue::Unavailable, format!("Muster has not read the present {SERVICES_FILE}. Try again. If this stays, run `muster adopt`"))
}

enum Attempt {
    Planned(Promotion),
    NeedsFiles(BTreeSet<String>),
    /// The head does not have the stored layout file.
    HasOtherLayout,
}

/// The files of the selected services, as far as the database knows them.
struct Wanted {
    paths: BTreeSet<String>,
    services: BTreeSet<String>,
    /// It tells which other files would belong to them.
    table: Table,
}

impl Wanted {
    fn of(order: &Order, known: Known) -> Result<Self, UnclearName> {
        let table = Table::new(known);
        let services = promotion::select(&table, order.selection(), order.direction())?;
        Ok(Self { paths: paths_of(&services), services: services.into_keys().collect(), table })
    }
}

async fn find_files(relay: &Relay, order: &Order, reach: &mut Reach<'_>) -> Answered<Wanted> {
    let store = &relay.store;
    if !order.services.is_empty()
        && let Ok(wanted) = Wanted::of(order, reach.recorded(store).await?.known)
    {
        return Ok(wanted);
    }

    // Any unread file may have a new service.
    pipeline::branch::follow(relay, &ProjectRef::of(&reach.home.settings)).await.map_err(unread)?;
    reach.read_keys(store).await?;
    let recorded = reach.recorded(store).await?;
    let problem = recorded.layout_problem.clone();
    if reach.is_empty() {
        return Err(Halt::Refused(refused(NoValue::NotFound, problem.as_deref().unwrap_or(NO_SERVICE))));
    }
    Wanted::of(order, recorded.known).map_err(|name| unclear(&name, problem.as_deref()))
}

fn paths_of(services: &BTreeMap<String, Service>) -> BTreeSet<String> {
    services.values().flat_map(Service::paths).collect()
}

async fn plan_at_head(relay: &Relay, order: &Order, reach: &mut Reach<'_>, wanted: &Wanted) -> Answered<Attempt> {
    let store = &relay.store;
    let paths = &wanted.paths;
    let project = ProjectRef::of(&reach.home.settings);
    let readable: BTreeSet<String> = paths.iter().filter(|path| reach.partition_of(path).is_some()).cloned().collect();
    // Before the head, because a rollback can merge between both reads.
    let mut marks = marks::of_paths(store, &readable.iter().map(String::as_str).collect()).await?;
    // An unread commit may have rolled a version back, or may have given a service another file.
    let is_new_file =
        |path: &str| wanted.table.is_file_of(path, |service| wanted.services.contains(service)) && reach.partition_of(path).is_some();
    let head = pipeline::branch::follow_history_with(relay, &project, &readable, &is_new_file).await.map_err(unread)?;
    reach.read_again(store).await?;
    let Recorded { known, present, layout_blob_id, layout_problem } = reach.recorded(store).await?;

    let read = read_files(project.at(&*relay.forge, &head), &readable).await.map_err(|error| unread(error.into()))?;
    if read.layout_blob_id != layout_blob_id {
        return Ok(Attempt::HasOtherLayout);
    }

    marks.retain(|mark| reach.partition_of(&mark.path).is_some_and(|owner| owner.key == mark.partition_key));
    marks.sort_by_key(|mark| mark.created_at);
    let open: Vec<&Mark> = marks.iter().filter(|mark| matches!(mark.stage(), Stage::Proposed | Stage::Waiting | Stage::InBatch)).collect();
    let planned = plans(order, reach, known, paths, &read.texts, &open).map_err(|name| unclear(&name, layout_problem.as_deref()))?;
    let (mut plans, table) = match planned {
        Planned::Plans(plans, table) => (plans, table),
        Planned::NeedsFiles(more) => return Ok(Attempt::NeedsFiles(more)),
    };

    let at = project.at(&*relay.forge, &head);
    Box::pin(charts::add_doubts(at, reach, &read.texts, table, &mut plans)).await.map_err(|error| unread(error.into()))?;

    let holds: Vec<&Mark> = marks.iter().filter(|mark| mark.is_hold_in_force(&marks)).collect();
    let mut unmerged_holds: Vec<&Mark> = open.iter().copied().filter(|mark| mark.holds).collect();
    unmerged_holds.extend(holds.iter().copied().filter(|mark| mark.is_failed_hold()));
    let mut doubts = Doubts {
        store,
        reach: &*reach,
        present: &present,
        unmerged_holds: &unmerged_holds,
        holds: &holds,
        direction: order.direction(),
        allowed: order.allowed,
        histories: BTreeMap::new(),
    };
    let key = OperationId::new().to_string();
    let since = present.iter().map(|change| change.merged_at).max().unwrap_or(Moment::EPOCH);
    let mut services = Vec::new();
    for (service, mut plan) in plans {
        let is_only_elsewhere = plan.state == State::Missing && plan.presence == [false; 2];
        if is_only_elsewhere && order.services.is_empty() {
            continue;
        }
        doubts.raise(&mut plan).await?;
        if !order.anyway {
            plan.stop_for_doubts();
        }
        let sources = plan.values.iter().flat_map(promotion::in_source).collect();
        let part = PromotionPart { key: key.clone(), service, from: order.from.clone(), to: order.to.clone(), since, sources };
        services.push(answer(part, plan, order.anyway, &order.target));
    }
    Ok(Attempt::Planned(Promotion { from: order.from.clone(), to: order.to.clone(), commit: head, services, layout_problem }))
}

/// A caller who may read nothing causes no call of the forge.
pub(super) async fn read_reach<'c>(store: &Store, caller: Option<&'c Identity>, target: &TargetKey) -> Answered<Reach<'c>> {
    let why = match Reach::of(store, caller, target).await? {
        Some(reach) if reach.may_read_something() => return Ok(reach),
        Some(_) => NO_SERVICE.to_owned(),
        None => format!("there is no target {target}"),
    };
    Err(Halt::Refused(refused(NoValue::NotFound, why)))
}

pub(super) fn unread(error: EffectError) -> Halt {
    match error {
        EffectError::Forge(error) => Halt::Refused(refused(NoValue::Unavailable, error)),
        EffectError::Store(error) => error.into(),
    }
}

/// A broken layout file may be the reason for which the name is unknown.
pub(super) fn unclear(name: &UnclearName, layout_problem: Option<&str>) -> Halt {
    let code = if name.is_ambiguous { json!("ambiguous") } else { json!(NoValue::NotFound) };
    let why = [Some(name.in_words().as_str()), layout_problem].into_iter().flatten().collect::<Vec<_>>().join(". ");
    Halt::Refused(OpsAnswer::refused(why, Value::Null).with("code", code).with("candidates", json!(name.candidates)))
}

pub(super) struct Read {
    /// Of the paths that exist.
    pub texts: BTreeMap<String, Text>,
    pub layout_blob_id: Option<String>,
}

pub(super) async fn read_files(at: At<'_>, paths: &BTreeSet<String>) -> ForgeResult<Read> {
    let mut found = at_paths(at, &Vec::from_iter(paths.iter().map(String::as_str).chain(service_layouts::PATHS))).await?;
    let layout_blob_id = LayoutFile::take(&mut found).map(|file| file.blob_id);

    let mut read = BTreeMap::new();
    let mut ids = Vec::new();
    for (path, file) in found {
        match file.kind {
            Kind::File => ids.push((path, file.blob_id)),
            Kind::Link => {
                let why = format!(
                    "it is a symbolic link, so other services may read it too; declare its target as one service in {SERVICES_FILE}"
                );
                read.insert(path, Err(why));
            }
            Kind::Folder | Kind::Submodule => {}
        }
    }
    let texts = texts(at, &ids).await?;
    read.extend(ids.into_iter().map(|(path, _)| path).zip(texts));
    Ok(Read { texts: read, layout_blob_id })
}

enum Planned {
    Plans(Vec<(String, Plan)>, Box<Table>),
    NeedsFiles(BTreeSet<String>),
}

fn plans(
    order: &Order,
    reach: &Reach<'_>,
    known: Known,
    paths: &BTreeSet<String>,
    read: &BTreeMap<String, Text>,
    open: &[&Mark],
) -> Result<Planned, UnclearName> {
    with_files(reach, reach, known, paths, read, |known, files| {
        let table = Table::new(known);
        let services = promotion::select(&table, order.selection(), order.direction())?;
        let needed = paths_of(&services);
        if !needed.is_subset(paths) {
            return Ok(Planned::NeedsFiles(needed));
        }
        let mut plans = Planner::new(&table, files, order.direction(), open, order.anchors).plans(services);
        let layers = Layers::new(&table, files);
        for (_, plan) in &mut plans {
            plan.doubts.extend(layers.doubts(&plan.edits, &|path| reach.partition_of(path).is_some()));
        }
        Ok(Planned::Plans(plans, Box::new(table)))
    })
}

/// Calls `plan` with these files, and with what is known after their reading. `reach` says which files count, and `caller` which values may be shown.
pub(super) fn with_files<T>(
    reach: &Reach<'_>,
    caller: &Reach<'_>,
    mut known: Known,
    paths: &BTreeSet<String>,
    read: &BTreeMap<String, Text>,
    plan: impl FnOnce(Known, &Files<'_>) -> T,
) -> T {
    let layouts: BTreeMap<_, _> = reach.partitions.iter().map(|partition| (&partition.key, partition.settings.access_layout())).collect();
    let places: BTreeMap<_, _> = layouts.iter().map(|(key, layout)| (*key, layout.places())).collect();

    let mut files = Files::new();
    for path in paths {
        let file = match (reach.partition_of(path), read.get(path)) {
            (None, _) if reach.owner_of(path).is_some() => Err("you may not read one of its files".to_owned()),
            (None, _) => Err(format!("{path} lies outside the folders of Muster")),
            (Some(_), None) => continue,
            (Some(_), Some(Err(why))) => Err(format!("{path}: {why}")),
            (Some(partition), Some(Ok(text))) => {
                let format = known.layout.as_ref().and_then(|layout| layout.format_of(path));
                let mut file = File::new(path, text, &places[&partition.key], &partition.settings.secrets, format);
                file.is_generated = is_generated(path, &partition.settings.generated_paths);
                file.audience = caller.audience(partition, path);
                Ok(file)
            }
        };
        files.insert(path, file);
    }
    // A file that the caller may not read may not exist, so it gives no service a part.
    known.read(&paths.iter().filter(|path| reach.partition_of(path).is_some()).cloned().collect(), &files);

    plan(known, &files)
}

fn answer(part: PromotionPart, plan: Plan, anyway: bool, target: &TargetKey) -> PromotedService {
    let mut change = json!({ "edits": plan.edits, "promotion": part });
    if anyway {
        change["anyway"] = json!(true);
    }
    // The values come from the files of the source. But an empty tag names a version only beside a digest.
    let has_digest =
        plan.edits.iter().any(|file| KeyKind::of_place(&file.edit.at) == KeyKind::Digest && text_mistake(&file.edit).is_none());
    for (position, file) in plan.edits.iter().enumerate() {
        if text_mistake(&file.edit).is_some_and(|mistake| mistake != TextMistake::Empty || has_digest) {
            change["edits"][position]["insist"] = json!(true);
        }
    }
    if !plan.expects.is_empty() {
        change["expects"] = json!(plan.expects);
    }
    let request = (plan.state == State::Ready).then(|| PlannedRequest {
        subject_id: subject::shortened(&subject::of_edits(&plan.edits)),
        target_key: target.to_string(),
        change: serde_json::to_string(&edits::AsWritten(&change)).unwrap_or_default(),
    });
    PromotedService {
        service: part.service,
        state: plan.state.into(),
        reason: plan.reason,
        notes: Vec::from_iter(plan.notes),
        left_behind: plan.doubts.iter().filter(|doubt| doubt.is_difference()).count(),
        doubts: plan.doubts,
        values: plan.values.iter().map(Copied::shown).collect(),
        request,
    }
}
