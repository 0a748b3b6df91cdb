//! Actions on the values in files.

pub(crate) mod adopt_values;
pub(crate) mod deploys_at;
pub(crate) mod get;
pub(crate) mod plan_deploy;
pub(crate) mod plan_promotion;
pub(crate) mod sequence;
pub(crate) mod try_change;
pub(crate) mod try_rollback;
