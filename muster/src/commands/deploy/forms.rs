//! Tells the user of `muster set` early if a text is a mistake that only the key's present value shows. The round still decides.

use api::values::{FoundValue, NoValue, RefusedValue};
use edits::{Edit, TextMistake};
use model::request::{Change, FileEdit, check_form};
use serde::Deserialize;
use tokio::time::{Instant, timeout_at};

use super::present::{self, CHECK_LIMIT, CHECKED_KEYS};
use crate::client::{Answer, Client};

/// The edits whose verdict depends on the present value.
pub fn doubtful(change: &Change) -> impl Iterator<Item = &FileEdit> {
    change.keep_form().iter().map(|position| &change.edits()[*position])
}

/// It passes over a key that the server does not show in time.
pub async fn check(client: &Client, target: &str, change: &Change) -> Result<(), String> {
    let deadline = Instant::now() + CHECK_LIMIT;
    for file in doubtful(change).take(CHECKED_KEYS) {
        let order = present::order(target, file.clone());
        let Ok(answer) = timeout_at(deadline, client.order_by_api(&order)).await else { break };
        let present = match answer.and_then(Answer::<FoundValue>::of) {
            Ok(found) => Some(found.typed.value),
            Err(failure) if RefusedValue::deserialize(failure.to_json()).is_ok_and(|refused| refused.code == NoValue::NotFound) => None,
            Err(_) => continue,
        };
        check_form(&file.edit, present.as_ref()).map_err(|mistake| refusal(&mistake, &file.edit))?;
    }
    Ok(())
}

/// The mistake, with the advice for a command line.
pub fn refusal(mistake: &TextMistake, edit: &Edit) -> String {
    let advice = match mistake {
        TextMistake::MoreWords => ": each KEY=VALUE needs its own argument, or its own line in a job",
        TextMistake::TagCharacters => "; put a space between two keys",
        TextMistake::Empty
        | TextMistake::Missing
        | TextMistake::Variable(_)
        | TextMistake::Template
        | TextMistake::NoTag
        | TextMistake::NoText
        | TextMistake::InexactNumber => "",
    };
    format!("{}{advice}; to keep this text, write KEY:='\"TEXT\"'", mistake.in_words(&edit.at))
}
