//! Reads what GitLab's events say about a merge request of ours, and ignores the rest.

use serde_json::Value;

use crate::forge::webhook::{Event, Ignored, of_branch, of_push};

pub fn read(body: &[u8]) -> Result<Event, Ignored> {
    let body: Value = serde_json::from_slice(body).ok().filter(Value::is_object).ok_or(Ignored::NoJson)?;
    let (kind, merge_request) = match body["object_kind"].as_str() {
        Some("merge_request") if body["object_attributes"]["action"] == "open" => return Err(Ignored::Opened),
        Some("merge_request") => ("merge_request", &body["object_attributes"]),
        // The event of a branch's pipeline names no merge request, so the branch identifies its batch.
        Some("pipeline") if body["merge_request"].is_null() => {
            return of_branch("pipeline", number(&body["project"]["id"]), None, &body["object_attributes"]["ref"]);
        }
        Some("pipeline") => ("pipeline", &body["merge_request"]),
        Some("push") => return of_push(&body),
        _ => return Err(Ignored::OtherKind),
    };
    // The project of the merge request, not the fork from which it may come.
    let project_id = number(&merge_request["target_project_id"]).or_else(|| number(&body["project"]["id"]));
    let mr_iid = number(&merge_request["iid"]).ok_or(Ignored::NoMergeRequest)?;
    of_branch(kind, project_id, Some(mr_iid), &merge_request["source_branch"])
}

fn number(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::forge::webhook::BatchName;

    const BRANCH: &str = "muster/default/0123456789abcdef0123456789abcdef";

    fn read(body: &Value) -> Result<Event, Ignored> {
        super::read(body.to_string().as_bytes())
    }

    #[test]
    fn both_kinds_of_events_name_the_same_merge_request() {
        let merge_request = read(&json!({
            "object_kind": "merge_request", "project": {"id": 7},
            "object_attributes": {"iid": 3, "source_branch": BRANCH, "target_project_id": 7, "state": "a state of tomorrow"},
        }));
        let pipeline = read(&json!({
            "object_kind": "pipeline", "project": {"id": 7}, "object_attributes": {"ref": "refs/merge-requests/3/head", "iid": 99},
            "merge_request": {"iid": "3", "source_branch": BRANCH},
        }));
        let expected = |kind| Ok(Event { kind, project_id: 7, mr_iid: Some(3), batch: BatchName::Branch(BRANCH.to_owned()) });
        assert_eq!(merge_request, expected("merge_request"));
        assert_eq!(pipeline, expected("pipeline"));
    }

    #[test]
    fn only_the_first_opening_of_a_merge_request_causes_no_look() {
        let of = |action: &str| {
            let attributes = json!({"iid": 3, "source_branch": BRANCH, "action": action});
            read(&json!({"object_kind": "merge_request", "project": {"id": 7}, "object_attributes": attributes})).err()
        };
        assert_eq!([of("open"), of("reopen")], [Some(Ignored::Opened), None]);
    }

    #[test]
    fn a_branch_pipeline_event_identifies_its_batch_by_the_branch() {
        let of = |branch: &str| {
            read(&json!({"object_kind": "pipeline", "project": {"id": 7}, "object_attributes": {"ref": branch}, "merge_request": null}))
        };
        assert_eq!(of(BRANCH), Ok(Event { kind: "pipeline", project_id: 7, mr_iid: None, batch: BatchName::Branch(BRANCH.to_owned()) }));
        assert_eq!(of("main"), Err(Ignored::OtherBranch));
    }

    #[test]
    fn events_that_are_not_about_a_batch_are_ignored_with_a_reason() {
        let of = |branch: Value, iid: Value| json!({"object_kind": "merge_request", "project": {"id": 7}, "object_attributes": {"iid": iid, "source_branch": branch}});
        assert_eq!(read(&of(json!("feature/x"), json!(3))), Err(Ignored::OtherBranch));
        assert_eq!(read(&of(json!("musterx/y"), json!(3))), Err(Ignored::OtherBranch));
        assert_eq!(read(&of(json!(BRANCH), json!(-3))), Err(Ignored::NoMergeRequest));
        assert_eq!(read(&of(json!(["x"]), json!(3))), Err(Ignored::NoMergeRequest));
        assert_eq!(read(&json!({"object_kind": "pipeline", "project": {"id": 7}, "merge_request": null})), Err(Ignored::NoMergeRequest));
        assert_eq!(read(&json!({"object_kind": "note"})), Err(Ignored::OtherKind));
        assert_eq!(read(&json!({})), Err(Ignored::OtherKind));
        assert_eq!(read(&json!([])), Err(Ignored::NoJson));
        assert_eq!(super::read(b"\xff"), Err(Ignored::NoJson));
    }
}
