//! The changes of requests, each with the facts about its access that a round needs.

use std::collections::{BTreeMap, BTreeSet};

use edits::{Action as Edited, Edit, collide};
use model::decide::claim::render::Members;
use model::decide::values::Kept;
use model::ids::{BatchId, OperationId, PartitionKey, Principal, SubjectId};
use model::request::ChangedPlace;
use model::request::{Change, FileEdit, GrantChange, Purpose, RevokeChange, Touched, Undoing, place_of, undo};
use model::rows::FromRow;
use model::state::Action;
use places::Access;
use serde_json::json;

use crate::error::StoreError;
use crate::read::claim::waiting::touched_of;
use crate::read::persons::{AskedNames, persons};
use crate::sql::sql;
use crate::store::Store;

/// Contents read by one statement: at most this many requests of at most 256 KiB.
const CONTENT_CHUNK: usize = 50;

/// Each request with its content. A revoke, and a grant that is still changing its access, also have the grant of that access.
///
/// Muster has closed a batch with the code `conflict` because of a commit of others, and has seen that it was not merged.
const READ_CONTENTS: &str = sql!(
    "/* changes.read_contents */ \
    SELECT request.operation_id, content.content, request.partition_key, request.subject_id, request.target_key, request.action, \
        request.requested_by, request.is_offboard, granted.operation_id AS granted_by, granted_content.content AS granted, \
        COALESCE(granted.status = {OperationStatus::Merged}, 0) AS is_granted, target.closed_at IS NOT NULL AS is_target_closed, \
        request.action = {Action::Grant} AND 0 < (SELECT COUNT(*) FROM merge_batch_member earlier FORCE INDEX (idx_operation) \
            STRAIGHT_JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = earlier.batch_id \
            WHERE earlier.operation_id = request.operation_id AND earlier.outcome IS NOT NULL \
                AND (batch.late_merged_at IS NOT NULL OR NOT batch.code <=> 'conflict')) AS may_have_landed \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = asked.operation_id \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    LEFT JOIN binding FORCE INDEX (PRIMARY) \
        ON binding.subject_id = request.subject_id AND binding.target_key = request.target_key \
        AND (request.action = {Action::Revoke} OR request.changes = 1 AND binding.operation_id = request.operation_id) \
    LEFT JOIN target FORCE INDEX (PRIMARY) ON target.target_key = binding.target_key \
    LEFT JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = binding.granted_by_operation_id \
    LEFT JOIN operation_content granted_content FORCE INDEX (PRIMARY) ON granted_content.operation_id = granted.operation_id"
);

/// The merged grants of these persons' accesses in force.
const READ_GRANTS_IN_FORCE: &str = sql!(
    "/* changes.read_grants_in_force */ SELECT binding.subject_id, binding.target_key, \
        IF(binding.status = {AccessStatus::Revoking}, binding.operation_id, NULL) AS revoked_by, granted.partition_key, content.content \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id \
    STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = binding.granted_by_operation_id \
    STRAIGHT_JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = granted.operation_id \
    WHERE binding.status IN ({AccessStatus::Active}, {AccessStatus::Revoking}, {AccessStatus::Failed}) \
        AND granted.status = {OperationStatus::Merged}"
);

/// An entry by hand of this name that is newer than a grant. The sweep's own revoke only closes the record, so it finds none.
const FIND_LATER_ENTRY: &str = "/* changes.find_later_entry */ \
    SELECT 1 FROM binding FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN hand_edit edit FORCE INDEX (PRIMARY) ON edit.operation_id = binding.granted_by_operation_id \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = request.target_key \
    WHERE binding.subject_id = ? AND binding.granted_by_operation_id > ? \
        AND request.operation_id = ? AND request.requested_by <> 'muster:expiry' AND target.closed_at IS NULL LIMIT 1";

/// Those pairs of an expiry and a name in which the name has an access of its own to the same target that has not expired. An entry that
/// Muster has found after the settlement of the expiring grant is none: it may be the same entry with a new name.
const LIST_LASTING_NAMES: &str = sql!(
    "/* changes.list_lasting_names */ SELECT request.operation_id, spelling.folded \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', name {FOLDED_NAME} PATH '$.name')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    STRAIGHT_JOIN binding expired FORCE INDEX (PRIMARY) ON expired.subject_id = request.subject_id AND expired.target_key = request.target_key \
    STRAIGHT_JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = {Spelling::Subject} AND spelling.folded = asked.name \
    STRAIGHT_JOIN binding other FORCE INDEX (PRIMARY) ON other.subject_id = spelling.spelled AND other.target_key = request.target_key \
    STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = other.granted_by_operation_id \
    WHERE request.requested_by = 'muster:expiry' AND other.status = {AccessStatus::Active} \
        AND (other.expires_at IS NULL OR other.expires_at > CURRENT_TIMESTAMP(6)) \
        AND (NOT granted.code <=> 'adopted' OR granted.created_at <= (SELECT COALESCE(expiring.settled_at, expiring.created_at) \
            FROM operation expiring FORCE INDEX (PRIMARY) WHERE expiring.operation_id = expired.granted_by_operation_id))"
);

const READ_RENDERED_VALUES: &str = "/* changes.read_rendered_values */ \
    SELECT operation_id, path, place, COALESCE(old_value, 'null') AS old_value, COALESCE(new_value, 'null') AS new_value \
    FROM value_change FORCE INDEX (PRIMARY) WHERE batch_id = ? AND commit_sha IS NULL";

const READ_ASKED_PLACES: &str = "/* changes.read_asked_places */ \
    SELECT path, places FROM request_path WHERE operation_id = ? AND path NOT LIKE '.git/%'";

#[derive(FromRow)]
struct Row {
    operation_id: OperationId,
    content: String,
    partition_key: PartitionKey,
    subject_id: String,
    target_key: String,
    action: Action,
    requested_by: String,
    is_offboard: bool,
    granted_by: Option<OperationId>,
    granted: Option<String>,
    is_granted: bool,
    is_target_closed: bool,
    may_have_landed: bool,
}

/// The changes of these requests, in their order. Requests with a purged content are left out.
pub async fn changes(store: &Store, operations: &[&OperationId]) -> Result<Members, StoreError> {
    let mut all = Vec::with_capacity(operations.len());
    for chunk in operations.chunks(CONTENT_CHUNK) {
        let rows = store.rows::<Row>(READ_CONTENTS, (json!(chunk).to_string(),)).await?;
        let mut read = BTreeMap::new();
        let mut sharing = Vec::new();
        for row in rows {
            let (change, may_share) = with_purpose(&row)?;
            read.insert(row.operation_id.clone(), change);
            sharing.extend(may_share.then_some(row));
        }
        keep_shared_entries(store, &sharing, operations, &mut read).await?;
        all.extend(chunk.iter().filter_map(|operation| read.remove_entry(*operation)));
    }
    Ok(all)
}

/// Gives each grant the names that its person has now. They never change what the grant writes, so its batch may be rendered.
pub async fn add_names_to_grants(store: &Store, members: &mut Members) -> Result<(), StoreError> {
    let mut purposes: Vec<(&OperationId, &mut Purpose)> = Vec::new();
    for (operation, change) in members {
        if let Change::Grant(grant) = change {
            purposes.extend(grant.purpose.as_mut().map(|purpose| (&*operation, purpose)));
        }
    }
    add_names(store, &mut purposes).await
}

async fn add_names(store: &Store, purposes: &mut [(&OperationId, &mut Purpose)]) -> Result<(), StoreError> {
    let names = AskedNames::of(purposes.iter().map(|(_, purpose)| purpose.access.subject.as_str()));
    let persons = persons(store, &names).await?;
    for (_, purpose) in purposes {
        purpose.other_names = persons.other_names(&SubjectId::parse(purpose.access.subject.as_str())?);
    }
    Ok(())
}

/// Gives each revoke the names that its person has now. An expiry takes only what its grant gave, so it leaves a name with a lasting
/// access. Only for members that are not rendered yet.
pub async fn add_names_to_revokes(store: &Store, members: &mut Members) -> Result<(), StoreError> {
    let mut purposes: Vec<(&OperationId, &mut Purpose)> = Vec::new();
    for (operation, change) in members {
        if let Change::Revoke(revoke) = change {
            purposes.extend(revoke.purpose.as_mut().map(|purpose| (&*operation, purpose)));
        }
    }
    add_names(store, &mut purposes).await?;

    let mut linked = Vec::new();
    for (operation, purpose) in &purposes {
        for name in &purpose.other_names {
            linked.push(json!({ "id": operation, "name": name.folded() }));
        }
    }
    if linked.is_empty() {
        return Ok(());
    }

    let lasting: Vec<(OperationId, String)> = store.rows(LIST_LASTING_NAMES, (json!(linked).to_string(),)).await?;
    for (operation, purpose) in purposes {
        purpose.other_names.retain(|name| !lasting.contains(&(operation.clone(), name.folded())));
    }
    Ok(())
}

/// A revoke of an unmerged grant needs no file, unless the person has got an entry by hand since: it may have moved with that file.
/// Only for members that are not rendered yet.
pub async fn require_files_of_later_entries(store: &Store, members: &mut Members) -> Result<(), StoreError> {
    for (operation, change) in members {
        let Change::Revoke(RevokeChange { behind: Some(grant), undoing: Some(undoing), purpose: Some(purpose), .. }) = change else {
            continue;
        };
        let names: Vec<String> = purpose.under_all_names().map(|access| access.subject).collect();
        for name in names {
            if !undoing.needs_file {
                undoing.needs_file = store.first::<i64>(FIND_LATER_ENTRY, (name, &*grant, &*operation)).await?.is_some();
            }
        }
    }
    Ok(())
}

/// The places that a request has asked for, and that its round has taken out of its change, in words.
pub async fn skipped(store: &Store, operation: &OperationId, change: &Change) -> Result<Vec<String>, StoreError> {
    let mut skipped = Vec::new();
    for (path, places) in store.rows(READ_ASKED_PLACES, (operation,)).await? {
        let Touched { path, places } = touched_of(operation, path, places)?;
        let Some(places) = places else {
            skipped.extend(change.files().iter().all(|file| file.path != path).then_some(path));
            continue;
        };
        let is_left = |place: &&Edit| {
            change.edits().iter().any(|file| file.path == path && place_of(file.edit.clone()) == place_of((*place).clone()))
        };
        skipped.extend(places.iter().filter(|place| !is_left(place)).map(|place| ChangedPlace(Some(place)).in_words(&path)));
    }
    Ok(skipped)
}

fn unreadable(of: impl std::fmt::Display, why: &serde_json::Error) -> StoreError {
    StoreError::corrupt(format!("content of request {of}: {why}"))
}

fn parsed_grant(of: impl std::fmt::Display, content: &str) -> Result<GrantChange, StoreError> {
    serde_json::from_str(content).map_err(|why| unreadable(of, &why))
}

impl Row {
    fn access(&self) -> Access {
        Access { subject: self.subject_id.clone(), target: self.target_key.clone() }
    }

    fn is_by_expiry(&self) -> bool {
        self.requested_by == Principal::expiry().as_str()
    }
}

/// Also says whether it matters that another grant may have made the same edits: for their undo, and for a temporary grant.
fn with_purpose(row: &Row) -> Result<(Change, bool), StoreError> {
    let mut change = Change::from_stored(row.action, &row.content).map_err(|why| unreadable(&row.operation_id, &why))?;
    let granted = row.granted_by.as_ref().zip(row.granted.as_ref()).map(|(id, content)| parsed_grant(id, content)).transpose()?;
    let may_share = match &mut change {
        Change::Value(_) => false,
        Change::Grant(grant) => {
            grant.is_restore = row.is_by_expiry();
            let replaced = granted.and_then(|granted| granted.listed);
            grant.purpose = Some(Purpose { replaced, may_have_landed: row.may_have_landed, ..Purpose::of(row.access()) });
            grant.own_temporary().is_some() && !grant.writes.edits.is_empty()
        }
        Change::Revoke(revoke) => {
            complete_revoke(revoke, granted.as_ref(), row);
            revoke.undoing.is_some() && granted.is_some_and(|granted| !granted.writes.edits.is_empty())
        }
    };
    Ok((change, may_share))
}

/// Adds what depends on the grant of the access.
fn complete_revoke(revoke: &mut RevokeChange, granted: Option<&GrantChange>, row: &Row) {
    let undone = granted.and_then(|granted| undo(granted).ok()).map(|undone| undone.writes);
    // A revoke may be requested while a grant of its access is in a batch. If that grant was merged, the revoke undoes it.
    if row.is_granted
        && revoke.behind == row.granted_by
        && let Some(undone) = &undone
    {
        revoke.writes = undone.clone();
    }
    let is_undo = revoke.behind.is_some() || revoke.removes_entries || undone.is_some_and(|undone| undone == revoke.writes);
    // The end of a temporary grant leaves what was there before.
    let found = if row.is_by_expiry() { granted.and_then(GrantChange::by_hand).map(|found| &found.granted) } else { None };
    revoke.writes.files.retain(|file| found.is_none_or(|found| found.writes.files.iter().all(|own| own.path != file.path)));
    let is_found = |file: &&FileEdit| found.is_some_and(|found| found.writes.edits.iter().any(|own| own.collides(file)));
    let shared = revoke.writes.edits.iter().filter(is_found).cloned().collect();
    let other_names = revoke.implied.iter().filter_map(|one| one.name.clone()).collect();
    revoke.purpose = Some(Purpose { shared, other_names, ..Purpose::of(row.access()) });
    if is_undo {
        let needs_file = row.is_granted && !row.is_target_closed && found.is_none_or(GrantChange::is_empty);
        revoke.undoing = Some(Undoing { needs_file, is_offboard: row.is_offboard });
    }
}

/// Notes the edits of each request that would remove, or add, an entry which another access of the same person needs. An access needs
/// nothing if its revoke is among `together`.
async fn keep_shared_entries(
    store: &Store,
    requests: &[Row],
    together: &[&OperationId],
    changes: &mut BTreeMap<OperationId, Change>,
) -> Result<(), StoreError> {
    if requests.is_empty() {
        return Ok(());
    }
    let subjects: BTreeSet<&String> = requests.iter().map(|row| &row.subject_id).collect();
    let grants = store
        .rows::<(String, String, Option<OperationId>, PartitionKey, String)>(READ_GRANTS_IN_FORCE, (json!(subjects).to_string(),))
        .await?;
    for row in requests {
        let mut needed: Vec<FileEdit> = Vec::new();
        for (subject, target, revoked_by, partition, content) in &grants {
            let is_revoked_too = || revoked_by.as_ref().is_some_and(|revoke| together.contains(&revoke));
            if *subject == row.subject_id && *target != row.target_key && *partition == row.partition_key && !is_revoked_too() {
                let other = parsed_grant(format_args!("of an access to {target}"), content)?;
                let found: &[FileEdit] = match other.by_hand() {
                    Some(found) if row.action == Action::Grant => &found.granted.writes.edits,
                    _ => &[],
                };
                let added = other.writes.edits.iter().filter(|file| adds(file) && !found.contains(file)).cloned().collect();
                needed.extend(if other.listed.is_some() { other.undo } else { added });
            }
        }
        let is_needed = |file: &&FileEdit| {
            needed.iter().any(|other| other.path == file.path && other.edit.at == file.edit.at && collide(&other.edit, &file.edit))
        };
        if let Some(
            Change::Grant(GrantChange { writes, purpose: Some(purpose), .. })
            | Change::Revoke(RevokeChange { writes, purpose: Some(purpose), .. }),
        ) = changes.get_mut(&row.operation_id)
        {
            purpose
                .shared
                .extend(writes.edits.iter().filter(|file| adds(file) == (row.action == Action::Grant)).filter(is_needed).cloned());
        }
    }
    Ok(())
}

#[derive(FromRow)]
struct RenderedValue {
    operation_id: String,
    path: String,
    #[mysql(json)]
    place: Option<Edit>,
    #[mysql(json)]
    old_value: Kept,
    #[mysql(json)]
    new_value: Kept,
}

/// These members of a rendered batch, each without the edits whose results its file had already.
pub async fn without_idle_edits(store: &Store, batch: BatchId, mut members: Members) -> Result<Members, StoreError> {
    if members.is_empty() {
        return Ok(members);
    }
    let rows: Vec<RenderedValue> = store.rows(READ_RENDERED_VALUES, (batch,)).await?;
    let mut changed: BTreeMap<(&str, &str), Vec<ChangedPlace<'_>>> = BTreeMap::new();
    for row in rows.iter().filter(|row| !row.old_value.is_same(&row.new_value)) {
        changed.entry((&row.operation_id, &row.path)).or_default().push(ChangedPlace(row.place.as_ref()));
    }

    for (operation, change) in &mut members {
        let Change::Value(value) = change else { continue };
        value.writes.edits.retain(|file| {
            let own = place_of(file.edit.clone());
            let places = changed.get(&(operation.as_str(), file.path.as_str()));
            places.is_some_and(|places| places.iter().any(|place| place.touches(ChangedPlace(Some(&own)))))
        });
    }
    Ok(members)
}

fn adds(file: &FileEdit) -> bool {
    matches!(file.edit.action, Edited::Add { .. } | Edited::Set(_))
}
