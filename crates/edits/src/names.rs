//! Compares names of persons and targets, which people write in several ways.

use icu_casemap::CaseMapper;
use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use serde_json::Value;

use crate::{Action, Edit};

/// The same text for all spellings of one name: without letter case, and with one kind of space.
#[must_use]
pub fn folded(name: &str) -> String {
    if name.is_ascii() {
        return name.to_ascii_lowercase();
    }
    let spaced: String = name.chars().map(|c| if c.is_whitespace() { ' ' } else { c }).collect();
    let decomposed = DecomposingNormalizerBorrowed::new_nfd().normalize(&spaced);
    ComposingNormalizerBorrowed::new_nfc().normalize(&CaseMapper::new().fold_string(&decomposed)).into_owned()
}

/// Number of letters to add, remove or change; two neighbours that changed places count once.
#[must_use]
pub fn distance(one: &str, other: &str) -> usize {
    strsim::osa_distance(one, other)
}

/// Whether two values name the same entry of a list.
pub(crate) fn same_name(a: &Value, b: &Value, any_case: bool) -> bool {
    a == b || any_case && a.as_str().zip(b.as_str()).is_some_and(|(a, b)| folded(a) == folded(b))
}

/// Whether two edits write the same entry. If one of them ignores letter case, the name may be written in two ways.
#[must_use]
pub fn is_same_entry(a: &Edit, b: &Edit) -> bool {
    let any_case = a.any_case || b.any_case;
    let plain = |edit: &Edit| {
        let mut edit = Edit { any_case: false, order: None, anchors: false, ..edit.clone() };
        if any_case && let Action::Add { value, by } | Action::Remove { value, by } = &mut edit.action {
            let name = match by {
                Some(key) => value.get_mut(key.as_str()),
                None => Some(value),
            };
            if let Some(Value::String(name)) = name {
                *name = folded(name);
            }
        }
        edit
    };
    plain(a) == plain(b)
}
