//! The reader: finds the lists and entries of one file, each with its exact location.

use std::collections::HashSet;
use std::rc::Rc;

use edits::{Format, Step, folded};
use serde_json::Value;

use crate::form::{Form, MERGE};
use crate::place::{Place, Purpose, Shape, YAML};
use crate::text::{Marks, Mode, SUBJECT, scalar};
use crate::walk::Walk;
use crate::{Access, Attributes, Places, lines};

type Documents = Result<Vec<Value>, String>;

/// A location that the first steps of a place's `at` lead to.
#[derive(Debug, Clone, Default)]
pub(crate) struct Node {
    pub place: usize,
    pub path: Rc<str>,
    pub document: Option<usize>,
    pub at: Vec<Step>,
    /// For each step of the place that is done: the length of `at` after it.
    pub ends: Vec<usize>,
    /// For the root and for each step of `at`: the number of keys or items there, without the pairs that select it.
    pub sizes: Vec<usize>,
    pub marks: Marks,
    /// Whether all steps are done, and the list or map of the entries is there.
    pub is_list: bool,
    /// Whether this is a further way to read a name such as `a-b-c` for `{target_key}-{subject_id}`.
    pub is_hidden: bool,
    /// Whether `at` selects an item by its whole content, which an edit may change.
    pub is_fragile: bool,
    /// In a file of lines: the line that a new line should look like.
    pub neighbour: String,
}

/// An entry in a file.
#[derive(Debug)]
pub(crate) struct ScannedEntry {
    pub node: Rc<Node>,
    pub access: Access,
    pub attributes: Attributes,
    pub marks: Marks,
    /// The number of the form that fits.
    pub form: usize,
    /// The position in the list or map.
    pub position: usize,
    /// The key, in a map.
    pub key: Option<String>,
    /// The item, or the value of the key, as written.
    pub item: Value,
    /// Whether only a wish that names this access finds the entry.
    pub is_hidden: bool,
    /// Whether only the name fits the form. A revoke removes such an entry, but it is no result of a grant.
    pub is_misfit: bool,
}

/// Something that cannot be read, and may hide an entry.
#[derive(Debug)]
pub(crate) struct Problem {
    pub place: usize,
    pub marks: Marks,
    pub sentence: String,
    /// The folded text that cannot be read. `None`: the text is unknown.
    pub text: Option<Rc<str>>,
    /// Empty for the whole file.
    pub location: String,
}

#[derive(Debug, Default)]
pub(crate) struct Scan {
    /// For each place that matches the path: its number and the values in the path.
    pub matches: Vec<(usize, Marks)>,
    /// The locations at which a grant may add an entry, or create the rest of the way.
    pub nodes: Vec<Rc<Node>>,
    pub found: Vec<ScannedEntry>,
    pub problems: Vec<Problem>,
}

/// A key for a location in a file.
pub(crate) fn location(document: Option<usize>, at: &[Step], position: Option<usize>) -> String {
    format!("{document:?} {} {position:?}", edits::place(at))
}

pub(crate) fn scan(places: &Places, path: &str, text: Result<&str, &str>) -> Scan {
    let mut scan = Scan::default();
    let mut parsed: Vec<(Option<Format>, Documents)> = Vec::new();
    let name: Rc<str> = path.into();
    let mut whole: Option<Option<Rc<str>>> = None;
    for place in &places.all {
        for (nth, marks) in place.path.matches(path, &Marks::new(), Mode::Path).into_iter().enumerate() {
            if place.target.fill(&marks).is_ok_and(|target| place.is_excepted(&target)) {
                continue;
            }
            scan.matches.push((place.index, marks.clone()));
            let root = Node { place: place.index, path: name.clone(), marks, is_hidden: nth > 0, ..Node::default() };
            if place.shape == Shape::File {
                let marks = root.marks.clone();
                scan.entry(place, &Rc::new(root), marks, (0, 0), None, &Value::Null);
                continue;
            }
            let format = place.format_of(path);
            let known = parsed.iter().position(|(known, _)| *known == format).unwrap_or_else(|| {
                let text = text.map_err(|why| format!("{path}: {why}"));
                parsed.push((format, text.and_then(|text| edits::documents_as_written(path, text, format).map_err(|why| why.to_string()))));
                parsed.len() - 1
            });
            match &parsed[known].1 {
                Ok(documents) => Walk::file(place, &mut scan, root, text.unwrap_or_default(), documents),
                Err(sentence) => {
                    let text = whole.get_or_insert_with(|| text.ok().map(|text| folded(text).into())).clone();
                    scan.problems.push(Problem {
                        place: place.index,
                        marks: root.marks,
                        sentence: sentence.clone(),
                        text,
                        location: String::new(),
                    });
                }
            }
        }
    }
    scan.forget_problems_that_another_place_reads(places);
    scan
}

impl Scan {
    fn forget_problems_that_another_place_reads(&mut self, places: &Places) {
        if self.problems.is_empty() {
            return;
        }
        let lists = self.nodes.iter().filter(|node| node.is_list);
        let mut read: HashSet<String> =
            lists.flat_map(|node| (0..=node.at.len()).map(|end| location(node.document, &node.at[..end], None))).collect();
        let entries = self.found.iter().filter(|found| !found.is_hidden && places.all[found.node.place].purpose == Purpose::Accesses);
        read.extend(entries.map(|found| location(found.node.document, &found.node.at, Some(found.position))));
        self.problems.retain(|problem| !read.contains(&problem.location));
    }

    /// Notes an entry with the numbers of its form and position. Returns it, unless its target is no access or its name is no person.
    fn entry(
        &mut self,
        place: &Place,
        node: &Rc<Node>,
        marks: Marks,
        at: (usize, usize),
        key: Option<&str>,
        item: &Value,
    ) -> Option<&mut ScannedEntry> {
        let subject = marks.get(SUBJECT).and_then(scalar).filter(|name| place.is_person(name))?.into_owned();
        let target = place.target.fill(&marks).ok().filter(|target| !place.is_excepted(target))?;
        let access = Access { subject, target };
        let attributes = place.attributes(&marks);
        let (form, position) = at;
        let key = key.map(str::to_owned);
        let item = item.clone();
        self.found.push(ScannedEntry {
            node: node.clone(),
            access,
            attributes,
            marks,
            form,
            position,
            key,
            item,
            is_hidden: node.is_hidden,
            is_misfit: false,
        });
        self.found.last_mut()
    }
}

impl Walk<'_> {
    /// Reads the items of a list.
    pub(crate) fn items(&mut self, items: &[Value]) {
        let place = self.place;
        let separators = lines::separators(self.place.forms());
        let is_lines = self.format == Some(Format::Lines);
        let mode = if is_lines && place.template.is_none() { Mode::Line(&separators) } else { Mode::Value };
        let mut forms: Vec<_> = place.forms().iter().enumerate().collect();
        forms.sort_by_key(|(_, form)| std::cmp::Reverse(form.weight()));
        let marks = self.node.marks.clone();
        let read = |item: &Value| {
            forms.iter().map(|(number, form)| (*number, form.matches(item, &marks, mode))).find(|(_, readings)| !readings.is_empty())
        };
        let like = if is_lines { items.iter().rfind(|item| read(item).is_some()).or(items.last()) } else { None };
        let node = self.note_list(like.and_then(Value::as_str).unwrap_or_default());
        for (position, item) in items.iter().enumerate() {
            let may_be_heading = position == 0 && is_lines && node.path.to_ascii_lowercase().ends_with(".csv");
            let line = item.as_str().unwrap_or_default();
            match read(item) {
                Some((form, _)) if self.is_expression(&place.forms()[form], item) => self.problem(Some(position), item, "is an expression"),
                Some((form, readings)) => {
                    for (nth, marks) in readings.into_iter().enumerate() {
                        if let Some(found) = self.scan.entry(place, &node, marks, (form, position), None, item) {
                            found.is_hidden |= nth > 0 || may_be_heading && lines::is_heading(&found.access.subject);
                        }
                    }
                }
                None if place.forms().iter().any(|form| form.is_repeated_in(item) || form.names_nobody(item, mode)) => {}
                None if is_lines
                    && (may_be_heading && lines::has_headings(line) || !lines::is_damaged_entry(line, place.forms(), &separators)) => {}
                None => self.misfit(&node, position, item),
            }
        }
    }

    fn misfit(&mut self, node: &Rc<Node>, position: usize, item: &Value) {
        self.problem(Some(position), item, "fits no form of an entry");
        // In an entry template, the name alone identifies an object. So a revoke removes it, whatever its other keys are.
        let named = self.place.template.as_ref().and_then(|_| self.place.forms()[0].ids().matches(item, &node.marks, Mode::Value).pop());
        if let Some(found) = named.and_then(|marks| self.scan.entry(self.place, node, marks, (0, position), None, item)) {
            found.is_hidden = true;
            found.is_misfit = true;
            // The item is found, so it hides nothing.
            self.scan.problems.last_mut().into_iter().for_each(|problem| problem.text = Some("".into()));
        }
    }

    /// Reads the pairs of a map whose keys are the entries.
    pub(crate) fn pairs(&mut self, pairs: &serde_json::Map<String, Value>) {
        let Shape::Pair(pattern, form) = &self.place.shape else { return };
        let node = self.note_list("");
        for (position, (key, value)) in pairs.iter().enumerate().filter(|(_, (key, _))| *key != MERGE) {
            for (nth, marks) in pattern.matches(key, &node.marks, Mode::Key).into_iter().enumerate() {
                let through_alias = edits::is_alias(value).then(|| marks.clone());
                match form.matches(value, &marks, Mode::Value).into_iter().next().or(through_alias) {
                    Some(marks) => {
                        if let Some(found) = self.scan.entry(self.place, &node, marks, (0, position), Some(key), value) {
                            found.is_hidden |= nth > 0;
                        }
                    }
                    None => self.problem(Some(position), &serde_json::json!({ key: value }), "does not fit the form of \"value\""),
                }
            }
        }
    }

    /// HCL gives an expression as its text. A name has quotes in the file.
    fn is_expression(&self, form: &Form, item: &Value) -> bool {
        let is_embedded = self.node.at.iter().any(|step| matches!(step, Step::Key(key) if key == YAML));
        if is_embedded {
            return false;
        }
        let Some(quoted) = &self.quoted else { return false };
        match item {
            Value::String(text) => text.contains("${") || !quoted.contains(text.as_str()),
            _ => form.pairs().iter().any(|(key, form)| form.has_id() && item.get(key).is_some_and(|name| self.is_expression(form, name))),
        }
    }
}
