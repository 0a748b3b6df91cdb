//! The dry run: compares the rows with the accesses and the open requests that the caller can see. It only reads.

use std::collections::{BTreeMap, BTreeSet};

use edits::folded;
use shared::answers::accesses::Access;
use shared::moment::Moment;
use shared::state::AccessStatus;

use super::rows::{Action, Outcome, Row};
use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::lists;
use crate::screen::Screen;

/// For more targets than this, one list of all accesses needs fewer calls.
const TARGETS_MAX: usize = 50;
const PROGRESS_EVERY: usize = 500;

pub async fn all(client: &Client, rows: &mut [Row], screen: &Screen) -> Result<(), Failure> {
    let rows: Vec<&mut Row> = rows.iter_mut().filter(|row| row.result == Outcome::NotSent).collect();
    let targets: BTreeSet<Option<String>> = rows.iter().map(|row| Some(row.target_key.clone())).collect();
    let mut accesses = BTreeMap::new();
    let mut open = BTreeMap::new();
    for target in if targets.len() > TARGETS_MAX { BTreeSet::from([None]) } else { targets } {
        let found = lists::accesses(client, &[("target", target)], usize::MAX).await?;
        accesses.extend(found.into_iter().map(|one| (key(&one.subject_id, &one.target_key), one)));
    }
    for status in ["IN_BATCH", "WAITING"] {
        let found = lists::requests(client, &[("status", Some(status.into()))], usize::MAX).await?;
        open.extend(found.into_iter().map(|one| (key(&one.subject_id, &one.target_key), one.typed)));
    }
    let count = rows.len();
    for (at, row) in rows.into_iter().enumerate() {
        if at > 0 && at % PROGRESS_EVERY == 0 {
            screen.progress(&format!("{at} of {count} rows are compared"));
        }
        let is_grant = row.action == Some(Action::Grant);
        match (open.get(&row.access()), accesses.get(&row.access())) {
            (Some(request), _) if request.action == row.body.action => {
                row.result = Outcome::UnderWay;
                row.operation_id = Some(request.operation_id.clone());
            }
            (Some(request), _) => {
                row.ends(
                    Outcome::WouldRequest,
                    format!("Muster may refuse it: request {} has not ended", screen.id(&request.operation_id)),
                );
            }
            (None, Some(access)) if is_grant && is_as_wanted(row, access) => row.result = Outcome::Unchanged,
            (None, Some(_)) if is_grant => row.ends(Outcome::WouldRequest, "it changes an existing access"),
            (None, Some(_)) => row.result = Outcome::WouldRequest,
            (None, None) if is_grant => row.result = Outcome::WouldRequest,
            (None, None) if row.follows_grant || was_requested(client, row).await? => row.result = Outcome::Unchanged,
            (None, None) => row.ends(Outcome::Failed, "Muster shows you no such access, so there is nothing to revoke: check both names"),
        }
    }
    Ok(())
}

/// As [`Row::access`].
fn key(subject: &str, target: &str) -> (String, String) {
    (folded(subject), folded(target))
}

/// A grant without attributes or without an end keeps those of the access.
fn is_as_wanted(row: &Row, access: &Access) -> bool {
    let end = |text: Option<&str>| text.and_then(|text| Moment::parse(text).ok()).map(Moment::unix_s);
    access.status == AccessStatus::Active.name()
        && (row.attributes.is_empty() || access.attributes.as_ref() == Some(&row.attributes))
        && (row.expires_at.is_none() || end(row.expires_at.as_deref()) == end(access.expires_at.as_deref()))
}

async fn was_requested(client: &Client, row: &Row) -> Result<bool, Failure> {
    let filters = [("subject", Some(row.subject_id.clone())), ("target", Some(row.target_key.clone()))];
    Ok(!lists::requests(client, &filters, 1).await?.is_empty())
}
