//! The keys of the first rule for jobs. With other keys, a job's token could edit a role binding that a person commits later.

use std::collections::BTreeSet;
use std::path::Path;

use deploys::deployed;
use deploys::file_names::is_chart_lock;
use model::paths::check_path;
use model::rules::KeyPattern;
use model::slips::Slip;

use super::paths::DeployPaths;
use crate::commands::base::survey::checkout::Checkout;
use crate::commands::base::survey::services::read_layout;

/// For a repository that has no version yet.
const USUAL_KEY: &str = "image.tag";

/// The patterns for the versions in the files that the rule allows. There is at least one.
pub fn of_versions(root: &Path, checkout: &Checkout, deploys: &DeployPaths) -> Vec<String> {
    // `init` and `doctor` report a layout that is not valid.
    let layout = read_layout(root).ok().flatten();

    let allows = deploys.matcher();
    let mut patterns = BTreeSet::new();
    for path in checkout.paths.iter().filter(|path| allows(path) && check_path(path).is_ok()) {
        let Ok(text) = checkout.text(path) else { continue };
        let places = if is_chart_lock(path) { deployed::keys(path, &text) } else { deployed::keys_by_layout(path, &text, layout.as_ref()) };
        patterns.extend(places.iter().filter_map(|place| KeyPattern::of_version(&place.at)).map(|pattern| pattern.to_string()));
    }
    patterns.retain(|pattern| Slip::in_key(pattern).is_none());

    if patterns.is_empty() { vec![USUAL_KEY.to_owned()] } else { Vec::from_iter(patterns) }
}
