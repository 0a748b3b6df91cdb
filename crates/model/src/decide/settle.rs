//! How a batch ends, and which request has made it fail.

pub mod bisect;
pub mod fit;
pub mod job_output;
pub mod landed;
pub mod settlement;
