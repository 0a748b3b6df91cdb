//! Which requests a round takes, and what it writes for them.

pub mod claim_set;
pub mod misspelled;
pub mod outage;
pub mod render;
pub mod reserved;
pub mod twins;
pub mod words;
