//! The place in the list of accesses at which a page begins.

use model::ids::{OperationId, SubjectId, TargetKey};

use super::{AccessView, When};

/// After the access of this person to this target.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct AccessCursor {
    pub(super) subject: String,
    pub(super) target: String,
    /// Only in the list of a period: the later grants of this access are still to come.
    pub(super) grant: Option<OperationId>,
}

/// Separates the parts of a cursor. No name contains this character.
const BETWEEN: char = '\n';

impl AccessCursor {
    /// Reads `next_cursor` back.
    pub fn parse(text: &str) -> Result<Self, String> {
        let known = hex::decode(text).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        known.as_deref().and_then(Self::of_parts).ok_or_else(|| "it is no next_cursor of this list".to_owned())
    }

    fn of_parts(text: &str) -> Option<Self> {
        let mut parts = text.splitn(3, BETWEEN);
        let subject = parts.next().filter(|subject| SubjectId::parse(*subject).is_ok())?;
        let target = parts.next().filter(|target| TargetKey::parse(*target).is_ok())?;
        let grant = parts.next().map(OperationId::parse).transpose().ok()?;
        Some(Self { subject: subject.to_owned(), target: target.to_owned(), grant })
    }

    pub(super) fn text_after(access: &AccessView, when: When) -> String {
        let grant = if matches!(when, When::During { .. }) { format!("{BETWEEN}{}", access.operation_id) } else { String::new() };
        hex::encode(format!("{}{BETWEEN}{}{grant}", access.subject_id, access.target_key))
    }
}
