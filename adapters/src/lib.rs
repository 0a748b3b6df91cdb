//! Muster's adapters: the forges, the queues and the environment.
//!
//! Nothing here changes state directly. The answer of a forge or a queue becomes the input of the next guarded transaction in `shared`.

pub mod address;
pub mod aws;
pub mod certificate;
pub mod config;
pub mod forge;
pub mod function;
pub mod http_client;
pub mod http_event;
pub mod outbound;
pub mod problem;
pub mod queue;
pub mod rounds;
pub mod runner;
pub mod secret;
pub mod standard_webhooks;
pub mod telemetry;

/// An HTTP request with its whole body, as the handlers take it from API Gateway and from `muster serve`.
pub type Request = http::Request<Vec<u8>>;
