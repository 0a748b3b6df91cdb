//! Tests that repeat a check for many commands. Only `make test-slow` and `make proof` run them.

mod footprints;
mod locking_rules;
mod versions;
