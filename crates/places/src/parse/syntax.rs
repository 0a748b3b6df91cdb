//! Reads the single members of a place.

use serde_json::{Map, Value};

use super::one_or_more;
use crate::form::Form;
use crate::place::{Way, YAML};
use crate::template::push_char;
use crate::text::{Capture, Part, SUBJECT, Text};

/// In a path, `**` stands for any number of folders, and each `{` begins a capture.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TextKind {
    Path,
    Other,
}

/// Most captures and wildcards in one text. The time to match a text grows fast with their number.
const OPEN_PARTS_MAX: usize = 12;

#[derive(Default)]
pub(super) struct Parser {
    /// The captures of `target`.
    pub ids: Vec<String>,
    pub problems: Vec<String>,
}

impl Parser {
    pub fn refuse(&mut self, problem: impl Into<String>) {
        let problem = problem.into();
        if !self.problems.contains(&problem) {
            self.problems.push(problem);
        }
    }

    /// `known` has spaces between the names.
    pub fn only(&mut self, members: &Map<String, Value>, known: &str, of: &str) {
        for name in members.keys().filter(|name| !known.split(' ').any(|known| known == *name)) {
            self.refuse(format!("{name:?} is no member of {of}; the members are {}", known.replace(' ', ", ")));
        }
    }

    pub fn string<'m>(&mut self, members: &'m Map<String, Value>, name: &str) -> Option<&'m str> {
        let value = members.get(name).filter(|value| !value.is_null())?;
        let text = value.as_str().filter(|text| !text.is_empty());
        if text.is_none() {
            self.refuse(format!("{name:?} must be a text that is not empty; in YAML, a text that starts with a brace needs quotes"));
        }
        text
    }

    pub fn word<'m>(&mut self, members: &'m Map<String, Value>, name: &str, known: &[&str]) -> Option<&'m str> {
        let value = members.get(name).filter(|value| !value.is_null())?;
        let word = value.as_str().filter(|word| known.contains(word));
        if word.is_none() {
            self.refuse(format!("{name:?} is {value}, but must be one of: {}", known.join(", ")));
        }
        word
    }

    pub fn path(&mut self, path: &str) -> Text {
        if path.is_empty() {
            self.refuse("\"path\" is missing");
        } else if path.split('/').any(|part| matches!(part, "" | "." | "..")) || path.contains('\\') {
            self.refuse(format!("the path {path:?} must lead from the root of the repository to files, such as \"teams/*.yaml\""));
        }
        self.parts(path, TextKind::Path)
    }

    pub fn at(&mut self, at: Option<&Value>) -> Vec<Way> {
        let mut ways = Vec::new();
        for step in one_or_more(at) {
            match step {
                Value::String(key) if key == "**" && ways.last() == Some(&Way::AnyDepth) => {}
                Value::String(key) if key == "**" => ways.push(Way::AnyDepth),
                Value::String(key) if key == YAML => ways.push(Way::Yaml),
                Value::String(key) => ways.push(Way::Key(self.text(key))),
                Value::Object(pairs) if !pairs.is_empty() => ways.push(Way::Item(self.form(step))),
                _ => self.refuse(format!("\"at\" contains {step}, but a step is a key, or an object with pairs of a list item")),
            }
        }
        ways
    }

    pub fn form(&mut self, value: &Value) -> Form {
        // YAML reads `{subject_id}` without quotes as a map with one key.
        if let Some((name, Value::Null)) = value.as_object().filter(|pairs| pairs.len() == 1).and_then(|pairs| pairs.iter().next()) {
            self.refuse(format!("{value} is an object; for a capture, write \"{{{name}}}\" with quotes"));
        }
        Form::parse(value, &mut |text| self.text(text))
    }

    pub fn text(&mut self, text: &str) -> Text {
        self.parts(text, TextKind::Other)
    }

    fn parts(&mut self, text: &str, kind: TextKind) -> Text {
        let is_path = kind == TextKind::Path;
        let mut parts = Vec::new();
        let mut rest = text;
        while let Some(next) = rest.chars().next() {
            let stars = if is_path { rest.strip_prefix("**") } else { None };
            rest = &rest[next.len_utf8()..];
            match (next, stars) {
                (_, Some(behind)) => {
                    parts.push(Part::Folders);
                    rest = behind.strip_prefix('/').unwrap_or(rest);
                }
                ('*', _) => parts.push(Part::Star),
                ('{', _) if is_path || rest.starts_with(char::is_alphabetic) => {
                    let Some((capture, behind)) = rest.split_once('}').and_then(|(inner, behind)| Some((self.capture(inner)?, behind)))
                    else {
                        self.refuse(format!("{text:?} has a brace that starts no capture; write {{name}}, {{name:**}} or {{name:a|b}}"));
                        break;
                    };
                    if matches!(parts.last(), Some(Part::Capture(last)) if last.choices.is_empty() && capture.choices.is_empty()) {
                        self.refuse(format!("{text:?} has two captures with nothing between them, so the end of the first is unknown"));
                    }
                    parts.push(Part::Capture(capture));
                    rest = behind;
                }
                _ => push_char(&mut parts, next),
            }
        }
        if parts.iter().filter(|part| !matches!(part, Part::Literal(_))).count() > OPEN_PARTS_MAX {
            self.refuse(format!("{text:?} has more than {OPEN_PARTS_MAX} captures and wildcards"));
        }
        Text(parts)
    }

    fn capture(&self, inner: &str) -> Option<Capture> {
        let (name, rule) = inner.split_once(':').map_or((inner, None), |(name, rule)| (name, Some(rule)));
        let name = name.strip_prefix("attributes.").unwrap_or(name);
        let choices: Vec<String> =
            rule.filter(|rule| *rule != "**").into_iter().flat_map(|rule| rule.split('|')).map(|c| c.trim().into()).collect();
        let is_name = !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '-');
        let name = if matches!(name, "subject_id" | "target_key") { format!("{{{name}}}") } else { name.to_owned() };
        let is_id = name == SUBJECT || self.ids.contains(&name);
        let are_choices = choices.iter().all(|choice| !choice.is_empty() && !choice.contains(['{', '*']));
        (is_name && are_choices).then_some(Capture { name, is_id, is_deep: rule == Some("**"), choices })
    }
}
