//! Turns `entry_template` and `path_template` into places.

use edits::{Format, Step};
use serde::Deserialize;
use serde_json::Value;

use crate::Places;
use crate::form::Form;
use crate::place::{Place, Shape, Template, Way};
use crate::text::{Capture, Part, SUBJECT, TARGET, Text};

const ATTRIBUTE: &str = "{attributes.";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Members {
    path: String,
    #[serde(default)]
    at: Vec<Step>,
    value: Value,
    by: Option<String>,
    format: Option<Format>,
    document: Option<usize>,
    #[serde(default)]
    create: bool,
}

impl Places {
    /// An `entry_template` as a list of one place. In a template, `*` and unknown braces are plain text, a new file has percent-encoded ids
    /// in its path, and a missing file or list is created only with `create`.
    pub fn of_entry_template(template: &Value) -> Result<Self, Vec<String>> {
        let Members { path, at, value, by, format, document, create } =
            Members::deserialize(template).map_err(|why| vec![format!("entry_template: {why}")])?;
        let way = |step: Step| match step {
            Step::Key(key) => Way::Key(marked(&key, Captures::IdsAndAttributes)),
            Step::Item(pairs) => Way::Item(Form::parse(&pairs.into(), &mut |text| marked(text, Captures::IdsAndAttributes))),
        };
        let place = Place {
            at: at.into_iter().map(way).collect(),
            shape: Shape::Item(vec![Form::parse(&value, &mut |text| marked(text, Captures::IdsAndAttributes))]),
            format,
            template: Some(Template { value, by, document, create }),
            ..Place::of_files(&path, marked(&path, Captures::Ids))
        };
        Ok(Self { all: vec![place] })
    }

    /// A `path_template`: each file is an access, and a revoke deletes it. [`write`](Self::write) cannot grant here.
    pub fn of_path_template(template: &str) -> Self {
        Self { all: vec![Place::of_files(template, marked(template, Captures::Ids))] }
    }
}

/// Which names in braces a text can have.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Captures {
    Ids,
    IdsAndAttributes,
}

fn marked(text: &str, captures: Captures) -> Text {
    let has_attributes = captures == Captures::IdsAndAttributes;
    let mut parts = Vec::new();
    let mut rest = text;
    while let Some(next) = rest.chars().next() {
        let id = [SUBJECT, TARGET].into_iter().find_map(|id| Some((id, rest.strip_prefix(id)?)));
        let attribute = if has_attributes { rest.strip_prefix(ATTRIBUTE).and_then(|rest| rest.split_once('}')) } else { None };
        if let Some((name, behind)) = id.or(attribute) {
            parts.push(Part::Capture(Capture { name: name.to_owned(), is_id: id.is_some(), ..Capture::default() }));
            rest = behind;
        } else {
            push_char(&mut parts, next);
            rest = &rest[next.len_utf8()..];
        }
    }
    Text(parts)
}

/// Adds a character of plain text.
pub(crate) fn push_char(parts: &mut Vec<Part>, next: char) {
    match parts.last_mut() {
        Some(Part::Literal(literal)) => literal.push(next),
        _ => parts.push(Part::Literal(next.to_string())),
    }
}
