//! Plain reads, on autocommit and without locks.

// The life of a request.
pub mod admit;
pub mod claim;
pub mod settle;
pub mod sweep;

// What builds on it.
pub mod access;
pub mod operate;
pub mod values;

// Parts that several of these use.
pub mod forge;
pub mod installation;
pub mod marks;
pub mod moves;
pub mod origin;
pub mod partitions;
pub mod persons;
pub(crate) mod recorded;
pub mod rules;
pub mod scope;
pub mod secrets;
pub mod siblings;
pub mod spellings;
pub mod standing;
pub mod targets;
pub mod view;
