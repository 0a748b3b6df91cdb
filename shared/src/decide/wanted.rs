//! Finds the change of a request, and checks whether it is allowed. Admission applies these rules.

use crate::layout::Layout;
use crate::request::{Base, Change, Entries, Request, blob_id, undo};
use crate::state::Action;
use crate::{paths, portable};

/// Returns the request's own change. Without one, a grant gets the change from the partition's layout, and a revoke
/// gets the change that undoes its grant. The error says what to send instead, one sentence for each part.
///
/// `granted`: for a revoke, the change of the access's grant; for a grant that replaces a failed one, the change of the failed grant.
pub fn wanted(request: &Request, layout: &Layout, granted: Option<&Change>) -> Result<Change, Vec<String>> {
    match (&request.change, request.action) {
        (Some(change), _) => Ok(over_own_files(change.clone(), granted)),
        (None, Action::Grant) => layout.grant(request).map(|change| over_own_files(change, granted)).map_err(|why| vec![why]),
        (None, Action::Change) => Err(vec!["change is missing".into()]),
        // A revoke undoes what the grant wrote, also outside the present layout. The round removes all entries that the layout finds.
        (None, Action::Revoke) => match granted.filter(|granted| !granted.is_empty()) {
            Some(granted) => undo(granted).map(|undone| removing(undone, layout)),
            None => Err(vec![
                "the changes of the grant are not stored any more; send \"change\" with the changes that remove the access".into(),
            ]),
        },
    }
}

/// Marks a revoke that changes entries, so that a version of Muster which would leave them in the files refuses it.
pub fn removing(change: Change, layout: &Layout) -> Change {
    Change { entries: change.entries.or(layout.listing.as_ref().map(|_| Entries::Removed)), ..change }
}

/// A file without a `base` may only replace a file that the same access wrote.
fn over_own_files(mut change: Change, granted: Option<&Change>) -> Change {
    let granted = granted.map(|granted| &granted.files[..]).unwrap_or_default();
    for file in change.files.iter_mut().filter(|file| file.base.is_none() && file.content.is_some()) {
        let own = granted.iter().find(|own| own.path == file.path).and_then(|own| own.content.as_deref());
        file.base = own.map(|content| Base::Written(blob_id(content)));
    }
    change
}

/// Problems of the files' paths. A grant can be undone even if its paths are not allowed any more, because an access must stay revocable.
pub fn path_problems(request: &Request, change: &Change, allowed_prefixes: &[String]) -> Vec<String> {
    if request.action == Action::Revoke && request.change.is_none() {
        return Vec::new();
    }
    let outside = |path: &str| format!("path {path:?} lies outside the partition's allowed prefixes {allowed_prefixes:?}");
    let makes = |path: &str| {
        let file = change
            .files
            .iter()
            .any(|file| file.path == path && file.content.is_some() && !matches!(file.base, Some(Base::Sha256(_) | Base::Written(_))));
        file || change.edits.iter().any(|file| file.path == path && file.edit.create)
    };
    let problem = |(path, is_written): (&str, bool)| {
        let form = paths::check_path(path).and_then(|()| if is_written { paths::check_names(path) } else { Ok(()) });
        // An older layout continues to work, and existing files can be changed.
        let form = form.and_then(|()| if request.change.is_some() && makes(path) { portable::check(path) } else { Ok(()) });
        form.err().or_else(|| (!paths::is_allowed(path, allowed_prefixes)).then(|| outside(path)))
    };
    let whole = change.files.iter().map(|file| (file.path.as_str(), file.content.is_some()));
    whole.chain(change.edits_by_path().into_keys().map(|path| (path, true))).filter_map(problem).collect()
}
