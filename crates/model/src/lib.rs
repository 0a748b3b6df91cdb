//! Muster's ids, states, requests, rules and settings, and the decisions about them as pure functions.
//!
//! This crate cannot connect to a database: `mysql_common` gives it only the types of columns and rows.

// The code of `derive(FromRow)` names this crate, also inside it.
extern crate self as model;

pub mod access_layout;
pub mod batch_step;
pub mod codes;
pub mod columns;
pub mod decide;
pub mod files;
pub mod forge_words;
pub mod freeze;
pub mod ids;
pub mod input_error;
pub mod invisible;
pub mod message;
pub mod moment;
pub mod no_target;
pub mod paths;
pub mod portable;
pub mod proposal;
pub mod request;
pub mod rows;
pub mod rules;
pub mod secrets;
pub mod settings;
pub mod slips;
pub mod state;
