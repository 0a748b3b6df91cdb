//! Pairs the versions of the services that the team has declared.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::{Code, Doubt};
use model::decide::values::Kept;
use model::decide::values::stages::{is_in, without_region};
use model::request::FileEdit;

use super::Direction;
use super::layers::{Layered, LayeredKey};
use super::left::unreached;
use super::pairs::{Lacking, Pair, Service, Version, Writing, place_of, version_in};
use crate::app_version::is_empty;
use crate::differences::sources_for;
use crate::doubts::FollowedChart;
use crate::layout::{Chain, Part};
use crate::outline;
use crate::services::is_within;
use crate::table::{Cell, Flaw, FlawCause, KeysByFile, Layers, Line, Table, slot_of};

struct Pairing<'p> {
    table: &'p Table,
    direction: Direction<'p>,
    /// The slots of the keys that each file has.
    slots: BTreeMap<&'p str, BTreeSet<String>>,
    keys: KeysByFile,
    /// The cells that have each key.
    cells: BTreeMap<usize, Vec<(&'p Line, &'p Cell)>>,
    /// The lines that have each image, by their part and the environment.
    images: BTreeMap<(Option<usize>, &'p str, &'p str), Vec<&'p Line>>,
}

fn version_of<'t>(table: &'t Table, cell: &Cell) -> Option<&'t outline::Version> {
    let key = table.written_key(cell);
    table.known.outlines.get(&key.path)?.any_at(key.place.as_ref()?)
}

fn image_of<'t>(table: &'t Table, cell: &Cell) -> Option<&'t str> {
    version_of(table, cell)?.image.as_deref()
}

/// `lines` and `names` are those of the selected services.
pub(super) fn services(table: &Table, lines: &[&Line], names: &BTreeSet<&str>, direction: Direction<'_>) -> BTreeMap<String, Service> {
    let mut pairing = Pairing {
        table,
        direction,
        slots: BTreeMap::new(),
        keys: table.keys_by_file(),
        cells: table.cells_by_key(),
        images: BTreeMap::new(),
    };
    for key in table.known.keys.iter().filter(|key| key.value != Kept::Missing) {
        pairing.slots.entry(&key.path).or_default().extend(key.place.as_ref().map(slot_of));
    }
    for line in &table.lines {
        for (cell, image) in line.cells.iter().filter_map(|cell| Some((cell, image_of(table, cell)?))) {
            pairing.images.entry((line.part, &cell.chain.environment, image)).or_default().push(line);
        }
    }

    let mut of_parts = BTreeMap::<(&str, usize), Vec<&Line>>::new();
    for (number, part) in table.parts.iter().enumerate() {
        // Its files may have a version that Muster does not know.
        if let Some(name) = part.service().filter(|name| names.contains(name)) {
            of_parts.insert((name, number), Vec::new());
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

impl Pairing<'_> {
    fn add_part(&self, part: &Part, lines: &[&Line], service: &mut Service) {
        let Direction { from, to } = self.direction;
        let chains_in = |name: &str| Vec::from_iter(part.chains.iter().filter(|chain| chain.is_present && is_in(&chain.environment, name)));
        let sources = chains_in(from);
        // Without a file of its own, an environment can only inherit, and may not have the service at all.
        let exists = |path: &String| self.table.known.outlines.contains_key(path) || self.slots.contains_key(path.as_str());
        let has_own_file = |chain: &&Chain| chain.files.iter().any(|path| exists(path) && chain.is_own(path, to));
        let (destinations, inheriting): (Vec<&Chain>, Vec<&Chain>) = chains_in(to).into_iter().partition(has_own_file);
        let has_version = !lines.is_empty();
        let lacking_in = |environment: &str| Lacking { environment: environment.to_owned(), has_version };
        if !destinations.is_empty() {
            service
                .lacking
                .extend(inheriting.iter().filter_map(|chain| Some((chain.files.last()?.clone(), lacking_in(&chain.environment)))));
        }
        service.may_inherit_all |= !inheriting.is_empty();
        service.is_named_by_path |= part.service().is_some();

        let presence = service.presence.get_or_insert([false; 2]);
        presence[0] |= !sources.is_empty();
        presence[1] |= !destinations.is_empty();
        if sources.is_empty() != destinations.is_empty() {
            let lacking = if sources.is_empty() { from } else { to };
            let files = part.chains.iter().find(|chain| is_in(&chain.environment, lacking)).map_or(&[][..], |chain| &chain.files);
            if let Some(own) = files.last() {
                service.lacking.insert(own.clone(), lacking_in(lacking));
            } else if has_version {
                service.doubts.insert(Code::StaysBehind.because(format!("{lacking} has no file of the form {}", part.path)));
            }
            service.other_files.extend(files.iter().cloned());
        }
        if sources.is_empty() {
            return;
        }
        let others = self.table.known.layout.iter().flat_map(|layout| layout.files_of_other_parts(part, without_region(to)));
        service.possible_parts.extend(others);

        let read = || sources.iter().chain(&destinations).flat_map(|chain| &chain.files);
        let has_image = |name: &str| part.service().is_some() || lines.iter().any(|line| line.row.key.contains(&format!("[name={name}]")));
        let concerns = |flaw: &&Flaw| read().any(|path| *path == flaw.path) && flaw.image().is_none_or(has_image);
        if let Some(flaw) = self.table.flaws.iter().find(concerns) {
            service.flaw = Some(flaw.clone());
        }

        for &destination in &destinations {
            service.compared_entries.insert(part.entry);
            let sources = sources_for(&destination.environment, &sources, |source| &source.environment);
            service.sides.extend(sources.iter().map(|source| [source.files.clone(), destination.files.clone()]));
            for line in lines {
                self.add_version(line, sources, destination, service);
            }
        }
    }

    fn add_version(&self, line: &Line, sources: &[&Chain], destination: &Chain, service: &mut Service) {
        let table = self.table;
        let is_of = |cell: &Cell, chain: &Chain| cell.environment.as_ref() == Some(&chain.environment);
        let from: Vec<&Cell> = line.cells.iter().filter(|cell| sources.iter().any(|source| is_of(cell, source))).collect();
        let to: Vec<&Cell> = line.cells.iter().filter(|cell| is_of(cell, destination)).collect();
        for cell in from.iter().chain(&to).filter(|cell| is_empty(&table.written_key(cell).value)) {
            service.other_files.extend(cell.chain.chart.clone().map_or_else(|| cell.chain.possible_charts(), |chart| [chart].into()));
        }

        if line.is_version {
            service.doubts.extend(self.doubts_in_kustomize(&line.service, &[&from[..], &to].concat()));
        }

        let values: BTreeSet<String> = from.iter().filter_map(|cell| version_in(table.key(cell))).collect();
        if values.len() > 1 {
            let advice = if sources.len() > 1 { format!("; name one region, such as {}", sources[0].environment) } else { String::new() };
            let values = Vec::from_iter(values).join(", ");
            service.obstacle = Some(format!("{} has several values for {}: {values}{advice}", self.direction.from, line.row.key));
            return;
        }
        if let Some(new) = values.first() {
            let is_other_region = |name: &str| without_region(name) == without_region(self.direction.to);
            service.notes.extend(unreached(table, line, new, self.direction, is_other_region));
        }

        // The line of the tag takes along a digest that only one side has.
        let is_beside_tag = |cell: &&Cell| cell.partner.as_ref().is_some_and(|partner| self.has_both_sides(partner, sources, destination));
        if (from.is_empty() || to.is_empty()) && from.iter().chain(&to).any(is_beside_tag) {
            return;
        }

        let source = from.first().and_then(|cell| place_of(table.written_key(cell)));
        let sides = [sources[0].files.clone(), destination.files.clone()];
        let is_sure = line.is_version;

        if to.is_empty() && !values.is_empty() {
            let written = if from[0].empty_tag.is_none() { source.clone() } else { None };
            match written.and_then(|source| Some((source.clone(), self.in_own_file(&destination.files, &source)?))) {
                Some((from, to)) => {
                    service.versions.push(Version { pair: Pair { from, to }, is_sure, sides: sides.clone(), writing: Writing::InPlace });
                }
                None => {
                    service.doubts.insert(Code::StaysBehind.because(format!("{} lacks {}", destination.environment, line.row.key)));
                }
            }
        }

        for cell in to {
            if let Some(pair) = from.first().and_then(|source| self.own_app_version(source, cell)) {
                if version_in(table.key(from[0])) != version_in(table.key(cell)) {
                    let tags =
                        [(&pair.from, from[0]), (&pair.to, cell)].map(|(chart, cell)| (chart, table.written_key(cell).place.as_ref()));
                    service.followed_charts.extend(tags.into_iter().filter_map(|(chart, tag)| Some(FollowedChart::new(&chart.path, tag?))));
                }
                service.versions.push(Version { pair, is_sure, sides: sides.clone(), writing: Writing::InPlace });
                continue;
            }
            let Some(to) = place_of(table.written_key(cell)) else { continue };
            let writing = Writing::Layered(Box::new(self.layered(line, from.first().copied(), cell, sources).with_sources(table, &from)));
            let Some(from) = source.clone().or_else(|| self.in_own_file(&sources[0].files, &to)) else {
                service.doubts.insert(Code::StaysBehind.because(format!("{} lacks {}", self.direction.from, line.row.key)));
                continue;
            };
            service.versions.push(Version { pair: Pair { from, to }, is_sure, sides: sides.clone(), writing });
        }
    }

    /// `cells` are those of one version in the source and in the destination.
    fn doubts_in_kustomize(&self, service: &str, cells: &[&Cell]) -> Vec<Doubt> {
        let known = &self.table.known;
        let found = BTreeSet::from_iter(cells.iter().map(|cell| (cell.value.winner, self.table.flaw_in_kustomize(cell, &self.keys))));
        // Both sides inherit it from the same files.
        if cells.len() > 1 && found.len() == 1 {
            return Vec::new();
        }

        let is_copied = |flaw: &Flaw| match &flaw.cause {
            // A copy from one such patch to an equal one is exact.
            FlawCause::WidePatch => true,
            // Nothing is copied here, and the operation has a line of its own.
            FlawCause::NewImage => cells.len() > 1 && cells.iter().all(|cell| cell.value.winner == cells[0].value.winner),
            // Another entry of the layout gives its versions to the same service.
            FlawCause::UnlistedKustomization { kustomization, image } => {
                let lines = self.table.lines.iter().filter(|line| line.part.is_some() && is_within(&line.service, service));
                let mut keys = lines.flat_map(|line| &line.cells).map(|cell| self.table.key(cell));
                keys.any(|key| key.path == *kustomization && key.place.as_ref().and_then(outline::kustomize_image) == Some(image))
            }
            _ => false,
        };
        let flaws = found.into_iter().filter_map(|(_, flaw)| flaw).filter(|flaw| !is_copied(flaw));
        flaws.map(|flaw| flaw.doubt(&|path| !known.hidden.contains(path))).collect()
    }

    /// If each environment follows a chart of its own, a promotion copies `appVersion`, and the tags stay empty.
    fn own_app_version(&self, source: &Cell, cell: &Cell) -> Option<Pair> {
        let (from, to) = source.followed_key().zip(cell.followed_key())?;
        let gets_same = |(line, follower): &(&Line, &Cell)| {
            let has_same_source = |other: &Cell| other.environment == source.environment && other.followed_key() == Some(from);
            is_in(&follower.chain.environment, self.direction.to) && line.cells.iter().any(has_same_source)
        };
        if from == to || !self.cells.get(&to)?.iter().all(gets_same) {
            return None;
        }
        let keys = &self.table.known.keys;
        Some(Pair { from: place_of(&keys[from])?, to: place_of(&keys[to])? })
    }

    /// Whether the line of this key is a version that the source and the destination have.
    fn has_both_sides(&self, layers: &Layers, sources: &[&Chain], destination: &Chain) -> bool {
        let is_in_line = |line: &Line, chain: &Chain| line.cells.iter().any(|cell| cell.chain.environment == chain.environment);
        let mut lines = self.cells.get(&layers.winner).into_iter().flatten().map(|(line, _)| *line);
        lines.any(|line| line.is_version && is_in_line(line, sources[0]) && is_in_line(line, destination))
    }

    /// The same place in the last of these files, which may have it without a history.
    ///
    /// `None`: the table knows that key there. So it belongs to another line, such as that of another document.
    fn in_own_file(&self, files: &[String], other: &FileEdit) -> Option<FileEdit> {
        let path = files.last()?;
        if *path == other.path || self.slots.get(path.as_str()).is_some_and(|slots| slots.contains(&slot_of(&other.edit))) {
            return None;
        }
        Some(FileEdit { path: path.clone(), edit: edits::Edit { named: None, document: None, ..other.edit.clone() } })
    }

    fn layered(&self, line: &Line, source: Option<&Cell>, cell: &Cell, sources: &[&Chain]) -> Layered {
        let table = self.table;
        let image = image_of(table, cell);
        let in_source = |line: &Line| {
            let source = line.cells.iter().find(|cell| cell.environment.as_ref() == Some(&sources[0].environment));
            source.and_then(|cell| version_in(table.key(cell)))
        };
        let with_image = image.and_then(|image| self.images.get(&(line.part, cell.chain.environment.as_str(), image)));

        let key = |layers_of: fn(&Cell) -> Option<&Layers>| {
            LayeredKey::of(table, [source.and_then(layers_of), layers_of(cell)], self.followers(line, cell, layers_of))
        };
        let chain = &cell.chain;
        let is_inherited = !chain.is_own(&table.written_key(cell).path, self.direction.to);
        Layered {
            value: key(|cell| Some(&cell.value)).with_charts(table, [source, Some(cell)]),
            followed: [source, Some(cell)].map(|side| place_of(&table.known.keys[side?.followed_key()?])),
            deciding_in_source: Vec::new(),
            has_one_source: false,
            partner: key(|cell| cell.partner.as_ref()),
            own_files: chain.files.iter().filter(|path| chain.is_own(path, self.direction.to)).cloned().collect(),
            object: version_of(table, cell).and_then(|version| version.object.clone()),
            image: image.map(str::to_owned),
            is_inherited,
            may_set_image: with_image.is_some_and(|lines| lines.iter().all(|other| in_source(other) == in_source(line))),
        }
    }

    fn followers(&self, own: &Line, cell: &Cell, layers_of: fn(&Cell) -> Option<&Layers>) -> Vec<(String, Vec<String>)> {
        let mut followers = BTreeMap::<String, Vec<String>>::new();
        let in_files = cell.value.keys.iter().filter(|key| Some(**key) != cell.app_version);
        for (line, other) in in_files.filter_map(|key| self.cells.get(key)).flatten() {
            let Chain { environment, files, .. } = &*other.chain;
            let name = if line.service != own.service {
                format!("{} in {environment}", line.service)
            } else if is_in(environment, self.direction.to) {
                continue;
            } else {
                environment.clone()
            };

            let written = |layers: &Layers| if Some(layers.winner) == other.app_version { other.written_key() } else { layers.winner };
            let winner = layers_of(other).map(|layers| &self.table.known.keys[written(layers)]).filter(|key| key.value != Kept::Missing);
            let first = winner.and_then(|key| other.chain.position(&key.path)).unwrap_or(0);
            followers.insert(name, files[first..].to_vec());
        }
        Vec::from_iter(followers)
    }
}
