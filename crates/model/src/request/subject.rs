//! The subject of a change whose caller has named none.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest, Sha256};

use super::{Change, FileEdit, Request, Writes};
use crate::ids::{NAME_MAX, SubjectId};
use crate::request::ChangedPlace;
use crate::secrets::{InFile, Origin, Patterns, shown_edit};

/// Hex digits that keep two shortened subjects apart.
const HASH_DIGITS: usize = 12;

/// The keys are part of the subject, because applications that share a file have their own build numbers.
pub fn of_edits(edits: &[FileEdit]) -> String {
    by_patterns(edits, Patterns::NONE)
}

/// Whole files are named by their paths, as `muster submit` does.
pub(super) fn of_writes(writes: &Writes) -> String {
    with_files(writes, Patterns::NONE)
}

fn with_files(writes: &Writes, patterns: &Patterns) -> String {
    let mut parts: Vec<String> = writes.files.iter().map(|file| file.path.clone()).collect();
    if !writes.edits.is_empty() {
        parts.push(by_patterns(&writes.edits, patterns));
    }
    shortened(&parts.join(","))
}

/// A caller does not know the patterns, so its subject from [`of_edits`] can have a secret item. `None`: the subject can stay.
pub fn without_secret_items(request: &Request, patterns: &Patterns) -> Option<SubjectId> {
    if patterns.secret.is_empty() {
        return None;
    }
    let writes = request.change.as_ref()?.writes();
    let sent = of_writes(writes);
    let hidden = with_files(writes, &Patterns { plain: Vec::new(), ..patterns.clone() });
    if hidden == sent || SubjectId::parse(sent).ok()? != request.subject {
        return None;
    }
    SubjectId::parse(hidden).ok()
}

/// The subject as it was sent, if it names the files and keys of the change. Letter case counts in these, but not in a stored subject.
pub fn naming_keys(request: &Request) -> Option<&SubjectId> {
    let sent = request.asked.as_deref().unwrap_or(request);
    let Some(Change::Value(change)) = &sent.change else { return None };
    (SubjectId::parse(of_writes(&change.writes)).ok()? == sent.subject).then_some(&sent.subject)
}

fn by_patterns(edits: &[FileEdit], patterns: &Patterns) -> String {
    let mut files: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for FileEdit { path, edit } in edits {
        let document = edit.named.clone().or(edit.document.map(|number| number.to_string()));
        let file = document.map_or_else(|| path.clone(), |document| format!("{path}#{document}"));
        files.entry(file).or_default().insert(edits::place(&edit.at) + &shown_item(edit, patterns.in_file(path, Origin::Unread)));
    }
    files.into_iter().map(|(file, keys)| format!("{file}:{}", Vec::from_iter(keys).join(","))).collect::<Vec<_>>().join(",")
}

/// Jobs that add different items to one list have their own numbers, too. Everybody reads a subject, so it gets no secret.
fn shown_item(edit: &edits::Edit, file: InFile<'_>) -> String {
    ChangedPlace(Some(&shown_edit(edit, file))).item()
}

/// A name that fits a subject. A longer name keeps its start, and ends with a hash of the whole.
pub fn shortened(name: &str) -> String {
    if name.chars().count() <= NAME_MAX {
        return name.to_owned();
    }
    let start: String = name.chars().take(NAME_MAX - HASH_DIGITS - 1).collect();
    format!("{start}~{}", &hex::encode(Sha256::digest(name))[..HASH_DIGITS])
}

#[cfg(test)]
mod tests {
    use super::shortened;
    use crate::ids::SubjectId;

    #[test]
    fn long_names_give_valid_subjects_that_differ() {
        let [one, other] = ["a", "b"].map(|end| shortened(&format!("{}{end}", "ü/".repeat(100))));
        assert!(one != other && SubjectId::parse(one).is_ok());
        assert_eq!(shortened("apps/shop.yaml:image.tag"), "apps/shop.yaml:image.tag");
    }
}
