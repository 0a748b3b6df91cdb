//! What an environment runs while its own file lacks a key. A rollback returns to the same value.

use model::decide::values::Kept;
use model::decide::values::changed::InheritedValue;
use model::decide::values::gap::{Gap, Side};

use super::{Below, Inheritance};
use crate::table::{Cell, Key};

impl Inheritance {
    /// The files and keys whose history [`Self::in_gap`] needs.
    pub fn keys_below(&self, gap: &Gap) -> Vec<(&str, &str)> {
        let keys = self.below_gap(gap).map(|below| [below.keys, Vec::from_iter(below.app_version)].concat()).unwrap_or_default();
        keys.into_iter().map(|key| (key.path.as_str(), key.name.as_str())).collect()
    }

    /// `None`: no earlier file has a value, or Muster is not sure of it. The table must have the key of the gap.
    pub fn in_gap(&self, gap: &Gap) -> Option<InheritedValue> {
        let value_of = |key: &Key| match &gap.when {
            Some(when) => self.value_when(&key.path, &key.name, when),
            None => self.changes_of(&key.path, &key.name).next().map_or(Kept::Unknown, |newest| newest.new.clone()),
        };
        let inherited = self.inherited(&self.below_gap(gap)?, value_of)?;
        if inherited.value.is_null() || inherited.value == "" {
            return None;
        }
        Some(InheritedValue { path: inherited.from.to_owned(), value: Kept::Value(inherited.value).in_words()? })
    }

    /// `None` also if the environments that read the file have different files before it.
    fn below_gap(&self, gap: &Gap) -> Option<Below<'_>> {
        let own = self.table.number_of(&gap.path, &gap.key)?;
        let lines = self.table.lines.iter().filter(|line| line.is_version || gap.side != Side::PerhapsBefore);
        let cells = Vec::from_iter(lines.flat_map(|line| &line.cells).filter(|cell| cell.value.keys.contains(&own)));
        let first = cells.first()?;
        let keys = self.earlier_keys(first, &first.value, &gap.path);
        let is_same = |cell: &&Cell| {
            let other = self.earlier_keys(cell, &cell.value, &gap.path);
            cell.app_version == first.app_version && other.iter().map(|key| &key.path).eq(keys.iter().map(|key| &key.path))
        };

        // Beside a digest, an empty tag may stand for nothing.
        let app_version = if first.partner.is_none() { self.table.sure_app_version(first) } else { None };
        cells.iter().all(is_same).then(|| Below { place: gap.place.clone(), keys, app_version })
    }
}
