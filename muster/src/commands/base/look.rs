//! Reads one request or one batch.

use api::batches::BatchAnswer;
use api::named::Named;
use api::requests::RequestAnswer;
use model::no_target::is_no_target;
use model::state::{Action, OperationStatus};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use crate::client::failure::Failure;
use crate::client::{Answer, Call, Client};

pub async fn request(client: &Client, id: &str) -> Result<Answer<RequestAnswer>, Failure> {
    client.read(Call::get(format!("/requests/{}", encoded(id)))).await
}

pub async fn batch(client: &Client, number: &str) -> Result<Answer<BatchAnswer>, Failure> {
    client.read(Call::get(format!("/batches/{}", encoded(number)))).await
}

/// The commit that brought a merged request to the target branch. `None` also if its batch needed no commit, or cannot be read now.
pub async fn merge_commit(client: &Client, request: &RequestAnswer) -> Option<String> {
    if request.status != OperationStatus::Merged {
        return None;
    }
    batch(client, request.batch_id.as_ref()?).await.ok()?.typed.merge_sha
}

/// The facts `action`, `subject` and `target`. The lines of a change name its files and keys, so it has only those that add something.
pub fn asked_for(action: &Named<Action>, subject: &str, target: &str, changes: &[String]) -> [(&'static str, Option<String>); 3] {
    let is_change = *action == Action::Change;
    let file = subject.split([':', '#', ',']).next().unwrap_or_default();
    let is_named_by_changes = is_change && changes.iter().any(|line| line.starts_with(&format!("{file}:")));
    [
        ("action", Some(action.to_string())),
        ("subject", (!is_named_by_changes).then(|| subject.to_owned())),
        ("target", (!is_change || !is_no_target(target)).then(|| target.to_owned())),
    ]
}

/// One part of a path.
pub fn encoded(part: &str) -> String {
    utf8_percent_encode(part, NON_ALPHANUMERIC).to_string()
}
