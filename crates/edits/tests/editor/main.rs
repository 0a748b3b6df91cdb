//! Tests the editor through its public functions.

mod any_bytes;
mod blocks;
mod cases;
mod chains;
mod limits;
mod lists;
mod mistakes;
mod names;
mod places;
mod releases;
mod restoring;
mod team;
mod written;
mod yaml_forms;
