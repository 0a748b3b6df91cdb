//! Parsers of the sentences that older releases have stored or sent. Each module names the releases that need it.

pub mod offboard;
pub mod pauses;
