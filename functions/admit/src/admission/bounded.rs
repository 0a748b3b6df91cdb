//! Keeps the answer to a batch below the size limit of an invocation.

use model::input_error::InputError;
use serde::Deserialize;
use serde_json::{Value, json};

/// Lambda allows an answer of 6 MB, which contains the body as a JSON string with escaped quotes.
const BYTES_MAX: usize = 5 * 1024 * 1024;
/// Length of the one error that a shortened problem keeps.
const ERROR_CHARS: usize = 300;

/// Returns the results unchanged if they fit. Otherwise results with a list of errors keep only the first error.
///
/// Errors quote their item twice. So the answer to an allowed body could be too large to be sent, and the caller would not learn which
/// requests were admitted.
pub(crate) fn bounded(mut results: Vec<Value>) -> Vec<Value> {
    let bytes: usize = results.iter().map(|result| Value::from(result.to_string()).to_string().len()).sum();
    if bytes > BYTES_MAX {
        results.iter_mut().filter_map(|result| result.get_mut("problem")).for_each(shorten);
    }
    results
}

fn shorten(problem: &mut Value) {
    let Some(errors) = problem.get("errors").and_then(Value::as_array) else { return };
    let beginning = |text: &str| text.chars().take(ERROR_CHARS).collect::<String>();
    let first = beginning(errors.first().and_then(Value::as_str).unwrap_or_default());
    let detail = format!(
        "nothing was done; errors contains only the first of {} reasons; to get all reasons, send fewer items in one call",
        errors.len()
    );
    if let Ok(error) = InputError::deserialize(&problem["mistakes"][0]) {
        problem["mistakes"] = json!([error.shortened(beginning)]);
    }
    problem["errors"] = json!([first]);
    problem["detail"] = json!(detail);
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use adapters::config::AdmitConfig;

    use super::*;
    use crate::{AdmitState, handle};

    fn refused(errors: usize, bytes: usize) -> Value {
        let errors = vec!["é".repeat(bytes / 2); errors];
        json!({ "http_status": 400, "problem": { "type": "/problems/invalid-request", "detail": errors.join("; "), "errors": errors } })
    }

    #[test]
    fn results_within_the_size_limit_are_not_shortened() {
        let results = vec![refused(50, 1_000), json!({ "http_status": 201, "request": {} })];
        assert_eq!(bounded(results.clone()), results);
    }

    mod slow {
        use super::*;

        #[test]
        fn results_over_the_size_limit_keep_their_first_error() {
            let held = json!({ "http_status": 409, "problem": { "type": "/problems/binding-held", "detail": "it is ACTIVE" } });
            let admitted = json!({ "http_status": 201, "request": { "operation_id": "o" } });
            let mut results = vec![refused(50, 1_000); 998];
            results.extend([held.clone(), admitted.clone()]);
            let shown = bounded(results);
            assert_eq!((shown.len(), &shown[998], &shown[999]), (1_000, &held, &admitted));
            assert_eq!(shown[0]["problem"]["errors"], json!(["é".repeat(300)]));
            assert_eq!((&shown[0]["http_status"], &shown[0]["problem"]["type"]), (&json!(400), &json!("/problems/invalid-request")));
            // The function returns its answer as a text within JSON.
            let answer = Value::from(json!({ "results": shown }).to_string()).to_string();
            assert!(answer.len() < 6 * 1_000 * 1_000, "{} bytes", answer.len());
        }

        #[tokio::test]
        async fn the_response_to_the_largest_body_is_within_the_size_limit() {
            // Every item is refused before it reaches the database, so the test needs no database.
            let variables = [("STAGE", "local"), ("DATABASE_URL", "mysql://root@127.0.0.1:9/muster"), ("DEV_PRINCIPAL", "dev")];
            let value = |name: &str| variables.iter().find(|one| one.0 == name).map(|one| one.1.to_owned());
            let state = AdmitState::new(AdmitConfig::from(&value).unwrap()).unwrap();
            let files: Vec<Value> =
                (0..50).map(|number| json!({ "path": format!("/{number}/{}", "x".repeat(49)), "content": "" })).collect();
            let item =
                json!({ "idempotency_key": "k", "subject_id": "s", "target_key": "t", "action": "grant", "change": { "files": files } });
            let event = json!({
                "version": "2.0", "routeKey": "$default", "rawPath": "/requests/batch", "rawQueryString": "", "headers": {},
                "requestContext": {
                    "stage": "$default",
                    "http": { "method": "POST", "path": "/requests/batch", "protocol": "HTTP/1.1", "sourceIp": "192.0.2.7", "userAgent": "test" },
                },
                "body": json!({ "requests": vec![item; 1_000] }).to_string(), "isBase64Encoded": false,
            });
            let answer = handle(&state, lambda_http::request::from_str(&event.to_string()).unwrap()).await.unwrap();
            let body = std::str::from_utf8(answer.body().as_ref()).unwrap();
            assert!(Value::from(body).to_string().len() < 6 * 1_000 * 1_000, "{} bytes", body.len());
            let answer: Value = serde_json::from_str(body).unwrap();
            let results = answer["results"].as_array().unwrap();
            assert_eq!(results.len(), 1_000);
            assert!(results.iter().all(|one| one["http_status"] == 400 && one["problem"]["errors"].as_array().unwrap().len() == 1));
        }
    }
}
