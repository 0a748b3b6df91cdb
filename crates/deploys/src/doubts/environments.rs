//! Finds the doubts that only the other files of a declared environment show.
//!
//! The sender of a change may not be allowed to read these files. Then a doubt has none of their paths, keys and values.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::{Code, Doubt, Doubts};
use edits::images::KeyKind;
use edits::{Action, Edit, Step};
use model::decide::values::Kept;
use model::decide::values::stages::without_region;
use model::request::{ChangedPlace, FileEdit};
use model::secrets::Patterns;
use places::Places;
use serde_json::Value;

use super::patches::WidePatch;
use super::templates::{chart_ignores, is_unread, unread_tag};
use super::uses::{left_behind, stages_in};
use super::{Layers, ignored_field, object_at, unexplained};
use crate::app_version::is_empty;
use crate::file::{File, Files};
use crate::file_names::is_kustomization;
use crate::inheritance::{Readers, Texts};
use crate::layout::Chain;
use crate::leaves::{keys_of, name_of};
use crate::promotion::image_at;
use crate::table::{Cell, FlawCause, Key, KeysByFile, Line, Table, slot_of};
use crate::versions::{whole_value, without_name};

/// A shorter value of a key `sha` is a commit.
const DIGEST_LENGTH: usize = 64;

/// The environments that read the files of some changes.
pub struct Environments<'e> {
    before: State<'e>,
    after: State<'e>,
}

/// Their files at one time.
struct State<'v> {
    table: Table,
    files: Files<'v>,
    /// The positions of the lines that have a key of each file.
    lines: BTreeMap<String, BTreeSet<usize>>,
    keys: KeysByFile,
}

pub(super) fn chains_with<'t>(table: &'t Table, path: &str) -> Vec<&'t Chain> {
    table.parts.iter().flat_map(|part| &part.chains).filter(|chain| chain.is_present && chain.position(path).is_some()).collect()
}

/// `None`: the cell has no tag of an image.
pub(crate) fn tag_of(table: &Table, cell: &Cell) -> Option<String> {
    let written = table.written_key(cell);
    let value = &table.key(cell).value;
    let is_tag = matches!(KeyKind::of_place(&written.place.as_ref()?.at), KeyKind::Tag | KeyKind::Image);
    if !is_tag || !matches!(value, Kept::Value(_)) || is_empty(value) {
        return None;
    }
    Some(without_name(&written.name, &value.in_words()?).trim_start_matches(':').to_owned())
}

/// Whether its value is the digest of an image.
pub(super) fn is_digest(key: &Key) -> bool {
    let Kept::Value(value) = &key.value else { return false };
    let length = value.as_str().map_or(0, str::len);
    match KeyKind::of(&key.name) {
        KeyKind::Digest => length > 0,
        KeyKind::Sha => length >= DIGEST_LENGTH,
        _ => false,
    }
}

/// Whether the edit writes the digest beside this tag. Then its sender knows that digest.
pub(super) fn sets_digest(digest: &FileEdit, tag: &FileEdit) -> bool {
    digest.path == tag.path && edits::belong_together(&digest.edit, &tag.edit)
}

impl<'v> State<'v> {
    fn of(readers: &Readers, texts: &'v Texts, places: &'v Places, patterns: &'v Patterns) -> Self {
        let files = readers.files(texts, places, patterns);
        let table = readers.table_of(&files);
        let mut lines = BTreeMap::<String, BTreeSet<usize>>::new();
        for (position, line) in table.lines.iter().enumerate().filter(|(_, line)| line.part.is_some()) {
            for key in line.cells.iter().flat_map(|cell| &cell.value.keys) {
                lines.entry(table.known.keys[*key].path.clone()).or_default().insert(position);
            }
        }
        Self { keys: table.keys_by_file(), table, files, lines }
    }

    fn file(&self, path: &str) -> Option<&File<'v>> {
        self.files.get(path)?.as_ref().ok()
    }

    /// The cells of this environment whose lines have a key in one of its files.
    fn cells(&self, chain: &Chain) -> Vec<(&Line, &Cell)> {
        let positions: BTreeSet<&usize> = chain.paths().filter_map(|path| self.lines.get(path)).flatten().collect();
        let lines = positions.into_iter().map(|position| &self.table.lines[*position]);
        let cells = lines.flat_map(|line| line.cells.iter().map(move |cell| (line, cell)));
        cells.filter(|(_, cell)| cell.chain.environment == chain.environment && cell.chain.files == chain.files).collect()
    }

    fn image_of(&self, cell: &Cell) -> Option<String> {
        let key = self.table.written_key(cell);
        image_at(&FileEdit { path: key.path.clone(), edit: key.place.clone()? }, &cell.chain.files, &self.files)
    }
}

impl<'e> Environments<'e> {
    /// `texts` are those before and after all changes that land together.
    pub fn new(readers: &Readers, texts: [&'e Texts; 2], places: &'e Places, patterns: &'e Patterns) -> Self {
        let [before, after] = texts.map(|texts| State::of(readers, texts, places, patterns));
        Self { before, after }
    }

    /// The doubts about the edits of one change. `may_read` says which files its sender may read.
    pub fn doubts(&self, edits: &[FileEdit], may_read: &dyn Fn(&str) -> bool) -> Doubts {
        let mut doubts = self.of_rollback(edits, may_read);
        for (file, chains) in self.with_chains(edits) {
            doubts.extend(self.overridden(file, edits, &chains, may_read));
            doubts.extend(self.unread(file, &chains, may_read));
            doubts.extend(self.pinned(file, edits, &chains));
            doubts.extend(chains.iter().filter_map(|chain| self.other_uses(file, chain)));
        }
        doubts
    }

    /// A rollback has fewer doubts, because its round compares what each environment gets with what it had.
    pub fn of_rollback(&self, edits: &[FileEdit], may_read: &dyn Fn(&str) -> bool) -> Doubts {
        let mut doubts = Layers::new(&self.after.table, &self.after.files).doubts(edits, may_read);
        for (file, chains) in self.with_chains(edits) {
            doubts.extend(self.ignored(file, &chains));
            doubts.extend(self.patched(file, &chains, may_read));
            for chain in chains {
                doubts.extend(WidePatch::among(&chain.files, &self.before.files).iter().filter_map(|patch| patch.doubt_of(file)));
            }
        }
        doubts
    }

    /// Each edit that sets a value, with the environments that read its file.
    fn with_chains<'f>(&self, edits: &'f [FileEdit]) -> Vec<(&'f FileEdit, Vec<&Chain>)> {
        let setting = edits.iter().filter(|file| matches!(file.edit.action, Action::Set(_)) && self.after.file(&file.path).is_some());
        setting.map(|file| (file, chains_with(&self.after.table, &file.path))).filter(|(_, chains)| !chains.is_empty()).collect()
    }

    /// A doubt if Flux ignores the value in each environment.
    fn ignored(&self, FileEdit { path, edit }: &FileEdit, chains: &[&Chain]) -> Option<Doubt> {
        let own = self.after.file(path)?;
        let mut doubt = None;
        for chain in chains {
            let layers: Vec<&File<'_>> = chain.files.iter().filter_map(|path| self.after.file(path)).collect();
            doubt = Some(ignored_field(own, edit, &layers)?);
        }
        doubt
    }

    /// A doubt if no template reads the tag.
    fn unread(&self, file: &FileEdit, chains: &[&Chain], may_read: &dyn Fn(&str) -> bool) -> Option<Doubt> {
        is_unread(&self.after.table, chains, &file.path, &file.edit).then(|| {
            let is_explained = chains.iter().filter_map(|chain| chain.chart.as_deref()).all(may_read);
            if is_explained { unread_tag(&file.path, &file.edit) } else { unexplained(file) }
        })
    }

    /// A doubt if a patch that the table has not applied may override the value in each environment.
    fn patched(&self, file: &FileEdit, chains: &[&Chain], may_read: &dyn Fn(&str) -> bool) -> Option<Doubt> {
        if self.after.keys.is_empty() {
            return None;
        }

        let mut flaws = BTreeSet::new();
        for chain in chains {
            let Some(cell) = self.cell_won_by(file, chain) else { continue };
            let flaw = self.after.table.flaw_in_kustomize(cell, &self.after.keys);
            flaws.insert(flaw.filter(|flaw| matches!(flaw.cause, FlawCause::UnappliedPatch { .. } | FlawCause::NewImage))?);
        }
        let flaw = flaws.first()?;
        Some(if may_read(&flaw.path) { flaw.doubt(may_read) } else { unexplained(file) })
    }

    /// A doubt if each environment that gets a new tag by this edit keeps the digest of another file. The editor refuses that within one file.
    fn pinned(&self, file: &FileEdit, all: &[FileEdit], chains: &[&Chain]) -> Option<Doubt> {
        if KeyKind::of_place(&file.edit.at) != KeyKind::Tag || all.iter().any(|other| sets_digest(other, file)) {
            return None;
        }
        let stays = |path: &str, place: &Edit| {
            self.before.file(path).zip(self.after.file(path)).is_some_and(|(before, after)| before.value(place) == after.value(place))
        };

        let table = &self.after.table;
        let is_pinned = |cell: &&Cell| {
            let Some(digest) = cell.partner.as_ref().map(|layers| &table.known.keys[layers.winner]) else { return false };
            let decides = |place: &Edit| stays(&digest.path, place) && !chart_ignores(table, &cell.chain, &digest.path, place);
            is_digest(digest) && digest.place.as_ref().is_some_and(decides)
        };
        let cells = Vec::from_iter(chains.iter().filter_map(|chain| self.cell_won_by(file, chain)));
        if cells.is_empty() || !cells.iter().all(is_pinned) || stays(&file.path, &file.edit) {
            return None;
        }
        Some(Code::StaysBehind.because(format!(
            "a digest pins the image of {}, so the old image would stay; set that digest too, or make it empty",
            ChangedPlace(Some(&file.edit)).in_words(&file.path)
        )))
    }

    fn cell_won_by(&self, file: &FileEdit, chain: &Chain) -> Option<&Cell> {
        self.cell_with(file, chain).map(|(_, cell)| cell).filter(|cell| self.after.table.written_key(cell).path == file.path)
    }

    /// A doubt if each environment gets the key from another file. A default that only some of them override is ordinary.
    ///
    /// A file that the sender may not read counts as overriding each setting. Otherwise it could try any key, and learn which ones that file has.
    fn overridden(&self, file: &FileEdit, all: &[FileEdit], chains: &[&Chain], may_read: &dyn Fn(&str) -> bool) -> Option<Doubt> {
        let reads_later_files = chains.iter().flat_map(|chain| chain.after(&file.path)).all(|path| may_read(path));
        let slot = slot_of(&file.edit);
        let is_set_too = |path: &str, its_slot: &str| all.iter().any(|other| other.path == path && slot_of(&other.edit) == its_slot);
        let is_overridden = |chain: &&Chain| match self.cell_with(file, chain) {
            Some((line, cell)) if line.is_version => {
                let winner = self.after.table.written_key(cell);
                winner.path != file.path && winner.place.as_ref().is_some_and(|place| !is_set_too(&winner.path, &slot_of(place)))
            }
            _ => self.last_with_same_key(file, chain, may_read).is_some_and(|path| !is_set_too(path, &slot)),
        };
        if !chains.iter().all(is_overridden) {
            return None;
        }
        if !reads_later_files {
            return Some(unexplained(file));
        }

        let environments: BTreeSet<&str> = chains.iter().map(|chain| without_region(&chain.environment)).collect();
        Some(Code::Overridden.because(format!(
            "no environment would get {}, because another file overrides it in {}; set the key in that file",
            ChangedPlace(Some(&file.edit)).in_words(&file.path),
            Vec::from_iter(environments).join(", ")
        )))
    }

    /// The cell that has the edited key in one of its files, after the change.
    fn cell_with(&self, file: &FileEdit, chain: &Chain) -> Option<(&Line, &Cell)> {
        let key = self.after.table.number_of(&file.path, &ChangedPlace(Some(&file.edit)).key())?;
        self.after.cells(chain).into_iter().find(|(_, cell)| cell.value.keys.contains(&key))
    }

    /// For a setting, of which the table knows no overrides. Tools merge lists, maps and kustomizations in many ways, so these do not count.
    fn last_with_same_key<'c>(
        &self,
        FileEdit { path, edit }: &FileEdit,
        chain: &'c Chain,
        may_read: &dyn Fn(&str) -> bool,
    ) -> Option<&'c String> {
        let at = whole_value(&edit.at);
        let is_single = matches!(&edit.action, Action::Set(value) if edits::is_single(value));
        let later = chain.after(path);
        if later.is_empty() || !is_single || is_kustomization(path) || !at.iter().all(|step| matches!(step, Step::Key(_))) {
            return None;
        }

        let object = object_at(self.after.file(path)?, edit);
        later.iter().rfind(|other| {
            let Some(file) = self.after.file(other) else { return false };
            let documents = file.documents().unwrap_or_default();
            let mut same_object = documents.iter().filter(|document| name_of(document) == object);
            let has_key = |root: &Value| keys_of(at).into_iter().try_fold(root, |map, key| map.get(key)).is_some();
            !is_kustomization(other) && (!may_read(other) || same_object.any(has_key))
        })
    }

    /// A doubt if the environment gets a new tag by this edit, and keeps the old one in another use of the image.
    fn other_uses(&self, file: &FileEdit, chain: &Chain) -> Option<Doubt> {
        let (line, cell) = self.cell_with(file, chain).filter(|(_, cell)| self.after.table.written_key(cell).path == file.path)?;
        let new = tag_of(&self.after.table, cell)?;

        let mut before = self.before.cells(chain);
        before.retain(|(other, _)| other.service == line.service);
        let (_, earlier) = before.iter().find(|(other, _)| other.row == line.row)?;
        let old = tag_of(&self.before.table, earlier).filter(|old| *old != new)?;
        let image = self.before.image_of(earlier)?;

        let has_old = |state: &State<'_>, cell: &Cell| {
            tag_of(&state.table, cell).as_ref() == Some(&old) && state.image_of(cell).as_ref() == Some(&image)
        };
        let stages = |state: &State<'_>, cell: &Cell| {
            let key = state.table.written_key(cell);
            let object = state.table.known.version(key).and_then(|found| found.object.as_deref()).unwrap_or_default();
            let mut stages = stages_in(&format!("{} {object}", key.name));
            stages.retain(|stage| !stages_in(&chain.environment).contains(stage));
            stages
        };
        let own_stages = stages(&self.after, cell);
        let staying =
            self.after.cells(chain).into_iter().filter(|(other, its)| {
                other.service == line.service && has_old(&self.after, its) && stages(&self.after, its) == own_stages
            });
        let named = |(_, its): (&Line, &Cell)| match self.after.table.written_key(its) {
            key if key.path == file.path => key.name.clone(),
            _ => format!("a key in another file of {}", without_region(&chain.environment)),
        };
        left_behind(&ChangedPlace(Some(&file.edit)).in_words(&file.path), staying.map(named).collect::<BTreeSet<_>>().into_iter())
    }
}
