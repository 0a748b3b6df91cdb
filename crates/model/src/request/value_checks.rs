//! Decides which values of a change are refused at once, and which get a warning.
//!
//! A change without `subject_id` is checked as `muster set` is. With `subject_id`, 0.5.0 took any value, so nearly all are still taken.

use edits::images::{KeyKind, is_image_tag};
use edits::{Action, Advice, Edit, TextMistake};
use serde_json::Value;

use super::short_form::{self, WrongBecause, WrongEdit};
use super::{Change, ValueChange};
use crate::input_error::InputError;

/// Most warnings for one request. The answer to a thousand requests must still fit into an invocation.
const WARNINGS_MAX: usize = 5;

/// The mistake in the value of an edit. `null` counts as empty. An edit may remove any item, so that people can repair a list.
pub fn text_mistake(edit: &Edit) -> Option<TextMistake> {
    match &edit.action {
        Action::Set(Value::Null) | Action::Add { value: Value::Null, .. } => Some(TextMistake::Empty),
        Action::Set(value) if is_image_tag(&edit.at) && !is_text_or_number(value) => Some(TextMistake::NoText),
        Action::Set(value) | Action::Add { value, .. } => TextMistake::of(&edit.at, value.as_str()?),
        Action::Remove { value, .. } => (value == "").then_some(TextMistake::Empty),
        Action::Unset => None,
    }
}

/// A number can be a tag, so the round compares it with the present value. One that keeps its digits, such as `1.10`, is a map here.
fn is_text_or_number(value: &Value) -> bool {
    value.is_string() || value.is_number() || edits::written(value).is_some()
}

/// Whether a change with `subject_id` needs `insist` for this edit.
pub fn can_never_be_tag(edit: &Edit) -> bool {
    let Action::Set(Value::String(text)) = &edit.action else { return false };
    text_mistake(edit).is_some_and(|mistake| mistake.is_certain(&edit.at, text))
}

/// Returns the warnings. A rollback is not checked, because its values come from the file.
pub(super) fn check(change: &mut Change, insisted: &[usize], is_short_form: bool) -> Result<Vec<String>, Vec<InputError>> {
    let Change::Value(change) = change else { return Ok(Vec::new()) };
    if !change.written_in.is_empty() {
        return Ok(Vec::new());
    }

    let wrong = if is_short_form { short_form::complete(change, insisted) } else { impossible_tags(change, insisted) };
    if !wrong.is_empty() {
        return Err(wrong.iter().map(|edit| refusal(change, edit)).collect());
    }

    let checked = (0..change.writes.edits.len()).filter(|position| !insisted.contains(position));
    Ok(checked.filter_map(|position| warning(change, position)).take(WARNINGS_MAX).collect())
}

fn impossible_tags(change: &ValueChange, insisted: &[usize]) -> Vec<WrongEdit> {
    let edits = change.writes.edits.iter().map(|file| &file.edit).enumerate();
    let wrong = edits.filter(|(position, edit)| !insisted.contains(position) && can_never_be_tag(edit));
    wrong.filter_map(|(position, edit)| Some(WrongEdit { position, cause: WrongBecause::Text(text_mistake(edit)?) })).collect()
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
    if is_release_as_inexact_number(edit) {
        return Some(format!(
            "change.edits[{position}]: the value of {:.100} is a number whose digits Helm changes, for example 1.10 to 1.1; \
             put it in quotes",
            edits::place(&edit.at)
        ));
    }

    let mistake = text_mistake(edit)?;
    // Many settings can be empty.
    if mistake == TextMistake::Empty && !KeyKind::of_place(&edit.at).selects_release() {
        return None;
    }

    let result = if change.keep_form.contains(&position) && mistake.is_guess(&edit.at) {
        "Muster rejects the request, unless the present value has this form too"
    } else {
        "Muster takes it as it is"
    };
    Some(format!("change.edits[{position}]: {}; {result}; if you mean this value, {}", mistake.in_words(&edit.at), Advice::Insist))
}

/// Helm reads each number as a float. So it prints `1.10` as `1.1`, `2.0` as `2`, and `20270104` as `2.0270104e+07`.
/// This is only a warning, because Muster does not know which program reads the file.
fn is_release_as_inexact_number(edit: &Edit) -> bool {
    let Action::Set(value) = &edit.action else { return false };
    let is_inexact = match value {
        Value::Number(number) => number.to_string().ends_with(".0") || number.as_f64().is_some_and(|number| number >= 1e6),
        other => edits::written(other).is_some(),
    };
    is_inexact && KeyKind::of_place(&edit.at).selects_release()
}
