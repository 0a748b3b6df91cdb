//! The group "Operate" of `muster --help`. Each command has a module of its name.

pub mod abort;
pub mod accept;
pub mod audit;
pub mod backup;
pub mod completions;
pub mod doctor;
pub mod ending;
pub mod man;
pub mod migrate;
pub mod partition;
pub mod pause;
pub mod plan;
pub mod recover;
pub mod reopen;
pub mod requeue;
pub mod resume;
pub mod round;
pub mod rules;
pub mod target;
pub mod token;
pub mod unblock;
