//! Returns the name of an image with its tag, if one change has set both. A change of only the name, such as a new registry, stays.

use model::decide::values::changed::Landed;

use super::stack::Point;
use super::{Step, by_key};

/// Muster reads the change of a name only when a rollback needs it, and stores it before all others. This gives it the position of the
/// tag that the same commit has changed. `of_file` has the changes of all keys.
pub fn align(history: &mut [Landed], of_file: &[Landed]) {
    for name in history.iter_mut().filter(|change| change.operation_id.is_none() && !change.changes_nothing()) {
        let is_same_commit = |tag: &&Landed| tag.operation_id.is_none() && tag.merge_sha == name.merge_sha && !tag.changes_nothing();
        if let Some(tag) = of_file.iter().filter(is_same_commit).find(|tag| is_name_of(name, tag)) {
            name.batch_id = tag.batch_id;
            name.entry.clone_from(&tag.entry);
        }
    }
}

/// Adds the name to a tag, and the tag to a name.
pub(super) fn add_partners<'h>(steps: &mut Vec<Step<'h>>, history: &'h [Landed]) {
    let keys = by_key(history);
    for changes in keys.values() {
        let present = changes[0];
        if steps.iter().any(|step| step.present.key == present.key) {
            continue;
        }

        let is_partner = |step: &&Step<'h>| is_name_of(present, step.present) || is_name_of(step.present, present);
        let undoes_joint_change = |step: &&Step<'h>| {
            let own = keys.get(step.present.key.as_str()).map(Vec::as_slice).unwrap_or_default();
            let mut undone = own.iter().filter(|&&change| is_after(change, step.seen) && !change.changes_nothing());
            undone.any(|change| changes.iter().any(|other| other.position() == change.position() && !other.changes_nothing()))
        };
        let Some(seen) = steps.iter().filter(|step| !step.stays()).filter(is_partner).find(undoes_joint_change).map(|step| step.seen)
        else {
            continue;
        };

        if let Some(&next) = changes.iter().rfind(|&&change| is_after(change, seen))
            && !next.old.is_same(&present.new)
        {
            steps.push(Step { to: &next.old, ..Step::new(present, seen) });
        }
    }
}

fn is_after(change: &Landed, point: Point<'_>) -> bool {
    Point::After(change).time() > point.time()
}

fn is_name_of(name: &Landed, tag: &Landed) -> bool {
    name.place.iter().zip(&tag.place).any(|(name, tag)| edits::is_name_of(name, tag))
}
