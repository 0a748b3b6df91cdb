//! Finds values that only SOPS may change.

use crate::locate::values_of;
use crate::tree::{Id, Tree};
use crate::{Advice, Step};

/// SOPS signs all values, or only the encrypted ones. It may have to encrypt a new key.
pub(crate) fn encrypted(tree: &Tree, root: Id, at: &[Step], old: &str) -> Option<String> {
    let setting = |name: &str| {
        let nested = values_of(tree, root, "sops").pop().and_then(|sops| values_of(tree, sops, name).pop());
        tree.text(nested.or_else(|| values_of(tree, root, &format!("sops_{name}")).pop())?)
    };
    let is_of_sops = matches!(at.first(), Some(Step::Key(key)) if key == "sops" || key.starts_with("sops_"));
    let is_unsigned = setting("mac_only_encrypted") == Some("true") && !matches!(old, "" | "~") && !is_of_sops;
    let is_refused = old.starts_with("ENC[") || setting("mac").is_some() && !is_unsigned;
    is_refused
        .then(|| format!("the value is encrypted, or SOPS has signed it; change the file with its own tool, and {}", Advice::SubmitWhole))
}
