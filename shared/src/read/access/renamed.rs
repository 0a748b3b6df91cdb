//! The accesses that a person has or had to one target under several names. An entry that was renamed by hand keeps its end by them.

use model::ids::{SubjectId, TargetKey};
use model::moment::Moment;
use model::request::GrantChange;
use model::state::AccessStatus;
use mysql_async::prelude::FromRow;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

const READ_ACCESSES: &str = sql!(
    "/* renamed.read_accesses */ SELECT binding.subject_id, binding.target_key, binding.status, binding.expires_at, newest.code, \
        newest.created_at, content.content, binding.version, CURRENT_TIMESTAMP(6) AS now \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (name {FOLDED_NAME} PATH '$.name', target_key {NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = {Spelling::Subject} AND spelling.folded = asked.name \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = spelling.spelled AND binding.target_key = asked.target_key \
    STRAIGHT_JOIN operation newest FORCE INDEX (PRIMARY) ON newest.operation_id = binding.operation_id \
    LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = binding.granted_by_operation_id"
);

#[derive(Debug, Clone, FromRow)]
pub struct NamedAccess {
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    pub status: AccessStatus,
    pub expires_at: Option<Moment>,
    pub version: u64,
    pub now: Moment,
    /// Of its last request.
    code: Option<String>,
    created_at: Moment,
    /// Of its grant.
    content: Option<String>,
}

impl NamedAccess {
    pub fn granted(&self) -> Option<GrantChange> {
        serde_json::from_str(self.content.as_deref()?).ok()
    }

    /// Whether `adopt` has recorded this access without an end, and has then found the entry of `old` gone.
    pub fn has_replaced(&self, old: &Self) -> bool {
        let is_adopted = self.status == AccessStatus::Active && self.expires_at.is_none() && self.code.as_deref() == Some("adopted");
        is_adopted && old.target_key == self.target_key && old.code.as_deref() == Some("absent") && old.created_at >= self.created_at
    }
}

/// Those of these accesses that are stored, in any spelling of the person's name.
pub async fn accesses(store: &Store, wanted: &[(SubjectId, TargetKey)]) -> Result<Vec<NamedAccess>, StoreError> {
    if wanted.is_empty() {
        return Ok(Vec::new());
    }
    let asked: Value = wanted.iter().map(|(name, target)| json!({ "name": name.folded(), "target": target })).collect();
    store.rows(READ_ACCESSES, (asked.to_string(),)).await
}
