//! Finds the fence by its CHECK, which every fence since release a482c83 has. `migrate` adds and lifts the fence.

use crate::error::StoreError;
use crate::store::Store;

/// What an administrator does to add the fence.
pub const ADD_FENCE: &str = "run `muster migrate --fence --database URL`, or call the function migrate with {\"fence\": true}";

/// Returns the columns of [`FenceCheck`].
pub const READ_FENCE: &str = concat!(
    "/* doctor.read_fence */ SELECT \
    EXISTS (SELECT 1 FROM information_schema.check_constraints \
        WHERE constraint_schema = DATABASE() AND constraint_name = 'ck_request_cleared') AS has_check, \
    EXISTS (SELECT 1 FROM information_schema.columns \
        WHERE table_schema = DATABASE() AND table_name = 'merge_batch_request' AND column_name = 'cleared' \
          AND CAST(column_default AS CHAR) = '0') AS has_default, \
    EXISTS (SELECT 1 FROM information_schema.table_constraints \
        WHERE constraint_schema = DATABASE() AND constraint_name = 'ck_request_cleared' AND ",
    crate::check_is_not_enforced!(),
    ") AS is_disabled"
);

/// The parts of the CHECK that the database has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, model::rows::FromRow)]
pub struct FenceCheck {
    pub has_check: bool,
    /// A row that does not name the column `cleared` gets 0.
    pub has_default: bool,
    pub is_disabled: bool,
}

impl FenceCheck {
    pub fn is_complete(self) -> bool {
        self.has_check && self.has_default && !self.is_disabled
    }
}

pub async fn is_fenced(store: &Store) -> Result<bool, StoreError> {
    Ok(store.first::<FenceCheck>(READ_FENCE, ()).await?.is_some_and(FenceCheck::is_complete))
}
