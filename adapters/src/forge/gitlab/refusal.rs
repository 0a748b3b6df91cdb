//! Interprets a refusal by the commits API: every refusal is a 400 with a text.

/// Why a commit was not made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CommitRefusal {
    /// The branch was made by an earlier attempt of ours, or by another user.
    BranchExists,
    /// The same call may succeed later.
    Passing,
    /// The call contradicts the repository or is malformed: a bug of ours.
    Mistaken,
    /// GitLab names a file or a path: the requests that touch it are to blame.
    Content,
    /// Everything else: our account, a quota, a rule for all commits, or an unknown text. Other content would not help.
    Held,
}

/// Texts about one file that may omit its name.
const OF_A_FILE: [&str; 9] = [
    "file name",
    "larger than the allowed size",
    "blobs which exceed",
    "a directory with this name already exists",
    "path cannot include",
    "path is too long",
    "invalid path",
    "must provide a file path",
    "files to be added contain",
];

/// `paths`: those that the commit touches. Only a text about a file counts as content, because content is blamed on a request.
pub(super) fn of_commit<'p>(said: &str, mut paths: impl Iterator<Item = &'p str>) -> CommitRefusal {
    let text = said.to_lowercase();
    let any = |needles: &[&str]| needles.iter().any(|needle| text.contains(needle));
    if text.contains("a branch called") && text.contains("already exists") {
        CommitRefusal::BranchExists
    } else if any(&["cannot find start_sha", "please refresh and try again", "cannot lock ref", "reference update"]) || is_passing(&text) {
        CommitRefusal::Passing
    } else if any(&[
        "a file with this name already exists",
        "a file with this name doesn't exist",
        "the file has changed since",
        "you can only create or edit files when you are on a branch",
        "invalid start_sha",
        "can't pass both start_branch and start_sha",
        "something went wrong when we tried to create",
    ]) {
        CommitRefusal::Mistaken
    } else if any(&["is locked by", "locked in git lfs"]) {
        // A person has locked the file. The request is not to blame, and the lock will end.
        CommitRefusal::Passing
    } else if any(&OF_A_FILE) || paths.any(|path| names(said, path)) {
        CommitRefusal::Content
    } else {
        CommitRefusal::Held
    }
}

/// Whether the text names this path as a whole. A bare word such as `a` also occurs in texts about something else.
fn names(text: &str, path: &str) -> bool {
    let is_part = |character: char| character.is_alphanumeric() || matches!(character, '/' | '_' | '-');
    path.contains(['/', '.'])
        && text.match_indices(path).any(|(at, _)| {
            let before = text[..at].chars().next_back();
            let after = text[at + path.len()..].chars().next();
            !before.is_some_and(|character| is_part(character) || character == '.') && !after.is_some_and(is_part)
        })
}

/// Temporary trouble inside GitLab that arrives as a text: gRPC codes 4, 8, 13 and 14 of its Git storage, time-outs, maintenance.
pub(super) fn is_passing(text: &str) -> bool {
    let text = text.to_lowercase();
    let storage = ["4:", "8:", "13:", "14:"].iter().any(|code| text.starts_with(code));
    let words = [
        "timeout",
        "timed out",
        "deadline exceeded",
        "temporarily",
        "read-only",
        "unavailable",
        "try again",
        "connection refused",
        "failed to connect",
        "internal server error",
        "resource lock",
        "resource exhausted",
    ];
    storage || words.iter().any(|word| text.contains(word))
}

#[cfg(test)]
mod tests {
    use super::CommitRefusal::{BranchExists, Content, Held, Mistaken, Passing};
    use super::*;

    #[test]
    fn only_a_refusal_about_a_file_blames_the_content() {
        let paths = ["access/db/ann.json", "a"];
        for (text, meaning) in [
            ("A branch called 'muster/p/0a' already exists. Switch to that branch in order to make changes", BranchExists),
            ("Cannot find start_sha 'abc'", Passing),
            ("14:failed to connect to all addresses", Passing),
            ("4:Deadline Exceeded", Passing),
            ("The repository is temporarily read-only. Please try again later.", Passing),
            ("Could not update refs/heads/x. Please refresh and try again.", Passing),
            ("The path 'access/db/ann.json' is locked by Ben", Passing),
            ("A file with this name already exists", Mistaken),
            ("A file with this name doesn't exist", Mistaken),
            ("You can only create or edit files when you are on a branch", Mistaken),
            ("Invalid start_sha 'x'", Mistaken),
            ("You are not allowed to push into this branch", Held),
            ("Commit must be signed", Held),
            ("Author's email 'bot@x' does not follow the pattern '@acme'", Held),
            ("Committer email 'bot@x' is not verified.", Held),
            (
                "You cannot push commits for 'bot@x'. You can only push commits if the committer email is one of your own verified emails.",
                Held,
            ),
            ("Author 'bot@x' is not a member of team", Held),
            ("Commit message must contain a DCO signoff", Held),
            ("Commit message does not follow the pattern 'JIRA-'", Held),
            ("Branch name 'muster/p/0a' does not follow the pattern 'x'", Held),
            ("Your push has been rejected, because this repository has exceeded its size limit of 10 MiB by 1 MiB.", Held),
            ("Your push to this repository has been rejected because the namespace storage limit of 5 GiB has been reached.", Held),
            ("PUSH BLOCKED: Secrets detected in code changes", Held),
            ("policy: a ticket is needed", Held),
            ("a sentence that no version has said yet", Held),
            ("secrets found\n-- access/db/ann.json:2 | GitLab Personal Access Token", Content),
            ("File name secrets.pem was prohibited by the pattern '\\.pem$'.", Content),
            ("File \"a.bin\" is larger than the allowed size of 1 MiB", Content),
            ("policy: access/db/ann.json needs a ticket", Content),
            ("policy: access/db/ann.json.", Content),
            ("policy: access/db/ann.json5 is not ours", Held),
            ("A directory with this name already exists", Content),
            ("Path cannot include directory traversal", Content),
        ] {
            assert_eq!(of_commit(text, paths.into_iter()), meaning, "for {text}");
        }
    }
}
