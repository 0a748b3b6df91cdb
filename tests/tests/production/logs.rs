//! The logs of a whole journey: enough to follow one request from the API to the merge request, and no private data.

use std::time::Duration;

use admit::AdmitState;
use local::gitlab::PipelinePlan;
use model::ids::OperationId;
use muster_tests::forge::TOKEN;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::logged::Lines;
use pipeline::settlement::Progress;
use serde_json::{Value, json};

use crate::rotation::{url_of, user};

const PASSWORD: &str = "a-password-nobody-reads";
const SUBJECT: &str = "private.person@example.com";
/// The name as it is in a path, too.
const NAME: &str = "private.person";
const ATTRIBUTE: &str = "an-attribute-nobody-reads";
const BEARER: &str = "a-bearer-token-nobody-reads";
const KEY: &str = "an-idempotency-key";

fn private_in(text: &str) -> Vec<&'static str> {
    let private = [PASSWORD, NAME, ATTRIBUTE, BEARER, TOKEN, KEY];
    private.into_iter().filter(|one| text.contains(one)).collect()
}

async fn post(state: &AdmitState, number: u32, body: &Value) -> (u16, Value) {
    let event = json!({
        "version": "2.0", "routeKey": "POST /requests", "rawPath": "/requests", "rawQueryString": "", "isBase64Encoded": false,
        "headers": {
            "content-type": "application/json", "host": "api.example.com",
            "idempotency-key": format!("{KEY}-{number}"), "authorization": format!("Bearer {BEARER}"),
        },
        "requestContext": {
            "accountId": "000000000000", "apiId": "api", "domainName": "api.example.com", "domainPrefix": "api", "stage": "$default",
            "requestId": format!("api-request-{number}"), "routeKey": "POST /requests", "time": "01/Jan/2026:00:00:00 +0000",
            "timeEpoch": 1_767_225_600_000_u64,
            "http": { "method": "POST", "path": "/requests", "protocol": "HTTP/1.1", "sourceIp": "192.0.2.1", "userAgent": "test" },
            "authorizer": { "jwt": { "claims": { "sub": "caller" } } },
        },
        "body": body.to_string(),
    });
    let request = lambda_http::request::from_str(&event.to_string()).expect("an event of API Gateway");
    let answer = admit::handle(state, request).await.expect("always an answer");
    (answer.status().as_u16(), serde_json::from_slice(answer.body().as_ref()).expect("JSON"))
}

fn operation_of((status, body): &(u16, Value)) -> OperationId {
    assert_eq!(*status, 201, "{body}");
    serde_json::from_value(body["operation_id"].clone()).expect("an id")
}

#[tokio::test]
async fn logs_follow_a_request_and_contain_no_private_data() {
    let journey = Journey::new().await;
    let (lines, guard) = Lines::gathered();

    let user = user(&journey.world, PASSWORD).await;
    let url = url_of(&journey.world, &user, PASSWORD);
    let store = journey.world.store_with(|options| options.url = url);
    let state = muster_tests::rules::api_of_operator(store, "caller");
    let grant = |target: &str| json!({"subject_id": SUBJECT, "target_key": target, "action": "grant", "attributes": {"role": ATTRIBUTE}});
    let landed = operation_of(&post(&state, 1, &grant("db")).await);
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    let description = journey.forge.merge_requests()[0].description.clone();

    journey.forge.set_pipeline(PipelinePlan::fail(Duration::from_millis(50)));
    let failed = operation_of(&post(&state, 2, &grant("other")).await);
    let second = journey.claimed().await;
    journey.settle_until(second, Progress::Failed).await;
    let refused = [
        post(&state, 3, &grant("db")).await,
        post(&state, 4, &json!({"subject_id": SUBJECT, "target_key": "db", "action": ATTRIBUTE, "attributes": ATTRIBUTE})).await,
        post(&state, 5, &json!({"subject_id": SUBJECT, ATTRIBUTE: SUBJECT})).await,
    ];
    assert!(refused.iter().all(|(status, _)| (400..500).contains(status)), "{refused:?}");
    // A merge with other content, and a contradiction in the stored data.
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(50)));
    journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
    operation_of(&post(&state, 7, &grant("third")).await);
    let third = journey.claimed().await;
    journey.settle_until(third, Progress::Blocked).await;
    journey.world.sql("UPDATE binding SET status = 6 WHERE target_key = 'third'", ()).await;
    let audit = json!({"action": "audit", "actor": "ana", "reason": "a test"});
    let audit = ops::handle(&journey.relay, audit, stop_at()).await.expect("ops answers");
    assert!(audit["breaches"].to_string().contains(SUBJECT), "the caller gets the ids: {audit}");
    // An expired access that cannot be revoked: the alarm must not name a person.
    journey.world.sql("UPDATE binding SET expires_at = CURRENT_TIMESTAMP(6) WHERE target_key = 'db'", ()).await;
    journey.world.sql("UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
    journey.sweep().await;
    let status = ops::handle(&journey.relay, json!({"action": "status"}), stop_at()).await.expect("ops answers");
    assert_eq!(status["action"], "status", "{status}");
    // A refused password and an unreachable server are logged without the address.
    let wrong = url_of(&journey.world, &user, &format!("{PASSWORD}-wrong"));
    let state = AdmitState::on(journey.world.store_with(|options| options.url = wrong));
    assert_eq!(post(&state, 6, &grant("fourth")).await.0, 503);
    drop(guard);

    let text = lines.text();
    assert_eq!(private_in(&text), Vec::<&str>::new(), "in what was logged:\n{text}");
    for private in [PASSWORD, NAME, TOKEN] {
        assert_eq!(private_in(&format!("{text}{private}")), [private], "the search finds nothing");
    }
    for alarm in ["merged_other_content", "invariant_broken"] {
        assert!(text.contains(alarm), "{alarm} is not alarmed");
    }
    let alarm = text.lines().find(|line| line.contains("expiry_not_revoked")).expect("the access that stays is alarmed");
    assert!(alarm.contains(landed.as_str()), "{alarm}");
    // From the API's own request to the round, and to the merge request on the forge.
    let of_api = text.lines().find(|line| line.contains("api-request-1\"")).expect("a line with the API's request id");
    assert!(of_api.contains(landed.as_str()), "{of_api}");
    for (operation, batch) in [(&landed, batch), (&failed, second)] {
        let taken = text.lines().find(|line| line.contains("\"event\":\"member\"") && line.contains(operation.as_str()));
        let taken: Value = serde_json::from_str(taken.expect("the round that took it")).expect("a line is JSON");
        assert_eq!(taken["batch"], batch.to_string(), "{taken}");
    }
    assert!(description.contains(landed.as_str()), "{description}");
}
