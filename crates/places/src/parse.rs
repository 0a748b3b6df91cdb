//! Reads a list of places, and names all its problems.

mod beside;
mod check;
mod syntax;

use edits::{Format, Order, folded};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::Places;
use crate::place::{Place, Shape, Way};
use crate::text::{SUBJECT, TARGET, Text};
use syntax::Parser;

const MEMBERS: &str = "path at target entry value role format except not_persons order requires leavers record anchors empty";

/// Most places in one list. Each of them is tried on each file.
const PLACES_MAX: usize = 100;

impl Places {
    /// Reads a JSON list of places. The error has all problems, one sentence each, with the number of the place from 1.
    pub fn parse(list: &Value) -> Result<Self, Vec<String>> {
        let list = match list {
            Value::Array(list) if list.len() > PLACES_MAX => {
                return Err(vec![format!("there are {} places, and at most {PLACES_MAX} are allowed", list.len())]);
            }
            Value::Array(list) if !list.is_empty() => &list[..],
            Value::Object(one) if one.contains_key("path") => std::slice::from_ref(list),
            _ => return Err(vec!["places must be a list with at least one place".to_owned()]),
        };
        let mut all = Vec::new();
        let mut beside = Vec::new();
        let mut problems = Vec::new();
        for (index, written) in list.iter().enumerate() {
            let mut parser = Parser::default();
            match written.as_object() {
                Some(members) => {
                    let mut place = Place { index, ..parser.place(members) };
                    if parser.problems.is_empty() {
                        parser.problems = check::contradictions(&place);
                    }
                    parser.leavers_and_record(members, &mut place, list.len(), &mut beside);
                    all.push(place);
                }
                None => parser.refuse("a place must be an object with \"path\""),
            }
            problems.extend(parser.problems.iter().map(|problem| format!("place {}: {problem}", index + 1)));
        }
        if problems.is_empty() {
            problems = check::requirements(&all);
        }
        all.extend(beside);
        if problems.is_empty() { Ok(Self { all }) } else { Err(problems) }
    }
}

impl Parser {
    fn place(&mut self, members: &Map<String, Value>) -> Place {
        self.only(members, MEMBERS, "a place");
        let target = self.string(members, "target").unwrap_or(TARGET);
        self.ids = self.text(target).captures().map(|capture| capture.name.clone()).collect();
        let pattern = self.string(members, "path").unwrap_or_default();
        let path = self.path(pattern);
        let mut at = self.at(members.get("at"));
        let shape = self.shape(members, &mut at);
        Place {
            at,
            shape,
            target: self.text(target),
            role: self.string(members, "role").map(str::to_owned),
            format: self.word(members, "format", &["yaml", "json", "toml", "hcl", "lines", "csv"]).map(format),
            except: self.patterns(members, "except"),
            not_persons: self.patterns(members, "not_persons"),
            order: self
                .word(members, "order", &["caseless", "bytes", "append"])
                .and_then(|word| Order::deserialize(Value::from(word)).ok()),
            requires: self.string(members, "requires").map(|target| self.text(target)),
            anchors: self.word(members, "anchors", &["edit"]).is_some(),
            removes_empty: self.word(members, "empty", &["remove", "keep"]) == Some("remove"),
            ..Place::of_files(pattern, path)
        }
    }

    fn patterns(&mut self, members: &Map<String, Value>, name: &str) -> Vec<Text> {
        let patterns = one_or_more(members.get(name));
        if !patterns.iter().all(Value::is_string) {
            self.refuse(format!("{name:?} must be a list of texts"));
        }
        patterns.iter().filter_map(Value::as_str).map(|pattern| self.text(&folded(pattern))).collect()
    }

    fn shape(&mut self, members: &Map<String, Value>, at: &mut Vec<Way>) -> Shape {
        let entry = members.get("entry").filter(|entry| !entry.is_null());
        if let Some(value) = members.get("value") {
            if entry.is_some() {
                self.refuse("a place has \"entry\" or \"value\", not both");
            }
            return match at.pop() {
                Some(Way::Key(key)) if key.captures().any(|capture| capture.is_id) && !key.has_wildcard() => {
                    Shape::Pair(key, self.form(value))
                }
                _ => {
                    self.refuse("with \"value\", \"at\" must end with a key that names the person, such as \"{subject_id}\"");
                    Shape::File
                }
            };
        }
        if matches!(at.last(), Some(Way::Item(_) | Way::AnyDepth)) {
            self.refuse("\"at\" must end with the key of a list; \"entry\" describes its items");
        }
        let default = Value::from(SUBJECT);
        let forms = one_or_more(entry.or(Some(&default)));
        if forms.is_empty() || !forms.iter().all(|form| form.is_string() || form.is_object()) {
            self.refuse("\"entry\" must be a text, an object, or a list of them");
        }
        Shape::Item(forms.iter().map(|form| self.form(form)).collect())
    }
}

fn format(word: &str) -> Format {
    Format::deserialize(Value::from(word)).unwrap_or(Format::Lines)
}

/// People leave out the brackets of a list with one item.
fn one_or_more(value: Option<&Value>) -> &[Value] {
    match value {
        None | Some(Value::Null) => &[],
        Some(Value::Array(items)) => items,
        Some(one) => std::slice::from_ref(one),
    }
}
