//! The database's address, its users, and the certificates that are accepted from its server.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use mysql_async::{Error as MysqlError, Opts, OptsBuilder, UrlError};

use crate::BoxFuture;
use crate::error::code;

/// After the server refused a password, the secret is not read again for this time. Otherwise a wrong password would cause many logins.
const LOOK_AGAIN_AFTER: Duration = Duration::from_secs(30);
const LOOK_LIMIT: Duration = Duration::from_secs(3);

/// Whether a session is encrypted, and which authorities are trusted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Tls {
    /// Encrypted as [`addressed`] says. Public authorities are trusted.
    #[default]
    AsAddressed,
    /// Always encrypted. Public authorities and the given ones are trusted (PEM, one or many, or none).
    Always { authorities: Vec<u8> },
}

pub type Looking<'a> = BoxFuture<'a, Result<String, String>>;

/// Source of a new address after the server refused the current password.
pub trait AddressSource: Send + Sync {
    /// The current address, or a sentence that says why it is not available. An error never contains the password.
    fn look(&self) -> Looking<'_>;
}

/// The options for new sessions.
pub(super) struct Address {
    opts: Mutex<Opts>,
    session: String,
    tls: Tls,
    statements: usize,
    source: Option<Arc<dyn AddressSource>>,
    looked: tokio::sync::Mutex<Option<Instant>>,
}

impl Address {
    pub fn new(url: &str, session: String, tls: Tls, statements: usize, source: Option<Arc<dyn AddressSource>>) -> Result<Self, String> {
        let opts = options(url, &session, &tls, statements)?;
        Ok(Self { opts: Mutex::new(opts), session, tls, statements, source, looked: tokio::sync::Mutex::new(None) })
    }

    pub fn now(&self) -> Opts {
        self.opts.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// New options after the server refused the password in `refused`; `None` if there are none yet.
    pub async fn after_refusal(&self, refused: &Opts, error: &MysqlError) -> Option<Opts> {
        if !matches!(error, MysqlError::Server(server) if server.code == code::ACCESS_DENIED) {
            return None;
        }
        let source = self.source.as_ref()?;
        // Other callers wait for this read and use its result.
        let mut looked = self.looked.lock().await;
        let known = self.now();
        if known != *refused {
            return Some(known);
        }
        if looked.is_some_and(|at| at.elapsed() < LOOK_AGAIN_AFTER) {
            return None;
        }
        *looked = Some(Instant::now());
        let found = match tokio::time::timeout(LOOK_LIMIT, source.look()).await {
            Ok(found) => found,
            Err(_) => Err(format!("no answer within {} s", LOOK_LIMIT.as_secs())),
        };
        let (outcome, fresh) = match found.and_then(|url| options(&url, &self.session, &self.tls, self.statements)) {
            Ok(fresh) if fresh == *refused => ("unchanged", None),
            Ok(fresh) => ("changed", Some(fresh)),
            Err(why) => {
                tracing::warn!(event = "secret_unavailable", error = why);
                return None;
            }
        };
        tracing::info!(event = "secret_fetched", outcome);
        if let Some(fresh) = &fresh {
            *self.opts.lock().unwrap_or_else(PoisonError::into_inner) = fresh.clone();
        }
        fresh
    }
}

/// The options of a URL. A database on another host gets TLS, unless the URL has `require_ssl=false`.
///
/// # Errors
/// If the URL is malformed.
pub fn addressed(url: &str) -> Result<Opts, UrlError> {
    let opts = Opts::from_url(url)?;
    let host = opts.ip_or_hostname().trim_matches(['[', ']']);
    let is_here = opts.socket().is_some() || host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());

    let without_fragment = url.split('#').next().unwrap_or(url);
    let (address, query) = without_fragment.split_once('?').unwrap_or((without_fragment, ""));
    if is_here || query.split('&').any(|pair| pair.starts_with("require_ssl=")) {
        return Ok(opts);
    }
    // The driver reads `verify_ca` and `verify_identity` only beside this parameter.
    Opts::from_url(&format!("{address}?require_ssl=true&{query}"))
}

/// # Errors
/// A sentence that does not quote the address, which contains a password.
fn options(url: &str, session: &str, tls: &Tls, statements: usize) -> Result<Opts, String> {
    let opts = addressed(url)
        .map_err(|why| format!("the database address is not of the form mysql://user:password@host:port/database ({why})"))?;
    let ssl = match tls {
        Tls::AsAddressed => opts.ssl_opts().cloned(),
        Tls::Always { authorities } => {
            let asked = opts.ssl_opts().cloned().unwrap_or_default();
            let given = if authorities.is_empty() { Vec::new() } else { vec![authorities.clone().into()] };
            Some(asked.with_root_certs(given))
        }
    };
    let opts = OptsBuilder::from_opts(opts)
        .ssl_opts(ssl)
        // Otherwise the driver would look for a socket file after the handshake, which may belong to another server.
        .prefer_socket(false)
        .client_found_rows(false)
        .stmt_cache_size(statements)
        .setup(vec![session.to_owned()]);
    Ok(opts.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_database_on_another_host_gets_tls_unless_its_url_says_otherwise() {
        let tls = |rest: &str| options(&format!("mysql://root:secret@{rest}"), "", &Tls::AsAddressed, 1).expect(rest).ssl_opts().cloned();
        for other in
            ["db.example.com/x", "192.0.2.1:3306/x?tcp_nodelay=true", "localhost.example.com/x#note", "localhost/x?require_ssl=true"]
        {
            assert!(tls(other).is_some_and(|ssl| !ssl.accept_invalid_certs() && !ssl.skip_domain_validation()), "{other}");
        }
        assert!(tls("db.example.com/x?verify_ca=false").is_some_and(|ssl| ssl.accept_invalid_certs()));
        for plain in ["db.example.com/x?require_ssl=false", "localhost/x", "127.0.0.2:1/x", "[::1]:1/x", "db/x?socket=/run/mysql.sock"] {
            assert!(tls(plain).is_none(), "{plain}");
        }
    }

    #[test]
    fn an_address_without_tls_options_uses_tls_if_it_is_required() {
        let plain = "mysql://root@127.0.0.1:1/x";
        assert!(options(plain, "", &Tls::AsAddressed, 1).expect("an address").ssl_opts().is_none());
        let always = options(plain, "", &Tls::Always { authorities: Vec::new() }, 1).expect("an address");
        assert!(always.ssl_opts().is_some_and(|ssl| !ssl.accept_invalid_certs() && !ssl.skip_domain_validation()));
    }
}
