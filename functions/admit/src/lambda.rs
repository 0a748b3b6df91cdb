//! Turns an event of API Gateway into a plain HTTP request. No other module knows Lambda's types.

use lambda_http::aws_lambda_events::apigw::ApiGatewayRequestAuthorizer;
use lambda_http::request::RequestContext;
use lambda_http::{Body, Request, RequestExt, Response};
use shared::BoxFuture;

use crate::AdmitState;
use crate::web::gateway::{Authorized, Gateway, Signer};

/// Answers one event of API Gateway.
///
/// # Errors
/// Never: each problem is an answer of type `application/problem+json`.
pub fn handle(state: &AdmitState, event: Request) -> BoxFuture<'_, Result<Response<Body>, lambda_http::Error>> {
    Box::pin(async move { Ok(crate::respond(state, plain_request(event)).await.map(Body::Text)) })
}

/// The request of an event, with what API Gateway knows about it.
pub fn plain_request(event: Request) -> adapters::Request {
    let gateway = gateway_of(&event);
    let mut request = event.map(|body| body.to_vec());
    request.extensions_mut().insert(gateway);
    request
}

fn gateway_of(event: &Request) -> Gateway {
    let context = match event.request_context_ref() {
        Some(RequestContext::ApiGatewayV2(context)) => Some(context),
        _ => None,
    };
    Gateway {
        path: Some(event.raw_http_path().to_owned()).filter(|path| !path.is_empty()),
        query: event.query_string_parameters().iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        request_id: context.and_then(|context| context.request_id.clone()),
        authorized: context.and_then(|context| context.authorizer.clone()).and_then(authorized),
    }
}

pub(crate) fn authorized(authorizer: ApiGatewayRequestAuthorizer) -> Option<Authorized> {
    if let Some(jwt) = authorizer.jwt {
        return Some(Authorized::Token { claims: jwt.claims });
    }
    let iam = authorizer.iam?;
    Some(Authorized::Signature(Signer {
        user_arn: iam.user_arn,
        user_id: iam.user_id,
        account_id: iam.account_id,
        principal_org_id: iam.principal_org_id,
    }))
}
