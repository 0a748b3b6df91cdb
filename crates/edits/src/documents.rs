//! Finds the document of a YAML file that an edit means.

use crate::locate::{follow, values_of};
use crate::tree::{Id, Tree};
use crate::{Cause, Edit, Step, parts};

/// Most documents that a refusal names.
const NAMED_MAX: usize = 8;

/// The document that the edit names, or the only one that has its place. `None`: it names none, and none has the place.
pub(crate) fn choose(tree: &mut Tree, edit: &Edit) -> Result<Option<usize>, Cause> {
    let count = tree.documents.len();
    let fits = |number: &usize| match (&edit.named, edit.document) {
        (Some(named), _) => is_named(tree, *number, named),
        (None, Some(wanted)) => wanted == *number,
        (None, None) => count == 1 || has(tree, *number, parts::split(&edit.at).0),
    };
    let found: Vec<usize> = (0..count).filter(fits).collect();
    match (&found[..], &edit.named) {
        ([number], _) => Ok(Some(*number)),
        (_, Some(named)) => Err(Cause::NotOneDocument { named: named.clone(), found: found.len(), names: names(tree) }),
        ([], None) if edit.document.is_none() => Ok(None),
        _ => Err(which(tree)),
    }
}

/// Whether a document has this place, once or several times.
pub(crate) fn has(tree: &mut Tree, number: usize, at: &[Step]) -> bool {
    follow(tree, number, at).map_or_else(|cause| matches!(cause, Cause::Ambiguous { .. }), |(_, left)| left.is_empty())
}

/// The refusal that asks for a document.
pub(crate) fn which(tree: &Tree) -> Cause {
    Cause::WhichDocument { count: tree.documents.len(), names: names(tree) }
}

/// The `kind` and the `metadata.name` of a document, as Kubernetes has them.
pub(crate) fn identity(tree: &Tree, number: usize) -> (Option<&str>, Option<&str>) {
    let text = |keys: &[&str]| tree.text(keys.iter().try_fold(tree.documents[number], |map: Id, key| values_of(tree, map, key).pop())?);
    (text(&["kind"]), text(&["metadata", "name"]))
}

/// The kind and the name in a selector. A single word is a kind if it begins with a capital letter, as all kinds of Kubernetes do.
pub(crate) fn kind_and_name(named: &str) -> (Option<&str>, Option<&str>) {
    match named.split_once('/') {
        Some((kind, name)) => (Some(kind), Some(name)),
        None if named.starts_with(char::is_uppercase) => (Some(named), None),
        None => (None, Some(named)),
    }
}

pub(crate) fn is_named(tree: &Tree, number: usize, named: &str) -> bool {
    let (kind, name) = identity(tree, number);
    let (wanted_kind, wanted_name) = kind_and_name(named);
    wanted_kind.is_none_or(|wanted| kind.is_some_and(|kind| kind.eq_ignore_ascii_case(wanted)))
        && wanted_name.is_none_or(|wanted| name == Some(wanted))
}

fn names(tree: &Tree) -> String {
    let all = (0..tree.documents.len()).map(|number| identity(tree, number));
    let names: Vec<String> = all.filter_map(|(kind, name)| Some(format!("{}/{}", kind?, name?))).take(NAMED_MAX).collect();
    if names.is_empty() { String::new() } else { format!(", or with its kind and name: {}", names.join(", ")) }
}
