//! Decides whether two edits of one file can be applied together.

mod index;

use serde_json::{Map, Value};

use crate::documents::kind_and_name;
use crate::names::{folded, same_name};
use crate::number::written;
use crate::{Action, Edit, Step, parts};
pub use index::PlaceIndex;

/// Whether two edits of one file touch the same place: the same key, the same entry of a list, or a place inside it.
///
/// Different entries of one list do not collide. Two ways to select a list item collide unless they contradict each other.
pub fn collide(a: &Edit, b: &Edit) -> bool {
    // Two selectors may mean the same document, unless their numbers, their kinds or their names differ.
    let [(kind_a, name_a), (kind_b, name_b)] = [a, b].map(|edit| edit.named.as_deref().map(kind_and_name).unwrap_or_default());
    if a.document.zip(b.document).is_some_and(|(a, b)| a != b)
        || kind_a.zip(kind_b).is_some_and(|(a, b)| !a.eq_ignore_ascii_case(b))
        || name_a.zip(name_b).is_some_and(|(a, b)| a != b)
    {
        return false;
    }
    let entry_a = entry(a);
    let entry_b = entry(b);
    let mut steps = a.at.iter().map(Touched::from).chain(entry_a).zip(b.at.iter().map(Touched::from).chain(entry_b));
    let any_case = a.any_case || b.any_case;
    steps.all(|(a, b)| a.may_be(&b, any_case))
}

/// One step of the path to the entry that an edit touches. For `add` and `remove` the last step is the entry itself.
enum Touched<'a> {
    Key(&'a str),
    Pairs(&'a Map<String, Value>),
    Entry(&'a Value),
    Beginning(&'a str),
    By(&'a str, &'a Value),
}

impl<'a> From<&'a Step> for Touched<'a> {
    fn from(step: &'a Step) -> Self {
        match step {
            Step::Key(key) => Self::Key(key),
            Step::Item(pairs) => parts::beginning(pairs).map_or(Self::Pairs(pairs), Self::Beginning),
        }
    }
}

fn entry(edit: &Edit) -> Option<Touched<'_>> {
    match &edit.action {
        Action::Add { value, by } | Action::Remove { value, by } => Some(match (by, value) {
            (_, Value::Object(pairs)) if parts::beginning(pairs).is_some() => Touched::Beginning(parts::beginning(pairs)?),
            (Some(key), Value::Object(pairs)) if pairs.contains_key(key) => Touched::By(key, &pairs[key]),
            (_, Value::Object(pairs)) if written(value).is_none() => Touched::Pairs(pairs),
            _ => Touched::Entry(value),
        }),
        Action::Set(_) | Action::Unset => None,
    }
}

impl Touched<'_> {
    fn may_be(&self, other: &Self, any_case: bool) -> bool {
        let same = |a, b| same_name(a, b, any_case);
        match (self, other) {
            (Self::Key(a), Self::Key(b)) => a == b,
            // A place cannot be a map and a list at once, so one of the two edits will be refused.
            (Self::Key(_), _) | (_, Self::Key(_)) => true,
            (Self::Entry(a), Self::Entry(b)) => same(a, b),
            (Self::Beginning(a), Self::Beginning(b)) => a.starts_with(b) || b.starts_with(a),
            (Self::Beginning(start), Self::Entry(entry)) | (Self::Entry(entry), Self::Beginning(start)) => {
                entry.as_str().is_some_and(|text| folded(text).starts_with(&folded(start)))
            }
            (Self::Entry(_) | Self::Beginning(_), _) | (_, Self::Entry(_) | Self::Beginning(_)) => false,
            (Self::By(a, x), Self::By(b, y)) => a != b || same(x, y),
            (Self::By(key, value), Self::Pairs(pairs)) | (Self::Pairs(pairs), Self::By(key, value)) => {
                pairs.get(*key).is_none_or(|held| same(held, *value))
            }
            (Self::Pairs(a), Self::Pairs(b)) => a.iter().all(|(key, value)| b.get(key).is_none_or(|held| held == value)),
        }
    }
}
