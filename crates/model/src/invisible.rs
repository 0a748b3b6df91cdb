//! Characters that make a text differ from what a reader sees.

use edits::{Action, Edit};
use icu_properties::CodePointSetData;
use icu_properties::props::DefaultIgnorableCodePoint;
use serde_json::json;

/// Whether it changes the order in which the characters around it appear.
pub fn is_direction_mark(c: char) -> bool {
    matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Direction marks are invisible, too.
pub fn is_invisible(c: char) -> bool {
    !c.is_ascii() && (matches!(c, '\u{2028}' | '\u{2029}') || CodePointSetData::new::<DefaultIgnorableCodePoint>().contains(c))
}

/// The invisible characters that no path may have. Existing files can have the others, as in an emoji, and a revoke must reach them.
pub(crate) fn is_refused_in_path(c: char) -> bool {
    is_invisible(c) && matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{206f}' | '\u{feff}')
}

/// Refuses an edit that would write an invisible character. An edit may expect or remove one, so that people can repair a file.
pub fn check_edit(edit: &Edit) -> Result<(), String> {
    let (Action::Set(value) | Action::Add { value, .. }) = &edit.action else { return Ok(()) };
    let Some(found) = json!([edit.at, value]).to_string().split([' ', '"']).find_map(needless_in) else { return Ok(()) };
    let place = if edit.at.is_empty() { "the value".to_owned() } else { format!("{} or its value", edits::place(&edit.at)) };
    Err(format!("{place} has the invisible character U+{:04X}, perhaps from a copied text; type it again", u32::from(found)))
}

/// Emoji and scripts such as Persian need joiners, marks and selectors. A word of ASCII needs none.
pub(crate) fn needless_in(word: &str) -> Option<char> {
    let has_other_script = word.chars().any(|c| !c.is_ascii() && !is_invisible(c));
    let is_spelling = |c: char| matches!(c, '\u{61c}' | '\u{200c}'..='\u{200f}' | '\u{fe00}'..='\u{fe0f}' | '\u{e0020}'..='\u{e01ef}');
    word.chars().find(|c| is_invisible(*c) && !(has_other_script && is_spelling(*c)))
}
