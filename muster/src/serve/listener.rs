//! Opens the port of a server.

use anyhow::{Context, Result};
use tokio::net::TcpListener;

use super::wrong;

/// Which machines may reach an address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// For a server without sign-in.
    ThisMachine,
    AnyMachine,
}

/// # Errors
/// If the address is wrong or in use, or if other machines could reach a server without sign-in.
pub async fn listen(address: &str, reach: Reach) -> Result<TcpListener> {
    let places: Vec<_> = tokio::net::lookup_host(address)
        .await
        .map_err(|why| wrong(format!("--listen {address} is not of the form ADDRESS:PORT, such as 127.0.0.1:8080: {why}")))?
        .collect();
    if reach == Reach::ThisMachine && !places.iter().all(|place| place.ip().is_loopback()) {
        return Err(wrong(format!(
            "other machines can reach {address}, but sign-in is not configured: set JWT_ISSUER and JWT_AUDIENCE, or add a token to the \
             configuration (`muster token NAME` makes one), or listen on 127.0.0.1"
        )));
    }
    TcpListener::bind(places.as_slice()).await.with_context(|| {
        format!("cannot listen on {address}: another program may use it; give another address with --listen, or port 0 for a free port")
    })
}
