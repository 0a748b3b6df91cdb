//! Finds out whether the repository requires titles in the form of Conventional Commits. Muster's own titles would fail such a check.

use std::collections::BTreeSet;
use std::path::Path;

use crate::commands::base::folders::tracked;

/// A `message_template` that passes the default rules of these tools.
pub const TEMPLATE: &str = "chore: {changes}";

const SETTINGS_FILES: &str = "*.commitlintrc* *commitlint.config.* .github/semantic.yml";
/// The name of a tool, outside a comment.
const TOOLS: &str = "^[^#]*(commitlint|semantic-pull-request|conventional-commit|conventional-pr-title|cz check|cog check)";

/// A file that configures or runs such a check.
pub fn checked_by(root: &Path, ci_files: &BTreeSet<String>) -> Option<String> {
    if let Some(settings) = tracked(root, &["ls-files", "-z"], SETTINGS_FILES).pop_first() {
        return Some(settings);
    }

    let naming = tracked(root, &["grep", "-zIlE", TOOLS], ".");
    naming.into_iter().find(|path| ci_files.contains(path) || path == "package.json")
}
