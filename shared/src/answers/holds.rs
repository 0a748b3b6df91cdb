//! The answer of `GET /holds` and `DELETE /holds/{id}`.

use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
pub struct Holds<T = Hold> {
    pub holds: Vec<T>,
}

/// What one request holds in one file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Hold {
    pub operation_id: String,
    pub partition: String,
    pub path: String,
    /// Empty: the whole file.
    pub keys: Vec<String>,
    pub holder: String,
    pub reason: Option<String>,
    pub created_at: String,
}
