//! Shows how the accesses differ from the target branch.

use api::ops::branch::{AccessName, Counted, DifferingAccess};

use super::phrases::{counted, form, partition_option};
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

/// `listed` has the first of the `count` accesses that differ.
pub fn show_differing(compared: usize, count: usize, listed: &[DifferingAccess], screen: &Screen) {
    let start = format!("Compared {} with the target branch", counted(compared, "recorded access"));
    if count == 0 {
        return screen.say(&format!("{start}: none differs."));
    }
    screen.say(&format!("{start}: {count} {}.", form(count, "differs", "differ")));
    let row = |one: &DifferingAccess| {
        let edit = one.by_hand.as_ref().map(|edit| format!(" ({edit})")).unwrap_or_default();
        [one.subject_id.clone(), one.target_key.clone(), format!("{}{edit}", one.reason)]
    };
    screen.table(&["PERSON", "TARGET", "REASON"], listed.iter().map(row));
    if listed.iter().any(|one| !one.gone || one.by_hand.is_some()) {
        screen.say("If the entries are right, `muster adopt` confirms them.");
    }
    if listed.iter().any(|one| one.gone && one.by_hand.is_none()) {
        screen.say("`muster adopt` ends the accesses that are missing. After that, `muster grant` can write one again.");
    }
}

pub fn show_unrecorded(partition: &str, Counted { count, accesses }: &Counted<AccessName>, screen: &Screen) {
    if *count > 0 {
        let which = format!("{} on the branch {}", counted(*count, "access"), form(*count, "is", "are"));
        let verb = if accesses.iter().any(|one| one.by_hand.is_some()) { "confirm" } else { "record" };
        screen.say(&format!("{which} not {verb}ed. `muster adopt{}` {verb}s {}:", partition_option(partition), form(*count, "it", "them")));
        list(accesses, screen);
        if accesses.iter().any(|one| one.by_hand.is_some()) {
            screen.say("`muster revoke` removes a wrong entry. For an ended access or an offboarded person, `adopt` needs --take-back.");
        }
    }
}

pub fn list(accesses: &[AccessName], screen: &Screen) {
    if screen.is_terminal() && accesses.iter().any(|one| one.by_hand.is_some()) {
        let edit = |one: &AccessName| one.by_hand.as_ref().map(ToString::to_string).unwrap_or_default();
        screen.table(&["PERSON", "TARGET", "EDIT"], accesses.iter().map(|one| [one.subject_id.clone(), one.target_key.clone(), edit(one)]));
    } else if !accesses.is_empty() {
        screen.table(&["PERSON", "TARGET"], accesses.iter().map(|one| [one.subject_id.clone(), one.target_key.clone()]));
    }
}

pub fn all_read(unreadable: &[String], unmatched: &[String]) -> Result<(), Failure> {
    let why = if !unreadable.is_empty() {
        "some files or entries cannot be read, and they may contain accesses"
    } else if !unmatched.is_empty() {
        "a place matches nothing on the target branch; correct it with `muster partition set --places`"
    } else {
        return Ok(());
    };
    Err(Failure::new(Kind::No, why).shown())
}
