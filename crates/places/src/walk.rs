//! Follows the `at` of a place through the documents of a file.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use edits::{Format, Step, folded, is_alias};
use serde_json::{Map, Value};

use crate::form::{Form, MERGE, has_alias};
use crate::place::{Place, Purpose, Shape, Way, YAML};
use crate::scan::{Node, Problem, Scan, location};
use crate::text::{Marks, Mode, SUBJECT, is_blank, scalar};

/// A longer value is cut in a message.
const SHOWN_CHARS_MAX: usize = 80;

pub(crate) struct Walk<'w> {
    pub place: &'w Place,
    pub scan: &'w mut Scan,
    /// Where the walk is.
    pub node: Node,
    pub format: Option<Format>,
    /// In HCL: the texts between quotes.
    pub quoted: Option<HashSet<&'w str>>,
    /// The number of steps from which on a grant may need a location.
    useful_from: usize,
}

impl<'w> Walk<'w> {
    pub fn file(place: &'w Place, scan: &'w mut Scan, root: Node, text: &'w str, documents: &[Value]) {
        let format = place.format_of(&root.path);
        let quoted = (format == Some(Format::Hcl)).then(|| text.split('"').collect());
        let useful_from = if place.wild_steps() == 0 { 0 } else { place.needed_steps() };
        let wanted = place.template.as_ref().and_then(|template| template.document);
        let mut walk = Self { place, scan, node: root, format, quoted, useful_from };
        for (number, document) in documents.iter().enumerate().filter(|(number, _)| wanted.is_none_or(|wanted| wanted == *number)) {
            walk.node.document = wanted.or((documents.len() > 1).then_some(number));
            walk.node.sizes = vec![size(document)];
            walk.step(document);
        }
    }

    /// Notes the present location as a list.
    pub fn note_list(&mut self, neighbour: &str) -> Rc<Node> {
        self.note(Node { is_list: true, neighbour: neighbour.to_owned(), ..self.node.clone() })
    }

    /// Notes the present location, which is no list.
    fn note_other(&mut self) {
        self.note(Node { is_list: false, neighbour: String::new(), ..self.node.clone() });
    }

    fn note(&mut self, node: Node) -> Rc<Node> {
        let node = Rc::new(node);
        if self.place.purpose == Purpose::Accesses && node.ends.len() >= self.useful_from {
            self.scan.nodes.push(node.clone());
        }
        node
    }

    /// Notes that a value here, or the entry at a position, cannot be read. An empty value hides nobody.
    pub fn problem(&mut self, position: Option<usize>, value: &Value, why: &str) {
        let mut words = String::new();
        all_words(value, &mut words);
        if self.place.purpose != Purpose::Accesses || is_blank(&words) {
            return;
        }
        let Node { path, document, at, marks, .. } = &self.node;
        let shown = value.to_string();
        let shown = shown.char_indices().nth(SHOWN_CHARS_MAX).map_or_else(|| shown.clone(), |(end, _)| format!("{}…", &shown[..end]));
        let in_document = document.map(|number| format!("document {number}: ")).unwrap_or_default();
        let place = if at.is_empty() { String::new() } else { format!("{}: ", edits::place(at)) };
        self.scan.problems.push(Problem {
            place: self.place.index,
            marks: marks.clone(),
            sentence: format!("{path}: {in_document}{place}{shown} {why}"),
            text: Some(folded(&words).into()),
            location: location(*document, at, position),
        });
    }

    fn step(&mut self, value: &Value) {
        let place = self.place;
        if !place.except.is_empty() && place.target.fill(&self.node.marks).is_ok_and(|target| place.is_excepted(&target)) {
            return;
        }
        let way = place.at.get(self.node.ends.len());
        match (way, value, &place.shape) {
            (None, _, _) if is_alias(value) => drop(self.note_list("")),
            (None, Value::Null, _) => drop(self.note_list("")),
            (None, Value::Array(items), Shape::Item(_)) => self.items(items),
            (None, _, Shape::Item(forms)) if self.may_be_block(value) && forms.iter().any(|form| !form.pairs().is_empty()) => {
                let items = self.list_of_one(value);
                self.items(items);
            }
            (None, Value::Object(pairs), Shape::Pair(..)) => self.pairs(pairs),
            (None, _, Shape::Item(_)) => self.mismatch(value, "is not a list"),
            (Some(_), _, _) if value.is_null() || is_alias(value) => self.note_other(),
            (Some(Way::AnyDepth), _, _) => self.any_depth(value),
            (Some(Way::Key(pattern)), Value::Object(pairs), _) => {
                self.note_other();
                if pattern.is_fixed() {
                    let Some((key, inner)) = pairs.get_key_value(pattern.fixed_start()) else { return };
                    return self.enter(Step::Key(key.clone()), size(inner), vec![self.node.marks.clone()], inner);
                }
                for (key, inner) in pairs.iter().filter(|(key, _)| *key != MERGE) {
                    self.enter(Step::Key(key.clone()), size(inner), pattern.matches(key, &self.node.marks, Mode::Key), inner);
                }
            }
            (None | Some(Way::Key(_)), _, _) => self.mismatch(value, "is not a map"),
            (Some(Way::Item(form)), Value::Array(items), _) => self.select(form, items),
            (Some(Way::Item(form)), _, _) if self.may_be_block(value) && !self.is_searching() => {
                let items = self.list_of_one(value);
                self.select(form, items);
            }
            (Some(Way::Item(_)), _, _) => self.mismatch(value, "is not a list"),
            (Some(Way::Yaml), Value::String(text), _) => match edits::documents_as_written("", text, Some(Format::Yaml)).as_deref() {
                Ok([inner]) => self.enter(Step::Key(YAML.to_owned()), size(inner), vec![self.node.marks.clone()], inner),
                Ok(_) => self.problem(None, value, "is not one YAML document"),
                Err(why) => self.problem(None, value, &format!("is not valid: {}", why.cause)),
            },
            (Some(Way::Yaml), _, _) => self.mismatch(value, "is not a text with a YAML document"),
        }
    }

    /// HCL gives several blocks of one type as a list, but a single block as a map.
    fn may_be_block(&self, value: &Value) -> bool {
        let is_below_key = matches!(self.node.at.last(), Some(Step::Key(_)));
        self.format == Some(Format::Hcl) && value.is_object() && is_below_key && !self.node.at.contains(&Step::Key(YAML.to_owned()))
    }

    fn list_of_one<'v>(&mut self, block: &'v Value) -> &'v [Value] {
        self.node.sizes.pop();
        self.node.sizes.push(1);
        std::slice::from_ref(block)
    }

    /// Does one step of the place, once for each way to read it.
    fn enter(&mut self, step: Step, size: usize, readings: Vec<Marks>, value: &Value) {
        self.node.at.push(step);
        self.node.sizes.push(size);
        self.node.ends.push(self.node.at.len());
        for (nth, marks) in readings.into_iter().enumerate() {
            let before = (std::mem::replace(&mut self.node.marks, marks), self.node.is_hidden);
            self.node.is_hidden |= nth > 0;
            self.step(value);
            (self.node.marks, self.node.is_hidden) = before;
        }
        self.node.at.pop();
        self.node.sizes.pop();
        self.node.ends.pop();
    }

    fn select(&mut self, form: &Form, items: &[Value]) {
        self.note_other();
        let was_fragile = self.node.is_fragile;
        for (position, (item, (pairs, is_fragile))) in items.iter().zip(selectors(items, |item| form.pairs_of(item))).enumerate() {
            let readings = form.matches(item, &self.node.marks, Mode::Key);
            let lacks_name =
                form.pairs().iter().any(|(key, form)| form.has_id() && item.get(key).is_none_or(|name| name.is_array() || name.is_null()));
            let is_nobody = || form.has(SUBJECT) && form.names_nobody(item, Mode::Key);
            if readings.is_empty() && lacks_name && !is_nobody() && !form.is_repeated_in(item) && !self.is_searching() {
                self.problem(Some(position), item, "lacks the name by which \"at\" selects an item");
            }
            self.node.is_fragile = was_fragile || is_fragile;
            self.enter(Step::Item(pairs), size(item).saturating_sub(form.pairs().len()), readings, item);
        }
        self.node.is_fragile = was_fragile;
    }

    fn any_depth(&mut self, value: &Value) {
        self.node.ends.push(self.node.at.len());
        self.step(value);
        self.node.ends.pop();
        let below: Vec<(Step, bool, &Value)> = match value {
            Value::Object(pairs) if !is_alias(value) => pairs.iter().map(|(key, inner)| (Step::Key(key.clone()), false, inner)).collect(),
            Value::Array(items) if items.iter().any(Value::is_object) => {
                let name = |item: &Value| {
                    let is_named = item.get("name").and_then(scalar).is_some();
                    pairs_with(item, |key, value| (key == "name" || !is_named) && scalar(value).is_some())
                };
                let step = |((pairs, is_fragile), item)| (Step::Item(pairs), is_fragile, item);
                selectors(items, name).into_iter().zip(items).filter(|(_, item)| item.is_object()).map(step).collect()
            }
            _ => Vec::new(),
        };
        let was_fragile = self.node.is_fragile;
        for (step, is_fragile, inner) in below.into_iter().filter(|(.., inner)| inner.is_object() || inner.is_array()) {
            self.node.is_fragile = was_fragile || is_fragile;
            self.node.at.push(step);
            self.node.sizes.push(size(inner));
            self.any_depth(inner);
            self.node.at.pop();
            self.node.sizes.pop();
        }
        self.node.is_fragile = was_fragile;
    }

    /// Whether no fixed step has confirmed the way since the last `**`.
    fn is_searching(&self) -> bool {
        let done = self.place.at[..self.node.ends.len()].iter().rev();
        done.take_while(|way| !matches!(way, Way::Key(key) if key.is_fixed())).any(|way| *way == Way::AnyDepth)
    }

    /// The value has another type than the place needs. Behind an open step, a single value is usually another setting, such as a title.
    fn mismatch(&mut self, value: &Value, why: &str) {
        let done = self.node.ends.len();
        let last = done.checked_sub(1).map(|last| &self.place.at[last]);
        let is_expression = self.quoted.as_ref().zip(value.as_str()).is_some_and(|(quoted, text)| !quoted.contains(text));
        let is_setting = matches!(last, Some(Way::Key(key)) if key.has_wildcard() || !key.is_fixed() && done < self.place.at.len());
        let is_other = self.is_searching() || is_setting && scalar(value).is_some() && !is_expression;
        if !is_other {
            self.problem(None, value, why);
        }
        if !is_other && done == self.place.at.len() {
            self.note_other();
        }
    }
}

fn size(value: &Value) -> usize {
    value.as_array().map(Vec::len).or(value.as_object().map(Map::len)).unwrap_or_default()
}

fn pairs_with(item: &Value, wanted: impl Fn(&str, &Value) -> bool) -> Map<String, Value> {
    let pairs = item.as_object().into_iter().flatten();
    pairs.filter(|(key, value)| wanted(key, value)).map(|(key, value)| (key.clone(), value.clone())).collect()
}

/// For each item: the pairs that select only this item, and whether they are its whole content.
fn selectors(items: &[Value], first: impl Fn(&Value) -> Map<String, Value>) -> Vec<(Map<String, Value>, bool)> {
    let names: Vec<_> = items.iter().map(first).collect();
    let mut counts: HashMap<&Map<String, Value>, usize> = HashMap::new();
    names.iter().for_each(|name| *counts.entry(name).or_default() += 1);
    let selector = |(name, item): (&Map<String, Value>, &Value)| match counts[name] {
        1 if !name.is_empty() => (name.clone(), false),
        _ => (pairs_with(item, |_, value| !has_alias(value)), true),
    };
    names.iter().zip(items).map(selector).collect()
}

/// Collects the keys and single values, one on each line.
pub(crate) fn all_words(value: &Value, words: &mut String) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| all_words(item, words)),
        Value::Object(pairs) => pairs.iter().for_each(|(key, value)| {
            words.extend([key, "\n"]);
            all_words(value, words);
        }),
        single => words.extend([&*scalar(single).unwrap_or_default(), "\n"]),
    }
}
