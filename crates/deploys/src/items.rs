//! Gives a place to an item of a list that the history cannot have, because it is long or has a secret.

use edits::{Action, Edit, Order, Step};
use model::ids::OperationId;
use model::request::place_of;
use model::secrets::{Patterns, SecretPlaces, shown};
use serde_json::{Value, json};

/// Longest text that selects an item.
const SELECTOR_CHARS_MAX: usize = 80;
/// The key that selects a text by its beginning.
const BEGINNING: &str = "^";

/// The edits of one file in a batch, with the file before and after it.
pub(crate) struct Items<'b> {
    edits: &'b [(&'b OperationId, &'b Edit)],
    path: &'b str,
    patterns: &'b Patterns,
    secrets: SecretPlaces,
    sides: Vec<Side>,
}

/// The list and the item of each edit in one text.
struct Side {
    lists: Vec<Option<Value>>,
    items: Vec<Option<Value>>,
}

/// Whether the request of this edit removes an item and adds it again. Only the whole list shows that change.
pub(crate) fn is_moved(edits: &[(&OperationId, &Edit)], number: usize) -> bool {
    let (operation, edit) = edits[number];
    let opposite = match edit.action.clone() {
        Action::Add { value, by } => Action::Remove { value, by },
        Action::Remove { value, by } => Action::Add { value, by },
        Action::Set(_) | Action::Unset => return false,
    };
    edits.iter().any(|(own, other)| *own == operation && other.at == edit.at && other.action == opposite)
}

impl<'b> Items<'b> {
    pub fn read(path: &'b str, texts: &[&str], edits: &'b [(&'b OperationId, &'b Edit)], patterns: &'b Patterns) -> Self {
        let keys: Vec<&Edit> = edits.iter().map(|(_, edit)| *edit).collect();
        let side = |text: &&str| Side {
            lists: edits::values_at(path, text, &keys).into_iter().map(Result::unwrap_or_default).collect(),
            items: edits::entries_at(path, text, &keys).into_iter().map(Result::unwrap_or_default).collect(),
        };
        let secrets = SecretPlaces::of(path, texts.iter().copied(), keys.first().and_then(|edit| edit.format), patterns);
        Self { edits, path, patterns, secrets, sides: texts.iter().map(side).collect() }
    }

    /// The item of this edit by one of its pairs, or by its beginning, or else its whole list. `None`: each of these places has a change
    /// of another request too, which a rollback must leave.
    pub fn place(&self, number: usize) -> Option<Edit> {
        let (operation, edit) = self.edits[number];
        let (Action::Add { by, .. } | Action::Remove { by, .. }) = &edit.action else { return None };
        let mut selectors = self.sides.iter().find_map(|side| self.selectors(side, number)).unwrap_or_default();
        if is_moved(self.edits, number) {
            selectors.clear();
        }
        selectors.sort_by_key(|(key, _)| (Some(key) != by.as_ref(), key != "name"));
        let list = place_of(Edit { action: Action::Unset, ..edit.clone() });
        let mut places = selectors.into_iter().filter(|(key, text)| self.selects_only_own(number, key, text)).map(|(key, text)| {
            // A rollback repeats the change, in which a map without `by` went to the end.
            let order = if by.is_none() && key != BEGINNING { Some(Order::Append) } else { edit.order };
            Edit { action: Action::Remove { value: json!({ &key: text }), by: Some(key) }, order, ..list.clone() }
        });
        if let Some(place) = places.find(|place| place_of(place.clone()) == *place) {
            return Some(place);
        }
        let is_shared = self.edits.iter().any(|(other, edit)| *other != operation && edits::collide(edit, &list));
        (!is_shared && matches!(list.at.last(), Some(Step::Key(_)))).then_some(list)
    }

    /// The pairs of the item that have no secret. For a text: its beginning before any secret.
    fn selectors(&self, side: &Side, number: usize) -> Option<Vec<(String, String)>> {
        let (_, edit) = self.edits[number];
        let (list, item) = side.lists[number].as_ref().zip(side.items[number].as_ref())?;
        let position = list.as_array()?.iter().position(|other| other == item)?;
        let visible = &shown(&edit.at, list, self.patterns.in_file(self.path, self.secrets.origin(edit)))[position];
        if let Some((text, visible)) = item.as_str().zip(visible.as_str()) {
            let common = text.chars().zip(visible.chars()).take_while(|(own, shown)| own == shown && *own != '(');
            let beginning: String = common.map(|(own, _)| own).take(SELECTOR_CHARS_MAX).collect();
            return (!beginning.is_empty()).then(|| vec![(BEGINNING.to_owned(), beginning)]);
        }
        let pairs = item.as_object()?.iter().filter(|(key, value)| visible[key.as_str()] == **value);
        let texts = pairs.filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned())));
        Some(texts.filter(|(_, text)| text.chars().count() <= SELECTOR_CHARS_MAX).collect())
    }

    /// Whether each text has at most one such item, which the same request adds or removes.
    fn selects_only_own(&self, number: usize, key: &str, text: &str) -> bool {
        let fits = |item: &&Value| match item.as_str() {
            Some(whole) => key == BEGINNING && whole.starts_with(text),
            None => item[key] == text,
        };
        self.sides.iter().all(|side| {
            let mut own = self.edits.iter().zip(&side.items).filter(|((operation, _), _)| *operation == self.edits[number].0);
            let mut found = side.lists[number].iter().filter_map(Value::as_array).flatten().filter(fits);
            found.next().is_none_or(|first| own.any(|(_, item)| item.as_ref() == Some(first))) && found.next().is_none()
        })
    }
}
