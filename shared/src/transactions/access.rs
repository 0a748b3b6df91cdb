//! Persons and their accesses, apart from requests.

pub mod adopt;
pub mod bind;
pub mod by_hand;
pub mod drop_accesses;
pub mod end_absent;
pub mod forget;
pub mod names;
pub mod note_comparison;
pub mod rename_target;
pub mod review;
pub mod set_lockout;
