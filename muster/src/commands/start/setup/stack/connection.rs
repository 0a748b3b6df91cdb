//! Sends the calls of the AWS SDK with the command's HTTP client. The SDK's own client has other rules for proxies and certificates.

use aws_smithy_runtime_api::box_error::BoxError;
use aws_smithy_runtime_api::client::http::{HttpClient, HttpConnector, HttpConnectorFuture, HttpConnectorSettings, SharedHttpConnector};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_runtime_api::client::runtime_components::RuntimeComponents;
use aws_smithy_runtime_api::http::{Headers, StatusCode};

#[derive(Debug, Clone)]
pub struct Connection(pub reqwest::Client);

impl Connection {
    async fn send(self, request: HttpRequest) -> Result<HttpResponse, BoxError> {
        let body = request.body().bytes().ok_or("a stream cannot be sent")?.to_vec();
        let request = reqwest::Request::try_from(request.try_into_http1x()?.map(|_| body))?;
        let answer = self.0.execute(request).await?;
        let status = StatusCode::from(answer.status());
        let headers = Headers::try_from(answer.headers().clone())?;
        let body = answer.bytes().await?;
        let mut response = HttpResponse::new(status, body.into());
        *response.headers_mut() = headers;
        Ok(response)
    }
}

impl HttpConnector for Connection {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let sent = self.clone().send(request);
        HttpConnectorFuture::new(async move { sent.await.map_err(|why| ConnectorError::other(why, None)) })
    }
}

impl HttpClient for Connection {
    fn http_connector(&self, _: &HttpConnectorSettings, _: &RuntimeComponents) -> SharedHttpConnector {
        SharedHttpConnector::new(self.clone())
    }
}
