//! What all HTTP clients of Muster have in common.

/// A firewall may refuse a call without this header, as the core rules of AWS WAF do.
const USER_AGENT: &str = concat!("muster/", env!("CARGO_PKG_VERSION"));

/// Begins a client that names Muster and its version in each call.
pub fn builder() -> reqwest::ClientBuilder {
    reqwest::Client::builder().user_agent(USER_AGENT)
}
