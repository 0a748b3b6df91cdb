//! A call whose token and answer need rules of one forge.

use std::time::Instant;

use reqwest::Method;
use reqwest::header::HeaderMap;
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
    pub async fn exchange<T>(
        &self,
        order: &Order<'_>,
        headers: HeaderMap,
        read: impl FnOnce(Received) -> ForgeResult<T>,
    ) -> ForgeResult<Option<T>> {
        self.circuit.admit(Instant::now())?;
        let asking = async {
            let body = order.body.map(|body| json(order.call, body)).transpose()?;
            let mut response = self.send_to(order.call, order.method.clone(), &order.path, headers, body).await?;
            let body = body_of(self.call_timeout, &mut response).await?;
            body.map(|body| read(Received { status: response.status().as_u16(), headers: response.headers().clone(), body })).transpose()
        };
        self.noted(asking.await)
    }
}
