//! Tests that run many commands. Only `make test-slow` and `make proof` run them.

mod guides;
mod hidden_rights;
