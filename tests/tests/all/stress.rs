//! Random histories, and storms of simultaneous commands.

mod model;
mod storm;
