//! Tests that run many commands. Only `make test-slow` and `make proof` run them.

mod free_plan;
mod guides;
mod hidden_rights;
