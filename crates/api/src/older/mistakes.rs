//! Finds the code and the field of an error in its sentence.
//!
//! The HTTP API of 0.1.0 and 0.2.0 sends no `mistakes`. Nor does `ops` of 0.1.0, 0.2.0 and 0.3.0, if it is invoked directly.

use crate::problems::{Mistake, MistakeCode};

/// The fields whose names have neither `_` nor a dot.
const SHORT_FIELDS: &str = "Idempotency-Key action actor after attributes capacity change hold issuer limit newest overwrite partition \
                            priority project reason sequence since temporary";
const LISTS: [&str; 3] = ["change.edits", "change.files", "change.written_in"];

/// What can follow the name of an attribute that the caller has chosen. Such a name can contain spaces.
const AFTER_ATTRIBUTE: [&str; 5] = [" has no place in ", " appears twice;", " has the member ", " has more than ", " contains the number "];

/// The length of the name with which the text begins. `None`: the caller's own words make that unclear.
fn name_length(text: &str) -> Option<usize> {
    let ends: Vec<usize> = AFTER_ATTRIBUTE.into_iter().flat_map(|words| text.match_indices(words)).map(|(at, _)| at).collect();
    if ends.is_empty() || !text.starts_with("attributes.") {
        return text.find([' ', ':']);
    }
    (ends.len() == 1).then_some(ends[0])
}

impl<'m> Mistake<'m> {
    /// A sentence about a field begins with its name.
    pub fn of(sentence: &'m str) -> Self {
        // The caller has chosen this name, so only the end of the sentence is certain. After a quoted value, a quote would follow.
        if let Some((start, members)) = sentence.rsplit_once("; the members are ")
            && let Some((name, "a request" | "change")) = start.rsplit_once(" is not a member of ")
            && !members.contains(['"', ';'])
        {
            return Self { code: MistakeCode::Unknown, field: Some(name), says: &sentence[name.len()..] };
        }
        if let Some(name) = sentence.strip_prefix("the action has no field ") {
            return Self { code: MistakeCode::Unknown, field: Some(name.trim_matches('"')), says: " is no field of the action" };
        }
        let outside_body = sentence.strip_prefix("the query parameter ").or_else(|| sentence.strip_prefix("the header "));
        let text = outside_body.unwrap_or(sentence);
        let (name, says) = text.split_at(name_length(text).unwrap_or(text.len()));
        let is_member = name.contains('_') && !name.contains(['/', '.']) || SHORT_FIELDS.split(' ').any(|known| known == name);
        // The path of a file is followed by a colon.
        let is_field = outside_body.is_some()
            || LISTS.contains(&name.split('[').next().unwrap_or(name))
            || says.starts_with(' ') && (is_member || name.starts_with("attributes."));
        if !is_field || name.contains('"') {
            return Self { code: MistakeCode::Invalid, field: None, says: sentence };
        }
        let codes = [(" is missing", MistakeCode::Missing), (" has no place", MistakeCode::NotStored)];
        let code = codes.into_iter().find(|(start, _)| says.starts_with(start)).map_or(MistakeCode::Invalid, |(_, code)| code);
        Self { code, field: Some(name), says }
    }
}
