//! Reads the sentences that the server stores or sends without a code. Their words must not change.
//!
//! Two such readers are below this crate: `model::secrets::stored` and `model::codes::repeats_sentence`.
//! So is `model::request::OFFBOARD_REASON`, which marks the stored revoke of an offboard.

pub mod advice;
pub mod refusals;
