//! Decides whether other machines can read the calls to an address.

use reqwest::Url;

/// Whether the address is on this machine.
pub fn is_here(address: &str) -> bool {
    Url::parse(address).is_ok_and(|url| matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]")))
}

/// Whether calls to the address use TLS or stay on this machine.
pub fn is_protected(address: &str) -> bool {
    Url::parse(address).is_ok_and(|url| url.scheme() == "https" || url.scheme() == "http" && is_here(address))
}
