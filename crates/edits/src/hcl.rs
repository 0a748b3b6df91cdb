//! HCL, the language of Terraform files.

mod align;
mod read;

use serde_json::Value;

use crate::assignments::{body, key_needs_quotes, replace};
use crate::layout::Dialect;
use crate::rewrite::{Change, Parent, Writer};
use crate::splice::Written;
use crate::tree::{Id, Shape};
use crate::{Cause, Format, brackets};
pub(crate) use align::collapsing_breaks_alignment;
pub(crate) use read::read;

pub(crate) struct Hcl;

impl Writer for Hcl {
    fn dialect(&self) -> Dialect {
        let key = |name: &str, like| if like == Shape::Plain && !key_needs_quotes(name) { name.to_owned() } else { quote(name, like) };
        Dialect { format: Format::Hcl, text: quote, key, needs_quotes: |_| true, key_needs_quotes }
    }

    fn entries(&self, change: &mut Change<'_>, parent: Option<Parent>, id: Id) -> Result<(), Cause> {
        match change.place(id).shape {
            Shape::Tables => return blocks(change, id),
            Shape::Lines | Shape::Implied => return body(change, id, &change.added(id)),
            _ => brackets::rewrite(change, parent, id),
        }
        Ok(())
    }

    fn value(&self, change: &mut Change<'_>, parent: Option<Parent>, old: Id, new: Id) -> Result<(), Cause> {
        replace(change, parent, old, new)
    }

    fn finish(&self, old: &str, new: Written) -> String {
        align::realign(old, &new)
    }
}

/// `${` and `%{` start a template, so their first character is doubled. HCL has no `\b` and `\f`.
fn quote(text: &str, _: Shape) -> String {
    let quoted = Value::from(text).to_string();
    quoted.replace("\\b", "\\u0008").replace("\\f", "\\u000C").replace("${", "$${").replace("%{", "%%{")
}

/// The refusal of a new block.
pub(crate) fn new_block() -> Cause {
    Cause::NotWritable { reason: "blocks can be changed and removed, but not added".into() }
}

/// Removes blocks of one type. Refuses new blocks, because a JSON value does not show which of its pairs are nested blocks.
fn blocks(change: &mut Change<'_>, id: Id) -> Result<(), Cause> {
    if !change.added(id).is_empty() {
        return Err(new_block());
    }
    for entry in change.old_entries(id).iter().filter(|entry| entry.gone) {
        crate::assignments::cut_table(change, entry.top, entry.end);
    }
    Ok(())
}
