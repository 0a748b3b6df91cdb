//! A reverse proxy between Muster and Gitea that answers chosen calls with 504, as if Gitea were too slow.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Bytes, to_bytes};
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::Value;

use crate::site::{Site, adapter};

/// What happens to a call.
#[derive(Debug, Clone, Copy)]
pub enum Call {
    Answered,
    /// Muster gets 504, and Gitea never gets the call.
    Lost,
    /// Muster gets 504, while Gitea works on the call.
    Continues,
}

/// Puts a gateway in front of the site's Gitea until the test ends. `rule` gets the path and the body of each POST.
pub async fn install(site: &mut Site, rule: impl Fn(&str, &Value) -> Call + Send + Sync + 'static) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let gitea = &site.repository.gitea().clone();
    let forge = std::sync::Arc::new(adapter(gitea, &url).with_close_delay(Duration::ZERO));
    site.relay.forge = forge;
    let client = reqwest::Client::builder().no_proxy().build().expect("a client");
    let upstream = gitea.url().to_owned();
    let rule = Arc::new(rule);
    let app = axum::Router::new().fallback(move |request| async move { forward(&client, &upstream, &*rule, request).await });
    tokio::spawn(axum::serve(listener, app).into_future());
}

async fn forward(client: &reqwest::Client, upstream: &str, rule: &impl Fn(&str, &Value) -> Call, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let body = to_bytes(body, usize::MAX).await.expect("a body");
    let call =
        if head.method == "POST" { rule(head.uri.path(), &serde_json::from_slice(&body).unwrap_or_default()) } else { Call::Answered };
    let request = client.request(head.method, format!("{upstream}{}", head.uri)).headers(head.headers).body(body);
    match call {
        Call::Answered => return pass_on(request).await.map(Into::into),
        Call::Lost => {}
        Call::Continues => drop(tokio::spawn(request.send())),
    }
    StatusCode::GATEWAY_TIMEOUT.into_response()
}

/// Sends a call to Gitea, and returns its whole answer.
pub async fn pass_on(request: reqwest::RequestBuilder) -> Response<Bytes> {
    let answer = request.send().await.expect("Gitea answers");
    let status = answer.status();
    let mut headers = answer.headers().clone();
    headers.remove(header::TRANSFER_ENCODING);
    let mut whole = Response::new(answer.bytes().await.expect("a body"));
    *whole.status_mut() = status;
    *whole.headers_mut() = headers;
    whole
}
