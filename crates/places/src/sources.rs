//! Says which files a wish needs, without reading any.

use std::collections::BTreeSet;

use edits::folded;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::place::Place;
use crate::text::{Capture, Marks, Mode, Part, SUBJECT, Text, agree, scalar};
use crate::{Access, Places, Sources, Wish};

/// RFC 3986's unreserved characters stay as they are; everything else in an id is encoded.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Stands for a part of a target that a wish does not fix.
const UNKNOWN: &str = "\u{1}";

/// Most scopes that `requires` leads to. A longer chain is a cycle that makes ever longer names.
const SCOPES_MAX: usize = 256;

/// The number of a place, and the values of its captures that are known.
pub(crate) type Scope = (usize, Marks);

impl Places {
    /// Where to look: for all accesses, or for everything that [`write`](Self::write) and [`holds`](Self::holds) need for one wish.
    pub fn sources(&self, wish: Option<&Wish>) -> Sources {
        let mut sources = Sources::default();
        for (place, marks) in self.scopes(wish) {
            add_sources(&self.all[place].path, &marks, &mut sources);
        }
        sources
    }

    /// Adds where to look for the entries of a target: those of one person, or all.
    pub fn add_sources_of(&self, target: &str, subject: Option<&str>, sources: &mut Sources) {
        let known: Marks = subject.into_iter().map(|name| (SUBJECT.to_owned(), name.into())).collect();
        for place in self.places().filter(|place| !place.is_excepted(target)) {
            for marks in place.target.matches(target, &known, Mode::Name) {
                add_sources(&place.path, &marks, sources);
            }
        }
    }

    /// Whether this file of a listed folder is one of the [`sources`](Self::sources).
    pub fn is_source(&self, path: &str, wish: Option<&Wish>) -> bool {
        let matches = |place: &Place| place.path.matches(path, &Marks::new(), Mode::Path).into_iter();
        let mut found: Vec<Scope> = self.all.iter().flat_map(|place| matches(place).map(|marks| (place.index, marks))).collect();
        found.retain(|(place, marks)| !self.all[*place].target.fill(marks).is_ok_and(|target| self.all[*place].is_excepted(&target)));
        !found.is_empty()
            && self.scopes(wish).iter().any(|(place, known)| found.iter().any(|(of, marks)| of == place && agree(known, marks)))
    }

    /// The target, if the path alone shows it for all places that match the path.
    pub fn target_of_path(&self, path: &str) -> Option<String> {
        let target = |place: &Place| Some(place.target.fill(place.path.matches(path, &Marks::new(), Mode::Path).first()?).ok());
        let mut targets = self.places().filter_map(target);
        let first = targets.next()??;
        targets.all(|other| other.is_some_and(|other| folded(&other) == folded(&first))).then_some(first)
    }

    /// The places that can have this access.
    pub(crate) fn scopes_of(&self, access: &Access) -> Vec<Scope> {
        self.places().flat_map(|place| place.marks_of(access).into_iter().map(|marks| (place.index, marks))).collect()
    }

    /// The scopes of the entries, and of their leavers in other files.
    fn scopes(&self, wish: Option<&Wish>) -> Vec<Scope> {
        let scopes = self.scopes_of_entries(wish);
        let leavers = scopes.iter().filter_map(|(place, marks)| Some((self.all[*place].leavers?.index, marks.clone())));
        scopes.iter().cloned().chain(leavers.filter(|(leavers, _)| self.all[*leavers].has_own_path)).collect()
    }

    fn scopes_of_entries(&self, wish: Option<&Wish>) -> Vec<Scope> {
        let Some(Wish { access, attributes, .. }) = wish else { return self.places().map(|place| (place.index, Marks::new())).collect() };
        if attributes.is_some() {
            let mut scopes = self.closure(access, |place, marks| self.of_target(access, place.requires.as_ref(), marks));
            let record = |(place, marks): &Scope| Some((self.all[*place].record.as_ref()?.0, marks.clone()));
            scopes.extend(scopes.iter().filter_map(record).collect::<Vec<_>>());
            return scopes;
        }
        let scopes = self.with_dependents(access);
        if scopes.iter().any(|(place, _)| self.all[*place].leavers.is_some_and(|leavers| leavers.only_last)) {
            self.everywhere(access)
        } else {
            scopes
        }
    }

    fn everywhere(&self, access: &Access) -> Vec<Scope> {
        self.places().map(|place| (place.index, person(access))).collect()
    }

    /// The places of an access, and of the entries that may require its target.
    pub(crate) fn with_dependents(&self, access: &Access) -> Vec<Scope> {
        let mut scopes = self.closure(access, |place, marks| {
            let others = self.places().filter(|other| !other.requires_own_target());
            others.flat_map(|other| other.requires.iter().flat_map(move |name| naming(other, name, place, marks, access))).collect()
        });
        // The other places of a dependent target show whether its access ends.
        for (place, marks) in scopes.clone().into_iter().skip(self.scopes_of(access).len()) {
            let beside = self.places().flat_map(|other| naming(other, &other.target, &self.all[place], &marks, access));
            scopes.extend(beside.filter(|scope| !scopes.contains(scope)).collect::<Vec<_>>());
        }
        scopes
    }

    /// The places that may have a target of which `marks` fix some parts.
    fn of_target(&self, access: &Access, target: Option<&Text>, marks: &Marks) -> Vec<Scope> {
        match target.map(|target| target.fill(marks)) {
            None => Vec::new(),
            Some(Ok(target)) => self.scopes_of(&Access { subject: access.subject.clone(), target }),
            Some(Err(_)) => self.everywhere(access),
        }
    }

    fn closure(&self, access: &Access, next: impl Fn(&Place, &Marks) -> Vec<Scope>) -> Vec<Scope> {
        let mut scopes = self.scopes_of(access);
        if !self.has_requirements() {
            return scopes;
        }
        let mut done = 0;
        while let Some((place, marks)) = scopes.get(done) {
            for scope in next(&self.all[*place], marks) {
                if !scopes.contains(&scope) {
                    scopes.push(scope);
                }
            }
            if scopes.len() > SCOPES_MAX {
                return self.everywhere(access);
            }
            done += 1;
        }
        scopes
    }
}

/// The scopes of `other` in which `name` may be the target that `place` has with these marks.
fn naming(other: &Place, name: &Text, place: &Place, marks: &Marks, access: &Access) -> Vec<Scope> {
    let target = with_unknown(&place.target, marks);
    let readings = match &name.0[..] {
        [Part::Literal(fixed)] if !place.target.matches(fixed, marks, Mode::Name).is_empty() => vec![person(access)],
        [Part::Literal(_)] => Vec::new(),
        [_, _, ..] if target.contains(UNKNOWN) && *name != place.target => vec![person(access)],
        _ => name.matches(&target, &person(access), Mode::Name),
    };
    readings.into_iter().filter(|marks| !other.has_misplaced_slash(marks)).map(|marks| (other.index, without_unknown(marks))).collect()
}

fn person(access: &Access) -> Marks {
    Marks::from([(SUBJECT.to_owned(), access.subject.as_str().into())])
}

fn with_unknown(text: &Text, marks: &Marks) -> String {
    let mut all: Marks = text.captures().map(|capture| (capture.name.clone(), UNKNOWN.into())).collect();
    all.extend(marks.clone());
    text.show(&all)
}

fn without_unknown(mut marks: Marks) -> Marks {
    marks.retain(|_, value| !value.as_str().is_some_and(|text| text.contains(UNKNOWN)));
    marks
}

fn add_sources(path: &Text, marks: &Marks, sources: &mut Sources) {
    let mut starts = BTreeSet::from([String::new()]);
    for (done, part) in path.0.iter().enumerate() {
        let spellings = match part {
            Part::Literal(literal) => Some(vec![literal.clone()]),
            Part::Capture(capture) => marks.get(&capture.name).and_then(scalar).map(|id| {
                let both = |id: &str| [encoded(id), literal(capture, id)];
                [both(&id), both(&folded(&id))].concat()
            }),
            Part::Star | Part::Folders => None,
        };
        let Some(spellings) = spellings else {
            let is_deep = path.0[done..].iter().any(|part| match part {
                Part::Literal(literal) => literal.contains('/'),
                Part::Capture(capture) => capture.is_deep,
                Part::Star => false,
                Part::Folders => true,
            });
            for folder in starts.iter().map(|start| start.rsplit_once('/').map_or("", |(folder, _)| folder)) {
                if folder.is_empty() || is_path(folder) {
                    *sources.folders.entry(folder.to_owned()).or_default() |= is_deep;
                }
            }
            return;
        };
        starts = starts.iter().flat_map(|start| spellings.iter().map(move |spelling| format!("{start}{spelling}"))).collect();
    }
    sources.paths.extend(starts.into_iter().filter(|path| is_path(path)));
}

fn is_path(path: &str) -> bool {
    !path.split('/').any(|name| matches!(name, "" | "." | ".."))
}

fn encoded(id: &str) -> String {
    utf8_percent_encode(id, ENCODED).to_string()
}

/// The id as it is, unless a file cannot have this name or the reader would decode it.
fn literal(capture: &Capture, id: &str) -> String {
    let is_possible =
        !id.contains(|c: char| c.is_control() || matches!(c, '\\' | '%')) && is_path(id) && (capture.is_deep || !id.contains('/'));
    if is_possible { id.to_owned() } else { encoded(id) }
}

/// The path of a new file. `None`: the path has a part that the marks do not fix.
pub(crate) fn new_path(place: &Place, marks: &Marks) -> Option<String> {
    let part = |part: &Part| match part {
        Part::Literal(literal) => Some(literal.clone()),
        Part::Capture(capture) => {
            let id = marks.get(&capture.name).and_then(scalar)?;
            // Windows allows none of these characters in the name of a file.
            let is_encoded = place.template.is_some() || id.contains(['<', '>', ':', '"', '|', '?', '*']);
            Some(if is_encoded { encoded(&id) } else { literal(capture, &id) })
        }
        Part::Star | Part::Folders => None,
    };
    place.path.0.iter().map(part).collect::<Option<String>>().filter(|path| is_path(path))
}
