//! What a change knows about the promotion that it belongs to. The plan of the promotion writes it as the member `change.promotion`.

use edits::Action;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{Change, EDITS_MAX, FileEdit, OrderOptions, canonical};
use crate::ids::Principal;
use crate::moment::Moment;
use crate::paths;

/// Most characters of a key, a name or a version.
const TEXT_MAX: usize = 1_024;
/// Each version can lie in several files of its environment.
const PLACES_MAX: usize = 4 * EDITS_MAX;

/// One service of a promotion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PromotionPart {
    /// The same for all services of the promotion.
    pub key: String,
    pub service: String,
    pub from: String,
    pub to: String,
    /// The time of the newest change that the plan has seen.
    pub since: Moment,
    pub sources: Vec<PromotedVersion>,
}

/// A version, and where the source has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PromotedVersion {
    pub version: String,
    /// The key that has the version, and the keys of the source that would override it.
    pub places: Vec<FileEdit>,
    /// The key in each file of the source, the earliest first. Empty if the source has several regions, or is not declared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub layers: Vec<FileEdit>,
}

impl PromotionPart {
    /// A UUID of version 8. It depends on the sender, so nobody can add a change to the promotion of another caller.
    pub fn promotion_id(&self, sender: &Principal) -> String {
        let hash = canonical::hash(&json!([sender, self.key, self.from, self.to]));
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&hash[..16]);
        uuid::Builder::from_custom_bytes(bytes).into_uuid().to_string()
    }

    pub fn places(&self) -> impl Iterator<Item = &FileEdit> {
        self.sources.iter().flat_map(|source| source.places.iter().chain(&source.layers))
    }

    /// An approver of a promotion sees only old and new values. So its change must do nothing else.
    pub(super) fn check(&self, change: &Change, order: OrderOptions) -> Result<(), String> {
        let sets_key = |file: &FileEdit| matches!(file.edit.action, Action::Set(_) | Action::Unset);
        let only_sets_keys = change.sets_values() && change.files().is_empty() && change.edits().iter().all(sets_key);
        if !only_sets_keys || order.hold || order.overwrite {
            return Err("change.promotion is only for a change that sets keys, without hold and overwrite".to_owned());
        }

        if self.sources.len() > EDITS_MAX || self.places().count() > PLACES_MAX {
            return Err(format!("change.promotion has more than {EDITS_MAX} sources or {PLACES_MAX} places"));
        }
        let versions = self.sources.iter().map(|source| &source.version);
        let is_wrong = |text: &String| text.chars().count() > TEXT_MAX || text.chars().any(char::is_control);
        if [&self.key, &self.service, &self.from, &self.to].into_iter().chain(versions).any(is_wrong) {
            return Err(format!("a text of change.promotion is longer than {TEXT_MAX} characters or contains a control character"));
        }
        for file in self.places() {
            paths::check_size(&file.path)?;
            file.edit.check_steps().map_err(|why| why.to_string())?;
        }
        Ok(())
    }
}
