//! The table with which `make demo` ends.

use local::rounds::table;
use serde_json::{Value, json};

fn member(action: &str, person: &str) -> Value {
    json!({ "action": action, "subject_id": format!("{person}@example.com") })
}

#[test]
fn each_round_has_one_line_with_its_merge_request_and_its_requests() {
    let few = vec![member("revoke", "ann"), member("grant", "gil"), member("revoke", "cem")];
    let many: Vec<Value> = ["a", "b", "c", "d", "e", "f", "g", "h"].into_iter().map(|person| member("grant", person)).collect();
    let batches = [
        json!({ "batch_id": "1", "trigger": "manual", "status": "SUCCEEDED", "merge_request": { "iid": "7" }, "members": few }),
        json!({ "batch_id": "2", "trigger": "follow_up", "status": "FAILED", "code": "no_progress", "merge_request": null, "members": many }),
    ];

    let expected = [
        "ROUND  TRIGGER    MERGE REQUEST  RESULT               REQUESTS",
        "1      manual     7              merged               grant gil; revoke ann, cem",
        "2      follow_up  -              failed: no_progress  grant a, b, c, d, e, f and 2 more",
    ];
    assert_eq!(table(&batches), expected.join("\n"));
}
