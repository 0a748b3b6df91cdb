//! Finds the value that wins among the files of an environment, and the values of other environments that are the same version.
//!
//! A later file overrides the same key of the same object. Kustomize's `images` overrides each container's image with its name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use edits::images::{ImageRef, KeyKind};
use edits::{Action, Edit, Step};
use model::decide::values::Kept;
use model::decide::values::environments::Row;

use super::{Cell, Flaw, FlawCause, Key, Known, Layers, Line, empty_tags};
use crate::layout::{Chain, Part, folder_of, with_stars};
use crate::leaves::{inside_patch, keys_of, operation_of, place_at};
use crate::outline::{is_set_by_kustomize, kustomize_image};
use crate::versions::{is_version, whole_value};

/// A key in the files of one environment.
#[derive(Clone)]
struct Found<'k> {
    /// The other members are those of its winner.
    layers: Layers,
    path: &'k str,
    /// Of its file among those of the environment.
    position: usize,
    /// The key without its document.
    slot: String,
    /// The steps to its whole text.
    whole: &'k [Step],
    object: Option<String>,
    /// The name of the image that has this value.
    image: Option<&'k str>,
    /// It sets each image with this name.
    selects: Option<&'k str>,
    is_missing: bool,
    /// It is a version, or overrides one.
    is_version: bool,
    /// Muster has only noted it because it might override a version.
    is_only_possible: bool,
}

/// What a later file must set to override this place. An inline patch sets the key that it has inside.
pub(crate) fn slot_of(place: &Edit) -> String {
    let at = whole_value(&place.at);
    match operation_of(at) {
        Some((path, [])) => path.replace('/', "."),
        Some((path, inside)) => {
            let steps: Vec<Step> = path.split('/').map(|key| Step::Key(key.to_owned())).chain(inside.iter().cloned()).collect();
            edits::place(&steps)
        }
        None => edits::place(inside_patch(at)),
    }
}

impl Found<'_> {
    /// The slot of the map that has the key.
    fn map(&self) -> &str {
        self.slot.rsplit_once('.').map_or("", |(map, _)| map)
    }

    fn kind(&self) -> KeyKind {
        KeyKind::of(&self.slot)
    }

    /// Whether it is in Kustomize's `images`.
    fn is_entry(&self) -> bool {
        self.selects.is_some() && self.slot.starts_with("images[")
    }

    fn is_digest(&self) -> bool {
        matches!(self.kind(), KeyKind::Digest | KeyKind::Sha)
    }
}

type ByImage<'k> = BTreeMap<Option<&'k str>, Vec<Found<'k>>>;

struct Resolver<'k> {
    known: &'k Known,
    environments: &'k [String],
    by_path: BTreeMap<&'k str, Vec<usize>>,
    /// Several services read each of them. An entry there belongs only to the services that have its image.
    shared_kustomizations: BTreeSet<&'k str>,
    flaws: BTreeSet<Flaw>,
}

pub(super) fn lines(known: &Known, parts: &[Part]) -> (Vec<Line>, BTreeSet<Flaw>) {
    let Some(layout) = &known.layout else { return Default::default() };
    let mut resolver = Resolver {
        known,
        environments: &layout.environments,
        by_path: BTreeMap::new(),
        shared_kustomizations: layout.shared_kustomizations(parts),
        flaws: BTreeSet::new(),
    };
    for (number, key) in known.keys.iter().enumerate() {
        resolver.by_path.entry(&key.path).or_default().push(number);
    }
    let lines = parts.iter().enumerate().flat_map(|(number, part)| resolver.lines_of(number, part)).collect();
    (lines, resolver.flaws)
}

impl<'k> Resolver<'k> {
    fn lines_of(&mut self, number: usize, part: &'k Part) -> Vec<Line> {
        let chains = part.chains.iter().filter(|chain| chain.is_present);
        chains.clone().for_each(|chain| self.note_unlisted_bases(part, chain));
        let winners: Vec<(&Chain, Vec<Found<'k>>)> = chains.map(|chain| (chain, self.winners(part, chain))).collect();

        let selected: BTreeSet<&str> = winners.iter().flat_map(|(_, found)| found).filter_map(|found| found.selects).collect();
        let mut repeated = BTreeSet::new();
        for (_, found) in &winners {
            let mut seen = BTreeSet::new();
            repeated.extend(found.iter().map(|one| one.slot.as_str()).filter(|slot| !seen.insert(*slot)));
        }

        let mut lines = BTreeMap::<String, Line>::new();
        let mut wanted = BTreeSet::new();
        for (chain, found) in &winners {
            let chain = Arc::new(Chain::clone(chain));
            for (one, partner) in found.iter().zip(self.partners(found)) {
                let (identity, name) = self.identity(one, &selected, repeated.contains(one.slot.as_str()));
                if one.is_version || !one.is_only_possible {
                    wanted.insert(identity.clone());
                }
                let line = lines.entry(identity).or_insert_with(|| Line {
                    service: part.service_of(&name),
                    row: Row { path: part.path.clone(), key: name },
                    part: Some(number),
                    is_version: false,
                    cells: Vec::new(),
                });

                line.is_version |= one.is_version;
                line.cells.push(Cell {
                    environment: Some(chain.environment.clone()),
                    value: one.layers.clone(),
                    partner,
                    chain: Arc::clone(&chain),
                    is_inherited: !chain.is_own(one.path, &chain.environment),
                    app_version: None,
                    empty_tag: None,
                });
            }
        }
        for line in lines.values_mut() {
            self.flaws.extend(empty_tags::resolve(self.known, &self.by_path, line));
        }
        lines.into_iter().filter(|(identity, line)| line.is_version || wanted.contains(identity)).map(|(_, line)| line).collect()
    }

    /// For each winner of one environment: the digest beside its tag, or the tag beside its digest.
    fn partners(&self, winners: &[Found<'k>]) -> Vec<Option<Layers>> {
        let mut by_map = BTreeMap::<(&str, bool), Vec<&Found<'k>>>::new();
        for found in winners {
            by_map.entry((found.map(), found.is_digest())).or_default().push(found);
        }

        // The documents of two files have other numbers, so the objects decide.
        let place = |found: &Found<'k>| {
            let place = self.known.keys[found.layers.winner].place.as_ref()?;
            Some(place_at(Vec::from_iter(whole_value(&place.at).last().cloned())))
        };
        let mut partners = Vec::new();
        for one in winners {
            let is_partner = |other: &&Found<'k>| {
                let is_same_object = one.object.as_ref().zip(other.object.as_ref()).is_none_or(|(a, b)| a == b);
                is_same_object && place(one).zip(place(other)).is_some_and(|(a, b)| edits::belong_together(&a, &b))
            };
            let others = by_map.get(&(one.map(), !one.is_digest())).into_iter().flatten().copied().filter(is_partner);
            // A key `image` beside a tag has only the name.
            let partner = others.min_by_key(|other| (other.is_missing, other.kind() != KeyKind::Tag));
            partners.push(partner.map(|partner| partner.layers.clone()));
        }
        partners
    }

    /// What is equal for the same version in all environments, and its name for people. `selected`: the images that Kustomize sets in one.
    fn identity(&self, found: &Found<'_>, selected: &BTreeSet<&str>, needs_object: bool) -> (String, String) {
        if let Some(image) = found.image.filter(|image| selected.contains(image)).or(found.selects) {
            let name = format!("images[name={image}].{}", if found.slot.ends_with("digest") { "digest" } else { "newTag" });
            return (name.clone(), name);
        }

        let key = &self.known.keys[found.layers.winner];
        let is_tag = key.place.as_ref().is_some_and(|place| keys_of(&place.at).last() == Some(&edits::TAG));
        let identity = match &found.object {
            Some(object) if needs_object => format!("#{object} {}", found.slot),
            _ => found.slot.clone(),
        };
        let name = if is_tag { format!("{identity}.{}", edits::TAG) } else { identity.clone() };
        (identity, name)
    }

    fn winners(&mut self, part: &Part, chain: &'k Chain) -> Vec<Found<'k>> {
        let mut by_slot = BTreeMap::<String, Vec<Found<'k>>>::new();
        let mut by_name = Vec::new();
        for position in 0..chain.files.len() {
            for found in self.keys_in(part, chain, position) {
                if found.selects.is_some() {
                    by_name.push(found);
                } else {
                    override_key(by_slot.entry(found.slot.clone()).or_default(), found);
                }
            }
        }

        by_name.sort_by_cached_key(|found| self.turn_of(chain, found));

        let mut by_image = ByImage::new();
        for found in by_slot.into_values().flatten() {
            by_image.entry(found.image).or_default().push(found);
        }
        let has_containers = by_image.keys().any(Option::is_some);
        let mut own_entries = BTreeSet::new();
        for found in by_name {
            let renamed = self.take_renamed(chain, &found, &mut by_image);
            if !renamed.is_empty() || by_image.get(&found.selects).is_some_and(|same_image| !same_image.is_empty()) {
                own_entries.insert((found.path, found.selects));
            }
            if has_containers && self.shared_kustomizations.contains(found.path) && !own_entries.contains(&(found.path, found.selects)) {
                continue;
            }

            let same_image = by_image.entry(found.selects).or_default();
            same_image.extend(renamed);
            if let Some(idle) = self.idle_entry(chain, &found, same_image) {
                self.flaws.insert(idle);
            } else if let Some(winner) = override_images(same_image, found) {
                by_image.entry(winner.image).or_default().push(winner);
            }
        }

        // A file that Muster cannot read may override each value before it.
        let last_unknown = chain.files.iter().rposition(|path| self.known.outlines.get(path).is_some_and(|outline| outline.is_unknown));
        by_image.into_values().flatten().filter(|found| last_unknown.is_none_or(|unknown| found.position > unknown)).collect()
    }

    /// Kustomize applies the entries after the patches of their folder, and in the order of their file.
    fn turn_of(&self, chain: &Chain, found: &Found<'_>) -> (usize, Option<usize>) {
        if !found.is_entry() {
            return (found.position, None);
        }
        let last_of_folder = chain.files.iter().rposition(|path| folder_of(path) == folder_of(found.path)).unwrap_or(found.position);
        let place = self.known.keys[found.layers.winner].place.as_ref();
        let in_file = self.known.outlines.get(found.path).zip(place).and_then(|(outline, place)| outline.position(place));
        (last_of_folder, Some(in_file.unwrap_or(usize::MAX)))
    }

    /// Takes out the winners so far to which this or an earlier kustomization gives the name that this entry selects.
    fn take_renamed(&self, chain: &Chain, entry: &Found<'k>, by_image: &mut ByImage<'k>) -> Vec<Found<'k>> {
        let mut renamed = Vec::new();
        for (position, path) in chain.files[..entry.position + usize::from(entry.is_entry())].iter().enumerate() {
            let Some(outline) = self.known.outlines.get(path).filter(|outline| !outline.new_names.is_empty()) else { continue };
            for (old, winners) in by_image.iter_mut() {
                if old.and_then(|old| outline.new_names.get(old)).is_some_and(|new| entry.selects == Some(new.as_str())) {
                    renamed.extend(winners.extract_if(.., |found| found.position <= position || folder_of(found.path) == folder_of(path)));
                }
            }
        }
        renamed
    }

    /// `same_image` has the winners so far whose image has the name that the entry selects.
    fn idle_entry(&self, chain: &Chain, entry: &Found<'k>, same_image: &[Found<'k>]) -> Option<Flaw> {
        let name = kustomize_image(self.known.keys[entry.layers.winner].place.as_ref()?).filter(|_| !entry.is_missing)?;
        let mut earlier = chain.files[..entry.position].iter().enumerate().rev();
        let (position, renamed_by, new_name) =
            earlier.find_map(|(position, path)| Some((position, path, self.known.outlines.get(path)?.new_names.get(name)?)))?;

        // A later folder can add a container with the old name.
        let has_later_image = same_image.iter().any(|other| other.position > position && folder_of(other.path) != folder_of(renamed_by));
        let cause = FlawCause::IdleEntry { image: name.to_owned(), renamed_by: renamed_by.clone(), new_name: new_name.clone() };
        (!has_later_image).then(|| Flaw { path: entry.path.to_owned(), cause })
    }

    /// A kustomization that builds on the folder of another environment gets versions from files that its list lacks.
    fn note_unlisted_bases(&mut self, part: &Part, chain: &Chain) {
        for path in &chain.files {
            for base in self.known.outlines.get(path).iter().flat_map(|outline| &outline.bases) {
                let is_in_base = |file: &String| folder_of(file) == base && self.known.outlines.contains_key(file);
                if part.chains.iter().flat_map(|other| &other.files).any(is_in_base) && !chain.files.iter().any(is_in_base) {
                    let cause = FlawCause::UnlistedBase { base: base.clone(), environment: chain.environment.clone() };
                    self.flaws.insert(Flaw { path: path.clone(), cause });
                }
            }
        }
    }

    fn keys_in(&self, part: &Part, chain: &'k Chain, position: usize) -> Vec<Found<'k>> {
        let path = &chain.files[position];
        // If several environments have one file as their own, its keys and the names of its documents tell them apart.
        let owners: Vec<&str> =
            part.chains.iter().filter(|one| one.files.last() == Some(path)).map(|one| one.environment.as_str()).collect();

        let mut keys = Vec::<Found<'k>>::new();
        for &number in self.by_path.get(path.as_str()).into_iter().flatten() {
            let mut found = self.found(number, position);
            if owners.len() > 1 {
                let name = &self.known.keys[number].name;
                if with_stars(name, &owners) != with_stars(name, &[&chain.environment]) {
                    continue;
                }
                found.slot = with_stars(&found.slot, &owners);
            }
            keys.push(found);
        }

        // After a job has set a whole image, the history of its tag is outdated. So the whole image comes last.
        let is_whole = |found: &Found<'k>| self.known.keys[found.layers.winner].place.as_ref().is_some_and(|place| place.at == found.whole);
        keys.sort_by_key(|found| found.selects.is_none() && is_whole(found));
        keys
    }

    fn found(&self, number: usize, position: usize) -> Found<'k> {
        let key = &self.known.keys[number];
        let place = key.place.as_ref().filter(|place| place.action == Action::Unset);
        let version = place.and_then(|place| self.known.outlines.get(&key.path)?.any_at(place));
        let is_sure = self.known.version(key).is_some();
        let is_only_possible = version.is_some() && !is_sure && !key.is_requested;
        let slot = place.map_or_else(|| key.name.clone(), slot_of);

        let named = place.and_then(|place| place.named.clone().or(place.document.map(|number| number.to_string())));
        let object = version.and_then(|version| version.object.clone()).or(named);
        let name = version.map_or_else(|| image_in(key), |version| version.image.as_deref());
        let image = if place.is_some_and(is_set_by_kustomize) { name } else { None };
        // A JSON patch names a container by its position, so only its image shows what it overrides.
        let has_position =
            place.is_some_and(|place| operation_of(&place.at).is_some()) && slot.split('.').any(|step| step.parse::<u32>().is_ok());
        let selects = if has_position { image } else { place.and_then(kustomize_image) };

        Found {
            layers: Layers::of(number),
            path: &key.path,
            position,
            slot,
            whole: key.place.as_ref().map_or(&[], |place| whole_value(&place.at)),
            object: object.map(|object| with_stars(&object, self.environments)),
            image: image.or(selects),
            selects,
            is_missing: key.value == Kept::Missing,
            is_version: is_sure || !is_only_possible && is_version(&key.path, &key.name),
            is_only_possible,
        }
    }
}

/// The stored outline of a file lacks a container that a request has added. But that request has written the whole image.
fn image_in(key: &Key) -> Option<&str> {
    let Kept::Value(value) = &key.value else { return None };
    let is_whole_image = KeyKind::of_place(&key.place.as_ref()?.at) == KeyKind::Image;
    if is_whole_image { value.as_str().map(|text| ImageRef::of(text).name) } else { None }
}

/// `same` has the keys with this slot so far. A file that names no object overrides the only one.
fn override_key<'k>(same: &mut Vec<Found<'k>>, new: Found<'k>) {
    let is_alone = same.len() == 1;
    let is_overridden = |old: &&mut Found<'k>| match (&old.object, &new.object) {
        (Some(old), Some(new)) => old == new,
        // Requests have named one value in two ways, such as `image` and its tag.
        (None, None) if old.path == new.path && old.whole == new.whole => true,
        _ => is_alone && (old.position < new.position || old.is_missing || new.is_missing),
    };
    match same.iter_mut().find(is_overridden) {
        Some(old) if new.is_missing => old.layers.keys.push(new.layers.winner),
        Some(old) => {
            let layers = Layers { keys: [&old.layers.keys[..], &new.layers.keys].concat(), ..new.layers };
            *old = Found { layers, object: new.object.clone().or(old.object.clone()), is_version: old.is_version || new.is_version, ..new };
        }
        None => same.push(new),
    }
}

/// Kustomize applies `images` after the patches of the same folder, whatever the order of the files is.
///
/// `winners` are those with the image that `new` selects. Returns the winner to add.
fn override_images<'k>(winners: &mut Vec<Found<'k>>, new: Found<'k>) -> Option<Found<'k>> {
    let is_overridden = |old: &Found<'k>| {
        let is_earlier = old.position <= new.position || !old.is_entry() && folder_of(old.path) == folder_of(new.path);
        let is_beside = old.path == new.path && old.is_entry() && old.selects == new.selects;
        is_earlier && !is_beside
    };

    // A tag also drops an earlier digest, but it is no later value of that key.
    let is_same_value = |old: &Found<'k>| is_overridden(old) && old.is_digest() == new.is_digest();

    if new.is_missing {
        if !winners.iter().any(is_same_value) {
            return Some(new);
        }
        winners.iter_mut().filter(|old| is_same_value(old)).for_each(|old| old.layers.keys.push(new.layers.winner));
        return None;
    }

    // Later patches have set each container that has this image.
    let has_no_effect = !winners.iter().any(is_overridden) && winners.iter().any(|other| other.selects.is_none());
    let earlier = winners.iter().filter(|old| is_same_value(old)).flat_map(|old| &old.layers.keys);
    let layers = Layers { keys: earlier.chain(&new.layers.keys).copied().collect(), winner: new.layers.winner };
    winners.retain(|old| !is_overridden(old));
    (!has_no_effect).then_some(Found { layers, is_version: true, ..new })
}
