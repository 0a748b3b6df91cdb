//! The form of an entry: a JSON value with captures in its texts.

use edits::is_alias;
use serde_json::{Map, Value};

use crate::text::{Capture, Marks, Mode, Part, Text, bound, is_blank, is_same, scalar};

/// The key by which a YAML map takes pairs from another map.
pub(crate) const MERGE: &str = "<<";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Form {
    Text(Text),
    /// A map that has these pairs, and perhaps more.
    Object(Vec<(String, Form)>),
    List(Vec<Form>),
    Fixed(Value),
    Any,
}

impl Form {
    pub fn parse(value: &Value, text: &mut impl FnMut(&str) -> Text) -> Self {
        match value {
            Value::String(written) => Self::Text(text(written)),
            Value::Array(items) => Self::List(items.iter().map(|item| Self::parse(item, text)).collect()),
            Value::Object(pairs) if edits::written(value).is_none() => {
                Self::Object(pairs.iter().map(|(key, value)| (key.clone(), Self::parse(value, text))).collect())
            }
            other => Self::Fixed(other.clone()),
        }
    }

    pub fn texts(&self) -> Vec<&Text> {
        match self {
            Self::Text(text) => vec![text],
            Self::Object(pairs) => pairs.iter().flat_map(|(_, form)| form.texts()).collect(),
            Self::List(forms) => forms.iter().flat_map(Self::texts).collect(),
            Self::Fixed(_) | Self::Any => Vec::new(),
        }
    }

    pub fn captures(&self) -> impl Iterator<Item = &Capture> {
        self.texts().into_iter().flat_map(Text::captures)
    }

    pub fn has(&self, name: &str) -> bool {
        self.captures().any(|capture| capture.name == name)
    }

    /// Whether it names the person or the target.
    pub fn has_id(&self) -> bool {
        self.captures().any(|capture| capture.is_id)
    }

    pub fn pairs(&self) -> &[(String, Form)] {
        if let Self::Object(pairs) = self { pairs } else { &[] }
    }

    /// The form with only the pairs that name the person or the target.
    pub fn ids(&self) -> Self {
        match self {
            Self::Object(pairs) => {
                Self::Object(pairs.iter().filter(|(_, form)| form.has_id()).map(|(k, f)| (k.clone(), f.ids())).collect())
            }
            other => other.clone(),
        }
    }

    /// The key that alone identifies an object of this form in its list.
    pub fn by(&self) -> Option<&str> {
        let mut ids = self.pairs().iter().filter(|(_, form)| form.has_id());
        let (key, _) = ids.next()?;
        if ids.next().is_none() { Some(key.as_str()) } else { None }
    }

    /// How much the form demands. An item that fits several forms has the one that demands most.
    pub fn weight(&self) -> usize {
        match self {
            Self::Text(text) => text.0.iter().map(|part| if let Part::Literal(literal) = part { literal.len() } else { 0 }).sum(),
            Self::Object(pairs) => pairs.iter().map(|(_, form)| 1 + form.weight()).sum(),
            Self::List(forms) => forms.iter().map(|form| 1 + form.weight()).sum(),
            Self::Fixed(_) | Self::Any => 1,
        }
    }

    /// The attribute that is the whole value, and so keeps its type.
    fn whole_attribute(&self) -> Option<&Capture> {
        match self {
            Self::Text(Text(parts)) => match &parts[..] {
                [Part::Capture(capture)] if !capture.is_id => Some(capture),
                _ => None,
            },
            _ => None,
        }
    }

    /// All ways to read `value` that agree with `marks`.
    pub fn matches(&self, value: &Value, marks: &Marks, mode: Mode<'_>) -> Vec<Marks> {
        let unchanged = || vec![marks.clone()];
        let only_if = |fits: bool| if fits { unchanged() } else { Vec::new() };
        let whole = self.whole_attribute().filter(|capture| capture.choices.is_empty());
        match (self, value, whole) {
            (Self::Any, ..) => unchanged(),
            // An attribute that comes through an alias is unknown. The entry still counts.
            _ if is_alias(value) => only_if(self.captures().next().is_some() && !self.has_id()),
            (_, Value::Null, Some(_)) => unchanged(),
            (_, _, Some(capture)) => bound(marks, &capture.name, value).into_iter().collect(),
            (Self::Text(text), ..) => scalar(value).map(|value| text.matches(&value, marks, mode)).unwrap_or_default(),
            (Self::Object(wanted), Value::Object(pairs), _) => wanted.iter().fold(unchanged(), |found, (key, form)| match pairs.get(key) {
                Some(value) => found.iter().flat_map(|marks| form.matches(value, marks, mode)).collect(),
                None if pairs.contains_key(MERGE) && form.whole_attribute().is_some() => found,
                None => Vec::new(),
            }),
            (Self::Object(wanted), Value::Null, _) => only_if(wanted.is_empty()),
            (Self::List(forms), Value::Array(items), _) if forms.len() == items.len() => forms
                .iter()
                .zip(items)
                .fold(unchanged(), |found, (form, item)| found.iter().flat_map(|marks| form.matches(item, marks, mode)).collect()),
            (Self::Fixed(fixed), ..) => only_if(is_same(fixed, value)),
            _ => Vec::new(),
        }
    }

    /// The value for these marks. `Err`: the name of a capture without a value that fits there.
    pub fn fill(&self, marks: &Marks) -> Result<Value, String> {
        if let Some(capture) = self.whole_attribute() {
            return marks.get(&capture.name).cloned().ok_or_else(|| capture.name.clone());
        }
        match self {
            Self::Text(text) => text.fill(marks).map(Value::from),
            Self::Object(pairs) => pairs.iter().map(|(key, form)| Ok((key.clone(), form.fill(marks)?))).collect(),
            Self::List(forms) => forms.iter().map(|form| form.fill(marks)).collect(),
            Self::Fixed(value) => Ok(value.clone()),
            Self::Any => Ok(Value::Null),
        }
    }

    /// The pairs of an item that this form names, as the item has them. Aliases are left out.
    pub fn pairs_of(&self, item: &Value) -> Map<String, Value> {
        let pair = |(key, form): &(String, Self)| {
            let value = item.get(key).filter(|value| !has_alias(value) || value.is_object() && !is_alias(value))?;
            Some((key.clone(), if form.pairs().is_empty() { value.clone() } else { form.pairs_of(value).into() }))
        };
        self.pairs().iter().filter_map(pair).collect()
    }

    /// Whether an item has this form, but with empty names.
    pub fn names_nobody(&self, item: &Value, mode: Mode<'_>) -> bool {
        if let Self::Text(Text(parts)) = self {
            let rest = Text(parts.iter().filter(|part| !matches!(part, Part::Capture(capture) if capture.is_id)).cloned().collect());
            let is_rest = |text: &str| is_blank(text) || !rest.matches(text.replace("\"\"", "").trim(), &Marks::new(), mode).is_empty();
            return item.is_null() || item.as_str().is_some_and(is_rest);
        }
        let mut names = self.pairs().iter().filter(|(_, form)| form.has_id()).peekable();
        names.peek().is_some() && names.all(|(key, form)| item.get(key).is_some_and(|name| form.names_nobody(name, mode)))
    }

    /// Whether the name in an item comes through a YAML alias or merge key.
    pub fn is_repeated_in(&self, item: &Value) -> bool {
        let is_repeated =
            |(key, form): &(String, Self)| item.get(key).map_or(item.get(MERGE).is_some(), |value| form.is_repeated_in(value));
        is_alias(item) || self.pairs().iter().filter(|(_, form)| form.has_id()).any(is_repeated)
    }
}

pub(crate) fn has_alias(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(has_alias),
        Value::Object(pairs) => is_alias(value) || pairs.values().any(has_alias),
        _ => false,
    }
}
