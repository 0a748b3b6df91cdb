//! The server's messages name members of the API. The command names the option of a mistake's field.
//! It replaces nothing within a sentence, because that can contain the user's own names.

use api::problems::{MistakeCode, RefusalCode, input_errors};
use model::input_error::{InputError, MistakeForm};
use serde::Deserialize;

use crate::client::failure::Failure;

/// What a command calls these fields.
type Names = [(&'static str, &'static str)];

pub const OF_REQUEST: &Names = &[("subject_id", "--subject"), ("target_key", "--target"), ("change.edits", "the command")];
/// The columns of `import` stand for the options of `grant`.
pub const OF_ROWS: &Names = &[("attributes.role", "the role"), ("expires_at", "the end"), ("approval_ref", "the approval")];
pub const OF_LIST: &Names = &[("subject", "--subject"), ("target", "--target"), ("partition", "--partition")];
const USUAL: &Names = &[
    ("Idempotency-Key", "--key"),
    ("idempotency_key", "--key"),
    ("subject_id", "the person"),
    ("other_names", "the person"),
    ("target_key", "the target"),
    ("operation_id", "the request"),
    ("batch_id", "the batch"),
    ("approval_ref", "--approval"),
    ("attributes.role", "--role"),
    ("expires_at", "--until"),
    ("duration_s", "--for"),
    ("target_branch", "--branch"),
    ("allowed_prefixes", "--allow"),
    ("required_checks", "--check"),
    ("freeze_windows", "--freeze"),
    ("freeze_time_zone", "--time-zone"),
    ("actor", "the caller"),
];
/// The fields whose option has the same name.
const OPTIONS: &str = "reason project path_template issuer max_requests before_batch since newest after at status expires_before";

/// A state in the server's spelling. Another word stays as it was typed, because the server's error quotes it.
pub fn state(typed: String, states: &[impl ToString]) -> String {
    states.iter().map(ToString::to_string).find(|name| name.eq_ignore_ascii_case(&typed)).unwrap_or(typed)
}

pub fn mistakes(errors: &[InputError], names: &Names) -> String {
    let worded: Vec<String> = errors.iter().map(|error| with_option(error, names).unwrap_or_else(|| error.sentence.clone())).collect();
    worded.join("; ")
}

fn with_option(InputError { code, field, says, form, .. }: &InputError, names: &Names) -> Option<String> {
    let field = field.as_deref()?;
    // These sentences are complete without the name of an option.
    if *form == MistakeForm::Sentence || (*form == MistakeForm::Heading && !field.starts_with("change.")) {
        return None;
    }
    Some(match names.iter().chain(USUAL).find(|(known, _)| *known == field) {
        // The user has written the members of a change, and needs the list of the known ones.
        _ if *code == MistakeCode::Unknown && !field.starts_with("change.") => format!("this server does not know {field:?}"),
        Some((_, name)) => format!("{name}{says}"),
        // The command has made this list, so a position in it tells the user nothing.
        None if names == OF_REQUEST && *form == MistakeForm::Heading => says.trim_start_matches(": ").to_owned(),
        None if OPTIONS.split(' ').any(|option| option == field) => format!("--{}{says}", field.replace('_', "-")),
        None => format!("the attribute {}{says}", field.strip_prefix("attributes.")?),
    })
}

pub fn named(failure: &Failure, names: &Names) -> Failure {
    if failure.facts().code == Some(RefusalCode::NeedsReason) {
        return failure.clone().then("Add --reason TEXT.");
    }

    let answer = failure.to_json();
    // A function that is invoked directly calls the list `problems`.
    let errors = ["errors", "problems"].into_iter().find_map(|list| Vec::<String>::deserialize(&answer[list]).ok()).unwrap_or_default();
    if errors.is_empty() {
        return failure.clone();
    }
    failure.clone().reworded(format!("nothing was done, because {}", mistakes(&input_errors(&errors, &answer["mistakes"]), names)))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_that_looks_like_a_field_stays_as_the_user_wrote_it() {
        let errors = ["attributes.role has no place in the target \"attributes.db\"", "file \"subject_id a\" is named twice"];
        let expected = "--role has no place in the target \"attributes.db\"; file \"subject_id a\" is named twice";
        let sent = serde_json::json!([{ "code": "invalid", "field": "attributes.role", "form": "predicate", "says": " has no place in the target \"attributes.db\"" }]);
        assert_eq!(super::mistakes(&super::input_errors(&errors.map(str::to_owned), &sent), &[]), expected);
    }

    #[test]
    fn the_field_that_the_server_names_decides_the_option() {
        for (sentence, form, says, expected) in [
            ("your role is wrong", "predicate", " is wrong", "--role is wrong"),
            ("no such role", "sentence", ": no such role", "no such role"),
        ] {
            let sent = serde_json::json!([{ "code": "invalid", "field": "attributes.role", "form": form, "says": says }]);
            assert_eq!(super::mistakes(&super::input_errors(&[sentence.to_owned()], &sent), &[]), expected);
        }
    }
}
