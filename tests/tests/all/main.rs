//! All integration tests in one binary: each further binary would have to be linked with all dependencies again.

mod access;
mod admit;
mod claim;
mod database;
mod deliveries;
mod e2e;
mod http;
mod operate;
mod places;
mod project;
mod scenarios;
mod settle;
mod slow;
mod stress;
mod sweep;
mod units;
mod values;
