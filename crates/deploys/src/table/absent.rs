//! Keys that a change names, but that their files have never had. Such a key can be the first override of an inherited value.

use std::collections::BTreeSet;

use edits::Edit;
use model::decide::values::Kept;

use super::{Cell, Key, Known, Table, name_of};

impl Known {
    /// Adds the key as one that its file has lost, unless it is known. Returns its position if it is new.
    pub fn add_absent(&mut self, path: &str, place: &Edit) -> Option<usize> {
        let name = name_of(place);
        if self.keys.iter().any(|key| key.path == path && key.name == name) {
            return None;
        }
        self.keys.push(Key { path: path.to_owned(), name, place: Some(place.clone()), value: Kept::Missing, is_requested: true });
        Some(self.keys.len() - 1)
    }
}

impl Table {
    /// For each of these pairs of a file and a place that the table lacks: the cells whose values it would override.
    pub fn overridden_by(&self, places: &[(&str, &Edit)]) -> Vec<(&Cell, Key)> {
        let paths: BTreeSet<&str> = places.iter().map(|(path, _)| *path).collect();
        let is_concerned = |cell: &&Cell| cell.chain.after(&self.key(cell).path).iter().any(|file| paths.contains(file.as_str()));
        let cells: Vec<&Cell> = self.lines.iter().flat_map(|line| &line.cells).filter(is_concerned).collect();
        if cells.is_empty() {
            return Vec::new();
        }

        // A repository can have thousands of other files.
        let files: BTreeSet<&String> = cells.iter().flat_map(|cell| cell.chain.paths()).collect();
        let mut known = self.known.clone();
        known.keys.retain(|key| files.contains(&key.path));
        known.outlines.retain(|path, _| files.contains(path));
        let absent: Vec<usize> = places.iter().filter_map(|(path, place)| known.add_absent(path, place)).collect();
        let with_absent = Self::new(known);

        let mut found = Vec::new();
        for later in with_absent.lines.iter().flat_map(|line| &line.cells) {
            let winner = with_absent.key(later);
            let is_same = |cell: &&&Cell| {
                let key = self.key(cell);
                cell.chain.files == later.chain.files
                    && cell.environment == later.environment
                    && key.path == winner.path
                    && key.name == winner.name
            };
            for number in later.value.removed().iter().filter(|number| absent.contains(number)) {
                found.extend(cells.iter().filter(is_same).map(|cell| (*cell, with_absent.known.keys[*number].clone())));
            }
        }
        found
    }
}
