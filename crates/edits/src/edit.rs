//! One change of one place in one file, as a request asks for it.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use crate::number::written;
use crate::{Cause, Format, MAX_STEPS, parts};

/// One change of one place in one file.
///
/// As JSON it is a member of `change.edits` without its `path`, and unknown names are refused:
///
/// ```json
/// {"at": ["members"], "add": "ann@example.com"}
/// {"at": ["members"], "add": {"user": "ann", "role": "admin"}, "by": "user"}
/// {"at": ["teams", {"name": "core"}, "owner"], "set": "dan", "was": "eve", "create": true}
/// {"at": ["limits", "cpu"], "unset": true, "was": 2}
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Members", into = "Members")]
pub struct Edit {
    /// The path from the root of the file to the place; empty for the root, and for the lines of a plain list.
    pub at: Vec<Step>,
    pub action: Action,
    /// The value that `Set` and `Unset` expect at the place. `Some(None)`: they expect no value. If the file has a different value, the
    /// edit is refused.
    pub was: Option<Option<Value>>,
    /// The format of the file. `None`: the file's name indicates it.
    pub format: Option<Format>,
    /// Number of the document in a YAML file with several documents, counted from 0.
    pub document: Option<usize>,
    /// Instead of the number: the document's `Kind/name`, or only one of the two. As JSON it is a text in `document`.
    pub named: Option<String>,
    /// Whether to create a missing file, list or parent. If `false`, an edit that needs a missing one is refused.
    pub create: bool,
    /// Whether `Add` and `Remove` find an item that differs only by letter case. For an object, this applies to the value of `by`.
    pub any_case: bool,
    /// Where a new item or key goes. `None`: `Kept` for a list item, `Append` for a key.
    pub order: Option<Order>,
    /// Whether a list or map with a YAML anchor may be changed, although aliases repeat it. As JSON: `"anchors": "edit"`.
    pub anchors: bool,
    /// Whether a single value with an anchor may be changed, too. As JSON: `"anchors": "all"`.
    pub anchored_value: bool,
}

impl Edit {
    /// # Errors
    /// If `at` has more than [`MAX_STEPS`] steps.
    pub fn check_steps(&self) -> Result<(), Cause> {
        if self.at.len() > MAX_STEPS { Err(Cause::TooDeep { steps: self.at.len() }) } else { Ok(()) }
    }

    /// Whether it uses a way to name or write a place that only a change may use, because a revoke could not always undo it.
    pub fn is_only_for_changes(&self) -> bool {
        let has_such_format = matches!(self.format, Some(Format::Env | Format::Dockerfile | Format::Text));
        self.named.is_some() || self.anchored_value || has_such_format || parts::is_in_text(&self.at)
    }
}

/// Where a new item goes in its list, or a new key in its map. No other entry moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Order {
    /// Sorted without letter case.
    Caseless,
    /// Sorted by bytes: capital letters come first.
    Bytes,
    /// At the end.
    Append,
    /// Sorted if there are three or more entries and they are sorted, else at the end.
    Kept,
}

/// One step of the path to a place.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "Value")]
pub enum Step {
    /// Into the value of this key, or into the block with this type or label.
    Key(String),
    /// Into the one list item that holds these pairs.
    Item(Map<String, Value>),
}

/// The change at the place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Adds an item to the list there, unless the list has it.
    Add {
        value: Value,
        /// The key that identifies an object in this list by its value. `None`: all pairs together identify the object.
        by: Option<String>,
    },
    /// Removes every occurrence of an item from the list there. An object matches items that hold its pairs.
    Remove {
        value: Value,
        /// Compares only this key of the object.
        by: Option<String>,
    },
    /// Gives the key there this value.
    Set(Value),
    /// Removes the key there, with its value.
    Unset,
}

/// The JSON form of an [`Edit`].
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Members {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    at: Vec<Step>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    add: Option<Value>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    remove: Option<Value>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    set: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unset: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    by: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    was: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    format: Option<Format>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    document: Option<Document>,
    /// Written if `at` has a step into a text. It has no effect, but the hash by which a repeated request is known includes it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    in_text: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    create: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    any_case: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    order: Option<Order>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    anchors: Option<Anchors>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Anchors {
    Edit,
    All,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged, expecting = "\"document\" is a number from 0, or a text such as Deployment/shop")]
enum Document {
    Number(usize),
    Named(String),
}

/// Distinguishes a written `null` from a missing member.
fn present<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(from).map(Some)
}

impl TryFrom<Members> for Edit {
    type Error = String;

    fn try_from(members: Members) -> Result<Self, String> {
        let Members { at, add, remove, set, unset, by, was, format, document, in_text: _, create, any_case, order, anchors } = members;
        let in_list = add.is_some() || remove.is_some();
        if let (Some(key), Some(value)) = (&by, add.as_ref().or(remove.as_ref()))
            && value.get(key).is_none()
        {
            return Err(format!("\"by\" is the key {key:?}, which the value does not have"));
        }
        let action = match (add, remove, set, unset) {
            (Some(value), None, None, None) => Action::Add { value, by },
            (None, Some(value), None, None) => Action::Remove { value, by },
            (None, None, Some(_), None) | (None, None, None, Some(_)) if by.is_some() => {
                return Err("\"by\" is allowed only with \"add\" and \"remove\"".into());
            }
            (None, None, Some(value), None) => Action::Set(value),
            (None, None, None, Some(true)) => Action::Unset,
            (None, None, None, Some(false)) => return Err("\"unset\" must be true; \"at\" ends with the key to remove".into()),
            _ => return Err("an edit has exactly one of \"add\", \"remove\", \"set\" and \"unset\"".into()),
        };
        if any_case && !in_list {
            return Err("\"any_case\" is allowed only with \"add\" and \"remove\"".into());
        }
        if in_list && was.is_some() {
            return Err("\"was\" is allowed only with \"set\" and \"unset\"".into());
        }
        let names_value = match at.last() {
            Some(Step::Key(_)) => true,
            Some(Step::Item(pairs)) => parts::beginning(pairs).is_some(),
            None => format == Some(Format::Text),
        };
        if !in_list && !names_value {
            return Err("with \"set\" and \"unset\", \"at\" ends with the key that changes".into());
        }
        let was = was.map(|value| (!value.is_null()).then_some(value));
        let (document, named) = match document {
            Some(Document::Number(number)) => (Some(number), None),
            Some(Document::Named(named)) => (None, Some(named)),
            None => (None, None),
        };
        let anchored_value = matches!(anchors, Some(Anchors::All));
        Ok(Self { at, action, was, format, document, named, create, any_case, order, anchors: anchors.is_some(), anchored_value })
    }
}

impl From<Edit> for Members {
    fn from(edit: Edit) -> Self {
        let Edit { at, action, was, format, document, named, create, any_case, order, anchors, anchored_value } = edit;
        let was = was.map(|value| value.unwrap_or(Value::Null));
        let anchors = anchors.then_some(if anchored_value { Anchors::All } else { Anchors::Edit });
        let document = named.map(Document::Named).or(document.map(Document::Number));
        let in_text = parts::is_in_text(&at);
        let mut members = Self {
            at,
            add: None,
            remove: None,
            set: None,
            unset: None,
            by: None,
            was,
            format,
            document,
            in_text,
            create,
            any_case,
            order,
            anchors,
        };
        match action {
            Action::Add { value, by } => {
                members.add = Some(value);
                members.by = by;
            }
            Action::Remove { value, by } => {
                members.remove = Some(value);
                members.by = by;
            }
            Action::Set(value) => members.set = Some(value),
            Action::Unset => members.unset = Some(true),
        }
        members
    }
}

impl TryFrom<Value> for Step {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        match value {
            Value::String(key) => Ok(Self::Key(key)),
            value if value.is_number() || written(&value).is_some() => {
                Err("\"at\" selects a list item by its content, such as {\"name\": \"core\"}, not by its position".into())
            }
            Value::Object(pairs) if !pairs.is_empty() => Ok(Self::Item(pairs)),
            _ => Err("\"at\" contains keys, and objects with pairs of a list item".into()),
        }
    }
}

impl From<Step> for Value {
    fn from(step: Step) -> Self {
        match step {
            Step::Key(key) => Self::String(key),
            Step::Item(pairs) => Self::Object(pairs),
        }
    }
}
