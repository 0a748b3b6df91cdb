//! Compares the documents, the template and the lists of this repository with the code, and tests the harness.

mod architecture;
mod documents;
mod guarantees;
mod harness;
mod mutants;
mod scaling;
mod template;
