//! Reads the bodies of calls, within a limit of time and a limit of bytes for all of them.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use adapters::problem::{Problem, ProblemType};
use axum::body::HttpBody;
use axum::extract::Request;
use model::request::{BATCH_BYTES_MAX, BODY_BYTES_MAX};
use tokio::sync::Semaphore;

const MIB: usize = 1024 * 1024;
/// More than any route accepts: each handler has its own limit and error.
const BODY_BYTES_READ: usize = 5 * MIB;
/// Such a body never waits for room. The number of connections limits their sum.
const SMALL_BYTES: usize = 64 * 1024;
const INVALID: ProblemType = ProblemType { status: 400, name: "invalid-request", title: "The request is not valid" };
const TOO_LARGE: ProblemType = ProblemType { status: 413, name: "too-large", title: "The body is too large" };
const TOO_SLOW: ProblemType = ProblemType { status: 408, name: "too-slow", title: "The body did not arrive in time" };

/// The bodies of one kind of client.
pub struct Bodies {
    /// One permit for each byte.
    room: Arc<Semaphore>,
    limit: Duration,
}

impl Bodies {
    pub fn of_callers() -> Self {
        Self { room: Arc::new(Semaphore::new(64 * MIB)), limit: Duration::from_secs(60) }
    }

    /// Only the whole body shows whether a signature is right. So strangers can fill this room, and callers have another one.
    pub fn of_deliveries() -> Self {
        Self { room: Arc::new(Semaphore::new(32 * MIB)), limit: Duration::from_secs(10) }
    }

    /// The body keeps its room until the returned request is dropped.
    pub async fn read(&self, request: Request) -> Result<adapters::Request, Problem> {
        tokio::time::timeout(self.limit, self.whole(request)).await.map_err(|_| {
            TOO_SLOW.because(format!("nothing was done, because the body was not read within {} s; send it again", self.limit.as_secs()))
        })?
    }

    /// `to_bytes` would keep each piece, and a body in pieces of one byte would take many times its size.
    async fn whole(&self, request: Request) -> Result<adapters::Request, Problem> {
        let (mut parts, mut body) = request.into_parts();
        let declared = body.size_hint().upper().and_then(|bytes| usize::try_from(bytes).ok());
        let most = declared.map_or(BODY_BYTES_READ, |bytes| bytes.min(BODY_BYTES_READ));
        let mut bytes = Vec::with_capacity(most.min(SMALL_BYTES));
        while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
            let Ok(piece) = frame.map_err(|_| incomplete())?.into_data() else { continue };
            let size = bytes.len() + piece.len();
            if size > most {
                return Err(too_large(parts.uri.path(), declared, size));
            }
            if size > SMALL_BYTES && bytes.len() <= SMALL_BYTES {
                // All at once, or two bodies could each wait for the other's room.
                let room = Arc::clone(&self.room).acquire_many_owned(most as u32).await;
                parts.extensions.insert(Arc::new(room));
                bytes.reserve_exact(most - bytes.len());
            }
            bytes.extend_from_slice(&piece);
        }
        Ok(adapters::Request::from_parts(parts, bytes))
    }
}

/// The connection has ended inside the body, or a chunk is malformed.
fn incomplete() -> Problem {
    let why = "the body is incomplete";
    INVALID.because(format!("nothing was done, because {why}; send it again")).with("errors", vec![why])
}

/// A body in chunks has no `declared` length, and Muster does not read it to its end.
fn too_large(path: &str, declared: Option<usize>, read: usize) -> Problem {
    let bytes_max = match path {
        "/requests" => BODY_BYTES_MAX,
        "/requests/batch" => BATCH_BYTES_MAX,
        _ => BODY_BYTES_READ,
    };
    let size = declared.map_or_else(|| format!("at least {read}"), |bytes| bytes.to_string());
    TOO_LARGE
        .because(format!("nothing was done, because the body has {size} bytes and the limit is {bytes_max}"))
        .with("bytes", declared.unwrap_or(read))
        .with("is_bytes_exact", declared.is_some())
        .with("bytes_max", bytes_max)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn a_body_that_is_not_read_to_its_end_is_refused_with_its_declared_length() {
        let request = axum::http::Request::post("/requests").body(vec![b' '; 6 * MIB].into()).expect("a request");
        let problem = Bodies::of_callers().read(request).await.expect_err("a refusal").to_json();
        assert_eq!(json!([problem["status"], problem["bytes"], problem["is_bytes_exact"]]), json!([413, 6 * MIB, true]));
    }
}
