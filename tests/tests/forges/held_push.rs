//! Stops Gitea in the middle of a merge. Gitea merges in a clone and pushes the result, and a Git hook holds that push.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use local::gitea::{Repository, TARGET_BRANCH};

use crate::site::until;

/// The hooks of a folder run in the order of their names. Gitea's own hook is called `gitea`.
#[derive(Debug, Clone, Copy)]
pub enum Hold {
    /// Gitea has allowed the push, and the target branch has not moved yet.
    BeforeBranchMoves,
    /// The target branch has moved, and Gitea has not marked the pull request as merged yet.
    AfterBranchMoved,
}

/// The local server has cheaper hooks for all repositories. This repository gets those that Gitea itself has installed.
pub fn use_standard_hooks(repository: &Repository) {
    let mut config = fs::File::options().append(true).open(repository.path().join("config")).expect("the repository's settings");
    config.write_all(b"[core]\n\thooksPath = hooks\n").expect("they can be written");
}

/// Pushes to the target branch wait until this is dropped.
pub struct HeldPush {
    hook: PathBuf,
    mark: PathBuf,
}

impl HeldPush {
    pub fn new(repository: &Repository, hold: Hold) -> Self {
        use_standard_hooks(repository);
        let hook = repository.path().join(match hold {
            Hold::BeforeBranchMoves => "hooks/pre-receive.d/z-hold",
            Hold::AfterBranchMoved => "hooks/post-receive.d/a-hold",
        });
        let script = format!(
            "#!/bin/sh\ngrep -q ' refs/heads/{TARGET_BRANCH}$' || exit 0\ntouch {hold:?}\nwhile [ -e \"$0\" ]; do sleep 0.1; done\nrm {hold:?}\n"
        );
        fs::write(&hook, script).expect("a hook can be written");
        fs::set_permissions(&hook, fs::Permissions::from_mode(0o755)).expect("and made executable");
        Self { hook, mark: repository.path().join(format!("{hold:?}")) }
    }

    /// Returns when a push waits.
    pub async fn reached(&self) {
        until("the push of a merge", async || self.mark.exists()).await;
    }

    /// Lets the hook fail. If the target branch has not moved yet, the push is lost.
    pub fn fail(self) {
        fs::remove_file(&self.mark).expect("a push waits");
    }
}

impl Drop for HeldPush {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.hook);
    }
}
