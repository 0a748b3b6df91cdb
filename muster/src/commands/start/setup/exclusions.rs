//! Keeps the files of the CI out of a plan. The server refuses an exclusion in a folder that may have accesses.

use std::collections::BTreeMap;

use model::access_layout::Listing;
use serde_json::{Value, json};

use super::wrong;
use crate::client::failure::Failure;
use crate::commands::base::folders::Checkout;

/// Folders and files that requests must not change, each with the file of the CI that causes this.
pub type Causes = BTreeMap<String, String>;

/// `None`: there are no places, or they have a mistake, which the server reports.
pub fn listing_of(places: &[Value]) -> Option<Listing> {
    if places.is_empty() {
        return None;
    }
    Listing::of_places(json!(places)).ok()
}

/// Whether the server's own check of the places accepts the exclusion of this part.
pub fn can_exclude(listing: Option<&Listing>, part: &str) -> bool {
    let Some(listing) = listing else { return true };
    let without = listing.problems(&[String::new()]);
    listing.problems(&[String::new(), format!("!{part}")]) == without
}

/// Why Muster must not propose this place.
pub fn objection(checkout: &Checkout<'_>, place: &Value) -> Option<String> {
    let listing = listing_of(std::slice::from_ref(place))?;
    let file = checkout.unprotected_ci_files().find(|file| !can_exclude(Some(&listing), file))?;
    Some(format!("its folder has {file}, which looks like a file of the CI; move that file, or name the folders with --allow"))
}

/// Fails if the server would refuse one of these exclusions.
pub fn check(listing: Option<&Listing>, causes: &Causes) -> Result<(), Failure> {
    let Some((_, file)) = causes.iter().find(|(part, _)| !can_exclude(listing, part)) else { return Ok(()) };
    let why =
        format!("nothing was done, because {file} looks like a file of the CI, and Muster cannot exclude it from the folder of a place");
    Err(wrong(why)
        .then("Move that file, or give the place a narrower path. If requests may change the file, name the folders with --allow."))
}

/// For the files of the CI that the folders of `--allow` contain.
pub fn warnings(listing: Option<&Listing>, causes: &Causes) -> Vec<String> {
    let mut options = Vec::new();
    let mut warnings = Vec::new();
    for (part, file) in causes {
        if can_exclude(listing, part) {
            options.push(format!("--allow '!{part}'"));
        } else {
            warnings
                .push(format!("A request can change {file}, which looks like a file of the CI. Move it out of the folder of the place"));
        }
    }

    if !options.is_empty() {
        warnings.push(format!("A request can change files of the CI, and so its own checks. To exclude them, add {}", options.join(" ")));
    }
    warnings
}

pub fn in_words(part: &str, file: &str) -> String {
    let cause = if part == file { "it" } else { file };
    format!("{part}, because {cause} looks like a file of the CI")
}
