//! Changes an existing access: one commit removes what the earlier grant wrote, and writes the change of the new grant.

use edits::Action;
use sha2::{Digest, Sha256};

use super::change::GrantChange;
use super::undo::{is_same_place, tells_its_opposite, undo_part};
use super::writes::{Base, FileChange, FileEdit, blob_id};

/// Whether the new grant writes the same as the earlier one.
pub fn is_same(granted: &GrantChange, wanted: &GrantChange) -> bool {
    if granted.listed.is_some() || wanted.listed.is_some() {
        let given = |change: &GrantChange| {
            let attributes = change.listed.as_ref()?.iter().filter(|(_, value)| !value.is_null());
            Some(attributes.map(|(name, value)| (name.clone(), value.clone())).collect::<Vec<_>>())
        };
        return given(granted) == given(wanted);
    }
    let written =
        |change: &GrantChange| change.writes.files.iter().map(|file| (file.path.clone(), file.content.clone())).collect::<Vec<_>>();
    let edits = granted.writes.edits.iter().zip(&wanted.writes.edits);
    written(granted) == written(wanted)
        && granted.writes.edits.len() == wanted.writes.edits.len()
        && edits.into_iter().all(|(a, b)| is_same_edit(a, b))
}

fn is_same_edit(a: &FileEdit, b: &FileEdit) -> bool {
    a.path == b.path && edits::is_same_entry(&a.edit, &b.edit)
}

/// Turns the grant `wanted` into a change of the access that `granted` created. Its edits apply to the files without the earlier grant, so
/// a revoke can undo all of it. If parts of the earlier grant cannot be undone, the error says for each part what to send.
pub fn replace(granted: &GrantChange, mut wanted: GrantChange) -> Result<GrantChange, Vec<String>> {
    for file in &mut wanted.writes.files {
        if let Some(own) = granted.writes.files.iter().find(|own| own.path == file.path) {
            file.base = base_over(own, file);
        }
    }
    let edited = wanted.writes.edits_by_path();
    let is_written = |path: &str| wanted.writes.files.iter().any(|file| file.path == path);
    let own_whole = granted.writes.files.iter().filter(|file| edited.contains_key(file.path.as_str()));
    let problems: Vec<String> = own_whole
        .map(|file| format!("the file {:?} belongs to this access alone; send its new content in change.files instead of edits", file.path))
        .collect();
    if !problems.is_empty() {
        return Err(problems);
    }
    // Several edits of one key are undone together, because the undo of each expects the value that it wrote.
    let shares_key = |edit: &FileEdit| {
        matches!(edit.edit.action, Action::Set(_) | Action::Unset)
            && granted.writes.edits.iter().filter(|one| is_same_place(one, edit)).count() > 1
    };
    // An edit that has found its own value has no inverse. Its repetition needs none.
    let repeats_idle_edit =
        |edit: &FileEdit| wanted.writes.edits.contains(edit) && !granted.undo.iter().any(|seen| is_same_place(seen, edit));
    let stays = |edit: &FileEdit| {
        let is_wanted = wanted.writes.edits.iter().any(|one| is_same_edit(one, edit));
        is_wanted && (tells_its_opposite(edit) || repeats_idle_edit(edit)) && !shares_key(edit)
    };
    let back = undo_part(granted, |file| !is_written(&file.path), |edit| !is_written(&edit.path) && !stays(edit))?;
    wanted.instead_of = (!back.is_empty()).then_some(back);
    Ok(wanted)
}

/// The `base` of a file that the access wrote, and that the new grant writes again. If the file existed before the access, its `base` still
/// prevents that a revoke deletes it.
fn base_over(own: &FileChange, wanted: &FileChange) -> Option<Base> {
    let given = wanted.base.clone();
    let Some(content) = &own.content else { return given };
    let own_hash = hex::encode(Sha256::digest(content));
    let existed_before = matches!(own.base, Some(Base::Sha256(_)));
    if existed_before {
        return given.or(Some(Base::Sha256(own_hash)));
    }

    let is_repeated = wanted.content == own.content;
    let as_granted = Base::Written(blob_id(content));
    match given {
        None => Some(as_granted),
        Some(Base::Sha256(hash)) if hash == own_hash => Some(as_granted),
        // The file gets the content of the access again, so a revoke may still delete it.
        Some(Base::Absent) if is_repeated => Some(as_granted),
        Some(Base::Sha256(hash)) if is_repeated => Some(Base::Written(hash)),
        given => given,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::request::undo;
    use serde_json::{Value, json};

    fn change(written: &Value) -> GrantChange {
        serde_json::from_value(written.clone()).unwrap()
    }

    #[test]
    fn all_edits_of_one_key_are_undone_together() {
        let set = |value: &str, was: &str| json!({ "path": "t.yaml", "at": ["role"], "set": value, "was": was });
        let granted = change(&json!({ "edits": [set("b", "a"), set("c", "b")] }));
        let replaced = replace(&granted, granted.clone()).unwrap();
        assert_eq!(json!(replaced.instead_of), json!({ "edits": [set("b", "c"), set("a", "b")] }));
    }

    fn replaced(granted: &Value, wanted: &Value) -> Result<Value, Vec<String>> {
        replace(&change(granted), change(wanted)).map(|change| serde_json::to_value(change).unwrap())
    }

    fn joins(role: &str) -> Value {
        json!({ "path": "t.yaml", "at": ["members"], "add": { "user": "ann", "role": role }, "by": "user" })
    }

    #[test]
    fn a_change_replaces_the_old_entry_by_the_new_one() {
        let pager = json!({ "path": "t.yaml", "at": ["pager", "ann"], "set": 7, "was": null });
        let granted = json!({ "edits": [joins("reader"), pager] });
        let wanted = json!({ "edits": [joins("admin"), pager] });
        let gone = json!({ "path": "t.yaml", "at": ["members"], "remove": { "user": "ann", "role": "reader" }, "by": "user" });
        let both = replaced(&granted, &wanted).unwrap();
        assert_eq!(both, json!({ "edits": [joins("admin"), pager], "instead_of": { "edits": [gone] } }));
        assert!(!is_same(&change(&granted), &change(&both)) && is_same(&change(&wanted), &change(&both)));
        // A revoke undoes the change, and does not restore the entry that the change replaced.
        let undone = serde_json::to_value(undo(&change(&both)).unwrap()).unwrap();
        assert_eq!(undone["edits"][1]["remove"], json!({ "user": "ann", "role": "admin" }));
        assert_eq!(undone["edits"].as_array().unwrap().len(), 2);
    }

    #[test]
    fn an_entry_in_another_letter_case_is_the_same() {
        let exact = |name: &str| json!({ "edits": [{ "path": "t.yaml", "at": ["members"], "add": name, "any_case": false }] });
        let any_case = |name: &str| json!({ "edits": [{ "path": "t.yaml", "at": ["members"], "add": name, "any_case": true }] });
        assert!(is_same(&change(&any_case("Ann")), &change(&any_case("ann"))));
        assert!(is_same(&change(&exact("ann")), &change(&any_case("ann"))));
        assert!(!is_same(&change(&exact("Ann")), &change(&exact("ann"))));
    }

    #[test]
    fn a_change_updates_a_file_or_deletes_it_at_its_old_path() {
        let file = |path: &str, content: &str| json!([{ "path": path, "content": content }]);
        let written = json!({ "written": blob_id("old") });
        let same_place = replaced(&file("a", "old"), &file("a", "new")).unwrap();
        assert_eq!(same_place, json!({ "files": [{ "path": "a", "content": "new", "base": written }] }));
        let moved = replaced(&file("a", "old"), &file("b", "new")).unwrap();
        assert_eq!(moved["instead_of"], json!({ "files": [{ "path": "a", "content": null, "base": written }] }));
        let hash = hex::encode(Sha256::digest("old"));
        let with_hash = json!([{ "path": "a", "content": "new", "base": { "sha256": hash } }]);
        assert_eq!(replaced(&file("a", "old"), &with_hash).unwrap(), same_place);
    }

    #[test]
    fn no_revoke_deletes_a_file_that_existed_before_the_grant() {
        let granted = json!([{ "path": "a", "content": "old", "base": { "sha256": "0" } }]);
        let both = replaced(&granted, &json!([{ "path": "a", "content": "new" }])).unwrap();
        assert_eq!(both[0]["base"], json!({ "sha256": hex::encode(Sha256::digest("old")) }));
        assert!(undo(&change(&both)).unwrap_err()[0].contains("was there before"));
        assert!(replaced(&granted, &json!([{ "path": "b", "content": "new" }])).unwrap_err()[0].contains("was there before"));
        let edited = json!({ "edits": [{ "path": "a", "add": "ann" }] });
        assert!(replaced(&granted, &edited).unwrap_err()[0].contains("change.files"));
    }
}
