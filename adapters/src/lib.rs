//! Muster's adapters: the forge, the queues, the environment and the one relay that performs effects.
//!
//! Nothing here changes state directly. The answer of a forge or a queue becomes the input of the next guarded transaction in `shared`.

mod aws;
pub mod config;
pub mod contents;
pub mod deadline;
pub mod forge;
pub mod outbound;
pub mod problem;
pub mod queue;
pub mod relay;
pub mod rounds;
pub mod runner;
pub mod secret;
pub mod settlement;
pub mod side_by_side;
pub mod survey;
pub mod telemetry;
