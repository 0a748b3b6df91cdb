//! The CI of a run. It reads the commit's files, and on a rough day it also fails by chance.

use local::gitea::{Repository, Status};

use super::load::{Load, bad_files_in, chance};

pub const FLAKY_SHARE: f64 = 0.03;
/// In this share of the failures by a bad tag, the status names the files.
pub const NAMING_SHARE: f64 = 0.8;

pub struct Ci {
    /// `None`: no pipeline fails by chance.
    seed: Option<u64>,
    /// The pipelines that have ended.
    pub pipelines: usize,
}

impl Ci {
    pub fn new(load: &Load) -> Self {
        Self { seed: load.seed, pipelines: 0 }
    }

    /// Ends the next pipeline. Returns its description if it fails.
    fn failure(&mut self, bad_files: &[String]) -> Option<String> {
        self.pipelines += 1;
        let happens = |what, share| self.seed.is_some_and(|seed| chance(seed, what, self.pipelines) < share);
        if !bad_files.is_empty() && happens("naming", NAMING_SHARE) {
            return Some(
                bad_files.iter().map(|path| format!("{path}: error: the tag is not in the registry")).collect::<Vec<_>>().join("; "),
            );
        }
        (!bad_files.is_empty() || happens("flake", FLAKY_SHARE)).then(|| "1 check failed".to_owned())
    }

    /// Posts the status of a commit, and returns whether it has passed.
    pub async fn check(&mut self, repository: &Repository, commit: &str) -> bool {
        let failure = self.failure(&bad_files_in(repository, commit).await);
        let status = if failure.is_some() { Status::Failure } else { Status::Success };
        repository.post_described_status(commit, status, &failure.unwrap_or_default()).await.expect("a status");
        status == Status::Success
    }
}
