//! `split_partition`: moves folders into a new partition on the same branch.

use api::ops::orders;
use api::ops::partitions::Advice;
use model::ids::{InvalidId, PartitionKey};
use model::input_error::InputError;
use model::paths::check_path;
use pipeline::forge::{Kind, PathQuery, ProjectRef};
use pipeline::relay::Relay;
use serde_json::Value;
use shared::read::partitions::{partition, unknown_partition};
use shared::transactions::operate::set_partition::SplitPartition;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid, wrong};

pub const DOES_NOT_PAY: &str = "the branch merges only what is up to date, so several partitions on it do not pay: each merge makes the \
                                other partitions start their batches again, and they take turns";

pub const NOT_TESTED_TOGETHER: &str = "batches of different partitions are not tested together; keep files that depend on each other in \
                                       one partition. If the branch must be up to date for a merge, several partitions are no faster than one";

pub async fn split(relay: &Relay, event: Event) -> Answered {
    let (command, orders::SplitPartition { partition: name, folders: typed, from }) = event.signed()?;
    let key = valid("partition", PartitionKey::parse(name))?;
    let from = from.map(|name| PartitionKey::parse(name).map_err(|why| InvalidId { what: "from", ..why }));
    let from = valid("from", from.transpose())?.unwrap_or_else(PartitionKey::default_partition);
    if typed.is_empty() {
        return Err(InputError::missing("folders", "folders is missing; name one, such as apps/production/").into());
    }
    let bare = |folder: &String| {
        folder.trim().trim_start_matches("./").trim_end_matches("/**").trim_end_matches("/*").trim_matches('/').to_owned()
    };
    let queries: Vec<PathQuery> = typed.iter().map(|folder| PathQuery { path: bare(folder), hash: false }).collect();
    for query in &queries {
        check_path(&query.path).map_err(|why| wrong("folders", format!("folders: {why}")))?;
    }
    let source = partition(&relay.store, &from).await?.ok_or_else(|| Halt::refused(unknown_partition(&from)))?;
    let forge = &relay.forge;
    let project = ProjectRef::of(&source.settings);
    let asked = async { forge.existing_paths(&project, &forge.target_head(&project).await?, &queries).await };
    let found = asked.await.map_err(|error| Halt::refused(format!("the folders could not be looked up; try again: {error}")))?;
    let is_strict = forge.preflight(&project).await.is_ok_and(|found| found.must_be_up_to_date);
    let mut folders = Vec::new();
    let mut warnings = Vec::from_iter(is_strict.then(|| DOES_NOT_PAY.to_owned()));
    for PathQuery { path, .. } in &queries {
        let kind = found.get(path).map(|found| found.kind);
        // A folder that exists can have such a name, for example `[id]`.
        if kind.is_none() && path.contains(['*', '?', '[', '{']) {
            return Err(Halt::refused(format!("{path:?} is a pattern, but a partition has only plain folders and files; name each one")));
        }
        if kind.is_none() {
            warnings.push(format!("{} has no file in {path}/ yet; check its spelling", project.target_branch));
        }
        folders.push(if kind == Some(Kind::File) { path.clone() } else { format!("{path}/") });
    }
    let outcome = relay.store.run(&SplitPartition { partition: key, from, folders, command }).await?;
    let answer = OpsAnswer::from_outcome(outcome, |why| OpsAnswer::refused(why, Value::Null));
    Ok(answer.and(&Advice { warnings, notes: vec![NOT_TESTED_TOGETHER.to_owned()], clashes: Vec::new() }))
}
