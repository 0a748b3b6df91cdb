//! The events of a function behind API Gateway: a request, or the daily call that keeps the function active.

use lambda_http::request::LambdaRequest;
use lambda_http::{Adapter, Body, Error, LambdaEvent, Request, Response, Service, service_fn};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

#[derive(Deserialize)]
struct Scheduled {
    #[serde(rename = "detail-type")]
    detail_type: String,
}

/// Lets `respond` answer a request. The call of a schedule needs no work, because Lambda only has to see an invocation.
///
/// # Errors
/// That of `respond`. For any other event, a sentence that names `sample`, a file of the folder `events`.
pub async fn answer<F>(event: LambdaEvent<Box<RawValue>>, sample: &str, respond: impl FnMut(Request) -> F) -> Result<Value, Error>
where
    F: Future<Output = Result<Response<Body>, Error>> + Send,
{
    let text = event.payload.get();
    if let Ok(request) = serde_json::from_str::<LambdaRequest>(text) {
        let responding = Adapter::from(service_fn(respond)).call(LambdaEvent::new(request, event.context));
        return Ok(serde_json::to_value(responding.await?)?);
    }
    if serde_json::from_str::<Scheduled>(text).is_ok_and(|event| event.detail_type == "Scheduled Event") {
        return Ok(json!({ "active": true }));
    }
    Err(format!("nothing was done, because this is no event of API Gateway; Muster's source has a sample in events/{sample}").into())
}
