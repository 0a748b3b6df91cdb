//! The group "Operate" of `muster --help`. Each command has a module of its name.

pub mod backup;
pub mod doctor;
pub mod ending;
pub mod man;
pub mod migrate;
pub mod partition;
pub mod pause;
pub mod round;
pub mod rules;
pub mod target;
pub mod token;
