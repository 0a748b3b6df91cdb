//! Finds persons and targets by any spelling of their names.

use std::collections::{BTreeMap, BTreeSet};

use api::ops::checks::Twins;
use model::decide::access::typed_name::meant;
use model::ids::{SubjectId, TargetKey};
use serde_json::json;

use crate::error::StoreError;
use crate::read::persons::{AskedNames, persons};
use crate::sql::sql;
pub use crate::sql::{SUBJECT, TARGET};
use crate::store::Store;

const NAMES_A_READ: usize = 1_000;

const READ_SUBJECTS: &str =
    sql!("/* spellings.read_subjects */ SELECT spelled FROM spelling WHERE kind = {Spelling::Subject} AND folded = ? ORDER BY twin");

/// The stored spellings of a name, and of the names that are linked to it.
const READ_OF_PERSON: &str = sql!(
    "/* spellings.read_of_person */ SELECT twin, spelled FROM spelling FORCE INDEX (PRIMARY) WHERE kind = {Spelling::Subject} AND folded = ? \
    UNION ALL SELECT spelling.twin, spelling.spelled FROM person_name own FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN person_name other FORCE INDEX (idx_name_person) ON other.person = own.person AND other.name <> own.name \
    STRAIGHT_JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = {Spelling::Subject} AND spelling.folded = other.name WHERE own.name = ?"
);

/// The target in the exact spelling, if it exists, else in the spelling that was stored first. The second column says whether any spelling
/// is stored.
pub(crate) const READ_TARGET: &str = sql!(
    "/* spellings.read_target */ \
    SELECT COALESCE((SELECT t.target_key FROM target t WHERE t.target_key = ?), z.spelled, ?), z.spelled IS NOT NULL \
    FROM (SELECT 1 AS one) o LEFT JOIN spelling z ON z.kind = {Spelling::Target} AND z.folded = ? AND z.twin = 0"
);

/// All spellings of the [`names`] in a list.
pub(crate) const READ_STORED: &str = sql!(
    "/* spellings.read_stored */ \
    SELECT spelling.kind, spelling.folded, spelling.twin, spelling.spelled \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (kind TINYINT PATH '$.kind', folded {FOLDED_NAME} PATH '$.folded')) AS asked \
    STRAIGHT_JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = asked.kind AND spelling.folded = asked.folded"
);

/// The kind of a name, its folded form, the number of the spelling from 0, and the spelling.
pub(crate) type SpellingRow = (u8, String, u32, String);

/// Pairs of accesses in force that differ only by the subject's spelling: both subjects, and the target. Then pairs of targets that differ
/// only by spelling: NULL, and both targets.
const READ_TWINS: &str = sql!(
    "/* spellings.read_twins */ \
    SELECT earlier_access.subject_id, later_access.subject_id, later_access.target_key FROM spelling later_name FORCE INDEX (idx_twin) \
        STRAIGHT_JOIN spelling earlier_name FORCE INDEX (PRIMARY) ON earlier_name.kind = {Spelling::Subject} \
            AND earlier_name.folded = later_name.folded AND earlier_name.twin < later_name.twin \
        STRAIGHT_JOIN binding later_access FORCE INDEX (PRIMARY) ON later_access.subject_id = later_name.spelled \
            AND later_access.status NOT IN ({AccessStatus::Rejected}, {AccessStatus::Closed}) \
        STRAIGHT_JOIN binding earlier_access FORCE INDEX (PRIMARY) \
            ON earlier_access.subject_id = earlier_name.spelled AND earlier_access.target_key = later_access.target_key \
            AND earlier_access.status NOT IN ({AccessStatus::Rejected}, {AccessStatus::Closed}) \
        WHERE later_name.twin > 0 AND later_name.kind = {Spelling::Subject} \
    UNION ALL SELECT NULL, earlier_name.spelled, later_name.spelled FROM spelling later_name FORCE INDEX (idx_twin) \
        STRAIGHT_JOIN spelling earlier_name FORCE INDEX (PRIMARY) \
            ON earlier_name.kind = {Spelling::Target} AND earlier_name.folded = later_name.folded AND earlier_name.twin < later_name.twin \
        WHERE later_name.twin > 0 AND later_name.kind = {Spelling::Target} \
    LIMIT ?"
);

const READ_FORGOTTEN: &str = sql!(
    "/* spellings.read_forgotten */ \
    SELECT spelled FROM spelling FORCE INDEX (PRIMARY) WHERE kind = {Spelling::Subject} AND forgotten_as IS NOT NULL LIMIT ?"
);

/// The folded names of persons and targets, as the JSON list of a statement.
pub(crate) fn names<'i>(ids: impl Iterator<Item = (&'i SubjectId, &'i TargetKey)>) -> String {
    let names: BTreeSet<(u8, String)> =
        ids.flat_map(|(subject, target)| [(SUBJECT, subject.folded()), (TARGET, target.folded())]).collect();
    json!(names.into_iter().map(|(kind, folded)| json!({ "kind": kind, "folded": folded })).collect::<Vec<_>>()).to_string()
}

pub async fn twins(store: &Store, limit: u32) -> Result<Vec<Twins>, StoreError> {
    let rows = store.rows::<(Option<String>, String, String)>(READ_TWINS, (limit,)).await?;
    let twins = |(subject, other, target): (Option<String>, String, String)| match subject {
        Some(subject) => Twins::Accesses { subject_ids: [subject, other], target_key: target },
        None => Twins::Targets { target_keys: [other, target] },
    };
    Ok(rows.into_iter().map(twins).collect())
}

/// Persons whose names an action `forget` has begun to replace, and has not removed yet.
pub async fn being_forgotten(store: &Store, limit: u32) -> Result<Vec<String>, StoreError> {
    store.rows(READ_FORGOTTEN, (limit,)).await
}

/// The subject in its stored spelling: in exactly this one, if it is stored, else in the one that was stored first.
pub async fn subject(store: &Store, subject: &SubjectId) -> Result<SubjectId, StoreError> {
    let stored = stored_subjects(store, subject).await?;
    Ok(stored.iter().find(|one| *one == subject).or(stored.first()).unwrap_or(subject).clone())
}

/// All names and spellings under which requests for this person are stored.
pub async fn subjects(store: &Store, subject: &SubjectId) -> Result<Vec<SubjectId>, StoreError> {
    let mut stored: Vec<(u32, SubjectId)> = store.rows(READ_OF_PERSON, (subject.folded(), subject.folded())).await?;
    stored.sort_unstable();
    let mut all: Vec<SubjectId> = stored.into_iter().map(|(_, spelled)| spelled).collect();
    if !all.contains(subject) {
        all.push(subject.clone());
    }
    Ok(all)
}

/// Whether Muster has stored a request or an access for this name.
pub async fn is_stored(store: &Store, subject: &SubjectId) -> Result<bool, StoreError> {
    Ok(!stored_subjects(store, subject).await?.is_empty())
}

/// Those of these subjects for which Muster has stored no request, no access and no link. `@login` is known if its login is.
pub async fn unknown_subjects<'s>(store: &Store, subjects: &[&'s SubjectId]) -> Result<BTreeSet<&'s SubjectId>, StoreError> {
    let readings = |subject: &SubjectId| [vec![subject.clone()], meant(subject.as_str())].concat();
    let asked: Vec<SubjectId> = subjects.iter().flat_map(|subject| readings(subject)).collect();
    if asked.is_empty() {
        return Ok(BTreeSet::new());
    }

    let list: Vec<_> = asked.iter().map(|name| json!({ "kind": SUBJECT, "folded": name.folded() })).collect();
    let rows = store.rows::<SpellingRow>(READ_STORED, (json!(list).to_string(),)).await?;
    let stored: BTreeSet<String> = rows.into_iter().map(|(_, folded, ..)| folded).collect();
    let links = persons(store, &AskedNames::of(asked.iter().map(SubjectId::as_str))).await?;

    let is_known = |name: &SubjectId| stored.contains(&name.folded()) || links.is_linked(name.as_str());
    Ok(subjects.iter().copied().filter(|subject| !readings(subject).iter().any(is_known)).collect())
}

/// Those of these targets that Muster has not stored in any spelling.
pub async fn unknown_targets<'t>(store: &Store, targets: &[&'t TargetKey]) -> Result<BTreeSet<&'t TargetKey>, StoreError> {
    if targets.is_empty() {
        return Ok(BTreeSet::new());
    }

    let list: Vec<_> = targets.iter().map(|name| json!({ "kind": TARGET, "folded": name.folded() })).collect();
    let rows = store.rows::<SpellingRow>(READ_STORED, (json!(list).to_string(),)).await?;
    let stored: BTreeSet<String> = rows.into_iter().map(|(_, folded, ..)| folded).collect();
    Ok(targets.iter().copied().filter(|target| !stored.contains(&target.folded())).collect())
}

/// The other stored names of persons that contain this name.
pub async fn longer_names(store: &Store, subject: &SubjectId) -> Result<Vec<String>, StoreError> {
    store.rows(READ_LONGER_NAMES, (subject.folded(), subject.folded())).await
}

async fn stored_subjects(store: &Store, subject: &SubjectId) -> Result<Vec<SubjectId>, StoreError> {
    store.rows(READ_SUBJECTS, (subject.folded(),)).await
}

/// The same accesses, with the stored spellings of their names. If two accesses get the same names, the one that already had the stored
/// spelling is kept.
pub async fn as_stored<T>(
    store: &Store,
    accesses: BTreeMap<(SubjectId, TargetKey), T>,
) -> Result<BTreeMap<(SubjectId, TargetKey), T>, StoreError> {
    let mut stored: BTreeMap<(u8, String), BTreeMap<u32, String>> = BTreeMap::new();
    let keys: Vec<&(SubjectId, TargetKey)> = accesses.keys().collect();
    for chunk in keys.chunks(NAMES_A_READ) {
        let list = names(chunk.iter().map(|(subject, target)| (subject, target)));
        for (kind, folded, twin, spelled) in store.rows::<SpellingRow>(READ_STORED, (list,)).await? {
            stored.entry((kind, folded)).or_default().insert(twin, spelled);
        }
    }
    let mut new: BTreeMap<(u8, String), String> = BTreeMap::new();
    let mut name = |kind: u8, folded: String, asked: &str| -> String {
        match stored.get(&(kind, folded.clone())) {
            Some(all) if all.values().any(|one| one == asked) => asked.to_owned(),
            Some(all) => all.values().next().map_or_else(|| asked.to_owned(), Clone::clone),
            // If a new name has several spellings, the first one is used.
            None => new.entry((kind, folded)).or_insert_with(|| asked.to_owned()).clone(),
        }
    };
    let mut found = BTreeMap::new();
    let mut others = Vec::new();
    for ((subject, target), access) in accesses {
        let key = (
            SubjectId::parse(name(SUBJECT, subject.folded(), subject.as_str()))?,
            TargetKey::parse(name(TARGET, target.folded(), target.as_str()))?,
        );
        if key == (subject, target) {
            found.insert(key, access);
        } else {
            others.push((key, access));
        }
    }
    for (key, access) in others {
        found.entry(key).or_insert(access);
    }
    Ok(found)
}

/// The target in its stored spelling. A target that is not stored is returned unchanged.
pub async fn target(store: &Store, target: &TargetKey) -> Result<TargetKey, StoreError> {
    let row = store.first::<(TargetKey, bool)>(READ_TARGET, (target, target, target.folded())).await?;
    Ok(row.map_or_else(|| target.clone(), |(stored, _)| stored))
}

pub(crate) const READ_LONGER_NAMES: &str = sql!(
    "/* forget.read_longer_names */ \
    SELECT spelled FROM spelling FORCE INDEX (PRIMARY) WHERE kind = {Spelling::Subject} AND folded <> ? AND INSTR(folded, ?) > 0"
);
