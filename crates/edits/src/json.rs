//! JSON, with comments and trailing commas where the file has them.

mod read;

use serde_json::Value;

use crate::layout::{self, Dialect, Line};
use crate::rewrite::{Change, Parent, Writer};
use crate::tree::Id;
use crate::{Cause, Format, brackets};
pub(crate) use read::read;

pub(crate) struct Json;

impl Writer for Json {
    fn dialect(&self) -> Dialect {
        let quote = |text: &str, _| Value::from(text).to_string();
        Dialect { format: Format::Json, text: quote, key: quote, needs_quotes: |_| true, key_needs_quotes: |_| true }
    }

    fn entries(&self, change: &mut Change<'_>, parent: Option<Parent>, id: Id) -> Result<(), Cause> {
        brackets::rewrite(change, parent, id);
        Ok(())
    }

    fn value(&self, change: &mut Change<'_>, parent: Option<Parent>, old: Id, new: Id) -> Result<(), Cause> {
        if parent.is_some() {
            brackets::replace(change, parent, old, new);
        } else {
            let place = change.place(old);
            let text = layout::value(change, change.instead(None, new), Line { indent: "", is_own: true });
            change.splice.cut(place.start..place.end);
            change.splice.put_lines(place.start, text);
        }
        Ok(())
    }
}
