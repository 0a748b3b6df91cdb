//! Finds the unconfirmed edit by hand that later grants have left in an entry.
//!
//! A grant keeps the attributes that it does not name, and a temporary grant brings the earlier ones back. It approves neither.

use model::ids::{OperationId, SubjectId, TargetKey};
use model::request::{GrantChange, is_same_attribute};
use model::state::HandChange;
use places::Attributes;
use serde_json::json;

use super::attributes_of;
use super::grants::{self, Grant};
use crate::error::StoreError;
use crate::read::access::recorded::{AccessRow, Recorded};
use crate::read::view::from_optional_json;
use crate::sql::sql;
use crate::store::Store;

const READ_CONTENTS: &str = sql!(
    "/* kept_edits.read_contents */ SELECT asked.operation_id, content.content, grant_role.role \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = asked.operation_id \
    LEFT JOIN grant_role FORCE INDEX (PRIMARY) ON grant_role.operation_id = asked.operation_id"
);

/// What a grant has given.
struct Given {
    attributes: Attributes,
    is_temporary: bool,
}

/// `grants`: those of one access, the oldest first. `None` also if the last one stands for an edit itself.
pub(super) async fn find<'g>(
    store: &Store,
    subject: &SubjectId,
    target: &TargetKey,
    grants: &'g [Grant],
) -> Result<Option<&'g Grant>, StoreError> {
    // A move writes nothing, but its confirmation covers the edits before it.
    let newest = grants.iter().rposition(|one| one.is_confirmed || one.edit.is_some_and(|kind| kind != HandChange::Moved.code()));
    let Some(since @ [edit, .., last]) = newest.map(|at| &grants[at..]) else { return Ok(None) };
    if edit.is_confirmed || last.edit.is_some() {
        return Ok(None);
    }
    let asked: Vec<&OperationId> = since.iter().map(|one| &one.operation_id).collect();
    let rows: Vec<(OperationId, Option<String>, Option<String>)> = store.rows(READ_CONTENTS, (json!(asked).to_string(),)).await?;
    let mut given = Vec::new();
    for grant in since {
        let Some((_, content, role)) = rows.iter().find(|row| row.0 == grant.operation_id).cloned() else { continue };
        let change = from_optional_json::<GrantChange>("kept_edits", content.clone())?;
        // After the purge, each grant with an end may have been temporary.
        let is_temporary = change.map_or(grant.expires_at.is_some(), |change| change.is_temporary);
        given.push(Given { attributes: attributes_of(subject, target, content, role)?.unwrap_or_default(), is_temporary });
    }
    Ok((!is_replaced(&given)).then_some(edit))
}

/// Whether nothing of the first state is left. The purge keeps only roles, so each other attribute may be from that state.
fn is_replaced(given: &[Given]) -> bool {
    let [edit, .., present] = given else { return false };
    let written = edit.attributes.get("role");
    let has_other_role =
        |one: &Given| one.attributes.get("role").is_some_and(|role| written.is_none_or(|old| !is_same_attribute(old, role)));
    present.attributes.keys().all(|name| name == "role") && given.iter().any(|one| !one.is_temporary && has_other_role(one))
}

fn changing_grant(row: &AccessRow) -> Option<OperationId> {
    if row.in_force && row.is_change && !row.is_adopted { row.granted_by.clone() } else { None }
}

/// Such an edit counts as a change, because the later grant has approved that the person has an entry.
pub(crate) async fn add_to(store: &Store, accesses: &mut [Recorded]) -> Result<(), StoreError> {
    let listed = accesses.iter().filter_map(|one| changing_grant(&one.row)).collect();
    let all = grants::read(store, listed).await?;
    for Recorded { row, .. } in accesses {
        let Some(last) = changing_grant(row) else { continue };
        let grants = grants::up_to(&all, &last);
        if let Some(edit) = find(store, &row.subject_id, &row.target_key, &grants).await?
            && let Some(mark) = edit.mark()
        {
            row.written = Some(HandChange::Changed);
            row.written_by = Some(edit.operation_id.clone());
            row.commit_sha = Some(mark.commit);
            row.author = mark.author;
        }
    }
    Ok(())
}
