//! Turns an event of API Gateway into a plain HTTP request. No other module knows Lambda's types.

use lambda_http::{Body, Request, Response};
use shared::BoxFuture;

use crate::WebhookState;

/// Answers one event of API Gateway.
///
/// # Errors
/// Never: every problem is an answer of type `application/problem+json`.
pub fn handle(state: &WebhookState, event: Request) -> BoxFuture<'_, Result<Response<Body>, lambda_http::Error>> {
    Box::pin(async move { Ok(crate::respond(state, event.map(|body| body.to_vec())).await.map(Body::Text)) })
}
