//! The action `plan_deploy`: finds the edits that give a service a version in one environment. It sends nothing.

use std::collections::BTreeSet;

use api::named_deploys::{PlanDeploy, PlannedDeploy, WHICH_IMAGE};
use api::values::NoValue;
use deploys::promotion::given::{Deploy, Given, NewVersion, Planned, Unplanned, table_of};
use model::ids::{Principal, RequestKey, TargetKey};
use model::request::FileEdit;
use model::rules::Identity;
use pipeline::forge::ProjectRef;
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::read::values::rollbacks;

use super::get::refused;
use super::plan_promotion::reach::Reach;
use super::plan_promotion::{ATTEMPTS, other_layout, read_files, read_reach, unclear, unread, with_files};
use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid};

/// `caller` is `None` for an operator.
pub async fn run(relay: &Relay, event: Event, caller: Option<&Identity>) -> Answered {
    let sender = caller.map_or_else(|| event.actor(), |caller| Some(caller.principal.clone()));
    let asked: PlanDeploy = event.read()?;
    let key = valid("idempotency_key", asked.idempotency_key.as_deref().map(RequestKey::parse).transpose())?;
    let target = valid("target_key", TargetKey::parse(asked.target_key.as_str()))?;
    let version = valid("version", NewVersion::parse(&asked.version))?;
    let given = Given { service: &asked.service, environment: &asked.environment, image: asked.image.as_deref(), version };

    let store = &relay.store;
    let own = read_reach(store, caller, &target).await?;
    // A job may usually read only the file that it changes, but the shared files decide where the version goes.
    let mut all = read_reach(store, None, &target).await?;
    let may_read = |path: &str| own.partition_of(path).is_some();
    let project = ProjectRef::of(&all.home.settings);

    let mut recorded = all.recorded(store).await?;
    let mut table = table_of(recorded.known);
    if Deploy::find(&table, given, &may_read).is_err() {
        // Any unread file may have a new service.
        pipeline::branch::follow(relay, &project).await.map_err(unread)?;
        all.read_keys(store).await?;
        recorded = all.recorded(store).await?;
        table = table_of(recorded.known);
    }
    let problem = recorded.layout_problem;
    let deploy = Deploy::find(&table, given, &may_read).map_err(|why| refusal(why, given, problem.as_deref()))?;

    let mut paths = deploy.paths();
    // The newest commits can change the layout, and with it the files of the service.
    for _ in 0..ATTEMPTS {
        match Box::pin(plan_at_head(relay, &mut all, &own, given, &deploy, &paths)).await? {
            Attempt::Planned(mut planned) => {
                if let (Some(sender), Some(key)) = (&sender, &key) {
                    repeat_first_run(relay, sender, key, &mut planned.edits).await?;
                }
                return Ok(OpsAnswer::done(&planned));
            }
            Attempt::NeedsFiles(more) => paths.extend(more),
            Attempt::HasOtherLayout => {}
        }
    }
    Ok(other_layout())
}

/// The first run may have added a key that the file has now. A second run must still send the same request.
async fn repeat_first_run(relay: &Relay, sender: &Principal, key: &RequestKey, planned: &mut [FileEdit]) -> Answered<()> {
    let Some(sent) = rollbacks::sent(&relay.store, sender, key).await? else { return Ok(()) };
    for file in planned {
        if let Some(first) = sent.edits().iter().find(|first| first.path == file.path && edits::collide(&first.edit, &file.edit)) {
            file.edit.create = first.edit.create;
        }
    }
    Ok(())
}

enum Attempt {
    Planned(PlannedDeploy),
    NeedsFiles(BTreeSet<String>),
    /// The head does not have the stored layout file.
    HasOtherLayout,
}

/// `stored` is the service as the database had it.
async fn plan_at_head(
    relay: &Relay,
    all: &mut Reach<'_>,
    own: &Reach<'_>,
    given: Given<'_>,
    stored: &Deploy<'_>,
    paths: &BTreeSet<String>,
) -> Answered<Attempt> {
    let project = ProjectRef::of(&all.home.settings);
    let managed: BTreeSet<String> = paths.iter().filter(|path| all.owner_of(path).is_some()).cloned().collect();
    let is_new_file = |path: &str| stored.would_have(path) && own.owner_of(path).is_some();
    let commit = pipeline::branch::follow_history_with(relay, &project, &managed, &is_new_file).await.map_err(unread)?;
    all.read_again(&relay.store).await?;
    let recorded = all.recorded(&relay.store).await?;

    let read = read_files(project.at(&*relay.forge, &commit), &managed).await.map_err(|error| unread(error.into()))?;
    if read.layout_blob_id != recorded.layout_blob_id {
        return Ok(Attempt::HasOtherLayout);
    }

    let problem = recorded.layout_problem;
    let attempt = with_files(all, own, recorded.known, paths, &read.texts, |known, files| {
        let table = table_of(known);
        let may_read = |path: &str| own.partition_of(path).is_some();
        let deploy = Deploy::find(&table, given, &may_read)?;
        if !deploy.paths().is_subset(paths) {
            return Ok(Attempt::NeedsFiles(deploy.paths()));
        }
        let Planned { edits, notes } = deploy.plan(files)?;
        let warning = problem.iter().map(|problem| format!("Warning: {problem}"));
        Ok(Attempt::Planned(PlannedDeploy { commit, edits, notes: warning.chain(notes).collect() }))
    });
    attempt.map_err(|why| refusal(why, given, problem.as_deref()))
}

fn refusal(why: Unplanned, Given { service, environment, image, .. }: Given<'_>, layout_problem: Option<&str>) -> Halt {
    Halt::Refused(match why {
        Unplanned::Name(name) => return unclear(&name, layout_problem),
        Unplanned::Image(names) => {
            let what = match (image, &names[..]) {
                (Some(_), _) => "that name does not select one of the images of",
                (None, [_]) => "Muster knows only the image of a part of",
                (None, _) => "there are several images in",
            };
            let why = format!("{what} {service}: {}", names.join(", "));
            OpsAnswer::refused(why, Value::Null).with("code", json!(WHICH_IMAGE)).with("candidates", json!(names))
        }
        Unplanned::Absent => {
            refused(NoValue::NotFound, format!("Muster knows no version of {service} in {environment}; add one by a commit"))
        }
        Unplanned::Forbidden => {
            refused(NoValue::Forbidden, format!("no rule lets you change the file with the version of {service} in {environment}"))
        }
        Unplanned::Refused(why) => OpsAnswer::refused(format!("{service}: {why}"), Value::Null),
    })
}
