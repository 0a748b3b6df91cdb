//! Tests of the binary that are quick enough for `make test`.

mod limits;
mod manual;
mod metrics;
mod page;
mod proposing;
mod rules_file;
mod signing_in;
