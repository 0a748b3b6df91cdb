//! What a person should know before one value is copied.

use model::decide::values::Kept;
use model::request::FileEdit;

use super::copied::Copied;
use crate::file::Files;
use crate::markers::flux_warning;
use crate::versions::is_step_down;

/// `to` is the destination.
pub(super) fn of(copied: &Copied, files: &Files<'_>, to: &str) -> Vec<String> {
    let mut notes = Vec::new();
    if copied.stays() {
        return notes;
    }
    let FileEdit { path, edit } = copied.place();
    let [old, replaced, new] = [&copied.old, copied.replaced(), &copied.new].map(|value| value.in_words().unwrap_or_default());

    if copied.added.is_some() && copied.old != Kept::Missing {
        let shared = &copied.pair.to.path;
        notes.push(format!("{to} inherits {old} from {shared}. This adds an override, so later edits of that value do not reach {to}."));
    }
    if copied.underway.is_some() {
        notes.push(format!("{to} has {old}, and a change to {replaced} is underway. This promotion comes after it."));
    }
    let followers: Vec<&str> =
        copied.layers.followers.iter().filter(|(_, files)| files.contains(path)).map(|(name, _)| name.as_str()).collect();
    if !followers.is_empty() {
        notes.push(format!("By inheritance from {path}, {new} also reaches {}.", followers.join(", ")));
    }

    if is_step_down(&replaced, &new) {
        notes.push(format!("Warning: {new} is lower than {replaced}."));
    }
    if new == "latest" || new.ends_with(":latest") {
        notes.push(format!("Warning: the tag latest names no fixed image, so {to} may run one that nobody has tested."));
    }
    if let Some(Ok(file)) = files.get(path.as_str()) {
        notes.extend(flux_warning(file, edit).map(|warning| format!("Warning: {warning}")));
    }
    notes
}
