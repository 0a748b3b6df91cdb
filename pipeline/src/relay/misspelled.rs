//! Names the file that a rejected change probably meant. With `create`, a misspelled path would give a merge that deploys nothing.

use edits::{Advice, Cause, Refusal};
use model::decide::claim::misspelled::MissingName;
use model::decide::claim::render::{Expelled, Members};
use model::files::BaseFiles;
use model::ids::PartitionKey;
use model::paths::{file_name, is_allowed};
use shared::StoreError;
use shared::read::rules::{clearances, rule_set_of};
use shared::store::Store;

use super::draft::DraftScope;
use crate::contents::file_ids;
use crate::forge::{At, Depth, ForgeResult};

/// Most rejections of a round that get a search. Each search costs a listing and a look-up on the forge.
const SEARCHES_MAX: usize = 4;

struct Hint<'e> {
    rejected: &'e mut Expelled,
    refusal: Refusal,
    meant: String,
}

/// Calls the forge only for the changes that are rejected because their file does not exist.
pub(super) async fn add_meant_files(
    store: &Store,
    scope: &DraftScope<'_>,
    head: At<'_>,
    base: &BaseFiles,
    members: &Members,
    expelled: &mut [Expelled],
) {
    let mut searches = 0;
    let mut hints = Vec::new();
    for rejected in expelled {
        let Some(refusal) = missing_file(members, base, rejected) else { continue };
        if searches == SEARCHES_MAX {
            break;
        }
        searches += 1;

        // The rejection is right without the hint, so a failed call must not stop the round.
        if let Ok(Some(meant)) = meant_file(head, scope.allowed_prefixes, base, &refusal.file).await {
            hints.push(Hint { rejected, refusal, meant });
        }
    }

    for Hint { rejected, refusal, meant } in allowed_hints(store, scope.partition, hints).await.unwrap_or_default() {
        let cause = format!("the file does not exist. Did you mean {meant}? Correct the path; {} only for a new file", Advice::Create);
        rejected.reason = Refusal { cause: Cause::Mistake(cause), ..refusal }.to_string();
    }
}

/// With rules, the sender learns only the name of a file that the rule of its request allows.
async fn allowed_hints<'e>(store: &Store, partition: &PartitionKey, mut hints: Vec<Hint<'e>>) -> Result<Vec<Hint<'e>>, StoreError> {
    if hints.is_empty() {
        return Ok(hints);
    }
    let Some(set) = rule_set_of(store, partition).await? else { return Ok(hints) };

    let operations: Vec<_> = hints.iter().map(|hint| &hint.rejected.operation).collect();
    let cleared = clearances(store, &operations).await?;
    hints.retain(|hint| {
        let clearance = cleared.iter().find(|(operation, _)| *operation == hint.rejected.operation);
        let rule = clearance.and_then(|(_, clearance)| set.rules.named(&clearance.rule));
        rule.is_some_and(|rule| rule.has_path(&hint.meant))
    });
    Ok(hints)
}

/// The refusal of the first file that the change needs and the branch lacks. `None` for an access, because its caller may not have chosen
/// the path.
fn missing_file(members: &Members, base: &BaseFiles, rejected: &Expelled) -> Option<Refusal> {
    let (_, change) = members.iter().find(|(operation, change)| *operation == rejected.operation && change.sets_values())?;
    if rejected.code != "edit_refused" {
        return None;
    }

    let absent = change.all_edits_by_path().into_iter().filter(|(path, _)| !base.contains_key(*path));
    let mut refusals = absent.filter_map(|(path, edits)| edits::apply(path, None, &[edits]).outcomes.pop()?.err());
    refusals.find(|refusal| refusal.cause == Cause::NoFile)
}

async fn meant_file(head: At<'_>, allowed: &[String], base: &BaseFiles, path: &str) -> ForgeResult<Option<String>> {
    let Some(missing) = MissingName::of(path, |start| base.contains_key(start)) else { return Ok(None) };
    let entries = head.forge.list_folder(head.project, head.commit, missing.folder(), Depth::Calls(1)).await?;
    let names: Vec<String> = entries.iter().map(|entry| file_name(&entry.path).to_owned()).collect();

    let Some(meant) = missing.corrected(&names) else { return Ok(None) };
    if !is_allowed(&meant, allowed) {
        return Ok(None);
    }
    let paths = [meant];
    Ok(file_ids(head, &paths).await?.into_keys().next())
}
