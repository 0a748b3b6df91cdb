//! Checks whether the members' changes are on the target branch, at the commit that merged the batch.
//!
//! Other commits change the same files. So a change is on the branch if applying it again would change nothing.

use std::collections::{BTreeMap, BTreeSet};

use edits::Edit;
use places::{Places, Wish};

use crate::decide::claim::render::{Expelled, texts_of};
use crate::decide::values::Kept;
use crate::decide::values::values_of;
use crate::files::{BaseFile, BaseFiles};
use crate::ids::OperationId;
use crate::request::{Change, FileChange, FileEdit, GrantChange, blob_id};

/// How a file that a member created is compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Judged {
    /// It must have exactly the member's content.
    AsRendered,
    /// Any content is accepted, by an operator's order.
    AsItIs,
}

/// Code of a member if its change is not on the branch as it was rendered.
pub const OTHER_CONTENT: &str = "merged_other_content";

/// Whole files that existed before and now differ from the written content. Their texts at the start commit and now show whether another
/// commit changed only other lines.
pub fn in_doubt(members: &[(OperationId, Change)], start: &BaseFiles, now: &BaseFiles) -> BTreeSet<String> {
    let files = members.iter().flat_map(|(_, change)| change.files());
    let doubtful = files.filter(|file| {
        file.content.is_some() && !is_exact(file, now.get(&file.path)) && start.contains_key(&file.path) && now.contains_key(&file.path)
    });
    doubtful.map(|file| file.path.clone()).collect()
}

/// The members with a change that is missing on the branch, each with a file that lacks the change.
pub fn missing(members: &[(OperationId, Change)], start: &BaseFiles, now: &BaseFiles, judged: Judged) -> Vec<Expelled> {
    let unheld = unheld_edits(members, now);
    let missing = members.iter().filter_map(|(operation, change)| {
        let lost = change.all_files().find(|file| !is_there(file, start.get(&file.path), now.get(&file.path), judged));
        let path = lost.map(|file| file.path.as_str()).or_else(|| unheld.get(operation).copied())?;
        let reason = format!("{path:?} was merged with content that differs from the request");
        Some(Expelled { operation: operation.clone(), code: OTHER_CONTENT, reason })
    });
    missing.collect()
}

/// The members that want entries which the layout does not find, or whose removed entries it still finds.
pub fn unheld_wishes(places: &Places, members: &[(OperationId, Change)], now: &BaseFiles) -> Vec<Expelled> {
    let (operations, wishes): (Vec<&OperationId>, Vec<Wish>) =
        members.iter().flat_map(|(operation, change)| change.wishes(places).into_iter().map(move |wish| (operation, wish))).unzip();
    let unheld = operations.into_iter().zip(places.holds(&texts_of(places, now), &wishes)).filter_map(|(operation, held)| {
        let reason = format!("the merged content differs from the request: {}", held.err()?);
        Some(Expelled { operation: operation.clone(), code: OTHER_CONTENT, reason })
    });
    let mut unheld: Vec<Expelled> = unheld.collect();
    unheld.dedup_by(|one, other| one.operation == other.operation);
    unheld
}

fn is_exact(file: &FileChange, now: Option<&BaseFile>) -> bool {
    file.content.as_deref().map(blob_id).as_ref() == now.map(|now| &now.blob_id)
}

fn is_there(file: &FileChange, start: Option<&BaseFile>, now: Option<&BaseFile>, judged: Judged) -> bool {
    let text = |found: Option<&BaseFile>| found.and_then(|found| found.text.clone()?.ok());
    let is_taken = judged == Judged::AsItIs && file.content.is_some() && start.is_none() && now.is_some();
    is_taken
        || is_exact(file, now)
        || match (&file.content, text(start), text(now)) {
            (Some(ours), Some(start), Some(now)) => keeps_lines(&start, ours, &now),
            _ => false,
        }
}

/// Whether `now` contains all lines that `ours` added to `start`, and none of those that it removed.
fn keeps_lines(start: &str, ours: &str, now: &str) -> bool {
    let count = |text: &str| {
        let mut lines: BTreeMap<String, i64> = BTreeMap::new();
        text.lines().for_each(|line| *lines.entry(line.to_owned()).or_default() += 1);
        lines
    };
    let start = count(start);
    let ours = count(ours);
    let now = count(now);
    let of = |lines: &BTreeMap<String, i64>, line: &str| lines.get(line).copied().unwrap_or_default();
    start.keys().chain(ours.keys()).all(|line| {
        let was = of(&start, line);
        let wanted = of(&ours, line);
        let is = of(&now, line);
        match wanted.cmp(&was) {
            std::cmp::Ordering::Greater => is >= wanted,
            std::cmp::Ordering::Less => is <= wanted,
            std::cmp::Ordering::Equal => true,
        }
    })
}

/// A rollback can write `0644`, which its edit has only as a text, or a value that only Git has. So the edit would change the file again.
fn has_value(change: &Change, path: &str, now: &BaseFiles, edit: &Edit) -> bool {
    let file = FileEdit { path: path.to_owned(), edit: edit.clone() };
    let wanted = match change.written_in_for(&file) {
        Some(one) if one.replaced_commit().is_some() => one.file.value(&file),
        _ => Some(values_of(edit).1),
    };
    let Some(Ok(text)) = now.get(path).and_then(|file| file.text.as_ref()) else { return false };
    edits::entries_at(path, text, &[edit]).remove(0).is_ok_and(|found| Some(found.map_or(Kept::Missing, Kept::Value)) == wanted)
}

/// For each member with edits that are missing on the branch, a file that lacks them.
fn unheld_edits<'m>(members: &'m [(OperationId, Change)], now: &BaseFiles) -> BTreeMap<&'m OperationId, &'m str> {
    let mut by_path: BTreeMap<&str, (Vec<&OperationId>, Vec<Vec<Edit>>)> = BTreeMap::new();
    let mut unheld = BTreeMap::new();
    for (operation, change) in members {
        // In the files that the change edits, its own edits are compared. In all other files, the earlier grant's edits must be undone.
        // A grant by the layout may write its entry where the earlier one was.
        let mut wanted = match change {
            Change::Grant(GrantChange { instead_of: Some(earlier), listed: None, .. }) => earlier.edits_by_path(),
            _ => BTreeMap::new(),
        };
        wanted.extend(change.writes().edits_by_path());
        for (path, edits) in wanted {
            let (operations, lists) = by_path.entry(path).or_default();
            operations.push(operation);
            let mut lasting = edits::lasting(&edits);
            if change.is_rollback() {
                lasting.retain(|edit| !has_value(change, path, now, edit));
                // Such an edit names only a part of its item, which any form of the item has.
                if change.has_values_in_git() && now.contains_key(path) && !lasting.is_empty() {
                    unheld.insert(operation, path);
                }
            }
            lists.push(lasting);
        }
    }
    for (path, (operations, lists)) in by_path {
        let text = match now.get(path).map(|found| &found.text) {
            None => None,
            Some(Some(Ok(text))) => Some(text.as_str()),
            Some(_) => {
                unheld.extend(operations.into_iter().map(|operation| (operation, path)));
                continue;
            }
        };
        let outcomes = edits::apply(path, text, &lists).outcomes;
        let lost = operations.into_iter().zip(outcomes).filter(|(_, outcome)| !outcome.as_ref().is_ok_and(|result| !result.changed));
        unheld.extend(lost.map(|(operation, _)| (operation, path)));
    }
    unheld
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::files::Kind;
    use serde_json::{Value, json};

    fn files(files: &[(&str, &str)]) -> BaseFiles {
        let found = |text: &str| BaseFile { kind: Kind::File, blob_id: blob_id(text), sha256: None, text: Some(Ok(text.into())) };
        files.iter().map(|(path, text)| ((*path).to_owned(), found(text))).collect()
    }

    fn lost(change: Value, start: &[(&str, &str)], now: &[(&str, &str)]) -> bool {
        let members = [(OperationId::new(), Change::Grant(serde_json::from_value(change).unwrap()))];
        !missing(&members, &files(start), &files(now), Judged::AsRendered).is_empty()
    }

    #[test]
    fn an_entry_counts_as_merged_despite_other_changes() {
        let ann = || json!({ "edits": [{ "path": "t.txt", "add": "ann" }] });
        assert!(!lost(ann(), &[("t.txt", "ben\n")], &[("t.txt", "# new\neve\nann\n")]));
        assert!(lost(ann(), &[("t.txt", "ben\n")], &[("t.txt", "ben\n")]));
        assert!(lost(ann(), &[("t.txt", "ben\n")], &[]));
        assert!(!lost(json!({ "edits": [{ "path": "t.txt", "remove": "ann" }] }), &[("t.txt", "ann\n")], &[]));
    }

    #[test]
    fn only_the_last_value_of_a_key_must_be_on_the_branch() {
        let set = |value: &str| json!({ "path": "t.yaml", "at": ["role"], "set": value });
        let twice = || json!({ "edits": [set("b"), set("c")] });
        assert!(!lost(twice(), &[("t.yaml", "role: a\n")], &[("t.yaml", "role: c\n")]));
        assert!(lost(twice(), &[("t.yaml", "role: a\n")], &[("t.yaml", "role: b\n")]));
    }

    #[test]
    fn an_entry_that_was_removed_and_added_again_counts_as_merged() {
        let edit = |action: &str, entry: Value| json!({ "path": "t.yaml", "at": ["members"], action: entry, "by": "user" });
        let inside = json!({ "path": "t.yaml", "at": ["members", { "user": "ann" }, "role"], "set": "x" });
        let add = edit("add", json!({ "user": "ann", "role": "lead" }));
        let before = [("t.yaml", "members:\n  - {user: ann, role: dev}\n")];
        let after = [("t.yaml", "members:\n  - {user: ann, role: lead}\n  - {user: ben, role: dev}\n")];
        for edits in [
            json!([edit("remove", json!({ "user": "ann" })), add]),
            json!([inside, edit("remove", json!({ "user": "ann", "role": "dev" })), add]),
        ] {
            assert!(!lost(json!({ "edits": edits }), &before, &after), "{edits}");
            assert!(lost(json!({ "edits": edits }), &before, &before), "{edits}");
        }
    }

    #[test]
    fn a_removal_does_not_hide_a_missing_edit_of_another_entry() {
        let change = json!({ "edits": [
            { "path": "t.yaml", "at": ["members", { "group": "ops" }, "role"], "set": "lead" },
            { "path": "t.yaml", "at": ["members"], "remove": { "user": "ann" }, "by": "user" },
        ]});
        assert!(lost(change.clone(), &[], &[("t.yaml", "members:\n  - {group: ops, role: dev}\n")]));
        assert!(!lost(change, &[], &[("t.yaml", "members:\n  - {group: ops, role: lead}\n")]));
    }

    #[test]
    fn an_operator_can_accept_a_created_file_with_other_content() {
        let members = [(OperationId::new(), Change::Grant(serde_json::from_value(json!([{ "path": "t", "content": "a" }])).unwrap()))];
        let missing = |now: &[(&str, &str)], judged| missing(&members, &BaseFiles::new(), &files(now), judged).len();
        assert_eq!(
            (missing(&[("t", "b")], Judged::AsRendered), missing(&[("t", "b")], Judged::AsItIs), missing(&[], Judged::AsItIs)),
            (1, 0, 1)
        );
    }

    #[test]
    fn a_whole_file_counts_as_merged_if_only_other_lines_changed() {
        let ours = || json!([{ "path": "t", "content": "a\nb\nann\n" }]);
        let start = [("t", "a\nb\nben\n")];
        assert!(!lost(ours(), &start, &[("t", "A\nb\nann\n")]));
        for other in ["a\nb\nben\nann\n", "a\nb\n", "a\nb\nben\n"] {
            assert!(lost(ours(), &start, &[("t", other)]), "{other:?}");
        }
        // No other change of a file that the member created is accepted.
        assert!(lost(ours(), &[], &[("t", "a\nb\nann\nmore\n")]));
        assert!(lost(json!([{ "path": "t", "content": null }]), &start, &start));
    }
}
