//! Parsers of the sentences that releases have stored, or still send without a code.
//!
//! Two such readers are below this crate: `model::secrets::stored` and `model::codes::repeats_sentence`.
//! So is `model::request::OFFBOARD_REASON`, by which 0.3.0 and this release know the stored revoke of an offboard.

pub mod advice;
pub mod pauses;
pub mod refusals;
