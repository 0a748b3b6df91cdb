//! Tests of files, faults and whole rounds. `make test-mariadb-short` leaves them out, because other tests run their SQL.

mod deadly_requests;
mod every_outage;
mod fault_sweep;
mod guards_one_by_one;
mod interleavings;
mod journeys;
mod killed;
mod neighbours;
mod never_blocked;
mod rights;
mod rounds;
mod side_by_side;
mod sight;
mod stale_reads;
mod stale_writes;

pub mod costly {
    mod bisect_properties;
    mod explanations;
    pub mod obstructions;
    mod open_batches;
    mod rewrites;
    mod stalls;
}
