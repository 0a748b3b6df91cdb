//! A declared service is its folder: each file there belongs to it, also one that the layout does not name.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::Kept;

use super::{Line, Table};
use crate::layout::{Part, Reader};

/// For each folder, the position of a part of its service.
#[derive(Debug)]
pub(super) struct Folders(BTreeMap<String, usize>);

impl Folders {
    pub fn of(parts: &[Part]) -> Self {
        let folders = parts.iter().enumerate().flat_map(|(number, part)| part.folders.iter().map(move |folder| (folder.clone(), number)));
        Self(folders.rev().collect())
    }
}

/// A file in the folder of a service that the layout does not name.
pub(crate) struct Undeclared<'t> {
    pub path: &'t str,
    pub service: &'t str,
    /// `None`: its path shows none.
    pub environment: Option<String>,
}

impl Table {
    /// The part with the innermost folder around this file.
    fn part_around(&self, path: &str) -> Option<&Part> {
        path.rmatch_indices('/').find_map(|(slash, _)| self.folders.0.get(&path[..=slash])).map(|number| &self.parts[*number])
    }

    /// The declared service in whose folder a guessed line has a file.
    pub(crate) fn service_around(&self, line: &Line) -> Option<&str> {
        line.cells.iter().find_map(|cell| self.part_around(&self.key(cell).path)?.service())
    }

    /// Whether the layout or a folder gives the file to one of these services. The file may be new.
    pub fn is_file_of(&self, path: &str, is_service: impl Fn(&str) -> bool) -> bool {
        let mut readers = self.known.layout.iter().flat_map(|layout| layout.readers(path));
        readers.any(|reader| is_service(&reader.service))
            || self.part_around(path).or_else(|| self.only_part_near(path)).and_then(Part::service).is_some_and(&is_service)
    }

    /// The undeclared files in the folders of the services that have a version.
    pub(crate) fn undeclared_files(&self) -> Vec<Undeclared<'_>> {
        let Some(layout) = &self.known.layout else { return Vec::new() };
        let mut paths = BTreeSet::new();
        for line in self.lines.iter().filter(|line| line.part.is_none()) {
            let keys = line.cells.iter().map(|cell| self.key(cell)).filter(|key| matches!(key.value, Kept::Value(_)));
            let versions = keys.filter(|key| line.is_version || layout.versions_in_folder(&key.path).contains(&key.name));
            paths.extend(versions.map(|key| key.path.as_str()));
        }
        paths.into_iter().filter_map(|path| self.undeclared(path)).collect()
    }

    /// The services with a file that the caller may not read, each with the environment of that file.
    pub(crate) fn hidden_readers(&self) -> BTreeSet<Reader> {
        let Some(layout) = &self.known.layout else { return BTreeSet::new() };
        let mut readers = BTreeSet::new();
        for path in &self.known.hidden {
            if layout.declared(path).is_some() {
                readers.extend(layout.readers(path));
            } else {
                let Some(Undeclared { service, environment: Some(environment), .. }) = self.undeclared(path) else { continue };
                readers.insert(Reader { service: service.to_owned(), environment, entry: None });
            }
        }
        readers
    }

    /// The folder of this part is a guess. So its files are named, but they do not become files of the service.
    fn only_part_near(&self, path: &str) -> Option<&Part> {
        let (part, folder) =
            self.parts.iter().find_map(|part| Some((part, part.probable_folder().filter(|folder| path.starts_with(folder))?)))?;
        let has_other_service = self.parts.iter().any(|other| other.service() != part.service() && other.path.starts_with(folder));
        (!has_other_service).then_some(part)
    }

    fn undeclared<'t>(&'t self, path: &'t str) -> Option<Undeclared<'t>> {
        let part = self.part_around(path).or_else(|| self.only_part_near(path))?;
        Some(Undeclared { path, service: part.service()?, environment: self.known.layout.as_ref()?.environment_of(part, path) })
    }
}
