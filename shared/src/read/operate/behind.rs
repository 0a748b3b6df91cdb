//! The unread work and the unread heads of the branches, by the partitions whose files they concern.

use std::collections::BTreeSet;

use api::Behind;
use model::moment::Moment;
use model::paths::is_allowed;
use model::rows::FromRow;

use crate::error::StoreError;
use crate::read::partitions::{Partition, partitions};
use crate::read::sweep::unread::UnreadFile;
use crate::store::Store;

/// Each push leaves rows for a moment. So a row counts only after ten seconds, or after a failure.
/// A head that cannot be read counts after a minute, which is the usual time between two reads.
const LIST_LATE_WORK: &str = "/* behind.list_late_work */ \
    SELECT project, target_branch, files, found_at, last_error, GREATEST(0, TIMESTAMPDIFF(SECOND, found_at, CURRENT_TIMESTAMP(6))) AS age_s \
    FROM unread_work WHERE last_error IS NOT NULL OR found_at <= CURRENT_TIMESTAMP(6) - INTERVAL 10 SECOND \
    UNION ALL \
    SELECT project, target_branch, 'null', failing_since, last_error, TIMESTAMPDIFF(SECOND, failing_since, CURRENT_TIMESTAMP(6)) \
    FROM branch_position WHERE failing_since <= CURRENT_TIMESTAMP(6) - INTERVAL 60 SECOND";

#[derive(FromRow)]
struct LateWork {
    project: String,
    target_branch: String,
    /// `None`: not known yet.
    #[mysql(json)]
    files: Option<Vec<UnreadFile>>,
    found_at: Moment,
    last_error: Option<String>,
    age_s: u64,
}

/// The files that count.
#[derive(Clone, Copy)]
enum Counted {
    AllFiles,
    FilesWithAccesses,
}

/// Each open partition in which a file may be unread.
pub async fn of_files(store: &Store) -> Result<Vec<Behind>, StoreError> {
    read(store, Counted::AllFiles).await
}

/// Each open partition in which a file with accesses may be unread.
pub async fn of_accesses(store: &Store) -> Result<Vec<Behind>, StoreError> {
    read(store, Counted::FilesWithAccesses).await
}

async fn read(store: &Store, counted: Counted) -> Result<Vec<Behind>, StoreError> {
    let mut rows: Vec<LateWork> = store.rows(LIST_LATE_WORK, ()).await?;
    if rows.is_empty() {
        return Ok(Vec::new());
    }
    rows.sort_by_key(|row| row.found_at);

    let all = partitions(store).await?;
    let open = all.iter().filter(|partition| partition.closed_at.is_none());
    Ok(open.filter_map(|partition| of_partition(partition, &rows, counted)).collect())
}

/// `rows`: the oldest first.
fn of_partition(partition: &Partition, rows: &[LateWork], counted: Counted) -> Option<Behind> {
    let settings = &partition.settings;
    let places = settings.places();
    let counts = |path: &str| match counted {
        Counted::AllFiles => is_allowed(path, &settings.allowed_prefixes),
        Counted::FilesWithAccesses => is_allowed(path, &settings.allowed_prefixes) && places.is_source(path, None),
    };

    let mut own_rows = Vec::new();
    let mut paths = BTreeSet::new();
    for row in rows.iter().filter(|row| row.project == settings.project && row.target_branch == settings.target_branch) {
        let own_paths: Vec<&str> = row.files.iter().flatten().map(|file| file.path.as_str()).filter(|path| counts(path)).collect();
        if row.files.is_none() || !own_paths.is_empty() {
            own_rows.push(row);
        }
        paths.extend(own_paths);
    }

    let oldest = own_rows.first()?;
    Some(Behind {
        warning: String::new(),
        partition: partition.key.to_string(),
        since: oldest.found_at.to_rfc3339(),
        age_s: oldest.age_s,
        file_count: paths.len(),
        files: paths.into_iter().take(Behind::FILES_MAX).map(str::to_owned).collect(),
        has_unlisted: own_rows.iter().any(|row| row.files.is_none()),
        error: own_rows.iter().find_map(|row| row.last_error.clone()),
    })
}
