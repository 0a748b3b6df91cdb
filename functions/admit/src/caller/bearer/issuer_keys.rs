//! Finds the keys of an issuer by discovery, and keeps them. Simultaneous callers share one fetch, and also its failure.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

const CALL_LIMIT: Duration = Duration::from_secs(5);
/// An unknown key makes us read the keys again, but not more often than this: every caller can send a token with any key name.
const ASKED_AGAIN_AFTER: Duration = Duration::from_secs(30);
/// Without keys nobody can sign in, so the issuer is asked sooner.
const ASKED_AGAIN_WITHOUT_KEYS: Duration = Duration::from_secs(super::RETRY_S as u64);
/// Longest time for which a withdrawn key is accepted, if the issuer answers.
const KEPT_FOR: Duration = Duration::from_secs(3600);
/// The same, if the issuer does not answer.
const KEPT_IN_OUTAGE: Duration = Duration::from_secs(6 * 3600);

#[derive(Clone)]
pub struct IssuerKeys {
    url: String,
    client: reqwest::Client,
    known: Arc<Mutex<Known>>,
    /// The running fetch holds it.
    turn: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Default)]
struct Known {
    keys: Vec<Value>,
    given_at: Option<Instant>,
    /// The end of the last fetch.
    asked_at: Option<Instant>,
    /// Why that fetch has failed.
    failure: Option<String>,
}

impl Known {
    fn usable(&self, now: Instant) -> &[Value] {
        self.younger_than(if self.failure.is_some() { KEPT_IN_OUTAGE } else { KEPT_FOR }, now)
    }

    fn younger_than(&self, limit: Duration, now: Instant) -> &[Value] {
        if self.given_at.is_some_and(|at| now - at < limit) { &self.keys } else { &[] }
    }

    fn may_ask(&self, now: Instant) -> bool {
        let pause = if self.usable(now).is_empty() { ASKED_AGAIN_WITHOUT_KEYS } else { ASKED_AGAIN_AFTER };
        self.asked_at.is_none_or(|at| now - at >= pause)
    }
}

#[derive(Deserialize)]
struct Discovery {
    issuer: String,
    jwks_uri: String,
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<Value>,
}

impl IssuerKeys {
    pub fn new(url: &str) -> reqwest::Result<Self> {
        let client = adapters::http_client::builder().timeout(CALL_LIMIT).build()?;
        Ok(Self { url: url.to_owned(), client, known: Arc::default(), turn: Arc::default() })
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// `None`: the issuer has no such key. The error says why the issuer has not returned its keys.
    pub async fn find(&self, pick: impl Fn(&[Value]) -> Option<Value>) -> Result<Option<Value>, String> {
        if let Some(key) = pick(self.known().younger_than(KEPT_FOR, Instant::now())) {
            return Ok(Some(key));
        }
        // In an outage, a caller with a known key does not wait for the fetch of another caller.
        let has_old_key = pick(self.known().usable(Instant::now())).is_some();
        let turn = Arc::clone(&self.turn);
        let turn = if has_old_key { turn.try_lock_owned().ok() } else { Some(turn.lock_owned().await) };
        if turn.is_some() && self.known().may_ask(Instant::now()) {
            let keys = self.clone();
            // In its own task, the fetch also ends if this caller gives up.
            let fetch = tokio::spawn(async move {
                keys.renew().await;
                drop(turn);
            });
            fetch.await.map_err(|why| why.to_string())?;
        }
        let known = self.known();
        match (pick(known.usable(Instant::now())), &known.failure) {
            (None, Some(failure)) => Err(failure.clone()),
            (key, _) => Ok(key),
        }
    }

    async fn renew(&self) {
        let answer = self.ask().await;
        let now = Some(Instant::now());
        let mut known = self.known();
        match answer {
            Ok(KeySet { keys }) => *known = Known { keys, given_at: now, asked_at: now, failure: None },
            Err(error) => {
                tracing::warn!(event = "issuer_keys_unread", error);
                known.asked_at = now;
                known.failure = Some(error);
            }
        }
    }

    async fn ask(&self) -> Result<KeySet, String> {
        let url = format!("{}/.well-known/openid-configuration", self.url.trim_end_matches('/'));
        let found: Discovery = self.get(&url).await?;
        if found.issuer != self.url {
            return Err(format!(
                "{url} describes the issuer {:?}; give exactly this text as JWT_ISSUER, or as the url of the job_issuer",
                found.issuer
            ));
        }
        self.get(&found.jwks_uri).await
    }

    async fn get<T: DeserializeOwned>(&self, url: &str) -> Result<T, String> {
        let answer = async { self.client.get(url).send().await?.error_for_status()?.json().await };
        answer.await.map_err(|why: reqwest::Error| {
            let cause =
                if why.is_timeout() { format!("no answer within {} s", CALL_LIMIT.as_secs()) } else { why.without_url().to_string() };
            format!("the token issuer did not return its keys at {url} ({cause})")
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    #[tokio::test]
    async fn simultaneous_callers_share_one_failed_fetch() {
        static CALLS: AtomicU32 = AtomicU32::new(0);
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let keys = IssuerKeys::new(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
        let routes = axum::Router::new().fallback(async || CALLS.fetch_add(1, Ordering::Relaxed).to_string());
        tokio::spawn(axum::serve(listener, routes).into_future());
        let find = || keys.find(|keys| keys.first().cloned());
        assert!(matches!(tokio::join!(find(), find(), find()), (Err(_), Err(_), Err(_))));
        assert_eq!(CALLS.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn old_keys_count_only_in_an_outage_and_for_six_hours() {
        let start = Instant::now();
        for (minutes, has_failed, count) in [(59, false, 1), (60, false, 0), (359, true, 1), (360, true, 0)] {
            let known = Known { keys: vec![Value::Null], given_at: Some(start), asked_at: None, failure: has_failed.then(String::new) };
            assert_eq!(known.usable(start + Duration::from_secs(60 * minutes)).len(), count, "{minutes}");
        }
    }
}
