//! The forges that Muster works with. Each has one folder with its client and its webhook reader.

pub mod gitlab;
pub mod webhook;

pub use pipeline::forge::*;
