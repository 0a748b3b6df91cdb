//! The new name of a target whose file was renamed, for a caller who still uses the old one.

use model::ids::TargetKey;
use model::request::blob_id;

use crate::error::StoreError;
use crate::read::spellings;
use crate::sql::sql;
use crate::store::Store;

/// Muster follows so many renames in a row.
const RENAMES_MAX: usize = 10;

/// The last rename of a target, unless that name has an access again. A first grant that is underway does not count.
const FIND_NEW_NAME: &str = sql!(
    "/* renames.find_new_name */ SELECT JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.target_key')) FROM audit_record FORCE INDEX (PRIMARY) \
    WHERE dedup_key LIKE ? AND JSON_UNQUOTE(JSON_EXTRACT(before_state, '$.target_key')) = ? \
        AND NOT EXISTS (SELECT 1 FROM binding FORCE INDEX (idx_target_status) WHERE binding.target_key = ? \
            AND binding.status IN ({AccessStatus::Active}, {AccessStatus::Revoking}, {AccessStatus::Failed})) \
    ORDER BY at DESC LIMIT 1"
);

/// The beginning of the keys of the audit records that rename this target. So the primary key finds them.
pub(crate) fn key_start(old: &TargetKey) -> String {
    format!("rename:{:.16}", blob_id(old.as_str()))
}

/// The target that has the accesses of this one now. `None`: it was not renamed, or it has this name again.
pub async fn new_name(store: &Store, target: &TargetKey) -> Result<Option<TargetKey>, StoreError> {
    let old = spellings::target(store, target).await?;
    let mut name = old.clone();
    for _ in 0..RENAMES_MAX {
        let keys = format!("{}:%", key_start(&name));
        let Some(next) = store.first::<TargetKey>(FIND_NEW_NAME, (keys, &name, &name)).await? else { break };
        if next == old {
            return Ok(None);
        }
        name = next;
    }
    Ok((name != old).then_some(name))
}

/// [`new_name`] as a sentence.
pub async fn in_words(store: &Store, target: &TargetKey) -> Result<Option<String>, StoreError> {
    let name = new_name(store, target).await?;
    Ok(name.map(|name| format!("a commit has renamed the file of {target}, and its accesses are now those of {name}")))
}
