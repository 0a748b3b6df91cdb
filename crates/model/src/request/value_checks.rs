//! Decides which values of a change are refused at once, and which a round must compare with the file.

use edits::images::{KeyKind, is_image_tag};
use edits::{Action, Advice, Edit, TextMistake};
use serde_json::Value;

use super::short_form::{self, WrongBecause, WrongEdit};
use super::{Change, FileEdit, ValueChange};
use crate::input_error::InputError;

/// Most warnings for one request. The answer to a thousand requests must still fit into an invocation.
const WARNINGS_MAX: usize = 5;

/// The mistake in the value of an edit. `null` counts as empty. An edit may remove any item, so that people can repair a list.
pub fn text_mistake(edit: &Edit) -> Option<TextMistake> {
    match &edit.action {
        Action::Set(Value::Null) | Action::Add { value: Value::Null, .. } => Some(TextMistake::Empty),
        Action::Set(value) if is_image_tag(&edit.at) && !is_text_or_number(value) => Some(TextMistake::NoText),
        Action::Set(value) if is_inexact_number(value) && KeyKind::of_place(&edit.at).selects_release() => Some(TextMistake::InexactNumber),
        Action::Set(value) | Action::Add { value, .. } => TextMistake::of(&edit.at, value.as_str()?),
        Action::Remove { value, .. } => (value == "").then_some(TextMistake::Empty),
        Action::Unset => None,
    }
}

/// A number can be a tag, so the round compares it with the present value. One that keeps its digits, such as `1.10`, is a map here.
fn is_text_or_number(value: &Value) -> bool {
    value.is_string() || value.is_number() || edits::written(value).is_some()
}

fn is_inexact_number(value: &Value) -> bool {
    match value {
        Value::Number(number) => number.to_string().ends_with(".0") || number.as_f64().is_some_and(|number| number >= 1e6),
        other => edits::written(other).is_some(),
    }
}

/// The refusal of the value of one edit. If only the present value can decide, the edit gets `keep_form` instead.
pub(super) fn judge(edit: &Edit, position: usize, keep_form: &mut Vec<usize>) -> Option<WrongEdit> {
    let mistake = text_mistake(edit)?;
    if !mistake.is_guess(&edit.at) {
        return Some(WrongEdit { position, cause: WrongBecause::Text(mistake) });
    }
    if !keep_form.contains(&position) {
        keep_form.push(position);
    }
    None
}

/// Returns the warnings. A rollback is not checked, because its values come from the file.
pub(super) fn check(change: &mut Change, insisted: &[usize], is_short_form: bool) -> Result<Vec<String>, Vec<InputError>> {
    let Change::Value(change) = change else { return Ok(Vec::new()) };
    if !change.written_in.is_empty() {
        return Ok(Vec::new());
    }

    let wrong = if is_short_form { short_form::complete(change, insisted) } else { wrong_values(change, insisted) };
    if !wrong.is_empty() {
        return Err(wrong.iter().map(|edit| refusal(change, edit)).collect());
    }

    Ok(change.keep_form.iter().filter_map(|position| warning(change, *position)).take(WARNINGS_MAX).collect())
}

/// A change with `subject_id` writes its values as they are. It may also empty a setting or a digest.
fn wrong_values(change: &mut ValueChange, insisted: &[usize]) -> Vec<WrongEdit> {
    let mut wrong = Vec::new();
    for (position, FileEdit { edit, .. }) in change.writes.edits.iter().enumerate() {
        let kind = KeyKind::of_place(&edit.at);
        let may_be_empty = !kind.selects_release() || kind == KeyKind::Digest;
        let is_allowed = insisted.contains(&position) || (may_be_empty && text_mistake(edit) == Some(TextMistake::Empty));
        if !is_allowed {
            wrong.extend(judge(edit, position, &mut change.keep_form));
        }
    }
    wrong
}

fn refusal(change: &ValueChange, wrong: &WrongEdit) -> InputError {
    let field = format!("change.edits[{}]", wrong.position);
    let words = wrong.in_words(&change.writes.edits);
    let sentence = match wrong.cause {
        WrongBecause::Text(_) => format!("{field}: {words}; to keep this value, {}", Advice::Insist),
        WrongBecause::SetTwice => format!("{field}: {words}"),
    };
    InputError::invalid(&field, sentence)
}

fn warning(change: &ValueChange, position: usize) -> Option<String> {
    let edit = &change.writes.edits[position].edit;
    let words = text_mistake(edit)?.in_words(&edit.at);
    let result = "Muster rejects the request, unless the present value has this form too";
    Some(format!("change.edits[{position}]: {words}; {result}; if you mean this value, {}", Advice::Insist))
}
