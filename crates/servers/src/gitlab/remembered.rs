//! Answers of `git` that are still valid. Starting `git` is most of the cost of a call.
//!
//! An object never changes, so an answer about full ids stays valid, also after a push from outside.

use std::collections::BTreeMap;
use std::process::Output;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Commands whose answer depends only on their arguments, the objects and the refs.
const READS: [&str; 9] = ["cat-file", "diff", "diff-tree", "for-each-ref", "log", "ls-tree", "merge-base", "merge-tree", "rev-parse"];

/// A demo can run for days. Above this size, the stand-in forgets all answers.
const KNOWN_MAX_BYTES: usize = 16 << 20;

#[derive(Default)]
pub(crate) struct Remembered(Mutex<Answers>);

#[derive(Default)]
struct Answers {
    /// Whether only the stand-in changes refs.
    owns_refs: bool,
    /// Number of its changes of refs so far.
    version: u64,
    /// By arguments: the answer, and the version for which it is valid (`None`: for all).
    known: BTreeMap<String, (Output, Option<u64>)>,
    added_bytes: usize,
}

impl Remembered {
    /// From now on only the stand-in changes refs, so it also remembers the answers that depend on them.
    pub fn own_refs(&self) {
        self.answers().owns_refs = true;
    }

    /// The known answer to a command without input, or else the answer of `git`.
    pub async fn or_ask(&self, args: &[&str], git: impl Future<Output = anyhow::Result<Output>>) -> anyhow::Result<Output> {
        let key = args.join("\0");
        let (owns_refs, version) = {
            let answers = self.answers();
            match answers.known.get(&key) {
                Some((output, valid)) if valid.is_none_or(|valid| valid == answers.version) => return Ok(output.clone()),
                _ => (answers.owns_refs, answers.version),
            }
        };

        let output = git.await?;
        match args {
            ["update-ref", ..] => self.answers().version += 1,
            [command, rest @ ..] if READS.contains(command) && output.status.success() => {
                if !names_a_ref(rest) {
                    self.keep(key, &output, None);
                } else if owns_refs {
                    self.keep(key, &output, Some(version));
                }
            }
            _ => {}
        }
        Ok(output)
    }

    fn keep(&self, key: String, output: &Output, valid: Option<u64>) {
        let mut answers = self.answers();
        if answers.added_bytes > KNOWN_MAX_BYTES {
            answers.known.clear();
            answers.added_bytes = 0;
        }

        answers.added_bytes += key.len() + output.stdout.len();
        answers.known.insert(key, (output.clone(), valid));
    }

    fn answers(&self) -> MutexGuard<'_, Answers> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `false` only if there are revisions, and each is a full id or a range of full ids.
fn names_a_ref(args: &[&str]) -> bool {
    let revisions = args.iter().take_while(|arg| **arg != "--").filter(|arg| !arg.starts_with('-'));
    let mut names = revisions.flat_map(|arg| arg.trim_end_matches("^{commit}").split('.')).filter(|name| !name.is_empty()).peekable();
    names.peek().is_none() || names.any(|name| name.len() != 40 || !name.bytes().all(|byte| byte.is_ascii_hexdigit()))
}
