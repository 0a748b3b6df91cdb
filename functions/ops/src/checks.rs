//! Actions that check an installation: `audit`, `doctor` and `trial`.

pub(crate) mod audit;
pub(crate) mod doctor;
pub(crate) mod sample;
pub(crate) mod stalls;
pub(crate) mod trial;
pub(crate) mod unrestored;
