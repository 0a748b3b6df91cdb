//! The key `appVersion` of a chart. The templates of `helm create` take it if the tag of an image is empty.

use edits::{Edit, Step};
use model::decide::values::Kept;

use crate::file_names::is_chart;
use crate::leaves::{place_at, text_of};

pub(crate) const KEY: &str = "appVersion";

pub(crate) fn place() -> Edit {
    place_at(vec![Step::Key(KEY.to_owned())])
}

/// `key` is written as in the history of values.
pub(crate) fn is_at(path: &str, key: &str) -> bool {
    key == KEY && is_chart(path)
}

/// An empty text or a `null`. Unlike a missing key, it overrides the value of an earlier file.
pub(crate) fn is_empty(value: &Kept) -> bool {
    matches!(value, Kept::Value(value) if value.is_null() || value == "")
}

/// Helm gives `appVersion` to a template as a text, also if the chart has a number.
pub(crate) fn as_tag(value: Kept) -> Kept {
    match value {
        Kept::Value(number) if number.is_number() => Kept::Value(text_of(&number).into()),
        other => other,
    }
}
