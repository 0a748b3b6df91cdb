//! Pairs the versions in files that the team has not declared. Two keys pair if their paths differ only in the environment.
//!
//! What the environments inherit is a guess here. So it gives notes and refusals, and no edit.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::Code;
use edits::images::KeyKind;
use edits::{Edit, Step};
use model::decide::values::Kept;
use model::decide::values::environments::is_region;
use model::decide::values::stages::stage;
use model::request::FileEdit;

use super::Direction;
use super::copied::is_set;
use super::files::read_last;
use super::left::unreached;
use super::pairs::{Pair, Service, Version, Writing, place_of, version_in};
use crate::file::Files;
use crate::file_names::KUSTOMIZATIONS;
use crate::layout::folder_of;
use crate::outline::{is_set_by_kustomize, kustomize_image};
use crate::table::{Key, Line, Table, name_of_file, slot_of};

/// A file or a folder with more names is a list of services, and no service with parts.
const PARTS_MAX: usize = 10;

pub(super) struct Guess<'g> {
    table: &'g Table,
    direction: Direction<'g>,
    /// All guessed versions, by their folder.
    folders: BTreeMap<&'g str, Vec<&'g Line>>,
    /// The versions that the destination has and the source lacks.
    without_source: Vec<&'g Line>,
    shared: BTreeMap<String, BTreeSet<&'g str>>,
    keys: BTreeMap<&'g str, Vec<&'g Key>>,
}

impl<'g> Guess<'g> {
    pub fn new(table: &'g Table, lines: &[&'g Line], direction: Direction<'g>) -> Self {
        let mut guess = Self {
            table,
            direction,
            folders: BTreeMap::new(),
            without_source: Vec::new(),
            shared: table.shared_files(),
            keys: BTreeMap::new(),
        };
        for &line in lines.iter().filter(|line| line.part.is_none()) {
            guess.folders.entry(folder_of(&line.row.path)).or_default().push(line);
            if guess.key_in(line, direction.from).is_none() && guess.key_in(line, direction.to).is_some() {
                guess.without_source.push(line);
            }
        }
        for key in &table.known.keys {
            guess.keys.entry(&key.path).or_default().push(key);
        }
        guess
    }

    /// `names` are those of the selected services.
    pub fn add_services(&self, names: &BTreeSet<&str>, services: &mut BTreeMap<String, Service>) {
        let mut groups = BTreeMap::<String, Vec<&Line>>::new();
        for folder in self.folders.values() {
            for (&line, whole) in folder.iter().zip(self.wholes(folder)) {
                if names.contains(line.service.as_str()) {
                    let whole = self.table.service_around(line).map_or(whole, str::to_owned);
                    groups.entry(whole).or_default().push(line);
                }
            }
        }

        for (whole, lines) in groups {
            let has_one_name = lines.iter().all(|line| line.service == lines[0].service);
            let is_named_by_path = lines.iter().any(|line| name_of_file(&line.row.path).as_ref() == Some(&whole));
            let service = services.entry(if has_one_name { lines[0].service.clone() } else { whole }).or_default();
            service.is_named_by_path |= is_named_by_path;
            for line in lines {
                self.add_version(line, service);
            }
        }
    }

    /// The service with which each line of one folder lands. `cart/worker` lands with `cart`, and so does a file with the same image.
    fn wholes(&self, lines: &[&Line]) -> Vec<String> {
        let of_files: Vec<Option<String>> = lines.iter().map(|line| name_of_file(&line.row.path)).collect();
        let of_folder = lines.first().and_then(|line| name_of_file(folder_of(&line.row.path)));
        let has_general_file = of_folder.is_some() && of_files.contains(&of_folder);
        let images: Vec<Option<&str>> = lines.iter().map(|line| self.image_of(line)).collect();
        let mut files_by_image = BTreeMap::<&str, BTreeSet<&str>>::new();
        for (image, line) in images.iter().zip(lines).filter_map(|(image, line)| Some(((*image)?, line))) {
            files_by_image.entry(image).or_default().insert(&line.row.path);
        }

        let widest = |number: usize| {
            let shares_image = images[number].is_some_and(|image| files_by_image[image].len() > 1);
            if of_folder.is_some() && (has_general_file || shares_image) { of_folder.clone() } else { of_files[number].clone() }
        };
        let widest: Vec<Option<String>> = (0..lines.len()).map(widest).collect();
        let mut parts = BTreeMap::<&Option<String>, BTreeSet<&str>>::new();
        for (whole, line) in widest.iter().zip(lines) {
            parts.entry(whole).or_default().insert(&line.service);
        }

        let in_files: BTreeSet<(&str, &str)> = lines.iter().map(|line| (line.row.path.as_str(), line.service.as_str())).collect();
        let whole = |(line, widest): (&&Line, &Option<String>)| {
            if let Some(name) = widest
                && parts[widest].len() <= PARTS_MAX
            {
                return name.clone();
            }
            let mut wholes = line.service.match_indices('/').map(|(slash, _)| &line.service[..slash]);
            wholes.find(|whole| in_files.contains(&(line.row.path.as_str(), *whole))).unwrap_or(&line.service).to_owned()
        };
        lines.iter().zip(&widest).map(whole).collect()
    }

    fn image_of(&self, line: &Line) -> Option<&'g str> {
        line.cells.iter().find_map(|cell| self.table.known.version(self.table.key(cell))?.image.as_deref())
    }

    fn key_in(&self, line: &Line, environment: &str) -> Option<&'g Key> {
        line.cells.iter().find(|cell| cell.environment.as_deref() == Some(environment)).map(|cell| self.table.key(cell))
    }

    fn add_version(&self, line: &Line, service: &mut Service) {
        let Direction { from, to } = self.direction;
        if self.key_in(line, from).is_none() && self.key_in(line, to).is_none() {
            return;
        }
        let (Some(source), Some(destination)) = (self.place_in(line, from), self.place_in(line, to)) else { return };
        let mut pair = Pair { from: self.winner(source), to: self.winner(destination) };
        // Only the source has a history of the whole image.
        if self.key_in(line, to).is_none() {
            pair.to = pair.tags().to;
        }

        let shared = self.shared_files(line);
        let with_shared = |own: &FileEdit| shared.iter().chain([&own.path]).cloned().collect::<Vec<String>>();
        service.sides.insert([vec![pair.from.path.clone()], vec![pair.to.path.clone()]]);
        service.other_files.extend(shared.iter().cloned());

        if let Some(new) = self.key_in(line, from).and_then(version_in) {
            let is_same_stage = |name: &str| stage(name).is_some() && stage(name) == stage(to);
            service.notes.extend(unreached(self.table, line, &new, self.direction, is_same_stage));
            service.doubts.extend(self.other_regions(line, &new).into_iter().map(|words| Code::StaysBehind.because(words)));
        }

        service.versions.push(Version {
            is_sure: line.cells.iter().any(|cell| self.table.known.version(self.table.key(cell)).is_some()),
            sides: [with_shared(&pair.from), with_shared(&pair.to)],
            writing: self.inherited(line, &pair.to, &shared).unwrap_or(Writing::InPlace),
            pair,
        });
    }

    /// A file can have a key without a history, for example if jobs only set it in staging. Then another environment shows its place.
    fn place_in(&self, line: &Line, environment: &str) -> Option<FileEdit> {
        if let Some(known) = self.key_in(line, environment).and_then(place_of) {
            return Some(known);
        }

        let (other, FileEdit { path, edit }) =
            line.cells.iter().find_map(|cell| cell.environment.as_ref().zip(place_of(self.table.key(cell))))?;
        if line.row.path != path {
            let (before, after) = line.row.path.split_once('*').filter(|(_, after)| !after.contains('*'))?;
            return Some(FileEdit { path: format!("{before}{environment}{after}"), edit });
        }

        let mut at = edit.at.clone();
        let step = at.iter_mut().find(|step| matches!(step, Step::Key(key) if key == other))?;
        *step = Step::Key(environment.to_owned());
        Some(FileEdit { path, edit: Edit { at, ..edit } })
    }

    /// The kustomization beside a file sets the tag of an image last.
    fn winner(&self, place: FileEdit) -> FileEdit {
        let version = self.table.known.outlines.get(&place.path).and_then(|outline| outline.version_at(&place.edit));
        let Some(image) = version.and_then(|version| version.image.as_deref()) else { return place };
        if kustomize_image(&place.edit).is_some() || !is_set_by_kustomize(&place.edit) {
            return place;
        }

        let paths = KUSTOMIZATIONS.map(|name| format!("{}{name}", folder_of(&place.path)));
        let keys = paths.iter().flat_map(|path| self.keys.get(path.as_str())).flatten();
        let mut tags = keys.filter(|key| key.value != Kept::Missing && key.name.ends_with("newTag")).filter_map(|key| place_of(key));
        tags.find(|tag| kustomize_image(&tag.edit) == Some(image)).unwrap_or(place)
    }

    fn shared_files(&self, line: &Line) -> Vec<String> {
        let named = name_of_file(&line.row.path).and_then(|name| self.shared.get(&name)).into_iter().flatten();
        let mut files: BTreeSet<String> = named.take(PARTS_MAX).map(|path| (*path).to_owned()).collect();
        let folder = folder_of(&line.row.path);
        if line.row.path[folder.len()..].starts_with("values") && !folder.contains('*') {
            files.insert(format!("{folder}values.yaml"));
        }
        files.remove(&line.row.path);
        Vec::from_iter(files)
    }

    fn inherited(&self, line: &Line, to: &FileEdit, shared: &[String]) -> Option<Writing> {
        let slot = slot_of(&to.edit);
        let selected = kustomize_image(&to.edit);
        let is_same = |key: &&&Key| {
            let image = self.table.known.version(key).and_then(|version| version.image.as_deref());
            key.place.as_ref().is_some_and(|place| slot_of(place) == slot) || selected.is_some() && image == selected
        };
        let key =
            shared.iter().flat_map(|path| self.keys.get(path.as_str())).flatten().filter(|key| version_in(key).is_some()).find(is_same)?;

        let Direction { from, to } = self.direction;
        let name = name_of_file(&line.row.path).unwrap_or_else(|| line.service.clone());
        let own = line.row.path.replace('*', "{environment}");
        let layout = format!("environments: [{from}, {to}]\nservices:\n  - name: {name}\n    files: [{:?}, {own:?}]", key.path);
        Some(Writing::ProbablyInherited { path: key.path.clone(), value: key.value.clone(), layout })
    }

    /// `prod/us/` for `prod/eu/`, if the source has no `us`.
    fn other_regions(&self, line: &Line, new: &str) -> Vec<String> {
        let is_sibling = |other: &&&Line| {
            let steps = || line.row.path.split(['/', '.']).zip(other.row.path.split(['/', '.']));
            let has_same_depth = line.row.path.matches(['/', '.']).count() == other.row.path.matches(['/', '.']).count();
            has_same_depth && other.row.key == line.row.key && steps().all(|(a, b)| a == b || is_region(a) && is_region(b))
        };
        let keys = self.without_source.iter().filter(is_sibling).filter_map(|other| self.key_in(other, self.direction.to));
        let differing = keys.filter_map(|key| Some((key, version_in(key).filter(|old| old != new)?)));
        differing.map(|(key, old)| format!("{} {} is {old}, and this promotion does not reach it", key.path, key.name)).collect()
    }
}

/// A container runtime pulls by the digest. So a new tag has no effect if the destination inherits a digest that the source lacks.
pub(super) fn check_digest(version: &Version, files: &Files<'_>, Direction { from, to }: Direction<'_>) -> Result<(), String> {
    let tag = &version.pair.to;
    // Kustomize drops the earlier digest of an image that gets a tag.
    let has_own_digest = KeyKind::of_place(&tag.edit.at) == KeyKind::Tag && kustomize_image(&tag.edit).is_none();
    let Some(digests) = version.pair.parent().map(|map| map.below("digest")) else { return Ok(()) };
    if !has_own_digest || version.pair.is_mixed() || !edits::belong_together(&digests.to.edit, &tag.edit) {
        return Ok(());
    }

    let has_source = read_last(&digests.from, &version.sides[0], files).is_some_and(|(_, digest)| is_set(&digest));
    match read_last(&digests.to, &version.sides[1], files) {
        Some((path, digest)) if *path != tag.path && is_set(&digest) && !has_source => Err(format!(
            "{to} has a digest in {path} that {from} lacks, so a new tag would not change its image; clear that digest by a commit"
        )),
        _ => Ok(()),
    }
}
