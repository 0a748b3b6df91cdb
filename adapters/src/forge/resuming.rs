//! A forge that does not repeat the reads of commits after a rate limit or the end of an invocation has interrupted its calls.
//!
//! Interrupted work begins again later. If it needs more calls than a minute allows, it would otherwise never end.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use pipeline::forge::*;
use shared::BoxFuture;

use super::kept::Kept;

/// Longer than the longest wait after a refused call.
const KEEPS_FOR: Duration = Duration::from_secs(900);
/// Enough for the ids and the text of one file in each commit of a long list.
const ANSWERS_MAX: usize = 8_000;
const BYTES_MAX: usize = 32 * 1024 * 1024;

trait Answer: Any + Clone + Debug + Send + Sync {
    fn is_empty(&self) -> bool;
}

impl<T: Any + Clone + Debug + Send + Sync> Answer for Vec<T> {
    fn is_empty(&self) -> bool {
        Vec::is_empty(self)
    }
}

impl Answer for BTreeMap<String, ExistingFile> {
    fn is_empty(&self) -> bool {
        BTreeMap::is_empty(self)
    }
}

impl Answer for FileContent {
    fn is_empty(&self) -> bool {
        false
    }
}

pub(super) struct Resuming {
    forge: Box<dyn Forge>,
    interrupted_at: Mutex<Option<Instant>>,
    answers: Kept<Arc<dyn Any + Send + Sync>, ANSWERS_MAX, BYTES_MAX>,
}

impl Resuming {
    pub fn new(forge: Box<dyn Forge>) -> Self {
        Self { forge, interrupted_at: Mutex::default(), answers: Kept::default() }
    }

    fn interrupted(&self) {
        *self.interrupted_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    async fn call<T>(&self, call: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        let answer = call.await;
        if let Err(ForgeError::RateLimited { .. }) = answer {
            self.interrupted();
        }
        answer
    }

    async fn read_commits<T: Answer>(
        &self,
        method: &str,
        commits: &[&str],
        arguments: &(dyn Debug + Sync),
        call: BoxFuture<'_, ForgeResult<T>>,
    ) -> ForgeResult<T> {
        let is_resuming = self.interrupted_at.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|at| at.elapsed() < KEEPS_FOR);
        if !is_resuming || !commits.iter().all(|commit| is_commit_id(commit)) {
            return self.call(call).await;
        }

        let key = format!("{method}{arguments:?}");
        if let Some(answer) = self.answers.get(&key).and_then(|kept| kept.downcast_ref().cloned()) {
            return Ok(answer);
        }
        let answer = self.call(call).await?;
        // A replica that lacks the commit can give an empty answer. But most paths that the search for moves asks for have no commits.
        if !answer.is_empty() || method == "commits_of_file" {
            let bytes = key.len() + format!("{answer:?}").len();
            self.answers.put(key, bytes, Arc::new(answer.clone()));
        }
        Ok(answer)
    }
}

/// The name of a branch can mean another commit in the next call.
fn is_commit_id(name: &str) -> bool {
    matches!(name.len(), 40 | 64) && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

pipeline::wrap_forge!(Resuming);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forge::ForgeOptions;
    use crate::forge::gitlab::GitLab;

    #[tokio::test]
    async fn only_a_filled_answer_about_a_commit_id_is_kept_and_only_after_a_refusal() {
        let id = "a".repeat(40);
        let cases =
            [(true, id.as_str(), vec![1], true), (false, &id, vec![1], false), (true, "main", vec![1], false), (true, &id, vec![], false)];
        for (was_refused, commit, first, is_kept) in cases {
            let forge = Resuming::new(Box::new(GitLab::new(ForgeOptions::new("https://git.example.com", "token")).expect("an address")));
            if was_refused {
                let refused: ForgeResult<()> = forge.call(Box::pin(async { Err(ForgeError::RateLimited { retry_after_s: 1 }) })).await;
                assert!(refused.is_err());
            }
            let read =
                async |answer: Vec<u8>| forge.read_commits("commits_between", &[commit], &commit, Box::pin(async { Ok(answer) })).await;

            assert_eq!(read(first.clone()).await, Ok(first.clone()));
            assert_eq!(read(vec![2]).await, Ok(if is_kept { first } else { vec![2] }));
        }
    }

    #[tokio::test]
    async fn a_path_without_commits_is_not_asked_for_again() {
        let id = "a".repeat(40);
        let forge = Resuming::new(Box::new(GitLab::new(ForgeOptions::new("https://git.example.com", "token")).expect("an address")));
        let refused: ForgeResult<()> = forge.call(Box::pin(async { Err(ForgeError::RateLimited { retry_after_s: 1 }) })).await;
        assert!(refused.is_err());

        for (method, second) in [("commits_of_file", vec![]), ("commits_between", vec![2])] {
            let read = async |answer: Vec<u8>| forge.read_commits(method, &[&id], &id, Box::pin(async { Ok(answer) })).await;
            assert_eq!(read(vec![]).await, Ok(vec![]));
            assert_eq!(read(vec![2]).await, Ok(second), "{method}");
        }
    }
}
