//! Finds out whether the lists of a checkout name people by logins or by addresses.

use std::collections::BTreeSet;
use std::path::Path;

use api::ops::partitions::PartitionView;
use model::rules::{FILE, Rules};

use super::Names;
use crate::commands::start::setup::calls::places_of;
use crate::input;
use crate::remote::git;

/// The kind of name that most entries of the lists have. An approver counts as one entry. `None`: they name nobody.
pub(super) fn kind_of_names(root: &Path, partitions: &[PartitionView]) -> Option<Names> {
    let text = |path: &str| input::unicode(&root.join(path)).unwrap_or_default();
    let tracked = git(root, &["ls-files", "-z"]).unwrap_or_default();
    let mut names = Vec::new();
    for places in partitions.iter().filter_map(places_of) {
        for path in tracked.split_terminator('\0').filter(|path| places.reads(path)) {
            names.extend(places.read(path, &text(path)).entries.into_iter().map(|entry| entry.access.subject));
        }
    }
    let rules = Rules::parse(&text(FILE)).unwrap_or_default();
    names.extend(rules.rules.iter().flat_map(|rule| &rule.approvers).map(ToString::to_string).collect::<BTreeSet<_>>());
    if names.is_empty() {
        return None;
    }
    let addresses = names.iter().filter(|name| name.trim_start_matches('@').contains('@')).count();
    Some(if addresses * 2 > names.len() { Names::Addresses } else { Names::Logins })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_counts_once_for_each_entry() {
        let folder = tempfile::tempdir().expect("a folder");
        let root = folder.path();
        std::fs::write(root.join("db.yaml"), "members: [bob@example.com]\n").expect("a file");
        std::fs::write(root.join("web.yaml"), "members: [bob@example.com, dana-gh]\n").expect("a file");
        assert!(git(root, &["init"]).is_ok() && git(root, &["add", "."]).is_ok());
        let places = Some(serde_json::json!([{ "path": "{target_key}.yaml", "at": ["members"] }]));
        assert_eq!(kind_of_names(root, &[PartitionView { places, ..PartitionView::default() }]), Some(Names::Addresses));
    }
}
