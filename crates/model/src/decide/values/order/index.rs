//! Finds the marks of a place. One change can look at all marks, but a batch of changes needs an index.

use std::collections::BTreeMap;

use edits::PlaceIndex;

use super::Mark;
use crate::request::ChangedPlace;

/// The marks against which a change is judged.
pub trait Others<'m>: Copy {
    fn all(self) -> &'m [Mark];

    /// All marks that touch one of these places, and some others. They keep their order.
    fn near<'p>(self, path: &str, places: impl IntoIterator<Item = ChangedPlace<'p>>) -> Vec<&'m Mark>;

    /// The marks that share a place with this one, in their order.
    fn touching(self, own: &Mark) -> Vec<&'m Mark> {
        let mut near = self.near(&own.path, own.each_place());
        near.retain(|other| own.touches(other));
        near
    }
}

impl<'m, List: AsRef<[Mark]> + ?Sized> Others<'m> for &'m List {
    fn all(self) -> &'m [Mark] {
        <List as AsRef<[Mark]>>::as_ref(self)
    }

    fn near<'p>(self, path: &str, _: impl IntoIterator<Item = ChangedPlace<'p>>) -> Vec<&'m Mark> {
        Others::all(self).iter().filter(|mark| mark.path == path).collect()
    }
}

/// The places of a list of marks. The list may grow at its end, and its marks may change, except for their paths and places.
#[derive(Debug, Default)]
pub struct MarkIndex {
    by_path: BTreeMap<String, PlaceIndex>,
    known: usize,
}

impl MarkIndex {
    pub fn of(all: &[Mark]) -> Self {
        let mut index = Self::default();
        index.add_new(all);
        index
    }

    /// Adds the marks that the list has got since the last call.
    pub fn add_new(&mut self, all: &[Mark]) {
        for (number, mark) in all.iter().enumerate().skip(self.known) {
            let places = self.by_path.entry(mark.path.clone()).or_default();
            mark.each_place().for_each(|place| places.insert(number, place.0));
        }
        self.known = all.len();
    }

    pub fn over<'m>(&self, all: &'m [Mark]) -> Indexed<'m, '_> {
        Indexed { all, index: self }
    }
}

/// A list of marks with its index.
#[derive(Debug, Clone, Copy)]
pub struct Indexed<'m, 'i> {
    all: &'m [Mark],
    index: &'i MarkIndex,
}

impl<'m> Others<'m> for Indexed<'m, '_> {
    fn all(self) -> &'m [Mark] {
        self.all
    }

    fn near<'p>(self, path: &str, places: impl IntoIterator<Item = ChangedPlace<'p>>) -> Vec<&'m Mark> {
        // A mark that the index lacks may be at any place.
        let mut numbers = Vec::from_iter(self.index.known..self.all.len());
        if let Some(of_file) = self.index.by_path.get(path) {
            numbers.extend(places.into_iter().flat_map(|place| of_file.near(place.0)));
        }
        numbers.sort_unstable();
        numbers.dedup();
        numbers.into_iter().map(|number| &self.all[number]).collect()
    }
}
