//! Reads `leavers` and `record`. Each becomes a place of its own, so that the reader finds the persons in them.

use edits::Format;
use serde_json::{Map, Value};

use super::syntax::Parser;
use crate::form::Form;
use crate::place::{Leavers, Place, Purpose, Shape, Way};
use crate::text::{Marks, Mode, SUBJECT, Text, braced};

impl Parser {
    /// Adds the new places to `beside`, which will follow `count` places.
    pub(super) fn leavers_and_record(&mut self, members: &Map<String, Value>, place: &mut Place, count: usize, beside: &mut Vec<Place>) {
        if let Some(members) = self.object(members, "leavers", "path at when") {
            let leavers = Place { index: count + beside.len(), ..self.leavers(members, place) };
            let only_last = self.word(members, "when", &["last", "always"]) == Some("last");
            place.leavers = Some(Leavers { index: leavers.index, only_last });
            beside.push(leavers);
        }
        if let Some(members) = self.object(members, "record", "path at value") {
            let value = self.form(members.get("value").unwrap_or(&Value::Null));
            let records = Place { index: count + beside.len(), ..self.records(members, place, &value) };
            place.record = Some((records.index, value));
            beside.push(records);
        }
    }

    fn object<'m>(&mut self, members: &'m Map<String, Value>, name: &str, known: &str) -> Option<&'m Map<String, Value>> {
        let object = members.get(name).filter(|value| !value.is_null())?.as_object();
        match object {
            Some(object) => self.only(object, known, &format!("{name:?}")),
            None => self.refuse(format!("{name:?} must be an object; its members are {}", known.replace(' ', ", "))),
        }
        object
    }

    fn leavers(&mut self, members: &Map<String, Value>, of: &Place) -> Place {
        let place = self.beside(members, of, Purpose::Leavers, "leavers");
        let is_lines = place.has_own_path && place.format_of(&place.pattern) == Some(Format::Lines);
        let is_list = place.at.last().map_or(place.has_own_path, |last| matches!(last, Way::Key(_)) && !is_lines);
        let readings = of.path.matches(&place.path.show(&Marks::new()), &Marks::new(), Mode::Path);
        let is_read = !place.has_own_path || place.path == of.path || readings.iter().any(|marks| !of.is_excepted(&of.target.show(marks)));
        if !is_list || is_read && place.at == of.at {
            self.refuse("\"leavers\" needs an \"at\" that ends with the key of another list, or the \"path\" of a file that the place does not read");
        }
        if let Some(capture) = place.path.captures().find(|capture| place.has_own_path && !of.target.has(&capture.name)) {
            self.refuse(format!("the path of \"leavers\" has {}, which is no part of the target", braced(&capture.name)));
        }
        let named = of.forms().iter().filter(|form| form.has(SUBJECT) && form.pairs().is_empty() == is_lines).map(Form::ids);
        let forms = std::iter::once(Form::Text(self.text(SUBJECT))).chain(named).collect();
        Place { shape: Shape::Item(forms), ..place }
    }

    fn records(&mut self, members: &Map<String, Value>, of: &Place, value: &Form) -> Place {
        let mut place = self.beside(members, of, Purpose::Records, "record");
        if !members.contains_key("value") {
            self.refuse("\"record\" needs a \"value\"");
        }
        match place.at.last() {
            _ if place.has_own_path && place.path.has(SUBJECT) => {
                if value.pairs().is_empty() {
                    self.refuse("the \"value\" of a record in its own file must be an object with at least one key");
                }
            }
            Some(Way::Key(key)) if key.has(SUBJECT) => {
                place.shape = Shape::Pair(key.clone(), Form::Any);
                place.at.pop();
            }
            Some(Way::Key(_)) if value.has(SUBJECT) => place.shape = Shape::Item(vec![naming(value)]),
            _ => self.refuse("\"record\" needs {subject_id} in its \"path\", or in the last key of its \"at\""),
        }
        place
    }

    /// Reads `path` and `at`. The steps that `at` does not share with its place must be known from an entry of this place.
    fn beside(&mut self, members: &Map<String, Value>, of: &Place, purpose: Purpose, member: &str) -> Place {
        let at = self.at(members.get("at"));
        let files = Place::of_files(&of.pattern, of.path.clone());
        let target = Text(Vec::new());
        let format = of.format;
        let order = of.order;
        let anchors = of.anchors;
        let mut place = Place { purpose, at, has_own_path: false, target, format, order, anchors, ..files };
        if let Some(pattern) = self.string(members, "path") {
            let format = if Format::of(pattern).is_none() { of.format } else { None };
            place = Place { pattern: pattern.to_owned(), path: self.path(pattern), has_own_path: true, format, ..place };
            if place.path.has_wildcard() || place.at.iter().any(Way::has_wildcard) || place.format_of(pattern).is_none() {
                self.refuse(format!("the path of {member:?} must show the format, and neither it nor its \"at\" can have a wildcard"));
            }
        }
        let own = &place.at[place.at.iter().zip(&of.at).take_while(|(a, b)| a == b).count()..];
        if own.iter().any(Way::has_wildcard) {
            self.refuse(format!("the \"at\" of {member:?} can have a wildcard only where it starts like the \"at\" of the place"));
        }
        for capture in own.iter().flat_map(Way::captures).filter(|capture| !of.captures().any(|known| known.name == capture.name)) {
            self.refuse(format!("the \"at\" of {member:?} has {}, which the place does not capture", braced(&capture.name)));
        }
        place
    }
}

/// The first pair of a record that names the person. Its other pairs may have changed.
fn naming(value: &Form) -> Form {
    let is_name = |(_, form): &&(String, Form)| form.has(SUBJECT);
    let pair = value.pairs().iter().filter(is_name).min_by_key(|(_, form)| form.weight());
    pair.map_or_else(|| value.clone(), |pair| Form::Object(vec![pair.clone()]))
}
