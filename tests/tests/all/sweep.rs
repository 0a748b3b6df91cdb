//! What the sweep follows and counts: branches, merges and the state of the forge.

pub mod branches;
mod charts;
mod forge_circuit;
mod looks;
