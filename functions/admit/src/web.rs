//! Reads HTTP requests and writes HTTP answers, for all routes.

pub(crate) mod answer;
pub(crate) mod body;
pub mod csv;
pub(crate) mod gateway;
pub mod problem_pages;
pub(crate) mod problems;
pub(crate) mod query;
