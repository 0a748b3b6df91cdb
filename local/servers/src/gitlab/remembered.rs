//! Answers of `git` that are still valid, for a repository that only the stand-in writes. Starting `git` is most of the cost of a call.

use std::collections::BTreeMap;
use std::process::Output;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Commands whose answer depends only on their arguments, the objects and the refs.
const READS: [&str; 9] = ["cat-file", "diff", "diff-tree", "for-each-ref", "log", "ls-tree", "merge-base", "merge-tree", "rev-parse"];

/// Remembers nothing before [`Remembered::begin`].
#[derive(Default)]
pub(crate) struct Remembered(Mutex<Option<Answers>>);

#[derive(Default)]
struct Answers {
    /// Number of changes of refs so far.
    version: u64,
    /// By arguments: the answer, and the version for which it is valid (`None`: for all).
    known: BTreeMap<String, (Output, Option<u64>)>,
}

impl Remembered {
    pub fn begin(&self) {
        *self.answers() = Some(Answers::default());
    }

    /// The known answer to a command without input, or else the answer of `git`.
    pub async fn or_ask(&self, args: &[&str], git: impl Future<Output = anyhow::Result<Output>>) -> anyhow::Result<Output> {
        let key = args.join("\0");
        let version = match &*self.answers() {
            None => None,
            Some(answers) => match answers.known.get(&key) {
                Some((output, valid)) if valid.is_none_or(|valid| valid == answers.version) => return Ok(output.clone()),
                _ => Some(answers.version),
            },
        };
        let output = git.await?;
        if let (Some(answers), Some(version), [command, rest @ ..]) = (&mut *self.answers(), version, args) {
            if *command == "update-ref" {
                answers.version += 1;
            } else if READS.contains(command) && output.status.success() {
                answers.known.insert(key, (output.clone(), names_a_ref(rest).then_some(version)));
            }
        }
        Ok(output)
    }

    fn answers(&self) -> MutexGuard<'_, Option<Answers>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `false` only if there are revisions, and each is a full id or a range of full ids.
fn names_a_ref(args: &[&str]) -> bool {
    let revisions = args.iter().take_while(|arg| **arg != "--").filter(|arg| !arg.starts_with('-'));
    let mut names = revisions.flat_map(|arg| arg.trim_end_matches("^{commit}").split('.')).filter(|name| !name.is_empty()).peekable();
    names.peek().is_none() || names.any(|name| name.len() != 40 || !name.bytes().all(|byte| byte.is_ascii_hexdigit()))
}
