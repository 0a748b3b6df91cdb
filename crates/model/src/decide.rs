//! Decisions as pure functions. They read only their arguments and change nothing.

pub mod apply;
pub mod belongs;
pub mod bisect;
pub mod claim_set;
pub mod fit;
pub mod forgotten;
pub mod job_output;
pub mod landed;
pub mod likeness;
pub mod message;
pub mod misspelled;
pub mod moves;
pub mod order;
pub mod outage;
pub mod render;
pub mod reserved;
pub mod route;
pub mod settlement;
pub mod tally;
pub mod twins;
pub mod typed_name;
pub mod used_name;
pub mod values;
pub mod wanted;
pub mod words;
