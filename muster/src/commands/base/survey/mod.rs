//! Finds the lists of people in a checkout, and proposes places and first rules for them.

mod checkout;
pub mod choice;
mod draft;
mod evidence;
mod families;
pub mod first_rules;
mod lists;
mod matches;
mod naming;
mod notes;
mod propose;
mod tables;
mod words;
