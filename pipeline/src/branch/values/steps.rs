//! Finds the commits that have changed some files. It halves ranges of commits, and compares the ids of the contents.

use std::collections::BTreeMap;

use crate::branch::line::{Line, Step, parts};
use crate::forge::ForgeResult;
use crate::past::Contents;

/// After so many halvings for one file, each of its older ranges counts as one commit without an author.
const HALVINGS_MAX: usize = 40;
/// The same holds if the texts in memory could grow beyond this size.
const TEXT_BYTES_MAX: usize = 32 * 1024 * 1024;

/// The steps within the ranges, the oldest first. It reads the texts before and after each.
///
/// The newest range comes first. If the texts get too large, a range stays whole, or there are no steps, and the caller only compares
/// the head.
pub(super) async fn find(
    contents: &mut Contents<'_>,
    line: &Line<'_>,
    ranges: Vec<(usize, usize)>,
    paths: Vec<String>,
) -> ForgeResult<Vec<Step>> {
    let mut open = Vec::new();
    for (before, after) in ranges.into_iter().rev() {
        if !open.is_empty() && contents.bytes() > TEXT_BYTES_MAX {
            return Ok(Vec::new());
        }
        open.push((before, after, read_ends(contents, line.id(before), line.id(after), &paths).await?));
    }
    open.reverse();

    let mut halvings = BTreeMap::<String, usize>::new();
    let mut steps = Vec::new();
    while let Some((before, after, changed)) = open.pop() {
        let more_bytes: usize = changed.iter().filter_map(|path| contents.text(line.id(after), path)).map(str::len).sum();
        let may_halve = before + 1 < after && contents.bytes() + more_bytes <= TEXT_BYTES_MAX;

        let mut searched = Vec::new();
        for path in changed {
            let count = halvings.entry(path.clone()).or_default();
            if may_halve && *count < HALVINGS_MAX {
                *count += 1;
                searched.push(path);
            } else {
                steps.push(Step { path, before, after });
            }
        }

        if !searched.is_empty() {
            for (start, end) in parts(before, after, 1) {
                open.push((start, end, read_ends(contents, line.id(start), line.id(end), &searched).await?));
            }
        }
    }
    steps.reverse();
    Ok(steps)
}

/// Returns the paths that differ between the two commits, and reads their texts.
async fn read_ends(contents: &mut Contents<'_>, before: &str, after: &str, paths: &[String]) -> ForgeResult<Vec<String>> {
    contents.read_ids(before, paths).await?;
    contents.read_ids(after, paths).await?;
    let changed: Vec<String> = paths.iter().filter(|path| contents.id(before, path) != contents.id(after, path)).cloned().collect();

    contents.read_texts(before, &changed).await?;
    contents.read_texts(after, &changed).await?;
    Ok(changed)
}
