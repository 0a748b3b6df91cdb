//! Muster's guarded transactions. This crate contains all code that changes state, and no code that can call another system.
//!
//! This crate has no dependency on AWS or HTTP, so a transaction cannot wait for a forge or a queue while it holds a lock. An intended
//! effect is an outbox row, written in the transaction that causes it.
//!
//! Read these five files first:
//!
//! 1. `tx.rs`: a guarded transaction commits, refuses, or runs again.
//! 2. `transactions/admit/steps.rs`: a request is stored once, and waits.
//! 3. `transactions/claim.rs`: a round takes the partition's slot, and the oldest waiting requests.
//! 4. `transactions/settle/succeed.rs`: a merged batch ends its requests, and frees the slot.
//! 5. `outbox.rs`: the effects of these transactions, which a sweep performs if no other process has.
//!
//! `functions/sweep/src/handler.rs` lists the steps of a sweep.

pub mod access;
pub mod audit;
mod dialect;
pub mod error;
pub mod hot_row;
mod json_rows;
pub mod outbox;
mod packet;
pub mod read;
pub mod server_version;
#[doc(hidden)]
pub mod sql;
pub mod store;
pub mod transactions;
pub mod tx;

pub use error::StoreError;
pub use store::{AddressSource, Looking, STATEMENTS_OF_ADMISSION, Store, StoreOptions, Tls, addressed};
pub use tx::{Decision, Guarded, Tx, commit, refuse, rerun};

/// The result of a large asynchronous function that other crates call. The body of an `async fn` is compiled again in each crate that
/// awaits it. A plain function that returns this type is compiled once.
pub type BoxFuture<'a, T> = std::pin::Pin<Box<dyn Future<Output = T> + Send + 'a>>;
