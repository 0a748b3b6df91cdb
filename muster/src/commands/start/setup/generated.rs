//! Proposes the paths that a bot may change on the branch of a batch.

use std::collections::BTreeSet;
use std::path::Path;

use model::access_layout::AccessLayout;
use model::paths::{folders_above, is_generated};
use model::settings::generated_with_accesses;
use places::without_comments;

use crate::commands::base::folders::{DEPLOY_FILES, tracked};
use crate::input;

const HEADER_LINES: usize = 10;
/// The limit of the setting `generated_paths`.
const PATHS_MAX: usize = 30;

/// The files that say that they are generated. A folder stands for its files if it has no others.
pub fn paths(root: &Path, ci_files: &BTreeSet<String>, layout: &AccessLayout) -> Vec<String> {
    let can_be = |prefix: &String| generated_with_accesses(std::slice::from_ref(prefix), layout).is_none();
    let mut files = tracked(root, &["grep", "-zIli", "generated"], DEPLOY_FILES);
    files.retain(|path| !ci_files.contains(path) && !path.contains('*') && is_generated(path, std::slice::from_ref(path)) && can_be(path));
    files.retain(|path| has_mark(path, &input::unicode(&root.join(path)).unwrap_or_default()));
    let all = tracked(root, &["ls-files", "-z"], ". :!*.md :!*.gitkeep");
    let mixed: BTreeSet<&str> = all.difference(&files).flat_map(|path| folders_above(path)).collect();
    let widest = |path: &String| {
        let folders = folders_above(path).filter(|folder| !mixed.contains(folder)).map(|folder| format!("{folder}/"));
        folders.filter(can_be).min().unwrap_or_else(|| path.clone())
    };
    let mut found = Vec::from_iter(files.iter().map(widest).collect::<BTreeSet<String>>());
    found.sort_by_key(|prefix| !prefix.ends_with('/'));
    found.truncate(PATHS_MAX);
    found
}

/// A file that a tool has generated once, and that people edit, does not forbid edits.
fn has_mark(path: &str, text: &str) -> bool {
    let lines = text.lines().zip(without_comments(path, text)).take(HEADER_LINES);
    let comments = lines.map(|(line, data)| line.strip_prefix(data).unwrap_or(line)).collect::<String>().to_lowercase();
    let forbids = ["do not edit", "don't edit", "do not change", "do not modify"].iter().any(|words| comments.contains(words));
    comments.contains("@generated") || comments.contains("generated") && forbids
}
