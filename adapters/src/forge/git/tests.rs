use super::{Commit, rebase_gives_head};

/// Each commit is its id and its parents. `ours` is the compared head.
fn is_safe(commits: &[&str]) -> bool {
    let commit = |text: &&str| {
        let mut ids = text.split(' ').map(str::to_owned);
        Commit {
            id: ids.next().unwrap_or_default(),
            parents: ids.collect(),
            message: String::new(),
            author: String::new(),
            committed_at: None,
        }
    };
    rebase_gives_head(&commits.iter().map(commit).collect::<Vec<_>>(), "ours")
}

#[test]
fn a_merge_cannot_hide_a_commit_from_a_forge_that_rebases() {
    assert!(is_safe(&["bot rebased", "rebased main"]));
    assert!(is_safe(&["update ours main", "ours old"]));
    assert!(is_safe(&["update ours main", "ours first", "first old"]), "the compared head is that of a bot");
    assert!(is_safe(&["bot ours", "ours first main", "first old"]), "the compared head is an update");
    assert!(!is_safe(&["hiding foreign main", "foreign old"]));
    assert!(!is_safe(&["hiding foreign main", "foreign ours", "ours old"]));
}
