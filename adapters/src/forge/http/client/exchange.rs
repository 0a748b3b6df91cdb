//! A call whose token and answer need rules of one forge.

use std::time::Instant;

use reqwest::Method;
use reqwest::header::{ETAG, HeaderMap, IF_NONE_MATCH};
use serde_json::Value;

use super::{Client, body_of, json, judge};
use crate::forge::ForgeResult;
use crate::forge::http::reply::Reply;

pub(crate) struct Order<'o> {
    pub call: &'static str,
    pub method: Method,
    /// Relative to the forge's address.
    pub path: String,
    pub body: Option<&'o Value>,
}

/// An answer that no rule has read yet.
#[derive(Clone, Default)]
pub(crate) struct Received {
    pub status: u16,
    pub headers: HeaderMap,
    pub body: Vec<u8>,
}

impl Received {
    /// Applies the rules that all forges share.
    pub fn judged(self, call: &'static str, needs: &'static str) -> ForgeResult<Reply> {
        judge(call, needs, self.status, &self.headers, self.body)
    }
}

impl Client {
    /// The circuit records the error of `read`. `None`: the body is too large to take into memory.
    ///
    /// A repeated GET is conditional. The forge is still asked, so no answer is ever outdated. GitHub does not count a 304 in its rate limit.
    pub async fn exchange<T>(
        &self,
        order: &Order<'_>,
        mut headers: HeaderMap,
        read: impl FnOnce(Received) -> ForgeResult<T>,
    ) -> ForgeResult<Option<T>> {
        self.circuit.admit(Instant::now())?;
        let asking = async {
            let body = order.body.map(|body| json(order.call, body)).transpose()?;
            let is_read = order.method == Method::GET;
            let known = if is_read { self.tagged.get(&order.path) } else { None };
            headers.extend(known.as_ref().and_then(|known| known.headers.get(ETAG)).map(|tag| (IF_NONE_MATCH, tag.clone())));
            let mut response = self.send_to(order.call, order.method.clone(), &order.path, headers, body).await?;
            let Some(body) = body_of(self.call_timeout, &mut response).await? else { return Ok(None) };
            let received = Received { status: response.status().as_u16(), headers: response.headers().clone(), body };
            if let Some(mut known) = known
                && received.status == 304
            {
                known.headers.extend(received.headers);
                return read(known).map(Some);
            }
            if is_read && received.status == 200 && received.headers.contains_key(ETAG) {
                self.tagged.put(order.path.clone(), received.body.len(), received.clone());
            }
            read(received).map(Some)
        };
        self.noted(asking.await)
    }
}
