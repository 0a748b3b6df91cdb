//! Pairs the versions of the services that the team has declared.

use std::collections::{BTreeMap, BTreeSet};

use super::Direction;
use super::left::unreached;
use super::pairs::{Pair, Service, Version, Writing, place_of, version_in};
use crate::decide::values::Kept;
use crate::decide::values::layout::{Chain, Part};
use crate::decide::values::stages::{is_in, without_region};
use crate::decide::values::table::{Cell, Key, Line, Table, slot_of};
use crate::request::FileEdit;

struct Pairing<'p> {
    table: &'p Table,
    direction: Direction<'p>,
    /// The parts and the environments that read each file.
    readers: BTreeMap<&'p str, Vec<(&'p Part, &'p Chain)>>,
    /// The keys that each file has.
    keys: BTreeMap<&'p str, Vec<&'p Key>>,
    /// The cells in which each key wins.
    cells: BTreeMap<usize, Vec<(&'p Line, &'p Cell)>>,
}

/// `lines` and `names` are those of the selected services.
pub(super) fn services(table: &Table, lines: &[&Line], names: &BTreeSet<&str>, direction: Direction<'_>) -> BTreeMap<String, Service> {
    let mut pairing = Pairing { table, direction, readers: BTreeMap::new(), keys: BTreeMap::new(), cells: BTreeMap::new() };
    for key in table.known.keys.iter().filter(|key| key.value != Kept::Missing) {
        pairing.keys.entry(&key.path).or_default().push(key);
    }
    let mut of_parts = BTreeMap::<(&str, usize), Vec<&Line>>::new();
    for (number, part) in table.parts.iter().enumerate() {
        for chain in &part.chains {
            for path in &chain.files {
                pairing.readers.entry(path).or_default().push((part, chain));
            }
        }
        // Its files may have a version that Muster does not know.
        if let Some(name) = part.service().filter(|name| names.contains(name)) {
            of_parts.insert((name, number), Vec::new());
        }
    }
    for line in &table.lines {
        for cell in &line.cells {
            pairing.cells.entry(cell.key).or_default().push((line, cell));
        }
    }
    for &line in lines {
        if let Some(number) = line.part {
            of_parts.entry((&line.service, number)).or_default().push(line);
        }
    }

    let mut services = BTreeMap::<String, Service>::new();
    for ((name, number), lines) in of_parts {
        pairing.add_part(&table.parts[number], &lines, services.entry(name.to_owned()).or_default());
    }
    services
}

fn region_of(environment: &str) -> Option<&str> {
    environment.split_once('/').map(|(_, region)| region)
}

impl Pairing<'_> {
    fn add_part(&self, part: &Part, lines: &[&Line], service: &mut Service) {
        let Direction { from, to } = self.direction;
        let chains_in = |name: &str| Vec::from_iter(part.chains.iter().filter(|chain| chain.is_present && is_in(&chain.environment, name)));
        let sources = chains_in(from);
        // Without a file of its own, an environment can only inherit, and may not have the service at all.
        let exists = |path: &String| self.table.known.outlines.contains_key(path) || self.keys.contains_key(path.as_str());
        let has_own_file = |chain: &&Chain| chain.files.iter().any(|path| exists(path) && self.is_own(part, &chain.files, path));
        let (destinations, inheriting): (Vec<&Chain>, Vec<&Chain>) = chains_in(to).into_iter().partition(has_own_file);
        if !destinations.is_empty() {
            let own_files = inheriting.iter().filter_map(|chain| Some((&chain.environment, chain.files.last()?)));
            service.left.extend(own_files.map(|(region, path)| format!("{region} lacks {path}")));
        }

        let presence = service.presence.get_or_insert([false; 2]);
        presence[0] |= !sources.is_empty();
        presence[1] |= !destinations.is_empty();
        if sources.is_empty() != destinations.is_empty() {
            let lacking = if sources.is_empty() { from } else { to };
            let files = part.chains.iter().find(|chain| is_in(&chain.environment, lacking)).map_or(&[][..], |chain| &chain.files);
            service.left.insert(format!("{lacking} lacks {}", files.last().unwrap_or(&part.path)));
            service.other_files.extend(files.iter().cloned());
        }
        if sources.is_empty() {
            return;
        }
        let others = self.table.known.layout.iter().flat_map(|layout| layout.files_of_other_parts(part, without_region(to)));
        service.possible_parts.extend(others);

        for destination in destinations {
            let same_region = sources.iter().find(|source| region_of(&source.environment) == region_of(&destination.environment));
            let sources = same_region.map_or(sources.as_slice(), std::slice::from_ref);
            service.sides.extend(sources.iter().map(|source| [source.files.clone(), destination.files.clone()]));
            for line in lines {
                self.add_version(part, line, sources, destination, service);
            }
        }
    }

    fn add_version(&self, part: &Part, line: &Line, sources: &[&Chain], destination: &Chain, service: &mut Service) {
        let table = self.table;
        let is_of = |cell: &Cell, chain: &Chain| cell.environment.as_ref() == Some(&chain.environment);
        let from: Vec<&Cell> = line.cells.iter().filter(|cell| sources.iter().any(|source| is_of(cell, source))).collect();
        let to: Vec<&Cell> = line.cells.iter().filter(|cell| is_of(cell, destination)).collect();

        let values: BTreeSet<String> = from.iter().filter_map(|cell| version_in(table.key(cell))).collect();
        if values.len() > 1 {
            let advice = if sources.len() > 1 { format!("; name one region, such as {}", sources[0].environment) } else { String::new() };
            let values = Vec::from_iter(values).join(", ");
            service.obstacle = Some(format!("{} has several values for {}: {values}{advice}", self.direction.from, line.row.key));
            return;
        }
        if let Some(new) = values.first() {
            let is_other_region = |name: &str| without_region(name) == without_region(self.direction.to);
            service.left.extend(unreached(table, line, new, self.direction, is_other_region));
        }

        let source = from.first().and_then(|cell| place_of(table.key(cell)));
        let sides = [sources[0].files.clone(), destination.files.clone()];
        let is_sure = line.is_version;

        if to.is_empty() && !values.is_empty() {
            match source.clone().zip(source.as_ref().and_then(|source| self.in_own_file(&destination.files, source))) {
                Some((from, to)) => {
                    let pair = Pair { from, to };
                    service.versions.push(Version {
                        pair,
                        is_sure,
                        sides: sides.clone(),
                        writing: Writing::InPlace,
                        followers: Vec::new(),
                    });
                }
                None => {
                    service.left.insert(format!("{} lacks {}", destination.environment, line.row.key));
                }
            }
        }

        for cell in to {
            let Some(to) = place_of(table.key(cell)) else { continue };
            let Some(from) = source.clone().or_else(|| self.in_own_file(&sources[0].files, &to)) else {
                service.left.insert(format!("{} lacks {}", self.direction.from, line.row.key));
                continue;
            };
            service.versions.push(Version {
                pair: Pair { from, to },
                is_sure,
                sides: sides.clone(),
                writing: self.writing(part, line, cell, sources),
                followers: self.followers(line, cell),
            });
        }
    }

    /// The same place in the last of these files, which may have it without a history.
    ///
    /// `None`: the table knows that key there. So it belongs to another line, such as that of another document.
    fn in_own_file(&self, files: &[String], other: &FileEdit) -> Option<FileEdit> {
        let path = files.last()?;
        let slot = slot_of(&other.edit);
        let mut places = self.keys.get(path.as_str()).into_iter().flatten().filter_map(|key| key.place.as_ref());
        if *path == other.path || places.any(|place| slot_of(place) == slot) {
            return None;
        }
        Some(FileEdit { path: path.clone(), edit: edits::Edit { named: None, document: None, ..other.edit.clone() } })
    }

    /// Whether a promotion may write into this one of the destination's `files`.
    fn is_own(&self, part: &Part, files: &[String], path: &String) -> bool {
        let mut readers = self.readers.get(path.as_str()).into_iter().flatten();
        Some(path) == files.last()
            || readers.all(|(reader, chain)| reader.service() == part.service() && is_in(&chain.environment, self.direction.to))
    }

    fn writing(&self, part: &Part, line: &Line, cell: &Cell, sources: &[&Chain]) -> Writing {
        let table = self.table;
        let key = table.key(cell);
        if self.is_own(part, &cell.files, &key.path) {
            return Writing::InPlace;
        }

        let version_of = |cell: &Cell| {
            let key = table.key(cell);
            table.known.outlines.get(&key.path)?.any_at(key.place.as_ref()?)
        };
        let image_of = |cell: &Cell| version_of(cell)?.image.as_deref();
        let in_source = |line: &Line| {
            let source = line.cells.iter().find(|cell| cell.environment.as_ref() == Some(&sources[0].environment));
            source.and_then(|cell| version_in(table.key(cell)))
        };
        let has_image = |other: &&Line| {
            other.part == line.part && other.cells.iter().any(|one| one.environment == cell.environment && image_of(one) == image_of(cell))
        };

        let later = cell.files.iter().skip_while(|path| **path != key.path).skip(1);
        Writing::Override {
            own_files: later.filter(|path| self.is_own(part, &cell.files, path)).cloned().collect(),
            object: version_of(cell).and_then(|version| version.object.clone()),
            image: image_of(cell).map(str::to_owned),
            may_set_image: image_of(cell).is_some()
                && table.lines.iter().filter(has_image).all(|other| in_source(other) == in_source(line)),
        }
    }

    fn followers(&self, own: &Line, cell: &Cell) -> Vec<(String, Vec<String>)> {
        let mut followers = Vec::new();
        for (line, other) in self.cells.get(&cell.key).into_iter().flatten() {
            let environment = other.environment.as_deref().unwrap_or_default();
            if line.service != own.service {
                followers.push((format!("{} in {environment}", line.service), other.files.clone()));
            } else if !is_in(environment, self.direction.to) {
                followers.push((environment.to_owned(), other.files.clone()));
            }
        }
        followers
    }
}
