//! Finds reasons in the history of values not to promote a version.
//!
//! Each history here has the changes of one file, the newest first.

use edits::Edit;
use edits::images::ImageRef;
use serde_json::Value;

use super::copy::is_set;
use super::pairs::whole_value;
use super::{Copied, Direction};
use crate::decide::values::Kept;
use crate::decide::values::changed::Landed;
use crate::state::ApplyStatus;

/// A job may have set the whole image, and not only its tag.
fn changes_of<'h>(place: &Edit, history: &'h [Landed]) -> Vec<&'h Landed> {
    let is_same_key = |other: &Edit| whole_value(&other.at) == whole_value(&place.at) && edits::collide(other, place);
    history.iter().filter(|change| change.place.as_ref().is_some_and(is_same_key)).collect()
}

/// The history may have a whole image, and under another name.
fn has_version(kept: &Kept, copied: &Copied) -> bool {
    if let (Kept::Value(Value::String(image)), Kept::Value(Value::String(new))) = (kept, &copied.new) {
        let version = ImageRef::of(image).version;
        let is_same = if copied.pair.is_image() {
            let new_version = ImageRef::of(new).version;
            version == new_version || new_version.strip_prefix(':') == Some(image.as_str())
        } else {
            version.strip_prefix(':') == Some(new.as_str())
        };
        if is_same {
            return true;
        }
    }
    kept.in_words() == copied.new.in_words()
}

/// The version that the destination would get. `None`: the key stays, or is removed.
fn new_version(copied: &Copied) -> Option<String> {
    if copied.stays() || !is_set(&copied.new) { None } else { copied.new.in_words() }
}

/// Why the value does not count as applied in the source. The check of a later request of the file has applied it, too.
pub fn unapplied(copied: &Copied, history: &[Landed], Direction { from, .. }: Direction<'_>) -> Option<String> {
    let version = new_version(copied)?;
    let mut with_version = changes_of(&copied.pair.from.edit, history);
    with_version.truncate(with_version.iter().take_while(|change| has_version(&change.new, copied)).count());
    let (Some(newest), Some(first)) = (with_version.first(), with_version.last()) else {
        return Some(format!("{version} is not known to be applied in {from}, because Muster has not read the commit that set it"));
    };
    if newest.apply_status == Some(ApplyStatus::Failed) {
        return Some(format!("{version} has failed to apply in {from}"));
    }

    let mut since = history.iter().filter(|change| change.position() >= first.position());
    if since.any(|change| change.apply_status == Some(ApplyStatus::Applied)) {
        return None;
    }
    Some(match newest.apply_status {
        Some(_) => format!("{version} has not been applied in {from}"),
        None => format!("{version} is not known to be applied in {from}, because Muster has followed no check of {}", newest.origin()),
    })
}

/// Says who has taken the value away in the destination: a hold, or a commit that has returned to an earlier value.
pub fn rolled_back(copied: &Copied, history: &[Landed], Direction { to, .. }: Direction<'_>) -> Option<String> {
    let version = new_version(copied)?;
    let changes = changes_of(&copied.pair.to.edit, history);
    let at = changes.iter().position(|change| has_version(&change.old, copied) && !has_version(&change.new, copied))?;
    let change = changes[at];

    let had_value = changes[at + 1..].iter().any(|earlier| earlier.old.is_same(&change.new));
    let is_revert = change.operation_id.is_none() && change.new != Kept::Missing && had_value;
    (change.is_hold || is_revert).then(|| format!("{version} was rolled back in {to} by {}", change.origin()))
}
