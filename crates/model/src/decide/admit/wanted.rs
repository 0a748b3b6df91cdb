//! Finds the change of a request, and checks whether it is allowed. Admission applies these rules.

use crate::access_layout::AccessLayout;
use crate::request::{Base, GrantChange, Request, RevokeChange, Writes, blob_id, undo};
use crate::{paths, portable};

/// The change that undoes a grant. The error says what to send instead, one sentence for each part.
///
/// It undoes what the grant wrote, also outside the present layout. The round removes all entries that the layout finds.
pub fn undoing(granted: &GrantChange, layout: &AccessLayout) -> Result<RevokeChange, Vec<String>> {
    if granted.is_empty() {
        let problem = "the changes of the grant are not stored any more; send \"change\" (command line: --change) with the changes that remove the access";
        return Err(vec![problem.into()]);
    }
    undo(granted).map(|undone| removing(undone, layout))
}

/// Marks a revoke that changes entries, so that a version of Muster which would leave them in the files refuses it.
pub fn removing(revoke: RevokeChange, layout: &AccessLayout) -> RevokeChange {
    RevokeChange { removes_entries: revoke.removes_entries || layout.listing.is_some(), ..revoke }
}

/// A file without a `base` may only replace a file that the same access wrote. So it gets the content of that file as its base.
pub fn base_on_own_files(writes: &mut Writes, granted: &GrantChange) {
    for file in writes.files.iter_mut().filter(|file| file.base.is_none() && file.content.is_some()) {
        let own = granted.writes.files.iter().find(|own| own.path == file.path).and_then(|own| own.content.as_deref());
        file.base = own.map(|content| Base::Written(blob_id(content)));
    }
}

/// Problems of the files' paths.
pub fn path_problems(request: &Request, writes: &Writes, allowed_prefixes: &[String]) -> Vec<String> {
    let outside = |path: &str| format!("path {path:?} lies outside the partition's allowed prefixes {allowed_prefixes:?}");
    let makes = |path: &str| {
        let file = writes
            .files
            .iter()
            .any(|file| file.path == path && file.content.is_some() && !matches!(file.base, Some(Base::Sha256(_) | Base::Written(_))));
        file || writes.edits.iter().any(|file| file.path == path && file.edit.create)
    };
    let problem = |(path, is_written): (&str, bool)| {
        let form = paths::check_path(path).and_then(|()| if is_written { paths::check_names(path) } else { Ok(()) });
        // An older layout continues to work, and existing files can be changed.
        let form = form.and_then(|()| if request.change.is_some() && makes(path) { portable::check(path) } else { Ok(()) });
        form.err().or_else(|| (!paths::is_allowed(path, allowed_prefixes)).then(|| outside(path)))
    };
    let whole = writes.files.iter().map(|file| (file.path.as_str(), file.content.is_some()));
    whole.chain(writes.edits_by_path().into_keys().map(|path| (path, true))).filter_map(problem).collect()
}
