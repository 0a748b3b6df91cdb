//! Tells the user of `muster set` early if a text does not get the type that they expect. The round still decides.

use api::values::{FoundValue, NoValue, RefusedValue};
use edits::{Action, Cause, Edit, Format, Refusal, Step};
use model::request::{Change, FileEdit};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use super::present::{self, CHECK_LIMIT, CHECKED_KEYS};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};

const SAMPLE_PATH: &str = "sample.json";

/// An edit that writes a text into a file with types.
struct Text<'c> {
    file: &'c FileEdit,
    keeps_type: bool,
}

/// Looks up the keys whose present type matters. It finds nothing for a key that the server does not show in time.
pub async fn check(client: &Client, target: &str, change: &Change) -> Result<(), Failure> {
    let texts = change.edits().iter().enumerate().filter_map(|(at, file)| Text::of(file, change.keep_type().contains(&at)));
    let doubtful: Vec<Text<'_>> = texts.filter(Text::depends_on_old_type).take(CHECKED_KEYS).collect();
    let deadline = Instant::now() + CHECK_LIMIT;

    for text in doubtful {
        let order = present::order(target, text.file.clone());
        let Ok(answer) = timeout_at(deadline, client.order_by_api(&order)).await else { break };
        let present = match answer.and_then(Answer::<FoundValue>::of) {
            Ok(found) => Some(found.typed.value),
            Err(failure) if RefusedValue::deserialize(failure.to_json()).is_ok_and(|refused| refused.code == NoValue::NotFound) => None,
            Err(_) => continue,
        };
        if let Some(refusal) = text.refusal(present.as_ref()) {
            return Err(Failure::new(Kind::No, format!("nothing was sent: {refusal}")));
        }
    }
    Ok(())
}

impl<'c> Text<'c> {
    fn of(file: &'c FileEdit, keeps_type: bool) -> Option<Self> {
        let Action::Set(Value::String(_)) = &file.edit.action else { return None };
        let format = file.edit.format.or_else(|| Format::of(&file.path))?;
        let has_types = matches!(format, Format::Yaml | Format::Json | Format::Toml | Format::Hcl);
        let has_key = file.edit.at.last().and_then(plain_key).is_some();
        (has_types && has_key).then_some(Self { file, keeps_type })
    }

    /// It omits the text, because a new value may be a secret.
    fn refusal(&self, present: Option<&Value>) -> Option<Refusal> {
        let FileEdit { path, edit } = self.file;
        if let Some(old) = present
            && !old.is_string()
        {
            match self.written_over(old) {
                Err(cause) => return Some(Refusal { file: path.clone(), place: edits::place(&edit.at), cause, line: None }),
                Ok(Action::Set(Value::String(_))) => {}
                Ok(_) => return None,
            }
        }
        if self.keeps_type { edits::two_readings(path, edit, present) } else { None }
    }

    /// A tag or a commit is a text in each case, so a usual deploy costs no call of the forge.
    fn depends_on_old_type(&self) -> bool {
        let over_text = self.written_over(&json!("text"));
        let FileEdit { path, edit } = self.file;
        let may_have_two_readings = [None, Some(&json!(-1))].into_iter().any(|old| edits::two_readings(path, edit, old).is_some());
        (self.keeps_type && may_have_two_readings) || [json!(-1), json!(true)].iter().any(|old| self.written_over(old) != over_text)
    }

    /// What a round does in a file that has only this key, with this value.
    fn written_over(&self, old: &Value) -> Result<Action, Cause> {
        let keys: Vec<&str> = self.file.edit.at.iter().rev().map_while(plain_key).collect();
        let sample = keys.iter().fold(old.clone(), |inner, &key| json!({ key: inner })).to_string();
        let at = keys.iter().rev().map(|&key| Step::Key(key.to_owned())).collect();

        let mut edit = Edit { at, format: None, document: None, named: None, ..self.file.edit.clone() };
        if self.keeps_type {
            edit = edits::with_kept_types(SAMPLE_PATH, &sample, &[&edit]).remove(0);
        }
        match edits::mistakes(SAMPLE_PATH, &sample, &[std::slice::from_ref(&edit)]).pop().flatten() {
            Some(refusal) => Err(refusal.cause),
            None => Ok(edit.action),
        }
    }
}

/// `None`: the step selects an item, or a part of a text.
fn plain_key(step: &Step) -> Option<&str> {
    match step {
        Step::Key(key) if !key.starts_with('|') => Some(key),
        _ => None,
    }
}
