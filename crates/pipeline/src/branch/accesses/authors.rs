//! Finds the commit that has made each edit, if a read has several commits of others. The last commit of a file may be another person's.

use std::collections::BTreeMap;

use shared::transactions::access::by_hand::Committed;

use crate::accesses::Finding;
use crate::branch::Moved;
use crate::forge::{At, ForgeResult};
use crate::survey::{Known, Selection};

/// Each commit costs about two calls. An edit in an older one gets no author.
const COMMITS_MAX: usize = 10;

pub(super) async fn find(at: At<'_>, moved: &Moved<'_>, touched: &Selection<'_>, findings: &mut [Finding]) -> ForgeResult<()> {
    let mut commits = moved.line();
    commits.retain(|commit| !moved.own.contains(&commit.id));
    if commits.len() < 2 || !moved.is_complete {
        return Ok(());
    }
    let mut open: Vec<&mut Finding> = findings.iter_mut().collect();
    for commit in commits.into_iter().take(COMMITS_MAX) {
        let Some(parent) = commit.parents.first().filter(|_| !open.is_empty()) else { break };
        let selected = open.iter().map(|one| (one.key.1.clone(), Some(one.key.0.clone()))).collect();
        let selection = Selection { selected: &selected, recorded: &[], ..*touched };
        let before = selection.read(At { commit: parent, ..at }, &Known::new()).await?;
        let before: BTreeMap<_, _> =
            before.accesses.iter().map(|((subject, target), entry)| ((subject.folded(), target.folded()), entry)).collect();
        for finding in open.extract_if(.., |one| before.get(&(one.key.0.folded(), one.key.1.folded())).copied() != one.entry.as_ref()) {
            finding.by = Some(Committed { commit: commit.id.clone(), author: Some(commit.author.clone()) });
        }
    }
    for by in open.into_iter().filter_map(|one| one.by.as_mut()) {
        by.author = None;
    }
    Ok(())
}
