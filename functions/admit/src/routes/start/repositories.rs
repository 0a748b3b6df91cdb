//! `GET /repositories`: what a command needs to find the repository that its user means.

use adapters::Request;
use api::repositories::{Repositories, RepositoryPart, TargetHome};
use model::access_layout::NO_ACCESSES;
use model::decide::admit::route::first_home;
use model::ids::TargetKey;
use model::no_target::{NO_TARGET, no_target_in};
use shared::StoreError;
use shared::read::admit::offers;
use shared::read::partitions::{Partition, with_removed};
use shared::read::siblings::have_one_branch;
use shared::store::Store;

use crate::AdmitState;
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

pub(crate) async fn list(state: &AdmitState, request: &Request) -> Answered {
    let mut query = Query::of(request, &["target"]);
    let target = query.optional("target", |text| TargetKey::parse(text).map_err(|why| why.to_string()));
    query.end()?;
    answer::ok(&read(state, target).await.map_err(problems::store)?)
}

async fn read(state: &AdmitState, target: Option<TargetKey>) -> Result<Repositories, StoreError> {
    let store = &state.store;
    let all = with_removed(store).await?;
    let default = home(store, &TargetKey::parse(NO_TARGET)?).await?.partition;
    let part = |one: &Partition| {
        let settings = &one.settings;
        let siblings: Vec<&Partition> = all.iter().filter(|other| have_one_branch(&other.settings, settings)).collect();
        let is_default = siblings.len() == all.len() || siblings.iter().any(|other| other.key.as_str() == default);
        // A later split must not change the target, because numbers and idempotency keys depend on it.
        let first = siblings.iter().min_by_key(|other| other.position.number).map_or(&one.key, |first| &first.key);
        RepositoryPart {
            partition: one.key.to_string(),
            repository: settings.project.clone(),
            former_names: one.former_projects.clone(),
            is_removed: one.is_removed,
            branch: settings.target_branch.clone(),
            folders: if settings.closed { Vec::new() } else { settings.allowed_prefixes.clone() },
            has_accesses: settings.listing.is_some() || settings.path_template != NO_ACCESSES,
            target_key: Some(if is_default { NO_TARGET.to_owned() } else { no_target_in(first) }),
        }
    };
    let mut answer = Repositories { partitions: all.iter().map(part).collect(), forge_url: state.forge_url.clone(), target: None };
    if let Some(target) = target {
        answer.target = Some(home(store, &target).await?);
    }
    Ok(answer)
}

async fn home(store: &Store, target: &TargetKey) -> Result<TargetHome, StoreError> {
    let stored = offers::stored(store, target).await?;
    let is_new = stored.is_none();
    let key = stored.map_or_else(|| first_home(target), |stored| stored.partition_key);
    Ok(TargetHome { partition: key.to_string(), is_new })
}
