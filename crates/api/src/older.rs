//! Parsers of the sentences that older releases have stored or sent. Each module names the releases that need it.
//!
//! Two such readers are below this crate: `model::secrets::stored` and `model::codes::repeats_sentence`.
//! So is `model::request::OFFBOARD_REASON`, by which 0.3.0 and this release know the stored revoke of an offboard.

pub mod advice;
mod mistakes;
pub mod offboard;
pub mod pauses;
pub mod refusals;
