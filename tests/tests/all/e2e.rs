//! Tests that land many batches or migrate many databases. `make test-e2e` runs them.

mod broken_pipeline;
mod changes;
pub(crate) mod failed_jobs;
mod kept_branches;
mod migrations;
mod outages;
mod red_target;
mod releases;
mod shared_files;
mod sweeping;
mod verdicts;
