//! What the reader of a branch stores after a restore.

use model::ids::OperationId;
use model::message::restrictions::MarkedFile;
use model::moment::Moment;
use shared::transactions::values::record_lost::{Gaps, RecordLost};

use crate::{partition_key, subject, target};

/// A commit in which build 60 has set the tag of the shop. Its id is that of the request.
pub fn lost_build(request: OperationId, partition: &str, on: &str) -> RecordLost {
    let commit = request.to_string();
    let file = MarkedFile {
        request,
        subject: subject("shop:tag"),
        target: target(on),
        requester: Some(subject("olga")),
        path: "access/apps/shop.yaml".into(),
        places: Some(vec![serde_json::from_str(r#"{"at": ["tag"], "unset": true}"#).expect("a place")]),
        sequence: Some(60),
        is_inherited: false,
        is_of_place: true,
        holds: false,
    };
    let landed_at = Moment::parse("2020-01-31T09:00:00Z").expect("a time");
    RecordLost { partition: partition_key(partition), commit, landed_at, files: vec![file], gaps: Gaps::default() }
}
