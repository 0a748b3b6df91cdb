//! Decides whether a caller's own change may alter the access of another person or target.

use edits::{Action, Edit, Format, Step, folded};
use serde_json::Value;

use crate::form::Form;
use crate::place::{Place, Purpose, Shape, Way, YAML};
use crate::text::{Marks, Mode, SUBJECT, agree, is_same, scalar};
use crate::{Access, Places, lines};

const OTHER_TARGET: &str = "contains the accesses of another target in the layout of the partition";
const OTHER_RECORD: &str = "is the record of another person";
const OTHER_PEOPLE: &str = "also contains accesses of other people";

impl Places {
    /// Why a change of `path` may alter another access than `access`. `None`: it cannot. `edit` is `None` for a whole file.
    pub fn touches_others(&self, access: &Access, path: &str, edit: Option<&Edit>) -> Option<&'static str> {
        let is_others = |marks: &Marks| marks.get(SUBJECT).and_then(scalar).is_some_and(|name| folded(&name) != folded(&access.subject));
        let mut records = self.all.iter().filter(|place| place.purpose == Purpose::Records && place.shape == Shape::File);
        if records.any(|place| place.path.matches(path, &Marks::new(), Mode::Path).iter().any(is_others)) {
            return Some(OTHER_RECORD);
        }
        // Through an anchor, an edit of any part of a file may change a list of accesses.
        let edit = edit.filter(|edit| !edit.anchors);
        self.places().find_map(|place| {
            let own = place.marks_of(access);
            let readings = place.path.matches(path, &Marks::new(), Mode::Path);
            let guard =
                Guard { place, own: &own, edit: edit.filter(|edit| edit.format.is_none_or(|own| Some(own) == place.format_of(path))) };
            let ours = readings.iter().find(|marks| guard.may_be_own(marks));
            let marks = ours.or(readings.first())?;
            let touches = guard.edit.is_none_or(|edit| guard.touches(&place.at, &edit.at, marks));
            match ours {
                // Another place may keep this access in the same file.
                None if touches || !self.is_file_of(access, path) => Some(OTHER_TARGET),
                None => None,
                Some(_) => touches.then_some(OTHER_PEOPLE),
            }
        })
    }

    /// Whether a change of `path` may add, alter or remove any access, or the record of a person. `edit` is `None` for a whole file.
    pub fn touches_access(&self, path: &str, edit: Option<&Edit>) -> bool {
        let edit = edit.filter(|edit| !edit.anchors);
        let records = self.all.iter().filter(|place| place.purpose == Purpose::Records && place.shape == Shape::File);
        self.places().chain(records).any(|place| {
            let edit = edit.filter(|edit| place.shape != Shape::File && edit.format.is_none_or(|own| Some(own) == place.format_of(path)));
            let guard = Guard { place, own: &[], edit };
            let touches = |marks: &Marks| edit.is_none_or(|edit| guard.touches(&place.at, &edit.at, marks));
            place.path.matches(path, &Marks::new(), Mode::Path).iter().any(touches)
        })
    }

    fn is_file_of(&self, access: &Access, path: &str) -> bool {
        let has = |(place, marks): &(usize, Marks)| !self.all[*place].path.matches(path, marks, Mode::Path).is_empty();
        self.all[0].template.is_none() && self.scopes_of(access).iter().any(has)
    }
}

struct Guard<'g> {
    place: &'g Place,
    /// The marks of the caller's access in this place.
    own: &'g [Marks],
    edit: Option<&'g Edit>,
}

impl Guard<'_> {
    /// With an entry template, a name must have the spelling of the request.
    fn may_be_own(&self, marks: &Marks) -> bool {
        let is_exact = |own: &Marks| own.iter().all(|(name, value)| marks.get(name).is_none_or(|other| is_same(value, other)));
        self.own.iter().any(|own| if self.place.template.is_some() { is_exact(own) } else { agree(own, marks) })
    }

    fn is_own(&self, marks: &Marks) -> bool {
        marks.contains_key(SUBJECT) && self.place.target.fill(marks).is_ok() && self.may_be_own(marks)
    }

    /// Whether the edit, with these steps left, may change another entry below these steps of the place.
    fn touches(&self, ways: &[Way], steps: &[Step], marks: &Marks) -> bool {
        let Some(edit) = self.edit else { return true };
        let Some((way, ways_left)) = ways.split_first() else { return !self.is_own_entry(edit, steps, marks) };
        let Some((step, steps_left)) = steps.split_first() else { return *way != Way::AnyDepth || !is_single_value(edit) };
        let any = |readings: Vec<Marks>| readings.iter().any(|marks| self.touches(ways_left, steps_left, marks));
        match (way, step) {
            (Way::AnyDepth, _) => self.touches(ways_left, steps, marks) || self.touches(ways, steps_left, marks),
            (Way::Key(pattern), Step::Key(key)) => any(pattern.matches(key, marks, Mode::Key)),
            (Way::Yaml, Step::Key(key)) => key != YAML || any(vec![marks.clone()]),
            (Way::Item(form), Step::Item(pairs)) => {
                // A new name of the item gives its entries to another person or target.
                let renames = matches!(steps_left.first(), Some(Step::Key(key)) if form.pairs().iter().any(|(named, _)| named == key));
                let named = Form::Object(form.pairs().iter().filter(|(key, _)| pairs.contains_key(key)).cloned().collect());
                renames || any(named.matches(&pairs.clone().into(), marks, Mode::Key))
            }
            // The file has a map or a list there, not both. So the reader finds nothing where the edit applies.
            _ => self.place.template.is_some(),
        }
    }

    /// Whether an edit in the list or map of the entries changes only the caller's entry.
    fn is_own_entry(&self, edit: &Edit, steps: &[Step], marks: &Marks) -> bool {
        let place = self.place;
        let separators = lines::separators(place.forms());
        let is_line = place.at.is_empty() && place.template.is_none() && place.format_of(&place.pattern) == Some(Format::Lines);
        let mode = if is_line { Mode::Line(&separators) } else { Mode::Value };
        let names_own = |value: &Value, by: Option<&str>| {
            let read = |form: &Form| {
                Some((form.weight(), form.by() == by, form.ids().matches(value, marks, mode))).filter(|(.., all)| !all.is_empty())
            };
            let readings: Vec<_> = place.forms().iter().filter_map(read).collect();
            let most = readings.iter().map(|(weight, ..)| *weight).max();
            // Only a text has one form. An object with the names of two forms could be read as either.
            let mut counted = readings.iter().filter(|(weight, ..)| value.is_object() || Some(*weight) == most);
            most.is_some() && counted.all(|(_, is_by, all)| (*is_by || by.is_none()) && all.iter().any(|marks| self.is_own(marks)))
        };
        match (&place.shape, steps, &edit.action) {
            (Shape::Pair(pattern, _), [Step::Key(key), ..], _) => {
                let readings = pattern.matches(key, marks, Mode::Key);
                readings.is_empty() || readings.iter().any(|marks| self.is_own(marks))
            }
            (Shape::Item(forms), [], Action::Add { value, by } | Action::Remove { value, by }) => {
                (place.template.is_none() || forms[0].by() == by.as_deref()) && names_own(value, by.as_deref())
            }
            (Shape::Item(forms), [Step::Item(pairs), inside @ ..], action) => {
                let is_name = |key: &String| forms.iter().flat_map(Form::pairs).any(|(named, form)| named == key && form.has_id());
                let renames = matches!((inside.first(), action), (Some(Step::Key(key)), Action::Set(_)) if is_name(key));
                !renames && names_own(&pairs.clone().into(), None)
            }
            _ => false,
        }
    }
}

/// Whether the edit can neither bring nor remove a list or a map.
fn is_single_value(edit: &Edit) -> bool {
    match &edit.action {
        Action::Add { value, .. } | Action::Remove { value, .. } => scalar(value).is_some(),
        Action::Set(value) => scalar(value).is_some() && edit.was.iter().flatten().all(|was| scalar(was).is_some()),
        Action::Unset => false,
    }
}
